/* A client of the SHARD commands (shard_client.h). */
#include "cli/shards/shard_client.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "admin/addresses.h"
#include "admin/cluster.h"
#include "host/real/clock.h"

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

json_t *shard_ask(const struct shard_client *client, const char *const *words)
{
    struct cluster_link link = {0};
    enum cluster_outcome outcome = CLUSTER_UNREACHABLE;
    for (int64_t until_ns = clock_monotone_ns() + PATIENCE_S * NS_PER_S;; usleep(LOOK_US)) {
        char address[CLUSTER_ADDRESS_SIZE];
        bool busy = false;
        for (const char *list = client->addresses;
             cluster_may_pass(outcome) && addresses_next(&list, address, sizeof address);) {
            struct resp_value answer;
            cluster_link_init(&link, cluster_login_of_process(ANSWER_MS), address);
            outcome = cluster_ask(&link, words, &answer);
            cluster_close(&link);
            json_t *reply = outcome == CLUSTER_OK ? json_of(&answer) : NULL;
            resp_value_free(&answer);
            if (reply != NULL)
                return reply;
            busy |= outcome != CLUSTER_UNREACHABLE;
        }
        if (!cluster_may_pass(outcome) || !busy || clock_monotone_ns() > until_ns)
            break;
    }
    fprintf(stderr, "lockstep %s: %s\n", client->command,
            outcome == CLUSTER_REFUSED && cluster_error_is(&link, "ERR ") ? link.error + 4 : link.why);
    return NULL;
}

bool shard_tell(const struct shard_client *client, const char *const *words)
{
    json_t *reply = shard_ask(client, words);
    json_decref(reply);
    return reply != NULL;
}

static size_t print_all(const struct shard_client *client, const json_t *status, const char *name)
{
    const json_t *list = json_object_get(status, name);
    for (size_t i = 0; i < json_array_size(list); i++)
        fprintf(stderr, "lockstep %s: %s\n", client->command, json_string_value(json_array_get(list, i)));
    return json_array_size(list);
}

bool shard_await(const struct shard_client *client)
{
    int64_t begun_ns = clock_monotone_ns(), told_ns = begun_ns;
    json_t *status;
    for (int calm = 0; (status = shard_ask(client, (const char *const[]){"SHARD.STATUS", NULL})) != NULL;
         usleep(LOOK_US)) {
        long long pending = json_integer_value(json_object_get(status, "pending"));
        const char *next = json_string_value(json_array_get(json_object_get(status, "next"), 0));
        int64_t now_ns = clock_monotone_ns();
        calm = pending == 0 ? calm + 1 : 0;
        if (pending > 0 && now_ns - told_ns >= TELL_MS * NS_PER_MS) {
            printf("steps pending: %lld%s%s\n", pending, next != NULL ? "; next is " : "", next != NULL ? next : "");
            fflush(stdout);
            told_ns = now_ns;
        }
        if (calm == CALM_LOOKS)
            (void)print_all(client, status, "obstacles");
        bool failed = calm == CALM_LOOKS && print_all(client, status, "failures") > 0;
        json_decref(status);
        if (calm == CALM_LOOKS)
            return !failed;
        if (now_ns - begun_ns > client->timeout_ns) {
            fprintf(stderr, "lockstep %s: --timeout is over\n", client->command);
            break;
        }
    }
    fputs("The cluster goes on by itself; `lockstep shard status` shows how far it is.\n", stderr);
    return false;
}
