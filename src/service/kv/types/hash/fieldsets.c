/* The fieldsets of HIMPORT (fieldsets.h). */
#include "service/kv/types/hash/fieldsets.h"

#include "base/hash.h"
#include "base/map.h"
#include "contract/command.h"

static const char no_memory[] = "OOM no memory left to hold the fieldset";

struct found {
    struct span fields;
    size_t begin, end; /* of its name and its fields */
    int64_t passed;    /* the number of those before it, or of all */
};

/* With NULL, none is found. */
static struct found find(struct span sets, const struct span *name)
{
    struct found found = {0};
    struct span rest = sets, each, fields;
    for (; argument_next(&rest, &each) && argument_next(&rest, &fields); found.passed++) {
        found.end = sets.size - rest.size;
        if (name != NULL && span_equal(each, *name)) {
            found.fields = fields;
            break;
        }
        found.begin = found.end;
    }
    return found;
}

struct span fieldsets_find(struct span sets, struct span name)
{
    return find(sets, &name).fields;
}

static void erase(struct buffer *sets, struct found found)
{
    if (found.begin == found.end)
        return;
    memmove(sets->data + found.begin, sets->data + found.end, sets->size - found.end);
    sets->size -= found.end - found.begin;
}

static bool stands_at(struct span fields, uint32_t offset, struct span field)
{
    struct span rest = span_of(fields.data + offset, fields.size - offset), there;
    return argument_next(&rest, &there) && span_equal(there, field);
}

static const char *check_fields(struct heap *heap, struct span fields, uint64_t seed)
{
    struct map offsets = {.heap = heap};
    const char *error = NULL;
    for (struct span rest = fields, field; error == NULL && argument_next(&rest, &field);) {
        uint64_t hash = hash_keyed((uint64_t[]){seed, 0}, field.data, field.size);
        uint32_t *offset;
        while ((offset = map_at(&offsets, hash)) != NULL && *offset != MAP_NONE && !stands_at(fields, *offset, field))
            hash++;
        if (offset == NULL || *offset != MAP_NONE)
            error = offset == NULL ? no_memory : "ERR duplicate field name in fieldset";
        else
            *offset = (uint32_t)(fields.size - rest.size - field.size - ARGUMENT_HEADER_SIZE);
    }
    map_free(&offsets);
    return error;
}

static const char *prepare(struct buffer *sets, struct span name, struct span fields, uint64_t seed)
{
    struct found old = find(buffer_span(sets), &name);
    size_t size = 2 * ARGUMENT_HEADER_SIZE + name.size + fields.size;
    if (old.passed == FIELDSETS_MAX || sets->size - (old.end - old.begin) + size > FIELDSETS_BYTES_MAX)
        return "ERR the limit is 1024 fieldsets, and 1 MiB for all; HIMPORT DISCARD makes room";
    const char *error = check_fields(sets->heap, fields, seed);
    if (error != NULL || !buffer_reserve(sets, size))
        return error != NULL ? error : no_memory;
    erase(sets, old);
    (void)command_argument(sets, name);
    (void)command_argument(sets, fields);
    return NULL;
}

const char *fieldsets_change(struct buffer *sets, uint16_t op, struct span arguments, uint64_t seed, int64_t *discarded)
{
    struct span subcommand, name = {0};
    (void)(argument_next(&arguments, &subcommand) && argument_next(&arguments, &name));
    *discarded = 0;
    if (op == OP_HIMPORT_PREPARE)
        return prepare(sets, name, arguments, seed);
    struct found found = find(buffer_span(sets), op == OP_HIMPORT_DISCARD ? &name : NULL);
    *discarded = op == OP_HIMPORT_DISCARD ? found.begin < found.end : found.passed;
    erase(sets, found);
    if (op == OP_HIMPORT_DISCARDALL || sets->size == 0)
        buffer_free(sets);
    return NULL;
}
