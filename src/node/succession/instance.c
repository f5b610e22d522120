/* From one instance to the next: a core stops, ends, and another begins (steps 3 and 4 of succession_internal.h). */
#include "base/panic.h"
#include "node/succession/succession_internal.h"

enum { EARLY_BYTES_MAX = 1 << 20 };

/* ---- the specification ---- */

void member_seat(struct member *member, const struct roster *roster)
{
    struct group_spec *spec = &member->instance.spec;
    spec->members = member->instance.members;
    spec->member_count = roster_list(roster, SEAT_MEMBER, member->instance.members);
    spec->k = roster->k;
    spec->instance = roster->instance;
    spec->before = member->role->has_state ? roster->index : 0;
    spec->first = roster->first;
    member->spec = spec;
    member->node->clocks_changed++;
    if (member_time_ns(member) < roster->time_ns)
        member->agreed.time_ns = roster->time_ns;
}

static const struct group_spec *log_origin(const struct member *member)
{
    return member->role->log_origin != NULL ? member->role->log_origin(member) : member->spec;
}

bool member_lacks_founders(const struct member *member)
{
    const struct group_spec *group = log_origin(member);
    return succession_of(member)->plan.roster.version == 0 && group == member->node->members[0]->spec &&
           spec_member_place(group, group->self) < 0 && node_known_roster(member->node, group->group) == NULL;
}

void member_seat_by_state(struct member *member)
{
    const struct group_spec *group = log_origin(member);
    const struct roster *known = node_known_roster(member->node, group->group);
    struct roster founders;
    succession_of(member)->members_are_guessed = member_lacks_founders(member);
    if (succession_of(member)->plan.roster.version > 0)
        member_seat(member, &succession_of(member)->plan.roster);
    else if (known != NULL && roster_found(&founders, known->founders, known->founder_count, known->founder_k))
        member_seat(member, &founders); /* the options may name later members */
    else if (group != member->spec && roster_found(&founders, group->members, group->member_count, group->k))
        member_seat(member, &founders);
}

/* ---- cores ---- */

void member_core_changed(struct member *member)
{
    if (member->role->holds_copy)
        member_vote_or_learn(member);
}

void member_renew_core(struct member *member, bool with_core)
{
    struct node *node = member->node;
    struct succession *state = succession_of(member);
    member_withdraw_suspicions(member);
    member_core_free(member);
    member_core_changed(member);
    member->queued.peer_count = member->orderer = 0;
    member->held.size = member->held_at = member->queued.to_self.size = member->queued.results.size = 0;
    member->queued.has_state = false;
    member->cutting = (struct cutting){.asked = member->saving.asked};
    member_requests_take_back(member);
    member->instance.checkpoint_orphaned = member->checkpointing.writer != NULL;
    member->instance.stopped = member->instance.closed = member->instance.unpromised = false;
    member->instance.stop_position = member->instance.begin_position = 0;
    state->say_ns = state->ask_ns = 0;
    state->reads = (struct learner_reads){0};
    memset(state->votes, 0, sizeof state->votes);
    if (with_core && !member_core_make(member))
        node_fail(node, "there is no memory left for the new member of group %s (%s)", member->spec->name,
                  ERROR_NO_MEMORY);
    member_core_changed(member);
    if (node->observer.succeeded != NULL)
        node->observer.succeeded(node->observer.context, member->spec->group,
                                 member_learns(member) ? NULL : member->spec);
}

void member_store_role(struct member *member, enum own_record type)
{
    struct buffer record = {.heap = member->node->heap};
    invariant(buffer_grow(&record, 8) != NULL && known_write(node_known(member->node, member->spec->group), &record),
              "a roster has room in the node's heap");
    store_u64(record.data, member->state_index);
    member->instance.begin_position = member_store_own(member, type, buffer_span(&record));
    buffer_free(&record);
}

void member_give_part(struct member *member)
{
    const struct checkpoint_head *head = &member->checkpoint_head;
    if (head->index <= member->spec->before)
        return;
    struct event event = {.kind = EVENT_RESTORE};
    event.restore = (struct event_restore){.kind = RESTORE_PART,
                                           .position = member->instance.begin_position + 1,
                                           .index = head->index - member->spec->before,
                                           .digest = head->digest,
                                           .seal = head->seal,
                                           .origin = PART_GIVEN,
                                           .part = buffer_span(&member->instance.part)};
    member_step(member, &event);
}

enum start_kind member_start_kind(const struct member *member)
{
    const struct roster *roster = &succession_of(member)->plan.roster;
    int place = roster_place(roster, member->spec->self);
    if (!member->instance.unpromised || member->start.kind == START_AMNESIAC ||
        node_lacks(member->node, SUCCESSION_FORMER_LIFE))
        return member->start.kind;
    return place >= 0 && member->node->identity.since <= roster->seats[place].start ? START_FIRST : START_AMNESIAC;
}

static void step_early(struct member *member)
{
    struct buffer early = succession_of(member)->early;
    struct header header;
    buffer_init(&succession_of(member)->early, early.heap);
    for (size_t at = 0; at < early.size; at += HEADER_SIZE + header.length) {
        header_decode(early.data + at, &header);
        struct peer *from = node_peer_of(member->node, header.sender);
        if (from != NULL && header.sequence == member->spec->instance)
            node_step_message(member->node, from, early.data + at);
    }
    buffer_free(&early);
}

static void start_core(struct member *member, int64_t doubt_ns)
{
    struct node *node = member->node;
    member->stored_told = wal_next_position(node->wal, member->spec->group) - 1;
    member->start =
        (struct event_start){.incarnation = node->incarnation, .position = member->stored_told, .doubt_ns = doubt_ns};
    member_start(member);
    for (uint32_t i = 0; i < member->spec->member_count; i++) {
        struct peer *peer = node_peer_of(node, member->spec->members[i]);
        if (peer == NULL || !peer->connected)
            continue;
        if (!peer->watched)
            peer->suspicion = 0; /* who had it is gone */
        member_step(member, &(struct event){.kind = EVENT_PEER, .peer = {peer->id, PEER_CONNECTED}});
    }
    step_early(member);
}

/* A twin has its parent's roster. After a loss that may be of the same instance as its own (instance_alone.c). */
bool member_may_begin(const struct member *member, const struct roster *known)
{
    if (member->role->is_silent)
        return false;
    const struct roster *roster = &succession_of(member)->plan.roster;
    bool at_checkpoint = member->state_index == member->checkpoint_index && member->checkpoint_head.part_size > 0;
    return roster->instance == known->instance && roster_has(known, member->spec->self, SEAT_MEMBER) &&
           (member->state_index == roster->index || at_checkpoint);
}

/* A former member that was slow needs the rest of its instance, which no core has any longer. If the next checkpoint
 * took that away, it would need a state transfer, and its node would close its subscribers because of a move. */
static void hold_for_former_members(struct member *member)
{
    if (member->spec->is_shard && member->spec->instance > 1)
        member_trail_linger(member);
}

static void begin(struct member *member, const struct roster *known)
{
    struct node *node = member->node;
    /* The last write of the start before may have held a BEGIN, and promises. So may what a copy lacks. */
    bool doubts = node->began_torn && known->seats[roster_place(known, member->spec->self)].start != node->incarnation;
    member_seat(member, known);
    member_renew_core(member, true);
    member_store_role(member, RECORD_BEGIN);
    member->instance.unpromised = true;
    for (uint32_t i = 0; i < succession_of(member)->fellow_count; i++) {
        buffer_free(&succession_of(member)->fellows[i].batch);
        succession_of(member)->fellows[i].taken = 0;
    }
    hold_for_former_members(member);
    member_give_part(member);
    start_core(member, doubts ? node_doubt_ns(node, true) : 0);
}

static void end(struct member *member, const struct roster *known)
{
    if (member->instance.stop_position == 0)
        (void)member_trail_store(member, RECORD_TRAIL);
    member_renew_core(member, false);
    member_seat_by_state(member);
    member_store_role(member, RECORD_LEARN);
    if (node_lacks(member->node, SUCCESSION_FILES_DROPPED))
        wal_release(member->node->wal, member->spec->group, member->instance.begin_position);
    if (member->spec->instance == known->instance)
        member_view_changed(member, known->instance, known->first);
}

/* ---- stopping ---- */

void member_hears_stopped(struct member *member, uint32_t from, const struct say_stopped *stopped)
{
    int place = spec_member_place(member->spec, from);
    if (place < 0 || place >= ROSTER_MEMBERS_MAX || member_learns(member) ||
        stopped->instance != member->spec->instance || stopped->signature.size != PROOF_SIGNATURE_SIZE)
        return;
    succession_of(member)->votes[place].given = true;
    memcpy(succession_of(member)->votes[place].signature, stopped->signature.data, PROOF_SIGNATURE_SIZE);
}

static void say_stopped(struct member *member, struct span roster)
{
    const struct group_spec *spec = member->spec;
    uint8_t signature[PROOF_SIGNATURE_SIZE] = {0};
    const struct say_stopped said = {spec->instance, span_of(signature, sizeof signature)};
    if (spec_proven(spec))
        node_sign_stop(member->node, spec->group, roster, signature);
    member_hears_stopped(member, spec->self, &said);
    for (uint32_t i = 0; i < spec->member_count; i++)
        if (spec->members[i] != spec->self)
            succession_send(member->node, spec->group, spec->members[i], SAY_STOPPED, &said);
    succession_of(member)->say_ns = member->node->now_ns + spec->tuning.heartbeat_ns;
}

static void stop_turn(struct member *member)
{
    struct node *node = member->node;
    const struct group_spec *spec = member->spec;
    struct succession *state = succession_of(member);
    if (member->instance.stop_position == 0) {
        member->instance.stop_position = member_trail_store(member, RECORD_STOPPED);
        if (member->orderer == spec->self) /* followers may hear of a commit only with the next entry */
            (void)member_say(member, &(struct word){.op = OP_READY}, NODE_COOKIE_OWN);
        /* Counting the copies makes a thrifty leader send what it has withheld, which its end would leave unsent. */
        if (member->orderer == spec->self && spec->tuning.thrift_ns != 0 && group_can(spec)->rely_on_leader)
            node_request_count(node, spec->group, member->state_index, NODE_COOKIE_OWN);
    }
    uint8_t bytes[ROSTER_BYTES_MAX + 4 + ROSTER_MEMBERS_MAX * CERTIFICATE_VOTE_SIZE];
    struct span certificate = roster_encode(&state->plan.roster, bytes);
    if (state->say_ns <= node->now_ns && wal_stored_position(node->wal, spec->group) >= member->instance.stop_position)
        say_stopped(member, certificate);
    uint32_t count = 0;
    for (uint32_t i = 0; i < spec->member_count; i++) {
        if (!state->votes[i].given)
            continue;
        uint8_t *vote = bytes + certificate.size + 4 + count++ * CERTIFICATE_VOTE_SIZE;
        store_u32(vote, spec->members[i]);
        memcpy(vote + 4, state->votes[i].signature, PROOF_SIGNATURE_SIZE);
    }
    store_u32(bytes + certificate.size, count);
    certificate.size += 4 + count * CERTIFICATE_VOTE_SIZE;
    (void)node_take_certificate(node, spec->group, &certificate);
}

/* ---- each turn ---- */

static bool is_outdated(const struct group_spec *spec, const struct roster *known)
{
    uint32_t members[ROSTER_MEMBERS_MAX];
    return spec->instance < known->instance || roster_list(known, SEAT_MEMBER, members) != spec->member_count ||
           memcmp(members, spec->members, spec->member_count * sizeof *members) != 0;
}

void member_instance_turn(struct member *member, const struct roster *known)
{
    if (member->instance.stopped && member->started)
        stop_turn(member);
    bool outdated = !member_learns(member) && is_outdated(member->spec, known);
    if (outdated)
        member_adopt_abandon(member); /* who held that checkpoint may have left, or have later ones alone */
    if (member->adopting.phase != ADOPT_NONE)
        return;
    if (outdated && member->role->compares_answers) {
        member_seat(member, known);
        member_renew_core(member, true);
        start_core(member, 0);
        return;
    }
    if (outdated)
        end(member, known);
    if (member_is_stranded(member, known)) {
        if (!member_learns(member))
            end(member, known);
        member_found_alone(member);
    }
    if (succession_of(member)->is_founding)
        member_founding_turn(member);
    if (member_learns(member) && !succession_of(member)->is_founding && member_may_begin(member, known))
        begin(member, known);
}

bool member_takes_instance(struct member *member, const struct header *header, const uint8_t *bytes)
{
    const struct group_spec *spec = member->spec;
    struct buffer *early = &succession_of(member)->early;
    /* Where no proofs are laid out by members' places, a gateway need not know the instance. */
    bool any = header->kind == HEADER_CLIENT && !spec_proven(spec);
    if (!member_learns(member) && (header->sequence == spec->instance ||
                                   (any && (header->sequence < spec->instance || member->role->compares_answers))))
        return true;
    size_t size = HEADER_SIZE + (size_t)header->length;
    if (header->sequence < spec->instance || early->size + size > EARLY_BYTES_MAX || !buffer_append(early, bytes, size))
        node_reject(member->node, REJECT_INSTANCE);
    return false;
}

void member_take_checkpoint(struct member *member, struct checkpoint_writer *writer)
{
    member_wake(member);
    member_renew_core(member, false);
    member_adopt_written(member, writer);
}

void member_found_roster(struct member *member, const struct roster *roster)
{
    succession_of(member)->plan = (struct plan){.roster = *roster};
    member_set_followers(member, &(struct followers){0});
}

void member_found_instance(struct member *member, const struct roster *roster)
{
    struct plan *plan = &succession_of(member)->plan;
    member_found_roster(member, roster);
    plan->roster.instance = 1;
    plan->roster.version = plan->roster.index = member->state_index;
    plan->roster.time_ns = member->state_time_ns;
}

void member_go_on_from_known(struct member *member)
{
    if (node_known_roster(member->node, member->spec->group) == NULL)
        return;
    const struct known *known = node_known(member->node, member->spec->group);
    if (known->next_position > 0)
        wal_set_next_position(member->node->wal, known->group, known->next_position);
    if (known->next_number > 0)
        member->lanes[0].next_number = member->lanes[0].first_incomplete = known->next_number;
}
