/* Any bytes as the objects of a backup in object storage; each "LKOBJECT" begins the next one. They are read as they
 * are, and then with their hashes made right. What is decoded must encode to the same bytes, and the chosen chain must
 * be whole. The bytes are also tried as a name, and as the state in a manifest. */
#define _GNU_SOURCE /* memmem */
#include <sodium.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "tools/backup/store/object.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { OBJECTS_MAX = 32, AT_ENDING_SIZE = 12, AT_NUMBER = 16, AT_WRITER = 24, TAGS_SIZE = 16 };

static struct heap *heap;

void moving_append(struct buffer *buffer, struct span bytes)
{
    buffer->heap = heap;
    invariant(buffer_append(buffer, bytes.data, bytes.size), "small objects need little memory");
}

static void try_name(struct span bytes)
{
    struct object_name name = {0};
    struct object_id id;
    memcpy(name.text, bytes.data, bytes.size < sizeof name.text ? bytes.size : sizeof name.text - 1);
    invariant(!object_parse_name(name.text, &id) || id.number <= OBJECT_NUMBER_MAX, "a name has nine digits");
}

static void try_state(struct span bytes)
{
    static struct archive_place place;
    struct stripe_place next;
    struct buffer again = {0};
    if (!object_state_decode(bytes, &next, &place))
        return;
    object_state_encode(next, &place, &again);
    invariant(span_equal(buffer_span(&again), bytes), "a state has one encoding");
    buffer_free(&again);
}

static struct chain_entry try_object(struct span given, bool with_right_hash)
{
    struct chain_entry out = {0};
    struct buffer bytes = {0}, again = {0};
    struct object_id id = {0};
    moving_append(&bytes, given);
    if (given.size >= OBJECT_HEAD_SIZE)
        id = (struct object_id){load_u64(given.data + AT_NUMBER), load_u64(given.data + AT_WRITER),
                                load_u32(given.data + AT_ENDING_SIZE) > 0};
    if (with_right_hash && given.size >= OBJECT_HASH_SIZE)
        crypto_generichash(bytes.data + given.size - OBJECT_HASH_SIZE, OBJECT_HASH_SIZE, given.data,
                           given.size - OBJECT_HASH_SIZE, NULL, 0);
    out.is_whole = object_decode(id, buffer_span(&bytes), &out.object) == OK;
    if (out.is_whole) {
        object_encode(&out.object, &again);
        invariant(span_equal(buffer_span(&again), buffer_span(&bytes)), "an object has one encoding");
        if (span_take(&out.object.ending, TAGS_SIZE) != NULL)
            try_state(out.object.ending);
    }
    buffer_free(&bytes);
    buffer_free(&again);
    return out;
}

static void try_chain(struct chain_entry *entries, uint32_t count)
{
    uint32_t last = chain_find(entries, count);
    const struct chain_entry *before = NULL;
    for (const struct chain_entry *entry = entries; entry < entries + count; entry++) {
        if (!entry->is_chosen)
            continue;
        invariant(entry->is_whole, "the chosen objects are whole");
        invariant(before != NULL ? memcmp(entry->object.previous.hash, before->object.self.hash, OBJECT_HASH_SIZE) == 0
                                 : entry->object.self.id.number == 0,
                  "they are a chain from the beginning");
        before = entry;
    }
    invariant(before == NULL || before->object.self.id.is_manifest, "a manifest ends it");
    invariant(last == CHAIN_NONE || (entries[last].flaw == CHAIN_NONE) == (before == &entries[last]),
              "it is the last manifest, or damage is reported");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (heap == NULL)
        invariant((heap = heap_create_system(64 << 20)) != NULL && sodium_init() >= 0, "there is memory");
    if (size == 0)
        return 0;
    try_name(span_of(data, size));
    try_state(span_of(data, size));
    for (int right = 0; right < 2; right++) {
        struct chain_entry entries[OBJECTS_MAX];
        uint32_t count = 0;
        for (struct span rest = span_of(data, size); rest.size > 0 && count < OBJECTS_MAX;) {
            const uint8_t *next = memmem(rest.data + 1, rest.size - 1, OBJECT_MAGIC, strlen(OBJECT_MAGIC));
            size_t length = next != NULL ? (size_t)(next - rest.data) : rest.size;
            entries[count++] = try_object(span_of(rest.data, length), right != 0);
            rest = span_of(rest.data + length, rest.size - length);
        }
        try_chain(entries, count);
    }
    return 0;
}
