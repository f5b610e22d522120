/* Large messages that arrive in fragments, and how a node avoids holding several copies of one. Private to node/. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_ASSEMBLY_H
#define LOCKSTEP_NODE_KERNEL_NODE_ASSEMBLY_H

#include "node/kernel/node_internal.h"

/* From this size on a message or record is very large: a node would rather wait than hold one more copy of it. */
enum { BULK_BYTES = 4 << 20 };

/* Returns false if a message of that size must be dropped, because the log has yet to write so much that there is no
 * memory for more. Its sender repeats it, like any that is lost. */
bool node_takes_message(const struct node *node, size_t size);

/* Begins a message of that size. Returns NULL if there is no memory for it. */
struct assembly *assembly_begin(struct node *node, uint64_t stream, size_t size);

/* Adds a fragment. Returns false if it is not the next one of this message, or if there is no memory for it. */
bool assembly_add(struct node *node, struct assembly *assembly, const struct header *fragment, const uint8_t *bytes);

bool assembly_is_complete(const struct assembly *assembly);

/* Of the whole message; 0 for NULL. */
size_t assembly_size(const struct assembly *assembly);

/* Returns the complete message, which is valid until this is called for another assembly. */
struct span assembly_message(struct assembly *assembly);

/* If the incomplete message is larger than a frame and its header has arrived, decodes that header and returns the
 * number of its stream. Otherwise returns 0. The header has not been checked yet. */
uint64_t assembly_peek(const struct assembly *assembly, struct header *header);

/* NULL is ignored. */
void assembly_free(struct node *node, struct assembly *assembly);

/* Called at the beginning of a turn before which a fragment of a very large message has arrived. */
void node_note_bulk(struct node *node);

/* Returns true while the node should not ask others for a request or an answer of that group, because it is
 * probably arriving. */
bool node_awaits_bulk(const struct node *node, uint32_t group);

#endif
