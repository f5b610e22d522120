/* What the lessons on naming and on architecture share. A *clerk* is a member that serves its clients' commands one at
 * a time, and keeps a small block of state on its disk.
 *
 * A lesson changes that block as it likes. After each step in which it did, the member stores the whole block as one
 * record, so the node can cut the log before it. No message and no answer leaves before that record is durable. A
 * command is tried again until it is answered or has had CLERK_ATTEMPTS_MAX attempts. A member that has lost its disk
 * takes no part any more.
 *
 * Members are named by their places, from 0, and for people from 1. A set of them has a bit for each place. */
#ifndef LOCKSTEP_PROTOCOL_CLERK_CLERK_H
#define LOCKSTEP_PROTOCOL_CLERK_CLERK_H

#include "base/buffer.h"
#include "contract/protocol.h"
#include "contract/text.h"
#include "lessons/lesson_log.h"

enum {
    CLERK_MEMBERS_MAX = 16,
    CLERK_TEXT_SIZE = 64, /* of an argument, with its terminator */
    CLERK_WORDS_MAX = 3,
    CLERK_QUEUE_MAX = 16,    /* commands that wait at a member */
    CLERK_ATTEMPTS_MAX = 10, /* two heartbeat intervals apart */
    CLERK_LETTERS_MAX = 128, /* messages of one step */
    CLERK_BODY_SIZE_MAX = 56,
};

/* Words that were not given are empty, and the bytes after a terminator are zero. */
struct clerk_command {
    uint64_t number; /* the node's */
    uint64_t op;
    char words[CLERK_WORDS_MAX][CLERK_TEXT_SIZE];
};

struct clerk_letter {
    uint32_t to;
    uint16_t type;
    _Alignas(8) uint8_t body[CLERK_BODY_SIZE_MAX];
};

/* The first field of a lesson's state. */
struct clerk {
    const struct clerk_lesson *lesson;
    const struct group_spec *spec;
    uint32_t place, count;
    struct effects *out; /* during a step */
    int64_t now_ns;
    uint8_t *shadow;          /* the block as it was stored last */
    uint64_t written, stored; /* positions in the log */
    struct lesson_log log;
    uint64_t lives, tickets;
    bool lost, disk_full, ticking;

    struct clerk_command queue[CLERK_QUEUE_MAX];
    uint32_t queue_first, queue_count;
    uint64_t highest_number;
    struct clerk_command command; /* that is served, or was served last */
    uint64_t ticket;              /* names it */
    int64_t begun_ns;
    uint32_t attempt; /* from 0 */
    bool serving;
    bool exposed; /* it may have taken effect */

    enum reply_kind reply;
    struct buffer answer; /* empty unless the command has ended in this step */
    struct clerk_letter letters[CLERK_LETTERS_MAX];
    uint32_t letter_count;
};

/* What one lesson adds. */
struct clerk_lesson {
    size_t size;                 /* of its state */
    size_t kept_at, kept_size;   /* the block in it that is stored, which has no padding and no pointers */
    size_t plain_at, plain_size; /* the same of a block that is not stored, but that it decides by; may be empty */
    uint32_t op_first, ops;      /* that it takes, a bit for each from the first on */
    const char *usage;           /* the error for any other command */
    /* Fills in the block of a new member. NULL: it is all zeros. */
    void (*found)(struct clerk *self);
    /* Works on the command after each event, until it has ended. `due`: an attempt begins. */
    void (*serve)(struct clerk *self, bool due);
    void (*hear)(struct clerk *self, uint32_t from, uint16_t type, const void *body);
    /* Does what is left after each event, and returns whether it needs a tick. A start counts as one. May be NULL. */
    bool (*advance)(struct clerk *self, bool tick);
    /* The time of a clerk_work() is over. May be NULL. */
    void (*worked)(struct clerk *self, uint32_t place);
    /* Writes what it decides by, apart from the two blocks. May be NULL. */
    void (*canonical)(const struct clerk *self, struct canon *out);
};

static inline bool clerk_lack(const struct clerk *self, unsigned rule)
{
    return (self->spec->ablations / ABLATION_PROTOCOL_FIRST >> rule & 1) != 0;
}

/* A number that rises over all lives of the member, and is never 0. */
static inline uint64_t clerk_ticket(struct clerk *self)
{
    return self->lives << 32 | ++self->tickets;
}

/* NULL if the heap has no room or the group is too large. */
struct clerk *clerk_create(struct heap *heap, const struct group_spec *spec, const struct clerk_lesson *lesson);
/* The body is copied, but not its bulk. The set may hold the member itself. */
void clerk_send(struct clerk *self, uint32_t members, uint16_t type, const void *body);
/* Has the lesson's `worked` called after that time. Its protocol declares clerk_working_timers. */
void clerk_work(struct clerk *self, uint32_t place, int64_t duration_ms);
/* Reads a member's number. If the word is none, it refuses the command and returns false. */
bool clerk_read_member(struct clerk *self, const char *word, uint32_t *place);

/* Each of these ends the command. A NULL text is answered with nil. */
void clerk_answer_ok(struct clerk *self);
void clerk_answer_member(struct clerk *self, uint32_t place);
void clerk_answer_number(struct clerk *self, int64_t number);
void clerk_answer_text(struct clerk *self, const char *text);
void clerk_refuse(struct clerk *self, const char *error);

extern const struct message_type clerk_record_types[1];
extern const struct timer_kind clerk_timers[], clerk_working_timers[];
size_t clerk_heap_size(const struct group_spec *spec);
uint32_t clerk_effects_max(const struct group_spec *spec);
size_t clerk_scratch_max(const struct group_spec *spec);
void clerk_step(void *state, const struct event *event, struct effects *out);
void clerk_status(const void *state, struct member_status *out);
void clerk_canonical(const void *state, struct canon *out);

/* The fields of `struct protocol` that all lessons have in common. */
#define CLERK_PROTOCOL(message_types)                                                                                  \
    .members_max = CLERK_MEMBERS_MAX, .maturity = MATURITY_LAB,                                                        \
    .messages = {(message_types), sizeof(message_types) / sizeof(message_types)[0]},                                   \
    .records = {clerk_record_types, 1}, .heap_size = clerk_heap_size, .effects_max = clerk_effects_max,                \
    .scratch_max = clerk_scratch_max, .step = clerk_step, .status = clerk_status, .canonical = clerk_canonical

#endif
