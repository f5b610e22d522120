/* The slots of a repaired shard, and its partner in a transfer (repair_internal.h). */
#include <unistd.h>

#include "host/real/clock.h"
#include "service/directory/directory_transfers.h"
#include "tools/shards/repair_internal.h"

enum { ELECTION_S = 5 };

static uint32_t partner_of(const struct repair *repair, const struct directory_transfer *transfer)
{
    return transfer->giver == repair->shard->number ? transfer->receiver : transfer->giver;
}

/* False: it has no leader. */
static bool await_partner(struct repair *repair, uint32_t group, struct repair_progress *out)
{
    struct witness leader, latest;
    for (int64_t began_ns = clock_monotone_ns();; usleep(LOOK_US)) {
        bool is_led = repair_look_at(repair, group, &leader, &latest) && !latest.is_unfinished;
        int64_t waited_ns = clock_monotone_ns() - began_ns;
        *out = leader.progress;
        if (is_led && !out->may_decide)
            return true;
        if (!is_led && (latest.is_unfinished || waited_ns > ELECTION_S * NS_PER_S))
            return false;
        if (waited_ns > PATIENCE_S * NS_PER_S)
            moving_fail("%s is still moving slots; repeat the command", repair_name_of(repair, group));
    }
}

static void say_gaps(const struct repair *repair, const struct revival *revival, const struct repair_slots *slots)
{
    struct ownership ownership;
    moving_require_memory(repair_find_gaps(revival, slots, moving_heap(), &ownership));
    for (uint32_t i = 0; i < ownership.gap_count; i++) {
        const struct ownership_gap *gap = &ownership.gaps[i];
        moving_say("No shard has the keys of the slots %u to %u%s%s, which %s got after that state. They are lost.",
                   gap->first_slot, gap->end_slot - 1, gap->prefix.size > 0 ? " that begin with " : "",
                   gap->prefix.size > 0 ? moving_quoted(key_prefix_span(&gap->prefix)) : "", repair->shard->name);
    }
    ownership_free(&ownership, moving_heap());
}

const struct directory_group *repair_plan_slots(struct repair *repair, const struct revival *revival, bool is_empty,
                                                struct repair_slots *out)
{
    const struct directory_transfer *transfer = directory_transfer_of(&repair->directory, repair->shard->number);
    uint32_t partner = transfer != NULL ? partner_of(repair, transfer) : 0;
    struct repair_progress progress;
    bool is_led = transfer != NULL && await_partner(repair, partner, &progress);
    if (transfer != NULL && (is_led ? progress.transfer > transfer->number : partner == 0))
        moving_fail("the shard's transfer of slots cannot be read from %s now; repeat the command",
                    repair_name_of(repair, partner));
    moving_require_memory(
        repair_settle_slots(revival, repair->shard->number, &repair->directory, is_led ? &progress : NULL, out));
    if (transfer != NULL)
        moving_say("Its transfer of slots with %s would end at slot %u.", repair_name_of(repair, partner),
                   out->transfer.edge);
    if (!is_empty)
        say_gaps(repair, revival, out);
    if (transfer == NULL || is_led)
        return NULL;
    moving_say("%s has no leader either. If you can, bring it back first. Otherwise it would stay down until you have "
               "repaired it too, because it might claim the same slots.",
               repair_name_of(repair, partner));
    return directory_find_number(&repair->directory, partner);
}

static void stop_for_good(struct repair *repair, const struct directory_group *lost, const struct repair_wish *own)
{
    struct witness leader, latest, *first = repair->witnesses;
    (void)repair_look_at(repair, lost->number, &leader, &latest);
    while (first->id != own->nodes[0])
        first++;
    struct repair_wish wish = *own;
    wish.group = lost->number;
    wish.after = latest.record.index;
    if (!latest.is_unfinished)
        repair_record(first, &wish, lost->name);
}

void repair_hold_partner(struct repair *repair, const struct revival *revival, const struct repair_slots *slots,
                         const struct directory_group *lost, const struct repair_wish *own)
{
    if (lost != NULL)
        stop_for_good(repair, lost, own);
    if (lost != NULL || slots->transfer.number == 0)
        return;
    uint32_t partner = partner_of(repair, &slots->transfer);
    struct repair_progress progress;
    struct repair_slots again;
    bool is_led = await_partner(repair, partner, &progress);
    moving_require_memory(repair_settle_slots(revival, slots->group, &repair->directory, &progress, &again));
    if (!is_led || again.transfer.edge != slots->transfer.edge || again.handed_attempt != slots->handed_attempt)
        moving_fail("%s has changed meanwhile", repair_name_of(repair, partner));
    directory_free(&again.directory);
}
