/* Logs what happens to the groups of a node: elections, new leaders, lost and regained quorums, new members, and
 * what the balancer has decided about prefixes.
 *
 * It compares what the node says of each group with what it logged last, so it needs nothing from the protocols. When a
 * node dies, hundreds of groups may have the same news. The first few get a line each, as `default` always does. The
 * others are counted in a summary, and have their own lines only at the level verbose. */
#ifndef LOCKSTEP_HOST_REAL_LOG_GROUPS_LOG_H
#define LOCKSTEP_HOST_REAL_LOG_GROUPS_LOG_H

#include "host/real/report.h"
#include "node/node.h"

enum group_news {
    NEWS_ELECTION,
    NEWS_LEADER,
    NEWS_NO_LEADER,
    NEWS_QUORUM_LOST,
    NEWS_QUORUM_REGAINED,
    NEWS_MEMBERS,
    NEWS_LEAVING,
    NEWS_KINDS
};

/* What was logged last about one group. */
struct group_told {
    uint32_t group, leader; /* leader 0: none since the start */
    uint64_t term;
    int64_t leaderless_ns, short_ns; /* since when it has had no leader, and too few members; 0: it has them */
    int64_t able_ns;                 /* since when it has had enough members to elect a leader */
    bool election, no_leader, quorum_lost;
};

enum { PREFIXES_TOLD_MAX = 256 };

/* All zeros is the state at the start. */
struct groups_log {
    int64_t look_ns;
    uint64_t lacked; /* a hash of the groups that this build cannot run, as they were logged last */
    uint64_t goals_version;
    uint32_t prefix_count, prefixes[PREFIXES_TOLD_MAX]; /* checksums of the sentences about them, at that version */
    uint32_t count;
    struct group_told groups[DIRECTORY_GROUPS_MAX + 1]; /* in the order of their numbers */
    struct news_count {
        int64_t last_ns, summary_ns;
        uint32_t lines, untold;
    } news[NEWS_KINDS];
};

/* Call it a few times a second. */
void groups_log_turn(struct groups_log *log, struct report *report, const struct node *node, int64_t now_ns);
/* Counts one piece of news, and returns the level at which its own line is to be logged. */
enum report_level groups_log_count(struct groups_log *log, enum group_news news, uint32_t group, int64_t now_ns);
/* Logs the summaries that are due. INT64_MAX makes all of them due. */
void groups_log_summarise(struct groups_log *log, struct report *report, int64_t now_ns);

#endif
