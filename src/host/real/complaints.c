/* What the log is told of others: who gave wrong answers to a gateway, whose proofs are not theirs, and who is
 * connected with a gateway and silent; that browsers speak to this node; and that the own disk is full.
 *
 * All of it may come many times a second from one liar, so a sentence about the same comes every ten seconds at most,
 * with the number so far. */
#include <inttypes.h>

#include "base/error.h"
#include "host/real/clock.h"
#include "host/real/exposure.h"
#include "host/real/host_internal.h"
#include "host/real/process.h"
#include "node/capabilities.h"
#include "node/node_cache.h"
#include "node/node_clocks.h"
#include "node/node_maxmemory.h"

enum { INTERVAL_S = 10, LOOK_MS = 100, SILENT_S = 3, FULL_S = 2, WRONG_CLOCK_S = 2, RUN_S = 1, RUN_GAP_S = 5 };
enum { TIME_AHEAD_S = 10, TIME_AHEAD_INTERVAL_S = 3600 };

static bool due(struct complaint *complaint, uint32_t node, uint64_t count, int64_t now_ns)
{
    if (complaint->node != node) /* another one has that place now */
        *complaint = (struct complaint){.node = node};
    if (count == complaint->told)
        return false;
    if (complaint->told_ns != 0 && now_ns - complaint->told_ns < INTERVAL_S * NS_PER_S)
        return false;
    complaint->told = count;
    complaint->told_ns = now_ns;
    return true;
}

static void wrong_answers(struct real_host *host, uint32_t place, const struct node_peer_status *peer, int64_t now_ns)
{
    if (due(&host->wrong_answers[place], peer->node, peer->suspicion, now_ns))
        report(&host->report, REPORT_WARNING,
               "node %" PRIu32 " gave a wrong answer to %" PRIu32 " requests; others outvoted it", peer->node,
               peer->suspicion);
}

static bool goes_on(const struct unproven_run *run, const struct node_peer_status *peer, int64_t now_ns)
{
    return run->node == peer->node && peer->connected && run->first_ns >= peer->connected_ns &&
           now_ns - run->last_ns < RUN_GAP_S * NS_PER_S;
}

static void follow_run(struct unproven_run *run, const struct node_peer_status *peer, int64_t now_ns)
{
    if (run->node == peer->node && run->count == peer->unproven)
        return;
    *run = (struct unproven_run){peer->node, peer->unproven, goes_on(run, peer, now_ns) ? run->first_ns : now_ns,
                                 now_ns};
}

/* A few such messages may come while a new key is being recorded. */
bool host_doubts_keys(const struct real_host *host, uint32_t place, const struct node_peer_status *peer)
{
    const struct unproven_run *run = &host->unproven_runs[place];
    return goes_on(run, peer, clock_monotone_ns()) && run->last_ns - run->first_ns >= RUN_S * NS_PER_S;
}

static void unproven(struct real_host *host, uint32_t place, const struct node_peer_status *peer, int64_t now_ns)
{
    static const char remedy[] = "it lies, or its secret does not belong to the file or key by which it is known here, or its "
                                 "--signatures differ";
    if (!due(&host->unproven[place], peer->node, peer->unproven, now_ns))
        return;
    if (host->options.gateway)
        report(&host->report, REPORT_WARNING,
               "node %" PRIu32 "'s answers bear no valid proof, %" PRIu64 " were dropped: %s", peer->node, peer->unproven,
               remedy);
    else
        report(&host->report, REPORT_WARNING,
               "dropped %" PRIu64 " messages of %s %" PRIu32 " whose proof is not their sender's: %s%s", peer->unproven,
               peer->client ? "gateway" : "node", peer->node, remedy,
               host->joins && !host->options.signatures_given
                   ? ". Without --signatures, this node keeps the value that it got when it joined"
                   : "");
}

/* Where lies are masked a gateway asks all nodes as soon as they are connected, and those that cannot believe it say
 * nothing: it hears of its wrong keys by never hearing anything. */
static void silent(struct real_host *host, uint32_t place, const struct node_peer_status *peer, int64_t now_ns)
{
    int64_t since_s = peer->connected && !peer->heard ? (now_ns - peer->last_heard_ns) / NS_PER_S : 0;
    if (since_s < SILENT_S || !due(&host->silent[place], peer->node, (uint64_t)since_s, now_ns))
        return;
    report(&host->report, REPORT_WARNING,
           "node %" PRIu32 " has answered nothing since it was connected %" PRId64 " s ago: it hangs, is still being filled "
           "from the others, or finds no valid proof in what this gateway sends (then its log names gateway %" PRIu32
           "; compare secret, enrolled key and --signatures)",
           peer->node, since_s, host->options.id);
}

/* When it has been wrong for a while, and when it is right again. */
static void wrong_clock(struct real_host *host, struct complaint *complaint, uint32_t node, int64_t now_ns)
{
    int64_t error_ns = node_clock_error_ns(host->node, node);
    if (complaint->node != node || (error_ns == 0 && complaint->told == 0))
        *complaint = (struct complaint){.node = node};
    if (error_ns != 0 && complaint->told_ns == 0) /* the last look may be long ago, if this process was held up */
        complaint->told_ns = now_ns;
    if ((error_ns != 0) == (complaint->told != 0) || now_ns - complaint->told_ns < WRONG_CLOCK_S * NS_PER_S)
        return;
    /* Where no majority agrees, the error is measured against this node's own clock, which may be the wrong one. */
    const struct clock_report clocks = node_clock_report(host->node);
    const struct clock_reading reading = node_clock_reading(host->node, node);
    bool own = node == host->options.id;
    if (own && error_ns == 0 && (clocks.compared < 2 || clocks.truechimers == 0 || clocks.falseticker))
        return;
    *complaint = (struct complaint){.node = node, .told = error_ns != 0, .told_ns = now_ns};
    double error_s = (double)(error_ns < 0 ? -error_ns : error_ns) / NS_PER_S;
    const char *side = error_ns < 0 ? "behind" : "ahead of";
    if (error_ns == 0)
        report(&host->report, REPORT_NOTICE, "node %" PRIu32 "'s clock agrees with the others' again", node);
    else if (!own && !node_clock_is_false(&clocks, &reading))
        report(&host->report, REPORT_WARNING,
               "node %" PRIu32 "'s clock is %.1f s %s this node's, and either may be wrong; let the clocks "
               "of both machines follow a time server",
               node, error_s, side);
    else
        report(&host->report, REPORT_WARNING,
               "node %" PRIu32
               "'s clock is %.1f s %s the others': keys and locks end by the time that a majority's clocks say; "
               "let the machine's clock follow a time server",
               node, error_s, side);
}

/* Agreed time never goes back, so it stays ahead when wrong clocks have been corrected. */
static void time_ahead(struct real_host *host, int64_t now_ns)
{
    struct node_group_status status = {0};
    if (now_ns < host->time_ahead_at_ns)
        return;
    host->time_ahead_at_ns = now_ns + WRONG_CLOCK_S * NS_PER_S;
    (void)node_group_status(host->node, 0, &status);
    int64_t ahead_s = (status.state_time_ns - clock_wall_ns()) / NS_PER_S;
    if (ahead_s <= TIME_AHEAD_S || node_clock_error_ns(host->node, host->options.id) != 0)
        return;
    host->time_ahead_at_ns = now_ns + TIME_AHEAD_INTERVAL_S * NS_PER_S;
    report(&host->report, REPORT_WARNING,
           "the agreed time, by which keys expire, is %" PRId64 " s ahead of node %" PRIu32 "'s clock: that clock is "
           "behind, or the cluster's clocks were ahead earlier; `lockstep doctor` says what to do",
           ahead_s, host->options.id);
}

/* A node whose directory is empty: what it waits for, soon after its start and then every ten seconds. */
static void waits(struct real_host *host, int64_t now_ns)
{
    char sentence[512];
    if (host->waits_told_ns == 0)
        host->waits_told_ns = now_ns - (INTERVAL_S - 1) * NS_PER_S;
    if (now_ns - host->waits_told_ns < INTERVAL_S * NS_PER_S)
        return;
    if (!node_waits(host->node, sentence, sizeof sentence)) {
        host->waits_told_ns = now_ns - (INTERVAL_S - 1) * NS_PER_S; /* asking visits all members */
        return;
    }
    host->waits_told_ns = now_ns;
    report(&host->report, REPORT_WARNING, "node %" PRIu32 " waits: %s", host->options.id, sentence);
}

void host_tell_findings(struct real_host *host)
{
    const char *finding = node_finding(host->node, host->findings_told);
    for (; finding != NULL; finding = node_finding(host->node, ++host->findings_told))
        report(&host->report, REPORT_WARNING, "node %" PRIu32 ": %s", host->options.id, finding);
    host_tell_scrubbing(host);
}

/* Once for each value, whether the configuration or CONFIG SET has given it. */
static void tell_maxmemory(struct real_host *host)
{
    struct node_maxmemory limit = node_maxmemory(host->node);
    if (limit.held < limit.wanted && limit.wanted != host->maxmemory_told)
        report(&host->report, REPORT_WARNING,
               "maxmemory is %" PRIu64 " bytes in effect, not %" PRIu64 ": node %" PRIu32 " has no room for more. "
               "Lower maxmemory, or give the node more %s",
               limit.held, limit.wanted, host->options.id,
               node_cache_figures(host->node).disk_is_first ? "disk space (--disk-limit, or a larger file system)"
                                                            : "memory (--memory-limit, or the limit of its container)");
    host->maxmemory_told = limit.wanted;
}

/* True: the log finds no room because the process can open no file, which to the node looks like a full disk. */
static bool lacks_descriptors(struct real_host *host, int64_t now_ns)
{
    uint64_t refused = node_wal_counters(host->node)->allocations_refused;
    if (refused == 0)
        return false;
    bool lacks = process_lacks_descriptors(1);
    if (lacks && due(&host->descriptors, host->options.id, refused, now_ns))
        report(&host->report, REPORT_WARNING,
               "node %" PRIu32 " has no file descriptor left for its log, and refuses writes once that is full; raise "
               "its limit (ulimit -n)",
               host->options.id);
    return lacks;
}

/* For longer than it takes to cut the log. */
static void full(struct real_host *host, int64_t now_ns)
{
    bool room = node_log_room(host->node) > 0;
    if (room || host->room_ns == 0)
        host->room_ns = now_ns;
    if (host->full_told ? !room : now_ns - host->room_ns < FULL_S * NS_PER_S)
        return;
    host->full_told = !host->full_told;
    if (host->full_told)
        report(&host->report, REPORT_WARNING,
               "node %" PRIu32 " takes no writes: the disk of %s is full; make room there, and it goes on by itself",
               host->options.id, host_disks_fullest(host));
    else
        report(&host->report, REPORT_NOTICE, "node %" PRIu32 " takes writes again: there is room on the disk of %s",
               host->options.id, host->options.data);
}

/* Writes may find no room although the log has some: they are large, or it lacks at the nodes that they need. */
static void cramped(struct real_host *host, int64_t now_ns)
{
    uint64_t refused = node_counters(host->node)->refused_full;
    if (node_log_room(host->node) > 0 && due(&host->cramped, host->options.id, refused, now_ns))
        report(&host->report, REPORT_WARNING,
               "node %" PRIu32 " has refused writes for which a disk had no room (%" PRIu64
               " so far); `lockstep doctor` names it",
               host->options.id, refused);
}

static void failed_checkpoints(struct real_host *host, int64_t now_ns)
{
    const struct node_counters *counters = node_counters(host->node);
    const char *mirror = host_has_mirror(&host->options) ? host->options.mirror : "";
    if (!due(&host->failed_checkpoints, host->options.id, counters->checkpoints_failed, now_ns))
        return;
    if (counters->checkpoint_error == ERROR_NO_MEMORY)
        report(&host->report, REPORT_WARNING,
               "node %" PRIu32 " gave up a checkpoint for lack of memory (%" PRIu64
               " so far). It keeps its log and tries again; if this goes on, give the node more memory",
               host->options.id, counters->checkpoints_failed);
    else
        report(&host->report, REPORT_WARNING,
               "node %" PRIu32 " failed to write a checkpoint: %s (%" PRIu64
               " so far). It keeps its log and tries again; check the disk of %s%s%s",
               host->options.id, error_text(counters->checkpoint_error), counters->checkpoints_failed,
               host->options.data, mirror[0] != '\0' ? " and that of its mirror " : "", mirror);
}

/* The log may hold a command from a time when all nodes had a higher limit than this one has now. */
static void oversized(struct real_host *host, int64_t now_ns)
{
    uint64_t dropped = node_counters(host->node)->rejected[REJECT_LENGTH];
    if (due(&host->oversized, host->options.id, dropped, now_ns))
        report(&host->report, REPORT_WARNING,
               "node %" PRIu32 " has dropped messages that are too large for it (%" PRIu64 " so far). If it does not "
               "catch up, give it four times as much memory as the largest value that the cluster has taken; under "
               "PBFT, also the highest --max-value-size and client-query-buffer-limit that the cluster has had",
               host->options.id, dropped);
}

static void http(struct real_host *host, int64_t now_ns)
{
    const struct front_counters *counters = front_counters(host->front);
    if (due(&host->http, host->options.id, counters->http_requests, now_ns))
        report(
            &host->report, REPORT_WARNING,
            "possible SECURITY ATTACK: a client sent POST or Host: as a browser does, which a web page may have made do it "
            "to run commands here; its connection was closed (%" PRIu64 " so far, the last from %s)",
            counters->http_requests, counters->http_from);
}

static void tell_level(struct real_host *host)
{
    struct node_levels levels = node_levels(host->node);
    if (host->options.release == NULL || levels.agreed == 0)
        return;
    if (levels.agreed > host->level_told)
        report(&host->report, REPORT_NOTICE, "node %u is at level %u", host->options.id, levels.agreed);
    host->level_told = levels.agreed;
    if (levels.holder == 0 || levels.spoken <= levels.agreed || levels.spoken == host->level_spoken_told)
        return;
    host->level_spoken_told = levels.spoken;
    report(&host->report, REPORT_NOTICE,
           "all nodes speak level %u, and node %u has --hold-level: `lockstep level raise` finishes the upgrade",
           levels.spoken, levels.holder);
}

static void taken_names(struct real_host *host)
{
    for (uint32_t i = 1; i < host->front_count; i++) {
        const struct front_kind *kind = host->fronts[i].kind;
        bool taken = host_front_name_is_taken(host, kind);
        if (taken && !host->sockets[i].name_taken)
            report(&host->report, REPORT_WARNING,
                   "this node cannot serve %s, because the group %s runs another service; move its keys away, and "
                   "drop it with GROUP.DROP",
                   kind->name, kind->group);
        host->sockets[i].name_taken = taken;
    }
}

void host_complain(struct real_host *host)
{
    struct node_peer_status peer;
    host_tell_findings(host);
    int64_t now_ns = clock_monotone_ns();
    if (now_ns < host->complain_at_ns)
        return;
    tell_maxmemory(host);
    host->complain_at_ns = now_ns + LOOK_MS * NS_PER_MS;
    host_tls_watch(host, now_ns);
    host_follow_scrubbing(host);
    groups_log_turn(&host->groups_log, &host->report, host->node, now_ns);
    clients_log_turn(&host->clients_log, &host->report, now_ns);
    waits(host, now_ns);
    tell_level(host);
    taken_names(host);
    exposure_tell(host);
    http(host, now_ns);
    if (node_can(host->node)->keep_data)
        oversized(host, now_ns);
    if (node_can(host->node)->keep_data && !lacks_descriptors(host, now_ns)) {
        full(host, now_ns);
        cramped(host, now_ns);
        failed_checkpoints(host, now_ns);
    }
    wrong_clock(host, &host->own_clock, host->options.id, now_ns);
    if (node_can(host->node)->see_progress)
        time_ahead(host, now_ns);
    for (uint32_t place = 0; place < PEERS_MAX && node_peer_status(host->node, place, &peer); place++) {
        unproven(host, place, &peer, now_ns);
        follow_run(&host->unproven_runs[place], &peer, now_ns);
        if (!peer.client && (peer.connected || host->clocks[place].told == 0))
            wrong_clock(host, &host->clocks[place], peer.node, now_ns);
        if (!node_can(host->node)->trust_one_member)
            wrong_answers(host, place, &peer, now_ns);
        if (!node_can(host->node)->trust_one_member && spec_proven(&host->spec))
            silent(host, place, &peer, now_ns);
    }
}
