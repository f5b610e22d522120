/* What is wrong with a cluster, and what to do: a function of its nodes' figures (survey.h). Every threshold of
 * `doctor`, `top`, the dashboard and the probes is in findings*.c; docs/operating/runbook.md lists them.
 *
 * A finding names a cause. A symptom that a cause explains, such as a missing leader when two of three nodes are down,
 * is not a finding of its own. tests/advice_test.py produces each finding and follows its advice, and fails if it has
 * no case for one. */
#ifndef LOCKSTEP_CLI_WATCH_FINDINGS_H
#define LOCKSTEP_CLI_WATCH_FINDINGS_H

#include "admin/figures.h"

/* Name and severity, in the order in which the findings should be mended. Programs rely on the names. */
#define FINDINGS(X)                                                                                                    \
    X(SUPERSEDED, "superseded", "critical")                                                                            \
    X(TWO_CLUSTERS, "two-clusters", "critical")                                                                        \
    X(DOWN, "down", "critical")                                                                                        \
    X(CUT_OFF, "cut-off", "critical")                                                                                  \
    X(STALLED_DISK, "stalled-disk", "critical")                                                                        \
    X(FULL_DIRECTORY, "full-directory", "critical")                                                                    \
    X(NOT_FORMED, "not-formed", "critical")                                                                            \
    X(NO_QUORUM, "no-quorum", "critical")                                                                              \
    X(NO_LEADER, "no-leader", "critical")                                                                              \
    X(WRONG_KEYS, "wrong-keys", "critical")                                                                            \
    X(NO_READ, "no-read", "critical")                                                                                  \
    X(PAUSED, "paused", "critical")                                                                                    \
    X(UNFINISHED_IMPORT, "unfinished-import", "critical")                                                              \
    X(MEMORY_FULL, "memory-full", "critical")                                                                          \
    X(DISK_BUDGET_FULL, "disk-budget-full", "critical")                                                                \
    X(WRONG_ANSWERS, "wrong-answers", "critical")                                                                      \
    X(DATA_DIFFERS, "data-differs", "critical")                                                                        \
    X(IN_DOUBT, "in-doubt", "critical")                                                                                \
    X(MIRROR, "mirror-degraded", "warning")                                                                            \
    X(SLOW_DISK, "slow-disk", "warning")                                                                               \
    X(ROT, "rot", "warning")                                                                                           \
    X(GRAY_PEER, "gray-peer", "warning")                                                                               \
    X(BAD_LINK, "bad-link", "warning")                                                                                 \
    X(WRONG_CLOCK, "wrong-clock", "warning")                                                                           \
    X(LITTLE_ROOM, "little-room", "warning")                                                                           \
    X(CHECKPOINT_FAILED, "checkpoint-failed", "warning")                                                               \
    X(UNFINISHED_CHANGE, "unfinished-change", "warning")                                                               \
    X(LEARNER, "learner", "warning")                                                                                   \
    X(NO_VOTE, "no-vote", "warning")                                                                                   \
    X(DEGRADED, "degraded", "warning")                                                                                 \
    X(FAILURE_DOMAIN, "failure-domain", "warning")                                                                     \
    X(HIDDEN_KEYS, "hidden-keys", "warning")                                                                           \
    X(LONG_TRANSACTION, "long-transaction", "warning")                                                                 \
    X(UNCONFIRMED_TRANSACTION, "unconfirmed-transaction", "warning")                                                   \
    X(ROUTE_STUCK, "route-stuck", "warning")                                                                           \
    X(NOT_ASKED, "not-asked", "warning")                                                                               \
    X(ETCD_EXPOSED, "etcd-keys-exposed", "warning")                                                                    \
    X(RELOAD_FAILED, "certificate-not-reloaded", "warning")                                                            \
    X(CERTIFICATE, "certificate", "warning")                                                                           \
    X(REQUEST_TIMEOUT, "request-timeout-short", "warning")                                                             \
    X(ELECTION_TIMEOUT, "election-timeout-short", "warning")                                                           \
    X(MAXMEMORY_ABOVE_LIMIT, "maxmemory-above-limit", "warning")                                                       \
    X(MAXMEMORY_DIFFERS, "maxmemory-differs", "warning")                                                               \
    X(OPTIONS_IGNORED, "options-ignored", "warning")                                                                   \
    X(MEMORY_NEARLY_FULL, "memory-nearly-full", "warning")                                                             \
    X(DISK_BUDGET_NEARLY_FULL, "disk-budget-nearly-full", "warning")                                                   \
    X(MQTT_BACKLOG, "mqtt-backlog", "warning")                                                                         \
    X(LARGE_PREFIX, "large-prefix", "warning")                                                                         \
    X(MAXCLIENTS, "maxclients-nearly-used", "warning")                                                                 \
    X(NAME_TAKEN, "group-name-taken", "warning")                                                                       \
    X(DNS_WITHOUT_NAMES, "dns-without-names", "warning")                                                               \
    X(RECORDING, "recording", "warning")                                                                               \
    X(TMPFS, "data-on-tmpfs", "warning")                                                                               \
    X(SMALL_GROUP, "small-group", "hint")                                                                              \
    X(CROSSING_PREFIX, "crossing-prefix", "hint")
#define FINDING_ENUM(id, name, severity) FINDING_##id,
enum finding { FINDINGS(FINDING_ENUM) FINDING_COUNT };

const char *finding_name(enum finding finding);
const char *finding_severity(enum finding finding);
/* How many of the findings are not hints. A hint says how a sound cluster could be faster or safer. */
size_t findings_count_faults(const json_t *findings);

/* An array of {name, kind, severity, node, what, advice, remedies, variables} in the order above. The kind repeats
 * the name, and remedies.h describes the last two. The nodes may be one alone: then it is what that one can tell. */
json_t *findings_of(const json_t *nodes);

/* What is wrong with a node's connection to one of its peers, in a few words; "": nothing. */
struct link_fault {
    char text[64];
    double round_trip_us; /* if the fault is that round trips are slow; otherwise 0 */
};
struct link_fault link_fault(const json_t *node, const json_t *peer);

/* Is this node in touch with that one, or is it that one? */
bool node_hears(const json_t *node, uint32_t id);
bool disk_is_full(const json_t *node);
bool disk_is_stalled(const json_t *node);
/* A sentence about an import that has not finished; NULL: there is none. `groups` is groups_of(nodes). */
const char *unfinished_import(const json_t *nodes, const json_t *groups);

/* ---- between the files of findings ---- */

#define FINDING_NEARLY 0.9 /* of a limit */

/* One look at a cluster. */
struct exam {
    const json_t *nodes;
    const json_t *groups; /* groups_of(nodes) */
    json_t *found;
    json_t *needing; /* by node, the groups that cannot spare it; remedies.c fills it when it needs them */
};

/* The text is what was found, a line break, and what to do. Returns the finding, which `exam` owns. */
__attribute__((format(printf, 4, 5))) json_t *finding_add(const struct exam *exam, enum finding finding, uint32_t node,
                                                          const char *format, ...);

/* The node neither answers nor is connected with one that does. */
bool node_is_down(const json_t *nodes, uint32_t id);
/* The node answers, but hears none of the others, although they hear each other. */
bool node_is_cut_off(const json_t *nodes, const json_t *node);
/* Some node lists the group as a shard. */
bool group_is_shard(const json_t *nodes, const json_t *group);
/* Can the members that are left still decide anything in this group? */
bool group_has_quorum(const json_t *nodes, const json_t *group);
/* All nodes have empty directories, and wait for --init. */
bool cluster_is_unformed(const json_t *nodes);

void findings_of_disks(const struct exam *exam);
void findings_of_exposure(const struct exam *exam);
void findings_of_groups(const struct exam *exam);
void findings_of_import(const struct exam *exam);
void findings_of_members(const struct exam *exam);
void findings_of_memory(const struct exam *exam);
void findings_of_network(const struct exam *exam);
void findings_of_routes(const struct exam *exam);
void findings_of_scrubbing(const struct exam *exam);
void findings_of_settings(const struct exam *exam);
void findings_of_shards(const struct exam *exam);
void findings_of_tolerance(const struct exam *exam);
void findings_of_transactions(const struct exam *exam);

#endif
