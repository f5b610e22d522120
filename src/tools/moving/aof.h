/* The commands that Redis writes to its append-only files and sends to its replicas, and the manifest that lists such
 * files.
 *
 *   commands = (an array of bulk strings in RESP | "#", an annotation such as a timestamp, CR LF)...
 *   manifest = lines of words that are keys and values in turn: file NAME seq NUMBER type b|i|h
 *
 * The types are the base, the increments in their order, and history, which no longer counts. */
#ifndef LOCKSTEP_CLI_MOVING_AOF_H
#define LOCKSTEP_CLI_MOVING_AOF_H

#include <limits.h>

#include "tools/common/requests.h"

/* How far some bytes have been read. More may be appended to them between calls. Begin with {0}. */
struct aof_scan {
    size_t scanned; /* up to here the commands are whole */
    size_t settled; /* and up to here no transaction is open */
    bool in_transaction;
    struct request_words words;
};

/* Moves over one more command, which is then in `words`. With REQUEST_INVALID, `scanned` is where it begins. */
enum request_status aof_scan_next(struct aof_scan *scan, struct span bytes);
/* Takes the next command off bytes that have been scanned. False at their end. */
bool aof_take(struct span *rest, struct request_words *out);

/* True if a file is empty, or begins with a command or a timestamp. */
bool aof_begins(struct span file);
/* Checks the commands of a file, which begin at byte `from`, and returns those that count. Only in the last file of a
 * source may the end be torn. */
struct span aof_check(const char *name, struct span file, size_t from, bool last);

struct aof_manifest {
    struct aof_name {
        char text[NAME_MAX + 1];
    } * files; /* in the order in which they are loaded */
    uint32_t count, capacity;
};

void aof_manifest_read(const char *name, struct span text, struct aof_manifest *out);

#endif
