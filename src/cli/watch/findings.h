/* What is wrong with a cluster, and what to do: a function of its nodes' figures (survey.h). Every threshold of
 * `doctor`, `top`, the dashboard and the probes is in findings*.c; docs/operating/watching.md lists them. */
#ifndef LOCKSTEP_CLI_WATCH_FINDINGS_H
#define LOCKSTEP_CLI_WATCH_FINDINGS_H

#include "cli/watch/figures.h"

#define FINDINGS(X)                                                                                                    \
    X(NO_LEADER, "no-leader", "critical")                                                                              \
    X(DOWN, "down", "critical")                                                                                        \
    X(STALLED_DISK, "stalled-disk", "critical")                                                                        \
    X(FULL_DIRECTORY, "full-directory", "critical")                                                                    \
    X(WRONG_ANSWERS, "wrong-answers", "critical")                                                                      \
    X(IN_DOUBT, "in-doubt", "critical")                                                                                \
    X(SLOW_DISK, "slow-disk", "warning")                                                                               \
    X(GRAY_PEER, "gray-peer", "warning")                                                                               \
    X(BAD_LINK, "bad-link", "warning")                                                                                 \
    X(WRONG_CLOCK, "wrong-clock", "warning")                                                                           \
    X(LITTLE_ROOM, "little-room", "warning")                                                                           \
    X(NO_VOTE, "no-vote", "warning")                                                                                   \
    X(LONG_TRANSACTION, "long-transaction", "warning")                                                                 \
    X(NOT_ASKED, "not-asked", "warning")                                                                               \
    X(CERTIFICATE, "certificate", "warning")                                                                           \
    X(SETTING, "setting", "warning")
#define FINDING_ENUM(id, name, severity) FINDING_##id,
enum finding { FINDINGS(FINDING_ENUM) FINDING_COUNT };

const char *finding_name(enum finding kind);
const char *finding_severity(enum finding kind);

/* An array of {kind, severity, node, what, advice}, the critical ones first. The nodes may be one alone: then it is
 * what that one can tell. */
json_t *findings_of(const json_t *nodes);

/* What is wrong with a node's connection to one of its peers, in a few words; "": nothing. */
struct link_fault {
    char text[64];
};
struct link_fault link_fault(const json_t *node, const json_t *peer);

bool peer_is_heard(const json_t *peer);
bool disk_is_full(const json_t *node);
bool disk_is_stalled(const json_t *node);

/* ---- between the files of findings ---- */

/* The text is what was found, a line break, and what to do. */
__attribute__((format(printf, 4, 5))) void finding_add(json_t *found, enum finding kind, uint32_t node,
                                                       const char *format, ...);
void findings_of_network(json_t *found, const json_t *nodes);
void findings_of_settings(json_t *found, const json_t *nodes);
void findings_of_transactions(json_t *found, const json_t *nodes);

#endif
