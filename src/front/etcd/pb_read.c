/* Reading protobuf within limits (pb.h). */
#include "front/etcd/pb.h"

enum { CHUNK_BYTES = 32 << 10, ALIGNMENT = 16 };
enum { WIRE_VARINT = 0, WIRE_64 = 1, WIRE_SIZED = 2, WIRE_32 = 5 };

struct pb_chunk {
    struct pb_chunk *next;
    _Alignas(ALIGNMENT) uint8_t bytes[];
};

/* ---- measuring ---- */

static bool take_varint(struct span *rest, uint64_t *out)
{
    *out = 0;
    for (unsigned shift = 0; shift < 64 && rest->size > 0; shift += 7) {
        uint8_t byte = *span_take(rest, 1);
        *out |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return true;
    }
    return false;
}

/* `content` stays empty unless the field has a size of its own. */
static bool take_field(struct span *rest, uint32_t *number, struct span *content)
{
    uint64_t tag, value;
    if (!take_varint(rest, &tag) || tag > UINT32_MAX)
        return false;
    *number = (uint32_t)(tag >> 3);
    switch (tag & 7) {
    case WIRE_VARINT:
        return take_varint(rest, &value);
    case WIRE_64:
        return span_take(rest, 8) != NULL;
    case WIRE_32:
        return span_take(rest, 4) != NULL;
    case WIRE_SIZED:
        if (!take_varint(rest, &value) || value > rest->size)
            return false;
        *content = span_of(span_take(rest, value), value);
        return true;
    default:
        return false;
    }
}

static enum pb_outcome measure(const ProtobufCMessageDescriptor *descriptor, struct span rest, uint32_t depth,
                               uint32_t *fields)
{
    enum pb_outcome outcome = depth > PB_DEPTH_MAX ? PB_TOO_DEEP : PB_READ;
    while (outcome == PB_READ && rest.size > 0) {
        uint32_t number;
        struct span content = {0};
        if (!take_field(&rest, &number, &content))
            return PB_MALFORMED;
        if (++*fields > PB_FIELDS_MAX)
            return PB_TOO_MANY_FIELDS;
        const ProtobufCFieldDescriptor *field = content.size > 0
                                                    ? protobuf_c_message_descriptor_get_field(descriptor, number)
                                                    : NULL;
        if (field != NULL && field->type == PROTOBUF_C_TYPE_MESSAGE)
            outcome = measure(field->descriptor, content, depth + 1, fields);
    }
    return outcome;
}

/* ---- memory, which is freed all at once ---- */

static void *allocate(void *context, size_t size)
{
    struct pb_message *message = context;
    size = (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    if (size > (size_t)(message->end - message->free)) {
        size_t capacity = size > CHUNK_BYTES ? size : CHUNK_BYTES;
        struct pb_chunk *chunk = heap_alloc(message->heap, sizeof *chunk + capacity);
        if (chunk == NULL)
            return NULL;
        chunk->next = message->chunks;
        message->chunks = chunk;
        message->free = chunk->bytes;
        message->end = chunk->bytes + capacity;
    }
    message->free += size;
    return message->free - size;
}

static void keep(void *context, void *block)
{
    (void)context;
    (void)block;
}

enum pb_outcome pb_read(struct pb_message *out, struct heap *heap, const ProtobufCMessageDescriptor *descriptor,
                        struct span bytes)
{
    out->message = NULL;
    out->heap = heap;
    out->chunks = NULL;
    out->free = out->first;
    out->end = out->first + sizeof out->first;
    uint32_t fields = 0;
    enum pb_outcome outcome = measure(descriptor, bytes, 1, &fields);
    if (outcome != PB_READ)
        return outcome;
    ProtobufCAllocator allocator = {.alloc = allocate, .free = keep, .allocator_data = out};
    size_t refused = heap_refused(heap);
    out->message = protobuf_c_message_unpack(descriptor, &allocator, bytes.size, bytes.data);
    return out->message != NULL ? PB_READ : heap_refused(heap) != refused ? PB_NO_MEMORY : PB_MALFORMED;
}

void pb_free(struct pb_message *message)
{
    for (struct pb_chunk *next; message->chunks != NULL; message->chunks = next) {
        next = message->chunks->next;
        heap_free(message->heap, message->chunks);
    }
}
