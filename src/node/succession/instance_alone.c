/* A cluster of one that has gone on after a loss (kernel/node_restore.c), and has lost changes of its members.
 *
 * The node then knows a later roster than its state has, and nobody can tell it the commands between. It could not
 * begin the instance that it knows, or every PLAN would be taken as outdated. So it founds a new instance on the state
 * that it has. The index goes on behind the version of the known roster, since versions must rise for the nodes that
 * have left. No record leads to that state, so the core begins only when the state is in a checkpoint. */
#include "node/succession/succession_internal.h"

bool member_has_executed_all(const struct member *member)
{
    struct member_status status;
    member_status(member, &status);
    return member_learns(member) || (member->orderer == member->spec->self && member->state_index >= status.last_index);
}

bool member_began_alone(const struct member *member)
{
    return succession_of(member)->began_alone;
}

bool member_is_only_copy(const struct member *member)
{
    const struct roster *known = member_began_alone(member) ? node_known_roster(member->node, member->spec->group)
                                                            : NULL;
    return known != NULL && known->seat_count == 1 && roster_has(known, member->spec->self, SEAT_MEMBER);
}

void member_know_alone(struct member *member)
{
    struct roster roster;
    (void)roster_found(&roster, &member->spec->self, 1, 0);
    roster.version = roster.index = 1;
    node_know(member->node, member->spec->group, &roster);
}

bool member_is_stranded(const struct member *member, const struct roster *known)
{
    const struct succession *state = succession_of(member);
    if (!member_is_only_copy(member) || state->is_founding || !member->started || !member->role->holds_copy)
        return false;
    bool is_behind = member_learns(member) ? !member_may_begin(member, known)
                                           : state->plan.roster.version < known->version;
    return is_behind && member_has_executed_all(member);
}

void member_found_alone(struct member *member)
{
    const struct roster *known = node_known_roster(member->node, member->spec->group);
    struct succession *state = succession_of(member);
    struct roster next = *known;
    member->state_index = (member->state_index > known->version ? member->state_index : known->version) + 1;
    next.instance++;
    next.version = next.index = member->state_index;
    next.time_ns = member->state_time_ns > known->time_ns ? member->state_time_ns : known->time_ns;
    next.first = member->spec->self;
    next.former_count = 1;
    next.planned_k = next.planned_first = 0;
    next.seats[0].flags = SEAT_MEMBER | SEAT_FORMER;
    next.seats[0].start = member->node->incarnation;
    state->plan = (struct plan){.roster = next};
    state->trail.count = 0;
    state->is_founding = true;
    member_set_followers(member, &(struct followers){0});
    member_know_roster(member);
    member_seat_by_state(member);
}

void member_founding_turn(struct member *member)
{
    const struct wal *wal = member->node->wal;
    uint64_t next = wal_next_position(wal, member->spec->group);
    succession_of(member)->is_founding = member->checkpoint_index < member->state_index;
    if (succession_of(member)->is_founding && member_may_replace_state(member) && member_may_save(member) &&
        wal_stored_position(wal, member->spec->group) + 1 == next)
        member_checkpoint_begin(member, &(struct effect_checkpoint){.keep_from = next});
}
