/* Keeping later replies from those who are gone, for services that speak on demand.
 *
 * A connection's end and a node's death take a while to become ordered commands, and an update that came between would
 * hand its element to nobody. So a node *warns* in front of its own updates, in the same bundle, which has one fate:
 * of its connections that have ended, and of the nodes that it has lost sight of.
 *
 * Such a node is then *in doubt* until it answers or is given up. That only makes replies to it wait (voice.reaches),
 * so anybody's word is enough. A node that has started again puts all others in doubt: it hands in updates before it
 * has a ledger to warn by. */
#include "node/speech/speech_internal.h"

enum { DOUBTED_A_WORD_MAX = 256 };

static struct row *doubt_of(const struct member *member, uint32_t node)
{
    return ledger_find(&speech_of(member)->ledger, ROW_DOUBT, node, 0);
}

/* ---- saying ---- */

/* While nobody orders, any of them may be the reason. */
static bool is_out_of_sight(const struct member *member, const struct row *row)
{
    const struct peer *peer = node_peer_of(member->node, row->who);
    /* A remote member without ties has no reply to lose, and would not hear of the doubt. */
    return peer != NULL && !peer_is_dormant(peer) && !member_view_is_loose(member, row->who) &&
           (!peer->connected || peer->incarnation != row->value || member->orderer == 0);
}

static void say_doubts(struct member *member)
{
    uint8_t list[4 * DOUBTED_A_WORD_MAX];
    size_t size = 0;
    uint32_t count;
    const struct row *rows = ledger_kind(&speech_of(member)->ledger, ROW_MEMBER, &count);
    for (uint32_t i = 0; i < count && size < sizeof list; i++) {
        if (rows[i].index != 0 && is_out_of_sight(member, &rows[i]) && doubt_of(member, rows[i].who) == NULL) {
            store_u32(list + size, rows[i].who);
            size += 4;
        }
    }
    if (size > 0)
        (void)member_say_anyway(member, &(struct word){.op = OP_DOUBT, .bytes = {list, size}}, NODE_COOKIE_OWN);
}

void member_warn_again(struct member *member)
{
    bool due = member->service->speaks_on_demand && member->lanes[0].mask >= WARNING_WORDS_MAX && member_speaks(member);
    member->lanes[0].preface = due ? WARNING_WORDS_MAX : 0;
}

void member_warn(struct member *member)
{
    member->lanes[0].preface = 0;
    member_ties_warn(member);
    say_doubts(member);
}

void member_doubt_turn(struct member *member)
{
    struct row *doubt = doubt_of(member, member->spec->self);
    if (doubt != NULL && member_repeats(member, &doubt->again_ns) &&
        !member_say(member, &(struct word){.op = OP_DOUBT, .number = doubt->index}, NODE_COOKIE_OWN))
        doubt->again_ns = 0;
}

/* ---- executing ---- */

static void begin_doubt(struct member *member, uint32_t node)
{
    const struct row *row = ledger_find(&speech_of(member)->ledger, ROW_MEMBER, node, 0);
    if (!member->service->speaks_on_demand || row == NULL || row->index == 0 || doubt_of(member, node) != NULL)
        return;
    ledger_open(&speech_of(member)->ledger, ROW_DOUBT, node, 0)->index = speech_of(member)->delivery->index;
    member_tell_guest(member, GUEST_STANDING, &(struct asker_id){node, 0}, (struct span){0});
    speech_of(member)->next_ns = member->node->now_ns;
}

void member_doubt_all(struct member *member)
{
    for (uint32_t i = 0; i < member->spec->member_count; i++)
        begin_doubt(member, member->spec->members[i]);
    if (member_level(member) < LEVEL_SHARDS)
        return;
    /* Of the nodes without a vote, only those with a waiting client have a reply to lose. */
    uint32_t count;
    const struct row *askers;
    for (uint32_t i = 0; askers = ledger_kind(&speech_of(member)->ledger, ROW_ASKER, &count), i < count; i++)
        if ((askers[i].flags & ASKER_WAITS) != 0)
            begin_doubt(member, askers[i].who);
}

void member_doubt_end(struct member *member, uint32_t node)
{
    struct row *doubt = doubt_of(member, node);
    if (doubt == NULL)
        return;
    ledger_remove(&speech_of(member)->ledger, doubt, 1);
    member_tell_guest(member, GUEST_STANDING, &(struct asker_id){node, 0}, (struct span){0});
}

void member_doubt_said(struct member *member, const struct word *word)
{
    for (size_t at = 0; at + 4 <= word->bytes.size; at += 4)
        begin_doubt(member, load_u32(word->bytes.data + at));
    const struct row *own = doubt_of(member, speech_of(member)->delivery->origin);
    if (own != NULL && own->index == word->number) {
        member_doubt_end(member, own->who);
        member_view_tell(member);
    }
}
