/* The newest roster that a node knows of each group. It may be ahead of the state here, and says which groups the node
 * hosts and who its peers are; so it is noted beside the directory of groups (node_groups.c):
 *
 *   u64 mark, u32 count, then for each u32 group, u64 next position, u32 size, roster, chain */
#include "base/array.h"
#include "base/panic.h"
#include "base/sorted.h"
#include "base/time.h"
#include "node/succession/succession_internal.h"
#include "service/directory/directory_shards.h"

#define NOTE_MARK UINT64_MAX /* no directory has that version */
enum { STRANGER_S = 2 };

/* Or where it would stand. */
static uint32_t place_of(const struct node *node, uint32_t group)
{
    uint32_t low = 0;
    sorted_search(low, rosters_of(node)->known_count, rosters_of(node)->known[middle].group < group);
    return low;
}

int node_known_place(const struct node *node, uint32_t group)
{
    uint32_t place = place_of(node, group);
    return place < rosters_of(node)->known_count && rosters_of(node)->known[place].group == group ? (int)place : -1;
}

static bool is_dropped(const struct node *node, uint32_t group)
{
    return node_member_of(node, group) == NULL && group < node->directory.next_number &&
           directory_find_number(&node->directory, group) == NULL;
}

static void forget_dropped(struct node *node)
{
    struct rosters *rosters = rosters_of(node);
    uint32_t kept = 0, dropped = node->directory.next_number - 1 - node->directory.count;
    if (rosters->dropped_seen == dropped)
        return;
    rosters->dropped_seen = dropped;
    for (uint32_t i = 0; i < rosters->known_count; i++) {
        if (!is_dropped(node, rosters->known[i].group)) {
            rosters->known[kept++] = rosters->known[i];
            continue;
        }
        buffer_free(&rosters->known[i].known->chain);
        heap_free(node->heap, rosters->known[i].known);
    }
    rosters->known_count = kept;
}

struct known *node_known(struct node *node, uint32_t group)
{
    int found = node_known_place(node, group);
    if (found >= 0)
        return rosters_of(node)->known[found].known;
    forget_dropped(node);
    uint32_t place = place_of(node, group);
    struct known *known = heap_alloc_zero(node->heap, sizeof *known + node->peer_capacity * sizeof(uint64_t));
    invariant(known != NULL && array_reserve(node->heap, &rosters_of(node)->known, &rosters_of(node)->known_capacity,
                                             rosters_of(node)->known_count + 1),
              "the rosters of all groups have room");
    known->group = group;
    buffer_init(&known->chain, node->heap);
    memmove(rosters_of(node)->known + place + 1, rosters_of(node)->known + place,
            (rosters_of(node)->known_count++ - place) * sizeof(struct known_entry));
    rosters_of(node)->known[place] = (struct known_entry){.group = group, .known = known};
    return known;
}

const struct roster *known_roster(const struct node *node, uint32_t group)
{
    int place = node_known_place(node, group);
    const struct roster *roster = place >= 0 ? &rosters_of(node)->known[place].known->roster : NULL;
    return roster != NULL && roster->version > 0 ? roster : NULL;
}

static bool is_news(struct node *node, uint32_t group, const struct roster *roster)
{
    return roster->version > 0 && roster->version > node_known(node, group)->roster.version;
}

static bool may_have_followers(const struct node *node, uint32_t group)
{
    return group == node->options->groups[0].group && group_can(&node->options->groups[0])->serve_outsiders;
}

/* Their bytes stand in the place of the chain, so they are told and stored with the roster. */
static void know_followers(struct node *node, struct known *known, const struct followers *followers)
{
    rosters_of(node)->followers.count = rosters_of(node)->followers.replica_count = 0;
    if (followers != NULL)
        rosters_of(node)->followers = *followers;
    buffer_clear(&known->chain);
    invariant(followers_write(followers, &known->chain), "the list of followers has room in the node's heap");
}

/* With many shards, the rosters of those that this node has nothing to do with wait for the next note. If it starts
 * without them, it is told them again. */
static bool must_be_noted(const struct node *node, uint32_t group, const struct roster *roster)
{
    const struct directory_group *listed = directory_find_number(&node->directory, group);
    return !directory_has_many_shards(&node->directory) || listed == NULL || node_member_of(node, group) != NULL ||
           node_is_to_host(node, listed) || roster_place(roster, node->options->id) >= 0;
}

static void know(struct node *node, uint32_t group, const struct roster *roster, const struct followers *followers)
{
    if (!is_news(node, group, roster))
        return;
    struct known *known = node_known(node, group);
    bool to_be_noted = node_can(node)->keep_data && must_be_noted(node, group, roster);
    if (may_have_followers(node, group))
        know_followers(node, known, followers);
    node_wake_parts(node);
    known->roster = *roster;
    known->claim_count = 0;
    rosters_of(node)->known_changes++;
    node_tell_roster_soon(node, group);
    /* The note waits for the disk: not while a successor is beginning. */
    if (rosters_of(node)->known_note_ns == INT64_MAX && to_be_noted)
        rosters_of(node)->known_note_ns = node->now_ns + node->options->groups[0].tuning.heartbeat_ns;
    struct member *member = node_member_of(node, group);
    if (member != NULL) {
        succession_of(member)->next_ns = 0;
        member_wake(member);
    }
}

void node_know(struct node *node, uint32_t group, const struct roster *roster)
{
    know(node, group, roster, node->members[0]->instance.followers);
}

bool node_know_told(struct node *node, uint32_t group, const struct roster *roster, struct span rest)
{
    struct followers followers;
    followers.count = followers.replica_count = 0;
    if (may_have_followers(node, group) && !followers_read(&followers, &rest))
        return false;
    know(node, group, roster, &followers);
    return true;
}

/* ---- looking in ---- */

/* A restored cluster begins with a roster of numbers alone, which nobody ordered (backup/revival.h). */
static bool is_bare(const struct roster *roster)
{
    return roster == NULL || (roster->former_count == 0 && roster->version == roster->index);
}

static void describe(const struct node *node, struct seat *seat)
{
    const struct roster *cluster = node_known_roster(node, node->options->groups[0].group);
    int place = is_bare(cluster) ? -1 : roster_place(cluster, seat->node);
    if (place >= 0)
        memcpy(seat->key, cluster->seats[place].key, sizeof seat->key);
    else if (is_bare(cluster) && node->options->describe != NULL)
        node->options->describe(node->options->describe_context, seat);
}

bool node_roster(const struct node *node, uint32_t group, struct roster *out)
{
    const struct roster *known = node_known_roster(node, group);
    const struct member *member = node_member_of(node, group);
    const struct directory_group *listed = directory_find_number(&node->directory, group);
    if (member == NULL && listed == NULL)
        return false;
    if (known != NULL)
        *out = *known;
    else if (member != NULL ? !roster_found(out, member->spec->members, member->spec->member_count, member->spec->k)
                            : !roster_found(out, listed->members, listed->member_count, listed->k))
        return false;
    if (!is_bare(known))
        return true;
    for (struct seat *seat = out->seats; seat < out->seats + out->seat_count; seat++) {
        describe(node, seat);
        if (member != node->members[0])
            memset(seat->address, 0, sizeof seat->address);
    }
    return true;
}

void node_take_seat(struct node *node, uint32_t group, uint64_t version)
{
    struct roster roster;
    if (!node_roster(node, group, &roster) || roster_place(&roster, node->options->id) >= 0 ||
        roster_seat(&roster, node->options->id) == NULL)
        return;
    roster.version = version;
    node_know(node, group, &roster);
}

uint64_t node_roster_version(const struct node *node, uint32_t group)
{
    const struct roster *roster = node_known_roster(node, group);
    return roster != NULL ? roster->version : 0;
}

bool node_leaves_group(const struct node *node, uint32_t group)
{
    const struct roster *roster = node_known_roster(node, group);
    if (roster == NULL || !roster_has(roster, node->options->id, SEAT_LEAVES))
        return false;
    const struct directory_group *listed = directory_find_number(&node->directory, group);
    return listed == NULL || !node_copies_group(node, listed);
}

bool node_knows_rosters(const struct node *node)
{
    return rosters_of(node)->known_count > 0;
}

uint64_t node_roster_changes(const struct node *node)
{
    return rosters_of(node)->known_changes;
}

bool node_is_removed(const struct node *node)
{
    return rosters_of(node)->removed;
}

bool node_is_to_host(const struct node *node, const struct directory_group *group)
{
    if (node_copies_group(node, group))
        return true;
    const struct roster *roster = node_known_roster(node, group->number);
    return roster != NULL ? roster_place(roster, node->options->id) >= 0
                          : directory_has_member(group, node->options->id);
}

void node_has_left_group(struct node *node, uint32_t group)
{
    rosters_of(node)->dropped_seen = 0; /* its roster was kept while it was hosted */
    if (node_known_roster(node, group) != NULL)
        node_known(node, group)->next_position = wal_next_position(node->wal, group);
}

/* ---- bytes ---- */

bool known_write(const struct known *known, struct buffer *out)
{
    uint8_t bytes[ROSTER_BYTES_MAX];
    return buffer_append(out, bytes, roster_encode(&known->roster, bytes).size) &&
           buffer_append(out, known->chain.data, known->chain.size);
}

bool node_known_read(struct node *node, uint32_t group, struct span bytes, struct roster *out)
{
    if (!roster_decode(&bytes, out))
        return false;
    struct known *known = node_known(node, group);
    if (out->version >= known->roster.version && !may_have_followers(node, group)) {
        buffer_clear(&known->chain);
        (void)buffer_append(&known->chain, bytes.data, bytes.size);
    }
    return node_know_told(node, group, out, bytes);
}

/* Do the group's files go once this roster is noted? */
static bool is_about_to_leave(const struct node *node, const struct known *known)
{
    const struct member *member = node_member_of(node, known->group);
    if (member != NULL)
        return member->home != NULL && roster_place(&known->roster, node->options->id) < 0 && !member_follows(member);
    if (!node_has_suspended(node, known->group))
        return false;
    const struct directory_group *listed = directory_find_number(&node->directory, known->group);
    return listed != NULL && !node_is_to_host(node, listed);
}

static bool note_one(const struct node *node, const struct known *known, bool chained, struct buffer *out)
{
    bool leaves = is_about_to_leave(node, known);
    size_t at = out->size;
    if (buffer_grow(out, 16) == NULL || !known_write(known, out))
        return false;
    out->size -= chained ? 0 : known->chain.size;
    store_u32(out->data + at, known->group);
    store_u64(out->data + at + 4, leaves ? wal_next_position(node->wal, known->group) : known->next_position);
    store_u32(out->data + at + 12, (uint32_t)(out->size - at - 16));
    return true;
}

/* Where not all chains have `room`, those of the first groups do. */
static bool note_all(const struct node *node, struct buffer *out, size_t room)
{
    size_t at = out->size, chained = 0;
    uint32_t count = 0;
    if (buffer_grow(out, 12) == NULL)
        return false;
    for (uint32_t i = 0; i < rosters_of(node)->known_count; i++) {
        const struct known *known = rosters_of(node)->known[i].known;
        if (known->roster.version == 0)
            continue;
        chained += known->chain.size;
        if (!note_one(node, known, chained <= room, out))
            return false;
        count++;
    }
    store_u64(out->data + at, NOTE_MARK);
    store_u32(out->data + at + 8, count);
    if (count == 0)
        out->size = at;
    return true;
}

bool node_known_note(const struct node *node, struct buffer *out, size_t room)
{
    size_t at = out->size;
    if (!note_all(node, out, 0))
        return false;
    size_t left = out->size < room ? room - out->size : 0;
    out->size = at;
    return note_all(node, out, left) && node_share_note(node, out);
}

bool node_known_recall(struct node *node, struct span *rest)
{
    struct roster roster;
    if (rest->size < 12 || load_u64(rest->data) != NOTE_MARK)
        return true;
    for (uint32_t count = load_u32(span_take(rest, 12) + 8); count > 0; count--) {
        const uint8_t *head = count <= NODE_MEMBERS_MAX ? span_take(rest, 16) : NULL;
        if (head == NULL || span_take(rest, load_u32(head + 12)) == NULL ||
            !node_known_read(node, load_u32(head), span_of(head + 16, load_u32(head + 12)), &roster))
            return false;
        node_known(node, load_u32(head))->next_position = load_u64(head + 4);
    }
    rosters_of(node)->known_note_ns = INT64_MAX;
    return node_share_recall(node, rest);
}

bool node_known_is_noted(const struct node *node)
{
    return rosters_of(node)->known_note_ns == INT64_MAX || node->undecided_count > 0;
}

int64_t node_known_note_ns(const struct node *node)
{
    return rosters_of(node)->known_note_ns;
}

void node_known_note_later(struct node *node, int64_t at_ns)
{
    rosters_of(node)->known_note_ns = at_ns;
}

void node_known_noted(struct node *node)
{
    node_wake_parts(node);
    rosters_of(node)->known_note_ns = INT64_MAX;
    for (uint32_t i = 0; rosters_of(node)->known_count > 0 && i < node->member_count; i++) {
        if (node->members[i]->rest.state != REST_RESTS) { /* it may have waited for it */
            succession_of(node->members[i])->next_ns = 0;
            member_wake(node->members[i]);
        }
        rosters_of(node)->known_next_ns = 0;
    }
}

/* ---- peers ---- */

static bool has_left(const struct node *node, const struct roster *cluster, uint32_t id)
{
    return id <= cluster->highest && roster_place(cluster, id) < 0 && !node_follows(node, id);
}

static void seat_peer(struct node *node, const struct seat *seat)
{
    struct peer *peer = node_peer_of(node, seat->node);
    if (peer == NULL && (peer = node_peer_add(node, seat->node)) == NULL)
        return;
    if (!peer_is_node(peer)) {
        peer->kind = PEER_KIND_NODE;
        node_peer_seated(node, peer);
        rosters_of(node)->known_changes++;
        if (peer->connected)
            node_peer_greeted(node, peer);
    }
    if (seat_has_key(seat) && memcmp(peer->key, seat->key, sizeof peer->key) != 0)
        node_peer_key(node, peer, seat->key);
}

void node_seat_peers(struct node *node)
{
    const struct roster *cluster = node_known_roster(node, node->options->groups[0].group);
    if (cluster == NULL)
        return;
    for (struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++) {
        if (!peer_is_node(peer) || !has_left(node, cluster, peer->id))
            continue;
        peer->kind = PEER_KIND_STRANGER; /* until it has heard so */
        peer->stranger_ns = node->now_ns;
        peer->since = 0;
        rosters_of(node)->known_changes++;
    }
    for (const struct seat *seat = cluster->seats; seat < cluster->seats + cluster->seat_count; seat++)
        if (seat->node != node->options->id)
            seat_peer(node, seat);
    const struct followers *followers = &rosters_of(node)->followers;
    for (uint32_t i = 0; i < followers->count; i++)
        if (followers->nodes[i] != node->options->id)
            seat_peer(node, &(struct seat){.node = followers->nodes[i]});
    for (struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++) {
        peer->follows = followers_place(followers, peer->id) >= 0;
        peer->copies = node_replica(node, peer->id) != NULL;
        if (!peer->copies && peer->round_trip_ns > node->farthest_ns) /* it was left out as a replica */
            node->farthest_ns = peer->round_trip_ns;
    }
}

/* True: some stay. */
static bool see_strangers_out(struct node *node)
{
    bool some = false;
    for (struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++) {
        if (peer->kind == PEER_KIND_STRANGER &&
            (!peer->connected || node->now_ns - peer->stranger_ns > STRANGER_S * NS_PER_S)) {
            node_peer_remove(node, peer);
            rosters_of(node)->known_changes++;
        }
        some |= peer->kind == PEER_KIND_STRANGER;
    }
    return some;
}

void node_known_turn(struct node *node)
{
    const struct group_spec *first = &node->options->groups[0];
    const struct roster *cluster = node_known_roster(node, first->group);
    forget_dropped(node);
    node_seat_peers(node);
    int64_t strangers_ns = see_strangers_out(node) ? node->now_ns + first->tuning.heartbeat_ns : INT64_MAX;
    int64_t tell_ns = node_can(node)->join_cluster ? node_tell_rosters(node) : INT64_MAX;
    rosters_of(node)->known_next_ns = tell_ns < strangers_ns ? tell_ns : strangers_ns;
    if (cluster == NULL || !node_can(node)->join_cluster || !has_left(node, cluster, node->options->id) ||
        node->failed || !(node->arriving || node_known_is_noted(node)))
        return;
    rosters_of(node)->removed = true;
    node_fail(node, "%s", "it was removed from its cluster, which needs its data directory no more", OK);
}
