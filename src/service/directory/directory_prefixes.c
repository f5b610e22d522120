/* Whose is a key? (directory.h)
 *
 * Prefixes are kept in the order of their bytes. Whatever stands between a key and a prefix of it in that order begins
 * with that prefix too. So the owner is the last one that is not behind the key, or one of those around that one. */
#include "service/directory/directory_bytes.h"

static uint64_t head_of(struct span text)
{
    uint64_t head = 0;
    if (text.size >= 8)
        return __builtin_bswap64(load_u64(text.data));
    for (size_t i = 0; i < text.size; i++)
        head |= (uint64_t)text.data[i] << (56 - 8 * i);
    return head;
}

static struct span text_of(const struct directory *directory, const struct directory_prefix *prefix)
{
    const struct directory_group *group = &directory->groups[prefix->place];
    return span_of(group->prefix, group->prefix_size);
}

static uint32_t count_up_to(const struct directory *directory, struct span key)
{
    uint64_t head = head_of(key);
    uint32_t low = 0, high = directory->prefix_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        const struct directory_prefix *prefix = &directory->prefixes[middle];
        if (prefix->head != head ? prefix->head < head : span_compare(text_of(directory, prefix), key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The first that the key begins with, from that one outwards; both are counted from 1. */
static uint32_t outwards(const struct directory *directory, uint32_t at, struct span key)
{
    for (; at > 0; at = directory->prefixes[at - 1].around) {
        struct span prefix = text_of(directory, &directory->prefixes[at - 1]);
        if (prefix.size <= key.size && memcmp(prefix.data, key.data, prefix.size) == 0)
            break;
    }
    return at;
}

void directory_order(struct directory *directory, uint32_t place)
{
    struct directory_prefix prefix = {.place = place};
    struct span text = text_of(directory, &prefix);
    if (text.size == 0)
        return;
    uint32_t at = count_up_to(directory, text);
    prefix.head = head_of(text);
    memmove(&directory->prefixes[at + 1], &directory->prefixes[at], (directory->prefix_count++ - at) * sizeof prefix);
    directory->prefixes[at] = prefix;
}

void directory_nest(struct directory *directory)
{
    for (uint32_t at = 0; at < directory->prefix_count; at++)
        directory->prefixes[at].around = outwards(directory, at, text_of(directory, &directory->prefixes[at]));
}

const struct directory_group *directory_owner(const struct directory *directory, struct span key)
{
    uint32_t at = directory->prefix_count == 0 ? 0 : outwards(directory, count_up_to(directory, key), key);
    return at > 0 ? &directory->groups[directory->prefixes[at - 1].place] : NULL;
}

const struct directory_group *directory_around(const struct directory *directory, const struct directory_group *group)
{
    return group->prefix_size > 0 ? directory_owner(directory, span_of(group->prefix, group->prefix_size - 1)) : NULL;
}

uint32_t directory_newest_prefix(const struct directory *directory, struct span within)
{
    uint32_t newest = 0;
    for (uint32_t at = count_up_to(directory, within);
         at < directory->prefix_count && key_begins_with(text_of(directory, &directory->prefixes[at]), within); at++) {
        uint32_t number = directory->groups[directory->prefixes[at].place].number;
        newest = number > newest ? number : newest;
    }
    return newest;
}
