/* A subcommand's connection to a cluster (remote.h). */
#include "tools/common/remote.h"

#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include "base/error.h"
#include "contract/tool_name.h"

enum { TIMEOUT_MS = 30000, PAUSE_MS = 100 };

static enum cluster_outcome connect_next(struct remote *remote)
{
    struct cluster_link *link = &remote->nodes.link;
    enum cluster_outcome outcome = failover_open(&remote->nodes);
    failover_move_on(&remote->nodes); /* for the next connection */
    if (outcome == CLUSTER_DENIED || outcome == CLUSTER_BAD_TLS)
        moving_fail("%s", link->why);
    if (outcome == CLUSTER_OK) {
        struct resp_value answer;
        outcome = cluster_ask(link, (const char *const[]){"HELLO", "2", "SETNAME", TOOL_CONNECTION_NAME, NULL},
                              &answer);
        resp_value_free(&answer);
        if (link->client != NULL) /* if it was refused, the next request gets the same error, and reports it */
            outcome = CLUSTER_OK;
    }
    if (outcome != CLUSTER_OK)
        memcpy(remote->why, link->why, sizeof remote->why);
    return outcome;
}

void remote_send_ahead(struct remote *remote)
{
    const struct buffer *bytes = &remote->requests.bytes;
    struct resp_client *client = remote->nodes.link.client;
    if (client == NULL || remote->is_sent)
        return;
    moving_require_memory(resp_client_append_bytes(client, bytes->data, bytes->size) == OK);
    remote->send_status = resp_client_flush(client);
    remote->is_sent = true;
}

/* NULL, or what went wrong and may pass. */
static const char *converse(struct remote *remote, struct resp_value *answers)
{
    const struct requests *requests = &remote->requests;
    struct cluster_link *link = &remote->nodes.link;
    remote_send_ahead(remote);
    remote->is_sent = false;
    int status = remote->send_status;
    while (status == OK && answers->count < requests->count) {
        struct resp_value *answer = &answers->items[answers->count++];
        status = resp_client_read(link->client, answer);
        if (cluster_judge(link, answer) == CLUSTER_BUSY)
            return link->error;
        if (cluster_error_is(link, "NOAUTH"))
            moving_fail("%s wants a password; put it into REDISCLI_AUTH", link->address);
    }
    return status == OK ? NULL : error_text(status);
}

static bool exchange(struct remote *remote, struct resp_value *answers)
{
    if (remote->nodes.link.client == NULL && connect_next(remote) != CLUSTER_OK)
        return false;
    *answers = (struct resp_value){.type = '*', .items = calloc(remote->requests.count, sizeof *answers)};
    moving_require_memory(answers->items != NULL);
    const char *trouble = converse(remote, answers);
    if (trouble == NULL)
        return true;
    snprintf(remote->why, sizeof remote->why, "%.100s: %.400s", remote->nodes.link.address, trouble);
    resp_value_free(answers);
    cluster_close(&remote->nodes.link);
    return false;
}

bool remote_try(struct remote *remote, struct resp_value *answers)
{
    bool answered = exchange(remote, answers);
    requests_clear(&remote->requests);
    return answered;
}

void remote_pause(struct remote *remote, uint64_t *since_ns)
{
    if (*since_ns == 0) {
        *since_ns = uv_hrtime();
        moving_say("%s; trying again", remote->why);
    }
    if (uv_hrtime() - *since_ns > (uint64_t)remote->patience_ns)
        moving_fail("the cluster has not served for %" PRId64 " s (--patience): %s", remote->patience_ns / NS_PER_S,
                    remote->why);
    uv_sleep(PAUSE_MS);
}

static struct resp_value exchange_patiently(struct remote *remote)
{
    struct resp_value answers;
    for (uint64_t since_ns = 0; !exchange(remote, &answers);)
        remote_pause(remote, &since_ns);
    return answers;
}

struct resp_value remote_ask(struct remote *remote)
{
    struct resp_value answers = exchange_patiently(remote);
    remote_refuse_errors(&remote->requests, answers.items, answers.count);
    requests_clear(&remote->requests);
    return answers;
}

void remote_refuse_errors(const struct requests *requests, const struct resp_value *answers, size_t count)
{
    size_t place = 0;
    while (place < count && !resp_value_is_error(&answers[place]))
        place++;
    if (place == count)
        return;
    struct span rest = buffer_span(&requests->bytes);
    struct request_words words = {0};
    for (size_t i = 0; i <= place; i++)
        (void)request_take(&rest, &words);
    moving_fail("the cluster refuses %.*s%s%s: %s", (int)words.at[0].size, words.at[0].data, words.count > 1 ? " " : "",
                words.count > 1 ? moving_quoted(words.at[1]) : "", answers[place].text);
}

const struct resp_value *answer_at(const struct resp_value *answer, size_t place)
{
    if (place >= answer->count)
        moving_fail("the server does not answer as lockstep does");
    return &answer->items[place];
}

void remote_open(struct remote *remote)
{
    failover_init(&remote->nodes, cluster_login_of_process(TIMEOUT_MS), addresses_of_process());
    for (enum cluster_outcome outcome; (outcome = connect_next(remote)) != CLUSTER_OK && outcome != CLUSTER_BUSY;)
        if (remote->nodes.turn == 0)
            moving_fail("%s; is a node running there? -p PORT or -a HOST:PORT names another", remote->why);
    requests_add(&remote->requests, "LOCKSTEP STATUS");
    moving_leaves("-p and -a must name nodes of lockstep");
    struct resp_value answers = exchange_patiently(remote);
    if (cluster_error_is(&remote->nodes.link, "NOPERM"))
        moving_leaves(NULL);
    remote_refuse_errors(&remote->requests, answers.items, answers.count);
    requests_clear(&remote->requests);
    resp_value_free(&answers);
    moving_leaves(NULL);
}

void remote_count_each(struct remote *remote, int64_t counts[KV_DATABASES])
{
    for (int64_t db = 0; db < KV_DATABASES; db++) {
        requests_add(&remote->requests, "SELECT %d", db);
        requests_add(&remote->requests, "DBSIZE");
    }
    struct resp_value answers = remote_ask(remote);
    for (size_t db = 0; db < KV_DATABASES; db++)
        counts[db] = answer_at(&answers, 2 * db + 1)->integer;
    resp_value_free(&answers);
}

int64_t remote_count_all(struct remote *remote)
{
    int64_t counts[KV_DATABASES], sum = 0;
    remote_count_each(remote, counts);
    for (size_t db = 0; db < KV_DATABASES; db++)
        sum += counts[db];
    return sum;
}

static void add_scan(struct requests *requests, const struct remote_scan *scan, struct span cursor)
{
    requests_add(requests, "SELECT %d", scan->db);
    requests_add(requests, "SCAN %b COUNT %d", cursor, scan->count);
}

const struct resp_value *remote_scan(struct remote *remote, struct remote_scan *scan)
{
    for (;;) {
        bool begun = scan->answers.count > 0;
        struct span zero = span_string("0");
        struct span cursor = begun ? answer_text(answer_at(answer_at(&scan->answers, 1), 0)) : zero;
        bool over = begun && span_equal(cursor, zero);
        if (!over)
            add_scan(&remote->requests, scan, cursor);
        resp_value_free(&scan->answers);
        if (over)
            return NULL;
        scan->answers = remote_ask(remote);
        const struct resp_value *found = answer_at(answer_at(&scan->answers, 1), 1);
        if (found->count > 0)
            return found;
    }
}

/* A field of GROUP.INFO's answer; empty if there is none. */
static struct span card_field(const struct resp_value *card, const char *name)
{
    for (size_t i = 0; i + 1 < card->count; i += 2)
        if (span_equal(answer_text(&card->items[i]), span_string(name)))
            return answer_text(&card->items[i + 1]);
    return (struct span){0};
}

/* The answers of GROUP.INFO for all groups, `default` first. The caller frees them. */
static struct resp_value ask_cards(struct remote *remote)
{
    requests_add(&remote->requests, "GROUP.LIST");
    struct resp_value answers = remote_ask(remote);
    const struct resp_value *groups = answer_at(&answers, 0);
    for (size_t i = 0; i < groups->count; i++)
        requests_add(&remote->requests, "GROUP.INFO %b", answer_text(&groups->items[i]));
    resp_value_free(&answers);
    return remote_ask(remote);
}

bool remote_misses_groups(struct remote *remote)
{
    requests_add(&remote->requests, "CONFIG GET database-scope");
    requests_add(&remote->requests, "GROUP.LIST");
    struct resp_value answers = remote_ask(remote);
    const struct resp_value *scope = answer_at(&answers, 0);
    bool covers = scope->count == 2 && span_equal(answer_text(&scope->items[1]), span_string("all-groups"));
    bool misses = !covers && answer_at(&answers, 1)->count > 1;
    resp_value_free(&answers);
    return misses;
}

bool remote_has_prefixes(struct remote *remote)
{
    struct resp_value cards = ask_cards(remote);
    bool found = false;
    for (size_t i = 0; i < cards.count && !found; i++)
        found = card_field(&cards.items[i], "prefix").size > 0;
    resp_value_free(&cards);
    return found;
}
