/* For the part `cold`. */
#ifndef LOCKSTEP_NODE_SCRUB_SCRUB_VALUES_H
#define LOCKSTEP_NODE_SCRUB_SCRUB_VALUES_H

#include "storage/value_format.h"

struct node;

/* Reports the file, and sees to it that no checkpoint keeps it once its values have left. */
void scrub_values_are_damaged(struct node *node, struct value_name name);

#endif
