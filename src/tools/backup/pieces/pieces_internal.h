/* The bytes of heads and blocks (pieces.h). */
#ifndef LOCKSTEP_CLI_BACKUP_PIECES_PIECES_INTERNAL_H
#define LOCKSTEP_CLI_BACKUP_PIECES_PIECES_INTERNAL_H

#include "base/crc32c.h"
#include "tools/backup/pieces/pieces.h"
#include "tools/backup/pieces/watched.h"

enum { HEAD_VERSION = 8, HEAD_K = 12, HEAD_M, HEAD_SECRET, HEAD_NUMBER, HEAD_ID };
enum { HEAD_PASSES = 32, HEAD_MEMORY = 36, HEAD_KEY_CHECK = 40, HEAD_CRC = 60 };
enum { PIECE_VERSION = 1, PIECE_VERSION_COMPRESSED };
enum { BLOCK_SIZE_AT = 4, BLOCK_TAG_AT = 8, BLOCK_PREVIOUS_AT = 16 };
#define BLOCK_MARK "SAVE"
#define BLOCK_GOES_ON UINT32_C(0x80000000)

static inline uint32_t piece_count(const struct pieces *pieces)
{
    return (uint32_t)pieces->label.k + pieces->label.m;
}

static inline size_t share_size(const struct pieces *pieces, uint32_t stripe_size)
{
    return ((size_t)stripe_size + pieces->label.k - 1) / pieces->label.k;
}

static inline struct stripe_place place_behind(const struct pieces *pieces, const struct stripe *stripe)
{
    return (struct stripe_place){stripe->place.offset + BLOCK_HEAD_SIZE + share_size(pieces, stripe->size),
                                 stripe->tag};
}

static inline uint32_t block_crc(const struct pieces *pieces, uint32_t number, uint64_t offset,
                                 const uint8_t head[BLOCK_HEAD_SIZE], struct span share)
{
    uint8_t where[12];
    store_u32(where, number);
    store_u64(where + 4, offset);
    uint32_t crc = crc32c(crc32c(0, pieces->label.id, sizeof pieces->label.id), where, sizeof where);
    return crc32c(crc32c(crc, head + BLOCK_SIZE_AT, BLOCK_HEAD_SIZE - BLOCK_SIZE_AT), share.data, share.size);
}

void piece_head_encode(const struct pieces_label *label, uint32_t number, uint8_t out[PIECE_HEAD_SIZE]);
/* Takes the label, and makes room for its stripes. */
void pieces_adopt(struct pieces *pieces, const struct pieces_label *label);
/* False: the file ends before, or `error` says what failed. */
bool piece_read_at(struct piece_file *file, uint64_t offset, uint8_t *out, size_t size);
/* Does the file have a block at that offset that is whole as one of piece `number`? It overwrites no stripe. */
bool piece_has_block(struct pieces *pieces, struct piece_file *file, uint32_t number, uint64_t offset);
/* Computes the shares in `bytes` that `have` lacks. */
void pieces_complete(struct pieces *pieces, uint64_t have, size_t share);

/* These return false with errno. */
bool piece_put_head(const struct pieces *pieces, struct piece_file *file);
/* Its share of the stripe in `bytes`. */
bool piece_put_block(struct pieces *pieces, struct piece_file *file, const struct stripe *stripe);
bool piece_sync(const struct pieces *pieces, const struct piece_file *file);

/* A writer cannot use that file, as the sentence says. It goes on without it if it may, and otherwise fails. */
__attribute__((format(printf, 3, 4))) void piece_lose(struct pieces *pieces, struct piece_file *file,
                                                      const char *format, ...);
/* Is there a piece that it may still do without? */
bool pieces_may_lose(const struct pieces *pieces);
/* Notes on which file systems the pieces are, and which are lost. */
void pieces_note_disks(const struct pieces *pieces);

#endif
