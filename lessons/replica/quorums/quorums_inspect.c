/* What a member of the quorum register tells of itself: its invariants, its status, and its state for traces and for
 * the explorer. */
#include "lessons/replica/quorums/quorums_internal.h"

enum { PRINTED_COPIES_MAX = 4, PRINTED_SIZE_MAX = 16 };

const char *quorums_check(void *state)
{
    struct quorums *self = state;
    const struct quorum_rule *rule = &self->rule;
    if (rule->read + rule->write <= rule->total || 2 * rule->write <= rule->total)
        return "QR-1 two quorums need not have a member in common";
    for (uint32_t i = 0; i < self->copy_count; i++) {
        struct quorums_copy *copy = &self->copies[i];
        if (version_is_older(copy->held.version, copy->checked))
            return "QR-2 the version of a copy fell";
        if (copy->position < self->keep_from || copy->position == 0)
            return "QR-3 a copy has no record in the part of the log that is kept";
        copy->checked = copy->held.version;
    }
    return NULL;
}

void quorums_status(const void *state, struct member_status *out)
{
    const struct quorums *self = state;
    *out = (struct member_status){.role = self->lost ? "lost" : "replica", .voter = !self->lost};
}

/* Blanks and equals signs would break the line into other words. */
static void print_bytes(struct span bytes, struct text *out)
{
    for (size_t i = 0; i < bytes.size && i < PRINTED_SIZE_MAX; i++) {
        bool plain = bytes.data[i] > ' ' && bytes.data[i] <= '~' && bytes.data[i] != '=';
        text_add_bytes(out, plain ? (const char *)bytes.data + i : "?", 1);
    }
}

/* "update=installing read=idle keys=1 copies=[x:old@1.3]": x has the value "old", with counter 1 and writer 3. */
void quorums_print(const void *state, struct text *out)
{
    static const char *const phases[] = {"idle", "asking", "installing"};
    const struct quorums *self = state;
    text_add(out, self->lost ? "lost=yes update=" : "update=");
    text_add(out, phases[self->lanes[0].phase]);
    text_add(out, " read=");
    text_add(out, phases[self->lanes[1].phase]);
    text_add(out, " keys=");
    text_add_u64(out, self->copy_count);
    text_add(out, " copies=[");
    for (uint32_t i = 0; i < self->copy_count && i < PRINTED_COPIES_MAX; i++) {
        const struct versioned *held = &self->copies[i].held;
        text_add(out, i > 0 ? "," : "");
        print_bytes(versioned_key(held), out);
        text_add(out, ":");
        print_bytes(versioned_value(held), out);
        text_add(out, "@");
        text_add_u64(out, held->version.counter);
        text_add(out, ".");
        text_add_u64(out, held->version.writer);
    }
    text_add(out, "] unstored=");
    text_add_u64(out, self->written - self->stored);
}

/* Ids order versions, so members are not interchangeable and nothing is renamed. */
static void canon_version(struct version version, struct canon *out)
{
    canon_u64(out, version.counter);
    canon_u64(out, version.writer);
}

static void canon_versioned(const struct versioned *versioned, struct canon *out)
{
    canon_version(versioned->version, out);
    canon_u64(out, (uint64_t)versioned->key_size << 32 | versioned->size);
    canon_bytes(out, versioned->pair, versioned->size);
}

static void canon_lane(const struct quorums *self, const struct quorums_lane *lane, struct canon *out)
{
    canon_u64(out, lane->next_number);
    canon_u64(out, lane->queue.size - lane->queue_at);
    if (lane->queue_at < lane->queue.size)
        canon_bytes(out, lane->queue.data + lane->queue_at, lane->queue.size - lane->queue_at);
    canon_u64(out, 2 * lane->last.ticket + lane->last.wrote);
    canon_version(lane->last.version, out);
    canon_u8(out, (uint8_t)lane->phase);
    if (lane->phase == QUORUMS_IDLE)
        return;
    canon_u64(out, 2 * lane->number + lane->writes);
    canon_u64(out, (uint64_t)lane->answered << 32 | (lane->writes ? 0 : lane->holders));
    canon_u64(out, lane->sends);
    canon_position(out, lane->phase == QUORUMS_INSTALLING ? lane->after : 0, self->stored);
    canon_versioned(&lane->subject, out);
}

void quorums_canonical(const void *state, struct canon *out)
{
    const struct quorums *self = state;
    canon_u64(out, self->incarnation);
    canon_u8(out, self->lost);
    canon_u8(out, self->disk_full);
    canon_u8(out, (uint8_t)self->compaction);
    canon_position(out, self->written, self->stored);
    canon_u64(out, self->copy_count);
    for (uint32_t i = 0; i < self->copy_count; i++) {
        canon_position(out, self->copies[i].position, self->stored);
        canon_versioned(&self->copies[i].held, out);
    }
    canon_lane(self, &self->lanes[0], out);
    canon_lane(self, &self->lanes[1], out);
}
