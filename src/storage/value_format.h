/* The format of value files (value_files.h), and of the list by which a checkpoint names some of them.
 *
 *   name  = "values-<group>-<start, in hexadecimal digits>-<serial>"
 *   block = 4,092 bytes of values, u32 checksum of them, of the file's name and of the block's offset
 *   list  = for each file: u32 its number in the places, u32 size, u64 start, u32 serial, u64 hash of each frame
 *   frame = the values' bytes of 16 blocks, filled up with zeros to the content of a checkpoint's frame
 *
 * The numbers of a list ascend. A name is unique in the cluster, and a file keeps it when another member copies it.
 * Each block can be judged by itself, which is what a mirror needs. Frames are how a file appears in the content of a
 * checkpoint (checkpoint.c). */
#ifndef LOCKSTEP_STORAGE_VALUE_FORMAT_H
#define LOCKSTEP_STORAGE_VALUE_FORMAT_H

#include "base/bytes.h"
#include "storage/disk.h"

enum {
    VALUE_BLOCK_CONTENT = DISK_ALIGNMENT - 4,
    VALUE_FRAME_BYTES = 16 * DISK_ALIGNMENT, /* of a file */
    VALUE_LIST_HEAD_SIZE = 20,
};

struct value_name {
    uint32_t group;
    uint32_t serial; /* among the files of that start */
    uint64_t start;  /* of the node that has written the file; the id of that node is in its highest bits */
};
enum { VALUE_START_NODE_SHIFT = 48 };

static inline bool value_name_equal(struct value_name one, struct value_name other)
{
    return one.group == other.group && one.serial == other.serial && one.start == other.start;
}

void value_name_print(char out[DISK_NAME_SIZE_MAX], struct value_name name);
/* False unless that is the name of a value file. */
bool value_name_parse(const char *text, struct value_name *out);

/* Of the checksums. */
uint32_t value_seed(const char *name);
/* Of whole blocks that lie at that offset of their file. */
void value_blocks_seal(uint32_t seed, uint64_t offset, uint8_t *blocks, size_t size);
bool value_blocks_are_whole(uint32_t seed, uint64_t offset, const uint8_t *blocks, size_t size);
/* Copies `size` bytes of values, which begin so far into the first block. They may be moved towards the front. */
void value_blocks_copy(const uint8_t *blocks, size_t skipped, uint8_t *out, size_t size);

/* Fills `size` bytes of blocks from the contents of frames. They are yet to be sealed. */
void value_blocks_of_frames(const uint8_t *frames, uint8_t *blocks, size_t size);

static inline uint32_t value_frames_of(uint64_t file_size)
{
    return (uint32_t)((file_size + VALUE_FRAME_BYTES - 1) / VALUE_FRAME_BYTES);
}

struct listed_file {
    uint32_t number, size, serial;
    uint64_t start;
    struct span hashes;
};

static inline struct value_name value_name_of(uint32_t group, const struct listed_file *file)
{
    return (struct value_name){group, file->serial, file->start};
}

/* False at the end of the list, and where it is malformed. Then `rest` stays as it is. */
bool value_list_next(struct span *rest, struct listed_file *out);
bool value_list_has(struct span list, struct value_name name);
/* The frames of all its files. UINT64_MAX: it is malformed. */
uint64_t value_list_frames(struct span list);

#endif
