/* What the four ways to locate an entity share: entities that move (Tanenbaum and van Steen, section 5.2).
 *
 * There are five entities, `a` to `e`, which begin at the member that the setting `home` names. An address is a member.
 * MOVE hands an entity over: its holder gives it up, and then repeats ENTITY until the receiver answers ARRIVED. Each
 * move raises the entity's version, so a late or repeated message is known for what it is.
 *
 * Invariants.
 *   LOC-1   no two members hold one entity.
 *   LOC-2   LOCATE answers with an address that was right at some time while it ran, unless that comes from a cache. */
#ifndef LOCKSTEP_PROTOCOL_NAME_LOCATING_H
#define LOCKSTEP_PROTOCOL_NAME_LOCATING_H

#include "lessons/name/naming.h"

enum { LOCATING_ENTITIES = 5, LOCATING_NOWHERE = 255 };
enum { LOCATING_ARRIVES_TWICE, LOCATING_ABLATIONS }; /* every lesson's ablations begin with these */
#define LOCATING_ABLATION_NAMES "arrives-twice"

/* The body of every message. `asker` and `ticket` name a lookup, and each lesson says what `detail` is. */
#define LOCATING_FIELDS(FIELD, S)                                                                                      \
    FIELD(S, U8, entity)                                                                                               \
    FIELD(S, U8, address) FIELD(S, U8, asker) FIELD(S, U64, version) FIELD(S, U64, ticket) FIELD(S, U64, detail)
MESSAGE_STRUCT(locating_message, LOCATING_FIELDS)
extern const struct field locating_fields[6];
#define LOCATING_TYPE(prefix, name) [prefix##_##name] = MESSAGE_TYPE(#name, locating_message, locating_fields)

/* Every lesson's table of messages begins with these. HERE answers a lookup, and its sender is the address. */
enum { LOCATING_ENTITY, LOCATING_ARRIVED, LOCATING_HERE, LOCATING_MESSAGES };
#define LOCATING_TYPES LOCATING_TYPE(LOCATING, ENTITY), LOCATING_TYPE(LOCATING, ARRIVED), LOCATING_TYPE(LOCATING, HERE)

/* What a member knows of an entity from holding it. Every lesson's stored block begins with one for each entity. */
struct stay {
    uint64_t version;   /* with which it came, or left */
    uint8_t address;    /* this member, where it went, or LOCATING_NOWHERE */
    uint8_t holds;      /* it is here */
    uint8_t handing;    /* it has left, and ARRIVED is awaited */
    uint8_t registered; /* it is here, and its home knows that */
    uint32_t owed;      /* the set of members that wait for ARRIVED */
};

/* The first field of a lesson's state, and directly before its stored block. */
struct locating {
    struct clerk clerk;
    const struct locator *locator;
    uint32_t home;
    uint32_t entity; /* of the command */
    uint32_t found;  /* what the last LOCATE has answered; LOCATING_NOWHERE: nil */
    uint64_t moved;  /* the version that the last MOVE has given its entity */
    int64_t ttl_ms;  /* for how long an answer may come from a cache */
};

/* What one way to locate adds. Functions may be NULL, except `serve`, `hear` and `print`. */
struct locator {
    struct clerk_lesson lesson; /* begins with LOCATING_LESSON() */
    size_t plain_size;          /* of the state after the stored block, as far as that holds no times */
    /* Completes the block of a new member. */
    void (*found)(struct locating *self, uint32_t entity);
    /* As lesson.serve, for all commands except MOVE. */
    void (*serve)(struct locating *self, bool due);
    /* Handles all messages except ENTITY and ARRIVED. The entity and the members that they name exist. */
    void (*hear)(struct locating *self, uint32_t from, uint16_t type, struct locating_message message);
    /* NULL, or the error that keeps entities from moving to that member. */
    const char *(*forbids)(const struct locating *self, uint32_t place);
    /* An entity has come from that member, and replaced that stay. */
    void (*arrived)(struct locating *self, uint32_t entity, uint32_t from, struct stay before);
    /* Can the entity be found here? Until then its former holder gets no ARRIVED, and it does not move on. */
    bool (*is_settled)(const struct locating *self, uint32_t entity);
    /* As lesson.advance, for one entity. */
    bool (*advance)(struct locating *self, uint32_t entity, bool tick);
    /* Is this member a right answer to a lookup? NULL: only while it holds the entity. */
    bool (*is_address)(const struct locating *self, uint32_t entity);
    /* Adds what the member knows of an entity that it does not hold, without blanks. */
    void (*print)(const struct locating *self, uint32_t entity, struct text *out);
};

static inline const struct stay *locating_stay(const struct locating *self, uint32_t entity)
{
    return (const struct stay *)(self + 1) + entity;
}

/* Does the message answer the lookup that is under way? */
static inline bool locating_awaits(const struct locating *self, const struct locating_message *message)
{
    return self->clerk.serving && self->clerk.command.op == NAME_OP_LOCATE && message->ticket == self->clerk.ticket;
}

/* Reads the setting `home` as a place. `out` holds the default. */
bool locating_read_home(const struct group_spec *spec, uint32_t *out, struct text *why);
struct locating *locating_create(struct heap *heap, const struct group_spec *spec, const struct locator *locator);
/* The body of a message about the lookup that is under way. */
struct locating_message locating_question(const struct locating *self);
void locating_send(struct locating *self, uint32_t to, uint16_t type, struct locating_message message);
/* Ends the lookup with an address, or with LOCATING_NOWHERE. */
void locating_answer(struct locating *self, uint32_t address);
/* Adds "P3", or "none". */
void locating_print_address(uint32_t address, struct text *out);
/* "a=here b=none …" */
void locating_print(const void *state, struct text *out);
const char *locating_check(void *state);

void locating_found(struct clerk *clerk);
void locating_serve(struct clerk *clerk, bool due);
void locating_hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body);
bool locating_advance(struct clerk *clerk, bool tick);
void locating_canonical(const struct clerk *clerk, struct canon *out);

/* For a state of that type, whose stored block is called `kept`. */
#define LOCATING_LESSON(type, own_ops, own_usage)                                                                      \
    .lesson = {.size = sizeof(type),                                                                                   \
               .kept_at = offsetof(type, kept),                                                                        \
               .kept_size = sizeof((type *)NULL)->kept,                                                                \
               .op_first = NAME_OP_LOCATE,                                                                             \
               .ops = NAMING_OP(LOCATE) | NAMING_OP(MOVE) | (own_ops),                                                 \
               .usage = "ERR this lesson takes only LOCATE entity, MOVE entity member" own_usage,                      \
               .found = locating_found,                                                                                \
               .serve = locating_serve,                                                                                \
               .hear = locating_hear,                                                                                  \
               .advance = locating_advance,                                                                            \
               .canonical = locating_canonical}

#endif
