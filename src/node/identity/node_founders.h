/* Protects the first group from a wrong list of members in the options. Private to node/.
 *
 * Until the members change for the first time, no log or checkpoint says who they are. A node that was given a shorter
 * list would count a minority as a quorum. So the directory records the members that it began with, its *founders*, and
 * a start that names others is refused. Once the members have changed, the stored roster decides, and the options only
 * give addresses.
 *
 * A directory that cannot tell, because it is empty or from the first release, is protected by the other nodes: two
 * nodes that list different founders do not talk to each other.
 *
 * All of this applies only where node_options.checks_members is set. */
#ifndef LOCKSTEP_NODE_IDENTITY_NODE_FOUNDERS_H
#define LOCKSTEP_NODE_IDENTITY_NODE_FOUNDERS_H

#include "node/kernel/node_start.h"

/* Compares the members of the options with the directory, and puts the founders into the identity that is to be
 * written. Returns 0, or ERROR_WRONG_CLUSTER with a sentence in the opening's `why`. It does not touch the disk. */
int node_founders_check(struct opening *opening);
/* The same before the members are restored. It leaves the judgement to the later check if the file `groups` is lost,
 * because only the checkpoint and the log can then tell that the members have changed. */
int node_founders_check_early(struct opening *opening);

/* True if the directory is from the first release and its tag does not fit the options. Either the addresses have
 * changed, or the options are wrong, so nothing may be recorded from them yet. */
bool node_founders_are_unconfirmed(const struct node *node, const struct identity *identity);

/* Returns the hash of the founders for the node's card, or 0 if they do not matter for this node. */
uint32_t node_founders_hash(const struct node *node);

/* May this node talk to the one that has sent the card? If not, `why` gets the reason. */
bool node_founders_agree(const struct node *node, const struct node_card *card, char *why, size_t why_size);

#endif
