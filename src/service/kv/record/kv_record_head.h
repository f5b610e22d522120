/* The head and the key of a record (kv_record.h). These are inline, since a checkpoint needs them for each key. */
#ifndef LOCKSTEP_SERVICE_KV_RECORD_HEAD_H
#define LOCKSTEP_SERVICE_KV_RECORD_HEAD_H

#include "service/kv/kv_state.h"

/* The members of struct kv_record that each head has, with their bytes. */
#define RECORD_HEAD_OF_STRINGS(F) F(key.size, 4) F(value_size, 4) F(version, 8) F(deadline_ms, 8)
#define RECORD_HEAD(F) RECORD_HEAD_OF_STRINGS(F) F(use, 4) F(type, 1) F(encoding, 1)
#define RECORD_HEAD_OF_OLD_ENTRY(F) F(type, 1) F(encoding, 1) F(use, 4) F(deadline_ms, 8) F(key.size, 4)
#define RECORD_HEAD_OF_OLD_LOCK(F) F(key.size, 4)
#define RECORD_HEAD_OF_OLD_LOAN(F) F(type, 1) F(encoding, 1) F(deadline_ms, 8) F(count, 8)

/* Does F for each field of the head of that form. */
#define RECORD_FOR_FIELDS(form, F)                                                                                     \
    switch (form) {                                                                                                    \
    case RECORD_FORM:                                                                                                  \
        RECORD_HEAD(F) break;                                                                                          \
    case RECORD_FORM_OF_STRINGS:                                                                                       \
        RECORD_HEAD_OF_STRINGS(F) break;                                                                               \
    case RECORD_FORM_OF_OLD_ENTRY:                                                                                     \
        RECORD_HEAD_OF_OLD_ENTRY(F) break;                                                                             \
    case RECORD_FORM_OF_OLD_LOCK:                                                                                      \
        RECORD_HEAD_OF_OLD_LOCK(F) break;                                                                              \
    case RECORD_FORM_OF_OLD_LOAN:                                                                                      \
        RECORD_HEAD_OF_OLD_LOAN(F) break;                                                                              \
    }

static inline size_t kv_record_head_size(enum kv_record_form form)
{
    size_t size = 0;
#define ADD(member, bytes) size += (bytes);
    RECORD_FOR_FIELDS(form, ADD)
#undef ADD
    return size;
}

static inline bool kv_record_has_count(const struct kv_record *record)
{
    return record->form == RECORD_FORM && record->type != TYPE_STRING;
}

/* It borrows from the entry. */
static inline struct kv_record kv_record_of(struct kv *kv, const struct entry *entry, enum kv_record_form form)
{
    const bool is_string = entry->type == TYPE_STRING;
    const struct items row = entry_items(kv, entry);
    return (struct kv_record){.form = form,
                              .type = entry->type,
                              .encoding = entry->encoding,
                              .value_size = entry_value_size(entry),
                              .use = entry->use,
                              .version = entry->version,
                              .deadline_ms = entry_deadline_ms(entry),
                              .count = is_string ? entry_value_size(entry) : items_count(&row),
                              .key = entry_key(entry),
                              .value = {is_string ? entry_string(kv, entry) : (struct span){0}, row}};
}

/* These two return the end of what they have written. */
static inline uint8_t *kv_record_put_bytes(uint8_t *at, struct span bytes)
{
    if (bytes.size > 0)
        memcpy(at, bytes.data, bytes.size);
    return at + bytes.size;
}

static inline uint8_t *kv_record_put_number(uint8_t *at, uint64_t number, size_t size)
{
    if (size == 8)
        store_u64(at, number);
    else if (size == 4)
        store_u32(at, (uint32_t)number);
    else
        *at = (uint8_t)number;
    return at + size;
}

/* Appends all but the items. A caller who sends a string in pieces empties value.bytes first. False: the heap is full,
 * and nothing has changed. */
[[gnu::always_inline]] static inline bool kv_record_write(const struct kv_record *record, struct buffer *out)
{
    size_t value_size = kv_record_has_count(record) ? RECORD_COUNT_SIZE : record->value.bytes.size;
    uint8_t *at = buffer_grow(out, kv_record_head_size(record->form) + record->key.size + value_size);
    if (at == nullptr)
        return false;
#define PUT(member, bytes) at = kv_record_put_number(at, (uint64_t)record->member, bytes);
    RECORD_FOR_FIELDS(record->form, PUT)
#undef PUT
    at = kv_record_put_bytes(at, record->key);
    if (kv_record_has_count(record))
        store_u64(at, record->count);
    else
        (void)kv_record_put_bytes(at, record->value.bytes);
    return true;
}

static inline uint64_t kv_record_take_number(const uint8_t **at, size_t size)
{
    const uint8_t *bytes = *at;
    *at += size;
    return size == 8 ? load_u64(bytes) : size == 4 ? load_u32(bytes) : *bytes;
}

/* Of kv_record_head_size bytes. The key then has only its size. False: they are malformed. */
[[gnu::always_inline]] static inline bool kv_record_read_head(const uint8_t *head, enum kv_record_form form,
                                                              struct kv_record *out)
{
    *out = (struct kv_record){
        .form = form, .type = form == RECORD_FORM_OF_OLD_LOCK ? TYPE_LIST : TYPE_STRING, .count = RECORD_UNCOUNTED};
#define TAKE(member, bytes) out->member = (typeof(out->member))kv_record_take_number(&head, bytes);
    RECORD_FOR_FIELDS(form, TAKE)
#undef TAKE
    if (form == RECORD_FORM && out->type == TYPE_STRING)
        out->count = out->value_size;
    return out->type < TYPE_COUNT && out->encoding < ENCODING_COUNT && out->value_size <= ENTRY_VALUE_SIZE_MAX &&
           (!kv_record_has_count(out) || out->value_size == RECORD_COUNT_SIZE);
}

#endif
