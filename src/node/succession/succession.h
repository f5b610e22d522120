/* What other parts use of succession/, which changes the members of groups. succession_internal.h says how. */
#ifndef LOCKSTEP_NODE_SUCCESSION_SUCCESSION_H
#define LOCKSTEP_NODE_SUCCESSION_SUCCESSION_H

#include "node/kernel/node_internal.h"
#include "node/node_members.h"
#include "node/node_stream.h"

/* The specification becomes that of the roster in the state. */
void member_seat_by_state(struct member *member);
/* Executes the delivery that follows its state, which lies at that position of the log; 0: nowhere. */
void member_learn(struct member *member, const struct stream_delivery *delivery, uint64_t position);
/* The same for a delivery that is stored first; and whether the log has room for more of them now. */
void member_store_and_learn(struct member *member, const struct stream_delivery *delivery);
bool member_may_learn(const struct member *member);
/* node_stream_read for a new shard on this node, whose hold ends with its split. It does not wait for the disk, so it
 * appends less, or nothing, while the log is being fetched. */
int member_stream_take(struct member *member, const struct member *shard, uint64_t after, size_t bytes,
                       struct buffer *out);
/* A few bytes of log can be seconds of work, as with scripts. So a learner of a shard, whose node serves clients
 * meanwhile, catches up by about so many steps (contract/memory.h) at a time. */
enum { LEARN_PIECE_STEPS = 500000 };
static inline uint64_t member_steps(const struct member *member)
{
    return member->memory != NULL ? member->memory->steps : 0;
}
/* May a learner write or adopt a checkpoint now? */
bool member_may_replace_state(const struct member *member);
/* Starts of members' nodes that this node has heard of, and the state lacks: u32 node and u64 start each. */
enum { UNTOLD_START_SIZE = 12, UNTOLD_STARTS_BYTES_MAX = ROSTER_SEATS_MAX * UNTOLD_START_SIZE };
struct span member_untold_starts(const struct member *member, uint8_t out[UNTOLD_STARTS_BYTES_MAX]);
/* Gives the state of a learner the roster of a new group with the same members, which begins at this index. That
 * node is to lead first. `starts` are from member_untold_starts, and have come through the log. */
void member_found_heir(struct member *member, uint32_t first, struct span starts, int64_t time_ns);
/* Was it there when its node started, as a cluster of one? */
bool member_began_alone(const struct member *member);
/* Did it begin alone, and has it the only seat in the roster that the node knows? Then nobody can fill
 * it, and whatever it lacks was accepted as lost. */
bool member_is_only_copy(const struct member *member);
/* For one that began alone, and of whose group the node knows no roster: it becomes the only copy. */
void member_know_alone(struct member *member);
/* A core that orders alone has executed its whole log sooner or later. A learner has done so when it was restored. */
bool member_has_executed_all(const struct member *member);
/* For a learner that is the only copy: founds a new instance on the state that it has. It is founding from then on,
 * until one of its turns finds the checkpoint. */
void member_found_alone(struct member *member);
/* Makes the roster in the state known to the node. */
void member_know_roster(struct member *member);
/* Is it connected, and heard of lately? */
bool node_reaches(const struct node *node, uint32_t id);
/* Are the two next to each other in the tree of followers, or have both a seat in the first group? News for all nodes
 * travels only between such neighbours. For clusters with followers. */
bool node_is_neighbour(const struct node *node, const struct peer *peer);
/* Makes the present state the beginning of a first instance with those members. */
void member_found_instance(struct member *member, const struct roster *roster);
/* Makes it the beginning of the instance that has this roster, whose index the state must have. */
void member_found_roster(struct member *member, const struct roster *roster);
/* Gives up the member's core, if it has one, and loads that checkpoint, which is durable. The member takes the writer
 * over. */
void member_take_checkpoint(struct member *member, struct checkpoint_writer *writer);
/* Unless this node has a seat in the group, it takes that of a learner, in a roster of that version which nobody has
 * ordered. For a group that can order nothing any more. */
void node_take_seat(struct node *node, uint32_t group, uint64_t version);
/* After member_found_instance, in the first group: the nodes with these ids are its followers, and have no addresses
 * yet. */
void member_found_followers(struct member *member, uint32_t first, uint32_t last);
/* For a new member of a group in which this node may have been before: it uses no position or number again. */
void member_go_on_from_known(struct member *member);
/* For a group of which this node has no member any more, before its files go. */
void node_has_left_group(struct node *node, uint32_t group);
/* A suspended member cannot say LEAVE. If it is to leave, this asks the members to say that in its place. */
void node_tell_suspended(struct node *node, uint32_t group);

/* Has this node heard of any change of members? */
bool node_knows_rosters(const struct node *node);
/* Has it a seat in that group, or does it follow it as a replica? */
bool node_is_to_host(const struct node *node, const struct directory_group *group);
/* At a replica that shares the shards with its site: it is to copy that one too; or to drop that one. */
void node_share_take(struct node *node, uint32_t group);
void member_share_give_up(struct member *member);
/* The replicas of its site that hold the member's shard too, at most ROSTER_MEMBERS_MAX. They feed each other. */
void member_set_site_holders(struct member *member, const uint32_t *nodes, uint32_t count);
/* Makes a voter of a member that has a core, and a learner of one that has none. */
void member_vote_or_learn(struct member *member);
/* What a learner does with an event (member_role.step). */
void member_learner_event(struct member *member, const struct event *event);
/* Is this node a follower or a replica of the member's group, without a seat? */
bool member_follows(const struct member *member);
/* An index of the first group that is later than all that a former life of this node can have seen, and not later than
 * the moment at which it became `ready` (struct cluster_node). A node finds it while it has no vote there. 0: none. */
uint64_t node_entered_index(const struct node *node);
/* True until the group has executed a command of this node's present life. For a learner of the first group whose
 * directory may be an old copy, that must be a command of this start. */
bool member_life_is_untold(const struct member *member);
/* Peers and keys become those of the first roster. */
void node_seat_peers(struct node *node);

/* The known rosters are stored in the file "groups", which directory/ writes. Without a roster they take no bytes. */
bool node_known_note(const struct node *node, struct buffer *out, size_t room);
bool node_known_recall(struct node *node, struct span *rest);
/* Would a restart know what is known now, or that it has forgotten? */
bool node_known_is_noted(const struct node *node);
/* When that is due; INT64_MAX: they are stored. */
int64_t node_known_note_ns(const struct node *node);
void node_known_note_later(struct node *node, int64_t at_ns);
/* They are durable now. */
void node_known_noted(struct node *node);

#endif
