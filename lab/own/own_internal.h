/* What the files of this folder share. */
#ifndef LOCKSTEP_LAB_OWN_OWN_INTERNAL_H
#define LOCKSTEP_LAB_OWN_OWN_INTERNAL_H

#include "base/random.h"
#include "contract/text.h"
#include "lab/exhibit/exhibit.h"
#include "lab/own/own.h"
#include "lockstep_protocol.h"
#include "lessons/lesson_log.h"

#define OWN_COUNT(list) (int)(sizeof((struct lockstep_protocol *)0)->list / sizeof(const char *))

enum {
    OWN_NAME_SIZE = 32,
    OWN_SENTENCE_SIZE = 240,
    OWN_NOTE_SIZE = 100,
    OWN_LABEL_SIZE = 512,
    OWN_CALLS_MAX = 200,    /* effects of one handler */
    OWN_QUEUE_MAX = 8,      /* requests that wait at a node */
    OWN_DECISIONS_MAX = 16, /* the latest ones, which a member still states */
    OWN_FENCE_SIZE = 64,    /* bytes behind the state that must stay zero */
    OWN_OP_FIRST = 0x100,   /* the op of request 0 */
};

/* ---- languages ---- */

enum own_entry { OWN_START, OWN_MESSAGE, OWN_TIMER, OWN_REQUEST, OWN_PRINT, OWN_CHECK, OWN_CHECK_END };
enum { OWN_ENTRY_COUNT = OWN_CHECK_END + 1 };
extern const char *const own_entry_names[OWN_ENTRY_COUNT]; /* "on_start" */

struct own;
struct own_call;
struct own_member;

struct own_language {
    int first_index; /* of an array */
    /* A member has been created, with a state of zeros. */
    void (*prepare)(struct own_member *member);
    /* How many bytes of that state count. All behind them are zero. */
    size_t (*state_size)(const struct own *own, const uint8_t *state);
    /* Runs the file's function, and blames it if it crashes. */
    void (*run)(struct own_call *call);
    /* From a function that the file's code has called: blames the calling line, unless `tag` is NULL because the call
     * has its sentence already, and goes back to run(). */
    void (*leave)(struct own_call *call, const char *tag, const char *deed);
};

/* These read the file, fill in `language`, `runtime`, `code`, `has` and `digest`, and call own_declare(). A build that
 * cannot run C files replaces own_c_load(), and leaves out the folder c/. */
bool own_c_load(struct own *own, const char *path);
bool own_lua_load(struct own *own, const char *path);

/* ---- a loaded file ---- */

struct own_message {
    int type; /* the file's number for it */
    char name[OWN_NAME_SIZE];
    char label[OWN_LABEL_SIZE];               /* in pictures */
    struct field fields[LOCKSTEP_FIELDS_MAX]; /* those that it carries, as one int64_t after the other */
    int places[LOCKSTEP_FIELDS_MAX];          /* of each among the fields of `struct message` */
};

struct own {
    struct protocol protocol; /* first, so that one leads to the other */
    struct exhibit exhibit;
    struct service service;
    const struct own_language *language;
    void *runtime;                        /* the language's */
    const struct lockstep_protocol *code; /* only a C file's has functions */
    bool has[OWN_ENTRY_COUNT];            /* the file defines that function */
    char name[OWN_NAME_SIZE], *path;
    uint64_t digest;
    char why[OWN_WHY_SIZE]; /* not empty: it could not be loaded */
    struct own *next;

    char field_names[LOCKSTEP_FIELDS_MAX][OWN_NAME_SIZE + 16];
    int field_count;
    struct own_message messages[OWN_COUNT(messages)];
    struct message_type message_types[OWN_COUNT(messages)];
    struct picture_label labels[OWN_COUNT(messages) + 1];
    struct exhibit_picture picture;
    char request_names[OWN_COUNT(requests)][OWN_NAME_SIZE];
    struct service_command commands[OWN_COUNT(requests) + 1];
    uint32_t command_count;
    struct timer_kind timers[OWN_COUNT(timers) + 1];
    const char *rules[OWN_COUNT(rules) + 1];
    uint32_t rule_bits[OWN_COUNT(rules)]; /* by the file's number; 0: there is no such rule */
};

/* The one whose members run; only one does at a time. It need not be the last that was loaded, because a scenario loads
 * the file of its next run before the present run ends. */
void own_set_running(const struct own *own);
const struct own *own_current(void);

/* Writes "PATH: sentence" and returns false. */
bool own_refuse(char *why, const char *path, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Mixes the bytes of the file into the digest. */
void own_mix_file(const char *path, uint64_t *digest);
/* Fills in the tables from `own->code` and the text of LOCKSTEP_MESSAGE, which may be NULL. */
bool own_declare(struct own *own, const char *fields, const char *path);
/* These two fill in the rest of `own->protocol`, and `own->exhibit` but for its faults. */
void own_member_fill(struct protocol *protocol);
void own_exhibit_fill(struct own *own);

/* ---- a member ---- */

#define OWN_STORED_FIELDS(FIELD, S) FIELD(S, BYTES, data)
MESSAGE_STRUCT(own_stored, OWN_STORED_FIELDS)

struct own_request {
    uint64_t number; /* the node's */
    int type, value;
};

struct own_decision {
    int about, value;
    uint64_t after; /* the position that must be stored before it counts; 0: it counts */
};

struct own_member {
    const struct own *own;
    const struct group_spec *spec;
    struct random random;
    bool started;
    char broken[OWN_SENTENCE_SIZE]; /* not empty: what it violated, with the tag. Its code then runs no more */

    struct own_request queue[OWN_QUEUE_MAX];
    uint32_t queue_count;
    bool serving; /* the first of the queue has been handed over */
    uint64_t highest_number;

    struct own_decision decisions[OWN_DECISIONS_MAX];
    uint32_t decision_count;

    int64_t burst_ns; /* since when `burst` counts what it sends */
    uint32_t burst;

    uint64_t written, stored; /* positions in the log */
    struct lesson_log log;
    size_t stable_size; /* 0: nothing is stored */
    uint8_t stable[LOCKSTEP_STABLE_MAX];
    _Alignas(16) uint8_t state[]; /* the file's, and the fence */
};

/* Writes `stable` as a record. */
void own_member_store(struct own_member *self, struct effects *out);
void own_member_note_decision(const struct own_decision *decision, struct effects *out);
/* "PROPOSE 3" */
void own_request_print(const struct own *own, const struct own_request *request, char *out, size_t size);

/* ---- calls of the file's code ---- */

struct own_call {
    const struct own *own;
    enum own_entry entry;
    uint32_t node_count;
    const char *subject; /* the name of the message, timer or request; may be NULL */
    int number, value;   /* the arguments: a sender, a timer, or a request with its value */
    const void *input;   /* a `struct message`, the state to print, or the states to check */

    uint32_t node;             /* 0 in checks */
    struct own_member *member; /* these three only in handlers */
    struct effects *out;
    int64_t now_ns;
    struct text *text; /* only in `print` */

    uint32_t effects_before, decided;
    char broken[OWN_SENTENCE_SIZE];
};

/* Calls the file's function, if it has that one. False: `broken` has a sentence, with its tag. */
bool own_call(struct own_call *call);
/* Fills in `broken` with the tag, the place, the function that runs, and what it did. The place is "FILE:LINE", or
 * empty if it is unknown. */
void own_blame(struct own_call *call, const char *tag, const char *place, const char *deed);
/* The call under way, or NULL. */
struct own_call *own_calling(void);
/* Ends it with a violation. The sentence was made from that format, whose first word may be its tag. */
_Noreturn void own_violate(const char *format, const char *sentence);

#endif
