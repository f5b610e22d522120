/* The four reliable multicasts (lib/protocol/cast/reliable.h) across members.
 *
 * What was delivered is judged in the end (lab/judge/judge_multicast.h). When a message may be lost is one rule of
 * facts: only once its sender is so far ahead of it. That is a window under NAKs and SRM, half a window in the
 * hierarchy, and never under flat acknowledgements. The last two promise nothing to a member that restarts, since they
 * discard what its former life had acknowledged. */
#include "lab/exhibit/exhibit.h"
#include "lab/judge/judge_multicast.h"
#include "lessons/cast/ack_multicast.h"
#include "lib/protocol/cast/nak_multicast.h"
#include "lib/protocol/cast/srm.h"

/* ---- what members state ---- */

/* The part is the place of a sender, the value its life. LOSES: the number that the sender must have reached. */
enum { IS_UP, HAS, LOSES };

static void look(const struct explore_view *view, struct fact_rows *out)
{
    if (!view->up)
        return;
    const struct protocol *protocol = view->spec->protocol;
    bool flat = protocol == &ack_multicast_protocol, tree = protocol == &hierarchical_multicast_protocol;
    uint64_t lead = flat ? UINT32_MAX : reliable_window(view->spec) / (tree ? 2 : 1);
    bool restarted = reliable_has_restarted(view->self);
    fact_state(out, IS_UP, 0, 0, restarted);
    for (uint32_t place = 0; place < view->spec->member_count; place++) {
        const struct reliable_position *at = reliable_position(view->self, place);
        if (at != NULL)
            fact_state(out, HAS, at->done, place, at->life);
        if (at != NULL && at->last_lost != 0 && !(restarted && (flat || tree)))
            fact_state(out, LOSES, at->last_lost + lead, place, at->life);
    }
}

static bool is_too_early(const struct facts *facts, struct fact loss)
{
    const struct fact *sent = facts->sight != FACTS_RECORDED ? fact_row(&facts->now[loss.part], HAS, loss.part) : NULL;
    return sent != NULL && sent->value == loss.value && sent->number < loss.number;
}

/* Those in their first life have all of each sender that is up. */
static bool goal(const void *const *facts, uint32_t count)
{
    for (uint32_t sender = 0; sender < count; sender++) {
        struct fact_rows own = explore_rows(facts[sender]);
        const struct fact *sent = fact_row(&own, HAS, sender);
        for (uint32_t place = 0; place < count && sent != NULL; place++) {
            struct fact_rows rows = explore_rows(facts[place]);
            const struct fact *up = fact_row(&rows, IS_UP, 0), *has = fact_row(&rows, HAS, sender);
            if (up != NULL && !up->value && (has == NULL || has->value != sent->value || has->number != sent->number))
                return false;
        }
    }
    return true;
}

/* A protocol's property and its judge's end. Behind the tag of losses that come too early: its multicast_terms. */
#define PROMISES(name, loss_tag, order_tag, delivery_tag, ...)                                                         \
    static const char *name##_rule(struct facts *facts, struct fact loss)                                              \
    {                                                                                                                  \
        return is_too_early(facts, loss) ? loss_tag " a member has lost a message that was to be kept for it" : NULL;  \
    }                                                                                                                  \
    static const struct fact_kind name##_kinds[] = {[IS_UP] = {"is up", .momentary = true},                            \
                                                    [HAS] = {"has", .momentary = true},                                \
                                                    [LOSES] = {"loses", .momentary = true, .rule = name##_rule},       \
                                                    {0}};                                                              \
    static const struct explore_property name##_property = {                                                           \
        "reliable multicast", name##_kinds,                                                                            \
        .look = look,         .goal = goal,                                                                            \
        .by_place = true,     .stuck = delivery_tag " a message of a sender that is up can never reach everybody"};    \
    static void name##_finish(void *self, struct world *world)                                                         \
    {                                                                                                                  \
        judge_multicast_finish(self, world, &(struct multicast_terms){order_tag, delivery_tag, __VA_ARGS__});          \
    }

PROMISES(ack, "RM-2", "RM-1", "RM-1", .outlives_sender = false)
PROMISES(nak, "NAK-1", "NAK-2", "NAK-1", .outlives_sender = false)
PROMISES(srm, "SRM-1", "RM-1", "SRM-1", .outlives_sender = true)
PROMISES(tree, "HFC-1", "RM-1", "RM-1", .silent_only = "HFC-1")

/* ---- what is known of them ---- */

static const struct exhibit_spare spares[] = {{"node", "nothing is stored, and sessions are not used"}, {0}};

static const struct exhibit_need ack_needs[] = {
    {"deliver-on-arrival", "RM-1", MISSED_IN_RUNS}, {"lost-untold", "RM-1", MISSED_IN_RUNS},
    {"no-resend", "RM-1|PROGRESS", MISSED_IN_RUNS}, {"first-ack-discards", "RM-2", MISSED_IN_RUNS}, {0}};

/* Clients go on sending after everything has healed, so runs lose no last message. */
static const struct exhibit_need nak_needs[] = {
    {"deliver-on-arrival", "RM-1", MISSED_IN_RUNS}, {"lost-untold", "NAK-2", MISSED_IN_RUNS},
    {"no-session", "nak_multicast_test", MISSED_IN_TEST},        {"early-discard", "NAK-1", MISSED_IN_RUNS}, {0}};

/* Without backing off it only costs more; and no sender dies for good unless that is asked for. */
static const struct exhibit_need srm_needs[] = {
    {"deliver-on-arrival", "RM-1", MISSED_IN_RUNS}, {"lost-untold", "RM-1", MISSED_IN_RUNS},
    {"no-session", "srm_test", MISSED_IN_TEST},        {"repair-not-cancelled", "SRM-3", MISSED_IN_RUNS},
    {"no-back-off", "srm_test", MISSED_IN_TEST},    {"sender-alone-repairs", "srm_test", MISSED_IN_TEST}, {0}};

static const struct exhibit_need tree_needs[] = {
    {"deliver-on-arrival", "RM-1", MISSED_IN_RUNS}, {"lost-untold", "RM-1", MISSED_IN_RUNS},
    {"no-resend", "RM-1|PROGRESS", MISSED_IN_RUNS}, {"first-ack-discards", "HFC-1", MISSED_IN_RUNS},
    {"ack-for-itself", "HFC-1", MISSED_IN_RUNS},    {"no-adoption", "HFC-1", MISSED_IN_RUNS},
    {"wait-for-silent", "ack_multicast_test", MISSED_IN_TEST}, {0}};

#define EXHIBIT(name)                                                                                                  \
    .needs = name##_needs, .spares = spares, .service = "topic", .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,          \
    .judge = {.create = judge_multicast_create,                                                                        \
              .clear = judge_multicast_clear,                                                                          \
              .watch = {.started = judge_multicast_started,                                                            \
                        .stopped = judge_multicast_stopped,                                                            \
                        .effect = judge_multicast_effect},                                                             \
              .finish = name##_finish},                                                                                \
    .property = &name##_property, .terms = {.purpose = PURPOSE_CARRIES}

const struct exhibit ack_multicast_exhibit = {
    EXHIBIT(ack),
    .protocol = &ack_multicast_protocol,
    .usual = {.nodes = 3, .requests = 2, .timers = {2}, .restarts = true},
};

const struct exhibit nak_multicast_exhibit = {
    EXHIBIT(nak),
    .protocol = &nak_multicast_protocol,
    .usual = {.nodes = 3, .requests = 2, .timers = {2}, .restarts = true},
};

const struct exhibit srm_exhibit = {
    EXHIBIT(srm),
    .protocol = &srm_protocol,
    .usual = {.nodes = 3, .requests = 1, .request_at = 1, .timers = {1, 2, 2, 1}, .restarts = true},
};

const struct exhibit hierarchical_multicast_exhibit = {
    EXHIBIT(tree),
    .protocol = &hierarchical_multicast_protocol,
    .usual = {.nodes = 4, .requests = 1, .request_at = 1, .timers = {4}, .restarts = true},
};
