/* Clients of transactions. Each draws a *program*, the requests of a few deeds (deeds.h), and sends it at once, or one
 * request after the other. What the answers mean is as docs/using/transactions.md says. */
#ifndef LOCKSTEP_HOST_WORLD_SITES_PROGRAMS_H
#define LOCKSTEP_HOST_WORLD_SITES_PROGRAMS_H

#include "front/resp/core/resp_writer.h"
#include "lab/world/sites/deeds.h"

/* A key is in use for a few appends; then another takes its slot, which says its group and whether it is a list. */
enum { GROUPS = 3, SLOTS_MAX = 4 * GROUPS, APPENDS_A_KEY = 12, REQUESTS_MAX = 64, REQUEST_SIZE = 512 };

extern const char *prefixes[GROUPS];

/* The words before a command that have a script call it. The script declares no key. */
#define IN_A_SCRIPT "EVAL \"return redis.pcall(unpack(ARGV))\" 0 "

enum shape {
    SHAPE_ANY,    /* the answer is not looked at */
    SHAPE_STATUS, /* OK or QUEUED */
    SHAPE_WATCH,  /* OK; else the reads of its deed count for nothing */
    SHAPE_ONE,    /* of one touch */
    SHAPE_EACH,   /* an array that begins with one for each touch */
};

struct request {
    char text[REQUEST_SIZE];
    enum shape shape;
    struct deed *deed;
    uint32_t first, count; /* of its touches */
    bool last;             /* its answer tells what has become of the deed */
    bool raises;           /* a script that ends with an error of its own, and so commits */
};

struct program {
    struct request requests[REQUESTS_MAX];
    uint32_t count, sent, answered;
    bool pipelined;
    bool may_wait;     /* not at a gateway */
    struct deed *deed; /* the latest */
    int64_t next_ns;   /* nothing is sent before */
};

extern struct clients_state {
    uint32_t slot_count, keys[SLOTS_MAX], appends[SLOTS_MAX];
    uint32_t first_keys[SLOTS_MAX];         /* those before belong to a former cluster */
    bool is_set[SLOTS_MAX];                 /* its key has got its one number by SET, and gets no more */
    uint32_t number;                        /* the last that was appended */
    uint32_t wanted, wanted_slot;           /* by somebody who waits at a queue; 0: nothing */
    int64_t spanning_ns;                    /* when a deed over several groups last committed */
    bool read_across;                       /* MGET may name keys of all groups */
    bool undeclared;                        /* scripts use keys of any shard that they have not declared */
    bool spreads;                           /* later keys have other hash tags, and so are in many shards */
    uint32_t whole_one_in;                  /* programs ends with a command for all groups */
    bool may_lack_memory;                   /* their nodes may answer with -OOM */
    bool simple;                            /* they send only simple commands, each of which counts as spanning */
    struct program (*programs)[SITE_LINES]; /* by place */
} clients;

/* What must happen in a campaign. */
#define SIGHTS(X)                                                                                                      \
    X(COMMITTED, "committed")                                                                                          \
    X(SPANNING, "of them over several groups")                                                                         \
    X(CHILD_ABORTED, "with an aborted child")                                                                          \
    X(GATEWAY, "at a gateway")                                                                                         \
    X(NULL, "null")                                                                                                    \
    X(DEADLOCK, "-DEADLOCK")                                                                                           \
    X(OVERDUE, "-TRYAGAIN for a held key")                                                                             \
    X(IN_DOUBT, "in doubt")                                                                                            \
    X(PIPELINE, "runs with a deferred pipeline")                                                                       \
    X(ASKED, "a question to a home")                                                                                   \
    X(FENCE, "a fence")                                                                                                \
    X(LEADERS, "different leaders")                                                                                    \
    X(CHECKPOINT, "a part at a checkpoint")                                                                            \
    X(ADOPTION, "at an adoption")                                                                                      \
    X(SUCCESSION, "at a succession")
#define SIGHT_ENUM(name, text) SIGHT_##name,
enum sight { SIGHTS(SIGHT_ENUM) SIGHT_COUNT };
extern uint64_t sights[SIGHT_COUNT];

static inline uint32_t draw(uint32_t count)
{
    return (uint32_t)random_below(&sites.random, count);
}

static inline bool key_is_list(uint32_t key)
{
    return key / GROUPS % 2 == 0;
}

static inline bool is_null(struct span value)
{
    return value.size > 1 && value.data[0] != ':' && value.data[1] == '-';
}

struct span key_name(uint32_t key);
/* Appends the command that reads all of a key. False: the heap is full. */
bool key_compose_read(struct buffer *out, uint32_t key);
void clients_begin(void);
/* For a new cluster: a new history over new keys. The former deeds stay in their list. */
void clients_begin_anew(void);
__attribute__((format(printf, 2, 3))) void say_more(struct program *program, const char *format, ...);
/* Its answer is of the deed's last `count` touches. */
void say(struct program *program, enum shape shape, uint32_t count, const char *text);
void program_begin(struct program *program);
/* A pipeline that stays with one group is under way all at once. */
void program_draw(struct program *program);
/* A pipeline of simple commands for any groups. With shards it becomes a batch, which may have only blind writes. */
void program_draw_batch(struct program *program);
void program_send(struct program *program, struct line *line, int64_t now_ns);
bool says(struct span value, const char *words);
/* Numbers end with a comma, in strings and in lists. False: it is no answer to that. */
bool touch_hear(struct touch *touch, struct span value);
/* With clients.undeclared, -CROSSGROUP is no such error: it must not be answered at all. */
bool has_had_no_effect(struct span error);
void program_hear(struct program *program, struct line *line);

#endif
