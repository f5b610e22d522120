/* Membership by a group server, and the way back after all were down (Skeen, "Determining the last process to fail",
 * TOCS 1985).
 *
 * The first node is the *server* and in no view; the others are members. The server puts what members post, and the
 * views, into one stream, and sends each member its stretch of it: so joining and leaving are points in that stream. A
 * member joins when it starts. It leaves by a goodbye, or when the server suspects it; then it joins again if it can.
 *
 * The server stores nothing. Members store the last view that they were in, and keep telling the server of it. A server
 * that starts takes the latest view that it is told of for the last one only when all of that view have spoken: each
 * who is missing may have gone on to a later one. View 0 has all members.
 *
 * Intuition. That is enough because a view comes into being at a node of its predecessor: newcomers hear of it only
 * when such a one has stored it. So a line of views leaves a trail on the disks that leads from any of them to the
 * last, and its members were the last to fail. The paper keeps sets of those that have failed; views are their
 * complements, and unlike them may grow again.
 *
 * Invariants. MEM-1: a member delivers the messages of its view from the first on, in the server's order, and all of
 * them before it leaves that view for the stream's next. MEM-2: the numbers of the views that a node installs rise,
 * also over restarts. MEM-3: a member is in each view that it installs. MEM-4: a number has one view. MEM-5: once all
 * are up and the detector is right, all who have not said goodbye are in one view.
 *
 * Limits. Nothing happens while the server is down, and what it was sending has reached only some. The last member
 * stays in its view, dead or gone, until it can hand the group over. A lost disk breaks the trail. */
#ifndef LOCKSTEP_PROTOCOL_GROUP_MEMBERSHIP_SERVER_H
#define LOCKSTEP_PROTOCOL_GROUP_MEMBERSHIP_SERVER_H

#include "contract/lesson_ops.h"
#include "lessons/group/footing.h"

extern const struct protocol membership_server_protocol;

/* The protocol looks at the commands JOIN and LEAVE, and delivers them like any other. A bundle whose last such one is
 * LEAVE is its sender's last in the group. Who has left refuses all bundles but one with JOIN. */

enum membership_ablation {
    MEMBERSHIP_VIEWS_OVERTAKE,      /* the stream is taken as it arrives */
    MEMBERSHIP_VIEW_NOT_STORED,     /* a restart forgets it */
    MEMBERSHIP_REBUILD_AT_ONCE,     /* the server goes on with whoever is back */
    MEMBERSHIP_NEWCOMERS_FIRST,     /* a view goes to all of its members at once */
    MEMBERSHIP_NOBODY_STAYS,        /* a view need share no node with its predecessor */
    MEMBERSHIP_FORMER_LIFE_WILL_DO, /* a member installs a view that has its node */
};

enum { MEMBERSHIP_SERVER_PLACE = 0 };

/* Sets of nodes are bits by place. The record is `view` and `nodes`; a member tells that, and in `heard` the last view
 * that this life of the server has sent it, be it in that one or not. */
#define MEMBERSHIP_LAST_FIELDS(FIELD, S) FIELD(S, U64, view) FIELD(S, U32, nodes)
#define MEMBERSHIP_REPORT_FIELDS(FIELD, S) MEMBERSHIP_LAST_FIELDS(FIELD, S) FIELD(S, U64, heard)
MESSAGE_STRUCT(membership_last, MEMBERSHIP_LAST_FIELDS)
MESSAGE_STRUCT(membership_report, MEMBERSHIP_REPORT_FIELDS)

enum { MEMBERSHIP_REPORT, MEMBERSHIP_JOIN, MEMBERSHIP_MESSAGES };
enum { MEMBERSHIP_TIMER_REPORT };
/* Frames. A VIEW has its number, and a row for each place: u64 life or 0, u8 whether that was in the view before. */
enum { MEMBERSHIP_POST, MEMBERSHIP_VIEW };
enum { MEMBERSHIP_ROW_SIZE = 9, MEMBERSHIP_VIEW_SIZE_MAX = FOOTING_MEMBERS_MAX * MEMBERSHIP_ROW_SIZE };

struct membership_view {
    uint64_t number;
    uint32_t nodes, stayed;
    uint64_t lives[FOOTING_MEMBERS_MAX]; /* by place; all 0 in one that a server has found on the members' disks */
};

/* The messages of a view so far, as sent or delivered: for checkers. */
struct membership_stretch {
    uint64_t view, count, digest;
};

/* What the server knows of the present life of a member. */
struct membership_peer {
    uint64_t life; /* 0: it has not reported */
    uint64_t told; /* the last view that was sent to it */
    bool wants;    /* to be in the group */
};

struct membership {
    struct footing footing;
    struct membership_view view; /* the last one that was made or installed */
    struct membership_stretch stretch, ended;

    /* a member */
    struct membership_last stable;
    uint64_t server_life, heard;
    bool inside; /* it is in the stream */
    bool away;   /* it has said goodbye */
    bool news;   /* for the server */
    struct effect_view_member named[FOOTING_MEMBERS_MAX];
    bool went_back; /* for the check */

    /* the server */
    struct membership_peer peers[FOOTING_MEMBERS_MAX];
    bool rebuilt;      /* it knows the last view */
    bool anchored;     /* a node of `previous` has stored the view */
    uint32_t previous; /* nodes of the view before */
    uint32_t turn;     /* the place that has posted last */
};

/* ---- between its files ---- */

static inline uint32_t membership_bit(uint32_t place)
{
    return UINT32_C(1) << place;
}

/* The last of MEMBERSHIP_OP_JOIN and MEMBERSHIP_OP_LEAVE in a bundle, or 0; `*joins`: the first of the two is in it. */
uint16_t membership_wish(struct span bundle, bool *joins);
void membership_count(struct membership *self, struct span bundle);
/* The present stretch ends, and that of this view begins; 0: none does. */
void membership_cut(struct membership *self, uint64_t view);
/* The server's part of a step. */
void membership_serve(struct membership *self, const struct event *event, struct effects *out);

#endif
