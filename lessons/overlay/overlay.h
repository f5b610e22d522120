/* What the peer-to-peer overlays share: Chord, CAN and superpeers.
 *
 * A member knows only a few others, and an *errand* travels from member to member until it reaches the owner of its
 * key, which answers the errand's origin. The group's list of members serves only to find a first contact. Members
 * store no records, so one that restarts is a newcomer, and leaving is the same as failing. All upkeep is done once per
 * period, which is two heartbeats, and repairs whatever a lost message has left undone.
 *
 * A member that holds a key which is not its own hands it to the owner, and drops it when the owner has confirmed that.
 * Of two values of one key, the one with the later version stays. A GET may be stale while the overlay changes.
 *
 * The papers assume that the overlay never falls apart. With the setting `rescue`, which is on by default, a newcomer
 * that finds nobody founds an overlay, and members probe random contacts, so that separate overlays grow together. */
#ifndef LOCKSTEP_PROTOCOL_OVERLAY_OVERLAY_H
#define LOCKSTEP_PROTOCOL_OVERLAY_OVERLAY_H

#include "base/random.h"
#include "contract/protocol.h"
#include "contract/text.h"

enum {
    OVERLAY_KEYS_MAX = 64,    /* at one member, copies included */
    OVERLAY_REQUESTS_MAX = 8, /* that wait at one member */
    OVERLAY_SILENCE = 3,      /* periods; a member that is silent for longer counts as dead */
    OVERLAY_PROBE_EVERY = 4,  /* periods */
    OVERLAY_GIVE_UP = 30,     /* periods after which a request fails */
    OVERLAY_NUMBERS_MAX = 32, /* in a setting that is a list */
};

/* Those up to OVERLAY_PROBE are errands. A lesson numbers its own messages from OVERLAY_MESSAGES on. */
enum overlay_message {
    OVERLAY_LOOKUP,
    OVERLAY_GET,
    OVERLAY_PUT,
    OVERLAY_HAND,
    OVERLAY_JOIN,
    OVERLAY_PROBE,
    OVERLAY_SEEN,   /* one hop has arrived at a member of the overlay */
    OVERLAY_ANSWER, /* with the version 0 if the owner has no value */
    OVERLAY_FULL,
    OVERLAY_TAKEN, /* answers HAND */
    OVERLAY_MESSAGES
};

/* `last`: the sender takes the receiver for the owner. */
#define OVERLAY_ERRAND_FIELDS(FIELD, S)                                                                                \
    FIELD(S, U32, key)                                                                                                 \
    FIELD(S, NODE, origin)                                                                                             \
    FIELD(S, U32, hops) FIELD(S, U8, last) FIELD(S, U64, ticket) FIELD(S, U64, version) FIELD(S, I64, value)
MESSAGE_STRUCT(errand, OVERLAY_ERRAND_FIELDS)
extern const struct field errand_fields[7];

#define OVERLAY_TYPE(name) [OVERLAY_##name] = MESSAGE_TYPE(#name, errand, errand_fields)
#define OVERLAY_SEARCH_TYPES OVERLAY_TYPE(LOOKUP), OVERLAY_TYPE(GET), OVERLAY_TYPE(SEEN), OVERLAY_TYPE(ANSWER)
#define OVERLAY_TABLE_TYPES                                                                                            \
    OVERLAY_SEARCH_TYPES, OVERLAY_TYPE(PUT), OVERLAY_TYPE(HAND), OVERLAY_TYPE(JOIN), OVERLAY_TYPE(PROBE),              \
        OVERLAY_TYPE(FULL), OVERLAY_TYPE(TAKEN)

struct overlay_item {
    uint32_t key;
    uint32_t age; /* periods since this member owned it, or its owner sent a copy */
    bool mine;    /* this member has owned it, and no other owner is known to have it */
    uint64_t version;
    int64_t value;
};

struct overlay_request {
    uint64_t number; /* 0: the place is free */
    uint16_t type;
    uint32_t age; /* in periods */
    bool seen;    /* a member of the overlay has taken it on */
    struct errand errand;
};

struct overlay;

/* What a lesson adds. Only `hear`, `knock` and `found` are called while the member has not joined. */
struct overlay_kind {
    /* Passes the errand on with overlay_forward(), or ends it, usually with overlay_serve(). */
    void (*route)(struct overlay *self, uint16_t type, struct errand errand);
    bool (*owns)(const struct overlay *self, uint32_t key);
    /* Gets the lesson's own messages, and SEEN. The sender is another member. */
    void (*hear)(struct overlay *self, uint32_t from, uint16_t type, const void *body);
    void (*tick)(struct overlay *self);
    void (*knock)(struct overlay *self, uint32_t contact);
    /* `first`: the group is new, and the lesson decides whether this member is a founder. Else it begins alone. */
    void (*found)(struct overlay *self, bool first);
    /* Gets the word's hash in `key`, and may replace it. Returns NULL or an error. May be NULL. */
    const char *(*read_key)(const struct overlay *self, struct span word, uint32_t *key);
    void (*written)(struct overlay *self, const struct overlay_item *item); /* by its owner; may be NULL */
    uint32_t copy_periods; /* for so long a key that is not the member's own is kept as a copy */
    bool acknowledges;     /* SEEN answers every hop, and not only the first */
    bool floods;           /* nobody says that a key is missing, so silence means that */
};

/* The first field of each lesson's member. */
struct overlay {
    const struct group_spec *spec;
    const struct overlay_kind *kind;
    struct effects *out; /* of the step that is under way */
    struct random random;
    int64_t now_ns, wall_ns;
    uint64_t incarnation, ticks, highest_request;
    uint32_t node, place;
    bool joined, rescues;
    uint32_t knocks, lonely; /* attempts to join, and those since a member last answered */
    uint32_t item_count;
    struct overlay_request requests[OVERLAY_REQUESTS_MAX];
    struct overlay_item items[OVERLAY_KEYS_MAX];
};

/* The first ablation of a lesson whose keys move. */
enum { OVERLAY_KEYS_STAY };

static inline bool overlay_lacks(const struct overlay *self, unsigned ablation)
{
    return (self->spec->ablations & (uint32_t)ABLATION_PROTOCOL_FIRST << ablation) != 0;
}

static inline int64_t overlay_period_ns(const struct tuning *tuning)
{
    return 2 * tuning->heartbeat_ns;
}

/* A member of `size` bytes. Only the first `zeroed` are cleared, so that large tables cost nothing until used. */
void *overlay_create(struct heap *heap, const struct group_spec *spec, uint64_t seed, const struct overlay_kind *kind,
                     size_t size, size_t zeroed);
bool overlay_read_rescue(const struct group_spec *spec, bool *out, struct text *why);
/* Numbers below `limit` with commas between them. Returns how many there are, or -1 if the text is no such list. */
int overlay_read_numbers(struct span text, uint64_t limit, uint32_t out[OVERLAY_NUMBERS_MAX]);

bool overlay_is_other(const struct overlay *self, uint32_t node);
void overlay_send(struct overlay *self, uint32_t to, uint16_t type, const void *body);
void overlay_send_all(struct overlay *self, const uint32_t *to, uint32_t count, uint16_t type, const void *body);
void overlay_forward(struct overlay *self, uint32_t to, uint16_t type, struct errand errand);
/* Executes a LOOKUP, GET, PUT or HAND as the owner of its key. */
void overlay_serve(struct overlay *self, uint16_t type, struct errand errand);
void overlay_set_joined(struct overlay *self, bool joined);
/* A random other member if a probe is due, or is `urgent`; else 0. */
uint32_t overlay_probe_contact(struct overlay *self, bool urgent);

/* NULL: the member does not hold it. */
const struct overlay_item *overlay_item(const struct overlay *self, uint32_t key);
/* Keeps the errand's value unless a later one is there. NULL: there is no room. */
struct overlay_item *overlay_keep(struct overlay *self, const struct errand *errand);
/* Sends the keys that belong to others on their way. */
void overlay_hand_over(struct overlay *self);

/* Adds " name=" and the numbers with commas between them, or "none". */
void overlay_print_list(struct text *out, const char *name, const uint32_t *numbers, uint32_t count);

/* Looks at all members of a group at once. `members` are by place, and those that are down are NULL. Returns NULL, or a
 * sentence that begins with the tag of the invariant that does not hold. */
typedef const char *overlay_survey(const void *const *members, uint32_t count);
/* The one of them on that node if it is up and has joined, or else NULL. */
const void *overlay_member(const void *const *members, const struct overlay *any, uint32_t node);

void overlay_step(void *self, const struct event *event, struct effects *out);
void overlay_status(const void *self, struct member_status *out);
uint32_t overlay_effects_max(const struct group_spec *spec);
size_t overlay_scratch_max(const struct group_spec *spec);
extern const struct timer_kind overlay_timers[];

#define OVERLAY_PROTOCOL(types)                                                                                        \
    .question = "overlay", .order = ORDER_NONE, .masks = MASKS_NOTHING, .members_for_k = MEMBERS_ANY,                  \
    .maturity = MATURITY_LAB, .messages = {types, sizeof types / sizeof types[0]}, .step = overlay_step,               \
    .status = overlay_status, .effects_max = overlay_effects_max, .scratch_max = overlay_scratch_max

#endif
