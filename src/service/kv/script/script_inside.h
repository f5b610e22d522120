/* Lua's own structures, which no installed header declares; 5.1.5 is the last release of 5.1. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_INSIDE_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_INSIDE_H

#include <stddef.h>
#include <stdint.h>

struct lua_string {
    struct lua_string *next;
    uint8_t type, marks, reserved;
    uint32_t hash;
    size_t size;
    char bytes[];
};

struct lua_value {
    union {
        const struct lua_string *string;
        uint32_t words[2];
    };
    int type;
};

struct lua_node {
    struct lua_value value;
    uint64_t key;
    int key_type;
    const struct lua_node *next; /* that collides with it */
};

struct lua_table {
    void *next;
    uint8_t type, marks, flags, node_count_log;
    void *metatable;
    const struct lua_value *array;
    const struct lua_node *nodes;
    void *free_node, *gray;
    int array_count;
};

/* The beginning of a global_State. */
struct lua_shared {
    struct lua_string **lists; /* by hash */
    uint32_t string_count;
    int list_count;
    void *allocate, *context;
    uint8_t white;
};

/* The beginning of a lua_State. */
struct lua_thread {
    void *next;
    uint8_t type, marks, status;
    const struct lua_value *top, *base;
    struct lua_shared *shared;
};

/* The beginnings of a Proto and of a FuncState; an expdesc. */
struct lua_prototype {
    void *next;
    uint8_t type, marks;
    const struct lua_value *constants;
    const uint32_t *code;
};

struct lua_compiling {
    const struct lua_prototype *prototype;
};

struct lua_expression {
    int kind;
    double value;
    int jumps_if_true, jumps_if_false;
};

#endif
