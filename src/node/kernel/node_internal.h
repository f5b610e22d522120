/* The kernel of a node: what its files call of each other, and what the parts (node/part.h) may call of it.
 *     node.c             making a node, and looking into it
 *     node_state.h       the structures that all these work on
 *     node_parts.h       the calls to the parts; node_parts.c keeps their state
 *     node_turn.c        the order of one turn; stepping
 *     node_idle.c        the parts that a turn leaves out
 *     node_effects.c     interpreting effects
 *     node_member.c      making a member, and ending one
 *     node_role.h        the roles that it can have
 *     node_seats.c       which nodes follow, copy or have been filled
 *     node_lane.h        this node's own requests: bundles, handing them in, answers
 *     node_defer.c       their order, when the service has deferred one
 *     node_deliver.c     commands to services, answers from them
 *     node_ahead.c       the same for several groups at once, on the host's threads
 *     session.c          the replicated session table
 *     last_resort.c      an entry in which the node has crashed twice
 *     node_notice.c      notices of a service, to the fronts
 *     node_peer.c        peers; messages in and out, fragments
 *     node_demand.c      connections that are made when they are needed
 *     node_assembly.c    putting large messages together
 *     node_rest.c        idle groups, which a turn leaves out
 *     node_time.c        what time it is for a group
 *     node_late.c        by how much things are late
 *     node_distance.c    what long round trips add to timeouts
 *     node_crowd.c       what the view changes of many PBFT groups may cost together
 *     node_checkpoint.c  writing checkpoints
 *     node_log_size.c    when they are due, and how they share the disk with the log
 *     node_adopt.c       fetching one from another member, and serving them
 *     node_restore.c     restoring members from the data directory
 *     node_kept.c        what that must hold, and what people are told of it */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_INTERNAL_H
#define LOCKSTEP_NODE_KERNEL_NODE_INTERNAL_H

#include "base/error.h"
#include "node/kernel/node_state.h"
#include "node/node_links.h"

/* node_turn.c */
void member_step(struct member *member, struct event *event);
/* Hands in a request of another node's. False: the core has given it back. */
bool member_step_for_client(struct member *member, struct event *event);
/* Tells it what is new of the log, if anything is. */
void member_step_stored(struct member *member);
bool member_has_input(const struct member *member);
/* When it needs a turn, apart from its protocol's timers and its service's ticks and speech. */
int64_t member_chores_next_ns(const struct member *member);
int64_t member_next_ns(const struct member *member);
void member_start(struct member *member);
/* For event_start. The doubt of a directory that may be an old copy does not end by itself. */
int64_t node_doubt_ns(const struct node *node, bool is_torn);
void node_step_message(struct node *node, struct peer *from, const uint8_t *bytes);
void member_queue_state(struct member *member, const struct event_state *event, struct span part);
struct member *node_member_of(const struct node *node, uint32_t group);
/* The member that takes this node's requests for a group: the replica here, or a remote member. May be NULL. */
struct member *node_asker_of(const struct node *node, uint32_t group);
/* The same, but a remote member is made if it takes one. */
struct member *node_reach_asker(struct node *node, uint32_t group);
/* The place that a remote member of that group has in node.remotes, or would have. */
uint32_t node_remote_place(const struct node *node, uint32_t group);
struct member *node_remote_of(const struct node *node, uint32_t group);
/* Parts the body from its proof, which is empty where none is borne. False: it lacks one, or it is not the sender's. */
bool member_take_proof(const struct member *member, const struct message_type *type, const struct header *header,
                       struct span *body, struct span *proof);

/* node_parts.c */
/* Makes the parts' state for the node and its peers, and tells them NODE_MADE. False: no memory. */
bool node_parts_make(struct node *node);
/* The newest roster of that group which this node has heard of; NULL if the members have never changed. */
const struct roster *node_known_roster(const struct node *node, uint32_t group);

/* node_busy.c */
/* At the beginning of a turn: tells the members whose silence, or whose leader's, is explained by long work. */
void node_busy_turn(struct node *node);
/* A very large record was appended to the log. */
void member_note_bulk_record(struct member *member, uint64_t position, size_t size);

/* node_idle.c */
/* From now on turns call every part, until they have found again which are idle. */
void node_wake_parts(struct node *node);
/* At the beginning of a turn; and before a member's phases, if the node has idle parts and the member has none yet. */
void node_find_idle_parts(struct node *node);
void member_find_idle_parts(struct member *member);

/* node_rest.c */
enum { NODE_REST = 10 }; /* of HEADER_NODE */
void node_awake_add(struct member *member);
void node_awake_remove(struct member *member);
/* It has something to do: because of a message from that peer, or NULL. */
void member_wake_for(struct member *member, const struct peer *from);
static inline void member_wake(struct member *member)
{
    member->rest.calm = false;
    if (member->rest.state == REST_RESTS)
        member_wake_for(member, NULL);
}
/* May this turn pass it over, though it is awake? */
static inline bool member_stays_calm(const struct member *member)
{
    return member->rest.calm && member->rest.due_ns > member->node->now_ns;
}
/* At the end of its turn. */
void member_note_calm(struct member *member);
/* True for a message that a resting member neither needs nor wakes for. */
bool member_rest_ignores(const struct member *member, const struct peer *from, const struct header *header);
void member_rest_message(struct member *member, struct peer *from, struct span body);
/* Is that node there, by what nodes say to each other in any case? */
bool member_hears_node(const struct member *member, uint32_t id);
/* Has nothing happened for a while, so that periodic looks at all members may be rarer? */
bool node_is_idle(const struct node *node);
/* Between a turn's messages and its timers. */
void node_rest_turn(struct node *node);
int64_t node_rest_next_ns(const struct node *node);

/* node_effects.c */
/* A leader whose core is about to end cannot take its suspicions back later. */
void member_withdraw_suspicions(struct member *member);
void member_interpret(struct member *member);
/* All that is not written yet is unhurried, and may wait on. */
bool node_write_waits(const struct node *node);
void member_view_changed(struct member *member, uint64_t number, uint32_t orderer);
void member_release_held(struct member *member, uint64_t stored);
/* Sends a message of contract/client.h to a client's session, with its proof. */
void member_send_client(struct member *member, uint32_t to, uint64_t incarnation, enum client_message type,
                        const void *body);

/* node_deliver.c */
/* Of the last command that the service has seen: more may be held behind a marker. */
static inline uint64_t member_executed_index(const struct member *member)
{
    return member->held_after > 0 ? member->held_after : member->state_index;
}
/* Do its lanes wait for the answers to that bundle? */
static inline bool member_sent_bundle(const struct member *member, const struct bundle *bundle)
{
    const struct node *node = member->node;
    return bundle->node == node->options->id && bundle->incarnation == node->incarnation && !member->role->is_silent;
}
void member_deliver(struct member *member, const struct effect_deliver *deliver);
/* That a stored record ends in, valid until the log is read again; 0, or the error of wal_read. */
int member_bundle_at(struct member *member, uint64_t position, struct span *out);
void member_execute_bundle(struct member *member, const struct effect_deliver *deliver, struct span bytes);
/* One command to the service; its answer is in member->reply. */
void member_execute(struct member *member, const struct delivery *delivery);
void member_start_service(struct member *member);
/* Executes a read of that node's, now; false when the bytes are no command. */
bool member_read(struct member *member, struct span command_bytes, int64_t time_ns, uint32_t origin,
                 struct buffer *reply);

/* The files of node_lane.h */
/* False, and nothing is kept, when the heap is full. */
bool lane_init(struct member *member, bool read);
void lane_close_bundle(struct member *member, struct lane *lane);
void lane_hand_in(struct member *member, struct lane *lane);
void lane_answer(struct member *member, struct lane *lane, uint64_t number, const struct answer *answer);
void lane_given_back(struct member *member, struct lane *lane, uint64_t first, uint32_t count);
/* Some of these need a place in the order: all unanswered reads become updates, which keep cookies and deadlines. If one
 * alone did, a read behind it on the same connection could see an older state than it. */
void lane_order_reads(struct member *member, uint64_t first, uint32_t count);
struct outgoing *lane_find(struct lane *lane, uint64_t number);
static inline struct outgoing *lane_bundle(struct lane *lane, uint64_t place)
{
    return &lane->bundles[place & lane->bundles_mask];
}
/* The cookie under which a front waits for that request. */
uint64_t lane_cookie(const struct member *member, const struct lane *lane, uint64_t number);
/* Are all requests answered that were in the lane when its next_number was `end`? Numbers can be taken back. */
static inline bool lane_has_passed(const struct lane *lane, uint64_t end)
{
    return lane->first_incomplete >= end || lane->first_incomplete == lane->next_number;
}
/* All commands of this node's bundle are about to be executed from the log, and answered. If the lane's copy of them is
 * large it is freed now, before they take memory as data. */
void lane_forget_bytes(struct member *member, const struct bundle *bundle);
bool lane_waiting(const struct lane *lane, uint64_t number);
void lane_orderer_changed(struct lane *lane);
/* Called when there is a new leader. If a very large update is unanswered, that leader may have it already. Then this
 * returns true, and the updates are handed in again only after it has had the time to commit them. */
bool member_postpones_updates(struct member *member);
/* Its core is gone with all that it was handed. */
void member_requests_take_back(struct member *member);
static inline bool member_has_postponed_reads(const struct member *member)
{
    return member->lanes[1].postponed.end > member->lanes[1].first_incomplete;
}
bool member_may_resume_reads(const struct member *member);
void member_resume_reads(struct member *member);
bool member_hand_in_due(const struct member *member);
void member_requests_turn(struct member *member);
void member_requests_expire(struct member *member);
void member_answers_from_sessions(struct member *member);
/* Answers all its requests with an error, because their group has been dropped. */
void member_requests_drop(struct member *member);
/* For MEMBER_DEPARTS: no update with a higher number has had an effect, so that error can be a refusal for those. */
void member_updates_end_at(struct member *member, uint64_t last_executed);
int64_t member_requests_next_ns(const struct member *member);
void member_count_answer(struct member *member, const struct effect_reply *reply);
void member_submit_tick(struct member *member);
void lane_free(struct member *member, struct lane *lane);
struct buffer node_buffer_take(struct node *node);
void node_buffer_give(struct node *node, struct buffer *buffer);

/* node_loading.c */
void member_loading_begin(struct member *member);
bool member_is_loading(const struct member *member);

/* node_overdue.c */
/* The error for a read or a count whose time has run out. */
const char *member_why_unread(const struct member *member);
/* Fails the requests that are overdue, unless they are patient; and when that is due next, for a lane with requests. */
void lane_expire(struct member *member, struct lane *lane);
int64_t lane_expiry_ns(const struct member *member, const struct lane *lane);
/* Does the client behind that cookie wait through an outage? */
bool node_client_waits(const struct node *node, uint64_t cookie);

/* node_peer.c */
static inline bool peer_is_node(const struct peer *peer)
{
    return peer->kind == PEER_KIND_NODE;
}
static inline bool peer_is_gateway(const struct peer *peer)
{
    return peer->kind == PEER_KIND_GATEWAY || peer->kind == PEER_KIND_ENROLLED;
}
/* A gateway may be enrolled without a key; it can then use only groups that need no proofs. */
bool member_may_prove(const struct member *member, const struct peer *client);
/* Sends a message of HEADER_NODE that is about no group, if the peer is connected and understands such messages. */
void node_talk_send(struct node *node, struct peer *to, uint16_t type, const struct message_type *layout,
                    const void *body);
/* Decodes one. False: it is malformed, and has been counted as rejected. */
bool node_talk_decode(struct node *node, const struct message_type *layout, struct span body, void *out);
/* A new one, as a client without a key; NULL: there is no room. */
struct peer *node_peer_add(struct node *node, uint32_t id);
void node_peer_key(struct node *node, struct peer *peer, const uint8_t *key);
void node_peer_remove(struct node *node, struct peer *peer);
/* The client with that session, if it is connected. */
const struct peer *member_client(const struct member *member, uint32_t id, uint64_t incarnation);
void member_tell_peer(struct member *member, uint32_t peer, enum peer_state state);
void node_tell_members(struct node *node, uint32_t peer, enum peer_state state);
struct peer *node_peer_of(const struct node *node, uint32_t id);
/* True if the cluster's nodes do not believe what one of them says, so that node_witnesses of them must agree. */
bool node_doubts(const struct node *node);
/* Has it no other node? */
bool node_is_alone(const struct node *node);
/* Tells the parts that it has become a node of the cluster. */
void node_peer_seated(struct node *node, struct peer *peer);
/* Tells all that care that it is connected. */
void node_peer_greeted(struct node *node, struct peer *peer);
/* Is who greets so, and is no peer, taken as a stranger? */
bool node_takes_stranger(const struct node *node, const struct greeting *greeting);
/* Sends a message of HEADER_NODE about a group; one that bears a proof needs the group's member. */
void node_send_own(struct node *node, uint32_t group, uint32_t to, uint16_t type, const struct message_type *layout,
                   const void *body);
/* Its connection is gone, and what it was to be sent. */
void node_peer_forget(struct node *node, struct peer *peer);
/* Sends one sealed message (header and body) to a node; to itself it is queued. `blob` is where the message lies if it
 * is a large one, else NULL. */
void node_send(struct node *node, struct member *member, uint32_t to, struct span message, struct blob *blob);
struct blob *node_blob_make(struct node *node, size_t size);
void node_blob_release(struct node *node, struct blob *blob);
void node_reject(struct node *node, enum reject reason);
/* The header of a message that this node sends. */
struct header node_header(const struct node *node, enum header_kind kind, uint32_t group, uint8_t slot, uint16_t type);
void node_inputs_drop(struct node *node);

/* node_demand.c */
enum { PEER_IDLE_S = 5 };
bool peer_is_wanted(const struct node *node, const struct peer *peer);
/* It has no connection because none was needed, and is believed to be running. */
static inline bool peer_is_dormant(const struct peer *peer)
{
    return peer->on_demand && !peer->connected && peer->up;
}
/* Keeps a message for a peer that is connected on demand, and has it dialled. */
void node_send_later(struct node *node, struct peer *peer, struct span message);
/* The connection is up: sends what was kept. */
void node_send_waiting(struct node *node, struct peer *peer);
void peer_drop_waiting(struct peer *peer);

/* node_checkpoint.c */
/* All that node/ itself replicates, as it stands in a checkpoint. False: no memory, or malformed. */
bool member_tables_write(const struct member *member, struct buffer *out);
bool member_tables_read(struct member *member, struct span bytes);
void member_checkpoint_begin(struct member *member, const struct effect_checkpoint *effect);
void member_checkpoint_drive(struct member *member);
void member_checkpoint_complete(struct member *member, uint64_t token, int status);
bool member_checkpoint_busy(const struct member *member);
int64_t member_checkpoint_next_ns(const struct member *member);

/* node_log_size.c */
/* Position for EVENT_STORED's `cut`; 0: the member need not be told now. */
uint64_t member_log_cut(struct member *member);
/* No checkpoint is being written, and none has failed in the last seconds. */
bool member_may_save(const struct member *member);
/* For event_stored.spacing. */
uint64_t member_checkpoint_spacing(const struct member *member);
/* A checkpoint found no room: the log is to leave it some, and the second time it gets that of the older one of two. */
void member_make_room(struct member *member);
/* Tells the log what room the largest checkpoint needs, if it has to leave any. */
void node_leave_room(struct node *node);

/* node_increment.c: a file of the member's checkpoints cannot be trusted, so the next one is to need none of them. */
void member_forget_base(struct member *member);

/* node_adopt.c */
void member_adopt_begin(struct member *member, const struct effect_adopt *effect);
/* The same with the last checkpoint of another group's member at this node. */
void member_adopt_from(struct member *member, const struct member *holder);
/* The same with a checkpoint that is durable on this node's disk already. The member takes the writer over. */
void member_adopt_written(struct member *member, struct checkpoint_writer *writer);
void member_adopt_drive(struct member *member);
/* Closes an older checkpoint that nobody has fetched for a while. A member that rests need not be woken for it. */
void member_close_unserved(struct member *member);
void member_adopt_message(struct member *member, struct peer *peer, uint16_t type, struct span body);
bool member_adopt_busy(const struct member *member);
int64_t member_adopt_next_ns(const struct member *member);
/* It fails, now or when the disk lets go of it; unless all of the checkpoint has come. */
void member_adopt_abandon(struct member *member);
/* Loads a checkpoint's part, session table and service, a piece a call: 0 to go on, 1 when all is there (the part is
 * then the first part_size bytes of adopting.front), or a negative error. Begin with adopting.loaded == 0. */
int member_load_piece(struct member *member, struct checkpoint_reader *reader, const struct checkpoint_head *head);

/* node_member.c */
static inline bool member_has_core(const struct member *member)
{
    return member->runner.core != NULL;
}
static inline uint8_t member_record_slot(const struct member *member)
{
    return (uint8_t)(member->spec->instance % RECORD_SLOT_OWN);
}
/* By the state: a member, or a learner. */
static inline bool member_seats(const struct member *member, uint32_t node)
{
    return spec_member_place(member->spec, node) >= 0 || roster_place(member->instance.roster, node) >= 0 ||
           followers_place(member->instance.followers, node) >= 0;
}
/* Makes a member, which draws from that seed, in memory of the node's heap; false, and nothing is kept, when it has no
 * room. */
bool member_make(struct node *node, struct member *member, const struct group_spec *spec, uint64_t seed);
/* Its protocol's state, for the specification as it is now. */
bool member_core_make(struct member *member);
void member_core_free(struct member *member);
/* What its core says, with the group's indices. */
void member_status(const struct member *member, struct member_status *out);
/* Files of checkpoints that it writes or reads; the disk must have done with their memory, or be gone. */
void member_close_files(struct member *member);
/* Tells the parts and the fronts that its group has left the node. */
void member_tell_dropped(struct member *member);
/* Gives all its memory back, but not its own block. */
void member_free(struct member *member);
/* Gives back only what lies outside the node's heap, when that heap is about to go. */
void member_free_regions(struct member *member);
/* Address space that a member of that specification takes at most, in bytes. */
size_t member_heap_size(const struct node_options *options, const struct group_spec *spec, bool first);
/* That the group has agreed on; what may be written here, which lags until the directory's identity says so; and the
 * newest of all groups. */
uint32_t member_level(const struct member *member);
uint32_t member_level_written(const struct member *member);
uint32_t node_level(const struct node *node);
/* It has not executed LEVEL_SERVED_MIN yet. It serves no reads and no other nodes' requests then, and its own updates
 * are ordered behind a command that raises the level. */
static inline bool member_is_outdated(const struct member *member)
{
    return member->sessions.level < LEVEL_SERVED_MIN && member->role->has_state && member->protocol->traits.one_log;
}
/* Adds the command that raises the group's level to this node's updates, which must have room. */
void member_request_level(struct member *member, uint32_t level);
/* Its data is nearly what there is memory for. */
bool member_is_cramped(const struct member *member);

/* node_late.c */
/* Something took longer, or came later, by so much than on a quiet machine. */
void member_note_work(struct member *member);
void node_late(struct node *node, bool disk, int64_t late_ns);
/* When node.now_ns has changed. */
void node_late_refresh(struct node *node);
/* What is to be reckoned with now. */
static inline int64_t node_late_ns(const struct node *node)
{
    return node->late_ns;
}

/* node_distance.c. On a near network all round trips count as 0. */
int64_t node_round_trip_ns(const struct node *node, uint32_t id);
/* To the farthest member of the group. */
int64_t member_round_trip_ns(const struct member *member);
/* To the farthest of the members that the protocol waits for in its present role. */
int64_t member_awaited_round_trip_ns(const struct member *member);
/* How long a command may take before it seems lost: the election timeout, and the time that it travels. */
int64_t member_patience_ns(const struct member *member);

/* node_time.c */
/* So many of its members must be there to order anything; 0: that depends. */
uint32_t member_quorum(const struct member *member);
enum { NODE_CLOCK_ASK_MS = 1000 };
/* How many of its members' clocks must agree to move the group's time; 0: it follows this node's clock. */
uint32_t member_clocks_needed(const struct member *member);
/* The group's time now; and one that a command was executed at. */
void member_time_begin(struct member *member);
int64_t member_time_ns(struct member *member);
void member_time_heard(struct member *member, int64_t time_ns);
/* The member has another state, which is its own or was vouched for. */
void member_time_restored(struct member *member);

/* node_restore.c */
/* Restores a member of the directory while the node runs, from what the disk has of it; how it starts then. */
enum start_kind node_restore_late(struct node *node, struct member *member);

/* node_kept.c */
/* One more sentence for node_finding(). */
void node_find(struct node *node, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* What the directory must have of a group; NULL: nothing that is known. */
const struct inventory_group *node_kept_group(const struct node *node, uint32_t group);
void node_keep_group(struct node *node, const struct inventory_group *group);
/* Is it among those whose note was lost, and that the directory has not decided about? */
bool node_is_undecided(const struct node *node, uint32_t group);
/* Forgets what is noted of groups that are gone. */
void node_keep_hosted(struct node *node);
/* Once a turn: what is new in the directory is noted; damaged files go when the node is whole. */
void node_kept_turn(struct node *node);
/* Takes over from the log what is to be noted of it. */
void node_kept_refresh(struct node *node);
/* Writes all of the inventory again, at once; no writing may be under way. 0 or a negative error. */
int node_kept_reopen(struct node *node);
void node_kept_complete(struct node *node, int status);
/* Is the note up to date about it? */
bool member_is_noted(const struct member *member);
/* The member has another checkpoint on the disk, perhaps of the same index: it is to be noted, and none is missed. */
void member_checkpoint_kept(struct member *member);
int64_t node_kept_next_ns(const struct node *node);

/* node.c */
/* Whose cookie, or connection, that is. */
static inline const struct node_door *node_door_of(const struct node *node, uint64_t cookie)
{
    return &node->doors[(cookie >> NODE_DOOR_SHIFT) % NODE_DOORS_MAX];
}
static inline void node_answer(struct node *node, uint64_t cookie, const struct answer *answer)
{
    const struct node_door *door = node_door_of(node, cookie);
    if (door->answer != NULL && cookie != NODE_COOKIE_OWN)
        door->answer(door->context, cookie, answer);
}
void node_fail(struct node *node, const char *format, const char *what, int error);
/* Stops the node, because wal_read has failed for a record of this member. */
void member_fail_to_read(const struct member *member, int error);

/* node_notice.c */
/* Without a delivery: of news. */
void member_notices_tell(struct member *member, const struct delivery *delivery, const struct notices *notices);
/* To this node's fronts alone. */
void node_notices_tell(struct node *node, const struct notices *notices, uint32_t origin, uint64_t cookie);
void member_tell_guest(struct member *member, enum guest_news news, const struct asker_id *asker, struct span bytes);
/* It has gone past deliveries. */
void member_notices_missed(struct member *member);
/* Its keys are gone with it. */
void member_notices_dropped(struct member *member);

/* node_defer.c */
void member_deferred(struct member *member);
void member_resume_turn(struct member *member);

#endif
