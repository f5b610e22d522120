/* The command table for programs: commands.def as constants and as a look-up. The table is constant and the same in
 * every build of a level; the front and the services share it. */
#ifndef LOCKSTEP_SERVICE_COMMANDS_H
#define LOCKSTEP_SERVICE_COMMANDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "contract/command.h"

/* Op numbers: OP_GET, OP_CLIENT_ID, … Those below 16 belong to the contract (OP_TICK). */
enum command_op {
#define COMMAND(id, name, op, ...) OP_##id = (op),
#define SUBCOMMAND(parent, id, name, op, ...) OP_##id = (op),
#define DOTTED(id, upper, name, op, ...) OP_##id = (op),
#define INTERNAL(id, name, op, ...) OP_##id = (op),
#include "service/commands.def"
#undef COMMAND
#undef SUBCOMMAND
#undef DOTTED
};

enum {
    OP_TYPES_FIRST = 192,        /* the service knows those from here on once its group has LEVEL_TYPES */
    OP_OPERATED_FIRST = 592,     /* and LEVEL_OPERATED */
    OP_TOPICS_FIRST = 656,       /* and LEVEL_TOPICS */
    OP_TRANSACTIONS_FIRST = 672, /* and LEVEL_TRANSACTIONS */
    OP_WRAPPERS_FIRST = 696,
    OP_WRAPPERS_END = 700,
    OP_REDIS_8_FIRST = 752,     /* and LEVEL_REDIS_8; ops 768 to 799 are for streams */
    OP_SHARDS_FIRST = 960,      /* and LEVEL_SHARDS */
    OP_RESERVES_FIRST = 1088,   /* and LEVEL_RESERVES */
    OP_REDIS_8_10_FIRST = 1152, /* and LEVEL_REDIS_8_10 */
    OP_END = 1216,
};

enum command_kind {
    COMMAND_UPDATE, /* ordered through the log */
    COMMAND_READ,   /* looks at the service's state, needs no log entry */
    COMMAND_FRONT,  /* answered without the service (EXEC and WATCH reach it in a form of their own) */
};

/* As COMMAND INFO prints them: X(name, bit, text). */
#define COMMAND_FLAG_LIST(X)                                                                                           \
    X(CMD_WRITE, 0, "write")                                                                                           \
    X(CMD_READONLY, 1, "readonly")                                                                                     \
    X(CMD_DENYOOM, 2, "denyoom")                                                                                       \
    X(CMD_ADMIN, 3, "admin")                                                                                           \
    X(CMD_NOSCRIPT, 4, "noscript")                                                                                     \
    X(CMD_LOADING, 5, "loading")                                                                                       \
    X(CMD_STALE, 6, "stale")                                                                                           \
    X(CMD_SKIP_SLOWLOG, 7, "skip_slowlog")                                                                             \
    X(CMD_FAST, 8, "fast")                                                                                             \
    X(CMD_NO_AUTH, 9, "no_auth")                                                                                       \
    X(CMD_ALLOW_BUSY, 10, "allow_busy") \
    X(CMD_PUBSUB, 11, "pubsub") \
    X(CMD_BLOCKING, 12, "blocking") \
    X(CMD_SKIP_MONITOR, 13, "skip_monitor") \
    X(CMD_NO_MANDATORY_KEYS, 14, "no_mandatory_keys") \
    X(CMD_NO_MULTI, 15, "no_multi") \
    X(CMD_MOVABLEKEYS, 16, "movablekeys")

/* Categories of access control; the texts are without the "@". */
#define COMMAND_ACL_LIST(X)                                                                                            \
    X(ACL_KEYSPACE, 0, "keyspace")                                                                                     \
    X(ACL_READ, 1, "read")                                                                                             \
    X(ACL_WRITE, 2, "write")                                                                                           \
    X(ACL_STRING, 3, "string")                                                                                         \
    X(ACL_ADMIN, 4, "admin")                                                                                           \
    X(ACL_FAST, 5, "fast")                                                                                             \
    X(ACL_SLOW, 6, "slow")                                                                                             \
    X(ACL_DANGEROUS, 7, "dangerous")                                                                                   \
    X(ACL_CONNECTION, 8, "connection")                                                                                 \
    X(ACL_TRANSACTION, 9, "transaction") \
    X(ACL_SET, 10, "set") \
    X(ACL_SORTEDSET, 11, "sortedset") \
    X(ACL_LIST, 12, "list") \
    X(ACL_HASH, 13, "hash") \
    X(ACL_BITMAP, 14, "bitmap") \
    X(ACL_HYPERLOGLOG, 15, "hyperloglog") \
    X(ACL_GEO, 16, "geo") \
    X(ACL_STREAM, 17, "stream") \
    X(ACL_PUBSUB, 18, "pubsub") \
    X(ACL_BLOCKING, 19, "blocking") \
    X(ACL_SCRIPTING, 20, "scripting")

#define COMMAND_TIP_LIST(X)                                                                                            \
    X(TIP_NONDETERMINISTIC_OUTPUT, 0, "nondeterministic_output")                                                       \
    X(TIP_NONDETERMINISTIC_OUTPUT_ORDER, 1, "nondeterministic_output_order")

/* What a command does with its keys. */
#define COMMAND_KEY_LIST(X)                                                                                            \
    X(KEY_RO, 0, "RO")                                                                                                 \
    X(KEY_RW, 1, "RW")                                                                                                 \
    X(KEY_OW, 2, "OW")                                                                                                 \
    X(KEY_RM, 3, "RM")                                                                                                 \
    X(KEY_ACCESS, 4, "access")                                                                                         \
    X(KEY_UPDATE, 5, "update")                                                                                         \
    X(KEY_INSERT, 6, "insert")                                                                                         \
    X(KEY_DELETE, 7, "delete")                                                                                         \
    X(KEY_VARIABLE_FLAGS, 8, "variable_flags") \
    X(KEY_NOT_KEY, 9, "not_key") \
    X(KEY_INCOMPLETE, 10, "incomplete")

/* Keys beside those from the first to the last. */
enum command_more_keys {
    KEYS_COUNTED_AT_1 = 1 << 16,  /* the first argument says how many follow it */
    KEYS_COUNTED_AT_2 = 1 << 17,  /* the second */
    KEYS_AFTER_STREAMS = 1 << 18, /* half of what follows the option STREAMS */
    KEYS_AFTER_STORE = 1 << 19,   /* what follows the option STORE or STOREDIST */
    KEYS_MOVABLE = KEYS_COUNTED_AT_1 | KEYS_COUNTED_AT_2 | KEYS_AFTER_STREAMS | KEYS_AFTER_STORE,
    /* What is done with the keys behind the first, where that differs: */
    KEYS_THEN_READ = 1 << 20,
    KEYS_THEN_ADDED_TO = 1 << 21,
    KEYS_THEN_REPLACED = 1 << 22,
    KEYS_WITH_VALUES = 1 << 25, /* a value follows each of the counted keys */
    /* A command without keys goes to the group `default`, unless it concerns (front/resp/groups/front_everywhere.c): */
    KEYS_OF_ALL_GROUPS = 1 << 23,  /* a whole database */
    KEYS_OF_GROUPS_HERE = 1 << 24, /* what each group has a copy of, such as scripts */
};

#define COMMAND_GROUP_LIST(X)                                                                                          \
    X(GROUP_CONNECTION, "connection")                                                                                  \
    X(GROUP_SERVER, "server")                                                                                          \
    X(GROUP_STRING, "string")                                                                                          \
    X(GROUP_GENERIC, "generic")                                                                                        \
    X(GROUP_TRANSACTIONS, "transactions")                                                                              \
    X(GROUP_GROUPS, "groups") \
    X(GROUP_LIST, "list") \
    X(GROUP_HASH, "hash") \
    X(GROUP_SET, "set") \
    X(GROUP_SORTED_SET, "sorted-set") \
    X(GROUP_GEO, "geo") \
    X(GROUP_STREAM, "stream") \
    X(GROUP_BITMAP, "bitmap") \
    X(GROUP_HYPERLOGLOG, "hyperloglog") \
    X(GROUP_SCRIPTING, "scripting") \
    X(GROUP_PUBSUB, "pubsub") \
    X(GROUP_LOCKS, "locks") \
    X(GROUP_QUEUES, "queues")

enum command_bits {
#define COMMAND_BIT(name, bit, text) name = 1 << (bit),
    COMMAND_FLAG_LIST(COMMAND_BIT) COMMAND_ACL_LIST(COMMAND_BIT) COMMAND_TIP_LIST(COMMAND_BIT)
        COMMAND_KEY_LIST(COMMAND_BIT)
#undef COMMAND_BIT
};

enum command_group {
#define COMMAND_GROUP(name, text) name,
    COMMAND_GROUP_LIST(COMMAND_GROUP)
#undef COMMAND_GROUP
};

struct command_spec {
    const char *name; /* in lower case; of a subcommand "client|id" */
    uint16_t op;
    uint16_t parent; /* op of the container, 0 for what is no subcommand */
    uint8_t kind;    /* enum command_kind */
    uint8_t group;   /* enum command_group */
    int16_t arity;   /* with the name, of a subcommand with both; -n is at least n */
    int16_t first_key, last_key, key_step;
    uint32_t flags, acl, tips, key_flags;
    const char *since, *complexity, *summary;
};

/* The command of that name in any case; no subcommands. NULL when there is none. On the hot path: a few
 * nanoseconds. */
const struct command_spec *command_find(struct span name);

/* The subcommand of that name ("ID"), in any case, of a container; NULL when there is none. */
const struct command_spec *command_find_sub(const struct command_spec *parent, struct span name);

bool command_is_container(const struct command_spec *spec);

/* The command or subcommand with that op; NULL when there is none. */
const struct command_spec *command_by_op(uint16_t op);

/* The same, or an internal one. */
const struct command_spec *command_of_service(uint16_t op);

/* All commands and subcommands in the order of their ops: starts with NULL, ends with NULL. A container's
 * subcommands come after it. */
const struct command_spec *command_following(const struct command_spec *spec);

/* True when so many words, the name (and the subcommand's) included, suit the arity. */
static inline bool command_arity_suits(const struct command_spec *spec, uint64_t words)
{
    return spec->arity >= 0 ? words == (uint64_t)spec->arity : words >= (uint64_t)-spec->arity;
}

/* A walk over the keys of a command, whose arguments may be anything:
 *
 *     struct command_keys keys = command_keys_of(spec, command);
 *     for (struct span key; command_keys_next(&keys, &key);) */
struct command_keys {
    const struct command_spec *spec;
    struct span rest;
    uint32_t argc, place;          /* of the argument taken last; 1 is the first behind the (container's) name */
    uint32_t more_first, more_end; /* the keys that an argument has announced */
    uint32_t option_place;         /* no option stands before it */
    bool malformed;                /* a count of keys is none, or too high */
};
struct command_keys command_keys_of(const struct command_spec *spec, const struct command *command);
bool command_keys_next(struct command_keys *keys, struct span *key);
/* For arguments that are not encoded: each is given in turn. True when it is a key. */
struct command_keys command_keys_begin(const struct command_spec *spec, uint32_t argc);
bool command_keys_take(struct command_keys *keys, struct span argument);
/* What is done with the first key, or with one behind it: KEY_… */
uint32_t command_key_use(const struct command_spec *spec, bool first);
/* The distance from one counted key to the next. */
uint32_t command_counted_step(const struct command_spec *spec);
/* The first place at which STREAMS or STORE is an option. */
uint32_t command_option_place(const struct command_spec *spec);

static inline bool command_has_keys(const struct command_spec *spec)
{
    return spec->first_key != 0 || (spec->key_flags & KEYS_MOVABLE) != 0;
}

/* A blocking command of these groups has one key, and its timeout is the option WAIT, in milliseconds. */
static inline bool command_waits_by_option(const struct command_spec *spec)
{
    return spec->group == GROUP_LOCKS || spec->group == GROUP_QUEUES;
}

/* ONCE and GUARD *wrap* a command: to the service it is their last argument, encoded whole. */
static inline bool command_wraps(uint16_t op)
{
    return op >= OP_WRAPPERS_FIRST && op < OP_WRAPPERS_END;
}
enum { COMMAND_WRAPPERS_MAX = 4 }; /* around one command */
/* False: it wraps none, one that is malformed, or too many. `inner` may be `command`. */
bool command_unwrap(const struct command *command, struct command *inner);

/* Without the GUARD or ONCE around it. */
static inline struct command command_innermost(struct command command)
{
    while (command_unwrap(&command, &command))
        ;
    return command;
}

/* `inner` may be NULL, for an op that clients do not have. */
bool command_may_wrap(uint16_t wrapper, const struct command_spec *inner);

/* Equal but for the case of ASCII letters. */
bool command_word_is(struct span word, const char *text);

/* Texts of single bits (place 0 is bit 0), NULL behind the last. */
const char *command_flag_text(unsigned place);
const char *command_acl_text(unsigned place);
const char *command_tip_text(unsigned place);
const char *command_key_text(unsigned place);
const char *command_group_text(enum command_group group);

#endif
