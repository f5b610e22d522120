/* What a node says of itself, for a host that shows it elsewhere than on a connection. Each appends to `out`. */
#ifndef LOCKSTEP_FRONT_FRONT_FIGURES_H
#define LOCKSTEP_FRONT_FRONT_FIGURES_H

#include "front/resp/core/front.h"

/* The JSON of LOCKSTEP STATUS. */
void front_print_status(struct front *front, struct buffer *out);
/* The text of INFO EVERYTHING. */
void front_print_info(struct front *front, struct buffer *out);

/* Who answers LOCKSTEP JOURNAL, by one RESP3 value. NULL: nobody does. */
typedef void front_journal(void *context, uint32_t group, uint32_t seconds, struct buffer *reply);
void front_set_journal(struct front *front, front_journal *journal, void *context);

#endif
