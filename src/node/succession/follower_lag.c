/* How old the copy of a follower or replica is, without synchronised clocks.
 *
 * With each batch a source tells its own index and the age of that state, which is 0 at a voter that knows a leader.
 * Once the receiver has reached that index, its copy is no older than that, plus the time that has passed since.
 *
 * A voter that does not lead may be far behind without knowing it. A replica therefore takes ages only from the leader
 * and from other replicas, and one that another voter feeds asks the leader for its index (follower_source.c). */
#include "base/time.h"
#include "node/succession/succession_internal.h"

static void note_reached(const struct member *member, struct currency *currency)
{
    if (currency->next_ns == 0 || member->state_index < currency->next_index)
        return;
    if (currency->next_ns > currency->as_of_ns || currency->as_of_ns == 0)
        currency->as_of_ns = currency->next_ns;
    currency->next_ns = 0;
}

static bool is_believed(const struct member *member, uint32_t from, const struct fill_feed *feed)
{
    if (feed->age_ms == AGE_UNKNOWN)
        return false;
    return from == feed->orderer || node_replica(member->node, member->spec->self) == NULL ||
           (node_replica(member->node, from) != NULL && member_has_follower(member, from));
}

/* A copy that is far behind keeps the first index that it has yet to reach, so its lag is measured now and then. */
void member_note_age(struct member *member, uint32_t from, const struct fill_feed *feed)
{
    struct currency *currency = &succession_of(member)->currency;
    const struct node *node = member->node;
    note_reached(member, currency);
    if (!is_believed(member, from, feed) || (currency->next_ns != 0 && feed->end > member->state_index))
        return;
    currency->next_index = feed->end;
    currency->next_ns = node->now_ns - feed->age_ms * NS_PER_MS - node_round_trip_ns(node, from) / 2;
    note_reached(member, currency);
}

static int64_t measured_age_ns(const struct member *member)
{
    struct currency currency = succession_of(member)->currency;
    note_reached(member, &currency);
    return currency.as_of_ns != 0 ? member->node->now_ns - currency.as_of_ns : -1;
}

uint32_t member_age_ms(const struct member *member)
{
    if (!member_learns(member))
        return member->orderer != 0 ? 0 : AGE_UNKNOWN;
    int64_t age_ns = measured_age_ns(member);
    return age_ns >= 0 && age_ns / NS_PER_MS < AGE_UNKNOWN ? (uint32_t)(age_ns / NS_PER_MS) : AGE_UNKNOWN;
}

bool node_copy(const struct node *node, uint32_t group, struct node_copy *out)
{
    const struct member *member = node_member_of(node, group);
    if (member == NULL || !member_learns(member) || !member_follows(member))
        return false;
    *out = (struct node_copy){succession_of(member)->source.node, measured_age_ns(member)};
    /* It has not been current since its start. Then the time of its last command is all that there is to go by. */
    if (out->lag_ns < 0 && member->state_time_ns > 0 && member->state_time_ns < node->wall_ns)
        out->lag_ns = node->wall_ns - member->state_time_ns;
    return true;
}
