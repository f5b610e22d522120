/* The table of groups (directory.h). Its bytes are in directory_bytes.c, the owners of keys in directory_prefixes.c. */
#include "service/directory/directory.h"

#include "base/array.h"
#include "base/error.h"
#include "base/sorted.h"
#include "contract/text.h"
#include "service/directory/directory_bytes.h"
#include "service/directory/directory_transfers.h"

enum { TEXT_SIZE = DIRECTORY_TEXT_SIZE_MAX + 1 };

void directory_init(struct directory *out, struct heap *heap)
{
    *out = (struct directory){.heap = heap, .next_number = 1, .first.end_slot = SLOT_COUNT};
}

void directory_free(struct directory *directory)
{
    heap_free(directory->heap, directory->groups);
    heap_free(directory->heap, directory->prefixes);
    heap_free(directory->heap, directory->slot_owners);
    directory_init(directory, directory->heap);
}

bool directory_reserve(struct directory *directory, uint32_t count)
{
    return array_reserve(directory->heap, &directory->groups, &directory->capacity, count) &&
           array_reserve(directory->heap, &directory->prefixes, &directory->prefix_capacity, count);
}

/* A node keeps what it has heard of a transfer's progress. */
static void copy_transfers(struct directory *out, const struct directory *directory)
{
    struct directory_transfer transfers[DIRECTORY_TRANSFERS_MAX];
    for (uint32_t i = 0; i < directory->transfer_count; i++) {
        const struct directory_transfer *known = directory_find_transfer(out, directory->transfers[i].number);
        transfers[i] = directory->transfers[i];
        transfers[i].edge = known != NULL ? known->edge : transfers[i].edge;
    }
    memcpy(out->transfers, transfers, directory->transfer_count * sizeof *transfers);
    out->transfer_count = directory->transfer_count;
    out->latest_transfer = directory->latest_transfer;
    out->first = directory->first;
}

bool directory_copy(struct directory *out, const struct directory *directory)
{
    if (out == directory)
        return true;
    if (!directory_reserve(out, directory->count) || (directory->shard_count > 0 && !directory_reserve_slots(out)))
        return false;
    out->version = directory->version;
    out->next_number = directory->next_number;
    out->count = directory->count;
    out->prefix_count = directory->prefix_count;
    out->client_count = directory->client_count;
    out->settings_count = directory->settings_count;
    memcpy(out->clients, directory->clients, sizeof out->clients);
    copy_transfers(out, directory);
    if (out->count > 0) {
        memcpy(out->groups, directory->groups, out->count * sizeof *out->groups);
        memcpy(out->prefixes, directory->prefixes, out->prefix_count * sizeof *out->prefixes);
    }
    (void)directory_index_slots(out);
    return true;
}

static struct span prefix_of(const struct directory_group *group)
{
    return span_of(group->prefix, group->prefix_size);
}

static int refuse(char *why, size_t why_size, const char *head, const char *name, const char *tail)
{
    struct text text = text_begin(why, why_size);
    text_add(&text, head);
    text_add(&text, name);
    text_add(&text, tail);
    return ERROR_INVALID;
}

static int refuse_number(char *why, size_t why_size, const char *head, uint64_t number, const char *tail)
{
    struct text text = text_begin(why, why_size);
    text_add(&text, head);
    text_add_u64(&text, number);
    text_add(&text, tail);
    return ERROR_INVALID;
}

static int check_members(const struct directory_group *group, const uint32_t *nodes, uint32_t node_count, char *why,
                         size_t why_size)
{
    if (group->member_count == 0 || group->member_count > DIRECTORY_MEMBERS_MAX)
        return refuse_number(why, why_size, "ERR a group has 1 to ", DIRECTORY_MEMBERS_MAX, " members");
    for (uint32_t i = 0; i < group->member_count; i++) {
        if (i > 0 && group->members[i] <= group->members[i - 1])
            return refuse(why, why_size, "ERR the members of a group must ascend and differ", "", "");
        bool known = false;
        for (uint32_t j = 0; j < node_count; j++)
            known = known || nodes[j] == group->members[i];
        if (!known)
            return refuse_number(why, why_size, "ERR node ", group->members[i], " is no node of this cluster");
    }
    return OK;
}

int directory_check(const struct directory *directory, const struct directory_group *group, const uint32_t *nodes,
                    uint32_t node_count, uint32_t groups_max, char *why, size_t why_size)
{
    if (!directory_is_name(group->name) || !directory_is_name(group->protocol) || !directory_is_name(group->service))
        return refuse(why, why_size, "ERR names are 1 to 31 letters, digits and any of - _ . +", "", "");
    if (strcmp(group->name, "default") == 0 || directory_find(directory, span_string(group->name)) != NULL)
        return refuse(why, why_size, "ERR there is a group '", group->name, "' already");
    if (group->prefix_size > DIRECTORY_PREFIX_SIZE_MAX)
        return refuse_number(why, why_size, "ERR a prefix has at most ", DIRECTORY_PREFIX_SIZE_MAX, " bytes");
    const struct directory_group *owner = directory_owner(directory, prefix_of(group));
    if (owner != NULL && owner->prefix_size == group->prefix_size)
        return refuse(why, why_size, "ERR the prefix is that of group '", owner->name, "' already");
    if (directory->count >= DIRECTORY_GROUPS_MAX)
        return refuse_number(why, why_size, "ERR a cluster has at most ", DIRECTORY_GROUPS_MAX,
                             " shards and other groups together");
    if (!directory_is_shard(group) && directory->count - directory->shard_count >= groups_max)
        return refuse_number(why, why_size, "ERR a cluster has at most ", groups_max,
                             " groups beside default; drop one first");
    if (directory->next_number == UINT32_MAX)
        return refuse(why, why_size, "ERR all numbers of groups are used up", "", "");
    return check_members(group, nodes, node_count, why, why_size);
}

bool directory_add(struct directory *directory, struct directory_group *group)
{
    if (!directory_reserve(directory, directory->count + 1) ||
        (directory_is_shard(group) && !directory_reserve_slots(directory)))
        return false;
    directory->shard_count += directory_is_shard(group);
    group->number = directory->next_number++;
    directory->groups[directory->count] = *group;
    directory->settings_count += group->settings[0] != '\0';
    directory_order(directory, directory->count++);
    directory_nest(directory);
    directory->version++;
    return true;
}

bool directory_remove(struct directory *directory, struct span name)
{
    const struct directory_group *found = directory_find(directory, name);
    if (found == NULL)
        return false;
    size_t place = (size_t)(found - directory->groups);
    directory->settings_count -= found->settings[0] != '\0';
    directory->shard_count -= directory_is_shard(found);
    directory->sharded &= directory->shard_count > 0;
    directory->count--;
    memmove(&directory->groups[place], &directory->groups[place + 1],
            (directory->count - place) * sizeof directory->groups[0]);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < directory->prefix_count; i++) {
        struct directory_prefix prefix = directory->prefixes[i];
        if (prefix.place == place)
            continue;
        prefix.place -= prefix.place > place;
        directory->prefixes[kept++] = prefix;
    }
    directory->prefix_count = kept;
    directory_nest(directory);
    directory->version++;
    return true;
}

const struct directory_group *directory_find(const struct directory *directory, struct span name)
{
    for (uint32_t i = 0; i < directory->count; i++)
        if (span_equal(span_string(directory->groups[i].name), name))
            return &directory->groups[i];
    return NULL;
}

const struct directory_group *directory_find_number(const struct directory *directory, uint32_t number)
{
    uint32_t low = 0;
    sorted_search(low, directory->count, directory->groups[middle].number < number);
    return low < directory->count && directory->groups[low].number == number ? &directory->groups[low] : NULL;
}

bool directory_has_member(const struct directory_group *group, uint32_t node)
{
    for (uint32_t i = 0; i < group->member_count; i++)
        if (group->members[i] == node)
            return true;
    return false;
}

/* ---- clients ---- */

/* The place of that number among the clients, or where it would stand. */
static uint32_t client_place(const struct directory *directory, uint32_t node)
{
    uint32_t place = 0;
    while (place < directory->client_count && directory->clients[place].node < node)
        place++;
    return place;
}

const struct directory_client *directory_client(const struct directory *directory, uint32_t node)
{
    uint32_t place = client_place(directory, node);
    return place < directory->client_count && directory->clients[place].node == node ? &directory->clients[place] : NULL;
}

bool directory_client_has_key(const struct directory_client *client)
{
    uint8_t any = 0;
    for (size_t i = 0; i < DIRECTORY_KEY_SIZE; i++)
        any |= client->key[i];
    return any != 0;
}

static int check_client(const struct directory *directory, const struct directory_client *client,
                        const uint32_t *nodes, uint32_t node_count, char *why, size_t why_size)
{
    if (client->node == 0 || client->node > DIRECTORY_CLIENT_NODE_MAX)
        return refuse_number(why, why_size, "ERR the number of a client is 1 to ", DIRECTORY_CLIENT_NODE_MAX, "");
    for (uint32_t i = 0; i < node_count; i++)
        if (nodes[i] == client->node)
            return refuse_number(why, why_size, "ERR node ", client->node,
                                 " is a node of this cluster; a client needs a number that no node has");
    const struct directory_client *there = directory_client(directory, client->node);
    if (there != NULL && memcmp(there->key, client->key, DIRECTORY_KEY_SIZE) != 0)
        return refuse_number(why, why_size, "ERR client ", client->node,
                             " is enrolled with another key; expel it first (GROUP.EXPEL)");
    if (there == NULL && directory->client_count == DIRECTORY_CLIENTS_MAX)
        return refuse_number(why, why_size, "ERR a cluster has at most ", DIRECTORY_CLIENTS_MAX,
                             " enrolled clients; expel one first (GROUP.EXPEL)");
    return OK;
}

int directory_enrol(struct directory *directory, const struct directory_client *client, const uint32_t *nodes,
                    uint32_t node_count, char *why, size_t why_size)
{
    int status = check_client(directory, client, nodes, node_count, why, why_size);
    if (status != OK || directory_client(directory, client->node) != NULL)
        return status;
    uint32_t place = client_place(directory, client->node);
    memmove(&directory->clients[place + 1], &directory->clients[place],
            (directory->client_count - place) * sizeof directory->clients[0]);
    directory->clients[place] = *client;
    directory->client_count++;
    directory->version++;
    return OK;
}

bool directory_expel(struct directory *directory, uint32_t node)
{
    if (directory_client(directory, node) == NULL)
        return false;
    uint32_t place = client_place(directory, node);
    directory->client_count--;
    memmove(&directory->clients[place], &directory->clients[place + 1],
            (directory->client_count - place) * sizeof directory->clients[0]);
    memset(&directory->clients[directory->client_count], 0, sizeof directory->clients[0]);
    directory->version++;
    return true;
}
