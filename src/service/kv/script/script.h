/* Scripts and functions: what their files share. Every member runs every script that may write, on the machine of
 * script_machine.h; docs/using/scripts.md says what users may rely on. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_H

#include "service/directory/directory_borders.h"
#include "service/kv/call/kv_value.h"
#include "service/kv/script/script_hooks.h"
#include "service/kv/script/script_machine.h"
#include "service/kv/shard/key_common.h"
#include "service/users/user.h"
#include "service/kv/script/script_rows.h"

/* Stored with functions. */
enum script_flag {
    SCRIPT_NO_WRITES = 1 << 0,
    SCRIPT_ALLOW_OOM = 1 << 1,
    SCRIPT_FLAG_COUNT = 5,      /* that have names; the others mean nothing here */
    SCRIPT_UNDECLARED = 1 << 7, /* it has no line with #! */
};
extern const char *const script_flag_names[SCRIPT_FLAG_COUNT];

enum { SCRIPT_SHA_SIZE = 40, SCRIPT_NAME_SIZE_MAX = 255 };

#define SCRIPT_ERROR_DEBUGGER "ERR there is no debugger of scripts: they run on all members, and none may wait"
#define SCRIPT_ERROR_NOT_BUSY "NOTBUSY No scripts in execution right now."

struct script {
    struct script_job job; /* first */
    struct kv_call *call;  /* its `rest` are the keys and arguments */
    struct span name;      /* SHA-1, function or library */
    unsigned flags;
    uint32_t key_count;
    struct span borders;         /* in the command */
    struct span user, selectors; /* in the command; may be empty */
    struct span address;         /* of a gateway's client, in the command; may be empty */
    bool is_checked;             /* false: it may do everything */

    struct buffer fieldsets; /* of HIMPORT, in the arena */
    uint32_t db;
    bool resp3;
    bool runs;      /* it is executed, not just loaded */
    bool joins;     /* it is part of a transaction, which is undone with it */
    bool is_driven; /* it runs at a front (script_driven.h) */
    bool began, wrote;
    bool ignores_result;                  /* of the function that it calls now */
    bool has_key;                         /* it has named one of its own shard */
    bool follows;                         /* it was ended to run in the shard of its first key, */
    uint32_t followed_slot;               /* which has this slot */
    struct key_prefix followed_beginning; /* and begins so, unless it has a hash tag */
    struct key_common keys;               /* those that it has declared or used, unless it runs in a shard */
    uint32_t writes;                      /* a checksum of those commands */
    char error[48];                       /* how the last error of a command begins, until it is counted */
    uint64_t grown_bytes;                 /* of the data, since the last flush */
    uint64_t held_bytes;                  /* outside the arena until its end, beside kv.undo.bytes */
    uint64_t undo_bytes_before;           /* of the commands before it in a transaction */
    uint64_t moved_bytes;                 /* the part of kv.undo.bytes by which the data shrank */
};

static inline struct script *script_now(void)
{
    return (struct script *)script_job();
}

/* Of a string or a number; else empty. */
static inline struct span script_span(lua_State *lua, int index)
{
    size_t size = 0;
    const char *bytes = lua_tolstring(lua, index, &size);
    return span_of(bytes, size);
}

static inline struct span script_check_span(lua_State *lua, int index)
{
    size_t size = 0;
    const char *bytes = luaL_checklstring(lua, index, &size);
    return span_of(bytes, size);
}

static inline void script_push(lua_State *lua, struct span bytes)
{
    lua_pushlstring(lua, bytes.size > 0 ? (const char *)bytes.data : "", bytes.size);
}

/* Without its fraction; INT64_MIN when that does not fit. */
static inline int64_t script_integer(double number)
{
    return number >= -0x1p63 && number < 0x1p63 ? (int64_t)number : INT64_MIN;
}

/* --- script_run.c. What returns false has answered with an error. --- */

/* Takes the number of keys; `error` is the answer to what is no number. */
bool script_count_keys(struct script *script, const char *error);
/* Answers with that error, because the script or function is not stored. A new group defers the command instead, until
 * it has inherited those of `default`. */
void script_answer_missing(struct kv_call *call, const char *error);
/* Does the job, under the budgets of the settings. */
bool script_work(struct script *script);
/* What that does before the job, and after it. */
void script_set_budgets(struct script *script);
void script_answer_end(struct script *script, enum script_end end);
/* The same for one that runs commands: heeds its flags, and takes back what it did when it is over a budget. */
void script_run(struct script *script);
/* Ends the job unless it can hold so many bytes more. */
void script_need(const struct script *script, uint64_t bytes);

/* For `prepare`: pushes the source, less a line with #!, as a function. */
bool script_compile(lua_State *lua, struct span source, const char *name, const char *error_head);
/* For `act`: pushes the table of keys and that of arguments; calls a function with its arguments and answers. */
void script_push_arguments(lua_State *lua);
void script_invoke(lua_State *lua, int argument_count);

/* --- kv_script.c and kv_function.c --- */

/* These give the job its functions, and take the number of keys. False after an answered error. */
bool script_begin_eval(struct script *script);
bool script_begin_function(struct script *script);

/* --- script_driven.c --- */

/* An `act` that answers with the script's description. */
void script_describe(lua_State *lua);
/* Returns when the front has appended the command's answer to the call's. */
void script_relay(struct script *script, const struct command *command);

/* --- script_text.c --- */

void script_sha(struct span bytes, uint8_t out[SCRIPT_SHA_SIZE]);
/* Empty when it is too long for a name. */
struct span script_lower(struct span name, uint8_t out[SCRIPT_NAME_SIZE_MAX]);
bool script_is_name(struct span name);
/* True when the text begins with the prefix, which is then taken off. */
bool script_take_prefix(struct span *text, const char *prefix);
/* Takes what stands before the next of these separators, and all that follow it at once. */
struct span script_take_word(struct span *text, const char *separators);
struct span script_unquote(struct span word);
/* False when it has no end. */
bool script_first_line(struct span source, struct span *out);
/* 0: there is none of that name. */
unsigned script_flag_named(struct span name);

/* --- script_value.c: between RESP and Lua --- */

void script_push_reply(lua_State *lua, struct span reply, bool resp3);
/* Answers the call with the value on top of the stack. */
void script_answer(lua_State *lua);
/* The value on top becomes {field = value}. */
void script_wrap(lua_State *lua, const char *field);
/* Pushes a field of the value on top if that is a table and the field of this type. Asks no metatable. */
bool script_field(lua_State *lua, const char *field, int type);

/* --- script_convert.c --- */

/* Makes the value on top of the stack one that script_answer passes on whole. Returns NULL, or why it cannot. */
const char *script_convert(lua_State *lua);

/* --- script_command.c --- */

/* The command that the stack names, or NULL. */
const struct command_spec *script_command_named(lua_State *lua);
/* Executes the command that the stack holds and pushes its answer. False: that is an error. */
bool script_command(lua_State *lua);
/* May its user give the command that the stack holds? */
bool script_command_allowed(lua_State *lua, const struct command_spec *spec);

/* --- script_rights.c --- */

struct denial script_judge(const struct script *script, const struct command_spec *spec, const struct command *command);
/* NULL, or `error`, which says what is denied; that is told to the node that was asked. */
const char *script_denial(const struct script *script, const struct command_spec *spec, const struct command *command,
                          char error[USER_ERROR_SIZE]);

/* --- script_tally.c: for INFO at the node that was asked --- */

/* `spec` may be NULL; `error` is empty after success. */
void script_tally(struct script *script, const struct command_spec *spec, bool executed, struct span error);
/* Before the script's own command, and before each that it calls. */
void script_tally_keys(struct script *script, const struct command_spec *spec, const struct command *command);
/* When it has answered. */
void script_tally_end(struct script *script);
/* Around a command, for SLOWLOG: the second takes what the first has returned. */
int64_t script_time_begin(const struct script *script, uint16_t op);
void script_time_end(const struct script *script, const struct command *command, int64_t begun_ns);

/* --- script_price.c --- */

/* Steps for what a command may look through, beside its arguments and its answer. */
uint64_t script_command_steps(const struct script *script, const struct command_spec *spec,
                              const struct command *command);
/* The same, afterwards, for one that goes through a part of a value. */
uint64_t script_range_steps(const struct script *script, const struct command *command, struct span answer);

/* --- what scripts find. Each adds to the table on top of the stack. --- */

void script_open_api(lua_State *lua);
void script_open_common_api(lua_State *lua); /* the part that a library has while it loads */
void script_open_patterns(lua_State *lua);
void script_open_msgpack(lua_State *lua);
void script_open_struct(lua_State *lua);
/* Seals it, and makes reading what it lacks an error (script_globals.c). */
void script_make_strict(lua_State *lua);

/* --- script_library.c --- */

void script_library_open(lua_State *lua);
/* A `prepare`. Leaves a table: for each function's name in lower case, a table with these places. */
bool script_library_prepare(lua_State *lua, struct span source);
enum { REGISTERED_NAME = 1, REGISTERED_CALLBACK, REGISTERED_DESCRIPTION, REGISTERED_FLAGS };
/* From its first line. False after an answered error. */
bool script_library_name(struct kv_call *call, struct span source, struct span *out);

/* --- script_rows.c: own rows whose keys ascend --- */

bool script_row_get(struct kv *kv, const char *row, struct span key, struct span *value);
/* Adds what is not there. */
void script_row_add(struct kv *kv, const char *row, struct span key, struct span value);
bool script_source_find(struct kv *kv, struct span sha, struct span *source);
void script_keep_evaluated(struct kv *kv, struct span sha, struct span source);
/* False: it was not there. */

#endif
