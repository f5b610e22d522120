/* A client of the SHARD commands (shard_client.h). */
#include "tools/shards/shard_client.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "admin/addresses.h"
#include "admin/cluster.h"
#include "admin/figures.h"
#include "host/real/clock.h"
#include "placement/placement.h"

enum { ANSWER_MS = 5000, PATIENCE_S = 10, LOOK_US = 100000, CALM_LOOKS = 4, TELL_MS = 1000 };

/* RESP2 has no maps. Those of these commands are the arrays that begin with a name, which has no space. */
static json_t *json_of(const struct resp_value *value)
{
    if (value->type == ':')
        return json_integer(value->integer);
    if (value->text != NULL) {
        json_t *text = json_string(value->text);
        return text != NULL ? text : json_string("?");
    }
    bool is_map = value->count > 1 && value->items[0].type == '$' && strchr(value->items[0].text, ' ') == NULL;
    json_t *all = is_map ? json_object() : json_array();
    for (size_t i = is_map; i < value->count; i += 1 + (size_t)is_map) {
        if (is_map)
            json_object_set_new(all, value->items[i - 1].text, json_of(&value->items[i]));
        else
            json_array_append_new(all, json_of(&value->items[i]));
    }
    return all;
}

/* A user who may not read the node's status gets no warning. */
static void tell_if_stale(const struct shard_client *client, struct cluster_link *link)
{
    json_t *status;
    if (cluster_status(link, &status) != CLUSTER_OK)
        return;
    const json_t *first = figure_find(figure_list(status, .groups), .group, 0);
    if (first != NULL && figure_id(first, .leader) == 0)
        fprintf(stderr,
                "lockstep %s: this may be out of date: %s knows no leader of the group default, so the cluster may "
                "have no quorum. `lockstep status` asks each node.\n",
                client->command, link->address);
    json_decref(status);
}

/* Sets `in_doubt` if the command was sent, and it is not known whether it took effect. */
static enum cluster_outcome ask_node(const struct shard_client *client, struct cluster_link *link,
                                     const char *const *words, json_t **reply, bool *in_doubt)
{
    struct resp_value answer;
    enum cluster_outcome outcome = cluster_open(link);
    if (outcome != CLUSTER_OK)
        return outcome;
    outcome = cluster_ask(link, words, &answer);
    *in_doubt = cluster_may_pass(outcome) && (outcome != CLUSTER_BUSY || cluster_error_is(link, "INDETERMINATE"));
    *reply = outcome == CLUSTER_OK ? json_of(&answer) : NULL;
    if (outcome == CLUSTER_OK && client->tells_if_stale)
        tell_if_stale(client, link);
    cluster_close(link);
    resp_value_free(&answer);
    return outcome;
}

static json_t *ask(const struct shard_client *client, const char *const *words, bool once)
{
    struct cluster_link link = {0};
    enum cluster_outcome outcome = CLUSTER_UNREACHABLE;
    json_t *reply = NULL;
    bool in_doubt = false, again = true, heard = false;
    for (int64_t until_ns = clock_monotone_ns() + PATIENCE_S * NS_PER_S;; usleep(LOOK_US)) {
        char address[CLUSTER_ADDRESS_SIZE];
        bool busy = false;
        for (const char *given = client->addresses, *others = client->others;
             again &&
             (addresses_next(&given, address, sizeof address) || addresses_next(&others, address, sizeof address));) {
            cluster_link_init(&link, cluster_login_of_process(ANSWER_MS), address);
            outcome = ask_node(client, &link, words, &reply, &in_doubt);
            again = cluster_may_pass(outcome) && !(once && in_doubt);
            busy |= outcome != CLUSTER_UNREACHABLE;
            heard |= outcome == CLUSTER_BUSY;
        }
        if (!again || !busy || clock_monotone_ns() > until_ns)
            break;
    }
    bool silent = outcome == CLUSTER_TIMEOUT && client->doubts_port && !heard && client->others[0] == '\0';
    if (reply == NULL)
        fprintf(stderr, "lockstep %s: %s%s\n", client->command,
                outcome == CLUSTER_REFUSED && cluster_error_is(&link, "ERR ") ? link.error + 4 : link.why,
                silent ? CLUSTER_TIMEOUT_ADVICE : "");
    if (once && in_doubt)
        fputs("The cluster may have stored the request, or may yet store it. A repeated split of one shard could split "
              "it twice; `split --into N` and `merge --into N` for all shards are safe to repeat.\n",
              stderr);
    return reply;
}

json_t *shard_ask(const struct shard_client *client, const char *const *words)
{
    return ask(client, words, false);
}

static bool is_reply(json_t *reply)
{
    json_decref(reply);
    return reply != NULL;
}

bool shard_tell(const struct shard_client *client, const char *const *words)
{
    return is_reply(ask(client, words, false));
}

bool shard_tell_once(const struct shard_client *client, const char *const *words)
{
    return is_reply(ask(client, words, true));
}

/* ---- waiting ---- */

/* With their addresses the wait goes on if the node that was asked dies. */
static void find_others(struct shard_client *client)
{
    json_t *reply = shard_ask(client, (const char *const[]){"MEMBER.LIST", NULL});
    json_t *list = json_is_string(reply) ? json_loads(json_string_value(reply), JSON_DECODE_INT_AS_REAL, NULL) : NULL;
    size_t size = 0;
    FOR_EACH (node, figure_list(list, .nodes)) {
        const char *address = figure_text(node, .client_address);
        if (size + strlen(address) + 1 < sizeof client->others)
            size += (size_t)sprintf(client->others + size, "%s ", address);
    }
    json_decref(list);
    json_decref(reply);
}

static size_t print_failures(struct shard_client *client, const json_t *status)
{
    const json_t *list = figure_list(status, .shard_status->failures);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        fprintf(stderr, "lockstep %s: %s\n", client->command, text);
        client->lacked_room |= text != NULL && strstr(text, placement_trouble_text(PLACEMENT_LACKS_ROOM)) != NULL;
    }
    return json_array_size(list);
}

static void print_obstacles(const struct shard_client *client, const json_t *status)
{
    const json_t *list = figure_at(status, .obstacles);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        if (text != NULL && !(client->changes_voters && strstr(text, "default: ") == text))
            fprintf(stderr, "lockstep %s: %s\n", client->command, text);
    }
}

/* Only a few steps are pending at a time, so the numbers of shards on the nodes tell better how much remains. */
static void print_spread(FILE *out, const json_t *nodes)
{
    long long least = LLONG_MAX, most = 0, to_drain = 0;
    FOR_EACH (node, nodes) {
        long long shards = figure_integer(node, .shard_status->shards);
        if (figure_integer(node, .draining) != 0 || figure_holds(node, .replica)) {
            to_drain += shards;
            continue;
        }
        least = shards < least ? shards : least;
        most = shards > most ? shards : most;
    }
    if (to_drain > 0)
        fprintf(out, "; copies to drain: %lld", to_drain);
    else if (least < most)
        fprintf(out, "; shards per node: %lld to %lld", least, most);
}

static void print_progress(FILE *out, const json_t *status, int64_t passed_ns)
{
    const json_t *running = figure_at(status, .running);
    const json_t *first =
        json_array_get(json_array_size(running) > 0 ? running : figure_list(status, .shard_status->next), 0);
    fprintf(out, "%4lld s  steps pending: %lld", (long long)(passed_ns / NS_PER_S), figure_integer(status, .pending));
    print_spread(out, figure_at(status, .nodes));
    fprintf(out, "%s%s\n", json_is_string(first) ? "; " : "", json_is_string(first) ? json_string_value(first) : "");
    fflush(out);
}

bool shard_await(struct shard_client *client)
{
    int64_t begun_ns = clock_monotone_ns(), tell_ns = begun_ns;
    json_t *status;
    find_others(client);
    for (int calm = 0; (status = shard_ask(client, (const char *const[]){"SHARD.STATUS", NULL})) != NULL;
         usleep(LOOK_US)) {
        int64_t now_ns = clock_monotone_ns();
        calm = figure_integer(status, .pending) == 0 ? calm + 1 : 0;
        if (calm == 0 && now_ns >= tell_ns) {
            print_progress(client->quiet ? stderr : stdout, status, now_ns - begun_ns);
            tell_ns = now_ns + TELL_MS * NS_PER_MS;
        }
        if (calm == CALM_LOOKS)
            print_obstacles(client, status);
        bool failed = calm == CALM_LOOKS && print_failures(client, status) > 0;
        json_decref(status);
        if (calm == CALM_LOOKS)
            return !failed;
        if (client->goes_on != NULL && !client->goes_on(client->context))
            return false;
        if (now_ns - begun_ns > client->timeout_ns) {
            fprintf(stderr, "lockstep %s: --timeout is over\n", client->command);
            break;
        }
    }
    fputs("The cluster goes on by itself; `lockstep shard status` shows how far it is.\n", stderr);
    return false;
}

bool shard_is_drained(const struct shard_client *client, uint32_t node)
{
    json_t *status = shard_ask(client, (const char *const[]){"SHARD.STATUS", NULL});
    long long left = figure_integer(figure_find(figure_list(status, .nodes), .node, node), .shard_status->shards);
    if (left > 0)
        fprintf(stderr,
                "lockstep %s: node %u still has shards: %lld. They move as soon as another node can take them, unless "
                "you run `lockstep member undrain %u`.\n",
                client->command, node, left, node);
    return is_reply(status) && left == 0;
}
