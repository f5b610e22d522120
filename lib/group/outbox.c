/* What a station has to multicast (outbox.h). */
#include "lib/group/outbox.h"

enum {
    ENTRY_HEAD_SIZE = 8,
    ARGUMENT_COUNT = 3,
    AT_OP = 4, /* in a command */
};

void outbox_init(struct outbox *outbox, struct heap *heap, uint32_t node, uint64_t incarnation, size_t bundle_bytes_max)
{
    *outbox = (struct outbox){
        .last = {.node = node, .incarnation = incarnation, .level = COMMAND_LEVEL},
        .first_number = 1,
        .next_number = 1,
        .bundle_bytes_max = bundle_bytes_max,
    };
    buffer_init(&outbox->filling, heap);
    buffer_init(&outbox->draining, heap);
}

static size_t size_without_data(const struct outgoing *command)
{
    return COMMAND_HEADER_SIZE + ARGUMENT_COUNT * ARGUMENT_HEADER_SIZE + command->name.size + command->fields.size;
}

size_t outbox_data_max(const struct outbox *outbox, const struct outgoing *command)
{
    return outbox->bundle_bytes_max - BUNDLE_HEADER_SIZE - size_without_data(command);
}

static size_t last_size(const struct outbox *outbox)
{
    return outbox->filling.size - outbox->open - ENTRY_HEAD_SIZE;
}

static void close_last(struct outbox *outbox)
{
    if (outbox->last.count == 0)
        return;
    uint8_t *entry = outbox->filling.data + outbox->open;
    store_u32(entry, (uint32_t)last_size(outbox));
    bundle_header_write(entry + ENTRY_HEAD_SIZE, &outbox->last);
    outbox->last.count = 0;
}

uint8_t *outbox_add(struct outbox *outbox, const struct outgoing *command, size_t data_size)
{
    struct buffer *out = &outbox->filling;
    size_t size = size_without_data(command) + data_size;
    if (!buffer_reserve(out, ENTRY_HEAD_SIZE + BUNDLE_HEADER_SIZE + size + 1))
        return NULL;
    if (outbox->last.count == 0 || load_u32(out->data + outbox->open + 4) != command->manner ||
        last_size(outbox) + size > outbox->bundle_bytes_max) {
        close_last(outbox);
        outbox->open = out->size;
        outbox->last.first_number = outbox->next_number;
        store_u32(buffer_grow(out, ENTRY_HEAD_SIZE + BUNDLE_HEADER_SIZE) + 4, command->manner);
    }
    size_t start = command_begin(out, command->op, command->flags, ARGUMENT_COUNT);
    command_argument(out, command->name);
    command_argument(out, command->fields);
    uint8_t *data = buffer_grow(out, ARGUMENT_HEADER_SIZE + data_size);
    store_u32(data, (uint32_t)data_size);
    command_end(out, start);
    outbox->last.count++;
    outbox->next_number++;
    return data + ARGUMENT_HEADER_SIZE;
}

static struct span bundle_at(const struct buffer *entries, size_t at)
{
    return span_of(entries->data + at + ENTRY_HEAD_SIZE, load_u32(entries->data + at));
}

bool outbox_first(struct outbox *outbox, struct event_request *out)
{
    if (outbox_bytes(outbox) == 0)
        return false;
    if (outbox->drained == outbox->draining.size) {
        close_last(outbox);
        struct buffer empty = outbox->draining;
        buffer_clear(&empty);
        outbox->draining = outbox->filling;
        outbox->filling = empty;
        outbox->drained = 0;
    }
    struct span bytes = bundle_at(&outbox->draining, outbox->drained);
    struct bundle bundle;
    bundle_header_read(bytes.data, &bundle);
    *out = (struct event_request){
        .kind = REQUEST_UPDATE,
        .incarnation = bundle.incarnation,
        .first_number = bundle.first_number,
        .first_incomplete = bundle.first_number, /* what was cleared is never handed in */
        .count = bundle.count,
        .manner = outbox->draining.data[outbox->drained + 4],
        .bytes = bytes,
    };
    return true;
}

void outbox_drop_first(struct outbox *outbox)
{
    struct span bytes = bundle_at(&outbox->draining, outbox->drained);
    struct bundle bundle;
    bundle_header_read(bytes.data, &bundle);
    outbox->first_number += bundle.count;
    outbox->drained += ENTRY_HEAD_SIZE + bytes.size;
}

void outbox_clear(struct outbox *outbox)
{
    outbox->drained = outbox->draining.size;
    outbox->first_number = outbox->next_number;
    outbox->last.count = 0;
    buffer_clear(&outbox->filling);
}

static void void_entries(struct buffer *entries, size_t at,
                         bool (*unwanted)(void *context, uint16_t op, struct span name), void *context)
{
    for (; at < entries->size; at += ENTRY_HEAD_SIZE + bundle_at(entries, at).size) {
        struct span rest = bundle_at(entries, at), name;
        struct command command;
        span_take(&rest, BUNDLE_HEADER_SIZE);
        while (command_next(&rest, &command))
            if (argument_next(&command.arguments, &name) && unwanted(context, command.op, name))
                store_u16(entries->data + (command.whole.data - entries->data) + AT_OP, 0);
    }
}

void outbox_void(struct outbox *outbox, bool (*unwanted)(void *context, uint16_t op, struct span name), void *context)
{
    close_last(outbox);
    void_entries(&outbox->draining, outbox->drained, unwanted, context);
    void_entries(&outbox->filling, 0, unwanted, context);
}
