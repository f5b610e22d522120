/* The stable storage of a node of a protocol of one's own: a string of bytes, of which a write logs only what differs.
 *
 * A record has a sequence number, the new size, and a patch, which is a list of offsets with their new bytes. The
 * record with the number 0 begins from zeros, and so holds all. The next such record is written once those behind the
 * last are larger than the storage, so it adds a constant factor to their cost. The log is cut only before such a
 * record.
 *
 * The code sees a write as done at once, because whatever it lets the outside know afterwards waits for the record.
 *
 * The explorer keeps only short records, so there a record is the id of one that holds all. */
#include <string.h>

#include "lab/own/own_internal.h"
#include "lab/own/own_value.h"

#define OWN_STORED_FIELDS(FIELD, S) FIELD(S, BYTES, data)
MESSAGE_STRUCT(own_stored, OWN_STORED_FIELDS)

static const struct field stored_fields[] = {MESSAGE_FIELDS(own_stored, OWN_STORED_FIELDS)};
static const struct message_type record_types[] = {MESSAGE_TYPE("STABLE", own_stored, stored_fields)};
const struct message_table own_records = {.types = record_types, .count = 1};

/* ---- patches ---- */

enum { BLOCK_SIZE = 32, STRIDE_SIZE = 1024, RECORD_OVERHEAD = 32 };

/* Of at most STRIDE_SIZE bytes, as far as `data` goes. */
static bool is_same(struct span old, struct span data, size_t at, size_t size)
{
    static const uint8_t zeros[STRIDE_SIZE];
    size = size < data.size - at ? size : data.size - at;
    size_t known = at >= old.size ? 0 : size < old.size - at ? size : old.size - at;
    return (known == 0 || memcmp(data.data + at, old.data + at, known) == 0) &&
           (known == size || memcmp(data.data + at + known, zeros, size - known) == 0);
}

void own_patch_make(struct buffer *patch, size_t offset, struct span old, struct span data)
{
    for (size_t at = 0; at < data.size;) {
        if (at % STRIDE_SIZE == 0 && is_same(old, data, at, STRIDE_SIZE)) {
            at += STRIDE_SIZE;
            continue;
        }
        size_t end = at;
        while (end < data.size && !is_same(old, data, end, BLOCK_SIZE))
            end += BLOCK_SIZE;
        if (end > at) {
            own_put_number(patch, offset + at);
            own_put_bytes(patch, span_of(data.data + at, (end < data.size ? end : data.size) - at));
        }
        at = end + BLOCK_SIZE;
    }
}

void own_patch_apply(uint8_t *bytes, struct span patch, bool erase)
{
    for (const uint8_t *at = patch.data; patch.size > 0 && at < patch.data + patch.size;) {
        uint8_t *place = bytes + own_take_number(&at);
        struct span run = own_take_bytes(&at);
        if (erase)
            memset(place, 0, run.size);
        else
            memcpy(place, run.data, run.size);
    }
}

/* ---- records ---- */

static uint32_t sequence_of(struct span record)
{
    return (uint32_t)own_take_number(&record.data);
}

static void apply(struct buffer *stable, struct span record)
{
    const uint8_t *at = record.data;
    if (own_take_number(&at) == 0)
        buffer_clear(stable);
    size_t size = (size_t)own_take_number(&at), before = stable->size;
    if (size > before) {
        own_need_room(buffer_reserve(stable, size - before));
        memset(stable->data + before, 0, size - before);
    }
    stable->size = size;
    own_patch_apply(stable->data, span_of(at, (size_t)(record.data + record.size - at)), false);
}

static void count_record(struct own_stable *stable, struct span record, uint64_t position)
{
    stable->sequence = sequence_of(record);
    stable->logged = stable->sequence == 0 ? 0 : stable->logged + record.size + RECORD_OVERHEAD;
    stable->whole = stable->sequence == 0 ? position : stable->whole;
}

/* Returns the size of its head. */
static size_t begin_record(struct buffer *record, uint32_t sequence, size_t size)
{
    buffer_clear(record);
    own_put_number(record, sequence);
    own_put_number(record, size);
    return record->size;
}

static void log_record(struct own_member *self, struct span record)
{
    struct effects *out = own_calling()->out;
    struct own_stored body;
    if (self->node->explored) {
        self->node->stable_holds = own_shelve(record);
        own_need_room(self->node->stable_holds != OWN_NOTHING);
        self->stable.shelved = self->node->stable_holds;
        body.data = effects_copy(out, &self->stable.shelved, sizeof self->stable.shelved);
    } else {
        own_count_burst(self, 0, record.size);
        body.data = own_lend_copy(self->node, record);
    }
    self->written = effect_store(out, &own_records, 0, 0, &body);
    count_record(&self->stable, record, self->written);
}

/* ---- reading and writing ---- */

struct span own_stable_read(const char *function)
{
    const struct own_member *self = own_acting(function);
    struct own_node *node = self->node;
    if (node->explored && self->stable.shelved == OWN_NOTHING)
        buffer_clear(&node->stable);
    else if (node->explored && node->stable_holds != self->stable.shelved)
        apply(&node->stable, own_shelved(self->stable.shelved));
    node->stable_holds = self->stable.shelved;
    return buffer_span(&node->stable);
}

void own_stable_write(size_t size, size_t offset, struct span data)
{
    static struct buffer record;
    struct span old = own_stable_read("lockstep_store");
    struct own_member *self = own_calling()->member;
    struct own_node *node = self->node;
    record.heap = own_heap();
    size_t head = begin_record(&record, self->stable.sequence + 1, size);
    own_patch_make(&record, offset,
                   offset < old.size ? span_of(old.data + offset, old.size - offset) : (struct span){0}, data);
    if (record.size == head && size == old.size)
        return;
    node->stable_holds = OWN_NOTHING;
    apply(&node->stable, buffer_span(&record));
    if (node->explored || old.size == 0 || size <= OWN_SMALL_STABLE || self->stable.logged + record.size > size) {
        begin_record(&record, 0, size);
        own_patch_make(&record, 0, (struct span){0}, buffer_span(&node->stable));
    }
    log_record(self, buffer_span(&record));
}

/* A damaged disk may have lost records. Those that build on a lost one are passed over. */
void own_stable_restore(struct own_member *self, const struct event_restore *restore)
{
    if (restore->kind != RESTORE_RECORD)
        return;
    struct span record = ((const struct own_stored *)restore->body)->data;
    if (self->node->explored) {
        memcpy(&self->stable.shelved, record.data, sizeof self->stable.shelved);
    } else if (sequence_of(record) == 0 ||
               (self->node->stable.size > 0 && sequence_of(record) == self->stable.sequence + 1)) {
        apply(&self->node->stable, record);
        count_record(&self->stable, record, restore->position);
    }
}

void own_stable_step(struct own_member *self, const struct event *event, struct effects *out)
{
    struct own_stable *stable = &self->stable;
    if (event->kind == EVENT_STATE) {
        stable->keep_from = 0;
        stable->checkpointing = false;
    }
    if (event->kind != EVENT_STORED || stable->checkpointing)
        return;
    if (event->stored.cut != 0 && stable->keep_from == 0)
        stable->keep_from = stable->whole;
    stable->checkpointing = stable->keep_from != 0 && event->stored.position >= stable->keep_from;
    if (stable->checkpointing)
        effect_checkpoint(out, stable->keep_from, (struct span){0});
}

/* ---- for C ---- */

static void check_size(size_t size)
{
    if (size < 1 || size > LOCKSTEP_STABLE_MAX)
        own_misuse("stored %zu bytes, but stable storage takes 1 to %d (LOCKSTEP_STABLE_MAX)", size,
                   LOCKSTEP_STABLE_MAX);
}

void lockstep_store(const void *data, size_t size)
{
    check_size(size);
    own_stable_write(size, 0, span_of(data, size));
}

void lockstep_store_part(const void *data, size_t size, const void *part, size_t part_size)
{
    size_t offset = (uintptr_t)part - (uintptr_t)data;
    check_size(size);
    if (offset > size || part_size > size - offset)
        own_misuse("gave lockstep_store_part() a part of %zu bytes that does not lie within the %zu of its data",
                   part_size, size);
    own_stable_write(size, offset, span_of(part, part_size));
}

bool lockstep_load(void *data, size_t size)
{
    struct span stable = own_stable_read("lockstep_load");
    if (stable.size == 0)
        return false;
    if (size != stable.size)
        own_misuse("loaded %zu bytes, but %zu were stored; each lockstep_store() replaces all that was there", size,
                   stable.size);
    memcpy(data, stable.data, size);
    return true;
}
