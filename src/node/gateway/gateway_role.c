/* The role of a gateway's member: it replicates nothing, and its core asks the members of the group. */
#include "base/time.h"
#include "node/gateway/gateway_internal.h"

enum { GATHER_FEW = 16, GATHER_ENOUGH = 256, GATHER_MS_MAX = 10, DOUBT_LOOK_MS = 5 };

/* Many more wait for their answers than the bundle holds; or it is small, and lacks many of those who were there at
 * the last answer. */
static bool expects_more(const struct lane *lane)
{
    uint64_t held = lane->building_count;
    if (lane->first_incomplete + held + GATHER_FEW < lane->building_first)
        return true;
    return held < GATHER_ENOUGH && held + GATHER_FEW < lane->crowd && 4 * held < 3 * lane->crowd;
}

/* Where members may lie, a bundle costs them some forty proofs and eight writes, whatever its size. So a client of
 * theirs goes on filling one for a short time: while others are under way, and then while those who were answered are
 * likely to ask again. Until when; 0: it does not. */
static int64_t gathers_until_ns(const struct member *member, const struct lane *lane)
{
    const struct group_spec *spec = member->spec;
    int64_t longest_ns = GATHER_MS_MAX * NS_PER_MS;
    if (lane->building_count == 0 || lane->read)
        return 0;
    if (node_learn_doubts(member->node, spec->group))
        return member->node->now_ns + DOUBT_LOOK_MS * NS_PER_MS;
    if (!spec_proven(spec))
        return 0;
    if (!expects_more(lane) || member->orderer == 0 || lane->building.size >= spec->tuning.append_bytes_max / 2)
        return 0;
    if (lane->first_incomplete < lane->building_first)
        return lane->ring[(lane->building_first - 1) & lane->mask].taken_ns + longest_ns;
    return lane->answered_ns + (lane->took_ns < longest_ns ? lane->took_ns : longest_ns) / 2;
}

/* It hears only the answers of the members. */
static bool may_receive(const struct member *member, const struct peer *from, enum header_kind kind)
{
    return from != NULL && peer_is_node(from) && kind == HEADER_CLIENT &&
           spec_member_place(member->spec, from->id) >= 0;
}

/* Its core has nobody to wait for. */
static bool is_settled(const struct member *member)
{
    return member->runner.timers.count == 0;
}

static void answered(struct member *member, uint64_t cookie, const struct answer *answer)
{
    if (cookie == NODE_COOKIE_OWN)
        node_learn_answer(member->node, answer);
    else
        node_learn_hint(member->node, answer);
}

const struct member_role gateway_role = {
    .sends = HEADER_CLIENT,
    .compares_answers = true,
    .may_receive = may_receive,
    .is_settled = is_settled,
    .gathers_until_ns = gathers_until_ns,
    .answered = answered,
};

static void answer_update(struct member *member, const struct peer *gateway, const struct command *command,
                          const struct client_answer *answer)
{
    (void)command;
    member_tell_client(member, gateway, false, answer);
}

const struct serving gateway_serving = {.answer = answer_update, .receive = member_client_message};
