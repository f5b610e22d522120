/* Which groups have checkpoints, and removing some. */
#include <string.h>

#include "base/error.h"
#include "storage/checkpoint_internal.h"
#include "storage/value_format.h"

enum { REMOVED_AT_ONCE = 16, VALUES_AT_ONCE = 512 };

static int remove_some(struct disk *disk, uint32_t group, bool temporary, uint32_t *found)
{
    uint64_t indexes[REMOVED_AT_ONCE];
    int result = checkpoint_indexes(disk, group, temporary, indexes, REMOVED_AT_ONCE, found);
    for (uint32_t i = 0; result == OK && i < *found && i < REMOVED_AT_ONCE; i++) {
        char name[DISK_NAME_SIZE_MAX];
        checkpoint_name(name, group, indexes[i], temporary);
        struct disk_request request = {.op = DISK_REMOVE, .name = name};
        result = disk->now(disk, &request);
    }
    return result;
}

struct found_values {
    uint32_t group, count;
    struct value_name names[VALUES_AT_ONCE];
};

static void note_values(void *context, const char *text)
{
    struct found_values *found = context;
    struct value_name name;
    if (found->count < VALUES_AT_ONCE && value_name_parse(text, &name) && name.group == found->group)
        found->names[found->count++] = name;
}

static int remove_values(struct disk *disk, uint32_t group)
{
    for (;;) {
        struct found_values found = {.group = group};
        int result = disk->list(disk, note_values, &found);
        for (uint32_t i = 0; result == OK && i < found.count; i++) {
            char name[DISK_NAME_SIZE_MAX];
            value_name_print(name, found.names[i]);
            result = disk->now(disk, &(struct disk_request){.op = DISK_REMOVE, .name = name});
        }
        if (result != OK || found.count < VALUES_AT_ONCE)
            return result;
    }
}

int checkpoint_remove_all(struct disk *disk, uint32_t group)
{
    for (int temporary = 0; temporary < 2; temporary++) {
        uint32_t found = 1;
        while (found > 0) {
            int result = remove_some(disk, group, temporary != 0, &found);
            if (result != OK)
                return result;
        }
    }
    return remove_values(disk, group);
}

int checkpoint_remove_others(struct disk *disk, const struct checkpoint_head *head)
{
    uint64_t indexes[REMOVED_AT_ONCE];
    uint32_t found, group = head->group;
    int result = checkpoint_indexes(disk, group, false, indexes, REMOVED_AT_ONCE, &found);
    for (uint32_t i = 0; result == OK && i < found && i < REMOVED_AT_ONCE; i++) {
        char name[DISK_NAME_SIZE_MAX];
        checkpoint_name(name, group, indexes[i], false);
        struct disk_request request = {.op = DISK_REMOVE, .name = name};
        if (indexes[i] != head->index && (head->base.index == 0 || indexes[i] != head->base.index))
            result = disk->now(disk, &request);
    }
    return result;
}

struct group_visit {
    uint32_t *out;
    uint32_t size, count;
};

/* UINT64_MAX: it is neither a checkpoint nor a value file. */
static uint64_t group_of(const char *name)
{
    static const char prefix[] = "checkpoint-";
    struct value_name values;
    if (strncmp(name, prefix, sizeof prefix - 1) != 0)
        return value_name_parse(name, &values) ? values.group : UINT64_MAX;
    uint64_t group = 0, index;
    const char *digit = name + sizeof prefix - 1;
    for (; *digit >= '0' && *digit <= '9' && group <= UINT32_MAX; digit++)
        group = group * 10 + (uint64_t)(*digit - '0');
    bool temporary;
    return group <= UINT32_MAX && checkpoint_name_parse(name, (uint32_t)group, &index, &temporary) ? group : UINT64_MAX;
}

static void group_visit(void *context, const char *name)
{
    struct group_visit *visit = context;
    uint64_t group = group_of(name);
    if (group == UINT64_MAX)
        return;
    uint32_t place = 0;
    while (place < visit->count && visit->out[place] < group)
        place++;
    if ((place < visit->count && visit->out[place] == group) || place == visit->size)
        return;
    if (visit->count < visit->size)
        visit->count++;
    for (uint32_t i = visit->count - 1; i > place; i--)
        visit->out[i] = visit->out[i - 1];
    visit->out[place] = (uint32_t)group;
}

int checkpoint_groups(struct disk *disk, uint32_t *out, uint32_t size, uint32_t *count)
{
    struct group_visit visit = {.out = out, .size = size};
    int result = disk->list(disk, group_visit, &visit);
    *count = visit.count;
    return result;
}
