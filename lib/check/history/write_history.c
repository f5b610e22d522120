/* Events are written in their places. An operation that may have happened has no place for its end, which so comes as
 * late as possible: before its process does the next thing, or never. */
#include "lib/check/history/write_history.h"

#include <errno.h>
#include <inttypes.h>

#include "base/buffer.h"

enum { SHOWN_SIZE_MIN = 256 };

struct writer {
    const struct record *record;
    FILE *out;
    struct buffer text; /* of the value at hand */
    uint32_t *open;     /* by process: the operation whose end is still to come, or RECORD_NEVER */
};

/* A member and its value; false when the heap is full. */
static bool put(struct writer *writer, const char *name, uint32_t value)
{
    if (value == VALUE_NONE)
        return true;
    struct buffer *text = &writer->text;
    for (size_t size = text->capacity < SHOWN_SIZE_MIN ? SHOWN_SIZE_MIN : text->capacity;; size *= 2) {
        buffer_clear(text);
        if (!buffer_reserve(text, size))
            return false;
        /* What fills its room may have been cut. */
        if (record_print(writer->record, value, (char *)text->data, size) + 1 < size)
            break;
    }
    fprintf(writer->out, ",\"%s\":%s", name, (const char *)text->data);
    return true;
}

static bool put_event(struct writer *writer, uint32_t id, const char *type, int64_t time_ns, uint32_t value)
{
    const struct record *record = writer->record;
    const struct record_operation *operation = &record->operations[id];
    fprintf(writer->out, "{\"type\":\"%s\"", type);
    if (!record->unattributed)
        fprintf(writer->out, ",\"process\":%" PRId64, record->process_names[operation->process]);
    bool good = put(writer, "f", operation->function) && put(writer, "key", operation->key);
    bool ended = type[0] == 'o'; /* ok */
    if (!ended || operation->error != RECORD_ERROR_ANSWERED)
        good = good && put(writer, "value", value);
    if (ended && operation->error != RECORD_NO_ERROR)
        fputs(",\"error\":true", writer->out);
    if (time_ns != 0)
        fprintf(writer->out, ",\"time\":%" PRId64, time_ns);
    fputs("}\n", writer->out);
    return good;
}

static bool put_end(struct writer *writer, uint32_t id)
{
    const struct record_operation *operation = &writer->record->operations[id];
    writer->open[operation->process] = RECORD_NEVER;
    switch ((enum record_outcome)operation->outcome) {
    case RECORD_OK:
        return put_event(writer, id, "ok", operation->completed_ns, operation->answered);
    case RECORD_FAIL:
        return put_event(writer, id, "fail", operation->completed_ns, operation->called);
    case RECORD_INFO:
        break;
    }
    return put_event(writer, id, "info", operation->completed_ns, operation->called);
}

static bool put_invocation(struct writer *writer, uint32_t id)
{
    const struct record_operation *operation = &writer->record->operations[id];
    if (writer->record->untimed)
        return operation->outcome != RECORD_INFO || put_end(writer, id); /* else its end has a place */
    uint32_t open = writer->open[operation->process];
    if (open != RECORD_NEVER && !put_end(writer, open))
        return false;
    writer->open[operation->process] = id;
    return put_event(writer, id, "invoke", operation->invoked_ns, operation->called);
}

/* Ends stand in their places: id + 1. Invocations are in the order of the operations. */
static bool put_all(struct writer *writer, uint32_t *ends)
{
    const struct record *record = writer->record;
    for (uint32_t id = 0; id < record->operation_count; id++)
        if (record->operations[id].completed != RECORD_NEVER)
            ends[record->operations[id].completed] = id + 1;
    bool good = true;
    for (uint32_t place = 0, id = 0; good && place < record->event_count; place++)
        if (ends[place] != 0)
            good = put_end(writer, ends[place] - 1);
        else if (id < record->operation_count && record->operations[id].invoked == place)
            good = put_invocation(writer, id++);
    return good;
}

bool write_history(const struct record *record, FILE *out)
{
    struct writer writer = {.record = record, .out = out};
    buffer_init(&writer.text, record->heap);
    uint32_t *ends = heap_alloc_zero(record->heap, ((size_t)record->event_count + 1) * sizeof *ends);
    writer.open = heap_alloc(record->heap, ((size_t)record->process_count + 1) * sizeof *writer.open);
    bool room = ends != NULL && writer.open != NULL;
    for (uint32_t process = 0; room && process < record->process_count; process++)
        writer.open[process] = RECORD_NEVER;
    room = room && put_all(&writer, ends);
    heap_free(record->heap, ends);
    heap_free(record->heap, writer.open);
    buffer_free(&writer.text);
    if (!room)
        errno = ENOMEM;
    return room && ferror(out) == 0;
}
