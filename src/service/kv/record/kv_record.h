/* A *record* is a key with its value as bytes. Checkpoints, transfers and loans all consist of records.
 *
 *   record = head (kv_record_head.h), key, value
 *   value  = the bytes of a string; or u64 count, and so many items of a row
 *   item   = u32 key size, u32 value size, key, value
 *
 * What the items mean stands in each type's header, and is part of the format. Nothing here looks at that.
 *
 * A long value is written and read in pieces, which may end anywhere. The writer goes on from a position. The reader
 * takes the items that are complete and returns the rest, which its caller keeps until more comes: a checkpoint's
 * reader in memory, and the receiver of a transfer or a loan in its replicated state.
 *
 * Old checkpoints and logs have the same facts in other orders. Each such *form* is only another list of fields. */
#ifndef LOCKSTEP_SERVICE_KV_RECORD_H
#define LOCKSTEP_SERVICE_KV_RECORD_H

#include "base/buffer.h"
#include "service/kv/store/kv_entry.h"

enum kv_record_form {
    RECORD_FORM,
    RECORD_FORM_OF_STRINGS, /* in checkpoints of format 1 */
    /* Before LEVEL_RECORDS. No count follows the key, and an item is u32 key size, key, u32 value size, value. */
    RECORD_FORM_OF_OLD_ENTRY, /* in a transfer */
    RECORD_FORM_OF_OLD_LOCK,  /* the same */
    RECORD_FORM_OF_OLD_LOAN,
};

enum { RECORD_COUNT_SIZE = 8, RECORD_ITEM_HEAD_SIZE = 8 };
#define RECORD_UNCOUNTED UINT64_MAX

/* A string or a row. The other is empty. */
struct kv_record_value {
    struct span bytes;
    struct items row;
};

struct kv_record {
    enum kv_record_form form;
    uint8_t type, encoding;
    uint32_t value_size; /* of a string, or RECORD_COUNT_SIZE */
    uint32_t use;
    uint64_t version;
    int64_t deadline_ms;
    uint64_t count; /* bytes of a string, or items of a row; RECORD_UNCOUNTED: an old form does not tell */
    struct span key;
    struct kv_record_value value;
};

/* Of a value's next byte. The first is all zeros. */
struct kv_record_position {
    uint64_t rank;   /* of an item */
    uint64_t offset; /* in its bytes, or in those of a string */
};

/* Appends at most `size` bytes of a string, or of the items before the rank `end`, and moves the position. True: that
 * was all. It also stops when the heap is full. */
bool kv_record_write_piece(const struct kv_record_value *value, enum kv_record_form form, struct kv_record_position *at,
                           uint64_t end, size_t size, struct buffer *out);

/* Reads up to the string or the first item, and leaves the rest in value.bytes. False: the bytes are malformed. */
bool kv_record_read(struct span bytes, enum kv_record_form form, struct kv_record *out);

/* The bytes of the item that begins with that head, with the head. Not for an old form. */
static inline uint64_t kv_record_item_size(const uint8_t head[RECORD_ITEM_HEAD_SIZE])
{
    return (uint64_t)RECORD_ITEM_HEAD_SIZE + load_u32(head) + load_u32(head + 4);
}

/* False: the next item is not complete, and nothing is taken. */
bool kv_record_next_item(struct span *rest, enum kv_record_form form, struct item *out);

/* Appends the complete items to the row, and returns the rest. The caller has seen to room. */
struct span kv_record_read_items(struct span bytes, enum kv_record_form form, struct items *row);

/* Once all items have moved from value.bytes to value.row: is the value what the head has announced? */
bool kv_record_is_whole(const struct kv_record *record);

#endif
