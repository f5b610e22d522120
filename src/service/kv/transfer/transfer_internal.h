/* Among the files of transfers (transfer.h). The rows, whose layouts are part of the format of checkpoints:
 *
 *   transfer          one item: the fields of struct kv_transfer and the generation, a u64 each, then the prefix
 *   transfer prefix   one item: the prefix whose keys the shard owns
 *   transfer claims   prefix  ->  u16 end slot of its claim
 *   transfer turn     one item: u64 transfer, u64 its last decided attempt, i64 the time at which its turn ends
 *   transfer staged   the giver's name of a staged lock or record of ONCE  ->  its name here
 *   transfer value    the items so far of a value that comes in several frames
 *   transfer rest     the fragments so far of a frame that is larger than a piece
 *
 * A piece is a list of *frames*, whose layouts are part of the format of logs:
 *
 *   frame  = u32 size of the rest, u8 kind, body
 *   ITEMS  = the first items of the next record (record/kv_record.h)
 *   ENTRY  = u8 database, a record without the items that have come ahead
 *   LOCK   = i64 the giver's time, such a record of a lock's row
 *   GONE   = u8 database, key
 *   FOUNDED has no body. It follows the settings and functions
 *
 * Before LEVEL_RECORDS the first three have other numbers, and records of old forms. From LEVEL_PATCHES on, these
 * change a value that is staged already (transfer_patch.h):
 *
 *   REOPEN    = u64 database, u64 count of its items, key. The key goes, and its items count as having come ahead
 *   SPLICE    = u64 rank, u64 count, items. They replace so many of those that have come ahead
 *   OVERWRITE = u64 database, u64 size of the string, i64 its next deadline, u32 size, key, and any number of
 *               u64 offset, u32 size, bytes */
#ifndef LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_INTERNAL_H
#define LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_INTERNAL_H

#include "service/kv/kv_import.h"
#include "service/kv/record/kv_record_head.h"
#include "service/kv/store/kv_row.h"
#include "service/kv/script/script_rows.h"
#include "service/kv/transfer/transfer.h"
#include "service/kv/transfer/transfer_rules.h"

#define TRANSFER_CLAIMS "transfer claims"
#define TRANSFER_STAGED "transfer staged"
#define TRANSFER_VALUE "transfer value"
#define TRANSFER_REST "transfer rest"

/* The own rows that a new shard gets as they are, and those that any receiver adds to its own. */
#define TRANSFER_FOUNDING_ROWS                                                                                         \
    "settings", "settings-record", KV_IMPORT_ROW, SCRIPT_LIBRARIES, SCRIPT_FUNCTIONS, SCRIPT_LIBRARY_FUNCTIONS,        \
        TRANSFER_CLAIMS
#define TRANSFER_SCRIPT_ROWS SCRIPT_LOADED, SCRIPT_EVALUATED

#define TRANSFER_ERROR_OUTDATED "ERR the step belongs to another transfer or attempt"
#define TRANSFER_ERROR_HELD "TRYAGAIN a transaction holds the whole shard"

enum frame_kind {
    FRAME_OLD_ITEMS,
    FRAME_OLD_ENTRY,
    FRAME_GONE,
    FRAME_OLD_LOCK,
    FRAME_FOUNDED,
    FRAME_ITEMS,
    FRAME_ENTRY,
    FRAME_LOCK,
    FRAME_REOPEN,
    FRAME_SPLICE,
    FRAME_OVERWRITE,
};

/* Gives the frame that begins at that place all bytes behind it. */
static inline void frame_end(struct buffer *frames, size_t place)
{
    store_u32(frames->data + place, (uint32_t)(frames->size - place - ARGUMENT_HEADER_SIZE));
}

static inline enum kv_record_form frame_form(unsigned kind)
{
    return kind >= FRAME_ITEMS      ? RECORD_FORM
           : kind == FRAME_OLD_LOCK ? RECORD_FORM_OF_OLD_LOCK
                                    : RECORD_FORM_OF_OLD_ENTRY;
}

enum { SLICE_PATIENCE_MS = 1000 };

/* --- transfer_state.c --- */

void transfer_store(struct kv *kv);
void transfer_load_claims(struct kv *kv);
/* 0 removes the claim. */
void transfer_set_claim(struct kv *kv, const struct key_prefix *prefix, uint32_t end_slot);
/* The prefix's shard now has its keys up to that slot. */
void transfer_move_claim(struct kv *kv, const struct key_prefix *prefix, uint32_t edge);
/* The shard has only the keys of that prefix, or the ordinary ones if it is empty. */
void transfer_set_prefix(struct kv *kv, const struct key_prefix *prefix);
/* Reads the command of a step. False after an answered error. */
bool transfer_read(struct kv_call *call, struct transfer_words *words, struct span *bytes);
/* The same, and the state must have that transfer in that role. */
bool transfer_read_as(struct kv_call *call, enum transfer_role role, struct transfer_words *words, struct span *bytes);
/* TRANSFER_GIVE and TRANSFER_TAKE. */
void transfer_take_up(struct kv_call *call, enum transfer_role role);
/* Do the words name slots at the edge of those that have yet to move? */
bool transfer_is_next_slice(const struct kv_transfer *transfer, const struct transfer_words *words);
/* The slice has changed its owner. */
void transfer_pass_slice(struct kv *kv, uint64_t generation);
void transfer_answer_again(struct kv_call *call);

/* Between these two the store tells no client of its changes, and counts them as nobody's work. */
struct quiet {
    struct service_figures figures;
    uint8_t wanted;
};
struct quiet quiet_begin(struct kv *kv);
void quiet_end(struct kv *kv, struct quiet quiet);

/* Where a lock or a record of ONCE belongs. */
struct own_route {
    uint32_t slot;   /* SLOT_COUNT: a record that names no key, which every receiver gets a copy of */
    struct span key; /* as much of it as decides which prefix claims it */
};
/* False: that entry of the own database is neither. It is NULL if the key is absent. */
bool own_route_of(struct kv *kv, struct span name, const struct entry *entry, struct own_route *out);

/* --- transfer_end.c --- */

/* The keys of the slice that the shard does not own are to be dropped. */
void leftovers_begin(struct kv_transfer *transfer);
/* Drops a bounded number of them, without storing the state. True: none is left. */
bool leftovers_drop_some(struct kv *kv);

/* --- transfer_stage.c --- */

/* Returns an error, or NULL. The frames before the one that fails have been staged. */
const char *stage_frames(struct kv *kv, struct span frames);
/* Drops a staged lock or record of ONCE, by the giver's name for it. */
void stage_drop_own(struct kv *kv, struct span name);

#endif
