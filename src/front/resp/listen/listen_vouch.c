/* Invalidating the caches of a node that is cut off (listen_vouch.h). */
#include "front/resp/listen/listen_vouch.h"

#include "base/time.h"
#include "front/resp/core/front_rules.h"
#include "front/resp/listen/listen_rules.h"
#include "front/resp/listen/listen_state.h"
#include "node/node_shards.h"

static const int64_t VOUCHED_NS = VOUCHED_S * NS_PER_S, PERIOD_NS = 3 * NS_PER_S, AGAIN_NS = 250 * NS_PER_MS;

static void end_round(struct front *front)
{
    struct vouching *vouching = &listen_of(front)->vouching;
    if (vouching->has_failed) {
        vouching->round_ns = front->now_ns + AGAIN_NS;
        return;
    }
    if (vouching->until_ns != 0 && vouching->until_ns < vouching->round_ns + VOUCHED_NS)
        vouching->until_ns = vouching->round_ns + VOUCHED_NS;
    vouching->round_ns += PERIOD_NS;
}

static void hear(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    struct vouching *vouching = &listen_of(front)->vouching;
    vouching->has_failed |= answer->kind != ANSWER_VALUE;
    if (--vouching->awaited == 0)
        end_round(front);
}

/* A protocol for study without one log promises no fresh reads, and so no fresh caches. */
static bool serves_reads(const struct node *node, uint32_t group)
{
    struct node_group_status copy;
    return node_group_status(node, group, &copy) ? copy.spec->protocol->traits.one_log
                                                 : node_reaches_remotely(node, group);
}

static void read_in(struct front *front, uint32_t group, struct span command)
{
    struct vouching *vouching = &listen_of(front)->vouching;
    const struct ask ask = {.group = group, .read = true, .command = command, .done = hear, .context = front};
    if (!serves_reads(front->node, group))
        return;
    if (ask_begin(&front->access, &ask))
        vouching->awaited++;
    else
        vouching->has_failed = true;
}

static void begin_round(struct front *front)
{
    struct vouching *vouching = &listen_of(front)->vouching;
    const struct directory *directory = node_directory(front->node);
    struct buffer command = {.heap = front->heap};
    vouching->round_ns = front->now_ns;
    vouching->has_failed = !access_compose(&command, OP_PING, NULL, 0);
    if (!vouching->has_failed)
        read_in(front, 0, buffer_span(&command));
    for (uint32_t i = 0; i < directory->count && !vouching->has_failed; i++)
        if (directory_group_has_keys(&directory->groups[i]))
            read_in(front, directory->groups[i].number, buffer_span(&command));
    buffer_free(&command);
    if (vouching->awaited == 0)
        end_round(front);
}

void listen_vouch_turn(struct front *front)
{
    struct vouching *vouching = &listen_of(front)->vouching;
    if (front->listening.audiences[AUDIENCE_TRACKERS].name_count == 0) {
        vouching->until_ns = 0;
        return;
    }
    if (vouching->until_ns == 0 && vouching->awaited == 0)
        vouching->round_ns = front->now_ns + PERIOD_NS;
    if (vouching->until_ns <= front->now_ns) {
        if (vouching->until_ns != 0 && !front_rule_is_off(front, SAFEGUARD_CACHES_DOUBTED))
            listen_invalidate_all(front);
        vouching->until_ns = front->now_ns + VOUCHED_NS;
    }
    if (vouching->awaited == 0 && vouching->round_ns <= front->now_ns)
        begin_round(front);
}

int64_t listen_vouch_next_ns(const struct front *front)
{
    const struct vouching *vouching = &listen_of(front)->vouching;
    if (vouching->until_ns == 0)
        return INT64_MAX;
    return vouching->awaited > 0 ? vouching->until_ns : front_earlier_ns(vouching->until_ns, vouching->round_ns);
}
