/* Succession: a group changes its members by ending, and a new group goes on from its state (cf. Lamport, Malkhi and
 * Zhou, "Stoppable Paxos", 2008). No protocol knows of it. Private to succession/.
 *
 *   1. PLAN, in the group's log, gives the next members seats in the roster. New ones are *learners*, members without a
 *      core: they fetch the last checkpoint and what was delivered since. Each planned member says READY.
 *   2. STOP is said when a quorum of them has. It takes effect at the end of its bundle: the roster in the state is that
 *      of the next *instance*, and what the core delivers behind it executes nowhere.
 *   3. Who has executed STOP stores which records were delivered since its checkpoint, so that its disk gives that
 *      state without the protocol, and then says STOPPED. The instance has *ended* when a quorum of its members have.
 *      Until then all go on voting, since others may need them to get there; afterwards nobody does, and whatever the
 *      group masks, enough are left that can fill the rest.
 *   4. Who knows a later instance than its core's drops the core and is a learner. A learner *begins* when it is a member
 *      of the newest instance, and has the state at STOP or a checkpoint of that instance: it gets a new core, which
 *      counts from 0. Requests stay in their lanes, and sessions in the state, so each executes once.
 *   5. A learner that was left out says LEAVE when its clients are gone. Once that is ordered, a quorum of the successor
 *      has begun durably, and its files may go.
 *
 * A member that has not begun has promised nothing, unless it has forgotten. So STOP names a start of each; who has
 * begun a new life since then starts as one that forgot. That start is the one of the member's session. For a member
 * whose present life has no session in the group, whoever says STOP adds a start that it has heard of.
 *
 *     plan_make.c         what operators ask for, checked
 *     plan_words.c        PLAN, READY, STOP, LEAVE: executed
 *     plan_turn.c         the same: said
 *     instance.c          stopping, ending, beginning
 *     instance_restore.c  the same after a restart
 *     instance_alone.c    a new one at the last node, if a loss has taken changes of the roster
 *     trail.c             the stream of what was delivered
 *     learner.c           being filled, and serving clients meanwhile
 *     learner_serve.c     filling others
 *     followers.c         the nodes that follow the first group without a seat
 *     replicas.c          those of them that follow other groups too
 *     replica_share.c     which shards this node holds, if the replicas of its site share them
 *     follower_source.c   from which node a follower learns; replica_tree.c has the tree of replicas
 *     follower_lag.c      how old its copy is
 *     learner_read.c      its linearizable reads
 *     cluster_nodes.c     the list of all nodes, for fronts and hosts
 *     known.c             the rosters that a node knows, and its peers
 *     known_tell.c        telling them, and believing them
 *     succession.c        messages, and the order within a turn
 *     succession_part.c   where the kernel calls all this */
#ifndef LOCKSTEP_NODE_SUCCESSION_SUCCESSION_INTERNAL_H
#define LOCKSTEP_NODE_SUCCESSION_SUCCESSION_INTERNAL_H

#include "node/speech/speech.h"
#include "node/succession/succession.h"
#include "node/succession/succession_rules.h"
#include "node/succession/succession_state.h"

enum own_record {
    RECORD_LEARNT,  /* a delivery of the stream */
    RECORD_TRAIL,   /* what a core has delivered (trail.c), */
    RECORD_STOPPED, /* the same up to STOP */
    RECORD_LEARN,   /* there is no core from here on: u64 index of the state, what is known (known.c) */
    RECORD_BEGIN,   /* there is a new one: the same */
};

/* Of HEADER_NODE. */
enum succession_message {
    FILL_ASK = 5,
    FILL_BATCH,
    FILL_OFFER,
    SAY_STOPPED,
    SAY_ROSTER,
    FILL_FEED = 11, /* from here on they are for followers, so they need no proofs */
    READ_ASK,
    READ_INDEX,
    SAY_SUSPENDED,          /* of a seat. It can only hasten its sender's LEAVE */
    SUCCESSION_MESSAGES_END /* which the kernel uses for chunks */
};

enum fill_want {
    WANT_NEXT,       /* when there is something */
    WANT_ANSWER,     /* and an empty batch until then */
    WANT_CHECKPOINT, /* and a new checkpoint, since those offered differ */
    WANT_HOLD,       /* nothing yet */
    WANT_OWN_KEYS,   /* only a checkpoint without the keys of the shard's parent, since it has no room for those */
};
#define FILL_ASK_FIELDS(FIELD, S) FIELD(S, U64, after) FIELD(S, U8, want)
#define FILL_BATCH_FIELDS(FIELD, S) FIELD(S, U64, end) FIELD(S, U32, instance) FIELD(S, NODE, orderer) FIELD(S, BYTES, bytes)
#define FILL_OFFER_FIELDS(FIELD, S)                                                                                    \
    FIELD(S, U64, index) FIELD(S, U64, digest) FIELD(S, U64, size) FIELD(S, U64, seal0) FIELD(S, U64, seal1)           \
    FIELD(S, U64, seal2) FIELD(S, U64, seal3)
#define SAY_STOPPED_FIELDS(FIELD, S) FIELD(S, U32, instance) FIELD(S, BYTES, signature)
/* The sender knows that version. Bytes: its signature and what it knows; none in an answer. */
#define SAY_ROSTER_FIELDS(FIELD, S) FIELD(S, U64, version) FIELD(S, BYTES, bytes)
/* A batch for a follower. `age_ms` is that of the state at `end`; `progress` rises while the sender is being filled. */
#define FILL_FEED_FIELDS(FIELD, S) FIELD(S, U32, age_ms) FIELD(S, U64, progress) FILL_BATCH_FIELDS(FIELD, S)
#define AGE_UNKNOWN UINT32_MAX
#define READ_ASK_FIELDS(FIELD, S) FIELD(S, U64, turn)
#define READ_INDEX_FIELDS(FIELD, S)                                                                                    \
    FIELD(S, U64, start) FIELD(S, U64, turn) FIELD(S, U64, index) FIELD(S, TIME, time_ns)
/* The sender is to leave, and its member is suspended. */
#define SAY_SUSPENDED_FIELDS(FIELD, S) FIELD(S, U32, instance)
MESSAGE_STRUCT(say_suspended, SAY_SUSPENDED_FIELDS)
MESSAGE_STRUCT(fill_feed, FILL_FEED_FIELDS)
MESSAGE_STRUCT(read_ask, READ_ASK_FIELDS)
MESSAGE_STRUCT(read_index, READ_INDEX_FIELDS)
MESSAGE_STRUCT(fill_ask, FILL_ASK_FIELDS)
MESSAGE_STRUCT(fill_batch, FILL_BATCH_FIELDS)
MESSAGE_STRUCT(fill_offer, FILL_OFFER_FIELDS)
MESSAGE_STRUCT(say_stopped, SAY_STOPPED_FIELDS)
MESSAGE_STRUCT(say_roster, SAY_ROSTER_FIELDS)

static inline bool node_lacks(const struct node *node, const char *rule)
{
    return rule_is_off(&node->options->groups[0], rule);
}
static inline uint32_t liars_among(uint32_t count, bool proven)
{
    return proven && count > 0 ? (count - 1) / 3 : 0;
}
/* The quorum of `count` members that mask as many faults as they can. A node may know the members of a group whose
 * protocol it lacks (NULL), and goes by a majority then. */
static inline uint32_t quorum_among(const struct protocol *protocol, uint32_t count)
{
    if (protocol == NULL || !protocol_is_consensus(protocol))
        return quorum_majority(count, 0);
    return protocol->traits.quorum(count, protocol_faults_masked(protocol, count));
}
static inline uint32_t masked_among(uint32_t count, bool proven)
{
    return (count - 1) / (proven ? 3 : 2);
}

/* succession.c */
void member_succession_init(struct member *member);
void member_succession_free(struct member *member);
void member_succession_turn(struct member *member);
void succession_send(struct node *node, uint32_t group, uint32_t to, enum succession_message type, const void *body);
void succession_receive(struct node *node, struct peer *from, const struct header *header, struct span body);
/* Appends a record, and returns its position. */
uint64_t member_store_own(struct member *member, enum own_record type, struct span bytes);
/* NULL: it has no seat in the roster that is known, and is no follower. Pointers to other fellows become invalid. */
struct fellow *member_fellow(struct member *member, uint32_t node);

/* plan_words.c */
/* The `number` of a PLAN: who has chosen its k. The operator's k is also in `who`. */
enum k_origin { K_KEPT, K_OF_OPERATOR, K_OF_BALANCER };
/* Returns its answer. */
const char *member_plan_word(struct member *member, const struct word *word, uint64_t incarnation);
/* A voter that has become a follower keeps its seat until the successor has ordered LEAVE: it may have to fill others.
 */
bool seat_is_demoted(const struct seat *seat);
/* At the end of STOP's bundle. */
void member_plan_fulfil(struct member *member, int64_t time_ns);
/* In a checkpoint it stands before the ledger; without a roster it takes no bytes. */
bool plan_write(const struct plan *plan, struct buffer *out);
bool plan_read(struct plan *plan, struct span *rest);
/* The start in which that node said READY, or 0. */
uint64_t plan_ready(const struct plan *plan, uint32_t node);
/* The bytes of a STOP: the starts of members that stay, which this node has heard of, and the state lacks. */
struct span plan_untold_starts(const struct member *member, uint8_t out[UNTOLD_STARTS_BYTES_MAX]);

/* plan_turn.c */
void member_plan_turn(struct member *member);

/* instance.c */
/* The specification becomes that of the roster. */
void member_seat(struct member *member, const struct roster *roster);
/* What commands do depends on who the members were. A founder that is started to join, and has no roster of the first
 * group, knows only whom to ask. Until it has one, it must not execute that group's early commands, with which the log
 * of a shard may begin too. */
bool member_lacks_founders(const struct member *member);
/* A new core for the specification, or none. */
void member_renew_core(struct member *member, bool with_core);
/* Tells a new core of the checkpoint that it begins with, if that is not the state at STOP. */
void member_give_part(struct member *member);
/* It has gained or lost its core. A twin or a gateway keeps its role. */
void member_core_changed(struct member *member);
void member_store_role(struct member *member, enum own_record type);
/* Is the state one that a core of the known instance can begin with? */
bool member_may_begin(const struct member *member, const struct roster *known);
void member_instance_turn(struct member *member, const struct roster *known);
void member_hears_stopped(struct member *member, uint32_t from, const struct say_stopped *stopped);
/* Is the message for the core that there is? One that comes too early is kept. */
bool member_takes_instance(struct member *member, const struct header *header, const uint8_t *bytes);
enum start_kind member_start_kind(const struct member *member);

/* instance_alone.c */
bool member_is_stranded(const struct member *member, const struct roster *known);
void member_founding_turn(struct member *member);

/* instance_restore.c */
/* After the checkpoint was loaded, or none. */
void member_restore_instance(struct member *member);
/* False: malformed. */
bool member_restore_own(struct member *member, const struct wal_found *record);
/* When the log is open: executes what the records say was delivered. False: the state that its core began with is lost,
 * so it is a learner. */
bool member_replay(struct member *member);

/* trail.c */
void member_trail_add(struct member *member, const struct effect_deliver *deliver);
/* After a checkpoint: records before it go, unless somebody reads the stream there. */
void member_trail_release(struct member *member);
/* The same, if holds may have ended since. */
void member_trail_review(struct member *member);
/* Keeps what follows the checkpoint for STREAM_HOLD_S, unless the log gets too long. */
void member_trail_linger(struct member *member);
/* node_stream_read for a fellow, who has one hold and displaces no other. It gets nothing until reader->cold_ns if the
 * log must be read from the disk for it. `out` may hold what was gathered for its batch so far. */
int member_trail_read(struct member *member, struct fellow *reader, uint64_t after, size_t bytes, struct buffer *out);
uint64_t member_trail_store(struct member *member, enum own_record type);
/* All of such a record that follows the state, or nothing. */
void member_trail_replay(struct member *member, struct span record);

/* learner.c */
/* A learner or a twin. Other parts ask its role for what they need. */
static inline bool member_learns(const struct member *member)
{
    return !member_has_core(member);
}
void member_learner_turn(struct member *member, const struct roster *known);
void member_hears_batch(struct member *member, struct fellow *from, const struct fill_batch *batch);
void member_hears_feed(struct member *member, struct fellow *from, const struct fill_feed *feed);
void member_hears_offer(struct fellow *from, const struct fill_offer *offer);

/* learner_serve.c */
void member_hears_ask(struct member *member, struct fellow *from, const struct fill_ask *ask);
void member_serve_learners(struct member *member);

/* followers.c */
/* Gives a follower a seat with the flag SEAT_FOLLOWS, and any other node one without flags. NULL: all are taken. */
struct seat *followers_seat(struct followers *followers, struct roster *roster, uint32_t node);
/* Moves the nodes whose seats have no flag but SEAT_FOLLOWS into the list. */
void followers_settle(struct followers *followers, struct roster *roster);
/* `one` may be NULL for an empty list. */
bool followers_equal(const struct followers *one, const struct followers *other);
/* An empty list takes no bytes. False: no memory, or malformed. */
bool followers_write(const struct followers *followers, struct buffer *out);
bool followers_read(struct followers *out, struct span *rest);
/* The list in the member's state. It is too large for the stack, so the copy is in the node's heap, and the caller
 * frees it. */
struct followers *member_copy_followers(const struct member *member);
void member_set_followers(struct member *member, const struct followers *followers);
/* Is the node a follower or a replica of the member's group, without a seat in the roster that is known? */
bool member_has_follower(const struct member *member, uint32_t node);

/* replicas.c */
/* Adds it, or replaces that of its node. False: they are too many. */
bool replicas_put(struct followers *followers, const struct replica *replica);
/* Removes those that have left the cluster. */
void replicas_prune(struct followers *followers, const struct roster *roster);
bool replicas_equal(const struct followers *one, const struct followers *other);
/* Returns the size. */
size_t replica_encode(const struct replica *replica, uint8_t out[REPLICA_BYTES_MAX]);
/* As for the followers. */
bool replica_decode(struct span *rest, struct replica *out);
bool replicas_write(const struct followers *followers, struct buffer *out);
bool replicas_read(struct followers *out, struct span *rest);
/* Does this node, or that one, keep a copy of the group whether or not it has a seat there? */
bool node_copies_group(const struct node *node, const struct directory_group *group);
bool member_is_copied_by(const struct member *member, uint32_t id);
/* For a group without a roster: at a replica in each turn, and at a member that a replica has asked. */
void member_want_roster(struct member *member);
void member_give_roster(struct member *member);

/* replica_share.c */
bool node_share_has(const struct node *node, const struct directory_group *shard);
/* For a member that is dropped. */
void member_share_forget(const struct member *member);
/* As node_known_note and node_known_recall. */
bool node_share_note(const struct node *node, struct buffer *out);
bool node_share_recall(struct node *node, struct span *rest);

/* replica_tree.c */
enum { CHILDREN_MAX = 4 };
/* `own` is this node's place in the known list. */
uint32_t replica_parent(const struct member *member, const struct roster *known, const struct replica *own);

/* follower_lag.c */
void member_note_age(struct member *member, uint32_t from, const struct fill_feed *feed);
uint32_t member_age_ms(const struct member *member);

/* learner_read.c */
void member_take_reads(struct member *member, uint64_t first, uint32_t count);
void member_reads_turn(struct member *member);
/* True while a learner of the first group has not noted up to where a former life may have promised something. It asks
 * the leader then, and must say nothing, since its first command makes it count as ready for new groups. */
bool member_asks_for_bound(struct member *member);
void member_hears_read_ask(struct member *member, const struct header *header, const struct read_ask *question);
void member_hears_read_index(struct member *member, const struct read_index *answer);

/* follower_source.c */
void member_ask_source(struct member *member, const struct roster *known, uint64_t after, enum fill_want want);
/* `feed` is NULL for the offer of a checkpoint. */
void member_source_answered(struct member *member, uint32_t from, const struct fill_feed *feed);
/* The source answers, and no request waits for it. */
bool member_source_is_quiet(const struct member *member);
/* The leader that this member names to those that it fills; 0: none, or it may be out of date. */
uint32_t member_leader_for_learners(const struct member *member);

/* cluster_nodes.c */
/* Has any command of that node been executed? */
bool member_has_session(const struct member *member, uint32_t id);

/* known.c */
/* As node_known_roster. */
const struct roster *known_roster(const struct node *node, uint32_t group);
/* Its place in node.known, or -1; the same, but one is made. */
int node_known_place(const struct node *node, uint32_t group);
struct known *node_known(struct node *node, uint32_t group);
/* Unless a later one is known. */
void node_know(struct node *node, uint32_t group, const struct roster *roster);
/* The same for a roster that was told or stored, with the bytes that follow it. False: those are malformed. */
bool node_know_told(struct node *node, uint32_t group, const struct roster *roster, struct span rest);
/* The roster, and the chain behind it. */
bool known_write(const struct known *known, struct buffer *out);
bool node_known_read(struct node *node, uint32_t group, struct span bytes, struct roster *out);
void node_known_turn(struct node *node);

/* known_tell.c */
enum { CERTIFICATE_VOTE_SIZE = 4 + PROOF_SIGNATURE_SIZE };
void node_sign_stop(const struct node *node, uint32_t group, struct span roster, uint8_t *signature);
/* A certificate is the roster after a STOP, u32 count, and u32 node and signature of so many members before it. If they
 * are a quorum, the roster is known from now on. Takes it from the front of any bytes; false: malformed. */
bool node_take_certificate(struct node *node, uint32_t group, struct span *rest);
/* The roster of that group has changed. */
void node_tell_roster_soon(struct node *node, uint32_t group);
/* The peer has connected. */
void node_tell_rosters_anew(struct node *node, struct peer *peer);
/* One of the two has asked the other for the first group's commands, so they are neighbours for a while. */
void node_peer_feeds(struct node *node, struct peer *peer);
/* Returns when it is due again; INT64_MAX if all have answered. */
int64_t node_tell_rosters(struct node *node);
void node_hears_roster(struct node *node, struct peer *from, uint32_t group, const struct say_roster *said);

#endif
