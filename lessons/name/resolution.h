/* Iterative and recursive name resolution, with caches (Tanenbaum and van Steen, section 5.3.3).
 *
 * Each member is the name server of one name space (name_graph.h), and the resolver of its own clients. Mount points
 * join the name spaces, and so also delegate a zone. The form of a name selects where its resolution begins, which is
 * the *closure*: a domain name at the root of the first member, a path at the member's own root, and a relative path
 * at the directory that CD has named.
 *
 * An iterative server answers RESOLVE from its own graph, with the result or with a referral to the next server. A
 * recursive one asks that server itself, and answers with its whole *trail*: the referral for each prefix of the name,
 * and the result. Whoever gets an answer caches all its steps, and "there is no such name" too. A step lives for `ttl`
 * ms after it was read from a graph. An answer tells how much of that is left, which the receiver counts from the time
 * of its question. Only the client's member repeats a question, and a server passes the repetition on.
 *
 * Invariants.
 *   NR-1   an answer is what the graphs give for the name, so both ways agree while those do not change.
 *   NR-2   no step of an answer is older than `ttl`.
 *   NR-3   a resolution ends, because the count of links and mount points travels with the question. */
#ifndef LOCKSTEP_PROTOCOL_NAME_RESOLUTION_H
#define LOCKSTEP_PROTOCOL_NAME_RESOLUTION_H

#include "lessons/name/name_graph.h"
#include "lessons/name/naming.h"

extern const struct protocol iterative_resolution_protocol, recursive_resolution_protocol;

/* The first two are the graph's rules. */
enum resolution_ablation { RESOLUTION_NEVER_EXPIRES = 2, RESOLUTION_LIFETIME_RENEWED };

enum {
    RESOLUTION_TRAIL_MAX = NAME_TURNS_MAX + 2,
    RESOLUTION_JOBS_MAX = 64, /* a further one replaces the oldest */
    RESOLUTION_CACHE_MAX = 16 /* a further entry replaces the one that would expire first */
};

/* The bulk of both messages, without the steps that are not used. RESOLVE has none. */
struct resolution_bulk {
    char path[NAME_PATH_SIZE];
    struct resolution_told {
        struct name_step step;
        uint8_t lifetime_ms[4];
    } steps[RESOLUTION_TRAIL_MAX - 1];
};

/* Reads bytes that may come from anywhere. Returns the number of steps, or -1 if they are malformed. */
int resolution_decode(struct span bytes, uint32_t member_count, struct resolution_bulk *out);
/* Adds "<vu,cs>": the path without its last labels. */
void resolution_print_path(const char *path, uint32_t without, struct text *out);

/* A name that is being resolved. The trail begins with the referral to the first server. */
struct resolution_job {
    uint64_t ticket;   /* of the question that it answers */
    uint64_t question; /* the ticket of its own question; 0: it waits for none */
    uint8_t asker, count;
    uint8_t turns; /* before it came here */
    char path[NAME_PATH_SIZE];
    struct name_step trail[RESOLUTION_TRAIL_MAX];
    int64_t until_ns[RESOLUTION_TRAIL_MAX], asked_ns;
};

struct resolution {
    struct clerk clerk;
    struct {
        struct name_graph graph;
        char context[NAME_PATH_SIZE];
    } kept;
    bool recursive;
    int64_t ttl_ms;
    uint64_t checked;                                /* the record whose graph check() saw last */
    struct resolution_job jobs[RESOLUTION_JOBS_MAX]; /* the first is for the member's own command */
    struct resolution_entry {
        uint8_t server; /* that was asked */
        char prefix[NAME_PATH_SIZE];
        struct name_step step; /* its `rest` means nothing here */
        int64_t until_ns;      /* 0: the entry is free */
    } cache[RESOLUTION_CACHE_MAX];
};

/* ---- for resolution.c (resolver.c) ---- */

#define RESOLUTION_FIELDS(FIELD, S) FIELD(S, U64, ticket) FIELD(S, U8, turns) FIELD(S, BYTES, bytes)
MESSAGE_STRUCT(resolution_message, RESOLUTION_FIELDS)
enum { RESOLUTION_RESOLVE, RESOLUTION_ANSWER };

/* Begins to resolve a path for the member's own command, or repeats its question. */
void resolver_begin(struct resolution *self, uint32_t server, const char *path);
void resolver_repeat(struct resolution *self);
void resolver_hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body);
bool resolver_is_fresh(const struct resolution *self, const struct resolution_entry *entry);

#endif
