/* A subscriber hears the events of each key in order, and only those of its own time; or it is closed. *Events* are
 * keyspace notifications. A node hears each group in that group's order, but one group may be far behind another.
 *
 * Order (listen_events_hold.c). A giver tells of each slice behind the last events of its keys, and the receiver before
 * the first ones (service/kv/transfer/slots_notice.h). If the receiver is heard first, all its messages are *held*
 * until the giver has been heard too. The node may have begun to listen between the two, so it also reads from the
 * giver: the answer comes behind all that the giver has told of the slice. If the giver is gone or stays silent, the
 * subscribers are closed.
 *
 * Own time (listen_events_catch_up.c). A subscription that can match events waits for a *round*, in which the node
 * reads from `default`, and then from every group with keys. So all earlier events have been heard when it takes
 * effect. A group that does not answer is *late*: its next event may be an old one, and closes such subscribers. */
#ifndef LOCKSTEP_FRONT_LISTEN_EVENTS_H
#define LOCKSTEP_FRONT_LISTEN_EVENTS_H

#include "access/ask.h"
#include "front/resp/core/part.h"
#include "service/directory/directory.h"

struct held_group {
    uint32_t group;
    uint32_t giver; /* that it waits for, */
    uint64_t slice; /* to tell of this */
    int64_t ask_ns, until_ns;
    struct buffer notices; /* all that it has told since */
};

enum round_phase { ROUND_NONE, ROUND_ASKS_DEFAULT, ROUND_AWAITS_DIRECTORY, ROUND_ASKS_GROUPS };

/* Of a front. */
struct listen_events {
    struct held_group *held;
    uint32_t held_count, held_capacity;
    size_t held_bytes;
    uint64_t *given; /* the slices that their givers have told of, and their receivers not yet; the oldest first */
    uint32_t given_count, given_capacity;

    enum round_phase phase;
    uint64_t rounds_wanted, rounds_ended;
    uint32_t awaited; /* answers */
    uint64_t directory_version;
    int64_t until_ns; /* the phase then waits for nothing but its answers */
    uint32_t late_count, late[DIRECTORY_GROUPS_MAX];
};

/* ---- listen_events_hold.c ---- */

/* Takes a NOTICE_MESSAGE, or a notice of slots, from the group that the node is telling of. */
void events_hear(struct front *front, const struct command *notice);
void events_hold_turn(struct front *front);
int64_t events_hold_next_ns(const struct front *front);
/* The next process would not know what is held or late, so the subscribers to whom that matters are closed. */
void events_leave_process(struct front *front);
void events_free(struct front *front);

/* ---- listen_events_catch_up.c ---- */

/* Before a command that subscribes is handed in. True: it has to wait, and `stall` is set. */
bool events_hold_subscription(const struct front_call *call);
bool events_awaited_by(const struct connection *connection);
void events_round_turn(struct front *front);
int64_t events_round_next_ns(const struct front *front);
/* Begins a read whose answer comes behind all that the group has executed so far. False: the heap is full. */
bool events_ask(struct front *front, struct ask ask);
void events_note_late(struct front *front, uint32_t group);
/* Before the subscribers get that message of that group. */
void events_check_age(struct front *front, uint32_t group, const struct command *message);
/* Closes the connections whose subscriptions are confirmed; with `only_of_events`, those that can match events. */
void events_close_subscribers(struct front *front, bool only_of_events);

#endif
