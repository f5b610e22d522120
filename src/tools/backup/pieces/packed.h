/* The records of an archive (node/backup/archive.h) in stripes, which may be encrypted. Each record begins a stripe,
 * and each SAVED is followed by a mark.
 *
 * A restore reads the archive once for each group. So that it need not decrypt the other groups' records, the first
 * reading notes where each record lies. That catalogue goes to a temporary file if it grows, and holds no data. */
#ifndef LOCKSTEP_CLI_BACKUP_PIECES_PACKED_H
#define LOCKSTEP_CLI_BACKUP_PIECES_PACKED_H

#include "tools/backup/chapter.h"
#include "tools/backup/pieces/secret.h"

struct packed {
    struct record_source source; /* of the records that packed_walk has passed */
    struct pieces *pieces;
    uint8_t key[SECRET_KEY_SIZE];
    struct buffer record;
    struct stripe_place place; /* of the walk */
    char damage[200];          /* after ARCHIVE_DAMAGED: what follows the name in a sentence */

    uint64_t record_count;
    struct catalogue *catalogue; /* NULL: none is kept */
};

/* Takes over pieces that have a label, and fails unless the secret is theirs. */
struct packed *packed_open(struct pieces *pieces, const struct secret *secret);
/* Takes over files, and begins a new backup in them. */
struct packed *packed_begin(struct pieces *pieces, uint32_t k, uint32_t m, const struct secret *secret);
void packed_close(struct packed *packed);

/* Before the walk, for who will read from `source`. */
void packed_keep_catalogue(struct packed *packed);
/* As archive_walk. */
enum archive_step packed_walk(struct packed *packed, struct archive_place *place);

void packed_write(struct packed *packed, struct span head, struct span body);

#endif
