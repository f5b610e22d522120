/* A node's life, and in virtual time its timers and its stable storage (program_run.h). A timer is a parcel that the
 * node sends to itself, and that counts only if the timer has not been set again since. */
#include <math.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/hash.h"
#include "base/panic.h"
#include "lab/program/program_run.h"

enum { CALLS_A_SECOND_MAX = 50000, UNDER_WAY_MIB_MAX = 256, KEYS_MAX = 1000000, DAY_MS = 24 * 3600 * 1000 };

/* ---- its life ---- */

void node_start(struct run *run, uint32_t place)
{
    struct node *node = &run->nodes[place];
    if (node->starts++ == 0) {
        node->last_log.heap = run->heap;
        node->timers = json_object();
        node->stored = json_object();
    }
    node->is_up = true;
    if (!run->host->start(run, place))
        return;
    run_mark(run, place, WORLD_MARK_UP, "starts");
    clients_greet(run, place);
}

static void stop(struct run *run, uint32_t place)
{
    struct node *node = &run->nodes[place];
    if (node->is_up)
        run->host->kill(run, place);
    node->is_up = node->is_paused = node->is_dying = false;
    json_object_clear(node->timers);
    while (node->held_count > 0)
        parcel_free(node->held[--node->held_count]);
}

void node_crash(struct run *run, uint32_t place)
{
    stop(run, place);
    run_mark(run, place, WORLD_MARK_DOWN, "crashes");
    if (run->workload->crashed != NULL)
        run->workload->crashed(run, place);
}

void nodes_end(struct run *run)
{
    for (uint32_t place = 0; place < run->node_count; place++) {
        stop(run, place);
        json_decref(run->nodes[place].timers);
        json_decref(run->nodes[place].stored);
    }
}

void node_pause(struct run *run, uint32_t place, bool pauses)
{
    struct node *node = &run->nodes[place];
    if (run->host->pause != NULL)
        run->host->pause(run, place, pauses);
    node->is_paused = pauses;
    node->asked_ns = run->now_ns;
    run_mark(run, place, pauses ? WORLD_MARK_PAUSED : WORLD_MARK_RUNS, "%s", pauses ? "is paused" : "runs again");
    node_release(run, place);
}

uint32_t node_seed(const struct run *run, uint32_t place)
{
    return (uint32_t)(hash_mix(run->options->seed, (uint64_t)place << 32 | run->nodes[place].starts) >> 33);
}

/* ---- what it gets ---- */

void node_release(struct run *run, uint32_t place)
{
    struct node *node = &run->nodes[place];
    while (node->held_count > 0) {
        node->held[--node->held_count].due_ns = run->now_ns;
        parcels_add(run, node->held[node->held_count]);
    }
}

void node_hand(struct run *run, struct parcel parcel)
{
    struct node *node = &run->nodes[parcel.to];
    bool is_timer = parcel.from == NOBODY;
    if (is_timer && json_integer_at(node->timers, parcel.line) != (json_int_t)parcel.serial) {
        parcel_free(parcel);
        return;
    }
    if (run->options->is_virtual && (node->is_paused || (is_timer && faults_stall(run, parcel.to)))) {
        invariant(array_append(run->heap, &node->held, &node->held_count, &node->held_capacity, parcel),
                  "PROGRAM there is memory for a message");
        return;
    }
    if (is_timer)
        json_object_del(node->timers, parcel.line);
    else
        trace_received(run, &parcel);
    if (place_is_node(run, parcel.from) && run->workload->received != NULL)
        run->workload->received(run, parcel.from, parcel.to, json_object_get(parcel.message, "body"));
    run->handed = &parcel;
    run->host->hand(run, &parcel);
    run->handed = NULL;
    node_settle(run, parcel.to);
    parcel_free(parcel);
}

/* ---- what it does ---- */

void node_log(struct run *run, uint32_t place, struct span text)
{
    struct node *node = &run->nodes[place];
    for (size_t at = 0; run->options->shows_logs && at < text.size; at++) {
        if (!node->is_in_line && run->options->is_virtual)
            fprintf(run->logs, "%.3f s ", (double)run->now_ns / NS_PER_S);
        if (!node->is_in_line)
            fprintf(run->logs, "n%u: ", place + 1);
        fputc(text.data[at], run->logs);
        node->is_in_line = text.data[at] != '\n';
    }
    if (buffer_append(&node->last_log, text.data, text.size))
        buffer_consume(&node->last_log, beyond(node->last_log.size, LOG_KEPT_BYTES));
}

bool node_may_act(struct run *run, uint32_t place)
{
    struct node *node = &run->nodes[place];
    node->sent = node->second == run->now_ns / NS_PER_S ? node->sent + 1 : 1;
    node->second = run->now_ns / NS_PER_S;
    if (node->sent > CALLS_A_SECOND_MAX)
        run_fail(run, place,
                 "n%u floods the network: it has %s more than %d times in one second. Do the nodes pass a message "
                 "around for ever?",
                 place + 1, run->options->is_virtual ? "sent, stored or set a timer" : "written a line",
                 CALLS_A_SECOND_MAX);
    if (run->bytes_under_way > (uint64_t)UNDER_WAY_MIB_MAX << 20)
        run_fail(run, place, "n%u floods the network: more than %d MiB of messages are under way.", place + 1,
                 UNDER_WAY_MIB_MAX);
    return run->verdict == PROGRAM_OK && !node->is_dying;
}

void node_set_timer(struct run *run, uint32_t place, const char *name, double milliseconds)
{
    json_t *timers = run->nodes[place].timers;
    if (!node_may_act(run, place))
        return;
    if (milliseconds < 0) {
        json_object_del(timers, name);
        return;
    }
    struct parcel parcel = parcel_of(run, NOBODY, place, NULL, span_string(name));
    parcel.due_ns += (int64_t)ceil(fmin(fmax(milliseconds, 1), 365.0 * DAY_MS)) * NS_PER_MS;
    json_object_set_new(timers, name, json_integer((json_int_t)parcel.serial));
    parcels_add(run, parcel);
}

void node_store(struct run *run, uint32_t place, const char *key, json_t *value)
{
    json_t *stored = run->nodes[place].stored;
    if (node_may_act(run, place)) {
        trace_stored(run, place, key, value);
        (void)(json_is_null(value) ? json_object_del(stored, key) : json_object_set(stored, key, value));
    }
    json_decref(value);
    if (json_object_size(stored) > KEYS_MAX)
        run_fail(run, place, "n%u has stored more than the limit of %d keys.", place + 1, KEYS_MAX);
}
