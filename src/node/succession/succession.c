/* Succession's messages, and its part of a turn. */
#include "base/array.h"
#include "node/succession/succession_internal.h"
#include "service/directory/kv_groups_seats.h"

static const struct field ask_fields[] = {MESSAGE_FIELDS(fill_ask, FILL_ASK_FIELDS)};
static const struct field batch_fields[] = {MESSAGE_FIELDS(fill_batch, FILL_BATCH_FIELDS)};
static const struct field offer_fields[] = {MESSAGE_FIELDS(fill_offer, FILL_OFFER_FIELDS)};
static const struct field stopped_fields[] = {MESSAGE_FIELDS(say_stopped, SAY_STOPPED_FIELDS)};
static const struct field roster_fields[] = {MESSAGE_FIELDS(say_roster, SAY_ROSTER_FIELDS)};
static const struct field feed_fields[] = {MESSAGE_FIELDS(fill_feed, FILL_FEED_FIELDS)};
static const struct field read_ask_fields[] = {MESSAGE_FIELDS(read_ask, READ_ASK_FIELDS)};
static const struct field read_index_fields[] = {MESSAGE_FIELDS(read_index, READ_INDEX_FIELDS)};
static const struct field suspended_fields[] = {MESSAGE_FIELDS(say_suspended, SAY_SUSPENDED_FIELDS)};
static const struct message_type messages[SUCCESSION_MESSAGES_END] = {
    [FILL_ASK] = MESSAGE_TYPE_PROVEN("ASK", fill_ask, ask_fields, PROOF_PAIR),
    [FILL_BATCH] = MESSAGE_TYPE_PROVEN("BATCH", fill_batch, batch_fields, PROOF_PAIR),
    [FILL_OFFER] = MESSAGE_TYPE_PROVEN("OFFER", fill_offer, offer_fields, PROOF_PAIR),
    [SAY_STOPPED] = MESSAGE_TYPE_PROVEN("STOPPED", say_stopped, stopped_fields, PROOF_PAIR),
    [SAY_ROSTER] = MESSAGE_TYPE("ROSTER", say_roster, roster_fields),
    [FILL_FEED] = MESSAGE_TYPE("FEED", fill_feed, feed_fields),
    [READ_ASK] = MESSAGE_TYPE("READ-ASK", read_ask, read_ask_fields),
    [READ_INDEX] = MESSAGE_TYPE("READ-INDEX", read_index, read_index_fields),
    [SAY_SUSPENDED] = MESSAGE_TYPE("SUSPENDED", say_suspended, suspended_fields),
};

static bool has_seat(const void *roster, uint32_t node)
{
    return roster_place(roster, node) >= 0;
}

void member_succession_init(struct member *member)
{
    struct succession *state = succession_of(member);
    struct heap *heap = member->node->heap;
    member_vote_or_learn(member);
    member->instance.roster = &state->plan.roster;
    member->instance.filled = state->plan.ready;
    kv_groups_set_seats(member->service, member->service_self, (struct kv_groups_seats){&state->plan.roster, has_seat});
    state->early.heap = state->replay.heap = heap;
}

void member_succession_free(struct member *member)
{
    struct succession *state = succession_of(member);
    buffer_free(&state->early);
    buffer_free(&state->replay);
    for (uint32_t i = 0; i < state->fellow_count; i++) {
        buffer_free(&state->fellows[i].batch);
        buffer_free(&state->fellows[i].gathering.bytes);
    }
    heap_free(member->node->heap, state->fellows);
    heap_free(member->node->heap, member->instance.followers);
    heap_free(member->node->heap, succession_of(member)->trail.steps);
}

uint64_t member_store_own(struct member *member, enum own_record type, struct span bytes)
{
    uint64_t position = 0;
    int error = wal_append(member->node->wal, member->spec->group, RECORD_SLOT_OWN, (uint16_t)type, (struct span){0},
                           bytes, &position);
    if (error < 0)
        node_fail(member->node, "the log cannot take a record: %s (%s)", "log", error);
    return position;
}

/* Returns the first of them, or NULL without memory. */
static struct fellow *add_fellows(struct member *member)
{
    struct succession *state = succession_of(member);
    struct heap *heap = member->node->heap;
    if (!array_reserve(heap, &state->fellows, &state->fellow_capacity, state->fellow_count + ROSTER_SEATS_MAX))
        return NULL;
    for (uint32_t i = 0; i < ROSTER_SEATS_MAX; i++)
        state->fellows[state->fellow_count++] = (struct fellow){.gathering.bytes.heap = heap, .batch.heap = heap};
    return &state->fellows[state->fellow_count - ROSTER_SEATS_MAX];
}

static bool takes_part(const struct member *member, const struct roster *known, uint32_t node)
{
    return roster_place(known, node) >= 0 || member_has_follower(member, node);
}

struct fellow *member_fellow(struct member *member, uint32_t node)
{
    const struct roster *known = node_known_roster(member->node, member->spec->group);
    struct fellow *vacant = NULL;
    if (known == NULL || !takes_part(member, known, node))
        return NULL;
    for (uint32_t i = 0; i < succession_of(member)->fellow_count; i++) {
        struct fellow *fellow = &succession_of(member)->fellows[i];
        if (fellow->node == node)
            return fellow;
        if (vacant == NULL && !takes_part(member, known, fellow->node))
            vacant = fellow;
    }
    if (vacant == NULL && (vacant = add_fellows(member)) == NULL)
        return NULL;
    buffer_free(&vacant->batch);
    buffer_free(&vacant->gathering.bytes);
    *vacant = (struct fellow){
        .node = node, .gathering.bytes = vacant->gathering.bytes, .batch = vacant->batch, .hold = vacant->hold};
    return vacant;
}

void succession_send(struct node *node, uint32_t group, uint32_t to, enum succession_message type, const void *body)
{
    node_send_own(node, group, to, (uint16_t)type, &messages[type], body);
}

void succession_receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    union {
        struct fill_ask ask;
        struct fill_batch batch;
        struct fill_offer offer;
        struct say_stopped stopped;
        struct say_roster roster;
        struct fill_feed feed;
        struct read_ask read_ask;
        struct read_index read_index;
        struct say_suspended suspended;
    } said;
    const struct message_type *type = &messages[header->type];
    struct member *member = node_member_of(node, header->group);
    bool hosted = member != NULL && member->has_stream && member->started && peer_is_node(from) &&
                  (header->type < FILL_FEED || header->type == SAY_SUSPENDED ||
                   group_can(member->spec)->serve_outsiders);
    struct fellow *fellow = hosted ? member_fellow(member, from->id) : NULL;
    struct span proof;
    if (fellow != NULL && header->type != SAY_ROSTER && header->type != FILL_ASK)
        member_wake(member);
    if (fellow != NULL && header->type == FILL_ASK && from->follows && member == node->members[0])
        node_peer_feeds(node, from);
    if (fellow != NULL && header->type == FILL_OFFER && member_follows(member))
        member_source_answered(member, from->id, NULL);
    if (hosted && fellow == NULL && header->type == FILL_ASK && member_has_follower(member, from->id))
        member_give_roster(member);
    else if (header->type != SAY_ROSTER && fellow == NULL)
        node_reject(node, REJECT_ROLE);
    else if (header->incarnation < from->incarnation)
        node_reject(node, REJECT_INCARNATION);
    else if (header->type != SAY_ROSTER && !member_take_proof(member, type, header, &body, &proof))
        node_reject(node, REJECT_PROOF);
    else if (!message_decode(type, body, &said))
        node_reject(node, REJECT_BODY);
    else if (header->type == SAY_ROSTER)
        node_hears_roster(node, from, header->group, &said.roster);
    else if (header->type == SAY_STOPPED)
        member_hears_stopped(member, from->id, &said.stopped);
    else if (header->type == FILL_ASK)
        member_hears_ask(member, fellow, &said.ask);
    else if (header->type == FILL_BATCH)
        member_hears_batch(member, fellow, &said.batch);
    else if (header->type == FILL_FEED)
        member_hears_feed(member, fellow, &said.feed);
    else if (header->type == READ_ASK)
        member_hears_read_ask(member, header, &said.read_ask);
    else if (header->type == READ_INDEX)
        member_hears_read_index(member, &said.read_index);
    else if (header->type == SAY_SUSPENDED)
        fellow->suspended_in = said.suspended.instance;
    else
        member_hears_offer(fellow, &said.offer);
}

static bool is_at_rest(const struct member *member, const struct roster *known)
{
    return !member_learns(member) && !member->instance.stopped && known->instance == member->spec->instance &&
           roster_list(known, SEAT_PLANNED | SEAT_LEAVES | SEAT_FOLLOWS, NULL) == 0 && !member_life_is_untold(member) &&
           !(succession_of(member)->began_alone && succession_of(member)->plan.roster.version < known->version);
}

void member_succession_turn(struct member *member)
{
    struct succession *state = succession_of(member);
    struct node *node = member->node;
    if (state->awaited)
        member_serve_learners(member);
    if (state->trail.release_ns != 0)
        member_trail_review(member);
    if (state->next_ns > node->now_ns && !member->instance.stopped && !member_learns(member))
        return;
    const struct roster *known = node_known_roster(node, member->spec->group);
    state->next_ns = INT64_MAX;
    if (known == NULL) {
        member_want_roster(member);
        return;
    }
    member_instance_turn(member, known);
    if (member != node->members[0] && !member_is_outdated(member) && member_is_copied_by(member, member->spec->self))
        member->bundle_flags = roster_has(known, member->spec->self, SEAT_MEMBER) ? 0 : BUNDLE_OF_NODE;
    if (member->started && member_learns(member))
        member_learner_turn(member, known);
    if (member->started && member->has_stream)
        member_plan_turn(member);
    if (state->next_ns == INT64_MAX && !is_at_rest(member, known))
        state->next_ns = node->now_ns + member->spec->tuning.heartbeat_ns;
}
