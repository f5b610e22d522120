/* The bytes of the table of groups (directory.h).
 *
 *   table  = u64 version, u32 next number, u32 count, u32 format, u32 client count, then groups, clients and settings
 *   group  = u32 number, u32 k, u64 created, u32 member count, u32 prefix size, 16 x u32 members,
 *            32 bytes each of name, protocol, service and prefix, padded with zeros                       (216 bytes)
 *   client = u32 node, 64 bytes of key                                                                     (68 bytes)
 *   settings = u32 number of a group that has some, then their text, padded with zeros; ascending        (132 bytes)
 *
 * Format 1 has no clients: a table without clients is written as it was before there were any, so that programs of that
 * time read it. One with clients is of format 2, which they refuse. In the same way only a table with settings is of
 * format 3, and only one with shards of format 4. A shard has no prefix. In its place stand u32 standing, parent, first
 * slot and end slot. */
#include "service/directory/directory.h"
#include "service/directory/directory_bytes.h"
#include "service/directory/directory_shards.h"

enum {
    HEAD_SIZE = 24,
    GROUP_SIZE = 216,
    CLIENT_SIZE = 4 + DIRECTORY_KEY_SIZE,
    SETTINGS_ENTRY_SIZE = 4 + SETTINGS_SIZE,
    FORMAT_GROUPS = 1,
    FORMAT_CLIENTS = 2,
    FORMAT_SETTINGS = 3,
    FORMAT_SHARDS = 4,
    TEXT_SIZE = DIRECTORY_TEXT_SIZE_MAX + 1,
};

_Static_assert(HEAD_SIZE + DIRECTORY_GROUPS_MAX * (GROUP_SIZE + SETTINGS_ENTRY_SIZE) +
                       DIRECTORY_CLIENTS_MAX * CLIENT_SIZE ==
                   DIRECTORY_BYTES_MAX,
               "the bound is exact");
_Static_assert(24 + 4 * DIRECTORY_MEMBERS_MAX + 3 * TEXT_SIZE + DIRECTORY_PREFIX_SIZE_MAX == GROUP_SIZE,
               "the parts of a group fill it");

static bool is_name_byte(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_' ||
           c == '.' || c == '+';
}

bool directory_is_name(const char text[DIRECTORY_TEXT_SIZE_MAX + 1])
{
    size_t size = 0;
    while (size < TEXT_SIZE && text[size] != '\0')
        if (!is_name_byte(text[size++]))
            return false;
    return size > 0 && size < TEXT_SIZE;
}

static void encode_shard(const struct directory_shard *shard, uint8_t *out)
{
    store_u32(out, shard->standing);
    store_u32(out + 4, shard->parent);
    store_u32(out + 8, shard->first_slot);
    store_u32(out + 12, shard->end_slot);
}

static bool decode_shard(const uint8_t *in, struct directory_shard *out)
{
    uint32_t standing = load_u32(in);
    if (standing != SHARD_RESERVED && standing != SHARD_LISTED)
        return standing == SHARD_NONE;
    *out = (struct directory_shard){standing == SHARD_LISTED ? SHARD_LISTED : SHARD_RESERVED, load_u32(in + 4),
                                    load_u32(in + 8), load_u32(in + 12)};
    return out->first_slot < out->end_slot && out->end_slot <= SLOT_COUNT;
}

static void encode_group(const struct directory_group *group, uint8_t out[GROUP_SIZE])
{
    memset(out, 0, GROUP_SIZE);
    store_u32(out, group->number);
    store_u32(out + 4, group->k);
    store_u64(out + 8, group->created);
    store_u32(out + 16, group->member_count);
    store_u32(out + 20, group->prefix_size);
    for (uint32_t i = 0; i < group->member_count; i++)
        store_u32(out + 24 + 4 * i, group->members[i]);
    uint8_t *texts = out + 24 + 4 * DIRECTORY_MEMBERS_MAX;
    memcpy(texts, group->name, strlen(group->name));
    memcpy(texts + TEXT_SIZE, group->protocol, strlen(group->protocol));
    memcpy(texts + 2 * TEXT_SIZE, group->service, strlen(group->service));
    memcpy(texts + 3 * TEXT_SIZE, group->prefix, group->prefix_size);
    if (directory_is_shard(group))
        encode_shard(&group->shard, texts + 3 * TEXT_SIZE);
}

size_t directory_size(const struct directory *directory)
{
    return HEAD_SIZE + (size_t)directory->count * GROUP_SIZE + (size_t)directory->client_count * CLIENT_SIZE +
           (size_t)directory->settings_count * SETTINGS_ENTRY_SIZE;
}

static uint32_t format_of(const struct directory *directory)
{
    if (directory->shard_count > 0)
        return FORMAT_SHARDS;
    if (directory->settings_count > 0)
        return FORMAT_SETTINGS;
    return directory->client_count == 0 ? FORMAT_GROUPS : FORMAT_CLIENTS;
}

size_t directory_encode(const struct directory *directory, uint8_t *out)
{
    store_u64(out, directory->version);
    store_u32(out + 8, directory->next_number);
    store_u32(out + 12, directory->count);
    store_u32(out + 16, format_of(directory));
    store_u32(out + 20, directory->client_count);
    for (uint32_t i = 0; i < directory->count; i++)
        encode_group(&directory->groups[i], out + HEAD_SIZE + (size_t)i * GROUP_SIZE);
    uint8_t *at = out + HEAD_SIZE + (size_t)directory->count * GROUP_SIZE;
    for (uint32_t i = 0; i < directory->client_count; i++, at += CLIENT_SIZE) {
        store_u32(at, directory->clients[i].node);
        memcpy(at + 4, directory->clients[i].key, DIRECTORY_KEY_SIZE);
    }
    for (uint32_t i = 0; i < directory->count; i++) {
        const struct directory_group *group = &directory->groups[i];
        if (group->settings[0] == '\0')
            continue;
        memset(at, 0, SETTINGS_ENTRY_SIZE);
        store_u32(at, group->number);
        memcpy(at + 4, group->settings, strlen(group->settings));
        at += SETTINGS_ENTRY_SIZE;
    }
    return (size_t)(at - out);
}

static bool decode_group(const uint8_t *in, bool has_shards, struct directory_group *out)
{
    memset(out, 0, sizeof *out);
    out->number = load_u32(in);
    out->k = load_u32(in + 4);
    out->created = load_u64(in + 8);
    out->member_count = load_u32(in + 16);
    out->prefix_size = load_u32(in + 20);
    if (out->number == 0 || out->member_count == 0 || out->member_count > DIRECTORY_MEMBERS_MAX ||
        out->prefix_size > DIRECTORY_PREFIX_SIZE_MAX)
        return false;
    for (uint32_t i = 0; i < out->member_count; i++) {
        out->members[i] = load_u32(in + 24 + 4 * i);
        if (out->members[i] == 0 || (i > 0 && out->members[i] <= out->members[i - 1]))
            return false;
    }
    const uint8_t *texts = in + 24 + 4 * DIRECTORY_MEMBERS_MAX;
    memcpy(out->name, texts, TEXT_SIZE);
    memcpy(out->protocol, texts + TEXT_SIZE, TEXT_SIZE);
    memcpy(out->service, texts + 2 * TEXT_SIZE, TEXT_SIZE);
    memcpy(out->prefix, texts + 3 * TEXT_SIZE, out->prefix_size);
    if (has_shards && out->prefix_size == 0 && !decode_shard(texts + 3 * TEXT_SIZE, &out->shard))
        return false;
    return directory_is_name(out->name) && directory_is_name(out->protocol) && directory_is_name(out->service);
}

static bool decode_groups(const uint8_t *in, struct directory *out)
{
    for (uint32_t i = 0, last = 0; i < out->count; i++) {
        struct directory_group *group = &out->groups[i];
        if (!decode_group(in + (size_t)i * GROUP_SIZE, out->shard_count > 0, group) || group->number <= last ||
            group->number >= out->next_number)
            return false;
        last = group->number;
        directory_order(out, i);
    }
    directory_nest(out);
    return directory_index_slots(out);
}

static bool decode_clients(const uint8_t *in, struct directory *out)
{
    for (uint32_t i = 0, last = 0; i < out->client_count; i++) {
        struct directory_client *client = &out->clients[i];
        client->node = load_u32(in + (size_t)i * CLIENT_SIZE);
        memcpy(client->key, in + (size_t)i * CLIENT_SIZE + 4, DIRECTORY_KEY_SIZE);
        if (client->node <= last || client->node > DIRECTORY_CLIENT_NODE_MAX)
            return false;
        last = client->node;
    }
    return true;
}

static bool decode_settings(const uint8_t *in, struct directory *out)
{
    uint32_t taken = 0;
    for (uint32_t i = 0; i < out->count && taken < out->settings_count; i++) {
        const uint8_t *entry = in + (size_t)taken * SETTINGS_ENTRY_SIZE, *text = entry + 4;
        if (load_u32(entry) != out->groups[i].number)
            continue;
        const uint8_t *end = memchr(text, 0, SETTINGS_SIZE);
        if (end == NULL || end == text ||
            settings_add_all(out->groups[i].settings, span_of(text, (size_t)(end - text))) != NULL)
            return false;
        taken++;
    }
    return taken == out->settings_count;
}

/* The head's counts, when the bytes are as many as it says. */
static bool decode_head(struct span bytes, struct directory *out)
{
    if (bytes.size < HEAD_SIZE)
        return false;
    out->version = load_u64(bytes.data);
    out->next_number = load_u32(bytes.data + 8);
    out->count = load_u32(bytes.data + 12);
    out->client_count = load_u32(bytes.data + 20);
    out->shard_count = load_u32(bytes.data + 16) == FORMAT_SHARDS; /* until the groups are read */
    size_t without_settings = directory_size(out);
    if (bytes.size > without_settings && bytes.size <= DIRECTORY_BYTES_MAX)
        out->settings_count = (uint32_t)((bytes.size - without_settings) / SETTINGS_ENTRY_SIZE);
    return out->next_number != 0 && out->count <= DIRECTORY_GROUPS_MAX && out->client_count <= DIRECTORY_CLIENTS_MAX &&
           load_u32(bytes.data + 16) == format_of(out) && bytes.size == directory_size(out);
}

bool directory_decode(struct span bytes, struct directory *out)
{
    directory_free(out);
    bool good = decode_head(bytes, out) && directory_reserve(out, out->count) &&
                decode_groups(bytes.data + HEAD_SIZE, out) && load_u32(bytes.data + 16) == format_of(out) &&
                decode_clients(bytes.data + HEAD_SIZE + (size_t)out->count * GROUP_SIZE, out) &&
                decode_settings(bytes.data + bytes.size - (size_t)out->settings_count * SETTINGS_ENTRY_SIZE, out);
    if (!good)
        directory_free(out);
    return good;
}

uint32_t directory_next_number(struct span bytes)
{
    struct directory head = {0};
    return decode_head(bytes, &head) ? head.next_number : 0;
}
