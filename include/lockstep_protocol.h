/* A protocol of your own, in one C file, for lockstep's laboratory.
 *
 *     lockstep new protocol mine          writes mine.c, which works and uses most of this header
 *     lockstep sim mine.c                 runs it many times under random faults
 *     lockstep explore mine.c             runs every ordering of a small configuration
 *
 * Every node runs the same code. It has a `struct state`, and reacts to one thing at a time: its start, a message, a
 * timer or a client's request. It acts through the functions below. Your file defines three things:
 *
 *     struct state { int round; };                  all that a node remembers
 *     LOCKSTEP_MESSAGE(round, value);               the fields of its messages
 *     const struct lockstep_protocol protocol = {   its handlers, and the names of things
 *         ...
 *     };
 *
 * A seed must always give the same run. So a protocol has no variables outside its state, keeps no pointers in it, and
 * does not call malloc(), rand() or time(). It may use <string.h>, assert() and, for debugging, printf().
 *
 * See lockstep_protocol(3). */
#ifndef LOCKSTEP_PROTOCOL_H
#define LOCKSTEP_PROTOCOL_H

#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

#ifdef __GNUC__
#define LOCKSTEP_LIKE_PRINTF(at) __attribute__((format(printf, at, at + 1)))
#else
#define LOCKSTEP_LIKE_PRINTF(at)
#endif

#define LOCKSTEP_NODES_MAX 16          /* nodes are numbered from 1, so an array by node needs one element more */
#define LOCKSTEP_FIELDS_MAX 32         /* numbers in a message, beside what its lists hold */
#define LOCKSTEP_MESSAGE_MAX (4 << 20) /* bytes of the strings and lists in a message */
#define LOCKSTEP_STATE_MAX (16 << 20)  /* bytes of a node's state */
#define LOCKSTEP_STABLE_MAX (8 << 20)  /* bytes of a node's stable storage */

struct state;
struct message;

/* ---- the protocol ---- */

/* Defines `struct message`, with the field `type` and the fields that you list. Each is an int or an array of them.
 * Strings and lists follow, each behind a semicolon:
 *
 *     LOCKSTEP_MESSAGE(term, clock[4]; const char *key; LOCKSTEP_LIST(struct entry) entries); */
#define LOCKSTEP_MESSAGE(...)                                                                                          \
    struct message {                                                                                                   \
        int type, __VA_ARGS__;                                                                                         \
    };                                                                                                                 \
    const char lockstep_message_fields[] = LOCKSTEP_TEXT(__VA_ARGS__)
#define LOCKSTEP_TEXT(...) #__VA_ARGS__

/* A list of any length: at[0] to at[count - 1]. Its items may hold arrays and structs, but no pointers. */
#define LOCKSTEP_LIST(item)                                                                                            \
    struct {                                                                                                           \
        const item *at;                                                                                                \
        int count, item_size;                                                                                          \
    }
/* Fills in such a field: lockstep_send(2, APPEND, .entries = LOCKSTEP_ITEMS(&self->log[next], 3)). */
#define LOCKSTEP_ITEMS(first, count)                                                                                   \
    {                                                                                                                  \
        (first), (count), (int)sizeof *(first)                                                                         \
    }

/* Leave out what you do not need. */
struct lockstep_protocol {
    size_t state_size; /* sizeof(struct state) */

    /* The names that traces, pictures and scenarios use. The index is your own number for the thing. */
    const char *messages[64]; /* with the fields that it carries: [VOTE] = "VOTE round value" */
    const char *requests[32]; /* with its arguments, of which strings end with $: "PROPOSE value", "PUT key$ value$" */
    const char *timers[12];   /* [RETRY] = "retry" */
    const char *rules[30];    /* that --break can switch off: [STORE_VOTE] = "vote-not-stored" */

    /* The faults that it survives, as in `lockstep sim --faults`: "crash,loss,duplicate,reorder,partition". */
    const char *faults;
    int dead; /* how many nodes may also crash for good, as in `lockstep sim --dead` */
    /* While all nodes are up and messages get through, they stop sending within two seconds of the last request. */
    bool falls_silent;
    /* A node gets each request at once, and answers them in any order with lockstep_answer_to(). */
    bool concurrent;

    /* The node starts, or restarts after a crash. Its state is all zeros, and no timer is set. */
    void (*on_start)(struct state *self);
    void (*on_message)(struct state *self, int from, const struct message *message);
    void (*on_timer)(struct state *self, int timer);
    /* A client asks. `value` is the first argument, if that is a number. Unless the protocol is `concurrent`, the next
     * request waits until you have answered this one. Simulated clients ask any node at any time. Their numbers are 1
     * to 5, a string named `key` is "a", "b" or "c", and each other string is short and new. */
    void (*on_request)(struct state *self, int request, int value);

    /* Describes the state with lockstep_print(). */
    void (*print)(const struct state *self);

    /* These two see all nodes at once, and state with lockstep_require() what must hold. node[1] is the state of node
     * 1, or NULL while it is down. `check` runs after every step. `check_end` runs at the end of a simulation, long
     * after the last fault, when every request must also have been answered. */
    void (*check)(const struct state *const node[]);
    void (*check_end)(const struct state *const node[]);
};

/* ---- nodes ---- */

int lockstep_self(void);  /* this node's number */
int lockstep_nodes(void); /* how many there are */

/* ---- messages ---- */

enum { LOCKSTEP_ALL = -1, LOCKSTEP_OTHERS = -2 }; /* in place of a receiver: with and without this node */

/* lockstep_send(2, VOTE, .round = 7) sends a message to node 2. Fields that you leave out are 0. A message that is
 * under way when its sender or receiver crashes can be lost. One to the node itself does not use the network: it
 * arrives in a later step, and a scenario does not count it among those that the node sends. Strings and lists are
 * copied. Those that you receive last until the handler returns, and a string that was left out arrives as "". */
#define lockstep_send(to, ...) lockstep_send_message(to, &(struct message){.type = __VA_ARGS__})
void lockstep_send_message(int to, const struct message *message);

/* ---- time ---- */

/* This node's clock, in milliseconds since about the beginning of the run. Timers go by it, and it never goes back
 * while the node is up. The clocks of different nodes differ a little. */
int lockstep_now(void);

/* on_timer is called once, after that time. Setting a timer again moves it. */
void lockstep_set_timer(int timer, int milliseconds);
void lockstep_cancel_timer(int timer);

/* A number from 0 to count - 1, which follows from the seed. Under `lockstep explore` it is always 0. */
int lockstep_random(int count);

/* ---- stable storage ---- */

/* Replaces what the node has on its disk. Whatever it sends, answers or decides after this call waits until the write
 * is complete. If the node crashes before that, the disk has the old bytes or the new ones. */
void lockstep_store(const void *data, size_t size);
/* The same, if only one part of the data has changed. It writes that part, and takes no time for the rest:
 * lockstep_store_part(&self->disk, sizeof self->disk, &self->disk.log[last], sizeof(struct entry)). Bytes that were
 * never stored are zero. Several writes reach the disk in the order of their calls. */
void lockstep_store_part(const void *data, size_t size, const void *part, size_t part_size);
/* Reads it back. Returns false, and changes nothing, if the node has stored nothing yet. */
bool lockstep_load(void *data, size_t size);

/* ---- clients ---- */

/* In on_request: the request's first, second or further argument, as text. It lasts until the handler returns. */
const char *lockstep_argument(int place);

/* The id of the request that this node is serving, or 0. No other request of the run has it, at any node. A protocol
 * that is `concurrent` may ask only in on_request. */
int lockstep_request(void);

/* Answers the request that this node is serving, from any handler. Does nothing if there is none. */
void lockstep_answer(int value);
/* Answers the request with that id, with a text. Does nothing unless that request waits at this node. */
void lockstep_answer_to(int request, const char *format, ...) LOCKSTEP_LIKE_PRINTF(2);

/* ---- what must hold ---- */

/* Ends the run with a violation unless the condition holds. A first word in capitals names the property:
 * lockstep_require(inside <= 1, "EXCLUSION %d nodes hold the lock", inside). */
void lockstep_require(bool condition, const char *format, ...) LOCKSTEP_LIKE_PRINTF(2);

/* Declares what this node has decided about something, such as the leader of a term; use 0 if there is only one such
 * thing. If any node ever decides another value about it, even after a crash, that violates AGREEMENT. */
void lockstep_decide(int about, int value);
/* The same for a text, such as the command at an index of a log. */
void lockstep_decide_text(int about, const char *format, ...) LOCKSTEP_LIKE_PRINTF(2);

/* Has --break switched this rule off? Then skip it, and see whether your checks notice. */
bool lockstep_broken(int rule);

/* ---- for people ---- */

/* In `print`: adds words of the form name=value, separated by blanks. Scenarios can test them. */
void lockstep_print(const char *format, ...) LOCKSTEP_LIKE_PRINTF(1);

/* In a handler: a remark for traces and pictures. One like "WAITING -> LEADER" colours the node's line. */
void lockstep_note(const char *format, ...) LOCKSTEP_LIKE_PRINTF(1);

#ifdef __cplusplus
}
#endif

#endif
