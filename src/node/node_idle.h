/* The check of the parts that turns leave out because they are idle (node/part.h). */
#ifndef LOCKSTEP_NODE_NODE_IDLE_H
#define LOCKSTEP_NODE_NODE_IDLE_H

struct node;

/* Asks those parts again, between two turns, and changes nothing. NULL if they say what the kernel has kept, or else a
 * tag and a sentence about what is wrong. It costs all that leaving them out has saved, so node_check does not do it.
 */
const char *node_idle_check(const struct node *node);

#endif
