/* The memory of nodes, beside that of their members (own_internal.h).
 *
 * A member's heap has a fixed size, and the explorer copies it in each step. So all that may take megabytes lies in one
 * heap of the process. Nobody says when a member ends: its memory is freed when the next one of its node is created. */
#include <string.h>

#include "base/address_space.h"
#include "base/array.h"
#include "base/compare.h"
#include "base/heap_system.h"
#include "base/intern.h"
#include "base/panic.h"
#include "lab/own/own_internal.h"

/* Where address space is small, the heap grows as far as the rest of a run leaves room. */
enum { HEAP_MIB = ADDRESS_SPACE_IS_SMALL ? 96 : 1024, HEAP_PERCENT = 8, PACKED_KEPT = 64 << 10 };

static struct own_node **nodes;
static uint32_t node_count, node_capacity;
static struct intern shelf;
static int last_id;

struct heap *own_heap(void)
{
    if (shelf.heap == nullptr) {
        struct heap *heap = heap_create_sparse(address_space_share((size_t)HEAP_MIB << 20, HEAP_PERCENT));
        invariant(heap != nullptr, "there is memory for the nodes of a protocol");
        intern_init(&shelf, heap);
    }
    return shelf.heap;
}

void own_lack_room(void)
{
    invariant(own_calling() != nullptr, "there is memory for the nodes of a protocol");
    own_misuse("found no memory for storage, messages and decisions, for which all nodes have at most %zu MiB",
               (size_t)smaller(heap_size(own_heap()) >> 20, HEAP_MIB));
}

/* ---- nodes ---- */

static void empty(struct own_node *node)
{
    if (node->own->language->release != nullptr)
        node->own->language->release(node);
    own_take_back(node);
    heap_free(own_heap(), node->lent);
    buffer_free(&node->state);
    buffer_free(&node->packed);
    buffer_free(&node->stable);
    map_free(&node->decisions.places);
    heap_free(own_heap(), node->decisions.list);
}

void own_nodes_clear(void)
{
    for (; node_count > 0; node_count--) {
        empty(nodes[node_count - 1]);
        heap_free(own_heap(), nodes[node_count - 1]);
    }
    if (shelf.heap != nullptr)
        intern_clear(&shelf);
    last_id = 0;
}

/* A specification stands for a process, of which a Byzantine node may have two. */
struct own_node *own_node_begin(const struct own *own, const struct group_spec *spec)
{
    struct heap *heap = own_heap();
    uint32_t index = 0;
    while (index < node_count && nodes[index]->spec != spec)
        index++;
    if (index < node_count)
        empty(nodes[index]);
    else
        own_need_room(array_append(heap, &nodes, &node_count, &node_capacity, heap_alloc(heap, sizeof **nodes)));
    struct own_node *node = nodes[index];
    own_need_room(node != nullptr);
    *node = (struct own_node){.own = own,
                              .spec = spec,
                              .index = index,
                              .explored = spec->service == nullptr,
                              .state.heap = heap,
                              .holds = OWN_NOTHING,
                              .wants = own_shelve(own->first_state),
                              .packed.heap = heap,
                              .stable.heap = heap,
                              .stable_holds = OWN_NOTHING,
                              .decisions.places.heap = heap};
    own_need_room(node->wants != OWN_NOTHING);
    return node;
}

struct own_node *own_node_at(uint32_t index)
{
    return nodes[index];
}

int own_fresh_id(void)
{
    return ++last_id;
}

/* ---- what a step's effects point to ---- */

void *own_lend(struct own_node *node, size_t size)
{
    own_need_room(array_reserve(own_heap(), &node->lent, &node->lent_capacity, node->lent_count + 1));
    void *block = heap_alloc(own_heap(), size);
    own_need_room(block != nullptr);
    return node->lent[node->lent_count++] = block;
}

struct span own_lend_copy(struct own_node *node, struct span bytes)
{
    return bytes.size == 0 ? bytes : span_of(memcpy(own_lend(node, bytes.size), bytes.data, bytes.size), bytes.size);
}

void own_take_back(struct own_node *node)
{
    while (node->lent_count > 0)
        heap_free(own_heap(), node->lent[--node->lent_count]);
    if (node->packed.capacity > PACKED_KEPT)
        buffer_free(&node->packed);
}

/* ---- the shelf ---- */

uint32_t own_shelve(struct span bytes)
{
    static_assert(OWN_NOTHING == INTERN_NONE);
    return intern_id(&shelf, bytes);
}

struct span own_shelved(uint32_t id)
{
    return intern_span(&shelf, id);
}
