/* The host of protocols' unit tests: a few members, a network, and a log each.
 *
 * It is not the world: it interprets effects in the simplest way that the contract allows, so that a protocol's test
 * needs no node, no disk and no service. Every choice is taken from one seed. Only tests use it, in one of three ways:
 *
 * By turns (driver_init). A turn hands a member its inputs in the contract's order: STORED, RESULT and STATE, some
 * messages, requests, due timers, TURN. What a turn causes locally (results, calls) is an input of the next.
 *
 * By hand (driver_open, `by_hand`). Each event has a turn of its own, and nothing happens until the test says so: it
 * holds, drops and doubles messages, and finishes writes and checkpoints.
 *
 * One member alone (driver_member_create), whose events the test makes up, and whose effects it reads. */
#ifndef LOCKSTEP_TESTING_PROTOCOL_DRIVER_H
#define LOCKSTEP_TESTING_PROTOCOL_DRIVER_H

#include "base/buffer.h"
#include "base/random.h"
#include "contract/command.h"
#include "contract/runner.h"

enum {
    DRIVER_MEMBERS_MAX = 10,
    DRIVER_MESSAGES_MAX = 4096,
    DRIVER_ANSWERS_MAX = 512,
    DRIVER_STATE_MAX = 256, /* bytes of a test service's state at one member */
    DRIVER_TEXT_MAX = 512,
};

struct driver;

/* Where members, their effects, records and messages lie: in the heap, unless the functions are given. With malloc and
 * free a sanitizer sees a protocol that reads beyond a message, or keeps one. Only a member alone needs no heap. */
struct driver_memory {
    struct heap *heap;
    void *(*allocate)(size_t size);
    void (*release)(void *block);
};

/* What the test does as service. The state is `state_size` bytes a member, zero at first; checkpoints copy it. */
struct driver_service {
    size_t state_size;
    /* Applies one command and appends exactly one RESP3 value to `answer`. May call driver_call(). NULL: updates
     * are only counted. */
    void (*deliver)(struct driver *driver, uint32_t node, void *state, bool read, const struct command *command,
                    struct buffer *answer);
};

struct driver_record {
    uint64_t position;
    uint8_t slot;
    uint16_t type;
    struct span bytes; /* owned */
    bool lost;         /* damaged: a restart meets a gap here */
};

struct driver_message {
    uint32_t from, to; /* nodes */
    uint64_t incarnation, to_incarnation, after;
    uint8_t slot;
    uint16_t type;
    struct span bytes;                  /* owned */
    uint32_t lives[DRIVER_MEMBERS_MAX]; /* by hand: those that its sender knew when it left */
};

/* A local input that waits for the next turn. */
struct driver_input {
    struct event event;
    struct span bytes; /* owned; the span of the event */
};

struct driver_answer {
    uint32_t node;
    uint64_t number;
    enum reply_kind kind;
    uint32_t size;
    char text[DRIVER_TEXT_MAX]; /* ends with a zero */
};

struct driver_member {
    struct group_spec spec;
    struct driver_memory memory;
    bool up;
    struct runner runner;
    void *self; /* the runner's core, which stays for the test to read when the member is down */
    struct heap *heap;
    void *region;
    size_t region_size;
    uint64_t incarnation;
    uint32_t lives[DRIVER_MEMBERS_MAX]; /* by place: the start with which that member's life began, as known here */
    struct driver_record *records;      /* by rising position */
    uint32_t record_count, record_capacity;
    uint64_t last_position, stored, stored_told;
    bool full, full_told;        /* full: STORED says that the log has no room for new work */
    uint64_t held_from;          /* for each STORED that the driver makes */
    bool auto_store;             /* driver_pump() finishes its writes and checkpoints */
    struct driver_message *held; /* by hand: until their position is stored */
    uint32_t held_count, held_capacity;
    struct driver_input *inputs;
    uint32_t input_count, input_capacity;
    _Alignas(16) uint8_t state[DRIVER_STATE_MAX];
    uint64_t index; /* of the last update delivered */
    /* what was seen of it */
    uint32_t delivered, checkpoints, sends, views, reads_done, reads_again, again_count, refused_count;
    uint32_t orderer, suspicions, counted; /* of the last VIEW, SUSPECT and REPLY_COUNT */
    char refusal[128];                     /* the last one */
    uint32_t looks;                        /* of clients that were answered */
    /* the durable checkpoint */
    bool has_checkpoint;
    enum part_origin origin;
    struct span part;
    uint64_t checkpoint_index, keep_from;
    _Alignas(16) uint8_t checkpoint_state[DRIVER_STATE_MAX];
    /* the checkpoint that is being written */
    bool has_pending;
    struct span pending_part;
    uint64_t pending_index, pending_keep;
    _Alignas(16) uint8_t pending_state[DRIVER_STATE_MAX];
    /* the one that is being fetched */
    bool adopting;
    uint64_t adopt_index, adopt_keep; /* records from adopt_keep on stay with it, … */
    uint64_t adopt_after;             /* … and by hand it is sealed when all up to this one are stored */
    uint32_t holders[DRIVER_MEMBERS_MAX], holder_count;
};

struct driver {
    struct heap *heap;
    struct driver_memory memory;
    const struct protocol *protocol;
    struct driver_service service;
    struct random random;
    uint32_t member_count;
    uint32_t nodes[DRIVER_MEMBERS_MAX];
    struct driver_member members[DRIVER_MEMBERS_MAX];
    bool cut[DRIVER_MEMBERS_MAX][DRIVER_MEMBERS_MAX]; /* by places: nothing from the first reaches the second */
    int64_t now_ns, wall_ahead_ns;
    uint32_t level; /* of the group; 0: the newest */
    void *context;  /* the test's */
    /* True takes a message out of the network as it is about to arrive; NULL loses nothing. */
    bool (*lose)(struct driver *driver, const struct driver_message *message);
    /* Told of each step, then of each of its effects before that is interpreted; may be NULL. */
    void (*stepped)(struct driver *driver, struct driver_member *member, const struct event *event);
    void (*watch)(struct driver *driver, struct driver_member *member, const struct effect *effect);
    /* Odds in 1/100 for driver_run_random(). */
    uint32_t loss, duplication;
    bool by_hand;
    bool untold;        /* files do not say whether a checkpoint was adopted */
    bool in_order;      /* messages between two members keep their order */
    bool manual_sync;   /* only driver_sync() makes records durable; else each turn begins with it */
    const char *failed; /* what check() said first */
    uint32_t failed_node;
    uint32_t message_count, answer_count;
    /* The large ones last: they are not cleared. */
    struct driver_message messages[DRIVER_MESSAGES_MAX]; /* under way; by turns also those that wait for the disk */
    struct driver_answer answers[DRIVER_ANSWERS_MAX];    /* by turns */
};

/* ---- one member alone ---- */

/* The specification of node `self` among the nodes 1 to `member_count`, with the default tuning. */
struct group_spec driver_spec(const struct protocol *protocol, uint32_t self, uint32_t member_count,
                              uint32_t ablations);
/* Makes `self`, anew if there is one, by `spec` and in `memory`; the other fields are zero at first. */
void driver_member_create(struct driver_member *member, uint64_t seed);
/* The event as it is; `runner.effects` and `last_position` tell what came of it. */
void driver_member_step(struct driver_member *member, const struct event *event);
void driver_member_free(struct driver_member *member);

/* A REQUEST for one update of the session (node, incarnation), whose bundle is laid out in `bytes`. */
struct event driver_update(uint8_t *bytes, size_t size, uint32_t node, uint64_t incarnation, uint64_t number,
                           uint16_t op, const struct span *arguments, uint32_t argument_count);

/* ---- a group ---- */

/* Nodes 1, 2, …, all down, with empty disks; driver_restart() starts one, by its `spec` as it is then. */
void driver_open(struct driver *driver, struct driver_memory memory, const struct protocol *protocol,
                 uint32_t member_count, uint32_t ablations, uint64_t seed);
/* Gives back what `memory.allocate` gave. */
void driver_close(struct driver *driver);

/* Makes `member_count` members, nodes 1, 2, …, and starts them for the first time. */
void driver_init(struct driver *driver, struct heap *heap, const struct protocol *protocol,
                 const struct driver_service *service, uint32_t member_count, uint32_t ablations, uint64_t seed);

/* The same with other times and bounds. */
void driver_init_tuned(struct driver *driver, struct heap *heap, const struct protocol *protocol,
                       const struct driver_service *service, uint32_t member_count, uint32_t ablations, uint64_t seed,
                       const struct tuning *tuning);

struct driver_member *driver_member(struct driver *driver, uint32_t node);

/* Unstored records, held messages, timers and inputs are gone. */
void driver_crash(struct driver *driver, uint32_t node);
/* Of a member that is down: nothing is left, checkpoint included. */
void driver_lose_disk(struct driver *driver, uint32_t node);
void driver_restart(struct driver *driver, uint32_t node, enum start_kind kind);

/* One event, at the driver's time, and what its effects ask for. Nothing happens to a member that is down. */
void driver_event(struct driver *driver, uint32_t node, struct event event);
/* The same; by hand its TURN follows, with as many more as the member asks for. */
void driver_step(struct driver *driver, uint32_t node, struct event event);

/* The record at that position, which is there. */
struct driver_record *driver_record(const struct driver_member *member, uint64_t position);
/* When the timer of that name in slot 0 runs out; EFFECT_DISARM: it is not armed. */
int64_t driver_timer_at(const struct driver_member *member, uint16_t name);
void driver_disarm(struct driver_member *member, uint16_t name);

/* Takes a message out of the network, or makes a second one. The test then posts, drops or receives it. */
struct driver_message driver_take(struct driver *driver, uint32_t place);
struct driver_message driver_copy(struct driver *driver, struct driver_message message);
void driver_post(struct driver *driver, struct driver_message message);
void driver_drop(struct driver *driver, struct driver_message message);
/* It arrives, unless it is lost, or the receiver is down, cut off or another incarnation. */
void driver_receive(struct driver *driver, struct driver_message message);
/* A message whose bytes stay the test's arrives; false when they do not decode. */
bool driver_hear(struct driver *driver, const struct driver_message *message);
void driver_drop_all(struct driver *driver);

/* ---- by turns ---- */

/* Hands in a bundle of one command with one argument. */
void driver_request(struct driver *driver, uint32_t node, uint64_t number, uint16_t op, struct span argument);
/* The same, of a client that is no member, at one member. */
void driver_client_request(struct driver *driver, uint32_t node, uint32_t client, uint64_t incarnation, uint64_t number,
                           uint16_t op, struct span argument);
/* Looks of a client at one member (contract/event.h); driver_member.looks counts those that are answered. */
void driver_look(struct driver *driver, uint32_t node, uint32_t client, uint64_t first_number, uint32_t count);
/* The service of `node` sends one command with one argument, in a bundle without a number, to the member `to`. */
void driver_call(struct driver *driver, uint32_t node, uint32_t to, uint16_t op, struct span argument);

/* Everything written becomes durable. */
void driver_sync(struct driver *driver, uint32_t node);
/* One turn of one member with at most `messages_max` messages, in the order sent. */
void driver_turn(struct driver *driver, uint32_t node, uint32_t messages_max);
/* Turns of all members until nothing moves, without advancing time. False when it does not end. */
bool driver_settle(struct driver *driver);
/* Lets time pass, settling at each timer. */
void driver_advance(struct driver *driver, int64_t duration_ns);
/* Random turns, with loss, duplication and reordering, while time passes. */
void driver_run_random(struct driver *driver, uint32_t turns);

/* The answer to a request, or NULL. */
const struct driver_answer *driver_answer(const struct driver *driver, uint32_t node, uint64_t number);

/* ---- by hand ---- */

/* The disk has finished everything up to `position`. */
void driver_stored(struct driver *driver, uint32_t node, uint64_t position);
/* The checkpoint that is being written is done, or the one to adopt has come. */
void driver_state(struct driver *driver, uint32_t node);
/* The timers that are due run out, in the order of their names. */
void driver_fire(struct driver *driver, uint32_t node);
/* Hands over what is in the network now; what that causes stays there. */
void driver_hop(struct driver *driver);
/* All messages arrive, and members with `auto_store` finish their writes and checkpoints, until nothing is left. */
void driver_pump(struct driver *driver);
/* Lets time pass by milliseconds, with timers and driver_pump() in each. */
void driver_run(struct driver *driver, int64_t duration_ms);

#endif
