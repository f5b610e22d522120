/* A set of stations that changes, before the judge (judge.h).
 *
 * There is one primary partition if the primary views make one line: each number is used once, and each view shares a
 * station with the next. */
#include "base/array.h"
#include "base/hash.h"
#include "base/panic.h"
#include "lib/group/census.h"
#include "lib/stations/judge.h"

void judge_census(struct judge *judge, const struct lockstep_station *station)
{
    if (station->census == NULL || station->census->list.version == 0 || station->census->list.awaited != 0)
        return;
    const struct census_list *list = &station->census->list;
    uint64_t digest = hash_mix(list->listed, list->voters);
    for (uint32_t rest = list->listed; rest != 0; rest &= rest - 1)
        digest = hash_mix(hash_mix(digest, set_first(rest)), list->entries[set_first(rest)].identity);
    uint32_t *known = map_at(&judge->censuses, list->version), own = (uint32_t)(digest >> 33);
    invariant(known != NULL, "the simulation has room for its run");
    char voters[STORY_SET_SIZE], joining[STORY_SET_SIZE];
    if (*known == MAP_NONE) {
        *known = own;
        judge->moves++;
        story_set(list->listed & ~list->voters, joining);
        story_add(judge->story, station->self, "version %llu of the set is {%s}%s%s", (unsigned long long)list->version,
                  story_set(list->voters, voters), *joining ? ", joining " : "", joining);
    } else if (*known != own) {
        story_fail(judge->story, "sets", "process %u has another version %llu of the set than the others",
                   station->spec.self, (unsigned long long)list->version);
    }
}

void judge_primary(struct judge *judge, struct judged_primary view)
{
    uint32_t at = judge->primary_count;
    while (at > 0 && judge->primaries[at - 1].number > view.number)
        at--;
    if (at > 0 && judge->primaries[at - 1].number == view.number) {
        if (judge->primaries[at - 1].digest != view.digest)
            story_fail(judge->story, "primaries", "two primary views of stations have the number %llu",
                       (unsigned long long)view.number);
        return;
    }
    bool room = array_append(judge->heap, &judge->primaries, &judge->primary_count, &judge->primary_capacity, view);
    invariant(room, "the simulation has room for its run");
    memmove(judge->primaries + at + 1, judge->primaries + at, (judge->primary_count - 1 - at) * sizeof view);
    judge->primaries[at] = view;
}

void judge_line(struct judge *judge)
{
    for (uint32_t i = 1; i < judge->primary_count; i++) {
        const struct judged_primary *former = &judge->primaries[i - 1], *next = former + 1;
        char these[STORY_SET_SIZE], those[STORY_SET_SIZE];
        if ((former->members & next->members) == 0 || next->version < former->version)
            story_fail(judge->story, "primaries",
                       "there are two primary partitions: view %llu of {%s} in version %llu of the set, and view %llu "
                       "of {%s} in version %llu",
                       (unsigned long long)former->number, story_set(former->members, these),
                       (unsigned long long)former->version, (unsigned long long)next->number,
                       story_set(next->members, those), (unsigned long long)next->version);
    }
}
