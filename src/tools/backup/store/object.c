/* The names, bytes and chains of objects (object.h). */
#include "tools/backup/store/object.h"

#include <sodium.h>
#include <stdlib.h>

#include "base/error.h"

enum { VERSION = 1 };
enum { AT_VERSION = 8, AT_ENDING_SIZE = 12, AT_SELF = 16, AT_PREVIOUS = 32, AT_PREVIOUS_HASH = 48 };
enum { STATE_HEAD_SIZE = 48, STATE_GROUP_SIZE = 40 };

/* ---- names ---- */

struct object_name object_name_of(struct object_id id)
{
    struct object_name out;
    snprintf(out.text, sizeof out.text, "%06" PRIu64 "/%09" PRIu64 "-%016" PRIx64 ".%s", id.number / OBJECTS_IN_FOLDER,
             id.number, id.writer, id.is_manifest ? "save" : "part");
    return out;
}

bool object_parse_name(const char *name, struct object_id *out)
{
    char kind;
    if (sscanf(name, "%*6[0-9]/%9" SCNu64 "-%16" SCNx64 ".%c", &out->number, &out->writer, &kind) != 3)
        return false;
    out->is_manifest = kind == 's';
    return strcmp(name, object_name_of(*out).text) == 0;
}

int object_order(struct object_id one, struct object_id other)
{
    if (one.number != other.number)
        return one.number < other.number ? -1 : 1;
    return one.writer < other.writer ? -1 : one.writer > other.writer;
}

/* ---- bytes ---- */

static void append_numbers(struct buffer *out, const uint64_t *numbers, size_t count)
{
    uint8_t bytes[8];
    for (size_t i = 0; i < count; i++) {
        store_u64(bytes, numbers[i]);
        moving_append(out, span_of(bytes, sizeof bytes));
    }
}

void object_encode(struct object *object, struct buffer *out)
{
    const struct object_id self = object->self.id, previous = object->previous.id;
    size_t start = out->size;
    moving_append(out, span_string(OBJECT_MAGIC));
    append_numbers(out,
                   (const uint64_t[]){VERSION | (uint64_t)object->ending.size << 32, self.number, self.writer,
                                      previous.number, previous.writer},
                   5);
    moving_append(out, span_of(object->previous.hash, OBJECT_HASH_SIZE));
    moving_append(out, object->data);
    moving_append(out, object->ending);
    crypto_generichash(object->self.hash, OBJECT_HASH_SIZE, out->data + start, out->size - start, NULL, 0);
    moving_append(out, span_of(object->self.hash, OBJECT_HASH_SIZE));
}

int object_decode(struct object_id id, struct span bytes, struct object *out)
{
    const uint8_t *head = bytes.data;
    *out = (struct object){.self.id = id};
    if (bytes.size < OBJECT_HEAD_SIZE + OBJECT_HASH_SIZE || memcmp(head, OBJECT_MAGIC, AT_VERSION) != 0)
        return ERROR_CORRUPT;
    size_t hashed = bytes.size - OBJECT_HASH_SIZE, size = hashed - OBJECT_HEAD_SIZE;
    crypto_generichash(out->self.hash, OBJECT_HASH_SIZE, head, hashed, NULL, 0);
    if (memcmp(out->self.hash, head + hashed, OBJECT_HASH_SIZE) != 0)
        return ERROR_CORRUPT;
    if (load_u32(head + AT_VERSION) != VERSION)
        return ERROR_VERSION;
    size_t ending_size = load_u32(head + AT_ENDING_SIZE);
    out->previous.id = (struct object_id){load_u64(head + AT_PREVIOUS), .writer = load_u64(head + AT_PREVIOUS + 8)};
    memcpy(out->previous.hash, head + AT_PREVIOUS_HASH, OBJECT_HASH_SIZE);
    if (load_u64(head + AT_SELF) != id.number || load_u64(head + AT_SELF + 8) != id.writer || ending_size > size ||
        (ending_size > 0) != id.is_manifest || (id.number > 0 ? out->previous.id.number >= id.number : id.is_manifest))
        return ERROR_CORRUPT;
    out->data = span_of(head + OBJECT_HEAD_SIZE, size - ending_size);
    out->ending = span_of(out->data.data + out->data.size, ending_size);
    return OK;
}

void object_state_encode(struct stripe_place next, const struct archive_place *place, struct buffer *out)
{
    append_numbers(out,
                   (const uint64_t[]){next.offset, next.previous, place->size, place->chapter_at, place->cluster,
                                      (uint64_t)place->saved_ns},
                   STATE_HEAD_SIZE / 8);
    for (const struct archive_group *group = place->groups; group < place->groups + place->group_count; group++)
        append_numbers(out,
                       (const uint64_t[]){group->group | (uint64_t)group->last_crc << 32, group->last_first,
                                          group->index, (uint64_t)group->last_ns, group->state_size},
                       STATE_GROUP_SIZE / 8);
}

bool object_state_decode(struct span bytes, struct stripe_place *next, struct archive_place *place)
{
    const uint8_t *at = span_take(&bytes, STATE_HEAD_SIZE);
    if (at == NULL || bytes.size == 0 || bytes.size % STATE_GROUP_SIZE != 0 ||
        bytes.size / STATE_GROUP_SIZE > ARCHIVE_GROUPS_MAX)
        return false;
    *next = (struct stripe_place){load_u64(at), load_u64(at + 8)};
    place->size = load_u64(at + 16);
    place->chapter_at = load_u64(at + 24);
    place->cluster = load_u64(at + 32);
    place->saved_ns = (int64_t)load_u64(at + 40);
    for (place->group_count = 0; (at = span_take(&bytes, STATE_GROUP_SIZE)) != NULL; place->group_count++)
        place->groups[place->group_count] = (struct archive_group){.group = load_u32(at),
                                                                   .last_crc = load_u32(at + 4),
                                                                   .last_first = load_u64(at + 8),
                                                                   .index = load_u64(at + 16),
                                                                   .last_ns = (int64_t)load_u64(at + 24),
                                                                   .state_size = load_u64(at + 32),
                                                                   .state_have = load_u64(at + 32)};
    return next->offset > PIECE_HEAD_SIZE && place->chapter_at < place->size && place->saved_ns > 0;
}

/* ---- chains ---- */

static int entry_order(const void *one, const void *other)
{
    return object_order(((const struct chain_entry *)one)->object.self.id,
                        ((const struct chain_entry *)other)->object.self.id);
}

static void link_entry(struct chain_entry *entries, uint32_t place)
{
    struct chain_entry *entry = &entries[place];
    const struct chain_entry wanted = {.object.self = entry->object.previous};
    entry->is_chosen = false;
    entry->previous = CHAIN_NONE;
    entry->flaw = entry->is_whole && entry->object.self.id.number == 0 ? CHAIN_NONE : place;
    if (!entry->is_whole || entry->flaw == CHAIN_NONE)
        return;
    const struct chain_entry *found = bsearch(&wanted, entries, place, sizeof *entries, entry_order);
    if (found == NULL ||
        (found->is_whole && memcmp(found->object.self.hash, wanted.object.self.hash, OBJECT_HASH_SIZE) != 0))
        return;
    entry->previous = (uint32_t)(found - entries);
    entry->flaw = found->flaw;
}

uint32_t chain_find(struct chain_entry *entries, uint32_t count)
{
    uint32_t last = CHAIN_NONE, chosen = CHAIN_NONE;
    if (count > 0)
        qsort(entries, count, sizeof *entries, entry_order);
    for (uint32_t place = 0; place < count; place++) {
        link_entry(entries, place);
        if (entries[place].object.self.id.is_manifest)
            last = place;
        if (last == place && entries[place].flaw == CHAIN_NONE)
            chosen = place;
    }
    for (; chosen != CHAIN_NONE; chosen = entries[chosen].previous)
        entries[chosen].is_chosen = true;
    return last;
}
