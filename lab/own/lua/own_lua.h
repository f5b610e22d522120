/* Protocols in Lua, in the sandbox of scenarios (lab/scenario/scenario_lua.h).
 *
 * One Lua state serves all nodes and all runs of a file, so nothing in it but the nodes' states may change once the
 * file is loaded. In a run, those stay alive as tables. An exploration packs a state after each handler. Equal tables
 * give equal bytes, so the explorer can compare states.
 *
 *   own_lua.c          loads a file and calls its functions
 *   own_lua_declare.c  reads the table that the file returns
 *   own_lua_calls.c    the table `lockstep`
 *   own_lua_library.c  what protocols have beyond the library of scenarios
 *   own_lua_state.c    a node's tables, and what a call writes to them
 *   own_lua_store.c    its stable storage
 *   own_lua_pack.c     values as bytes
 *   own_lua_freeze.c   keeps everything but the state constant */
#ifndef LOCKSTEP_LAB_OWN_LUA_OWN_LUA_H
#define LOCKSTEP_LAB_OWN_LUA_OWN_LUA_H

#include <lauxlib.h>

#include "lab/own/own_internal.h"
#include "lab/scenario/scenario_lua.h"

enum {
    OWN_LUA_STEPS_MAX = 20000000, /* instructions of one call */
    OWN_LUA_CONTENTS = 1,         /* the key in the metatable of a read-only or watched table */
};

/* In the `state` of a node. The ints are references in the registry, or LUA_NOREF. */
struct own_lua_node {
    int state;
    int numbers, changes; /* of its journal, while it may go on: by table, and a list of tables with keys */
    lua_Integer number_count, change_count;
    size_t first_size; /* of the journal's first entry */
};

static inline struct own_lua_node *own_lua_node(const struct own_node *node)
{
    return (void *)node->state.data;
}

struct own_lua {
    struct scenario_lua sandbox; /* its context is this */
    struct own *own;
    lua_State *thread;  /* in which the file's code runs; an error leaves its stack there to be read */
    lua_Alloc allocate; /* the sandbox's */

    struct lockstep_protocol code;
    int functions[OWN_ENTRY_COUNT]; /* references in the registry */
    int format;                     /* the same, to string.format */
    struct buffer first_state;

    int variables, variable_count; /* a reference to the list of own_lua_freeze.c, and its length */

    /* Of the call under way. */
    int writes;                            /* a reference to the list of own_lua_state.c, */
    lua_Integer write_count, writes_noted; /* its length, and how many of them the journal has seen */
    const char *tag;                       /* of the error that is raised; NULL: it is Lua's own */
    int line;                              /* to blame in place of the one that runs; 0: none */
    bool repeating;                        /* it runs a second time, to find the line that changes a variable */
};

static inline struct own_lua *own_lua_of(lua_State *state)
{
    return scenario_lua_of(state)->context;
}

/* Ends the call with MISUSE. The words say what the file's code did: "sent PING to nobody". */
_Noreturn void own_lua_misuse(lua_State *state, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Reads the table at the top of the stack, or raises an error. False: `own->why` says what is wrong with a message. */
bool own_lua_declare(lua_State *state, const char *path);

/* These define globals. */
void own_lua_open_calls(lua_State *state);
void own_lua_open_library(lua_State *state);
void own_lua_push_message(lua_State *state, const struct own_letter *letter);

/* ---- values as bytes ---- */

static inline bool own_lua_is_key(lua_State *state, int index)
{
    return lua_type(state, index) == LUA_TSTRING || lua_isinteger(state, index);
}

/* Packs the value at that index, in place of what `out` holds. `what` names it in errors: "its state". */
struct span own_lua_pack(lua_State *state, int index, struct buffer *out, size_t capacity, const char *what);
/* Pushes a copy of the packed value. */
void own_lua_unpack(lua_State *state, struct span bytes);
_Noreturn void own_lua_refuse_key(lua_State *state, const char *what);

/* These are for several values that number their tables together. */
struct own_lua_packer {
    lua_State *state;
    struct buffer *out;
    size_t capacity;
    const char *what;
    int numbers; /* an index of the stack: the numbers by table, or nil before the first */
    lua_Integer count;
    bool lasting; /* so are the numbers: long strings get one too, and tables are watched from now on */
    int depth;
};

struct own_lua_unpacker {
    lua_State *state;
    const uint8_t *at;
    int numbered; /* an index of the stack: the list of what has a number */
    lua_Integer count;
};

/* Empties `out`. Its `numbers` lie at the top. */
struct own_lua_packer own_lua_packer(lua_State *state, struct buffer *out, size_t capacity, const char *what);
/* Takes a value off the stack. `name` is the nearest key above it that is a string, or NULL. */
void own_lua_put(struct own_lua_packer *packer, const char *name);
/* Pushes its `numbered`. */
struct own_lua_unpacker own_lua_unpacker(lua_State *state, struct span bytes);
/* Pushes the next value. */
void own_lua_take(struct own_lua_unpacker *from);

/* ---- states ---- */

/* Watches the value at the top and all that it holds, if it is a table that is neither watched nor constant. */
void own_lua_watch(lua_State *state);
/* Tells the journal of the call's writes so far. */
void own_lua_note_writes(lua_State *state, struct own_lua_node *node);
/* After a handler: watches the tables that it has added. False: it may have added what a state cannot hold. */
bool own_lua_settle(lua_State *state, struct own_lua_node *node);
/* After any call: forgets its writes, or takes them back. */
void own_lua_end_writes(lua_State *state, bool undo);

/* ---- stable storage ---- */

int own_lua_store(lua_State *state);
int own_lua_load_stored(lua_State *state);
/* Takes a watched table and a key off the stack, whose value has changed. */
void own_lua_note_change(lua_State *state, struct own_lua_node *node);
/* The next store writes all. */
void own_lua_close_journal(lua_State *state, struct own_lua_node *node);

/* ---- constants ---- */

/* Makes all tables read-only that can be reached from the value at the top, and notes all variables of functions. */
void own_lua_freeze(lua_State *state);
/* Replaces a read-only or watched table at that index with the one that holds its contents, for lua_next(). */
void own_lua_thaw(lua_State *state, int index);
/* The name of a noted variable that has another value now, or NULL. With `restore`, all get their values back. */
const char *own_lua_changed(lua_State *state, bool restore);

#endif
