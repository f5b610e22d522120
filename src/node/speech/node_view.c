/* The view that a service hears of: which of its members' nodes are there, and in which start.
 *
 * A protocol's VIEW says who orders, and comes to each member at another moment; this one has a place in the order. A
 * node enters by any command of its own, and leaves when the speaker gives it up. That ends what its connections wait
 * for, never its session: if it lives, it sees that it is missing and enters again. */
#include "base/panic.h"
#include "base/time.h"
#include "node/node_links.h"
#include "node/speech/speech_internal.h"
#include "node/speech/speech_rules.h"
#include "service/directory/directory_shards.h"

enum { SILENCE_S = 3 }; /* of a node that no detector suspects: each is asked for the time once a second */

static struct row *row_of(const struct member *member, uint32_t node)
{
    return ledger_find(&speech_of(member)->ledger, ROW_MEMBER, node, 0);
}

void member_view_tell(struct member *member)
{
    uint32_t known, count = 0;
    const struct row *rows = ledger_kind(&speech_of(member)->ledger, ROW_MEMBER, &known);
    struct view_member *members = heap_alloc(member->node->heap, (known + 1) * sizeof *members);
    invariant(members != NULL, "a view has room in the node's heap");
    for (uint32_t i = 0; i < known; i++)
        if (rows[i].index != 0)
            members[count++] = (struct view_member){rows[i].who, rows[i].value};
    member_hear(member, (struct news){.kind = NEWS_VIEW, .view = {members, count}});
    heap_free(member->node->heap, members);
}

bool member_view_has(const struct member *member, uint32_t node, uint64_t incarnation)
{
    const struct row *row = row_of(member, node);
    return row != NULL && row->index != 0 && row->value == incarnation;
}

void member_view_enter(struct member *member, uint32_t node, uint64_t incarnation)
{
    if (member_view_has(member, node, incarnation))
        return;
    struct row *row = ledger_open(&speech_of(member)->ledger, ROW_MEMBER, node, 0);
    bool restarted = row->value != 0 && row->value != incarnation;
    bool is_new = row->value != incarnation;
    /* With the first news the service learns the time, and hands out what has become due during an outage. */
    bool doubts_first = member_level(member) >= LEVEL_SHARDS;
    if (restarted && doubts_first)
        member_doubt_all(member);
    if (is_new && !rule_is_off(member->spec, ABLATION_FORMER_START_STAYS))
        member_askers_leave(member, node, true);
    if (restarted && !doubts_first)
        member_doubt_all(member);
    member_doubt_end(member, node);
    member_warn_again(member);
    row = row_of(member, node);
    row->value = incarnation;
    row->index = speech_of(member)->delivery->index;
    member_tell_guest(member, GUEST_STANDING, &(struct asker_id){node, 0}, (struct span){0});
    member_view_tell(member);
}

void member_view_gone(struct member *member, const struct word *word)
{
    const struct row *row = row_of(member, word->who);
    if (row == NULL || row->index == 0 || row->index != word->number || !member_believes(member, word))
        return;
    row_of(member, word->who)->index = 0;
    member_tell_guest(member, GUEST_STANDING, &(struct asker_id){word->who, 0}, (struct span){0});
    member_doubt_end(member, word->who);
    member_askers_leave(member, word->who, false);
    member_view_tell(member);
    if (member_view_is_here(member, word->who))
        member_ties_settle(member, false);
}

void member_view_leave(struct member *member, uint32_t node)
{
    if (row_of(member, node) == NULL)
        return;
    member_doubt_end(member, node);
    member_askers_leave(member, node, true);
    ledger_remove(&speech_of(member)->ledger, row_of(member, node), 1);
    member_view_tell(member);
}

bool member_view_is_here(const struct member *member, uint32_t node)
{
    const struct row *row = node == member->spec->self && !member->role->is_silent ? row_of(member, node) : NULL;
    return row != NULL && row->value == member->node->incarnation;
}

/* Any other node is in the view, and connected with all members, only while its clients need that. */
static bool is_always_in_view(const struct member *member, uint32_t node)
{
    return member_seats(member, node) && followers_place(member->instance.followers, node) < 0;
}

bool member_view_is_loose(const struct member *member, uint32_t node)
{
    uint32_t count;
    return !is_always_in_view(member, node) &&
           ledger_whose(&speech_of(member)->ledger, ROW_ASKER, node, &count) == NULL;
}

/* Its clients may have bound locks or open transactions, though it has needed no connection for a while. */
static bool is_idle_guest(const struct member *member, uint32_t node)
{
    const struct peer *peer = node_peer_of(member->node, node);
    return peer != NULL && peer_is_dormant(peer) && member_view_is_loose(member, node);
}

/* A follower or a node without a seat does not enter again after a restart, unless a client needs the group. The
 * waiters of its former start would stay for ever, and take what is pushed for them. */
static bool is_former_start(const struct member *member, const struct row *row)
{
    const struct peer *peer = node_peer_of(member->node, row->who);
    return peer != NULL && peer_is_node(peer) && node_peer_latest_start(member->node, row->who) > row->value &&
           (member->node->directory.count > 0 || peer->copies || member_seats(member, row->who)) &&
           !is_always_in_view(member, row->who);
}

/* How long this node has listened for it in vain. */
static int64_t silence_ns(const struct member *member, const struct peer *peer)
{
    int64_t since_ns = peer->connected ? peer->last_heard_ns : peer->lost_ns;
    return member->node->now_ns - (since_ns > speech_of(member)->awake_ns ? since_ns : speech_of(member)->awake_ns);
}

static bool is_trusted(const struct peer *peer)
{
    return peer->connected && peer->suspicion == 0;
}

static bool seems_gone(const struct member *member, const struct peer *peer)
{
    if (peer == NULL || is_idle_guest(member, peer->id))
        return false;
    if (peer->connected && silence_ns(member, peer) < member->service->pause_ns)
        return false;
    if (peer->watched && peer->suspicion > 0) /* the node's detector has done the waiting */
        return silence_ns(member, peer) > member->spec->tuning.heartbeat_ns;
    int64_t reconnect_ns = 3 * peer->round_trip_ns; /* TCP, TLS and the greeting */
    int64_t patience_ns = member->spec->tuning.election_timeout_ns + node_late_ns(member->node) + reconnect_ns;
    return silence_ns(member, peer) > patience_ns + (peer->watched || is_trusted(peer) ? SILENCE_S * NS_PER_S : 0);
}

/* One that is connected may be unable to end a doubt: it is far behind, or its log is full. Others wait for that. */
static bool stays_in_doubt(struct member *member, uint32_t node)
{
    struct row *doubt = ledger_find(&speech_of(member)->ledger, ROW_DOUBT, node, 0);
    if (doubt == NULL || node == member->spec->self)
        return false;
    if (doubt->again_ns == 0)
        doubt->again_ns = member->node->now_ns + member_patience_ns(member) + SILENCE_S * NS_PER_S +
                          member->service->pause_ns;
    return member->node->now_ns - node_late_ns(member->node) > doubt->again_ns;
}

/* Else it is this node that is cut off, and its word would be believed when it comes back. */
static bool hears_quorum(const struct member *member)
{
    uint32_t heard = 1;
    for (uint32_t i = 0; i < member->spec->member_count; i++) {
        const struct peer *peer = node_peer_of(member->node, member->spec->members[i]);
        heard += peer != NULL && is_trusted(peer) && silence_ns(member, peer) < SILENCE_S * NS_PER_S / 2;
    }
    return heard >= member_quorum(member);
}

static bool is_missing(const struct member *member)
{
    return !member_view_is_here(member, member->spec->self) || row_of(member, member->spec->self)->index == 0;
}

bool member_view_is_true(const struct member *member)
{
    uint32_t count;
    const struct row *rows = ledger_kind(&speech_of(member)->ledger, ROW_MEMBER, &count);
    for (uint32_t i = 0; i < count && member_is_speaker(member); i++)
        if (rows[i].index != 0 && (is_former_start(member, &rows[i]) ||
                                   (!member_hears_node(member, rows[i].who) && !is_idle_guest(member, rows[i].who))))
            return false;
    return !is_missing(member);
}

/* A follower or replica has to be in the view only while it has clients that wait or listen. It then stays connected
 * with all members, since whichever of them leads would give it up otherwise. */
static bool keep_in_sight(struct member *member)
{
    if (is_always_in_view(member, member->spec->self))
        return true;
    for (uint32_t i = 0; i < member->spec->member_count && speech_of(member)->ties.count > 0; i++)
        node_peer_need(member->node, member->spec->members[i]);
    return speech_of(member)->ties.count > 0;
}

void member_view_turn(struct member *member)
{
    uint32_t count;
    if (keep_in_sight(member) && is_missing(member) && member_repeats(member, &speech_of(member)->enter_again_ns))
        (void)member_say(member, &(struct word){.op = OP_ENDED}, NODE_COOKIE_OWN);
    if (!member_is_speaker(member) || !hears_quorum(member) || rule_is_off(member->spec, ABLATION_NOBODY_GIVEN_UP))
        return;
    struct row *rows = ledger_kind(&speech_of(member)->ledger, ROW_MEMBER, &count);
    for (uint32_t i = 0; i < count; i++) {
        struct word word = {.op = OP_GONE, .who = rows[i].who, .number = rows[i].index};
        if (rows[i].index != 0 &&
            (stays_in_doubt(member, word.who) || is_former_start(member, &rows[i]) ||
             seems_gone(member, node_peer_of(member->node, word.who))) &&
            member_repeats(member, &rows[i].again_ns) && !member_has_said(member, &word))
            (void)member_say(member, &word, NODE_COOKIE_OWN);
    }
}
