/* Large messages that arrive in fragments (node_assembly.h).
 *
 * Where members may lie, several of them send the same thing: each gives a gateway its answer, and each gives a member
 * a request that it lacks. Such messages differ only at their edges, in the header and in the proof. So messages of
 * one size share a block for as long as the bytes between their edges are equal, and each keeps its own edges. Every
 * byte is compared, so no sender can change or delay the message of another. */
#include "node/kernel/node_assembly.h"

#include <string.h>

#include "base/time.h"

enum { EDGE_BYTES = 4096 };

struct block {
    uint32_t users;
    size_t size;
    size_t filled; /* the bytes between the first edge and this offset have arrived */
    uint8_t bytes[];
};

struct assembly {
    struct block *block;
    uint64_t stream;
    size_t have, edge;
    uint8_t head[EDGE_BYTES], tail[EDGE_BYTES];
};

static size_t within(size_t value, size_t low, size_t high)
{
    return value < low ? low : value > high ? high : value;
}

/* The messages that are arriving, and then those that wait for the turn. NULL if there is none at that place. */
static const struct assembly *assembly_at(const struct node *node, uint32_t place)
{
    return place < node->peer_count ? node->peers[place].assembling : node->inputs[place - node->peer_count].assembly;
}

static const struct assembly *find_of_size(const struct node *node, size_t size)
{
    for (uint32_t i = 0; i < node->peer_count + node->input_count; i++)
        if (assembly_at(node, i) != NULL && assembly_at(node, i)->block->size == size)
            return assembly_at(node, i);
    return NULL;
}

static struct block *block_make(struct node *node, size_t size)
{
    struct block *block = heap_alloc(node->heap, sizeof *block + size);
    if (block != NULL)
        *block = (struct block){.size = size};
    return block;
}

/* Records stay in memory until the disk has them. */
static uint64_t unwritten_bytes(const struct wal *wal, uint32_t group)
{
    uint64_t first = wal_first_position(wal, group), stored = wal_stored_position(wal, group);
    uint64_t end = wal_next_position(wal, group), bytes = 0;
    for (uint64_t position = stored < first ? first : stored + 1; position < end; position++)
        bytes += wal_record_size(wal, group, position);
    return bytes;
}

/* A leader waits for a follower's slow disk, but each new leader sends once more, and none waits for its own disk. */
bool node_takes_message(const struct node *node, size_t size)
{
    enum { LOG_PARTS = 6 }; /* of the memory that the data leaves free: about two of the largest requests */
    uint64_t memory = node->options->memory_bytes, data = 0, unwritten = 0;
    if (size < BULK_BYTES || memory == 0)
        return true;
    for (uint32_t i = 0; i < node->member_count; i++) {
        data += heap_used(node->members[i]->service_heap);
        unwritten += unwritten_bytes(node->wal, node->members[i]->spec->group);
    }
    return unwritten < BULK_BYTES || data + LOG_PARTS * (unwritten + size) <= memory;
}

struct assembly *assembly_begin(struct node *node, uint64_t stream, size_t size)
{
    struct assembly *assembly = heap_alloc(node->heap, sizeof *assembly);
    if (assembly == NULL)
        return NULL;
    const struct assembly *twin = size > NODE_FRAME_SIZE_MAX ? find_of_size(node, size) : NULL;
    assembly->block = twin != NULL ? twin->block : block_make(node, size);
    if (assembly->block == NULL) {
        heap_free(node->heap, assembly);
        return NULL;
    }
    assembly->block->users++;
    assembly->stream = stream;
    assembly->have = 0;
    assembly->edge = within(size / 2, 0, EDGE_BYTES);
    return assembly;
}

void assembly_free(struct node *node, struct assembly *assembly)
{
    if (assembly != NULL && --assembly->block->users == 0)
        heap_free(node->heap, assembly->block);
    heap_free(node->heap, assembly);
}

/* Gives the message a block of its own, which is filled up to that offset. */
static bool separate(struct node *node, struct assembly *assembly, size_t offset)
{
    struct block *shared = assembly->block;
    if (shared->users > 1) {
        struct block *own = block_make(node, shared->size);
        if (own == NULL)
            return false;
        memcpy(own->bytes + assembly->edge, shared->bytes + assembly->edge, offset - assembly->edge);
        shared->users--;
        own->users = 1;
        assembly->block = own;
    }
    assembly->block->filled = offset;
    return true;
}

/* Adds the bytes from `first` to `end`, which lie between the edges. */
static bool add_middle(struct node *node, struct assembly *assembly, size_t first, size_t end, const uint8_t *bytes)
{
    size_t known = within(assembly->block->filled, first, end);
    if (memcmp(assembly->block->bytes + first, bytes, known - first) != 0) {
        if (!separate(node, assembly, first))
            return false;
        known = first;
    }
    if (known < end) {
        memcpy(assembly->block->bytes + known, bytes + (known - first), end - known);
        assembly->block->filled = end;
    }
    return true;
}

bool assembly_add(struct node *node, struct assembly *assembly, const struct header *fragment, const uint8_t *bytes)
{
    size_t size = assembly->block->size, first = assembly->have, end = first + fragment->length;
    if (fragment->sequence != assembly->stream || fragment->position != first || end > size)
        return false;
    size_t tail_at = size - assembly->edge;
    size_t middle = within(assembly->edge, first, end), tail = within(tail_at, first, end);
    if (first < middle)
        memcpy(assembly->head + first, bytes, middle - first);
    if (middle < tail && !add_middle(node, assembly, middle, tail, bytes + (middle - first)))
        return false;
    if (tail < end)
        memcpy(assembly->tail + (tail - tail_at), bytes + (tail - first), end - tail);
    assembly->have = end;
    node->bulk.came |= size >= BULK_BYTES;
    return true;
}

bool assembly_is_complete(const struct assembly *assembly)
{
    return assembly->have == assembly->block->size;
}

size_t assembly_size(const struct assembly *assembly)
{
    return assembly != NULL ? assembly->block->size : 0;
}

struct span assembly_message(struct assembly *assembly)
{
    struct block *block = assembly->block;
    memcpy(block->bytes, assembly->head, assembly->edge);
    memcpy(block->bytes + block->size - assembly->edge, assembly->tail, assembly->edge);
    return span_of(block->bytes, block->size);
}

uint64_t assembly_peek(const struct assembly *assembly, struct header *header)
{
    if (assembly == NULL || assembly->have < HEADER_SIZE || assembly->block->size <= NODE_FRAME_SIZE_MAX)
        return 0;
    header_decode(assembly->head, header);
    return assembly->stream;
}

/* ---- asking for what is on its way ----
 *
 * Votes overtake the fragments of the request that they name. A member that then asked for the request would make each
 * of the others lay out and send one more copy. What is arriving cannot be known before its end, and a lying node could
 * send fragments for ever. So questions are held back for only a part of each period, and not for a stalled sender. */

static const int64_t STALLED_NS = 2 * NS_PER_S, PAUSE_NS = 3 * NS_PER_S;
static const int64_t HELD_NS = 6 * NS_PER_S, PERIOD_NS = 7 * NS_PER_S;

void node_note_bulk(struct node *node)
{
    struct bulk *bulk = &node->bulk;
    if (node->now_ns - bulk->last_ns > PAUSE_NS)
        bulk->since_ns = node->now_ns;
    bulk->last_ns = node->now_ns;
    bulk->came = false;
    node->busy.has_bulk = true;
}

static bool is_bulk_of(const struct assembly *assembly, uint32_t group)
{
    struct header header;
    if (assembly == NULL || assembly->block->size < BULK_BYTES || assembly->have < HEADER_SIZE)
        return false;
    header_decode(assembly->head, &header);
    return header.group == group;
}

bool node_awaits_bulk(const struct node *node, uint32_t group)
{
    const struct bulk *bulk = &node->bulk;
    if (node->now_ns - bulk->last_ns > STALLED_NS || (node->now_ns - bulk->since_ns) % PERIOD_NS >= HELD_NS)
        return false;
    for (uint32_t i = 0; i < node->peer_count + node->input_count; i++)
        if (is_bulk_of(assembly_at(node, i), group))
            return true;
    return false;
}
