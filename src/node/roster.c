/* Rosters, and their bytes:
 *
 *   roster = u64 version, u64 index, i64 time, the u32 of `numbers` below, u32 each founder, seats
 *   seat   = u32 node, u64 start, u8 flags, u8 size of key, u8 size of address, key, address */
#include "node/roster.h"

#include "base/sorted.h"
#include "node/capabilities.h"
#include "protocol/registry.h"
#include "service/directory/directory.h"

#define AT(field) offsetof(struct roster, field)
static const size_t numbers[] = {AT(instance),     AT(k),         AT(first),         AT(planned_k),
                                 AT(planned_first), AT(highest),   AT(departed),      AT(former_count),
                                 AT(founder_k),    AT(founder_count), AT(seat_count)};
enum { NUMBERS = sizeof numbers / sizeof numbers[0], HEAD_SIZE = 24 + 4 * NUMBERS, SEAT_HEAD_SIZE = 15 };

bool roster_found(struct roster *out, const uint32_t *members, uint32_t count, uint32_t k)
{
    if (count > ROSTER_MEMBERS_MAX)
        return false;
    *out = (struct roster){.k = k, .founder_k = k, .founder_count = count};
    for (uint32_t i = 0; i < count; i++) {
        out->founders[i] = members[i];
        roster_seat(out, members[i])->flags = SEAT_MEMBER;
    }
    return true;
}

int roster_place(const struct roster *roster, uint32_t node)
{
    for (uint32_t i = 0; i < roster->seat_count; i++)
        if (roster->seats[i].node == node)
            return (int)i;
    return -1;
}

int followers_place(const struct followers *followers, uint32_t node)
{
    uint32_t low = 0, count = followers != NULL ? followers->count : 0;
    for (uint32_t high = count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (followers->nodes[middle] < node)
            low = middle + 1;
        else
            high = middle;
    }
    return low < count && followers->nodes[low] == node ? (int)low : -1;
}

bool replica_follows(const struct replica *replica, const char *group)
{
    for (const char *at = replica->groups; *at != '\0'; at += *at == ',') {
        size_t size = 0;
        while (group[size] != '\0' && at[size] == group[size])
            size++;
        if (at[size] == '*' || (group[size] == '\0' && (at[size] == ',' || at[size] == '\0')))
            return true;
        while (*at != '\0' && *at != ',')
            at++;
    }
    return replica->groups[0] == '\0';
}

bool replica_copies(const struct replica *replica, const struct directory_group *group)
{
    const struct protocol *protocol = replica_follows(replica, group->name) ? protocol_find(group->protocol) : NULL;
    return protocol != NULL && protocol_is_consensus(protocol) && protocol_can(protocol)->serve_outsiders;
}

static bool is_of_name(uint8_t c)
{
    return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '-' || c == '_' || c == '.' ||
           c == '+';
}

const char *replica_site_fault(struct span site)
{
    bool good = site.size < REPLICA_SITE_SIZE;
    for (size_t i = 0; good && i < site.size; i++)
        good = is_of_name(site.data[i]);
    return good ? NULL : "the name of a site has at most 31 letters, digits and any of - _ . +";
}

const char *replica_groups_fault(struct span groups)
{
    bool good = groups.size < REPLICA_GROUPS_SIZE;
    for (size_t i = 0; good && i < groups.size; i++) {
        uint8_t c = groups.data[i], next = i + 1 < groups.size ? groups.data[i + 1] : ',';
        good = c == ',' ? i > 0 && next != ',' : c == '*' ? next == ',' : is_of_name(c);
    }
    return good ? NULL
                : "the groups of a replica are names with commas between, in at most 95 bytes; a name may end in *, as "
                  "in shard-*";
}

bool roster_has(const struct roster *roster, uint32_t node, enum seat_flag flag)
{
    int place = roster_place(roster, node);
    return place >= 0 && (roster->seats[place].flags & flag) != 0;
}

uint32_t roster_list(const struct roster *roster, enum seat_flag flag, uint32_t out[ROSTER_MEMBERS_MAX])
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < roster->seat_count; i++) {
        if ((roster->seats[i].flags & flag) == 0)
            continue;
        if (out != NULL && count < ROSTER_MEMBERS_MAX)
            out[count] = roster->seats[i].node;
        count++;
    }
    return count;
}

struct seat *roster_seat(struct roster *roster, uint32_t node)
{
    int found = roster_place(roster, node);
    if (found >= 0)
        return &roster->seats[found];
    if (roster->seat_count == ROSTER_SEATS_MAX)
        return NULL;
    sorted_insert(roster->seats, roster->seat_count++, (struct seat){.node = node}, listed.node > added.node);
    if (node > roster->highest)
        roster->highest = node;
    return &roster->seats[roster_place(roster, node)];
}

void roster_unseat(struct roster *roster, uint32_t node)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < roster->seat_count; i++)
        if (roster->seats[i].node != node)
            roster->seats[kept++] = roster->seats[i];
    roster->departed += roster->seat_count - kept;
    roster->seat_count = kept;
}

bool seat_has_key(const struct seat *seat)
{
    static const uint8_t none[PROOF_KEY_SIZE];
    return memcmp(seat->key, none, sizeof none) != 0;
}

static uint8_t *encode_seat(const struct seat *seat, uint8_t *out)
{
    size_t key = seat_has_key(seat) ? PROOF_KEY_SIZE : 0, address = strlen(seat->address);
    store_u32(out, seat->node);
    store_u64(out + 4, seat->start);
    out[12] = (uint8_t)seat->flags;
    out[13] = (uint8_t)key;
    out[14] = (uint8_t)address;
    memcpy(out + SEAT_HEAD_SIZE, seat->key, key);
    memcpy(out + SEAT_HEAD_SIZE + key, seat->address, address);
    return out + SEAT_HEAD_SIZE + key + address;
}

struct span roster_encode(const struct roster *roster, uint8_t out[ROSTER_BYTES_MAX])
{
    store_u64(out, roster->version);
    store_u64(out + 8, roster->index);
    store_u64(out + 16, (uint64_t)roster->time_ns);
    uint8_t *at = out + 24;
    for (uint32_t i = 0, number; i < NUMBERS; i++, at += 4) {
        memcpy(&number, (const char *)roster + numbers[i], 4);
        store_u32(at, number);
    }
    for (uint32_t i = 0; i < roster->founder_count; i++, at += 4)
        store_u32(at, roster->founders[i]);
    for (uint32_t i = 0; i < roster->seat_count; i++)
        at = encode_seat(&roster->seats[i], at);
    return span_of(out, (size_t)(at - out));
}

static bool decode_seat(struct span *rest, struct seat *out)
{
    const uint8_t *head = span_take(rest, SEAT_HEAD_SIZE);
    if (head == NULL || (head[13] != 0 && head[13] != PROOF_KEY_SIZE) || head[14] >= ROSTER_ADDRESS_SIZE)
        return false;
    const uint8_t *tail = span_take(rest, (size_t)head[13] + head[14]);
    if (tail == NULL)
        return false;
    *out = (struct seat){.node = load_u32(head), .start = load_u64(head + 4), .flags = head[12]};
    memcpy(out->key, tail, head[13]);
    memcpy(out->address, tail + head[13], head[14]);
    return true;
}

bool roster_decode(struct span *rest, struct roster *out)
{
    const uint8_t *at = span_take(rest, HEAD_SIZE);
    if (at == NULL)
        return false;
    *out = (struct roster){.version = load_u64(at), .index = load_u64(at + 8), .time_ns = (int64_t)load_u64(at + 16)};
    for (uint32_t i = 0; i < NUMBERS; i++)
        memcpy((char *)out + numbers[i], &(uint32_t){load_u32(at + 24 + 4 * i)}, 4);
    if (out->founder_count == 0 || out->founder_count > ROSTER_MEMBERS_MAX || out->seat_count > ROSTER_SEATS_MAX)
        return false;
    for (uint32_t i = 0, last = 0; i < out->founder_count; last = out->founders[i++])
        if ((at = span_take(rest, 4)) == NULL || (out->founders[i] = load_u32(at)) <= last)
            return false;
    for (uint32_t i = 0, last = 0; i < out->seat_count; last = out->seats[i++].node)
        if (!decode_seat(rest, &out->seats[i]) || out->seats[i].node <= last)
            return false;
    uint32_t members = roster_list(out, SEAT_MEMBER, NULL);
    return members > 0 && members <= ROSTER_MEMBERS_MAX && roster_list(out, SEAT_PLANNED, NULL) <= ROSTER_MEMBERS_MAX;
}

uint32_t followers_replica_place(const struct followers *followers, uint32_t node)
{
    uint32_t low = 0;
    sorted_search(low, followers->replica_count, followers->replicas[middle].node < node);
    return low;
}

int roster_planned_place(const struct roster *roster, uint32_t node)
{
    uint32_t planned[ROSTER_MEMBERS_MAX], count = roster_list(roster, SEAT_PLANNED, planned);
    while (count > 0 && planned[count - 1] != node)
        count--;
    return (int)count - 1;
}
