/* The records of an archive (node/backup/archive.h) in stripes, which may be encrypted. Each record begins a stripe,
 * and each SAVED is followed by a mark. If the label says so, each stripe's bytes are one frame of zstd, which is made
 * before they are encrypted.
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
    struct buffer aside; /* a stripe's bytes before they are compressed, or expanded */
    struct ZSTD_CCtx_s *compressor;
    struct ZSTD_DCtx_s *expander;
    struct stripe_place place; /* of the walk */
    char damage[200];          /* after ARCHIVE_DAMAGED: what follows the name in a sentence */

    uint64_t record_count;
    struct catalogue *catalogue; /* NULL: none is kept */
};

/* Takes over pieces that have a label, and fails unless the secret is theirs. */
struct packed *packed_open(struct pieces *pieces, const struct secret *secret);
/* Takes over files, and begins a new backup in them. `shape` is as for secret_label. */
struct packed *packed_begin(struct pieces *pieces, struct pieces_label shape, const struct secret *secret);
void packed_close(struct packed *packed);

/* Before the walk, for who will read from `source`. */
void packed_keep_catalogue(struct packed *packed);
/* As archive_walk. */
enum archive_step packed_walk(struct packed *packed, struct archive_place *place);

void packed_write(struct packed *packed, struct span head, struct span body);

#endif
