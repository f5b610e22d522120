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
 * slot and end slot.
 *
 * A table that has ever listed a transfer is of format 5, and goes on with this:
 *
 *   trailer  = for each shard u32 birth slot, u32 latest transfer, prefix (44 bytes); the transfers; u32 first slot,
 *              end slot and latest transfer of `default`, u32 latest transfer, u32 transfer count, u32 shard count
 *   transfer = u32 number, giver, receiver, first slot, end slot, downward, stops and bytes of a slice; prefix (68 bytes)
 *   prefix   = u32 size, 32 bytes */
#include "service/directory/directory.h"
#include "service/directory/directory_bytes.h"
#include "service/directory/directory_transfers.h"

enum {
    HEAD_SIZE = 24,
    GROUP_SIZE = 216,
    CLIENT_SIZE = 4 + DIRECTORY_KEY_SIZE,
    SETTINGS_ENTRY_SIZE = 4 + SETTINGS_SIZE,
    FORMAT_GROUPS = 1,
    FORMAT_CLIENTS = 2,
    FORMAT_SETTINGS = 3,
    FORMAT_SHARDS = 4,
    FORMAT_TRANSFERS = 5,
    SHARD_SIZE = 44,
    TRANSFER_SIZE = 68,
    TAIL_SIZE = 24,
    TEXT_SIZE = DIRECTORY_TEXT_SIZE_MAX + 1,
};

_Static_assert(HEAD_SIZE + DIRECTORY_GROUPS_MAX * (GROUP_SIZE + SETTINGS_ENTRY_SIZE + SHARD_SIZE) +
                       DIRECTORY_CLIENTS_MAX * CLIENT_SIZE + DIRECTORY_TRANSFERS_MAX * TRANSFER_SIZE + TAIL_SIZE ==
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
    *out = (struct directory_shard){.standing = standing == SHARD_LISTED ? SHARD_LISTED : SHARD_RESERVED,
                                    .parent = load_u32(in + 4),
                                    .first_slot = load_u32(in + 8),
                                    .end_slot = load_u32(in + 12),
                                    .birth_slot = load_u32(in + 8)};
    return out->first_slot <= out->end_slot && out->end_slot <= SLOT_COUNT;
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

static uint8_t *encode_numbers(uint8_t *at, const uint32_t *numbers, size_t count, const struct key_prefix *prefix)
{
    for (size_t i = 0; i < count; i++, at += 4)
        store_u32(at, numbers[i]);
    if (prefix == NULL)
        return at;
    store_u32(at, prefix->size);
    memcpy(at + 4, prefix->bytes, KEY_PREFIX_SIZE_MAX);
    return at + 4 + KEY_PREFIX_SIZE_MAX;
}

static uint8_t *encode_trailer(const struct directory *directory, uint8_t *at)
{
    for (uint32_t i = 0; i < directory->count; i++) {
        const struct directory_shard *shard = &directory->groups[i].shard;
        if (shard->standing != SHARD_NONE)
            at = encode_numbers(at, (uint32_t[]){shard->birth_slot, shard->transfer}, 2, &shard->prefix);
    }
    for (uint32_t i = 0; i < directory->transfer_count; i++) {
        const struct directory_transfer *one = &directory->transfers[i];
        const uint32_t numbers[] = {one->number,   one->giver,    one->receiver, one->first_slot,
                                    one->end_slot, one->downward, one->stops,    one->slice_bytes};
        at = encode_numbers(at, numbers, 8, &one->prefix);
    }
    const uint32_t tail[] = {directory->first.first_slot, directory->first.end_slot, directory->first.transfer,
                             directory->latest_transfer,  directory->transfer_count, directory->shard_count};
    return encode_numbers(at, tail, 6, NULL);
}

static size_t trailer_size(const struct directory *directory)
{
    return directory->latest_transfer == 0 ? 0
                                           : (size_t)directory->shard_count * SHARD_SIZE +
                                                 (size_t)directory->transfer_count * TRANSFER_SIZE + TAIL_SIZE;
}

size_t directory_size(const struct directory *directory)
{
    return trailer_size(directory) + HEAD_SIZE + (size_t)directory->count * GROUP_SIZE +
           (size_t)directory->client_count * CLIENT_SIZE + (size_t)directory->settings_count * SETTINGS_ENTRY_SIZE;
}

static uint32_t format_of(const struct directory *directory)
{
    if (directory->latest_transfer != 0)
        return FORMAT_TRANSFERS;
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
    return (size_t)((directory->latest_transfer != 0 ? encode_trailer(directory, at) : at) - out);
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
    return true;
}

static bool decode_prefix(const uint8_t *in, struct key_prefix *out)
{
    *out = key_prefix_of(span_of(in + 4, load_u32(in)));
    return out->size == load_u32(in);
}

static bool decode_transfer(const uint8_t *in, const struct directory *directory, struct directory_transfer *out)
{
    *out = (struct directory_transfer){.number = load_u32(in),
                                       .giver = load_u32(in + 4),
                                       .receiver = load_u32(in + 8),
                                       .first_slot = load_u32(in + 12),
                                       .end_slot = load_u32(in + 16),
                                       .downward = load_u32(in + 20) != 0,
                                       .stops = load_u32(in + 24) != 0,
                                       .slice_bytes = load_u32(in + 28)};
    out->edge = out->downward ? out->end_slot : out->first_slot;
    return decode_prefix(in + 32, &out->prefix) && out->first_slot < out->end_slot && out->end_slot <= SLOT_COUNT &&
           out->receiver != 0 && directory_shard_of(directory, out->giver) != NULL &&
           directory_shard_of(directory, out->receiver) != NULL;
}

static bool decode_trailer(const uint8_t *in, struct directory *out)
{
    uint32_t left = out->shard_count;
    for (uint32_t i = 0; i < out->count; i++) {
        struct directory_shard *shard = &out->groups[i].shard;
        if (shard->standing == SHARD_NONE)
            continue;
        if (left-- == 0 || load_u32(in) > SLOT_COUNT || !decode_prefix(in + 8, &shard->prefix))
            return false;
        shard->birth_slot = load_u32(in);
        shard->transfer = load_u32(in + 4);
        in += SHARD_SIZE;
    }
    for (uint32_t i = 0; i < out->transfer_count && left == 0; i++, in += TRANSFER_SIZE)
        if (!decode_transfer(in, out, &out->transfers[i]))
            return false;
    return left == 0;
}

static bool decode_tail(const uint8_t *in, struct directory *out)
{
    out->first = (struct directory_shard){
        .first_slot = load_u32(in), .end_slot = load_u32(in + 4), .transfer = load_u32(in + 8)};
    out->latest_transfer = load_u32(in + 12);
    out->transfer_count = load_u32(in + 16);
    out->shard_count = load_u32(in + 20);
    return out->first.first_slot <= out->first.end_slot && out->first.end_slot <= SLOT_COUNT &&
           out->transfer_count <= DIRECTORY_TRANSFERS_MAX && out->shard_count <= DIRECTORY_GROUPS_MAX;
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
    if (load_u32(bytes.data + 16) == FORMAT_TRANSFERS && !decode_tail(bytes.data + bytes.size - TAIL_SIZE, out))
        return false;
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
                decode_groups(bytes.data + HEAD_SIZE, out);
    size_t trailer_at = good ? bytes.size - trailer_size(out) : 0;
    good = good && (out->latest_transfer == 0 || decode_trailer(bytes.data + trailer_at, out)) &&
           directory_index_slots(out) && load_u32(bytes.data + 16) == format_of(out) &&
           decode_clients(bytes.data + HEAD_SIZE + (size_t)out->count * GROUP_SIZE, out) &&
           decode_settings(bytes.data + trailer_at - (size_t)out->settings_count * SETTINGS_ENTRY_SIZE, out);
    if (!good)
        directory_free(out);
    return good;
}

uint32_t directory_next_number(struct span bytes)
{
    struct directory head = {0};
    return decode_head(bytes, &head) ? head.next_number : 0;
}
