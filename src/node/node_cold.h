/* Fetching cold values before the command that needs them, which would otherwise make the whole node wait for the disk
 * (node/cold/cold_fetch.c). No result depends on it. */
#ifndef LOCKSTEP_NODE_NODE_COLD_H
#define LOCKSTEP_NODE_NODE_COLD_H

#include "contract/command.h"

struct node;

/* A service's state that has the places of cold values begins with this u32 (kernel/node_annex.h). */
enum { ANNEX_MAGIC = 0x46564b4c }; /* "LKVF" */

/* False for all of a node's life, if it keeps all values in memory. */
bool node_may_have_cold(const struct node *node);
bool node_has_cold(const struct node *node);

/* Begins to read what the command is likely to need. Returns the number of one of those reads, and is to be asked again
 * when that has ended. 0: the command need not wait. */
uint32_t node_fetch(struct node *node, uint32_t group, const struct command *command);
/* NULL, or the error for a command that would meet a damaged value, as a node_fetch since the last call has found. */
const char *node_fetch_refusal(struct node *node);
bool node_is_fetching(const struct node *node, uint32_t number);

#endif
