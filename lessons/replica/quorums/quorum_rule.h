/* Which sets of members are quorums, when each member has a number of votes (Gifford, "Weighted Voting for Replicated
 * Data", SOSP 1979).
 *
 * With N votes in all, a read quorum holds at least R votes and a write quorum at least W. R + W > N makes every read
 * quorum share a member with every write quorum, and 2W > N does the same for any two write quorums (QR-1).
 *
 * The rule comes from the group's settings:
 *
 *   votes        a number from 0 to 255 for each member, in the order of their ids: "2,1,1". By default 1 each.
 *   R, W         by default a majority of the votes. If only one is given, the other is the smallest that suits it.
 *   write-back   "yes" (the default) or "no"; see weighted_quorums.h. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_QUORUMS_QUORUM_RULE_H
#define LOCKSTEP_PROTOCOL_REPLICA_QUORUMS_QUORUM_RULE_H

#include <stdbool.h>
#include <stdint.h>

#include "contract/spec.h"
#include "contract/text.h"

enum { QUORUM_MEMBERS_MAX = 16, QUORUM_VOTES_MAX = 255 };

struct quorum_rule {
    uint32_t votes[QUORUM_MEMBERS_MAX]; /* by place */
    uint32_t total, read, write;        /* N, R and W */
    bool write_back;
};

/* The names of the settings; the list ends with NULL. */
extern const char *const quorum_rule_settings[];

/* Reads the rule of a group that has at most QUORUM_MEMBERS_MAX members. Returns false, and adds a sentence to `why`,
 * if a setting is malformed, if quorums need not meet, or if k failed members can leave too few votes for a quorum. */
bool quorum_rule_read(const struct group_spec *spec, struct quorum_rule *out, struct text *why);

/* The votes of a set of members, which has a bit for each place. */
uint32_t quorum_rule_votes(const struct quorum_rule *rule, uint32_t members);

#endif
