/* Markers: one point over all groups, for backups. Private to backup/.
 *
 * Clients carry knowledge from group to group outside of any channel, so a cut (cf. Chandy and Lamport, "Distributed
 * Snapshots", TOCS 1985) must be the state of one instant. It is made in *rounds*:
 *
 *     BEGIN   the marker. The first group orders it; who sees that says it in the other groups
 *     READY   in the first group, to which all nodes belong: another has ordered its marker
 *     END     in each group, by who knows that all have
 *     NUDGE   nothing but a delivery, by whose agreed time a round is given up, or with which followers hear of
 *             the commit before it sooner than by a heartbeat
 *
 * Between BEGIN and END a group goes on ordering, but *holds* what is delivered instead of executing it. So no answer,
 * read, push or call, at a member or through a gateway, can tell of a write behind a marker before all markers have
 * their places; and reads do not wait. What is held is replicated state, and executes in its order, under its own
 * index and time. Giving up is a function of the deliveries too. So a round that is *whole* in every group is a point,
 * whatever clocks do, and anybody can tell that from the streams.
 *
 * After a round that was given up, *trials* follow, which hold nothing and are no points, until one ends in time: a
 * group that is down delays the others once. A group without writes asks for rounds less and less often while they
 * fail, since each round wakes all groups. Where lies are masked, k+1 members must say a word; but anybody may begin a
 * round in the first group, since the others end it.
 *
 * A shard that has missed two rounds in a row is *absent* from the next: the first group's BEGIN lists it, and nobody
 * waits for it. If it lives after all, it gets the marker of a trial, whenever it learns of the round. So the round is
 * never whole in it, and is the state of one instant in the groups in which it is whole: a *partial* point. The shard's
 * READY ends its absence.
 *
 * A follower of the first group may lead another group, so its words count in the first group too. So may a
 * learner. But released builds ignore a learner's words, so these must not change the replicated state: its READY is
 * only noted, like any other, and its BEGIN only prompts a member to begin a round.
 *
 * A shard that is only reserved is not awaited. If it has taken its slots already, the round is no point
 * (point_slots_end).
 *
 * Between distant nodes a round takes several round trips. It is given that much more time, and the nodes' own rounds
 * come less often, so that clients are not held up for most of the time. */
#ifndef LOCKSTEP_NODE_BACKUP_MARKER_INTERNAL_H
#define LOCKSTEP_NODE_BACKUP_MARKER_INTERNAL_H

#include "base/time.h"
#include "contract/level.h"
#include "node/backup/node_backup.h"
#include "node/backup/standby.h"
#include "node/speech/speech.h"
#include "node/part.h"
#include "node/succession/succession.h"

enum { MARKER_MEMBERS_MAX = 64 };
/* Followers and learners of the first group share this place. It counts only where nobody lies, as one witness. */
enum { MARKER_FOLLOWERS_PLACE = MARKER_MEMBERS_MAX - 1 };

enum marker_kind { MARKER_BEGIN, MARKER_READY, MARKER_END, MARKER_NUDGE };

/* The arguments of OP_MARKER. */
struct marker_word {
    enum marker_kind kind;
    uint64_t round;
    uint32_t hold_ms;   /* BEGIN; 0: a trial */
    uint32_t group;     /* READY */
    uint32_t trial_ms;  /* BEGIN of a trial, as in struct marker */
    struct span absent; /* BEGIN in the first group (marker_lists); it is a second argument, unless it is empty */
};

struct marking {
    /* Replicated. */
    struct marker last;
    struct buffer held;                /* deliveries (node_stream.h) */
    uint64_t said[MARKER_MEMBERS_MAX]; /* by place: each member's last word that needs witnesses, */
    uint32_t instance;                 /* among the members of this one */
    struct buffer absent;              /* in the first group: from the last round (marker_lists) */

    /* This node's own. */
    bool news;                     /* followers may be waiting for what was just committed */
    uint64_t words;                /* that were executed */
    uint64_t writes_marked;        /* marker_writes_until the last marker */
    uint64_t whole_before;         /* bit i: round last.round - i is known to have been whole; bit 0 is clear */
    uint32_t futile;               /* rounds in a row that were no point, with no write in between */
    struct buffer ready;           /* u64 by place in the directory: a bit for each member that said so */
    struct buffer silent;          /* the shards that have missed the round before the last (marker_lists) */
    uint64_t absent_since;         /* all rounds from this one on had the same absent shards */
    uint64_t spoken[MARKER_NUDGE]; /* by kind: the last round for which this node has */
    int64_t begin_ns, nudge_ns;    /* monotone: it says these no earlier */
    int64_t ask_ns;                /* monotone: it ignores node_marker_ask until then */
    struct whole_rounds rounds;
};

struct backups {
    int64_t markers_next_ns;
    struct lending {
        struct checkpoint_reader *reader; /* of the checkpoint that a backup reads; NULL: none */
        struct checkpoint_head head;
        int64_t until_ns;
    } lending;
    struct standby standby;
};

static inline struct marking *marking_of(const struct member *member)
{
    return member->parts[PART_backup];
}

static inline uint64_t marking_whole_rounds(const struct marking *marking)
{
    return marking->whole_before | marker_is_whole(&marking->last);
}

/* The members that have said READY in the last round for the group at that place of the directory. */
static inline uint64_t marking_ready_by(const struct marking *marking, size_t place)
{
    return 8 * place < marking->ready.size ? load_u64(marking->ready.data + 8 * place) : 0;
}

/* Repeated commands do not count, or the words that a slow round repeats would call for the next round. */
static inline uint64_t marker_writes_until(const struct member *member, uint64_t index)
{
    return index - marking_of(member)->words - member->passed_over;
}

static inline struct backups *backups_of(const struct node *node)
{
    return node->parts[PART_backup];
}

static inline int64_t marker_patience_ns(const struct marker *marker)
{
    uint32_t trial_ms = marker->trial_ms > 0 ? marker->trial_ms : MARKER_HOLD_MS;
    return (marker->hold_ms > 0 ? marker->hold_ms : trial_ms) * NS_PER_MS;
}

/* marker.c */
/* The place under which that node's words count in the group, or -1 if they do not count. */
int member_marker_place(const struct member *member, uint32_t node);
/* OP_MARKER, in its place in the order. */
void member_marker_execute(struct member *member, const struct delivery *delivery);
/* What the next update makes of the open round. Asking again changes nothing more. */
enum marker_phase member_marker_outcome(struct member *member, int64_t time_ns, struct span bundle);
/* Sees each update before it is executed, while a round is open. True: it is held. */
bool member_marker_holds(struct member *member, uint64_t index, int64_t time_ns, struct span bundle);
/* Gives the round up, and executes what is held. */
void member_marker_give_up(struct member *member);
/* False: there is no room for it now. */
bool member_marker_say(struct member *member, const struct marker_word *word);
/* In a checkpoint; before the first round it takes no bytes. False: no memory, or malformed. */
bool marking_write(const struct member *member, struct buffer *out);
bool marking_read(struct member *member, struct span *rest);

/* marker_absent.c, for the first group */
/* Just before a round begins. */
void member_note_silent_shards(struct member *first);
/* Appends those for the next round. True: a shard that was absent has come back. */
bool member_choose_absent_shards(const struct member *first, struct buffer *out);

/* marker_turn.c: says what is due, and returns when more may be. */
int64_t node_markers_turn(struct node *node);
/* Has the member a part in a round, or wants one now? */
bool member_marker_is_due(const struct member *member);

/* node_backup.c: closes the checkpoint that a backup was reading. */
void node_lending_end(struct node *node);

#endif
