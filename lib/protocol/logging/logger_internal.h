/* The inside of logger.h.
 *
 *   logger.c          deliveries, their commitment, and output
 *   logger_wire.c     packets: sessions, channels, and what is piggybacked
 *   logger_disk.c     checkpoints and the frames of the journal
 *   logger_pace.c     when determinants are written
 *   logger_recover.c  the phases after a restart, and rollback
 *   logger_return.c   what the sender-based scheme has in place of a disk */
#ifndef LOCKSTEP_PROTOCOL_LOGGING_LOGGER_INTERNAL_H
#define LOCKSTEP_PROTOCOL_LOGGING_LOGGER_INTERNAL_H

#include "base/compare.h"
#include "base/panic.h"
#include "lib/protocol/logging/logger.h"

/* For how many ticks a checkpoint waits for those of its receivers. The first may come at once. */
enum { TAKEN_TICKS_MAX = 2 };
enum { INTERVALS_MAX = 4 }; /* of checkpoints that the log may span before input is held back */

/* Positions and offsets that are read are no higher, so sums of them do not wrap around. */
#define POSITION_MAX (UINT64_C(1) << 62)

static inline bool logger_is(const struct logger *self, enum logger_scheme scheme)
{
    return self->options.scheme == scheme;
}

/* Do processes hold each other's determinants? */
static inline bool logger_holds(const struct logger *self)
{
    return logger_is(self, LOGGER_CAUSAL) || logger_is(self, LOGGER_SENDER_BASED);
}

static inline bool logger_breaks(const struct logger *self, enum logger_ablation rule)
{
    return (self->options.ablations >> rule & 1) != 0;
}

static inline struct logger_peer *logger_own(const struct logger *self)
{
    return &self->peers[self->options.self];
}

static inline struct logger_peer *logger_outside(const struct logger *self)
{
    return &self->peers[self->options.count];
}

/* What all processes must choose alike. */
static inline uint8_t logger_manner(const struct logger *self)
{
    return (uint8_t)(2 * self->options.scheme + self->options.at_receiver);
}

static inline uint64_t stream_end(const struct logger_stream *stream)
{
    return stream->first + stream->bytes.size;
}

/* The stream holds both offsets, unless there is nothing between them. */
static inline struct span stream_part(const struct logger_stream *stream, uint64_t from, uint64_t to)
{
    invariant(from >= to || (from >= stream->first && to - stream->first <= stream->bytes.size),
              "a stream holds what is read of it");
    return from < to ? span_of(stream->bytes.data + (from - stream->first), to - from) : span_of(NULL, 0);
}

/* ---- logger.c ---- */

void logger_fail(struct logger *self, enum logger_failure failure);
void logger_put(struct logger *self, struct buffer *buffer, struct span bytes);
void logger_put_u64(struct logger *self, struct buffer *buffer, uint64_t value);
void logger_put_entry(struct logger *self, struct buffer *buffer, const struct logger_entry *entry);
/* False: it names no process, channel or position. */
bool logger_read_entry(const struct logger *self, const uint8_t *bytes, struct logger_entry *out);
/* Adds an entry to the own order, or to the determinants that are held, unless it is known. */
void logger_learn(struct logger *self, struct logger_entry entry);
/* The place in `held` of the first determinant with a higher number. */
uint32_t logger_held_after(const struct logger *self, uint64_t number);
/* Lets go of what lies before that offset, if it is worth moving the rest. */
void logger_trim(struct logger_stream *stream, uint64_t offset);
/* Ends the stream at that offset at the latest. */
void logger_cut(struct logger_stream *stream, uint64_t offset);

/* ---- logger_wire.c ---- */

void logger_begin_session(struct logger *self);
void logger_owe_all(struct logger *self);
void logger_transmit(struct logger *self);

/* ---- logger_disk.c ---- */

uint64_t logger_checkpoint_interval(const struct logger *self);
void logger_checkpoint(struct logger *self);
void logger_write(struct logger *self);

/* ---- logger_pace.c ---- */

/* Asks lazy processes for the writes that this one waits for. */
void logger_pace(struct logger *self);
bool logger_order_may_wait(const struct logger *self);
/* When a write begins. */
void logger_note_load(struct logger *self);

/* ---- logger_recover.c ---- */

void logger_enter(struct logger *self, enum logger_phase phase);
void logger_recover(struct logger *self);
/* Under the optimistic scheme, a process that has never got a message from another cannot become an orphan, and does
 * not keep its input for a rollback. If a message comes after all, it waits for a checkpoint. */
bool logger_may_be_orphaned(const struct logger *self);
bool logger_lacks_input(const struct logger *self); /* it has dropped input since its checkpoint */

/* ---- logger_return.c ---- */

/* After deliveries from that channel. */
void logger_return_order(struct logger *self, uint32_t source);
/* The position up to which the own order is in a checkpoint or at another process. */
uint64_t logger_order_kept(const struct logger *self);
void logger_open_gate(struct logger *self);
void logger_hear_order(struct logger *self, uint32_t from, const struct logger_packet *packet);

#endif
