/* Measuring keys (key_scan.h). */
#include "tools/shards/key_scan.h"

#include <stdio.h>
#include <unistd.h>

#include "base/time.h"
#include "contract/tool_name.h"
#include "host/real/clock.h"
#include "service/kv/kv.h"

enum { ANSWER_MS = 10000, TELL_S = 2, ATTEMPTS = 3, AGAIN_US = 500000, NUMBER_SIZE = 24 };

struct measuring {
    struct cluster_link link;
    const struct key_scan *scan;
    unsigned long long scanned;
    int64_t tell_ns;
};

/* Moves the keys that are to be measured to the front, and returns their number. */
static size_t choose_keys(const struct measuring *work, struct resp_value *keys)
{
    const struct key_scan *scan = work->scan;
    size_t chosen = 0;
    for (struct resp_value *at = keys->items; at < keys->items + keys->count; at++)
        if (at->text != NULL && (scan->wants == NULL || scan->wants(scan->context, span_of(at->text, at->size)))) {
            struct resp_value key = *at;
            *at = keys->items[chosen];
            keys->items[chosen++] = key;
        }
    return chosen;
}

static enum cluster_outcome measure_keys(struct measuring *work, struct resp_value *keys)
{
    struct resp_client *client = work->link.client;
    size_t chosen = choose_keys(work, keys);
    int status = 0;
    for (size_t i = 0; i < chosen && status == 0; i++)
        status = resp_client_append(client, 3, (const char *const[]){"MEMORY", "USAGE", keys->items[i].text},
                                    (const size_t[]){strlen("MEMORY"), strlen("USAGE"), keys->items[i].size});
    status = status == 0 ? resp_client_flush(client) : status;
    for (size_t i = 0; i < chosen && status == 0; i++) {
        struct resp_value usage;
        if ((status = resp_client_read(client, &usage)) != 0)
            break;
        enum cluster_outcome outcome = cluster_judge(&work->link, &usage);
        if (usage.type == ':') /* otherwise the key has gone meanwhile */
            work->scan->add(work->scan->context, span_of(keys->items[i].text, keys->items[i].size), usage.integer);
        resp_value_free(&usage);
        if (outcome != CLUSTER_OK)
            return outcome;
    }
    return status == 0 ? CLUSTER_OK : cluster_break_off(&work->link, status);
}

static enum cluster_outcome measure_page(struct measuring *work, char cursor[NUMBER_SIZE])
{
    struct resp_value page;
    enum cluster_outcome outcome = cluster_ask(&work->link, (const char *const[]){"SCAN", cursor, "COUNT", "500", NULL},
                                               &page);
    if (outcome != CLUSTER_OK)
        return outcome;
    if (page.count == 2 && page.items[0].text != NULL) {
        snprintf(cursor, NUMBER_SIZE, "%s", page.items[0].text);
        work->scanned += page.items[1].count;
        outcome = page.items[1].count > 0 ? measure_keys(work, &page.items[1]) : CLUSTER_OK;
    } else {
        outcome = cluster_fail(&work->link, CLUSTER_REFUSED, "the reply to SCAN has no cursor");
    }
    resp_value_free(&page);
    if (clock_monotone_ns() >= work->tell_ns) {
        fprintf(stderr, "lockstep shard: %s; keys scanned: %llu\n", work->scan->purpose, work->scanned);
        work->tell_ns = clock_monotone_ns() + TELL_S * NS_PER_S;
    }
    return outcome;
}

static enum cluster_outcome tell(struct measuring *work, const char *const *words)
{
    struct resp_value answer;
    enum cluster_outcome outcome = cluster_ask(&work->link, words, &answer);
    resp_value_free(&answer);
    return outcome;
}

static enum cluster_outcome measure_database(struct measuring *work, uint32_t db)
{
    char number[NUMBER_SIZE], cursor[NUMBER_SIZE] = "0";
    snprintf(number, sizeof number, "%u", db);
    enum cluster_outcome outcome = tell(work, (const char *const[]){"SELECT", number, NULL});
    while (outcome == CLUSTER_OK && (work->scan->goes_on == NULL || work->scan->goes_on(work->scan->context))) {
        outcome = measure_page(work, cursor);
        if (strcmp(cursor, "0") == 0)
            break;
    }
    return outcome;
}

/* With a tool's name, the connection sees all keys on a port in cluster mode too. */
static enum cluster_outcome measure_all(struct measuring *work)
{
    work->scan->begin(work->scan->context);
    work->scanned = 0;
    enum cluster_outcome outcome = tell(work, (const char *const[]){"CLIENT", "SETNAME", TOOL_CONNECTION_NAME, NULL});
    for (uint32_t db = 0; db < KV_DATABASES && outcome == CLUSTER_OK; db++)
        outcome = measure_database(work, db);
    cluster_close(&work->link);
    return outcome;
}

bool key_scan_run(const char *address, const struct key_scan *scan, char why[CLUSTER_WHY_SIZE])
{
    struct measuring work = {.scan = scan, .tell_ns = clock_monotone_ns() + TELL_S * NS_PER_S};
    cluster_link_init(&work.link, cluster_login_of_process(ANSWER_MS), address);
    enum cluster_outcome outcome = measure_all(&work);
    for (int attempt = 1; attempt < ATTEMPTS && cluster_may_pass(outcome); attempt++) {
        usleep(AGAIN_US);
        outcome = measure_all(&work);
    }
    snprintf(why, CLUSTER_WHY_SIZE, "%s", work.link.why);
    return outcome == CLUSTER_OK;
}
