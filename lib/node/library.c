/* The C library (include/lockstep.h): a real host, with connections that have no socket (lib/embedded/). */
#include "lockstep.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/error.h"
#include "base/version.h"
#include "lib/embedded/connections.h"
#include "host/real/clock.h"
#include "lib/node/fork_guard.h"
#include "host/real/host_internal.h"
#include "lib/node/library_options.h"
#include "host/real/report.h"
#include "lockstep_call.h"
#include "node/node_stop.h"

enum { PAUSE_MS_MIN = 10 }; /* between two polls or in callbacks, after which the node catches up */

struct lockstep {
    struct real_host *host;
    struct connections connections;
    struct lockstep_connection *shared; /* of lockstep_execute */
    void (*log)(void *context, enum lockstep_log_level level, const char *sentence);
    void *log_context;
    struct fork_guard *guard;
    int64_t polled_ns;  /* when the last poll ended */
    int64_t paused_ns;  /* for how long the program has kept the node still, since resume last looked */
    int64_t resumed_ns; /* when the pause ended that the node is catching up with; 0: none */
    bool holds;         /* commands have been left waiting for that */
    bool misuse_told;
};

const char *lockstep_strerror(int error)
{
    if (error == LOCKSTEP_ERROR_CANNOT_LOCATE)
        return "cannot locate a process that offers the procedure, so it was not executed";
    if (error == LOCKSTEP_ERROR_OUTCOME_UNKNOWN)
        return "the outcome is unknown: the call may have been executed, or may yet be";
    if (error == LOCKSTEP_ERROR_ABORTED)
        return "the call was aborted, and has changed nothing";
    if (error == LOCKSTEP_ERROR_TOO_FEW_ANSWERS)
        return "too few stations have answered, or too few alike; some may have executed the call";
    return error == LOCKSTEP_OK ? "no error" : error_text(error);
}

const char *lockstep_version(void)
{
    return LOCKSTEP_VERSION;
}

/* ---- commands ---- */

int lockstep_execute(struct lockstep *node, int argc, const char *const *argv, const size_t *argument_sizes,
                     lockstep_callback callback, void *context)
{
    return lockstep_connection_execute(node->shared, argc, argv, argument_sizes, callback, context);
}

int lockstep_connect(struct lockstep *node, lockstep_callback listener, void *context,
                     struct lockstep_connection **connection)
{
    return connections_open(&node->connections, listener, context, connection);
}

size_t lockstep_unanswered(const struct lockstep *node)
{
    return node->connections.unanswered;
}

/* ---- working ---- */

/* Only once, since the program may do it in a loop, or from the callback of the log. */
static int refuse(struct lockstep *node, int error, const char *sentence)
{
    if (node->misuse_told)
        return error;
    node->misuse_told = true;
    if (node->log != NULL)
        node->log(node->log_context, LOCKSTEP_LOG_ERROR, sentence);
    else
        report(&(struct report){0}, REPORT_ERROR, "%s", sentence);
    return error;
}

/* A turn within a callback would give the reply that is being read to the next command too. */
static int enter(struct lockstep *node)
{
    if (node->connections.calling > 0)
        return refuse(node, LOCKSTEP_ERROR_INVALID,
                      "lockstep_poll and lockstep_close do nothing in a callback; call them when it has returned");
    if (!fork_guard_enter(node->guard))
        return refuse(node, LOCKSTEP_ERROR_CLOSED,
                      "this process has lost the node in a fork: only the first one to poll it goes on, and no child "
                      "that was forked during lockstep_poll");
    return LOCKSTEP_OK;
}

/* The host times its answers anyway, and so the callbacks, which therefore cost no reading of the clock. */
static bool run_once(struct lockstep *node, int timeout_ms)
{
    const struct stopwatch *watch = &node->host->watch;
    int64_t before_ns = watch->took_ns[WAY_ANSWER];
    bool runs = real_host_run_once(node->host, timeout_ms);
    node->paused_ns += watch->took_ns[WAY_ANSWER] - before_ns;
    return runs;
}

/* A node's time stands still between polls and during callbacks. After a pause it gets a turn before any command, in
 * which it reads the clocks and proposes the ticks that are due. It gets a second one if a callback pauses in the
 * first. Commands that have waited for one pause do not wait for the next, or a slow program would starve them. */
static void resume(struct lockstep *node)
{
    for (int turns = 0; turns < 2; turns++) {
        bool has_paused = node->paused_ns >= PAUSE_MS_MIN * NS_PER_MS;
        node->paused_ns = 0;
        if (!has_paused)
            return;
        if (!node->holds)
            node->resumed_ns = clock_monotone_ns();
        connections_sweep(&node->connections);
        (void)run_once(node, 0);
    }
}

/* Until then a read would find the keys that have expired during the pause. */
static bool has_caught_up(struct lockstep *node)
{
    if (node->resumed_ns != 0 && !node_owes_tick(real_host_node(node->host), node->resumed_ns))
        node->resumed_ns = 0;
    return node->resumed_ns == 0;
}

static int poll_until(struct lockstep *node, int timeout_ms)
{
    int64_t now_ns = clock_monotone_ns();
    int64_t end_ns = now_ns + (timeout_ms > 0 ? timeout_ms : 0) * NS_PER_MS;
    node->connections.called = 0;
    node->paused_ns += now_ns - node->polled_ns;
    for (;;) {
        resume(node);
        if (node->connections.called > 0)
            end_ns = 0;
        if (has_caught_up(node))
            connections_feed(&node->connections);
        else
            connections_sweep(&node->connections);
        node->holds = node->resumed_ns != 0 && connections_can_feed(&node->connections);
        int64_t rest_ms = (end_ns - clock_monotone_ns() + NS_PER_MS - 1) / NS_PER_MS;
        bool runs = run_once(node, rest_ms > 0 ? (int)rest_ms : 0);
        if (node->connections.called > 0)
            return node->connections.called;
        if (!runs)
            return LOCKSTEP_ERROR_CLOSED;
        if (rest_ms <= 0)
            return 0;
    }
}

int lockstep_poll(struct lockstep *node, int timeout_ms)
{
    int result = enter(node);
    if (result != LOCKSTEP_OK)
        return result;
    result = poll_until(node, timeout_ms);
    bool has_more = connections_can_feed(&node->connections); /* from a callback, or there is room for it now */
    if (has_more && has_caught_up(node))
        real_host_wake(node->host);
    node->polled_ns = clock_monotone_ns();
    fork_guard_leave(node->guard);
    return result;
}

int lockstep_fd(struct lockstep *node)
{
    return real_host_descriptor(node->host);
}

void lockstep_status(const struct lockstep *node, struct lockstep_status *out)
{
    const struct node *core = real_host_node(node->host);
    struct node_group_status group;
    *out = (struct lockstep_status){.id = node_id(core)};
    if (node_group_status(core, 0, &group)) {
        out->leader = group.member.orderer;
        out->term = group.member.term;
        out->commit_index = group.member.commit_index;
        out->applied_index = group.member.applied_index;
        out->bytes_used = group.bytes_used;
        out->items = group.items;
    }
    struct node_peer_status peer;
    for (; node_peer_status(core, out->peers, &peer); out->peers++)
        out->peers_connected += peer.connected;
}

/* ---- opening and closing ---- */

static void on_log(void *context, enum report_level level, const char *sentence)
{
    struct lockstep *node = context;
    static const enum lockstep_log_level levels[] = {LOCKSTEP_LOG_NOTICE, LOCKSTEP_LOG_WARNING, LOCKSTEP_LOG_ERROR};
    node->connections.calling++;
    int64_t before_ns = clock_monotone_ns();
    node->log(node->log_context, levels[level], sentence);
    node->paused_ns += clock_monotone_ns() - before_ns;
    node->connections.calling--;
}

static void direct_log(struct host_options *out, struct lockstep *node, const struct lockstep_options *options)
{
    if (options->log == NULL)
        return;
    node->log = options->log;
    node->log_context = options->log_context;
    out->log = on_log;
    out->log_context = node;
}

static void wake(void *host)
{
    real_host_wake(host);
}

static int connect_within(struct lockstep *node)
{
    connections_init(&node->connections, real_host_front(node->host), wake, node->host);
    return connections_open_shared(&node->connections, &node->shared) == LOCKSTEP_OK ? LOCKSTEP_OK
                                                                                     : LOCKSTEP_ERROR_MEMORY;
}

int lockstep_open(const struct lockstep_options *given, struct lockstep **out, char *why, size_t why_size)
{
    char sentence[LOCKSTEP_WHY_SIZE] = "";
    if (why == NULL) {
        why = sentence;
        why_size = sizeof sentence;
    }
    *out = NULL;
    struct lockstep *node = calloc(1, sizeof *node);
    if (node == NULL) {
        snprintf(why, why_size, "there is no memory for a node");
        return LOCKSTEP_ERROR_MEMORY;
    }
    struct lockstep_options options;
    struct host_options host_options;
    int status = library_options_read(&options, given, why, why_size);
    if (status == LOCKSTEP_OK)
        status = library_options_apply(&host_options, &options, why, why_size);
    if (status == LOCKSTEP_OK) {
        direct_log(&host_options, node, &options);
        status = real_host_create(&node->host, &host_options, why, why_size);
    }
    if (status == OK)
        status = connect_within(node);
    if (status == OK && (node->guard = fork_guard_open(real_host_disk(node->host))) == NULL)
        status = LOCKSTEP_ERROR_MEMORY;
    if (status != OK) {
        lockstep_close(node);
        return status;
    }
    node->polled_ns = clock_monotone_ns();
    *out = node;
    return LOCKSTEP_OK;
}

/* False: the time is over, or the node has failed. */
static bool run_before(struct lockstep *node, int64_t end_ns)
{
    int64_t rest_ms = (end_ns - clock_monotone_ns()) / NS_PER_MS;
    return rest_ms > 0 && real_host_run_once(node->host, (int)rest_ms);
}

/* A host that stops waits only for the requests that are with a group, and not for a WAIT or what follows it. */
static void await_answers(struct lockstep *node)
{
    int64_t end_ns = clock_monotone_ns() + NS_PER_S;
    node->connections.closing = true;
    if (connections_can_feed(&node->connections)) {
        node->paused_ns += clock_monotone_ns() - node->polled_ns;
        resume(node);
        while (!has_caught_up(node) && run_before(node, end_ns))
            continue;
    }
    connections_finish(&node->connections);
    while (lockstep_unanswered(node) > 0 && run_before(node, end_ns))
        continue;
    if (lockstep_unanswered(node) > 0)
        connections_end(&node->connections); /* or the host would wait for the same answers once more */
}

void lockstep_close(struct lockstep *node)
{
    /* A child that has not polled may only be running the parent's exit handlers. */
    if (node == NULL || (node->guard != NULL && (fork_guard_is_inherited(node->guard) || enter(node) != LOCKSTEP_OK)))
        return;
    if (node->shared != NULL) {
        await_answers(node);
        real_host_stop(node->host);
        while (real_host_run_once(node->host, 100))
            continue;
        connections_end(&node->connections);
        connections_free(&node->connections);
    }
    if (node->host != NULL)
        real_host_destroy(node->host);
    if (node->guard != NULL)
        fork_guard_close(node->guard);
    free(node);
}
