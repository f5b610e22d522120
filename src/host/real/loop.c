/* The loop of a real node: turns.
 *
 * libuv's order within a pass is timers, idle, prepare, poll, check. Callbacks of the poll only gather inputs: bytes of
 * clients go to their front, bytes of peers and completions of the disk to node/. The check runs the turn.
 *
 * Invariants: the clocks are read after the inputs were gathered, so a pause of the process cannot make an old request
 * look younger than a lease. Peers are written first, so that the followers' disks work at the same time as this one's.
 * A log write that goes to the thread begins before clients are answered, one that blocks the loop (demand.h) after
 * that. Reads of cold values begin before both. The loop never sleeps while there is something to do, and with nothing
 * to do stays awake only for a vigil. */
#include <errno.h>
#include <malloc.h>
#include <poll.h>
#include <sched.h>
#include <string.h>

#include "base/error.h"
#include "host/real/clients.h"
#include "host/real/clock.h"
#include "host/real/durable.h"
#include "host/real/host_cache.h"
#include "host/real/host_internal.h"
#include "host/real/host_memory.h"
#include "host/real/mirror/host_mirror.h"
#include "host/real/promotion/promotion.h"
#include "host/real/pulse.h"
#include "node/capabilities.h"
#include "node/node_busy.h"
#include "node/node_leadership.h"
#include "node/node_members.h"
#include "node/node_scrub.h"

enum {
    ROUNDS_PER_TURN_MAX = 4, /* then new inputs are gathered before more is done */
    STEPS_PER_ROUND_MAX = 4, /* of requests that waited and now go in */
};

/* The exit status does not tell a script whether it may delete the directory, since it is 0 after SIGTERM too. */
static void mark_removed(struct real_host *host)
{
    char path[HOST_PATH_SIZE];
    if (!durable_replace(host_home_file(host, "removed", path),
                         span_string("The node was removed from its cluster. This directory can be deleted.\n"), 0600))
        report(&host->report, REPORT_WARNING, "cannot write %s: %s", path, strerror(errno));
}

void host_fail(struct real_host *host, const char *why)
{
    if (host->failed)
        return;
    host->failed = true;
    host->stopped = true;
    if (node_is_removed(host->node))
        mark_removed(host);
    report(&host->report, node_is_removed(host->node) ? REPORT_NOTICE : REPORT_ERROR, "node %u stops: %s",
           host->options.id, why);
    uv_stop(&host->loop);
}

/* Everything that was gathered goes through the members; then what waited for it goes in too. */
static void step(struct real_host *host)
{
    struct pulse *pulse = transport_pulse(host->transport);
    for (int i = 0; i < STEPS_PER_ROUND_MAX; i++) {
        int64_t busy_since_ns = pulse_take_busy(pulse);
        if (busy_since_ns != 0 || pulse->is_mute)
            pulse->is_mute = node_awaits_successor(host->node);
        if (busy_since_ns != 0)
            node_was_busy(host->node, busy_since_ns);
        int64_t now_ns = clock_monotone_ns();
        int64_t wall_ns = clock_wall_ns();
        node_turn(host->node, now_ns, wall_ns);
        transport_compact(host->transport);
        host_follow_rosters(host);
        transport_follow(host->transport);
        /* A round for reads need not wait for the fronts. Records do, so that what the fronts add shares their sync. */
        if (node_write_size(host->node) == 0) {
            stopwatch_lap(&host->watch, WAY_TURN);
            transport_flush(host->transport);
            stopwatch_lap(&host->watch, WAY_SEND);
        }
        if (!fronts_turn(host->fronts, host->front_count, now_ns, wall_ns))
            return;
    }
}

/* In a group that masks lies all members speak to all about each write, so there it tells nothing of other work. */
static bool follows(const struct real_host *host)
{
    return group_can(&host->spec)->rely_on_leader && node_is_led(host->node, host->spec.group);
}

/* What a follower sends while nothing has become durable is no acknowledgement of a write. */
static void step_noting_demand(struct real_host *host)
{
    const struct node_counters *counters = node_counters(host->node);
    uint64_t sent = counters->messages_out, writes = real_disk_counters(host->disk)->writes.count;
    uint64_t reads = counters->reads;
    step(host);
    host->demand.reads += counters->reads - reads;
    if (host->demand.messages < DEMAND_ERRANDS_MAX && counters->messages_out > sent && writes == host->writes_seen)
        host->demand.messages += follows(host);
    host->writes_seen = writes;
}

/* As node_write. */
static int write_log(struct real_host *host)
{
    const struct wal_counters *counters = node_wal_counters(host->node);
    uint64_t begun = counters->writes;
    int written = node_write(host->node);
    if (counters->writes > begun) {
        demand_write_begun(&host->demand, counters->groups_written - host->groups_written);
        host->groups_written = counters->groups_written;
        real_disk_spare_loop(host->disk, demand_is_high(&host->demand));
    }
    stopwatch_lap(&host->watch, WAY_WRITE);
    return written;
}

static void answer_clients(struct real_host *host)
{
    uint32_t answers = host_fronts_flush(host);
    host->demand.answers += answers;
    stopwatch_lap(&host->watch, WAY_ANSWER);
    vigil_answered(&host->vigil, answers, host->watch.lap_ns);
}

/* Returns true when there is more to do at once. */
static bool round_run(struct real_host *host)
{
    step_noting_demand(host);
    stopwatch_lap(&host->watch, WAY_TURN);
    transport_flush(host->transport);
    stopwatch_lap(&host->watch, WAY_SEND);
    host_disks_begin_reads(host);
    size_t size = node_write_size(host->node);
    bool blocks = real_disk_blocks(host->disk, size);
    if (blocks)
        answer_clients(host);
    int written = real_disk_gathers(host->disk, size, host->watch.lap_ns) ? 0 : write_log(host);
    if (!blocks)
        answer_clients(host);
    record_file_flush(&host->record, &host->report);
    const char *failure = node_failure(host->node);
    if (failure != NULL) {
        host_fail(host, failure);
        return false;
    }
    return written == 1 || node_wants_turn(host->node);
}

static void on_idle(uv_idle_t *idle)
{
    (void)idle; /* its being active is all that it is for */
}

static void on_check(uv_check_t *check)
{
    struct real_host *host = check->data;
    if (host->failed)
        return;
    pulse_pass(transport_pulse(host->transport));
    if (host->heard_of_promotion)
        superseded_begin(host);
    host_fronts_receive(host);
    stopwatch_lap(&host->watch, WAY_RECEIVE);
    bool more = true;
    for (int i = 0; i < ROUNDS_PER_TURN_MAX && more; i++)
        more = round_run(host);
    if (more)
        uv_idle_start(&host->idle, on_idle);
    else
        uv_idle_stop(&host->idle);
    host_complain(host);
    if (host->stopping != STOP_NONE)
        host_stop_turn(host);
    stopwatch_pass(&host->watch);
}

static void on_timer(uv_timer_t *timer)
{
    struct real_host *host = timer->data;
    host->timer_at_ns = INT64_MAX; /* the turn after the poll does what is due */
}

/* Sets the loop's timer to when node and fronts want a turn at the latest. */
static void set_timer(struct real_host *host)
{
    int64_t at_ns = fronts_next_ns(host->fronts, host->front_count, host->node);
    if (host->stopping != STOP_NONE && host->stop_by_ns < at_ns)
        at_ns = host->stop_by_ns;
    if (at_ns == host->timer_at_ns)
        return;
    host->timer_at_ns = at_ns;
    if (at_ns == INT64_MAX) {
        uv_timer_stop(&host->timer);
        return;
    }
    /* Rounded up: waking early would only mean to wake twice. */
    int64_t wait_ns = at_ns - clock_monotone_ns();
    uint64_t wait_ms = wait_ns > 0 ? (uint64_t)((wait_ns + NS_PER_MS - 1) / NS_PER_MS) : 0;
    uv_update_time(&host->loop);
    uv_timer_start(&host->timer, on_timer, wait_ms, 0);
}

static bool has_input(const struct real_host *host)
{
    struct pollfd sockets = {.fd = uv_backend_fd(&host->loop), .events = POLLIN};
    return poll(&sockets, 1, 0) != 0;
}

static void keep_vigil(struct real_host *host)
{
    if (host->options.poll_ns == 0 || uv_backend_timeout(&host->loop) == 0 ||
        !vigil_is_due(&host->vigil, host->watch.lap_ns) || has_input(host))
        return;
    int64_t until_ns = host->watch.lap_ns + host->options.poll_ns;
    bool found;
    do {
        (void)sched_yield();
        found = has_input(host);
    } while (!found && clock_monotone_ns() < until_ns);
    stopwatch_lap(&host->watch, WAY_POLL);
    vigil_ended(&host->vigil, found, until_ns, host->watch.lap_ns);
}

static void on_prepare(uv_prepare_t *prepare)
{
    struct real_host *host = prepare->data;
    set_timer(host);
    keep_vigil(host);
    pulse_poll(transport_pulse(host->transport));
}

static void on_limit(uv_timer_t *limit)
{
    (void)limit; /* it ends a wait; nothing is to be done */
}

static void on_second(uv_timer_t *timer)
{
    enum { KEPT_BYTES = 2 << 20 };
    struct real_host *host = timer->data;
    if (host->stopped || host->node == NULL)
        return;
    if (!host_has_mirror(&host->options)) /* a mirror watches its sides itself */
        node_scrub_find_missing(host->node);
    host_follow_memory_limit(host);
    host_cache_follow_disk(host);
    node_trim(host->node);
    heap_trim_unused(host->node_heap, KEPT_BYTES);
    heap_trim_unused(host->front_heap, KEPT_BYTES);
#ifdef __GLIBC__
    /* The buffers of connections come from malloc, which keeps what is freed below a block in use. A program that
     * embeds a node handles the signals itself, and its heap is left to it too. */
    if (host->signals_open)
        malloc_trim(KEPT_BYTES);
#endif
}

static void on_signal(uv_signal_t *signal, int number)
{
    struct real_host *host = signal->data;
    report(&host->report, REPORT_NOTICE, "node %u stops: it got %s", host->options.id,
           number == SIGINT ? "SIGINT" : "SIGTERM");
    host->signalled = true;
    real_host_stop(host);
}

int loop_open(struct real_host *host)
{
    enum { TRIM_MS = 1000 };
    int status = uv_prepare_init(&host->loop, &host->prepare);
    if (status == 0)
        status = uv_check_init(&host->loop, &host->check);
    if (status == 0)
        status = uv_idle_init(&host->loop, &host->idle);
    if (status == 0)
        status = uv_timer_init(&host->loop, &host->timer);
    if (status == 0)
        status = uv_timer_init(&host->loop, &host->limit);
    if (status == 0)
        status = uv_timer_init(&host->loop, &host->trim);
    if (status != 0)
        return status;
    host->handles_open = true;
    host->prepare.data = host->check.data = host->idle.data = host->timer.data = host->limit.data = host;
    host->trim.data = host;
    uv_timer_start(&host->trim, on_second, TRIM_MS, TRIM_MS);
    host->timer_at_ns = INT64_MAX;
    uv_prepare_start(&host->prepare, on_prepare);
    uv_check_start(&host->check, on_check);
    uv_idle_start(&host->idle, on_idle); /* the first turn comes at once: the node has its START to take */
    return 0;
}

int real_host_handle_signals(struct real_host *host)
{
    static const int numbers[2] = {SIGINT, SIGTERM};
    for (int i = 0; i < 2; i++) {
        uv_signal_init(&host->loop, &host->signals[i]);
        host->signals[i].data = host;
        if (uv_signal_start(&host->signals[i], on_signal, numbers[i]) != 0)
            return 1;
    }
    host->signals_open = true;
    return real_disk_notice_pauses() != 0 || host_tls_handle_signal(host) != 0;
}

int real_host_run(struct real_host *host)
{
    struct pulse *pulse = transport_pulse(host->transport);
    uint8_t message[HEADER_SIZE];
    node_busy_message(host->node, message);
    if (node_can(host->node)->join_cluster && !pulse_start(pulse, message, host->spec.tuning.election_timeout_ns))
        report(&host->report, REPORT_WARNING, "cannot start a thread, so a long command may cause an election");
    while (!host->stopped)
        uv_run(&host->loop, UV_RUN_DEFAULT);
    pulse_stop(pulse);
    return host->failed && !node_is_removed(host->node) ? 1 : 0;
}

bool real_host_run_once(struct real_host *host, int timeout_ms)
{
    if (host->stopped)
        return false;
    if (timeout_ms > 0) {
        uv_update_time(&host->loop);
        uv_timer_start(&host->limit, on_limit, (uint64_t)timeout_ms, 0);
    }
    uv_run(&host->loop, timeout_ms != 0 ? UV_RUN_ONCE : UV_RUN_NOWAIT);
    uv_timer_stop(&host->limit);
    if (host->stopped) {
        descriptor_ring(&host->descriptor); /* so that who watches it asks, and hears of it */
        return false;
    }
    if (host->descriptor.file >= 0) {
        set_timer(host);
        descriptor_wait(&host->descriptor, &host->loop);
    }
    return true;
}

int real_host_descriptor(struct real_host *host)
{
    if (host->descriptor.file >= 0)
        return host->descriptor.file;
    int status = descriptor_open(&host->descriptor, &host->loop);
    if (status != OK)
        return status;
    real_disk_leave_loop(host->disk);
    return host->descriptor.file;
}

void real_host_wake(struct real_host *host)
{
    if (!host->stopped)
        uv_idle_start(&host->idle, on_idle);
    descriptor_ring(&host->descriptor);
}

bool real_host_signalled(const struct real_host *host)
{
    return host->signalled;
}

void loop_close(struct real_host *host)
{
    descriptor_close(&host->descriptor);
    if (host->handles_open) {
        uv_close((uv_handle_t *)&host->prepare, NULL);
        uv_close((uv_handle_t *)&host->check, NULL);
        uv_close((uv_handle_t *)&host->idle, NULL);
        uv_close((uv_handle_t *)&host->timer, NULL);
        uv_close((uv_handle_t *)&host->limit, NULL);
        uv_close((uv_handle_t *)&host->trim, NULL);
    }
    for (int i = 0; host->signals_open && i < 2; i++)
        uv_close((uv_handle_t *)&host->signals[i], NULL);
    while (uv_run(&host->loop, UV_RUN_DEFAULT) != 0)
        continue;
    uv_loop_close(&host->loop);
}
