/* The part that keeps cold values (contract/cold.h) in value files (storage/value_files.h).
 *     cold_part.c    the door, and when values are written
 *     cold_space.c   winning the space of dead values back
 *     cold_damage.c  what happens to a value that cannot be read
 *     cold_fetch.c   reading values ahead of their commands */
#ifndef LOCKSTEP_NODE_COLD_COLD_INTERNAL_H
#define LOCKSTEP_NODE_COLD_COLD_INTERNAL_H

#include "node/cold/cold_fetch.h"
#include "node/part.h"

enum { KEY_SHOWN_MAX = 40 };

enum cold_message { COLD_LACK = 52, COLD_LEND, COLD_MESSAGES_END }; /* of HEADER_NODE */

struct cold {
    struct value_home home;
    struct open_files {
        struct value_files *files;
        struct member *member; /* NULL: it has gone while the disk had a batch of these files */
    } * open;
    uint32_t open_count, open_capacity;
    struct fetches fetches;
    uint32_t awaited;          /* by the command that is being probed */
    char refusal[REASON_SIZE]; /* node_fetch_refusal */
    bool has_refusal;
};

struct member_cold {
    uint64_t least_heap_bytes; /* since its cache was last computed after a bundle */
    struct cold_door door;
    int64_t flush_ns; /* when what has been put is written, or written again; 0: nothing waits */

    /* cold_space.c */
    int64_t ask_ns;   /* no further checkpoint is asked for before */
    int64_t pass_ns;  /* when the service looks through its places again; 0: it has no reason to */
    int64_t pause_ns; /* before that */

    /* cold_damage.c */
    struct lacked {
        uint64_t place;
        uint32_t size;
        uint8_t *bytes; /* that another member has sent; NULL: none has */
        bool has_key;
        char key[KEY_SHOWN_MAX + sizeof "..."]; /* printable */
    } * lacked;
    uint32_t lacked_count, lacked_capacity;
    uint32_t condemnations; /* of files, that scrubbing has been told of */
};

static inline struct cold *cold_of(const struct node *node)
{
    return node->parts[PART_cold];
}

static inline struct member_cold *member_cold_of(const struct member *member)
{
    return member->parts[PART_cold];
}

static inline struct value_figures figures_of(const struct member *member)
{
    return member->values != nullptr ? value_files_figures(member->values) : (struct value_figures){};
}

/* cold_space.c */
void cold_space_turn(struct member *member);
/* Also of a checkpoint that was adopted. */
void cold_space_saved(struct member *member);
/* Has the service look through its places soon. */
void cold_space_hurry(struct member *member);

/* cold_damage.c. The first three are functions of the door. */
void cold_read(void *context, uint64_t place, uint8_t *out, size_t size);
bool cold_try_read(void *context, uint64_t place, uint8_t *out, size_t size);
void cold_lack(void *context, uint64_t place, size_t size, struct span key, struct span description);
/* For a value that a command wants. True: it is not to be fetched, since it is damaged. Unless another member has
 * sent it, the refusal is set. */
bool cold_damage_refuses(struct member *member, uint64_t place);
/* For one whose fetch has failed. */
void cold_damage_look(struct member *member, uint64_t place, size_t size);
void cold_damage_released(struct member *member, uint64_t place);
void cold_damage_starts(struct member *member);
void cold_damage_turn(struct member *member);
void cold_damage_free(struct member *member);
void cold_receive(struct node *node, struct peer *from, const struct header *header, struct span body);

#endif
