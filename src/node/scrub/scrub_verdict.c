/* Comparing the digests of a slice, and what a member does that differs.
 *
 * A member tells its digest to the voters, and they answer with their own if they have one for that index. So of any
 * two members the later one starts the exchange, and nothing must be kept for an index that is yet to come. A learner
 * asks in the same way, but its digest counts for nobody.
 *
 * A member is *outvoted* when more than half of the group's voters state one and the same digest, and its own is
 * another. Its checkpoints and its records may hold the fault too. So it sets the first aside, notes in the inventory
 * that the second are not to be trusted, and its node starts again. To the protocol that is a damaged disk: the member
 * is filled from the others before it counts again.
 *
 * A member that is being filled needs a majority of the others. So it goes only once that many have said that they
 * count and are not outvoted themselves. Of several members that differ, the one that is outvoted last therefore finds
 * a majority that stays, or it stays too. Where there is no majority, nobody goes, and the operator is told.
 *
 * Where lies are masked the messages bear proofs, and a majority contains a correct member. */
#include <inttypes.h>

#include "base/hash.h"
#include "base/time.h"
#include "contract/message.h"
#include "node/scrub/scrub_internal.h"

enum { SETTLE_MS = 1000, ASK_AGAIN_MS = 50, ASK_AGAIN_MARKS_MAX = 64, PLEAD_AGAIN_MS = 500, PLACES_MAX = 32 };

/* Members whose hashes of keys differ have other slices, and say nothing about each other. */
#define DIGEST_FIELDS(FIELD, S) FIELD(S, U64, index) FIELD(S, U64, digest) FIELD(S, U64, hashing) FIELD(S, U8, asks)
#define PLEA_FIELDS(FIELD, S) FIELD(S, INCARNATION, start) FIELD(S, U64, number) FIELD(S, U32, instance)
MESSAGE_STRUCT(scrub_digest, DIGEST_FIELDS)
MESSAGE_STRUCT(scrub_plea, PLEA_FIELDS)

static const struct field digest_fields[] = {MESSAGE_FIELDS(scrub_digest, DIGEST_FIELDS)};
static const struct field plea_fields[] = {MESSAGE_FIELDS(scrub_plea, PLEA_FIELDS)};
static const struct message_type messages[] = {
    MESSAGE_TYPE_PROVEN("DIGEST", scrub_digest, digest_fields, PROOF_PAIR),
    MESSAGE_TYPE_PROVEN("MAY_I_GO", scrub_plea, plea_fields, PROOF_PAIR),
    MESSAGE_TYPE_PROVEN("YOU_MAY", scrub_plea, plea_fields, PROOF_PAIR),
};

static void send(struct member *member, uint32_t to, enum scrub_message type, const void *body)
{
    if (node_peer_of(member->node, to) != NULL)
        node_send_own(member->node, member->spec->group, to, (uint16_t)type, &messages[type - SCRUB_DIGEST], body);
}

static void send_to_voters(struct member *member, enum scrub_message type, const void *body)
{
    for (uint32_t i = 0; i < member->spec->member_count; i++)
        if (member->spec->members[i] != member->spec->self)
            send(member, member->spec->members[i], type, body);
}

static uint32_t bit_of(const struct member *member, uint32_t node)
{
    int place = spec_member_place(member->spec, node);
    return place >= 0 && place < PLACES_MAX ? UINT32_C(1) << place : 0;
}

static bool is_majority(const struct member *member, uint32_t mask)
{
    return (uint32_t)__builtin_popcount(mask) > member->spec->member_count / 2;
}

static uint32_t everybody(const struct member *member)
{
    uint32_t count = member->spec->member_count;
    return count < PLACES_MAX ? (UINT32_C(1) << count) - 1 : UINT32_MAX;
}

static struct scrub_digest digest_of(const struct member *member, const struct mark *mark, bool asks)
{
    return (struct scrub_digest){mark->index, mark->digest, hash_keyed(member->spec->hash_key, "", 0), asks};
}

/* ---- judging a slice ---- */

static void report_dissent(struct member *member, const struct mark *mark)
{
    struct member_scrub *state = member_scrub_of(member);
    const struct group_spec *spec = member->spec;
    for (uint32_t i = 0; i < spec->member_count; i++)
        if ((mark->heard & ~mark->agree & ~state->reported & bit_of(member, spec->members[i])) != 0)
            scrub_report(member->node, SCRUB_DIFFERS, spec->members[i],
                         "node %" PRIu32 " has other data than the majority of group %s at index %" PRIu64,
                         spec->members[i], spec->name, mark->index);
    state->reported |= mark->heard & ~mark->agree;
}

static bool is_outvoted_in(const struct member *member, const struct mark *mark)
{
    for (uint32_t i = 0; i < MARK_VARIANTS_MAX; i++)
        if (is_majority(member, mark->variants[i].holders))
            return true;
    return mark->heard != mark->agree && rule_is_off(member->spec, SCRUB_ONE_WITNESS);
}

/* As soon as the digests so far decide it, which may be after the mark has been settled. */
static void look_for_majority(struct member *member, const struct mark *mark)
{
    struct member_scrub *state = member_scrub_of(member);
    if (!is_outvoted_in(member, mark)) {
        if (is_majority(member, mark->agree))
            report_dissent(member, mark);
        return;
    }
    if (state->is_outvoted)
        return;
    state->is_outvoted = true;
    state->is_sound = false;
    state->plead_ns = member->node->now_ns;
    scrub_report(member->node, SCRUB_OUTVOTED, member->spec->self,
                 "node %" PRIu32 " has other data than the majority of group %s at index %" PRIu64, member->spec->self,
                 member->spec->name, mark->index);
    member_wake(member);
}

static void note_dispute(struct member *member, const struct mark *mark)
{
    struct member_scrub *state = member_scrub_of(member);
    uint32_t others = mark->heard & ~mark->agree;
    if (!state->is_disputed || (others & ~state->reported) != 0)
        scrub_report(member->node, SCRUB_DISPUTED, member->spec->self,
                     "nodes %" PRIu32 " and %" PRIu32 " have different data in group %s at index %" PRIu64
                     ", and no majority says which is right",
                     member->spec->self, member->spec->members[__builtin_ctz(others)], member->spec->name, mark->index);
    state->reported |= others;
    state->is_disputed = true;
}

static void settle_oldest(struct member *member)
{
    struct member_scrub *state = member_scrub_of(member);
    struct scrub_counters *counters = &scrub_of(member->node)->counters;
    const struct mark *mark = mark_at(state, state->settled++);
    bool is_current = mark->instance == member->spec->instance; /* else its masks mean other nodes */
    bool is_confirmed = is_current && is_majority(member, mark->agree);
    state->late = is_current ? everybody(member) & ~mark->heard : 0;
    state->is_sound = (state->is_sound || mark->is_first) && is_confirmed;
    counters->slices++;
    counters->slices_partial += !is_current || state->late != 0;
    counters->differences += mark->heard != mark->agree;
    if (is_current && !is_confirmed && mark->heard != mark->agree && !is_outvoted_in(member, mark))
        note_dispute(member, mark);
    if (!mark->is_last)
        return;
    counters->compared_groups++;
    state->compared = mark->comparison;
    state->reported = 0;
    if (state->is_sound) /* what differed has been overwritten or refilled since */
        state->is_disputed = state->is_outvoted = false;
}

/* A member that has kept one mark waiting does not hold up the next ones, unless it is needed for a verdict. */
static int64_t settles_ns(const struct member *member)
{
    const struct member_scrub *state = member_scrub_of(member);
    if (state->settled == state->mark_count)
        return INT64_MAX;
    const struct mark *mark = mark_at(state, state->settled);
    uint32_t excused = is_majority(member, mark->agree) && !mark->is_last ? state->late : 0;
    return (mark->heard | excused) == everybody(member) ? member->node->now_ns : mark->settles_ns;
}

/* Would the next mark overwrite one of its own pass? */
static bool needs_more_marks(const struct member_scrub *state)
{
    if (state->marks == NULL)
        return true;
    const struct mark *oldest = mark_at(state, state->mark_count);
    return state->mark_capacity < MARKS_KEPT_MAX && oldest->index != 0 && oldest->comparison == state->comparison;
}

/* Without memory the ring stays as it is. */
static void grow_marks(struct heap *heap, struct member_scrub *state)
{
    uint32_t capacity = state->marks == NULL ? MARKS_KEPT_MIN : 2 * state->mark_capacity;
    struct mark *marks = heap_alloc_zero(heap, capacity * sizeof *marks);
    if (marks == NULL)
        return;
    for (uint64_t age = 1; age <= state->mark_capacity; age++)
        marks[(state->mark_count - age) % capacity] = *mark_at(state, state->mark_count - age);
    heap_free(heap, state->marks);
    state->marks = marks;
    state->mark_capacity = capacity;
}

void scrub_mark(struct member *member, uint64_t index, const struct service_slice *slice, bool is_first)
{
    struct node *node = member->node;
    struct member_scrub *state = member_scrub_of(member);
    if (needs_more_marks(state))
        grow_marks(node->heap, state);
    if (state->marks == NULL)
        return;
    while (state->mark_count - state->settled >= (member->role->is_fed ? state->mark_capacity : VOTER_MARKS_OPEN_MAX))
        settle_oldest(member);
    /* The end of the slice is part of the digest, since the next one begins where the leader's has ended. */
    uint64_t end = hash_mix(hash_mix(slice->next.table, slice->next.position), slice->next.offset);
    struct mark *mark = mark_at(state, state->mark_count++);
    *mark = (struct mark){.index = index,
                          .digest = hash_mix(slice->digest, end),
                          .comparison = state->comparison,
                          .settles_ns = node->now_ns + SETTLE_MS * NS_PER_MS + 2 * member_round_trip_ns(member),
                          .instance = member->spec->instance,
                          .heard = bit_of(member, member->spec->self),
                          .agree = bit_of(member, member->spec->self),
                          .is_first = is_first,
                          .is_last = slice->is_last};
    const struct scrub_digest message = digest_of(member, mark, true);
    send_to_voters(member, SCRUB_DIGEST, &message);
    if (state->mark_count - state->settled == 1)
        state->ask_ns = node->now_ns + ASK_AGAIN_MS * NS_PER_MS;
}

static int64_t asks_ns(const struct member *member)
{
    const struct member_scrub *state = member_scrub_of(member);
    return member->role->is_fed && state->settled < state->mark_count ? state->ask_ns : INT64_MAX;
}

/* A learner that the leader feeds may come to a mark before the other voters, which send theirs only to each other. */
static void ask_again(struct member *member)
{
    struct member_scrub *state = member_scrub_of(member);
    state->ask_ns = member->node->now_ns + ASK_AGAIN_MS * NS_PER_MS + member_round_trip_ns(member);
    for (uint64_t number = state->settled; number < state->mark_count && number < state->settled + ASK_AGAIN_MARKS_MAX;
         number++) {
        const struct mark *mark = mark_at(state, number);
        const struct scrub_digest message = digest_of(member, mark, true);
        for (uint32_t i = 0; i < member->spec->member_count; i++)
            if ((mark->heard & bit_of(member, member->spec->members[i])) == 0)
                send(member, member->spec->members[i], SCRUB_DIGEST, &message);
    }
}

static struct mark *find_mark(const struct member *member, uint64_t index)
{
    const struct member_scrub *state = member_scrub_of(member);
    for (uint64_t age = 1; age <= state->mark_capacity && age <= state->mark_count; age++) {
        struct mark *mark = mark_at(state, state->mark_count - age);
        if (mark->index == 0)
            break;
        if (mark->index == index || rule_is_off(member->spec, SCRUB_ANY_INDEX))
            return mark;
        if (mark->index < index)
            break;
    }
    return NULL;
}

static void add_variant(struct mark *mark, uint64_t digest, uint32_t holder)
{
    for (struct variant *variant = mark->variants; variant < mark->variants + MARK_VARIANTS_MAX; variant++)
        if (variant->holders == 0 || variant->digest == digest) {
            *variant = (struct variant){digest, variant->holders | holder};
            return;
        }
}

static void hear_digest(struct member *member, uint32_t from, const struct scrub_digest *said)
{
    struct mark *mark = find_mark(member, said->index);
    uint32_t bit = bit_of(member, from);
    if (mark == NULL)
        return;
    const struct scrub_digest own = digest_of(member, mark, false);
    if (said->asks)
        send(member, from, SCRUB_DIGEST, &own);
    if (bit == 0 || (mark->heard & bit) != 0 || mark->instance != member->spec->instance ||
        said->hashing != own.hashing)
        return;
    mark->heard |= bit;
    member_scrub_of(member)->late &= ~bit;
    member->rest.calm = false;
    if (said->digest == mark->digest)
        mark->agree |= bit;
    else
        add_variant(mark, said->digest, bit);
    look_for_majority(member, mark);
}

/* ---- going to be refilled ---- */

/* While the members change, the majority that stays may be one of other nodes. */
static bool has_lasting_members(const struct member *member)
{
    const struct roster *known = node_known_roster(member->node, member->spec->group);
    return !member->instance.stopped && roster_list(member->instance.roster, SEAT_PLANNED, NULL) == 0 &&
           (known == NULL ||
            (known->instance == member->spec->instance && roster_list(known, SEAT_PLANNED, NULL) == 0));
}

static void hear_plea(struct member *member, uint32_t from, const struct scrub_plea *plea)
{
    struct member_status status;
    member_status(member, &status);
    if (status.voter && !status.doubts && !member_scrub_of(member)->is_outvoted && has_lasting_members(member) &&
        plea->instance == member->spec->instance)
        send(member, from, SCRUB_YOU_MAY, plea);
}

static void hear_consent(struct member *member, uint32_t from, const struct scrub_plea *plea)
{
    struct member_scrub *state = member_scrub_of(member);
    if (plea->start != member->node->incarnation || plea->number != state->plea ||
        plea->instance != member->spec->instance)
        return;
    state->spared_by |= bit_of(member, from);
    member->rest.calm = false;
}

/* A checkpoint that is about to get its name would escape being set aside. */
static bool may_go(struct member *member)
{
    bool finishes = member->checkpointing.writer != NULL && member->checkpointing.finishing;
    if (!is_majority(member, member_scrub_of(member)->spared_by) || finishes || member->adopting.phase != ADOPT_NONE ||
        member->node->inventory_file.busy)
        return false;
    return has_lasting_members(member) && !parts_forbid_checkpoint(member);
}

/* If the inventory cannot be written, the next start replays the log, and a later pass shows whether that was enough.
 */
static int give_up_state(struct member *member)
{
    struct node *node = member->node;
    uint64_t youngest = 0;
    int error = checkpoint_set_aside(node->disk, member->spec->group, 0, &youngest);
    if (error != OK)
        return error;
    node_keep_group(node, &(struct inventory_group){.group = member->spec->group, .checkpoint = INVENTORY_DISTRUSTED});
    (void)node_kept_reopen(node);
    return OK;
}

static void go(struct member *member)
{
    struct node *node = member->node;
    int error = rule_is_off(member->spec, SCRUB_CHECKPOINT_KEPT) ? OK : give_up_state(member);
    scrub_of(node)->has_stopped = true;
    node->begins_anew = error == OK;
    if (error == OK)
        node_fail(
            node,
            "its data in group %s differs from the majority's (%s); it starts again by itself, and is filled from "
            "the other nodes",
            member->spec->name, ERROR_CORRUPT);
    else
        node_fail(
            node,
            "its data in group %s differs from the majority's, and its checkpoints cannot be set aside (%s); give "
            "it an empty data directory",
            member->spec->name, error);
}

void scrub_verdict_turn(struct member *member)
{
    struct node *node = member->node;
    struct member_scrub *state = member_scrub_of(member);
    while (settles_ns(member) <= node->now_ns)
        settle_oldest(member);
    if (asks_ns(member) <= node->now_ns)
        ask_again(member);
    if (!state->is_outvoted || node->failed)
        return;
    if (state->plead_ns <= node->now_ns) {
        const struct scrub_plea plea = {node->incarnation, ++state->plea, member->spec->instance};
        state->spared_by = 0;
        state->plead_ns = node->now_ns + PLEAD_AGAIN_MS * NS_PER_MS + member_round_trip_ns(member);
        send_to_voters(member, SCRUB_MAY_I_GO, &plea);
    } else if (may_go(member)) {
        go(member);
    }
}

int64_t scrub_verdict_next_ns(const struct member *member)
{
    const struct member_scrub *state = member_scrub_of(member);
    return earlier_ns(earlier_ns(settles_ns(member), asks_ns(member)),
                      state->is_outvoted ? state->plead_ns : INT64_MAX);
}

void scrub_receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    union {
        struct scrub_digest digest;
        struct scrub_plea plea;
    } said;
    const struct message_type *type = &messages[header->type - SCRUB_DIGEST];
    struct member *member = node_member_of(node, header->group);
    struct span proof;
    if (member == NULL || !member->started || !member_has_equals(member) ||
        !(member_seats(member, from->id) || (from->copies && group_can(member->spec)->serve_outsiders)))
        return;
    if (header->incarnation < from->incarnation)
        node_reject(node, REJECT_INCARNATION);
    else if (!member_take_proof(member, type, header, &body, &proof))
        node_reject(node, REJECT_PROOF);
    else if (!message_decode(type, body, &said))
        node_reject(node, REJECT_BODY);
    else if (header->type == SCRUB_DIGEST)
        hear_digest(member, from->id, &said.digest);
    else if (header->type == SCRUB_MAY_I_GO)
        hear_plea(member, from->id, &said.plea);
    else
        hear_consent(member, from->id, &said.plea);
}
