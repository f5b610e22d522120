/* What people, the laboratory and the explorer see of a member (message_logging.h). */
#include "contract/text.h"
#include "lessons/logging/message_logging_member.h"

struct relay_seen message_logging_look(const void *state)
{
    const struct relay_member *self = state;
    return (struct relay_seen){&self->logger, &self->state, self->outputs, self->output_count};
}

const char *relay_check(void *state)
{
    static const char *const failures[] = {
        [LOGGER_NO_MEMORY] = "LOG-MEMORY its log has outgrown its heap",
        [LOGGER_OUTDATED] = "LOG-2 what its replay needs is lost",
        [LOGGER_ORPHANED] = "LOG-1 another member is an orphan: it has a message that this one has not sent",
        [LOGGER_DIVERGED] = "LOG-2 its replay was given other messages than it had delivered",
        [LOGGER_UNLIKE] = "LOG-2 the members log in different ways",
    };
    const struct relay_member *self = state;
    return self->broken != NULL ? self->broken : failures[self->logger.failure];
}

static const char *role_of(const struct relay_member *self)
{
    if (self->damaged)
        return "damaged";
    return logger_is_current(&self->logger)       ? "running"
           : self->logger.phase == LOGGER_RUNNING ? "replaying"
                                                  : "recovering";
}

void relay_status(const void *state, struct member_status *out)
{
    const struct relay_member *self = state;
    *out = (struct member_status){.role = role_of(self),
                                  .term = self->logger.peers[self->logger.options.self].life >> 32,
                                  .orderer = self->spec->self,
                                  .voter = !self->damaged};
}

void relay_print(const void *state, struct text *out)
{
    const struct relay_member *self = state;
    const struct logger *logger = &self->logger;
    const uint64_t values[] = {self->state.delivered, logger->emitted,   logger->counts.rollbacks,
                               logger->held.count,    logger->position, logger->peers[logger->options.self].stable,
                               logger->committed,     logger->kept.position};
    static const char *const names[] = {" delivered=", " outputs=", " rollbacks=", " held=",
                                        " position=",  " stable=",  " committed=", " checkpoint="};
    text_add(out, "role=");
    text_add(out, role_of(self));
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        text_add(out, names[i]);
        text_add_u64(out, values[i]);
    }
}

/* ---- the canonical state ---- */

static void canon_words(struct canon *out, const uint64_t *words, size_t size)
{
    canon_u64(out, size);
    canon_bytes(out, words, size);
}

static void canon_stream(struct canon *out, const struct logger_stream *stream)
{
    canon_u64(out, stream->first);
    canon_u64(out, stream->bytes.size);
    canon_bytes(out, stream->bytes.data, stream->bytes.size);
}

static void canon_entries(struct canon *out, const struct logger_entries *entries)
{
    canon_u64(out, entries->count);
    for (uint32_t i = 0; i < entries->count; i++) {
        const struct logger_entry *entry = &entries->list[i];
        const uint64_t words[] = {entry->end, entry->number, entry->process, entry->source};
        canon_words(out, words, sizeof words);
    }
}

static void canon_checkpoint(struct canon *out, const struct logger_checkpoint *checkpoint)
{
    canon_stream(out, &(struct logger_stream){checkpoint->state, checkpoint->position});
    canon_u64(out, checkpoint->outputs);
}

static void canon_peer(struct canon *out, const struct logger_peer *peer, uint32_t count)
{
    const uint64_t words[] = {peer->delivered,
                              peer->ordered,
                              peer->committed,
                              peer->written,
                              peer->durable,
                              peer->safe,
                              peer->wanted,
                              peer->acknowledged,
                              peer->logged,
                              peer->logging,
                              peer->sent,
                              peer->received,
                              peer->released,
                              peer->kept.in,
                              peer->kept.out,
                              peer->taken.in,
                              peer->taken.out,
                              peer->life,
                              peer->stable,
                              peer->known,
                              peer->needed,
                              peer->held_sent,
                              peer->held_acknowledged,
                              peer->held_received,
                              peer->phase,
                              peer->stalled,
                              peer->answered,
                              peer->congested,
                              peer->owed,
                              peer->asks,
                              peer->lacks_lives,
                              peer->returned,
                              peer->forgot,
                              peer->collected,
                              peer->awaited,
                              peer->lazy};
    canon_words(out, words, sizeof words);
    canon_words(out, peer->knows, count * sizeof *peer->knows);
    canon_stream(out, &peer->in);
    canon_stream(out, &peer->out);
}

void relay_canonical(const void *state, struct canon *out)
{
    const struct relay_member *self = state;
    const struct logger *logger = &self->logger;
    const uint64_t words[] = {logger->failure,        logger->phase,
                              logger->restored,       logger->met,
                              logger->congested,      logger->next,
                              logger->settled,        logger->written,
                              logger->position,       logger->committed,
                              logger->last_source,    logger->held_count,
                              logger->held_written,   logger->held_stale,
                              logger->inputs,         logger->inputs_writing,
                              logger->inputs_durable, logger->pending_from,
                              logger->outputs,        logger->emitted,
                              logger->has_taken,      logger->taken_ticks,
                              logger->rewrite,        logger->writing,
                              logger->writing_anew,   logger->writing_position,
                              self->broken != NULL,   self->ticking,
                              self->checkpointing,    self->anew - self->kept_from,
                              self->highest_request,  self->asker_count,
                              self->output_count,     self->cut,
                              logger->gate_position,  logger->lazy,
                              logger->hurried};
    canon_words(out, words, sizeof words);
    for (uint32_t place = 0; place <= logger->options.count; place++)
        canon_peer(out, &logger->peers[place], logger->options.count);
    canon_entries(out, &logger->order);
    canon_entries(out, &logger->held);
    canon_stream(out, &logger->pending);
    canon_checkpoint(out, &logger->kept);
    canon_checkpoint(out, &logger->taken);
    canon_position(out, self->written, self->stored);
    canon_bytes(out, &self->state, sizeof self->state);
    canon_bytes(out, self->askers, self->asker_count * sizeof *self->askers);
    canon_bytes(out, self->outputs, self->output_count * sizeof *self->outputs);
}
