/* What the files of this folder share. */
#ifndef LOCKSTEP_LAB_OWN_OWN_INTERNAL_H
#define LOCKSTEP_LAB_OWN_OWN_INTERNAL_H

#include <stdarg.h>

#include "base/buffer.h"
#include "base/map.h"
#include "base/random.h"
#include "contract/text.h"
#include "lab/exhibit/exhibit.h"
#include "lab/own/own.h"
#include "lab/world/workload/own.h"
#include "lockstep_protocol.h"

#define OWN_COUNT(list) (int)(sizeof((struct lockstep_protocol *)0)->list / sizeof(const char *))

enum {
    OWN_NAME_SIZE = 32,
    OWN_SENTENCE_SIZE = 240,
    OWN_NOTE_SIZE = 100,
    OWN_LABEL_SIZE = 512,
    OWN_CALLS_MAX = 4000,     /* effects of one handler */
    OWN_DECISIONS_NOTED = 64, /* of one step; the others are only counted in the trace */
    OWN_REQUESTS_MAX = 256,   /* that a node serves at once; a simulated node hands in no more together */
    OWN_REQUEST_SIZE = 256,   /* of a request's words */
    OWN_SMALL_STABLE = 1024,  /* bytes of storage that are simply written whole */
    OWN_OP_FIRST = 0x100,     /* the op of request 0 */
};

/* ---- languages ---- */

enum own_entry { OWN_START, OWN_MESSAGE, OWN_TIMER, OWN_REQUEST, OWN_PRINT, OWN_CHECK, OWN_CHECK_END };
enum { OWN_ENTRY_COUNT = OWN_CHECK_END + 1 };
extern const char *const own_entry_names[OWN_ENTRY_COUNT]; /* "on_start" */

struct own;
struct own_call;
struct own_node;

struct own_language {
    int first_index; /* of an array */
    /* Drops what it keeps for the node outside `state`. May be NULL. */
    void (*release)(struct own_node *node);
    /* Gives the call's nodes the states that they want, runs the file's function, and blames it if it crashes. After a
     * handler in an exploration, it leaves the new state in `packed`. */
    void (*run)(struct own_call *call);
    /* From a function that the file's code has called: blames the calling line, unless `tag` is NULL because the call
     * has its sentence already, and goes back to run(). */
    void (*leave)(struct own_call *call, const char *tag, const char *deed);
};

/* These read the file, fill in `language`, `runtime`, `code`, `has`, `digest` and the messages, and call
 * own_declare(). A build that cannot run C files replaces own_c_load(), and leaves out the folder c/. */
bool own_c_load(struct own *own, const char *path);
bool own_lua_load(struct own *own, const char *path);

/* ---- a loaded file ---- */

enum own_kind { OWN_NUMBER, OWN_BOOLEAN, OWN_STRING, OWN_LIST /* in C */, OWN_ANY /* in Lua */ };

/* A field of a message, as the file declares it. */
struct own_field {
    char name[OWN_NAME_SIZE];
    enum own_kind kind;
    int length;    /* of an array of numbers or booleans; 0: it is none */
    int first;     /* the place of its first number in the body */
    size_t offset; /* in C's `struct message` */
};

static inline bool own_is_bulky(const struct own_field *field)
{
    return field->kind >= OWN_STRING;
}

/* Its body has an int64_t for each number, and one for each bulky field. Then come those fields' values. */
struct own_message {
    int type; /* the file's number for it */
    char name[OWN_NAME_SIZE];
    char label[OWN_LABEL_SIZE]; /* in pictures */
    struct own_field fields[LOCKSTEP_FIELDS_MAX];
    int field_count, number_count;
    bool bulky;
    struct field layout[LOCKSTEP_FIELDS_MAX];
    char layout_names[LOCKSTEP_FIELDS_MAX][OWN_NAME_SIZE + 16];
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

    struct span first_state; /* packed */
    struct own_message messages[OWN_COUNT(messages)];
    struct message_type message_types[OWN_COUNT(messages)];
    struct picture_label labels[OWN_COUNT(messages) + 1];
    struct exhibit_picture picture;
    char request_names[OWN_COUNT(requests)][OWN_NAME_SIZE];
    struct own_commands commands;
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
/* Takes the next name off the text. False at its end, and for a word that is too long or is no name. */
bool own_next_word(const char **text, char word[OWN_NAME_SIZE]);
bool own_is_over(const char *text);
/* Begins the next message, which has that number in the file. Takes its name off the text. */
struct own_message *own_declare_message(struct own *own, int number, const char **text);
/* Adds a field to the latest message. False: `own->why` says why it does not fit. */
bool own_declare_field(struct own *own, struct own_field field, const char *path);
/* Fills in the other tables from `own->code`. */
bool own_declare(struct own *own, const char *path);
/* These two fill in the rest of `own->protocol`, and `own->exhibit` but for its faults. */
void own_member_fill(struct protocol *protocol);
void own_exhibit_fill(struct own *own);

/* ---- a node's memory ---- */

/* Stands for no bytes on the shelf. */
#define OWN_NOTHING UINT32_MAX

struct own_decision {
    int about;
    uint64_t value; /* an int's 32 bits, or OWN_SHELVED and the id of a packed value */
    uint64_t after; /* the position that must be stored before it counts */
};
#define OWN_SHELVED (UINT64_C(1) << 32)

/* Of one life, in the order in which they were made. */
struct own_decisions {
    struct map places; /* by `about` */
    struct own_decision *list;
    uint32_t count, capacity;
    uint32_t counted; /* so many no longer wait for the disk, */
    uint32_t before;  /* and so many did not before this step */
};

/* What may be large of a member. In a run it belongs to the member, and changes in place. The explorer copies and
 * compares members, so there a member has only ids of the shelf, and this is where its handlers work. */
struct own_node {
    const struct own *own;
    const struct group_spec *spec;
    uint32_t index; /* for own_node_at() */
    bool explored;
    struct buffer state;   /* the language's */
    uint32_t holds, wants; /* ids of packed states; OWN_NOTHING: the one that a handler has left */
    struct buffer packed;  /* for whatever a handler packs */
    struct buffer stable;
    uint32_t stable_holds; /* in an exploration, the id of that */
    struct own_decisions decisions;
    void **lent; /* blocks of own_lend() */
    uint32_t lent_count, lent_capacity;
};

/* For all of this. */
struct heap *own_heap(void);
/* A run begins, so no node, id or request of an earlier run or exploration counts any more. */
void own_nodes_clear(void);
/* The empty memory for a new member. */
struct own_node *own_node_begin(const struct own *own, const struct group_spec *spec);
struct own_node *own_node_at(uint32_t index);
/* A number that no request of the run has had. */
int own_fresh_id(void);

/* Memory that lasts until own_take_back(), which the node's next step calls. */
void *own_lend(struct own_node *node, size_t size);
struct span own_lend_copy(struct own_node *node, struct span bytes);
void own_take_back(struct own_node *node);

/* The shelf keeps each different string of bytes once, under an id. They may move when the next one is shelved. */
uint32_t own_shelve(struct span bytes);
struct span own_shelved(uint32_t id);

/* Ends the call under way with a violation, since own_heap() is full. */
_Noreturn void own_lack_room(void);

static inline void own_need_room(bool has_room)
{
    if (!has_room)
        own_lack_room();
}

/* ---- a member ---- */

struct own_request {
    uint64_t number; /* the node's */
    int id, type;
    char words[OWN_REQUEST_SIZE]; /* "PROPOSE 3" */
};

struct own_stable {
    uint32_t shelved;   /* in an exploration, the id of what is stored */
    uint32_t sequence;  /* of the last record; 0: that holds all */
    uint64_t logged;    /* bytes of the records behind the last that holds all */
    uint64_t whole;     /* the position of that one */
    uint64_t keep_from; /* the record before which the log is being cut; 0: none */
    bool checkpointing;
};

/* In an exploration a node's clock moves only to the time of a timer that runs out. */
struct own_clock {
    int64_t now_ms, due_ms[OWN_COUNT(timers)];
    int64_t read; /* until it is, all of this stays zero, so that states do not differ by it */
};

struct own_member {
    const struct own *own;
    const struct group_spec *spec;
    struct heap *heap;
    struct own_node *node;
    struct random random;
    bool started;
    uint64_t incarnation;
    char broken[OWN_SENTENCE_SIZE]; /* not empty: what it violated, with the tag. Its code then runs no more */
    uint32_t version;               /* of the state: its id in an exploration, and else a count of handlers */

    struct own_request *queue;
    uint32_t queue_count, queue_capacity;
    uint32_t handed; /* so many of the queue have been given to on_request */
    uint64_t highest_number;

    struct own_decisions *decisions;

    int64_t zero_ns; /* when its clock showed 0 */
    struct own_clock clock;

    int64_t burst_ns; /* since when these two count what it sends and stores */
    uint32_t burst;
    size_t burst_bytes;

    uint64_t written, stored; /* positions in the log */
    struct own_stable stable;
};

/* The position for which whatever the member lets others know now must wait, or 0. */
static inline uint64_t own_after(const struct own_member *self)
{
    return self->written > self->stored ? self->written : 0;
}

/* Runs a handler. The call has its entry and its arguments. */
void own_handle(struct own_member *self, struct own_call *call, const struct event *event, struct effects *out);

/* ---- messages ---- */

/* A message between a language and its body. */
struct own_letter {
    const struct own_message *message;
    int64_t numbers[LOCKSTEP_FIELDS_MAX];    /* own_send() adds those of the bulky fields */
    struct span values[LOCKSTEP_FIELDS_MAX]; /* packed, at the places of the bulky fields */
};

void own_send(int to, const struct own_letter *letter);
void own_receive(struct own_member *self, const struct event *event, struct effects *out);
/* Fills in `own->picture`. */
void own_label_messages(struct own *own);

/* ---- requests ---- */

size_t own_queue_heap_size(void);
/* Takes the requests of an EVENT_REQUEST, and hands the next one over if it is its turn. */
void own_serve(struct own_member *self, const struct event *event, struct effects *out);
bool own_may_serve(const struct own_member *self);
/* The id of the request that the node whose handler runs is serving, or 0. */
int own_served(const char *function);
/* The answer is a text, or nil if that has no data. */
void own_answer_text(int request, struct span text);
void own_answer_number(int request, int64_t number);

/* ---- decisions ---- */

void own_decide_packed(int about, struct span value);
/* Counts those whose records have been stored. */
void own_decisions_count(struct own_member *self, struct effects *out);
/* At the end of a step. */
void own_decisions_sum_up(const struct own_member *self, struct effects *out);
void own_decision_print(uint64_t value, struct text *out);

/* ---- stable storage ---- */

extern const struct message_table own_records;

/* Appends to `patch` what makes `old` into `data`, both of which lie at `offset`. Behind `old` are zeros. */
void own_patch_make(struct buffer *patch, size_t offset, struct span old, struct span data);
/* With `erase`, it writes zeros in place of the patch's bytes. */
void own_patch_apply(uint8_t *bytes, struct span patch, bool erase);

/* What the node whose handler runs has stored. It is valid until the next write. */
struct span own_stable_read(const char *function);
/* Gives the storage that size, and writes `data` at `offset`. */
void own_stable_write(size_t size, size_t offset, struct span data);
void own_stable_restore(struct own_member *self, const struct event_restore *restore);
/* Takes every event, and cuts the log when the node asks for that. */
void own_stable_step(struct own_member *self, const struct event *event, struct effects *out);

/* ---- calls of the file's code ---- */

struct own_call {
    const struct own *own;
    enum own_entry entry;
    uint32_t node_count;
    const char *subject;             /* the name of the message or timer, or the request's words; may be NULL */
    int number;                      /* a sender, a timer, or a kind of request */
    const struct own_letter *letter; /* in on_message */
    int request;                     /* in on_request: its id, and its arguments with their OWN_FORM_ */
    const char *arguments[OWN_ARGUMENTS_MAX], *forms;

    struct own_node *nodes[LOCKSTEP_NODES_MAX + 1]; /* by number: those whose states it gets */
    uint32_t node;                                  /* 0 in checks */
    struct own_member *member;                      /* these three only in handlers */
    struct effects *out;
    int64_t now_ns;
    struct text *text; /* only in `print` */

    uint32_t effects_before;
    char broken[OWN_SENTENCE_SIZE];
};

/* Calls the file's function, if it has that one. False: `broken` has a sentence, with its tag. */
bool own_call(struct own_call *call);
/* Fills in `broken` with the tag, the place, the function that runs, and what it did. The place is "FILE:LINE", or
 * empty if it is unknown. */
void own_blame(struct own_call *call, const char *tag, const char *place, const char *deed);
/* The call under way, or NULL. */
struct own_call *own_calling(void);
/* Ends it with MISUSE. The words say what the file's code did: "sent PING to nobody". */
_Noreturn void own_misuse(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* The member whose handler runs, which has room for one more effect. */
struct own_member *own_acting(const char *function);
/* Counts what it sends or stores. */
void own_count_burst(struct own_member *self, uint32_t messages, size_t bytes);
/* The formatted text, which is lent to that member. */
struct span own_format(struct own_member *self, const char *format, va_list arguments);
/* Writes a note, in one line. */
void own_note(struct effects *out, const char *words);
/* Ends the call with a violation. The sentence was made from that format, whose first word may be its tag. */
_Noreturn void own_violate(const char *format, const char *sentence);

#endif
