/* After a restart: the last of node/'s own records LEARN and BEGIN says which core a member has, and the core is told
 * the records behind it. The state that it began with comes from the checkpoint and from node/'s records before it. */
#include "base/panic.h"
#include "node/succession/succession_internal.h"

void member_restore_instance(struct member *member)
{
    if (!member->role->has_state || node_known_roster(member->node, member->spec->group) == NULL)
        return;
    bool of_learner = !member->role->holds_copy ||
                      (member->checkpoint_index > 0 && member->checkpoint_head.part_size == 0);
    member_seat_by_state(member);
    member_renew_core(member, !of_learner && spec_member_place(member->spec, member->spec->self) >= 0);
}

static bool restore_role(struct member *member, const struct wal_found *record)
{
    struct span rest = record->body;
    struct roster roster;
    const uint8_t *index = span_take(&rest, 8);
    if (index == NULL || !node_known_read(member->node, member->spec->group, rest, &roster))
        return false;
    bool begins = record->type == RECORD_BEGIN;
    if (begins && !roster_has(&roster, member->spec->self, SEAT_MEMBER))
        return false;
    member_seat(member, &roster);
    member_renew_core(member, begins);
    member->instance.begin_position = record->position;
    member->instance.unpromised = begins;
    if (begins && load_u64(index) == member->checkpoint_index)
        member_give_part(member);
    return true;
}

bool member_restore_own(struct member *member, const struct wal_found *record)
{
    if (!member->has_stream || record->type > RECORD_BEGIN ||
        (record->type >= RECORD_LEARN && !restore_role(member, record)))
        return false;
    invariant(buffer_append(&succession_of(member)->replay, &record->position, sizeof record->position),
              "positions have room in the node's heap");
    return true;
}

/* False: it is a BEGIN, and the state is not that of it. */
static bool replay_record(struct member *member, uint64_t position)
{
    uint8_t slot;
    uint16_t type;
    struct span body;
    struct stream_delivery delivery;
    if (wal_read(member->node->wal, member->spec->group, position, &slot, &type, &body) < 0)
        return false;
    if (type == RECORD_BEGIN)
        return load_u64(body.data) == member->state_index;
    if (type == RECORD_LEARNT && member_learns(member) && stream_next(&body, &delivery) &&
        delivery.index == member->state_index + 1)
        member_learn(member, &delivery, position);
    /* A core that goes on delivers by itself, unless it has stopped. */
    if (type == RECORD_STOPPED || (type == RECORD_TRAIL && member_learns(member))) {
        struct buffer copy = {.heap = member->node->heap}; /* the next reading moves it */
        invariant(buffer_append(&copy, body.data, body.size), "the trail's record has room in the node's heap");
        member_trail_replay(member, buffer_span(&copy));
        buffer_free(&copy);
    }
    if (member->instance.stopped && member->instance.stop_position == 0)
        member->instance.stop_position = position;
    return true;
}

/* Those behind `after` up to `last`; what the last of them returned. */
static bool replay_records(struct member *member, uint64_t after, uint64_t last)
{
    const struct buffer *list = &succession_of(member)->replay;
    bool fits = true;
    for (size_t at = 0; at < list->size; at += sizeof(uint64_t)) {
        uint64_t position;
        memcpy(&position, list->data + at, sizeof position);
        if (position > after && position <= last)
            fits = replay_record(member, position);
    }
    return fits;
}

bool member_replay(struct member *member)
{
    uint64_t begin_position = member->instance.begin_position;
    bool lacks_founders = member_lacks_founders(member); /* then it learns the commands again from the others */
    if (succession_of(member)->replay.size == 0)
        return true;
    void *core = member->runner.core;
    member->runner.core = NULL; /* up to its core's beginning it learns, from its own disk */
    member_core_changed(member);
    member_seat_by_state(member);
    bool whole = (!lacks_founders && replay_records(member, 0, begin_position)) || core == NULL;
    member->runner.core = core;
    member_core_changed(member);
    if (!whole)
        member_renew_core(member, false);
    else if (!lacks_founders)
        (void)replay_records(member, begin_position, UINT64_MAX);
    buffer_free(&succession_of(member)->replay);
    return whole;
}
