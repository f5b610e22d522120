/* The states of a new cluster's groups, after a recovery or a partial restore (settlement.h). */
#include "tools/rebuild/cluster/settlement.h"

#include "service/directory/directory_shards.h"

#define NOT_OTHER UINT32_MAX

struct read_state {
    uint32_t group;
    struct revival *revival; /* NULL: it has been put aside, and the source must give it again */
    uint32_t other;          /* its place among the source's other states, or NOT_OTHER */
};

struct settlement {
    struct refounding *refounding;
    const struct directory *former;
    const struct group_source *source;
    struct shard_claim *claims;
    struct read_state *claimed, *plain; /* by claim; and of the groups that are no shards */
    uint32_t claim_count, plain_count;
    struct ownership ownership;
};

/* ---- reading ---- */

static void add_claim(struct settlement *settlement, struct shard_claim claim, struct revival *revival, uint32_t other)
{
    settlement->claimed[settlement->claim_count] = (struct read_state){claim.group, revival, other};
    settlement->claims[settlement->claim_count++] = claim;
}

static void read_listed(struct settlement *settlement, const struct directory_group *group)
{
    const struct group_source *source = settlement->source;
    struct revival *revival = group_has_stream(group) ? source->state_of(source->context, group) : NULL;
    if (revival == NULL)
        return;
    moving_require_memory(revival_note_commits(revival, settlement->refounding));
    if (directory_is_shard(group)) {
        const struct shard_claim claim = revival_claim(revival, false);
        add_claim(settlement, claim, revival_put_aside(revival), NOT_OTHER);
    } else {
        settlement->plain[settlement->plain_count++] = (struct read_state){group->number, revival_put_aside(revival),
                                                                           NOT_OTHER};
    }
}

static void read_others(struct settlement *settlement)
{
    const struct group_source *source = settlement->source;
    for (uint32_t place = 0; place < source->other_count; place++) {
        bool is_spare;
        struct revival *revival = source->other_state(source->context, place, settlement->former, &is_spare);
        if (revival == NULL)
            continue;
        moving_require_memory(is_spare || revival_note_commits(revival, settlement->refounding));
        add_claim(settlement, revival_claim(revival, is_spare), revival, place);
    }
}

/* ---- telling ---- */

static const char *name_in(const struct directory *directory, uint32_t group)
{
    const struct directory_group *listed = directory_find_number(directory, group);
    return listed != NULL ? listed->name : "default";
}

static void tell_gap(const struct settlement *settlement, const struct ownership_gap *gap)
{
    const struct group_source *source = settlement->source;
    const char *name = name_in(&settlement->refounding->directory, settlement->ownership.shares[gap->share].group);
    const struct lacks_text slots = slots_text(&gap->prefix, gap->first_slot, gap->end_slot);
    if (source->give_up_slots != NULL)
        source->give_up_slots(source->context, slots.text, name);
    moving_say("group %s: the keys of %s are lost", name, slots.text);
}

static bool has_own_state(const struct settlement *settlement, uint32_t group)
{
    for (uint32_t i = 0; i < settlement->claim_count; i++)
        if (settlement->claims[i].group == group && !settlement->claims[i].is_spare)
            return true;
    return false;
}

static void take_share(const struct settlement *settlement, const struct ownership_share *share)
{
    const struct group_source *source = settlement->source;
    const struct read_state *state = &settlement->claimed[share->claim];
    const char *name = name_in(&settlement->refounding->directory, share->group);
    const char *from = state->other != NOT_OTHER ? revival_status(state->revival).origin->name
                                                 : name_in(settlement->former, state->group);
    if (directory_find_number(settlement->former, share->group) != NULL && !has_own_state(settlement, share->group))
        moving_say("group %s: no copy of it is left, so its keys come from a copy of %s", name, from);
    else if (state->group != share->group || state->other != NOT_OTHER)
        moving_say("group %s: it gets %s from a copy of %s", name,
                   slots_text(&share->prefix, share->first_slot, share->end_slot).text, from);
    if (state->other == NOT_OTHER)
        return;
    source->take_other(source->context, state->other, name);
    moving_require_memory(revival_note_commits(state->revival, settlement->refounding));
}

static void tell_outcome(const struct settlement *settlement)
{
    const struct ownership *ownership = &settlement->ownership;
    const struct directory *former = settlement->former;
    for (uint32_t i = 0; i < ownership->gap_count; i++)
        tell_gap(settlement, &ownership->gaps[i]);
    for (uint32_t i = 0; i < ownership->share_count; i++)
        if (ownership->shares[i].claim != OWNERSHIP_NONE)
            take_share(settlement, &ownership->shares[i]);
    for (uint32_t i = 0; i < former->transfer_count; i++)
        moving_say("keys were moving from %s to %s; that ends where these states have come to",
                   name_in(former, former->transfers[i].giver), name_in(former, former->transfers[i].receiver));
    for (uint32_t i = 0; i < former->count; i++)
        if (directory_find_number(&settlement->refounding->directory, former->groups[i].number) == NULL)
            moving_say("group %s: it has no slots, and is dropped", former->groups[i].name);
}

/* ---- all of it ---- */

struct settlement *settlement_make(struct refounding *refounding, const struct directory *former, struct revival *first,
                                   const struct group_source *source)
{
    size_t most = 1 + (size_t)former->count + source->other_count;
    struct settlement *settlement = moving_allocate(sizeof *settlement);
    *settlement = (struct settlement){refounding,
                                      former,
                                      source,
                                      moving_allocate(most * sizeof *settlement->claims),
                                      moving_allocate(most * sizeof *settlement->claimed),
                                      .plain = moving_allocate(most * sizeof *settlement->plain)};
    add_claim(settlement, revival_claim(first, false), first, NOT_OTHER);
    for (uint32_t i = 0; i < former->count; i++)
        read_listed(settlement, &former->groups[i]);
    read_others(settlement);
    if (!refounding_settle(refounding, settlement->claims, settlement->claim_count, &settlement->ownership))
        moving_fail("the shards need more memory than there is, or more than %d groups", DIRECTORY_GROUPS_MAX);
    tell_outcome(settlement);
    return settlement;
}

static struct revival *revive(const struct settlement *settlement, const struct read_state *state)
{
    const struct group_source *source = settlement->source;
    if (state->revival != NULL)
        return state->revival;
    return source->state_of(source->context, directory_find_number(settlement->former, state->group));
}

struct revival *settlement_state(const struct settlement *settlement, uint32_t group)
{
    const struct ownership *ownership = &settlement->ownership;
    for (uint32_t i = 0; i < settlement->plain_count; i++)
        if (settlement->plain[i].group == group)
            return revive(settlement, &settlement->plain[i]);
    for (uint32_t i = 0; i < ownership->share_count; i++)
        if (ownership->shares[i].group == group && ownership->shares[i].claim != OWNERSHIP_NONE)
            return revive(settlement, &settlement->claimed[ownership->shares[i].claim]);
    return NULL;
}

void settlement_free(struct settlement *settlement)
{
    ownership_free(&settlement->ownership, moving_heap());
    heap_free(moving_heap(), settlement->claims);
    heap_free(moving_heap(), settlement->claimed);
    heap_free(moving_heap(), settlement->plain);
    heap_free(moving_heap(), settlement);
}
