/* Markers (marker_internal.h): which shards a round goes without. Only the list in the round's BEGIN is replicated.
 * Each node judges by the words that it has seen, and a wrong judgement only costs a point that has all shards. */
#include "node/backup/marker_internal.h"
#include "service/directory/kv_groups.h"

bool marker_lists(struct span shards, uint32_t group)
{
    for (const uint8_t *number; (number = span_take(&shards, 4)) != NULL;)
        if (load_u32(number) == group)
            return true;
    return false;
}

static const struct directory *directory_of(const struct member *first)
{
    return kv_groups_directory(first->service, first->service_self);
}

/* A round that has ended had the markers of all shards that it waited for. */
static bool has_missed_last_round(const struct member *first, uint32_t place)
{
    const struct marking *marking = marking_of(first);
    const struct directory_group *group = &directory_of(first)->groups[place];
    if (!directory_is_shard(group) || !group_is_in_points(group) || marking_ready_by(marking, place) != 0)
        return false;
    return marking->last.phase == MARKER_GIVEN_UP || marker_lists(buffer_span(&marking->absent), group->number);
}

/* A shard for which memory is lacking is left out of the list, and so is awaited. */
static void list_shard(struct buffer *list, uint32_t group)
{
    uint8_t number[4];
    store_u32(number, group);
    (void)buffer_append(list, number, sizeof number);
}

void member_note_silent_shards(struct member *first)
{
    const struct directory *directory = directory_of(first);
    buffer_clear(&marking_of(first)->silent);
    for (uint32_t place = 0; directory != NULL && place < directory->count; place++)
        if (has_missed_last_round(first, place))
            list_shard(&marking_of(first)->silent, directory->groups[place].number);
}

bool member_choose_absent_shards(const struct member *first, struct buffer *out)
{
    const struct marking *marking = marking_of(first);
    const struct directory *directory = directory_of(first);
    bool one_is_back = false;
    for (uint32_t place = 0; directory != NULL && place < directory->count; place++) {
        uint32_t group = directory->groups[place].number;
        bool was_absent = marker_lists(buffer_span(&marking->absent), group);
        if (!was_absent && !marker_lists(buffer_span(&marking->silent), group))
            continue;
        if (has_missed_last_round(first, place))
            list_shard(out, group);
        else
            one_is_back |= was_absent;
    }
    return one_is_back;
}
