/* Where the kernel calls the part for remote members and their guests (remote_internal.h). */
#include "node/kernel/node_parts.h"
#include "node/remote/remote_internal.h"
#include "node/remote/remote_rules.h"

/* ---- the node ---- */

static void node_made(struct node *node)
{
    static const struct serving serving = {.answer = guest_answer,
                                           .asks = guest_asks,
                                           .notices = guest_notices,
                                           .news = guest_news,
                                           .keep_large_reply = large_reply_keep};
    node->for_guests = &serving;
    node->doors[GUEST_DOOR] = (struct node_door){
        .context = node, .number = GUEST_DOOR, .answer = guest_door_answer, .tally = guest_tally(node)};
}

static void turn(struct node *node)
{
    struct remotes *remotes = remotes_of(node);
    remotes_follow(node);
    if (node->remote_count > 0 || remotes->servers_lack_memory)
        remotes_turn(node);
    large_replies_expire(node);
    for (uint32_t i = 0; i < remotes->guest_count; i++)
        guest_flush(remotes->guests[i]);
    if (remotes->guest_count > 0 && remotes->sweep_ns <= node->now_ns)
        guests_sweep(node);
}

static int64_t next_ns(const struct node *node)
{
    const struct remotes *remotes = remotes_of(node);
    int64_t next = earlier_ns(remotes->guest_count > 0 ? remotes->sweep_ns : INT64_MAX, large_replies_next_ns(node));
    for (uint32_t i = 0; i < node->remote_count; i++)
        next = earlier_ns(next, remote_at(node, i)->due_ns);
    return next;
}

static bool wants_turn(const struct node *node)
{
    const struct remotes *remotes = remotes_of(node);
    for (uint32_t i = 0; i < node->remote_count; i++) {
        const struct remote *remote = remote_at(node, i);
        if (remote->has_news || !remote->member.rest.calm || line_can_send(&remote->line, node, remote->server))
            return true;
    }
    for (uint32_t i = 0; i < remotes->guest_count; i++)
        if (line_can_send(&remotes->guests[i]->line, node, remotes->guests[i]->node))
            return true;
    return node->notices_wanted != remotes->wants_followed && node->directory.count > 0;
}

static int64_t idle_until_ns(const struct node *node)
{
    const struct remotes *remotes = remotes_of(node);
    bool is_used = node->remote_count > 0 || remotes->guest_count > 0 || remotes->reply_count > 0 ||
                   remotes->servers_lack_memory;
    return is_used || node->directory.count > 0 || remotes->wants_followed != UINT8_MAX ? PART_STEADY : PART_IDLE;
}

static void receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    union {
        struct remote_ask ask;
        struct remote_tell tell;
        struct remote_standby standby;
        struct remote_refuse refuse;
    } said;
    if (header->incarnation < from->incarnation)
        node_reject(node, REJECT_INCARNATION);
    else if (!remote_decode(node, header->type, body, &said))
        return;
    else if (header->type == REMOTE_ASK)
        guest_hears_piece(node, header, &said.ask);
    else if (header->type == REMOTE_STANDBY)
        guest_stands_by(node, header, &said.standby);
    else if (header->type == REMOTE_TELL)
        remote_hears_piece(node, header, &said.tell);
    else
        remote_hears_refusal(node, header, &said.refuse);
}

static void peer_hint(struct node *node, uint32_t peer, enum peer_state state)
{
    for (uint32_t i = 0; i < node->remote_count; i++) {
        struct remote *remote = remote_at(node, i);
        if (state == PEER_CONNECTED && spec_member_place(remote->member.spec, peer) >= 0)
            remote->standby_ns = 0;
        if (state == PEER_LOST && remote->server == peer && remote->line.number != 0)
            remote_redial(remote, 0, 0);
    }
}

/* ---- a replica ---- */

static void member_made(struct member *member)
{
    remotes_of(member->node)->changes_seen = 0;
}

static void view_changed(struct member *member)
{
    for (uint32_t i = 0; i < guests_of(member)->count; i++)
        guests_of(member)->list[i]->state_due = guests_of(member)->list[i]->line.number != 0;
    struct remote *remote = member->stand_in != NULL ? remote_find(member->node, member->spec->group) : NULL;
    if (remote != NULL)
        remote->has_news = true;
}

/* The state has gone past deliveries that the journal lacks. */
static void loaded(struct member *member)
{
    struct guests *guests = guests_of(member);
    for (uint32_t i = 0; i < guests->count; i++)
        guest_refuse(guests->list[i], REFUSE_ABSENT);
    if (guests->count > 0)
        journal_trim(guests, guests->journal.size);
    guests->lost_index = guests->count > 0 ? member->state_index : 0;
}

static void after_bundle(struct member *member, const struct effect_deliver *deliver)
{
    (void)deliver;
    if (member->stand_in != NULL)
        replica_advanced(member);
    if (member->guests.any && guests_of(member)->journals && member->role->votes)
        guests_introduce(member);
}

static bool blocks_ahead(const struct member *member, const struct bundle *bundle)
{
    return bundle == NULL ? member->stand_in != NULL : member->guests.any && guest_find(member, bundle->node) != NULL;
}

static int64_t member_deadline_ns(const struct member *member)
{
    int64_t next = INT64_MAX;
    for (uint32_t i = 0; member->guests.any && i < guests_of(member)->count; i++)
        if (guest_has_input(guests_of(member)->list[i]))
            next = earlier_ns(next, guests_of(member)->list[i]->again_ns);
    return next > member->node->now_ns ? next : member->node->now_ns;
}

static int64_t member_idle_until_ns(const struct member *member)
{
    return member->guests.any ? PART_STEADY : PART_IDLE;
}

static const char *member_check(struct member *member)
{
    if (member->stand_in != NULL &&
        (member_has_ties(member) || member->lanes[0].first_incomplete != member->lanes[0].next_number))
        return "REMOTE-1 a replica and a remote member both have requests in the node's one session";
    return NULL;
}

const struct node_part remote_part = {
    .name = "remote",
    .rules = RULE_LIST(REMOTE_RULES),
    .member_check = member_check,
    .node_state_size = sizeof(struct remotes),
    .member_state_size = sizeof(struct guests),
    .on_node = {[NODE_MADE] = node_made, [TURN_HOSTING] = remotes_follow, [TURN_DELIVERED] = turn},
    .on_member = {[MEMBER_MADE] = member_made,
                  [MEMBER_DEPARTS] = replica_departs,
                  [MEMBER_DROPPED] = guests_free,
                  [MEMBER_FREED] = guests_free,
                  [MEMBER_STARTS] = guests_expect,
                  [MEMBER_PROPOSES] = guests_warn,
                  [MEMBER_REQUESTED] = guests_submit,
                  [MEMBER_VIEW_CHANGED] = view_changed,
                  [MEMBER_LOADED] = loaded},
    .next_ns = next_ns,
    .member_next_ns = member_deadline_ns,
    .wants_turn = wants_turn,
    .idle_until_ns = idle_until_ns,
    .member_idle_until_ns = member_idle_until_ns,
    .messages = MESSAGE_BIT(REMOTE_REFUSE + 1) - MESSAGE_BIT(REMOTE_ASK),
    .receive = receive,
    .peer_hint = peer_hint,
    .after_bundle = after_bundle,
    .blocks_ahead = blocks_ahead,
    .reach = node_reach_group,
};
