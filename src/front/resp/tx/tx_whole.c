/* Commands for all groups, in a transaction that holds those groups exclusively (tx_stages.c). */
#include "front/resp/shards/join.h"
#include "front/resp/tx/coordinator.h"
#include "service/directory/directory_transfers.h"

static bool covers(const struct coordinator *coordinator, uint32_t party, uint16_t op)
{
    return coordinator->parties[party].held &&
           (plan_is_shard(coordinator, party) || coordinator->parties[party].group == 0 ||
            front_covers_prefix_groups(coordinator->front, op));
}

static const char *hold(struct coordinator *coordinator, uint32_t group, uint32_t end_slot)
{
    const char *error = plan_involve(coordinator, group);
    if (error == NULL) {
        plan_party_in(coordinator, group)->held = true;
        plan_party_in(coordinator, group)->end_slot = (uint16_t)end_slot;
    }
    return error;
}

/* Each shard checks that its slots end where this node believes, so no shard can be missed. */
static const char *hold_ranges(struct coordinator *coordinator, const struct directory *directory)
{
    const char *error = NULL;
    for (uint32_t end = 1; error == NULL && end <= SLOT_COUNT; end++)
        if (end == SLOT_COUNT || directory_slot_owner(directory, end) != directory_slot_owner(directory, end - 1))
            error = hold(coordinator, directory_slot_owner(directory, end - 1), end);
    return error;
}

/* Each group checks that this node knows every transfer and every prefix that has taken keys from it. */
static const char *hold_knowing(struct coordinator *coordinator, uint32_t group, uint32_t latest, struct span prefix)
{
    uint32_t newest = directory_newest_prefix(node_directory(coordinator->front->node), prefix);
    return hold(coordinator, group, tx_transfers_known(newest > latest ? newest : latest));
}

static const char *hold_listed_shards(struct coordinator *coordinator, const struct directory *directory)
{
    const char *error = NULL;
    for (uint32_t i = 0; error == NULL && i <= directory->count; i++) {
        uint32_t group = i > 0 ? directory->groups[i - 1].number : 0;
        if (directory_may_own_slots(directory, group))
            error = hold_knowing(coordinator, group, directory_shard_of(directory, group)->transfer, (struct span){0});
    }
    return error;
}

const char *whole_hold_groups(struct coordinator *coordinator, uint16_t op)
{
    const struct directory *directory = node_directory(coordinator->front->node);
    bool has_only_copies = directory_is_sharded(directory) && directory->latest_transfer == 0;
    const char *error = tx_is_over_database(op) ? NULL
                        : has_only_copies       ? hold(coordinator, 0, 0)
                                          : hold_knowing(coordinator, 0, directory->first.transfer, (struct span){0});
    if (error == NULL && !coordinator->stages.holds_shards)
        error = has_only_copies ? hold_ranges(coordinator, directory) : hold_listed_shards(coordinator, directory);
    coordinator->stages.holds_shards = true;
    for (uint32_t i = 0; error == NULL && i < directory->count; i++) {
        const struct directory_group *group = &directory->groups[i];
        if (front_group_has_keys(group) && front_covers_prefix_groups(coordinator->front, op))
            error = hold_knowing(coordinator, group->number, group->number, directory_prefix_of(group));
    }
    return error;
}

bool whole_deal(struct coordinator *coordinator, struct span commands)
{
    for (struct command command; command_next(&commands, &command);) {
        for (uint32_t i = 0; i < coordinator->party_count; i++) {
            struct party *party = &coordinator->parties[i];
            if (!covers(coordinator, i, command.op))
                continue;
            if (!command_argument(&party->commands, command.whole))
                return false;
            party->count++;
        }
    }
    return true;
}

void whole_join(struct coordinator *coordinator, struct span commands, struct buffer *out)
{
    struct span answers[FRONT_GROUPS_MAX];
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        coordinator->parties[i].answers_taken = 0;
    for (struct command command; command_next(&commands, &command);) {
        uint32_t count = 0;
        for (uint32_t i = 0; i < coordinator->party_count; i++)
            if (covers(coordinator, i, command.op))
                answers[count++] = cut_take_answer(&coordinator->parties[i]);
        join_from_groups(command.op, answers, count, coordinator->id.number + commands.size, out);
    }
}
