/* A file server's table of open files, as a module with two implementations that can replace each other.
 *
 * Their contract is the state that they hand over: one entry for each client. A *slot* is where a module keeps an
 * entry, and means nothing to another module. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_OPEN_FILES_H
#define LOCKSTEP_PROTOCOL_SHAPE_OPEN_FILES_H

#include "lessons/clerk/clerk.h"

struct open_file {
    uint64_t handle; /* 0: the client has no open file */
    uint64_t ticket; /* of its last request */
    uint64_t next;   /* block, which has been read ahead */
    uint64_t idle_ticks;
};

/* All zeros is an empty table of either module. */
struct open_files {
    struct open_file slots[CLERK_MEMBERS_MAX];
    uint64_t used;                      /* of the list */
    uint8_t clients[CLERK_MEMBERS_MAX]; /* of the list, by slot */
};

struct open_files_module {
    /* Makes an empty entry if the client has none. */
    uint32_t (*slot_of)(struct open_files *table, uint32_t client);
    void (*hand_over)(const struct open_files *table, struct open_file by_client[CLERK_MEMBERS_MAX]);
};

enum { OPEN_FILES_MODULES = 2 };
extern const struct open_files_module open_files_modules[OPEN_FILES_MODULES];
extern const char *const open_files_names[OPEN_FILES_MODULES + 1]; /* ends with NULL */

/* Rebuilds the table for another module. Returns the number of open files. */
uint32_t open_files_convert(struct open_files *table, const struct open_files_module *from,
                            const struct open_files_module *to);

#endif
