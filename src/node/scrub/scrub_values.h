/* For the part `cold`. */
#ifndef LOCKSTEP_NODE_SCRUB_SCRUB_VALUES_H
#define LOCKSTEP_NODE_SCRUB_SCRUB_VALUES_H

#include "storage/value_format.h"

struct member;
struct node;

/* Reports the file, and sees to it that no checkpoint keeps it once its values have left. */
void scrub_values_are_damaged(struct node *node, struct value_name name);
/* Reports a damaged value that no other member has. */
void scrub_value_is_lost(struct member *member, const char *key);

#endif
