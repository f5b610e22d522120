/* Protocols in Lua, in the sandbox of scenarios (lab/scenario/scenario_lua.h).
 *
 * One Lua state serves all nodes and all runs of a file, so nothing in it may change once the file is loaded. A node's
 * state is bytes, as in C: a handler gets them unpacked into new tables, and these are packed again when it returns.
 * Equal tables give equal bytes, so the explorer can copy and compare states.
 *
 *   own_lua.c          loads a file and calls its functions
 *   own_lua_declare.c  reads the table that the file returns
 *   own_lua_calls.c    the table `lockstep`
 *   own_lua_library.c  what protocols have beyond the library of scenarios
 *   own_lua_pack.c     values as bytes
 *   own_lua_freeze.c   keeps everything but the state constant */
#ifndef LOCKSTEP_LAB_OWN_LUA_OWN_LUA_H
#define LOCKSTEP_LAB_OWN_LUA_OWN_LUA_H

#include <lauxlib.h>

#include "lab/own/own_internal.h"
#include "lab/scenario/scenario_lua.h"

enum {
    OWN_LUA_STEPS_MAX = 1000000, /* instructions of one call */
    OWN_LUA_MEMORY_MIB = 16,     /* of the file's constants and one call together */
    OWN_LUA_TEXT_SIZE = LOCKSTEP_FIELDS_MAX * (OWN_NAME_SIZE + 8),
};

/* A field of messages, as in "VOTE round yes? clock[4]". */
struct own_lua_field {
    char name[OWN_NAME_SIZE];
    bool boolean;
    int length; /* 0: it is no array */
    int place;  /* of its first number in a `struct message`, behind the type */
};

struct own_lua {
    struct scenario_lua sandbox; /* its context is this */
    struct own *own;
    lua_State *thread;  /* in which the file's code runs; an error leaves its stack there to be read */
    lua_Alloc allocate; /* the sandbox's */

    struct lockstep_protocol code;
    char messages[OWN_COUNT(messages)][OWN_LUA_TEXT_SIZE]; /* as a C file would have them */
    struct own_lua_field fields[LOCKSTEP_FIELDS_MAX];
    int field_count;
    uint32_t carried[OWN_COUNT(messages)]; /* by message: a bit for each of `fields` */
    int functions[OWN_ENTRY_COUNT];        /* references in the registry */
    int format;                            /* the same, to string.format */
    uint8_t first_state[LOCKSTEP_STATE_MAX], next_state[LOCKSTEP_STATE_MAX];

    int variables, variable_count; /* a reference to the list of own_lua_freeze.c, and its length */

    /* Of the call under way. */
    const char *tag; /* of the error that is raised; NULL: it is Lua's own */
    int line;        /* to blame in place of the one that runs; 0: none */
    bool repeating;  /* it runs a second time, to find the line that changes a variable */
};

static inline struct own_lua *own_lua_of(lua_State *state)
{
    return scenario_lua_of(state)->context;
}

/* Ends the call with MISUSE. The words say what the file's code did: "sent PING to nobody". */
_Noreturn void own_lua_misuse(lua_State *state, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Reads the table at the top of the stack. Writes the text of a LOCKSTEP_MESSAGE, or raises an error. */
void own_lua_declare(lua_State *state, char fields[OWN_LUA_TEXT_SIZE]);

/* These define globals. */
void own_lua_open_calls(lua_State *state);
void own_lua_open_library(lua_State *state);
/* Pushes the table for a `struct message`. */
void own_lua_push_message(lua_State *state, const int *numbers);

/* ---- values as bytes ---- */

/* Packs the value at that index, and returns the number of bytes. `what` names it in errors: "its state". */
size_t own_lua_pack(lua_State *state, int index, uint8_t *out, size_t capacity, const char *what);
/* Pushes a copy of the packed value. */
void own_lua_unpack(lua_State *state, const uint8_t *bytes);
size_t own_lua_packed_size(const uint8_t *bytes);

/* ---- constants ---- */

/* Makes all tables read-only that can be reached from the value at the top, and notes all variables of functions. */
void own_lua_freeze(lua_State *state);
/* Replaces a read-only table at that index with the one that holds its contents, for lua_next(). */
void own_lua_thaw(lua_State *state, int index);
/* The name of a noted variable that has another value now, or NULL. With `restore`, all get their values back. */
const char *own_lua_changed(lua_State *state, bool restore);

#endif
