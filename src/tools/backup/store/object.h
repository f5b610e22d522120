/* The objects of one file in object storage (store.h). All numbers are little-endian.
 *
 *     object = "LKOBJECT", u32 version, u32 size of the ending, u64 number, u64 writer,
 *              u64 number and u64 writer of its predecessor, 32 bytes hash of the predecessor,
 *              data, ending, 32 bytes hash: BLAKE2b of all before it
 *     ending = 16 random bytes, state; encrypted like a stripe at offset 0, with those bytes as its two tags
 *     state  = u64 offset and u64 previous tag of the next stripe, u64 size of the archive, u64 start of its chapter,
 *              u64 cluster, i64 time of the save, group...
 *     group  = u32 number, u32 CRC, u64 first and u64 last index and i64 time of its last delivery, u64 size of its state
 *
 * The data of a chain of objects, put together, is a compressed backup in 1+0 pieces (pieces/pieces.h). Object 0 has no
 * predecessor, and its data is the head of that piece.
 *
 * An object with an ending is a *manifest*, and one without is a *part*. A manifest's data ends a save, and it commits
 * the chain that leads to it. Its ending has all that the next save needs, which therefore reads no other object but
 * the first. Parts that no manifest follows are those of unfinished saves. */
#ifndef LOCKSTEP_CLI_BACKUP_STORE_OBJECT_H
#define LOCKSTEP_CLI_BACKUP_STORE_OBJECT_H

#include "tools/backup/pieces/pieces.h"
#include "node/backup/archive.h"

#define OBJECT_MAGIC "LKOBJECT"
enum { OBJECT_HEAD_SIZE = 80, OBJECT_HASH_SIZE = 32, OBJECTS_IN_FOLDER = 1000, OBJECT_NUMBER_MAX = 999999999 };
enum { OBJECT_DATA_SIZE_MAX = 16 << 20, OBJECT_SIZE_MAX = OBJECT_DATA_SIZE_MAX + (128 << 10) };

struct object_id {
    uint64_t number, writer;
    bool is_manifest;
};

struct object_link {
    struct object_id id;
    uint8_t hash[OBJECT_HASH_SIZE];
};

struct object {
    struct object_link self, previous; /* it is not stored whether `previous` is a manifest */
    struct span data, ending;
};

/* ---- names ---- */

struct object_name {
    char text[64];
};
/* With its folder: "000001/000001234-01a2b3c4d5e6f708.save". */
struct object_name object_name_of(struct object_id id);
/* Takes only what object_name_of gives. */
bool object_parse_name(const char *name, struct object_id *out);
/* By number, and then by writer. */
int object_order(struct object_id one, struct object_id other);

/* ---- bytes ---- */

/* Appends it, and fills in its hash. */
void object_encode(struct object *object, struct buffer *out);
/* From what is stored under that name. `out` points into the bytes. 0; ERROR_CORRUPT; ERROR_VERSION. */
int object_decode(struct object_id id, struct span bytes, struct object *out);

/* The state in an ending. */
void object_state_encode(struct stripe_place next, const struct archive_place *place, struct buffer *out);
bool object_state_decode(struct span bytes, struct stripe_place *next, struct archive_place *place);

/* ---- chains ---- */

#define CHAIN_NONE UINT32_MAX

struct chain_entry {
    struct object object; /* without its bytes; only its id is known unless it is whole */
    bool is_whole;

    /* Filled in by chain_find: */
    uint32_t previous; /* the place of its predecessor, or CHAIN_NONE */
    uint32_t flaw;     /* that of an object in its chain which is not whole or lacks its predecessor, or CHAIN_NONE */
    bool is_chosen;
};

/* Sorts all objects of a file, and chooses the chain of the last manifest that has no flaw. Returns the place of the
 * last manifest of all, or CHAIN_NONE. If that has a flaw, the file is damaged. */
uint32_t chain_find(struct chain_entry *entries, uint32_t count);

#endif
