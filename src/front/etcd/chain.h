/* A long response as a queue of blocks. It grows, is joined to another and is sent without ever being copied whole. */
#ifndef LOCKSTEP_ETCD_CHAIN_H
#define LOCKSTEP_ETCD_CHAIN_H

#include "base/bytes.h"
#include "base/heap.h"

/* Empty: {heap}. */
struct chain {
    struct heap *heap;
    struct chain_block *first, *last;
    size_t size;
};

/* Copies the bytes into one new block. False: the heap is full. */
bool chain_append(struct chain *chain, struct span bytes);
/* These two move blocks to the end of `to`: all, or the first of a chain that is not empty. */
void chain_join(struct chain *to, struct chain *from);
void chain_move_first(struct chain *to, struct chain *from);
/* What is left of the first block; empty only if the chain is. */
struct span chain_first(const struct chain *chain);
/* Drops so many bytes of the first block. */
void chain_drop(struct chain *chain, size_t size);
void chain_free(struct chain *chain);

#endif
