/* By how much a group's agreed time is ahead of its members' clocks, from LEVEL_DEADLINES on.
 *
 * The agreed time never goes back. After clocks that were ahead have been set right, it runs slower by a tenth until
 * they have caught up (node/time/node_clock.c). Deadlines are stored in agreed time, but clients name and expect times
 * of day. So the members state the lead in the log, and commands convert between the two.
 *
 *   CLOCK_LEAD   i64 lead in ms; it counts from the time of this command
 *
 * The own row "lead" has the item "last": i64 that time, i64 that lead. Without a lead there is no row. */
#ifndef LOCKSTEP_SERVICE_KV_LEAD_H
#define LOCKSTEP_SERVICE_KV_LEAD_H

#include "base/buffer.h"

/* All zeros: there is none. */
struct kv_lead {
    int64_t at_ms, ms;
};

/* What is left of it at that agreed time. */
int64_t kv_lead_left_ms(struct kv_lead lead, int64_t agreed_ms);
/* What the clocks show at that agreed time, and the reverse. KV_NEVER stays as it is. */
int64_t kv_lead_to_clock_ms(struct kv_lead lead, int64_t agreed_ms);
int64_t kv_lead_to_agreed_ms(struct kv_lead lead, int64_t clock_ms);

/* Appends a CLOCK_LEAD. False when `out` is full. */
bool kv_lead_propose(int64_t lead_ms, struct buffer *out);

/* Sets kv.lead from the row. */
struct kv;
void kv_lead_load(struct kv *kv);

#endif
