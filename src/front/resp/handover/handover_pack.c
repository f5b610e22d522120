/* Packing and unpacking a front (handover_format.h): whose it is, how far it is, and then a name and a record for each
 * connection. */
#include "base/array.h"
#include "base/crc32c.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/handover/handover.h"
#include "front/resp/handover/handover_client.h"
#include "front/resp/handover/handover_format.h"
#include "front/resp/listen/listen_events.h"
#include "node/capabilities.h"
#include "node/remote/remote_marks.h"
#include "service/directory/directory_shards.h"

static const char magic[] = "lsclient";

uint64_t packing_number(struct packing *packing, uint64_t value, uint64_t value_max)
{
    uint8_t bytes[sizeof value];
    if (packing->out != NULL) {
        store_u64(bytes, value);
        packing->failed |= !buffer_append(packing->out, bytes, sizeof bytes);
        return value;
    }
    packing->failed |= packing->in.size < sizeof bytes || load_u64(packing->in.data) > value_max;
    if (packing->failed)
        return 0;
    value = load_u64(packing->in.data);
    packing->in = span_of(packing->in.data + sizeof bytes, packing->in.size - sizeof bytes);
    return value;
}

struct span packing_bytes(struct packing *packing, struct span bytes)
{
    size_t size = (size_t)packing_number(packing, bytes.size, SIZE_MAX);
    if (packing->out != NULL) {
        packing->failed |= size > 0 && !buffer_append(packing->out, bytes.data, size);
        return bytes;
    }
    packing->failed |= size > packing->in.size;
    if (packing->failed)
        return span_string("");
    bytes = span_of(packing->in.data, size);
    packing->in = span_of(packing->in.data + size, packing->in.size - size);
    return bytes;
}

/* NULL, or why the connections are not for this front. */
static const char *packing_owner(struct packing *packing, const struct front *front)
{
    struct greeting self;
    node_greeting_of(front->node, &self);
    struct span listen = span_string(front->options.listen != NULL ? front->options.listen : "");
    if (packing_number(packing, self.node, UINT32_MAX) != self.node ||
        packing_number(packing, self.card.cluster, UINT64_MAX) != self.card.cluster ||
        packing_number(packing, self.incarnation, UINT64_MAX) > self.incarnation)
        return "they were made to another node, or to other data";
    return span_equal(packing_bytes(packing, listen), listen) ? NULL : "they were made to another --listen";
}

static void packing_front(struct packing *packing, struct front *front)
{
    struct handover *handover = &front->handover;
    front->access.last_caller_id = packing_number(packing, front->access.last_caller_id, INT64_MAX);
    clients_of(front)->writes_paused_ns = packing_time(packing, clients_of(front)->writes_paused_ns);
    clients_of(front)->all_paused_ns = packing_time(packing, clients_of(front)->all_paused_ns);
    front_wake(front, FRONT_PART_clients);
    front_attend(front, FRONT_PART_clients);
    handover->directory_version = packing_number(packing, node_directory(front->node)->version, UINT64_MAX);
    uint32_t count = (uint32_t)packing_number(packing, handover->mark_count, 2 * FRONT_GROUPS_MAX);
    packing->failed |= !array_reserve(front->heap, &handover->marks, &handover->mark_capacity, count);
    handover->mark_count = packing->failed ? 0 : count;
    for (uint32_t i = 0; i < handover->mark_count; i++) {
        struct handover_mark *mark = &handover->marks[i];
        mark->group = (uint32_t)packing_number(packing, mark->group, UINT32_MAX);
        mark->index = packing_number(packing, mark->index, UINT64_MAX);
    }
}

/* A node that stops soon after its start may not have reached the marks that it was given. */
static bool set_marks(struct front *front)
{
    struct handover *handover = &front->handover;
    const struct directory *directory = node_directory(front->node);
    uint32_t groups[FRONT_GROUPS_MAX], count = node_can(front->node)->keep_data ? front_key_groups(front, groups) : 0;
    struct handover_mark *marks = heap_alloc(front->heap, (count + directory->count) * sizeof *marks);
    if (marks == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        struct node_group_status status = {0};
        (void)node_group_status(front->node, groups[i], &status);
        marks[i] = (struct handover_mark){groups[i], status.state_index};
        for (uint32_t j = 0; j < handover->mark_count; j++)
            if (handover->marks[j].group == groups[i] && handover->marks[j].index > marks[i].index &&
                handover->marks[j].index < HANDOVER_REMOTE)
                marks[i] = handover->marks[j];
    }
    for (uint32_t i = 0; i < directory->count; i++) {
        uint32_t group = directory->groups[i].number;
        uint64_t index;
        if (directory_group_has_keys(&directory->groups[i]) && node_remote_mark(front->node, group, &index))
            marks[count++] = (struct handover_mark){group, index | HANDOVER_REMOTE};
    }
    heap_free(front->heap, handover->marks);
    handover->marks = marks;
    handover->mark_count = handover->mark_capacity = count;
    return true;
}

static uint32_t crc_of(struct span bytes)
{
    return crc32c(0, bytes.data + HANDOVER_HEAD_SIZE, bytes.size - HANDOVER_HEAD_SIZE);
}

static void pack_one(struct packing *packing, const struct handover_host *host, struct connection *connection)
{
    bool rests = !connection->broken && connection_unanswered(connection) == 0 && connection->errand == NULL &&
                 connection->coordinator == NULL;
    uint64_t name = rests && !connection->of_route ? host->name(host->context, connection) : 0;
    if (name == 0)
        return;
    packing_number(packing, name, UINT64_MAX);
    packing_number(packing, 0, 0); /* for the record's size */
    size_t begin = packing->out->size;
    packing_connection(packing, connection);
    if (!packing->failed)
        store_u64(packing->out->data + begin - sizeof(uint64_t), packing->out->size - begin);
}

bool handover_pack(struct front *front, const struct handover_host *host, struct buffer *out)
{
    struct packing packing = {.out = out};
    if (buffer_grow(out, HANDOVER_HEAD_SIZE) == NULL)
        return false;
    if (!front->handover.rests)
        listen_invalidate_all(front);
    events_leave_process(front);
    packing.failed |= !set_marks(front);
    (void)packing_owner(&packing, front);
    packing_front(&packing, front);
    for (uint32_t place = 0; place < front->place_count; place++)
        if (front->places[place].connection != NULL)
            pack_one(&packing, host, front->places[place].connection);
    memcpy(out->data, magic, HANDOVER_FORMAT_AT);
    store_u32(out->data + HANDOVER_FORMAT_AT, HANDOVER_FORMAT);
    store_u32(out->data + HANDOVER_CRC_AT, crc_of(buffer_span(out)));
    return !packing.failed;
}

static void unpack_one(struct connection *connection, struct span bytes)
{
    struct packing record = {.in = bytes};
    handover_client_of(connection)->arrival = heap_alloc_zero(connection->front->heap,
                                                              sizeof *handover_client_of(connection)->arrival);
    front_stall(connection, &for_handover);
    if (handover_client_of(connection)->arrival != NULL)
        packing_connection(&record, connection);
    if (handover_client_of(connection)->arrival == NULL || record.failed || record.in.size > 0)
        connection_break(connection);
    connection->attending = FRONT_PARTS_ALL;
    reserve_recount(connection);
    cluster_review(connection);
    connection_list_add(connection, LIST_READY);
}

const char *handover_unpack(struct front *front, const struct handover_host *host, struct span bytes)
{
    static const char damaged[] = "their state is damaged";
    if (bytes.size < HANDOVER_HEAD_SIZE || memcmp(bytes.data, magic, HANDOVER_FORMAT_AT) != 0)
        return damaged;
    if (load_u32(bytes.data + HANDOVER_FORMAT_AT) != HANDOVER_FORMAT)
        return "their state has a format that this build does not read";
    if (load_u32(bytes.data + HANDOVER_CRC_AT) != crc_of(bytes))
        return damaged;
    struct packing packing = {.in = span_of(bytes.data + HANDOVER_HEAD_SIZE, bytes.size - HANDOVER_HEAD_SIZE)};
    const char *refusal = packing_owner(&packing, front);
    if (refusal != NULL)
        return refusal;
    packing_front(&packing, front);
    if (packing.failed)
        return damaged;
    while (packing.in.size > 0 && !packing.failed && front->counters.clients < front->options.clients_max) {
        uint64_t name = packing_number(&packing, 0, UINT64_MAX);
        struct span record = packing_bytes(&packing, (struct span){0});
        struct connection *connection = host->accept(host->context, name);
        if (connection != NULL)
            unpack_one(connection, record);
    }
    handover_arrive_begin(front);
    return NULL;
}
