/* Digests of slices of the state, which the members of a group compare (service.slice).
 *
 * A place is a database, a hash, and an offset in the value of the key with that hash: bytes of a string, or items of
 * a row. So a slice ends inside a large value too. The hash of a key is the same on all members, and the digests of the
 * entries are added, so neither the layout of a table nor the order of equal hashes counts.
 *
 * A digest by hashes takes those that the stubs of cold values have. It reads only a very long string, and the leaves
 * at which a slice begins and ends. */
#include "service/kv/kv_state.h"

enum { ENTRY_COST_BYTES = 64, ITEM_COST_BYTES = 16 };                   /* beside their own bytes */
enum { HASHED_STRING_BYTES_MAX = 1 << 20, WHOLE_ROW_BYTES_MAX = 4096 }; /* which a slice does not cut */
#define NOTHING_LEFT UINT64_MAX

static uint64_t mix_bytes(uint64_t digest, struct span bytes)
{
    static const uint64_t key[2] = {UINT64_C(0x666f206563696c73), UINT64_C(0x6574617473206120)};
    return hash_mix(digest, hash_keyed(key, bytes.data, bytes.size));
}

/* These return the offset at which the value goes on, or NOTHING_LEFT. Each takes something, however few the bytes. */

static uint64_t take_string(struct span value, uint64_t offset, uint64_t bytes, struct service_slice *part)
{
    if (offset >= value.size)
        return NOTHING_LEFT;
    uint64_t left = value.size - offset, size = left < bytes ? left : bytes;
    part->digest = mix_bytes(part->digest, span_of(value.data + offset, (size_t)size));
    part->bytes += size;
    return size == left ? NOTHING_LEFT : offset + size;
}

static uint64_t take_row(const struct items *row, uint64_t rank, uint64_t bytes, struct service_slice *part)
{
    uint64_t count = items_count(row), taken = 0;
    part->digest = hash_mix(part->digest, count);
    if (rank >= count)
        return NOTHING_LEFT;
    struct items_cursor cursor = items_from(row, rank);
    for (struct item item; taken < bytes && items_next(&cursor, &item); rank++) {
        part->digest = mix_bytes(mix_bytes(part->digest, item.key), item.value);
        taken += ITEM_COST_BYTES + item.key.size + item.value.size;
    }
    part->bytes += taken;
    return taken < bytes || rank >= count ? NOTHING_LEFT : rank;
}

static uint64_t take_hashes(struct kv *kv, const struct entry *entry, uint64_t offset, uint64_t bytes,
                            struct service_slice *part)
{
    struct cold_value *value = entry_cold_value(entry);
    if (entry->type != TYPE_STRING) {
        const struct items row = entry_items(kv, entry);
        const struct items_part taken = items_digest_from(&row, kv->spec->hash_key, offset,
                                                          items_bytes(&row) > WHOLE_ROW_BYTES_MAX ? bytes : UINT64_MAX);
        part->digest = hash_mix(hash_mix(part->digest, items_count(&row)), taken.digest);
        part->bytes += taken.bytes;
        part->is_unknown = taken.is_damaged;
        return taken.end < items_count(&row) ? taken.end : NOTHING_LEFT;
    }
    if (entry_value_size(entry) > HASHED_STRING_BYTES_MAX) {
        part->is_unknown = value != NULL && !cold_try_warm(&kv->cold, value);
        return part->is_unknown ? NOTHING_LEFT : take_string(entry_string(kv, entry), offset, bytes, part);
    }
    const struct span string = value == NULL ? entry_string(kv, entry) : (struct span){0};
    part->digest = hash_mix(part->digest,
                            value != NULL ? value->hash : hash_keyed(kv->spec->hash_key, string.data, string.size));
    part->bytes += entry_value_size(entry);
    return NOTHING_LEFT;
}

static uint64_t take_entry(struct kv *kv, const struct entry *entry, uint64_t offset, uint64_t bytes, bool by_hashes,
                           struct service_slice *slice)
{
    struct service_slice part = {.digest = mix_bytes(entry->version, entry_key(entry)),
                                 .bytes = ENTRY_COST_BYTES + entry->key_size};
    struct items row = entry_items(kv, entry);
    part.digest = hash_mix(part.digest, (uint64_t)entry_deadline_ms(entry));
    part.digest = hash_mix(part.digest, (uint64_t)entry->use << 16 | (uint64_t)entry->type << 8 | entry->encoding);
    uint64_t rest = by_hashes                    ? take_hashes(kv, entry, offset, bytes, &part)
                    : entry->type == TYPE_STRING ? take_string(entry_string(kv, entry), offset, bytes, &part)
                                                 : take_row(&row, offset, bytes, &part);
    slice->is_unknown |= part.is_unknown;
    slice->digest += part.digest;
    slice->bytes += part.bytes;
    return rest;
}

/* Goes on at slice->next, and moves that. True: the database is at its end. The position never falls, even if a key has
 * changed in memory and so lies at the wrong place. */
static bool take_database(struct kv *kv, uint64_t bytes, bool by_hashes, struct service_slice *slice)
{
    struct service_place *at = &slice->next;
    const struct table *table = kv->databases[at->table]->table;
    uint64_t rest = NOTHING_LEFT, allowed = bytes - slice->bytes;
    struct table_cursor cursor;
    slice->digest = hash_mix(hash_mix(slice->digest, kv->swapped[at->table]), table->count);
    if (table->count == 0)
        return true;
    kv_table_seek(table, at->position, &cursor);
    for (const struct entry *entry; (entry = kv_table_next(table, &cursor)) != NULL;) {
        uint64_t hash = kv_table_hash(table, entry_key(entry));
        if (hash < at->position && slice->bytes >= bytes) { /* only behind such a key */
            *at = (struct service_place){.table = at->table, .position = at->position + 1};
            return false;
        }
        if (hash > at->position) {
            if (rest != NOTHING_LEFT)
                break;
            *at = (struct service_place){.table = at->table, .position = hash};
            if (slice->bytes >= bytes)
                return false;
            allowed = bytes - slice->bytes;
        }
        uint64_t own_rest = take_entry(kv, entry, at->offset, allowed, by_hashes, slice);
        rest = own_rest < rest ? own_rest : rest;
    }
    at->offset = rest;
    return rest == NOTHING_LEFT;
}

struct service_slice kv_slice(void *self, struct service_place from, uint64_t bytes)
{
    struct kv *kv = self;
    struct service_slice slice = {.digest = (uint64_t)kv->now_ns, .next = from};
    if (from.table == 0 && from.position == 0 && from.offset == 0)
        slice.digest += kv_gone_digest(kv);
    while (slice.next.table < KV_ALL_DATABASES && slice.bytes < bytes &&
           take_database(kv, bytes, from.by_hashes, &slice))
        slice.next = (struct service_place){.table = slice.next.table + 1};
    slice.is_last = slice.next.table >= KV_ALL_DATABASES;
    slice.next.by_hashes = from.by_hashes;
    return slice;
}

/* The own database is never swapped, so this number is 0 in every sound state. */
bool kv_is_spoiled(const void *self)
{
    return ((const struct kv *)self)->swapped[KV_OWN] != 0;
}

bool kv_spoil(void *self, struct span key, uint64_t draw)
{
    struct kv *kv = self;
    struct entry *entry = key.size > 0 ? kv_store_find(kv, 0, key).entry : NULL;
    if (!kv->typed || (key.size > 0 && (entry == NULL || entry->type != TYPE_STRING || entry_value_size(entry) == 0)))
        return false;
    if (entry != NULL && entry_is_stub(entry))
        return false;
    if (entry != NULL)
        entry_string_bytes(kv, entry)[draw % entry_value_size(entry)] ^= 1;
    kv->swapped[KV_OWN] = 1;
    return true;
}
