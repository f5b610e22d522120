/* The floors of a connection (read_session.h). */
#include "front/resp/consistency/read_session.h"

#include "base/sorted.h"
#include "front/resp/consistency/consistency_rules.h"
#include "front/resp/consistency/consistency_state.h"
#include "front/resp/core/front_rules.h"
#include "node/capabilities.h"
#include "node/node_shards.h"
#include "service/directory/directory_transfers.h"

/* With more floors than these a session forgets them. Only one at the level `session` keeps one for every group. */
enum { FLOORS_MAX = 2 * FRONT_GROUPS_MAX, UNUSED_FLOORS_MAX = 64 };
_Static_assert(2 * FLOORS_MAX <= UINT16_MAX, "a session counts its floors in 16 bits");

static size_t size_for(uint32_t capacity)
{
    return sizeof(struct read_session) + capacity * sizeof(struct read_floor);
}

size_t read_session_memory(const struct read_session *session)
{
    return session != NULL ? size_for(session->capacity) : 0;
}

struct read_session *read_session_of(struct connection *connection)
{
    if (connection->session != NULL)
        return connection->session;
    connection->session = heap_alloc_zero(connection->front->heap, size_for(1));
    if (connection->session != NULL)
        connection->session->capacity = 1;
    else
        connection_break(connection);
    return connection->session;
}

/* Or where it would stand. */
static uint32_t place_of(const struct read_session *session, uint32_t group)
{
    uint32_t low = 0;
    sorted_search(low, session->count, session->floors[middle].group < group);
    return low;
}

uint64_t read_session_floor(const struct read_session *session, uint32_t group)
{
    if (session == NULL)
        return 0;
    uint32_t place = place_of(session, group);
    if (place < session->count && session->floors[place].group == group)
        return session->floors[place].index;
    return session->has_forgotten ? NODE_INDEX_UNKNOWN : 0;
}

/* NULL unless the directory has that group as a shard which is being split from its parent. */
static const struct directory_group *reserved_shard(const struct front *front, uint32_t number)
{
    const struct directory_group *group = directory_find_number(node_directory(front->node), number);
    return group != NULL && group->shard.standing == SHARD_RESERVED ? group : NULL;
}

/* An heir stays listed, since an answer that its parent gave before the split may still be on its way. */
void read_session_forget(struct connection *connection)
{
    struct read_session *session = read_session_of(connection);
    if (session == NULL)
        return;
    uint16_t kept = 0;
    for (uint32_t i = 0; i < session->count; i++)
        if (reserved_shard(connection->front, session->floors[i].group) != NULL)
            session->floors[kept++] = (struct read_floor){.group = session->floors[i].group,
                                                          .index = NODE_INDEX_UNKNOWN};
    session->count = kept;
    session->has_forgotten = true;
}

bool read_session_is_gone(const struct front *front, const struct read_session *session, uint32_t group)
{
    const struct directory *directory = node_directory(front->node);
    return group != 0 && directory->version >= session->directory_version &&
           directory_find_number(directory, group) == NULL;
}

void read_session_prune(struct connection *connection)
{
    struct read_session *session = connection->session;
    uint16_t kept = 0;
    for (uint32_t i = 0; i < session->count; i++)
        if (!read_session_is_gone(connection->front, session, session->floors[i].group))
            session->floors[kept++] = session->floors[i];
    session->count = kept;
}

static struct read_session *make_room(struct connection *connection)
{
    struct read_session *session = connection->session;
    if (session->count >= (connection->consistency == CONSISTENCY_SESSION ? FLOORS_MAX : UNUSED_FLOORS_MAX))
        read_session_forget(connection);
    if (session->count < session->capacity)
        return session;
    session = heap_resize(connection->front->heap, session, size_for(2u * session->capacity));
    if (session == NULL) {
        connection_break(connection);
        return NULL;
    }
    session->capacity = (uint16_t)(2 * session->capacity);
    return connection->session = session;
}

/* Made if there is none; NULL when the heap is full. */
static struct read_floor *floor_of(struct connection *connection, uint32_t group)
{
    struct read_session *session = read_session_of(connection);
    if (session == NULL)
        return NULL;
    uint32_t place = place_of(session, group);
    if (place < session->count && session->floors[place].group == group)
        return &session->floors[place];
    const struct read_floor floor = {.group = group, .index = session->has_forgotten ? NODE_INDEX_UNKNOWN : 0};
    if ((session = make_room(connection)) == NULL)
        return NULL;
    place = place_of(session, group);
    memmove(&session->floors[place + 1], &session->floors[place], (session->count++ - place) * sizeof floor);
    session->floors[place] = floor;
    session->may_have_heirs = true;
    return &session->floors[place];
}

void read_session_raise(struct connection *connection, uint32_t group, uint64_t index)
{
    struct read_floor *floor = floor_of(connection, group);
    if (floor != NULL && index >= floor->index)
        *floor = (struct read_floor){.group = group, .index = index};
}

void read_session_claim(struct connection *connection, uint32_t group, uint64_t index)
{
    struct read_floor *floor = floor_of(connection, group);
    if (floor != NULL && index > floor->index)
        *floor = (struct read_floor){.group = group, .claimed = true, .index = index};
}

/* ---- answers ---- */

/* `default` has answered at that index, so no true token that the session has taken names a later directory than a copy
 * at that index has. */
static void limit_version(struct connection *connection, uint64_t answered)
{
    const struct node *node = connection->front->node;
    struct read_session *session = connection->session;
    uint64_t version;
    if (session->directory_version > node_directory(node)->version &&
        node_copy_directory_version(node, answered, &version) && version < session->directory_version) {
        session->directory_version = version;
        read_session_prune(connection);
    }
}

/* The request began after all that an unknown or claimed floor stands for, so its answer has seen that too. */
void read_session_hear(struct connection *connection, const struct answer *answer)
{
    struct read_floor *floor = connection->broken ? NULL : floor_of(connection, answer->group);
    if (floor == NULL)
        return;
    if (answer->source == SOURCE_UNINDEXED || !node_can(connection->front->node)->see_progress)
        floor->index = NODE_INDEX_UNKNOWN;
    else if (floor->index == NODE_INDEX_UNKNOWN || floor->claimed || answer->index > floor->index)
        floor->index = answer->index;
    floor->claimed = false;
    if (answer->group == 0 && floor->index != NODE_INDEX_UNKNOWN)
        limit_version(connection, floor->index);
}

void read_session_hear_ask(struct front *front, uint64_t cookie, const struct answer *answer)
{
    uint64_t waiter = answer->source != SOURCE_NONE ? ask_waiter_cookie(&front->access, cookie) : 0;
    uint32_t sequence;
    if (waiter == 0 || front_rule_is_off(front, CONSISTENCY_TRANSACTION_UNNOTED))
        return;
    for (struct connection *at = front_asker(front, waiter, &sequence); at != NULL; at = at->rider)
        if (read_session_tracks(at, answer->group))
            read_session_hear(at, answer);
}

/* ---- reading ---- */

/* The receiver may have answered for keys that this copy still has. A receiver's own copy is safe, since it refuses
 * the keys that it has not got yet. */
static bool may_precede_transfer(const struct front *front, uint32_t group)
{
    const struct directory_shard *listed = directory_shard_of(node_directory(front->node), group);
    const struct kv_shard *shard = listed != NULL && listed->transfer != 0 ? node_shard(front->node, group) : NULL;
    return shard != NULL && (shard->transfer.number < listed->transfer || shard->transfer.role == TRANSFER_GIVES);
}

/* Does the copy still have slots that the directory, or the session, knows to be an heir's? */
static bool precedes_split(struct connection *connection, uint32_t group)
{
    const struct front *front = connection->front;
    const struct directory *directory = node_directory(front->node);
    const struct kv_shard *shard = directory->shard_count > 0 ? node_shard(front->node, group) : NULL;
    struct read_session *session = connection->session;
    if (shard == NULL || shard->transfer.number != 0)
        return false;
    uint32_t end_slot = shard->has_range ? shard->end_slot : SLOT_COUNT;
    if (end_slot > 0 && directory_listed_owner(directory, end_slot - 1) != group)
        return true;
    if (session == NULL || !session->may_have_heirs)
        return false;
    bool has_heirs = false;
    for (uint32_t i = 0; i < session->count; i++) {
        const struct directory_group *heir = reserved_shard(front, session->floors[i].group);
        if (heir != NULL && heir->shard.parent == group && kv_shard_owns_slot(shard, heir->shard.first_slot))
            return true;
        has_heirs |= heir != NULL;
    }
    session->may_have_heirs = has_heirs;
    return false;
}

/* Either this node is behind, or a token has named a version that does not exist. A read of `default` shows which. */
static bool directory_is_behind(struct connection *connection)
{
    struct front *front = connection->front;
    const struct read_session *session = connection->session;
    uint64_t index;
    if (session == NULL || node_directory(front->node)->version >= session->directory_version)
        return false;
    if (node_copy_index(front->node, 0, &index) && freshness_index_since(front, 0, session->version_taken_ns, &index))
        limit_version(connection, index);
    return node_directory(front->node)->version < session->directory_version;
}

bool read_session_allows(struct connection *connection, uint32_t group, uint64_t index)
{
    const struct front *front = connection->front;
    const struct read_session *session = connection->session;
    if (index < read_session_floor(session, group) && !front_rule_is_off(front, CONSISTENCY_INDEX_UNCHECKED))
        return false;
    if (directory_is_behind(connection) && !front_rule_is_off(front, CONSISTENCY_DIRECTORY_UNCHECKED))
        return false;
    if (may_precede_transfer(front, group) && !front_rule_is_off(front, CONSISTENCY_TRANSFER_UNCHECKED))
        return false;
    return !precedes_split(connection, group) || front_rule_is_off(front, CONSISTENCY_SPLIT_UNCHECKED);
}
