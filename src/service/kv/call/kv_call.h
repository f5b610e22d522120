/* What the function of a command sees: its arguments, its keys, its answer. */
#ifndef LOCKSTEP_SERVICE_KV_CALL_H
#define LOCKSTEP_SERVICE_KV_CALL_H

#include "base/number.h"
#include "contract/level.h"
#include "contract/reply.h"
#include "service/commands.h"
#include "service/kv/call/kv_notice.h"
#include "service/kv/kv_state.h"

struct kv_call {
    struct kv *kv;
    struct buffer *reply;
    bool read;       /* executed by this member alone, outside the order: it must change nothing */
    bool nested;     /* inside a transaction or a script */
    bool admitted;   /* delivery.admitted */
    bool typed;      /* the group has agreed on LEVEL_TYPES; else every answer must be that of the first release */
    bool operated;   /* and on LEVEL_OPERATED */
    bool topical;    /* and on LEVEL_TOPICS */
    bool transacts;  /* and on LEVEL_TRANSACTIONS */
    bool bounded;    /* and on LEVEL_BOUNDS: the command is metered (kv_meter.h) */
    int64_t time_ms; /* for printing a time to live; at least now_ms */
    uint64_t random;
    const struct shard_scope *scope; /* of a command for all shards (shard/kv_scope.h); NULL: all the keys */
    /* Positions in the answer (kv_answer.h): */
    size_t reply_max; /* an answer that goes beyond this is dropped, on every member */
    size_t built_max; /* this member only counts what goes beyond this */
    size_t room_end;  /* a command whose answer goes beyond this takes nothing; SIZE_MAX: it names no room */

    /* kv_execute makes these of the command: */
    const struct command *command;
    const struct command_spec *spec;
    struct span rest; /* arguments not yet taken */
    uint32_t argc;    /* arguments in all, without the name or a subcommand's */
    uint32_t db;
    bool resp3;         /* only where the answer's shape depends on it: the front translates types */
    uint64_t bytes_max; /* that this command may fill the store up to */
    size_t reply_begin; /* the position where its answer begins */
};

/* True when the group has agreed on LEVEL_REDIS_8. Below it, a command must treat a new option exactly as older builds
 * do, down to the text of the error, because a script can store that text. */
static inline bool kv_has_redis_8(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_REDIS_8;
}

/* The same of LEVEL_REDIS_8_10. */
static inline bool kv_has_redis_8_10(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_REDIS_8_10;
}

static inline bool kv_call_is_hurried(const struct kv_call *call)
{
    return (call->command->flags & KV_FLAG_HURRIED) != 0 && (call->spec->flags & CMD_BLOCKING) != 0 && !call->nested &&
           (call->kv->level == 0 || call->kv->level >= LEVEL_HURRIED);
}

#define KV_ERROR_SYNTAX "ERR syntax error"
#define KV_ERROR_INTEGER "ERR value is not an integer or out of range"
#define KV_ERROR_FLOAT "ERR value is not a valid float"
#define KV_ERROR_OVERFLOW "ERR increment or decrement would overflow"
#define KV_ERROR_OFFSET "ERR offset is out of range"
#define KV_ERROR_POSITIVE "ERR value is out of range, must be positive"
#define KV_ERROR_NO_KEY "ERR no such key"
#define KV_ERROR_CURSOR "ERR invalid cursor"
#define KV_ERROR_TYPE "WRONGTYPE Operation against a key holding the wrong kind of value"

/* Executes a command and appends its answer. The first fields of `call` are set (kv.c). */
void kv_execute(struct kv_call *call, const struct command *command);

/* The same for a command that is no part of another (kv_delivered.c). Afterwards it has its answer, or it is hindered
 * (tx/tx_state.h) and has none. */
void kv_execute_delivered(struct kv_call *call, const struct command *command);

/* A call in which the service acts by itself, under no limit; who wants answers sets `reply`. */
struct kv_call kv_call_own(struct kv *kv, uint32_t db);

/* --- arguments. What returns false has answered with an error. --- */

/* The next argument; empty when there is none. `rest` may be kept and put back, to read again. */
struct span kv_call_next(struct kv_call *call);
static inline bool kv_call_more(const struct kv_call *call)
{
    return call->rest.size > 0;
}

/* Counts those not yet taken. */
uint32_t kv_call_left(const struct kv_call *call);
/* True when an argument is this word, in any case. */
bool kv_argument_is(struct span argument, const char *word);

/* Which of the words it is; `count` for none. */
unsigned kv_argument_place(struct span argument, const char *const *words, unsigned count);
/* True when it is digits alone, of a number that fits; answers nothing. */
bool kv_argument_digits(struct span text, uint64_t *out);
bool kv_call_integer(struct kv_call *call, struct span text, int64_t *out);
/* `error`, unless NULL, is the answer to whatever is wrong. */
bool kv_call_between(struct kv_call *call, struct span text, int64_t min, int64_t max, const char *error, int64_t *out);
bool kv_call_double(struct kv_call *call, struct span text, double *out);

/* A number below `bound`, which is not 0; in an update the same on all members. */
uint64_t kv_call_random(struct kv_call *call, uint64_t bound);

enum { KV_ROOM_MIN = 128 << 10 }; /* of the heap, beside what a command asks for */

/* There is room for a few times the size of every command. One that makes more out of what is stored asks first, for
 * the bytes that it needs beside the items that it has inserted so far. */
bool kv_call_room(struct kv_call *call, uint64_t bytes);
/* The same for a block that the command frees again. */
bool kv_call_scratch(struct kv_call *call, uint64_t bytes);
/* What the store may hold, whatever the nodes have granted. */
static inline uint64_t kv_call_data_max(const struct kv_call *call)
{
    return call->admitted ? call->kv->admitted_max : call->kv->bytes_max;
}

/* May the data grow by so much? False: the answer is KV_ERROR_MEMORY, which the caller gives. */
bool kv_call_may_grow(const struct kv_call *call, uint64_t bytes);

/* --- keys --- */

/* What lies between commands and the store in a step of a transaction, which gives them private copies of their keys
 * (tx/tx_workspace.c). Commands do not know of it. */
struct kv_overlay {
    store_finder *find;
    /* Before each command. False after an answered error. */
    bool (*admits)(struct kv_call *call);
    /* A command has failed with that error, whose text outlasts the step. */
    void (*failed)(const struct kv_call *call, const char *error);
    /* In the place of kv_notice_command. */
    void (*tell)(struct kv *kv, struct span command, bool scripted);
};

/* A key of a command, in any database. */
static inline struct spot kv_find(struct kv *kv, uint32_t db, struct span key)
{
    kv_work(kv, KV_STEPS_A_KEY + key.size / 8);
    return kv->overlay != NULL ? kv->overlay->find(kv, db, key) : kv_store_find(kv, db, key);
}

static inline struct spot kv_call_find(const struct kv_call *call, struct span key)
{
    if ((call->kv->telling.wanted & WANTS_KEYS) != 0)
        kv_notice_found(call->kv, kv_store_find(call->kv, call->db, key));
    return kv_find(call->kv, call->db, key);
}

/* Finds the key that is the next argument, for a client that wants to know its value: that is a hit or a miss. */
struct spot kv_call_look(struct kv_call *call);
/* The same for a key that was found already. */
void kv_call_looked(struct kv_call *call, const struct spot *spot);

/* True when the key is absent or of that type; else WRONGTYPE is the whole answer. */
bool kv_call_holds(struct kv_call *call, const struct spot *spot, enum kv_type type);

/* As TYPE says it. */
const char *kv_type_name(enum kv_type type);

/* kv_store_set and kv_store_resize, within the limits of the command. */
static inline const char *kv_call_put(struct kv_call *call, struct spot *spot, struct span value, int64_t deadline_ms)
{
    return kv_store_set(call->kv, spot, value, deadline_ms, call->bytes_max);
}
const char *kv_call_patch(struct kv_call *call, struct spot *spot, uint64_t value_size, uint64_t offset, uint64_t size);

/* Deletes a key and notifies "del", if it exists. False after an answered error. */
bool kv_call_delete(struct kv_call *call, struct spot *spot);

/* --- answers. They ignore a full reply heap, since the command has taken effect by then. --- */

void kv_call_ok(struct kv_call *call);
void kv_call_error(struct kv_call *call, const char *text);
void kv_call_value(struct kv_call *call, const struct entry *entry); /* a string; null for NULL */
void kv_call_count(struct kv_call *call, int64_t value);
void kv_call_bulk(struct kv_call *call, struct span bytes);
void kv_call_array(struct kv_call *call, uint64_t count);
void kv_call_null(struct kv_call *call);
void kv_call_null_array(struct kv_call *call); /* RESP2 has two nulls */

/* True when there is an error: it becomes the whole answer, in place of what was answered already. */
bool kv_call_failed(struct kv_call *call, const char *error);

/* Errors of head, at most 128 bytes of a word or else the command's name, tail. */
void kv_call_error_with(struct kv_call *call, const char *head, struct span word, const char *tail);
void kv_call_error_named(struct kv_call *call, const char *head, const char *tail);
void kv_call_error_arity(struct kv_call *call);

/* Puts the head of an array of `count` values before what was answered since position `begin`. */
void kv_call_array_insert(struct kv_call *call, size_t begin, uint64_t count);

/* --- one function for each command of the service --- */

#define KV_DECLARE_UPDATE(name) void kv_##name(struct kv_call *call);
#define KV_DECLARE_READ(name) void kv_##name(struct kv_call *call);
#define KV_DECLARE_FRONT(name)
#define COMMAND(id, name, op, kind, ...) KV_DECLARE_##kind(name)
#define SUBCOMMAND(...)
#define DOTTED(...)
#define SERVED(id, name, upper, lower, op, kind, ...) KV_DECLARE_##kind(name)
#define NESTED(container, id, parent, name, op, kind, ...) KV_DECLARE_##kind(parent##_##name)
#define INTERNAL(id, name, op, kind, arity) KV_DECLARE_##kind(name)
#include "service/commands.def"
#undef COMMAND
#undef SUBCOMMAND
#undef DOTTED
void kv_exec(struct kv_call *call);
void kv_watch(struct kv_call *call);

#endif
