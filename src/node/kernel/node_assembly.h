/* Large messages that arrive in fragments, and how a node avoids holding several copies of one. Private to node/. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_ASSEMBLY_H
#define LOCKSTEP_NODE_KERNEL_NODE_ASSEMBLY_H

#include "node/kernel/node_internal.h"

/* Begins a message of that size. Returns NULL if there is no memory for it. */
struct assembly *assembly_begin(struct node *node, uint64_t stream, size_t size);

/* Adds a fragment. Returns false if it is not the next one of this message, or if there is no memory for it. */
bool assembly_add(struct node *node, struct assembly *assembly, const struct header *fragment, const uint8_t *bytes);

bool assembly_is_complete(const struct assembly *assembly);

/* Returns the complete message, which is valid until this is called for another assembly. */
struct span assembly_message(struct assembly *assembly);

/* NULL is ignored. */
void assembly_free(struct node *node, struct assembly *assembly);

/* Called at the beginning of a turn before which a fragment of a very large message has arrived. */
void node_note_bulk(struct node *node);

/* Returns true while the node should not ask others for a request or an answer of that group, because it is
 * probably arriving. */
bool node_awaits_bulk(const struct node *node, uint32_t group);

#endif
