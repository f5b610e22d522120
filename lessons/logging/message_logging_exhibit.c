/* Message logging: the properties of lib/protocol/logging/logger.h across members. Both ends of a channel state a
 * digest of its messages so far, and everybody states its outputs. What a member can see alone is its check(). */
#include "lessons/logging/message_logging.h"
#include "base/hash.h"
#include "lab/exhibit/facts_run.h"

enum {
    CARRIES, /* by the number of messages; a part is a channel */
    EMITS,   /* by the number of the output; a part is a member */
};

static const struct fact_kind kinds[] = {
    [CARRIES] = {.name = "carries",
                 .standing = true,
                 .differ = "LOG-1 a member is an orphan: it has delivered other messages than their sender has sent"},
    [EMITS] = {.name = "emits", .differ = "LOG-3 an output was taken back: another has left under its number"},
    {0},
};

/* The optimistic scheme has orphans until all have recovered, so only members of one session are compared. */
static void state_channel(const struct logger *logger, uint32_t from, uint32_t to, struct relay_tally tally,
                          struct fact_rows *out)
{
    uint64_t channel = (uint64_t)from * FACT_PLACES_MAX + to;
    if (logger->options.scheme == LOGGER_OPTIMISTIC)
        channel = hash_mix(logger->session, channel);
    if (tally.count > 0 && logger->phase == LOGGER_RUNNING)
        fact_state(out, CARRIES, tally.count, channel, tally.digest);
}

static void look(const struct explore_view *view, struct fact_rows *out)
{
    struct relay_seen seen = message_logging_look(view->self);
    uint32_t own = seen.logger->options.self;
    if (!view->up)
        return;
    for (uint32_t i = 0; i < seen.output_count; i++)
        fact_state(out, EMITS, seen.outputs[i].count, own, seen.outputs[i].digest);
    uint64_t *told = view->memo, now = hash_mix(seen.state->digest + seen.logger->phase, seen.logger->session);
    for (uint32_t other = 0; other < view->spec->member_count && *told != now; other++) {
        state_channel(seen.logger, own, other, seen.state->sent[other], out);
        state_channel(seen.logger, other, own, seen.state->received[other], out);
    }
    *told = now;
}

/* Sender-based logging promises no recovery to a member whose order another has lost. */
static bool have_crashed_together(const struct facts_run *run)
{
    for (uint32_t one = 0; one < run->facts.member_count; one++)
        for (uint32_t other = 0; other < run->facts.member_count; other++) {
            const struct logger *waiting = message_logging_look(run->members[one].view.self).logger;
            if (one != other && waiting->phase == LOGGER_ASKING && !waiting->peers[other].collected &&
                message_logging_look(run->members[other].view.self).logger->peers[one].forgot)
                return true;
        }
    return false;
}

static void finish(void *self, struct world *world)
{
    const struct facts_run *run = self;
    uint32_t count = run->facts.member_count;
    for (uint32_t place = 0; place < count; place++)
        if (run->members[place].view.self == NULL)
            return; /* dead for good, or turned: the others may wait for it */
    if (have_crashed_together(run))
        return;
    for (uint32_t place = 0; place < count; place++) {
        struct relay_seen seen = message_logging_look(run->members[place].view.self);
        bool whole = seen.logger->emitted == seen.logger->outputs;
        for (uint32_t from = 0; from < count; from++)
            whole &= message_logging_look(run->members[from].view.self).state->sent[place].digest ==
                     seen.state->received[from].digest;
        if (!whole || !logger_is_current(seen.logger)) {
            world_violate(world, "LOG-2", "a message or an output is missing, long after everything healed");
            return;
        }
    }
}

/* ---- what is known of them ---- */

static const struct explore_property property = {
    .name = "message-logging", .kinds = kinds, .look = look, .by_place = true};

static const struct exhibit_spare spares[] = {
    {"sessions-not-kept", "nothing is delivered to the service"},
    {"log-not-cut", "asks for checkpoints by itself before its log is long"},
    {"damaged-end-cut", "no disk is hurt in its runs"},
    {"past-unnoticed", "no disk is hurt in its runs"},
    {0},
};

#define NEEDS(...)                                                                                                     \
    ((const struct exhibit_need[]){{"output-at-once", "LOG-3", MISSED_IN_RUNS},                                        \
                                   {"released-on-receipt", "LOG-2", MISSED_IN_RUNS},                                   \
                                   __VA_ARGS__,                                                                        \
                                   {0}})
#define LOGGING_EXHIBIT                                                                                                \
    .spares = spares, .service = "relay", .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA, .nodes = 3,                     \
    .judge = {.finish = finish}, .property = &property, .terms = {.purpose = PURPOSE_CARRIES},                         \
    .usual = {.nodes = 2, .requests = 1, .request_at = 1, .crashes = 1, .restarts = true, .fifo = true}

const struct exhibit pessimistic_logging_exhibit = {
    .protocol = &pessimistic_logging_protocol,
    .needs = NEEDS({"sent-before-logged", "LOG-4", MISSED_IN_RUNS}),
    LOGGING_EXHIBIT,
};

const struct exhibit optimistic_logging_exhibit = {
    .protocol = &optimistic_logging_protocol,
    .needs = NEEDS({"orphans-stay", "LOG-[12]", MISSED_IN_RUNS}, {"own-log-suffices", "LOG-[123]", MISSED_IN_RUNS}),
    LOGGING_EXHIBIT,
};

const struct exhibit causal_logging_exhibit = {
    .protocol = &causal_logging_protocol,
    .needs = NEEDS({"not-piggybacked", "LOG-5", MISSED_IN_RUNS}, {"not-collected", "LOG-[12]", MISSED_IN_RUNS},
                   {"others-not-logged", "LOG-[123]", MISSED_IN_RUNS}),
    LOGGING_EXHIBIT,
};

const struct exhibit sender_based_logging_exhibit = {
    .protocol = &sender_based_logging_protocol,
    .needs = NEEDS({"sent-before-logged", "LOG-4", MISSED_IN_RUNS}, {"not-collected", "LOG-[123]", MISSED_IN_RUNS},
                   {"forgetful-sender-trusted", "LOG-[123]", MISSED_IN_RUNS}),
    LOGGING_EXHIBIT,
};
