/* Filling learners: a question is answered by one batch of the stream, as soon as there is one; or by the checkpoint
 * that has taken its place. */
#include "node/node_maxmemory.h"
#include "node/succession/succession_internal.h"

enum { BATCH_BYTES_MAX = 256 << 10, FAR_BATCH_BYTES_MAX = 2 << 20 };
enum { FAR_BEHIND = 64 /* commands */, CATCH_UP_BYTES = 4 << 10 };
enum { CROWDED_STOP_OPEN_MAX = 8 }; /* checkpoints; more than cuts of the log open, so that those cannot take all */
enum { STILL_CHECKPOINT_TIMES = 8 };

/* A learner gets one batch in a round trip, so a far one needs larger batches to catch up with the group's writes. A
 * batch may come to twice this size, and must still fit into a message. */
static size_t batch_bytes(const struct tuning *tuning, const struct peer *to)
{
    size_t near = tuning->append_bytes_max / 2 < BATCH_BYTES_MAX ? tuning->append_bytes_max / 2 + 1 : BATCH_BYTES_MAX;
    size_t far = tuning->command_bytes_max / 4 < FAR_BATCH_BYTES_MAX ? tuning->command_bytes_max / 4
                                                                     : FAR_BATCH_BYTES_MAX;
    return to->round_trip_ns > 0 && far > near ? far : near;
}

static void offer_checkpoint(struct member *member, struct fellow *to)
{
    const struct checkpoint_head *head = &member->checkpoint_head;
    const uint64_t *seal = head->seal.digest;
    uint32_t group = member->spec->group;
    /* A learner's has no part, so no core can begin with it. A follower is not to begin one. */
    if (head->part_size == 0 && head->index > node_known_roster(member->node, group)->index &&
        !member_has_follower(member, to->node))
        return;
    const struct fill_offer offer = {head->index, head->digest, head->seal.size, seal[0], seal[1], seal[2], seal[3]};
    (void)member_trail_read(member, to, head->index, 0, &(struct buffer){0});
    succession_send(member->node, group, to->node, FILL_OFFER, &offer);
}

/* The learner asks again until there is such a checkpoint. */
static void offer_own_keys(struct member *member, struct fellow *to)
{
    struct node *node = member->node;
    uint32_t group = member->spec->group;
    to->waits = false;
    if (node_holds_duplicates(node, group))
        return;
    if (member->checkpoint_index > member->spec->before && !node_data_has_shrunk(node, group))
        offer_checkpoint(member, to);
    else if (member_may_save(member) && !member->saving.asked)
        node_checkpoint_ask(node, group);
}

static void feed(struct member *member, uint32_t to, const struct fill_batch *batch)
{
    const struct adopting *adopting = &member->adopting;
    uint64_t progress = batch->end + (adopting->phase != ADOPT_NONE ? adopting->have + adopting->loaded : 0);
    const struct fill_feed feed = {member_age_ms(member), progress,       batch->end,
                                   batch->instance,       batch->orderer, batch->bytes};
    succession_send(member->node, member->spec->group, to, FILL_FEED, &feed);
}

static void note_cold(struct member *member, const struct fellow *fellow)
{
    struct succession *state = succession_of(member);
    if (fellow->waits && fellow->cold_ns != 0 && (state->cold_ns == 0 || fellow->cold_ns < state->cold_ns))
        state->cold_ns = fellow->cold_ns;
}

/* Begins with what was gathered. The log stays held from where the learner is, in case the batch is lost. */
static int read_batch(struct member *member, struct fellow *to, size_t size, struct buffer *out)
{
    struct gathering *gathering = &to->gathering;
    *out = gathering->bytes.size > 0 ? gathering->bytes : node_buffer_take(member->node);
    buffer_init(&gathering->bytes, member->node->heap);
    int error = member_trail_read(member, to, out->size > 0 ? gathering->last_index : to->after, size, out);
    if (error == OK) {
        gathering->last_index = to->hold.read_to;
        to->hold.after = to->after;
    }
    return error;
}

/* One read from the disk may bring only a few of the group's records, since the log has padding and other groups too.
 * With one such read in a round trip, a far learner might never catch up. So its batch waits for further reads. */
static bool awaits_next_read(const struct node *node, const struct fellow *to)
{
    return to->cold_ns > node->now_ns && to->cold_ns < to->gathering.until_ns;
}

static void answer(struct member *member, struct fellow *to)
{
    struct node *node = member->node;
    const struct group_spec *spec = member->spec;
    const struct peer *peer = node_peer_of(node, to->node);
    to->waits = false;
    if (peer == NULL || !peer->connected || peer->large_bytes > 0) { /* the last one is still on its way */
        buffer_free(&to->gathering.bytes);
        return;
    }
    struct buffer bytes;
    size_t size = batch_bytes(&spec->tuning, peer);
    /* If batches are very small, one in a round trip is no more than the group commits meanwhile. */
    if (size < CATCH_UP_BYTES && member->state_index > to->after + FAR_BEHIND)
        size = CATCH_UP_BYTES;
    int error = read_batch(member, to, size, &bytes);
    if (error == OK && bytes.size > 0 && awaits_next_read(node, to)) {
        to->gathering.bytes = bytes;
        to->waits = true;
        note_cold(member, to);
        return;
    }
    const struct fill_batch batch = {member->state_index, spec->instance, member_leader_for_learners(member),
                                     buffer_span(&bytes)};
    if (error == OK && to->follows)
        feed(member, to->node, &batch);
    else if (error == OK)
        succession_send(node, spec->group, to->node, FILL_BATCH, &batch);
    else
        offer_checkpoint(member, to);
    to->waits = error == OK && bytes.size == 0;
    if (!to->waits)
        to->cold_ns = 0;
    note_cold(member, to);
    node_buffer_give(node, &bytes);
}

/* Where lies are masked, a learner needs equal checkpoints, and a new core writes none before it has a quorum. That
 * quorum may need the learner. So all who are still at the STOP save that state as a learner does, without a part. A
 * core is not told of it, and keeps all its records. Many groups take turns, since the learner asks again. */
static void save_state_at_stop(struct member *member)
{
    const struct group_spec *spec = member->spec;
    uint64_t begin_position = member->instance.begin_position;
    bool is_saved = member->checkpoint_index >= spec->before && !member->checkpoint_is_damaged;
    if (group_can(spec)->checkpoint_alone || member->state_index != spec->before || is_saved ||
        !member_may_save(member))
        return;
    if (directory_is_crowded(&member->node->directory) && member->node->checkpoints_open >= CROWDED_STOP_OPEN_MAX)
        return;
    member->touched = true;
    if (member_learns(member)) {
        member->cutting.asked = true;
    } else if (member_may_replace_state(member) && begin_position != 0 &&
               begin_position <= wal_stored_position(member->node->wal, spec->group)) {
        member_checkpoint_begin(member, &(struct effect_checkpoint){.keep_from = begin_position});
        member->instance.checkpoint_orphaned = member->checkpointing.writer != NULL;
        member->queued.has_state = false; /* nor is it told of a failure */
    }
}

/* Later the members' last checkpoints may differ too, since each takes extra ones. The next common one needs a quorum,
 * and cores do not hear of a learner that is stuck. So those that stand still save the state that they share. They
 * first wait several times as long as a checkpoint takes, which bounds the work that a liar can cause. */
static void save_state_at_standstill(struct member *member)
{
    struct succession *state = succession_of(member);
    int64_t now_ns = member->node->now_ns;
    if (group_can(member->spec)->checkpoint_alone || member_learns(member) ||
        member->state_index <= member->checkpoint_index)
        return;
    if (state->still_index != member->state_index) {
        state->still_index = member->state_index;
        state->still_ns = now_ns;
    }
    int64_t wait_ns = member->spec->tuning.election_timeout_ns + STILL_CHECKPOINT_TIMES * member->saving.took_ns;
    if (now_ns - state->still_ns >= wait_ns && member_may_save(member))
        member->cutting.asked = member->touched = true;
}

void member_hears_ask(struct member *member, struct fellow *from, const struct fill_ask *ask)
{
    struct succession *state = succession_of(member);
    from->follows = member_has_follower(member, from->node);
    /* A follower that has everything lets the group rest. Whatever changes its state wakes it. */
    if (!from->follows || ask->after < member->state_index || ask->want == WANT_CHECKPOINT)
        member_wake(member);
    if (ask->want == WANT_HOLD) {
        (void)member_trail_read(member, from, ask->after, 0, &(struct buffer){0});
        return;
    }
    if (ask->want == WANT_OWN_KEYS) {
        offer_own_keys(member, from);
        return;
    }
    if (ask->want == WANT_CHECKPOINT) {
        save_state_at_stop(member);
        save_state_at_standstill(member);
    }
    /* Only the checkpoints of one instance are the same at all its members. */
    if (ask->want == WANT_CHECKPOINT && !member_learns(member) && member->checkpoint_index <= member->spec->before)
        member->cutting.asked = member->touched = true;
    if (ask->after != from->after)
        buffer_free(&from->gathering.bytes);
    /* Any other question also tests whether this node is alive, so it is answered at once. */
    int64_t gathers_ns = ask->want == WANT_NEXT ? node_round_trip_ns(member->node, from->node) / 2 : 0;
    from->gathering.until_ns = member->node->now_ns + gathers_ns;
    from->after = ask->after;
    from->waits = state->awaited = true;
    state->awaited_by_seat |= !from->follows;
    if (ask->want != WANT_NEXT)
        answer(member, from);
}

void member_serve_learners(struct member *member)
{
    struct succession *state = succession_of(member);
    state->awaited = state->awaited_by_seat = false;
    state->cold_ns = 0;
    for (struct fellow *fellow = state->fellows; fellow != NULL && fellow < state->fellows + state->fellow_count;
         fellow++) {
        if (fellow->waits && fellow->after < member->state_index && fellow->cold_ns <= member->node->now_ns)
            answer(member, fellow);
        if (fellow->after >= member->state_index)
            fellow->cold_ns = 0;
        note_cold(member, fellow);
        state->awaited |= fellow->waits;
        state->awaited_by_seat |= fellow->waits && !fellow->follows;
    }
}
