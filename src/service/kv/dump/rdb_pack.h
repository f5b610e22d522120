/* Sequences of strings and integers that RDB keeps inside one string.
 *
 *   listpack = u32 size, u16 count, (element, its size to be read backwards)..., 0xff
 *   ziplist  = u32 size, u32 offset of the last, u16 count, (size of the one before, element)..., 0xff
 *   zipmap   = u8 pairs, (size, name, size, u8 spare, value, spare bytes)..., 0xff
 *   intset   = u32 width, u32 count, ascending integers
 *
 * A count that its field cannot hold is unknown. All sizes, counts and offsets are checked. */
#ifndef LOCKSTEP_SERVICE_KV_DUMP_RDB_PACK_H
#define LOCKSTEP_SERVICE_KV_DUMP_RDB_PACK_H

#include "base/number.h"
#include "service/kv/dump/rdb.h"

enum rdb_packing { PACK_NONE, PACK_LISTPACK, PACK_ZIPLIST, PACK_ZIPMAP, PACK_INTSET };

/* A copy reads the same again. */
struct rdb_pack {
    struct rdb_reader reader;
    enum rdb_packing packing;
    uint64_t count, taken;
    uint64_t previous_size, last_size; /* in a ziplist */
    unsigned width;                    /* in an intset */
    int64_t previous;
    char digits[3][NUMBER_INTEGER_SIZE_MAX];
};

struct rdb_pack rdb_pack_open(struct span bytes, enum rdb_packing packing);

static inline bool rdb_pack_more(const struct rdb_pack *pack)
{
    return pack->reader.rest.size > 0;
}

/* An integer comes in decimal; the last three elements stay valid. */
struct span rdb_pack_next(struct rdb_pack *pack);
int64_t rdb_pack_integer(struct rdb_pack *pack);
/* True when all was read, and nothing was wrong. */
bool rdb_pack_whole(const struct rdb_pack *pack);

/* Writes a listpack, as a string. */
struct rdb_packer {
    struct rdb_writer *writer;
    size_t begin;
    uint64_t count;
    bool for_7;
};

/* Redis 7.0 ends an element of 2^14 - 1, 2^21 - 1 or 2^28 - 1 bytes with one byte more than Redis 8.8 and Valkey 9.1
 * do, and each refuses the other's form. Both forms are read here; `for_7` says which one is written. */
struct rdb_packer rdb_packer_begin(struct rdb_writer *writer, bool for_7);
void rdb_packer_string(struct rdb_packer *packer, struct span string);
/* Of two's complement. */
void rdb_packer_integer(struct rdb_packer *packer, uint64_t number);
void rdb_packer_end(struct rdb_packer *packer);

#endif
