/* Findings (findings.h), and those of a node's own disk, clock and members. */
#include "cli/watch/findings.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cli/watch/survey.h"

enum {
    DISK_SLOW_US = 25000,
    DISK_STALLED_US = 1000000,
    DISK_REMEMBERED_MS = 600000, /* an idle disk is judged by its last writes for so long */
    ROOM_LITTLE_PERCENT = 10,
    ROOM_AMPLE_GIB = 4,
    LOG_ROOM_MIN = 1 << 20,
    SEGMENT_BYTES = 8 << 20,
    DAY_S = 86400,
    GROUP_FINDINGS_MAX = 17, /* of a node: more of a kind would say nothing new */
    CERTIFICATE_DAYS = 14,
};

#define FINDING_ROW(id, name, severity) {name, severity},
static const struct {
    const char *name, *severity;
} kinds[] = {FINDINGS(FINDING_ROW)};

const char *finding_name(enum finding kind)
{
    return kinds[kind].name;
}

const char *finding_severity(enum finding kind)
{
    return kinds[kind].severity;
}

void finding_add(json_t *found, enum finding kind, uint32_t node, const char *format, ...)
{
    char text[2048];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const char *end = strrchr(text, '\n'), *advice = end != NULL ? end + 1 : "";
    json_array_append_new(found, json_pack("{s:s, s:s, s:I, s:o, s:o}", "kind", kinds[kind].name, "severity",
                                           kinds[kind].severity, "node", (json_int_t)node, "what",
                                           printable(text, end != NULL ? (size_t)(end - text) : strlen(text)), "advice",
                                           printable(advice, strlen(advice))));
}

bool disk_is_stalled(const json_t *node)
{
    return figure(node, "disk.waiting_us") > DISK_STALLED_US;
}

/* A log that refuses what does not fit keeps its last bytes for ever. */
bool disk_is_full(const json_t *node)
{
    return figure_holds(node, "disk.full") ||
           (figure(node, "disk.log_room_bytes") < LOG_ROOM_MIN && figure(node, "disk.free_bytes") < SEGMENT_BYTES);
}

static void look_at_writes(json_t *found, const json_t *disk, uint32_t id)
{
    static const char advice[] = "See what else uses that device (iostat -x 1) and whether it fails (dmesg); give the "
                                 "directory an SSD of its own.";
    const char *directory = figure_text(disk, "directory");
    double waiting_us = figure(disk, "waiting_us");
    double usual_us = figure(disk, "writes.usual_us"), worst_us = figure(disk, "writes.worst_us");
    if (waiting_us > DISK_STALLED_US)
        finding_add(found, FINDING_STALLED_DISK, id, "node %u has been waiting for %s for a write to %.300s\n%s", id,
                    amount_of_us(waiting_us).text, directory, advice);
    else if (usual_us > DISK_SLOW_US && figure(disk, "writes.age_ms") < DISK_REMEMBERED_MS)
        finding_add(found, FINDING_SLOW_DISK, id, "node %u takes %s for a durable write to %.300s\n%s", id,
                    amount_of_us(usual_us).text, directory, advice);
    else if (worst_us > DISK_STALLED_US)
        finding_add(found, FINDING_SLOW_DISK, id, "node %u took %s for one write to %.300s within the last minute\n%s",
                    id, amount_of_us(worst_us).text, directory, advice);
}

static void look_at_room(json_t *found, const json_t *node, uint32_t id)
{
    const char *directory = figure_text(node, "disk.directory");
    double free_bytes = figure(node, "disk.free_bytes"), bytes = figure(node, "disk.bytes");
    double little_bytes = fmin(bytes * ROOM_LITTLE_PERCENT / 100, ROOM_AMPLE_GIB * 0x1p30);
    bool for_checkpoint = !(free_bytes < figure(node, "info.used_memory_dataset"));
    if (disk_is_full(node))
        finding_add(found, FINDING_FULL_DIRECTORY, id,
                    "node %u refuses writes: there is no room in %.300s (%s free)\n"
                    "Make room on that file system, or lift its quota or ulimit -f; the node goes on by itself. Delete "
                    "none of its files.",
                    id, directory, amount_of_bytes(free_bytes).text);
    else if (bytes > 0 && (free_bytes < little_bytes || !for_checkpoint))
        finding_add(found, FINDING_LITTLE_ROOM, id,
                    "node %u has %s of %s left for %.300s%s\n"
                    "Make room on that file system, enlarge it, or lower --log-size. Delete none of the node's files.",
                    id, amount_of_bytes(free_bytes).text, amount_of_bytes(bytes).text, directory,
                    for_checkpoint ? "" : ", less than a checkpoint of its data may take");
}

static void look_at_clock(json_t *found, const json_t *node, uint32_t id)
{
    static const char advice[] = "Run chrony or systemd-timesyncd there (timedatectl tells). Keys expire by the clocks "
                                 "of a majority.";
    double error_ms = figure(node, "clock_error_ms");
    if (fabs(error_ms) > 0) {
        finding_add(found, FINDING_WRONG_CLOCK, id, "the clock of node %u is %s %s the others'\n%s", id,
                    amount_of_us(fabs(error_ms) * 1000).text, error_ms > 0 ? "ahead of" : "behind", advice);
        return;
    }
    /* Where no majority agrees, each node takes its own clock for right. */
    uint32_t peers = 0, differing = 0;
    FOR_EACH (peer, figure_at(node, "peers")) {
        peers += figure_holds(peer, "connected") && !figure_holds(peer, "gateway");
        differing += fabs(figure(peer, "clock_error_ms")) > 0;
    }
    if (2 * differing > peers)
        finding_add(found, FINDING_WRONG_CLOCK, id,
                    "the clock of node %u differs from most others by over a second, and no majority agrees\n%s", id,
                    advice);
}

static void look_at_member(json_t *found, const json_t *node, const json_t *group, uint32_t id)
{
    const char *name = figure_text(group, "name"), *waits = figure_text(node, "waits");
    if (figure_holds(group, "ordered") && figure_id(group, "leader") == 0)
        finding_add(found, FINDING_NO_LEADER, id,
                    "node %u knows no leader of group %s\n"
                    "Bring back or reconnect a quorum of its %u members. An election alone is over in a moment.",
                    id, name, figure_id(group, "members"));
    bool outside = figure_holds(node, "gateway") || json_is_false(figure_at(group, "member"));
    if (outside && figure_id(group, "group") == 0 && !figure_holds(node, "gateway") && !figure_holds(node, "leaves"))
        finding_add(found, FINDING_NO_VOTE, id,
                    "node %u has joined, and is no member yet\nMake it one with `lockstep member add %u`.", id, id);
    if (!outside && (!figure_holds(group, "voter") || figure_holds(group, "doubts")))
        finding_add(found, FINDING_NO_VOTE, id,
                    "node %u does not count in group %s: %s\nKeep all other nodes running until it does.", id, name,
                    waits[0] != '\0' ? waits : "it is being filled from the others");
    if (figure_holds(group, "checkpoint_failed"))
        finding_add(found, FINDING_LITTLE_ROOM, id,
                    "node %u could not write its last checkpoint of group %s, so its log cannot be cut\n"
                    "Make room on the file system of its directory.",
                    id, name);
}

static void look_at_members(json_t *found, const json_t *node, uint32_t id)
{
    json_t *all = json_array();
    FOR_EACH (group, figure_at(node, "groups"))
        look_at_member(all, node, group, id);
    for (size_t kind = 0; kind < FINDING_COUNT; kind++) {
        uint32_t count = 0;
        FOR_EACH (finding, all)
            if (strcmp(figure_text(finding, "kind"), kinds[kind].name) == 0 && count++ < GROUP_FINDINGS_MAX)
                json_array_append(found, finding);
        if (count > GROUP_FINDINGS_MAX)
            finding_add(found, (enum finding)kind, id,
                        "node %u has the same in %u more groups\n`lockstep status --output json` lists all groups.", id,
                        count - GROUP_FINDINGS_MAX);
    }
    json_decref(all);
}

static void look_at_trust(json_t *found, const json_t *node, uint32_t id)
{
    double left_s = figure(node, "info.tls_certificate_expires_in_seconds");
    if (left_s < CERTIFICATE_DAYS * DAY_S)
        finding_add(found, FINDING_CERTIFICATE, id,
                    "the certificate of node %u %s %.1f days%s\nExchange it; that takes no restart.", id,
                    left_s > 0 ? "expires in" : "expired", fabs(left_s) / DAY_S, left_s > 0 ? "" : " ago");
    FOR_EACH (peer, figure_at(node, "peers"))
        if (figure_holds(peer, "wrong_answers"))
            finding_add(found, FINDING_WRONG_ANSWERS, figure_id(peer, "node"),
                        "node %u gave gateway %u %.0f answers that the others contradicted\n"
                        "Take that machine for broken or taken over, and replace it.",
                        figure_id(peer, "node"), id, figure(peer, "wrong_answers"));
}

static void look_at_node(json_t *found, const json_t *node)
{
    uint32_t id = figure_id(node, "node");
    look_at_writes(found, figure_at(node, "disk"), id);
    look_at_room(found, node, id);
    look_at_clock(found, node, id);
    look_at_trust(found, node, id);
    look_at_members(found, node, id);
}

json_t *findings_of(const json_t *nodes)
{
    json_t *found = json_array(), *sorted = json_array();
    FOR_EACH (node, nodes)
        if (survey_answered(node))
            look_at_node(found, node);
    findings_of_network(found, nodes);
    findings_of_settings(found, nodes);
    findings_of_transactions(found, nodes);
    for (size_t kind = 0; kind < FINDING_COUNT; kind++)
        FOR_EACH (finding, found)
            if (strcmp(figure_text(finding, "kind"), kinds[kind].name) == 0)
                json_array_append(sorted, finding);
    json_decref(found);
    return sorted;
}
