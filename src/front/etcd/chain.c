/* A queue of blocks (chain.h). */
#include "front/etcd/chain.h"

struct chain_block {
    struct chain_block *next;
    struct span rest;
    uint8_t bytes[];
};

static void add(struct chain *chain, struct chain_block *first, struct chain_block *last, size_t size)
{
    *(chain->first != NULL ? &chain->last->next : &chain->first) = first;
    chain->last = last;
    chain->size += size;
}

static struct chain_block *take(struct chain *chain)
{
    struct chain_block *block = chain->first;
    chain->first = block->next;
    chain->size -= block->rest.size;
    block->next = NULL;
    return block;
}

bool chain_append(struct chain *chain, struct span bytes)
{
    if (bytes.size == 0)
        return true;
    struct chain_block *block = heap_alloc(chain->heap, sizeof *block + bytes.size);
    if (block == NULL)
        return false;
    *block = (struct chain_block){.rest = span_of(block->bytes, bytes.size)};
    memcpy(block->bytes, bytes.data, bytes.size);
    add(chain, block, block, bytes.size);
    return true;
}

void chain_join(struct chain *to, struct chain *from)
{
    if (from->first != NULL)
        add(to, from->first, from->last, from->size);
    *from = (struct chain){.heap = from->heap};
}

void chain_move_first(struct chain *to, struct chain *from)
{
    struct chain_block *block = take(from);
    add(to, block, block, block->rest.size);
}

struct span chain_first(const struct chain *chain)
{
    return chain->first != NULL ? chain->first->rest : (struct span){0};
}

void chain_drop(struct chain *chain, size_t size)
{
    if (size == 0)
        return;
    (void)span_take(&chain->first->rest, size);
    chain->size -= size;
    if (chain->first->rest.size == 0)
        heap_free(chain->heap, take(chain));
}

void chain_free(struct chain *chain)
{
    while (chain->first != NULL)
        heap_free(chain->heap, take(chain));
}
