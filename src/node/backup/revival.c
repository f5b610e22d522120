/* A group's state outside of any cluster (revival.h). */
#include "node/backup/revival.h"

#include <stdio.h>

#include "base/array.h"
#include "base/crc32c.h"
#include "base/hash.h"
#include "base/heap_growth.h"
#include "node/backup/backup_rules.h"
#include "node/backup/former.h"
#include "node/backup/marker_internal.h"
#include "node/directory/directory.h"
#include "node/kernel/node_first_level.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_start.h"
#include "node/succession/succession.h"
#include "service/broker/broker_wire.h"
#include "service/directory/directory_transfers.h"
#include "service/kv/kv_state.h"
#include "service/kv/route/kv_route.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/transfer/transfer_settle.h"

enum { NOBODY = DIRECTORY_CLIENT_NODE_MAX + 1, WINDOW = 16, PIECE_BYTES = 64 << 10, SEGMENT_BYTES = 1 << 20 };
enum { VALUE_FILE_BYTES = 16 << 20 };
static const uint64_t DATA_SPACE = UINT64_C(3) << 40, WORKING_BYTES = HEAP_GIB(8), FIRST_REGION_BYTES = 2 << 20;

struct revival {
    struct member *member;
    struct archive_base base;
    struct heap *heap; /* that all of it lies in; NULL: that of a salvaged node */
    struct group_spec spec;
    struct node_options options;
    struct buffer tables;
    uint64_t loaded;
    uint32_t shard;            /* that it has become; 0: it is written as the group that it comes from */
    bool noted;                /* by revival_note_commits */
    struct tx_history history; /* without a heap, none is kept */
};

/* The specification that a server has for that origin, as far as the meaning of commands depends on it. */
static struct group_spec origin_spec(const struct group_origin *origin)
{
    struct group_spec spec = {.group = origin->group,
                              .name = origin->name,
                              .self = NOBODY,
                              .members = origin->founders,
                              .member_count = origin->founder_count,
                              .k = origin->k,
                              .protocol = origin->protocol,
                              .service = origin->service,
                              .hash_key = {origin->hash_key[0], origin->hash_key[1]},
                              .is_shard = origin->is_shard,
                              .first_slot = origin->first_slot};
    spec_defaults(&spec.tuning);
    spec.tuning.service_bytes_max = origin->service_bytes_max;
    spec.tuning.service_heap_bytes = DATA_SPACE;
    return spec;
}

/* ---- from a backup ---- */

static bool make_learner(struct revival *revival)
{
    struct node *node = heap_alloc_zero(revival->heap, sizeof *node);
    revival->member = heap_alloc(revival->heap, sizeof *revival->member);
    if (node == NULL || revival->member == NULL)
        return false;
    node->options = &revival->options;
    node->heap = revival->heap;
    node->disk = revival->options.disk;
    node->identity.level = LEVEL_NEWEST; /* so none has to be noted */
    node->identity.birth_level = revival->base.origin.birth_level;
    node->members[node->member_count++] = revival->member;
    directory_init(&node->directory, node->heap);
    if (!node_parts_make(node) || !member_make(node, revival->member, &revival->spec, 0))
        return false;
    revival->member->sessions.level = member_first_level(revival->member);
    revival->member->has_stream = false;
    return true;
}

struct revival *revival_create(const struct archive_base *base, const struct revival_memory *memory)
{
    struct heap *heap = memory->region_make(FIRST_REGION_BYTES);
    if (heap != NULL)
        heap_let_grow(heap, WORKING_BYTES);
    struct revival *revival = heap != NULL ? heap_alloc(heap, sizeof *revival) : NULL;
    if (revival != NULL) {
        *revival = (struct revival){.base = *base, .heap = heap, .tables.heap = heap};
        revival->spec = origin_spec(&revival->base.origin);
        if (memory->command_bytes_max != 0)
            revival->spec.tuning.command_bytes_max = memory->command_bytes_max;
        revival->options = (struct node_options){.id = NOBODY,
                                                 .groups = &revival->spec,
                                                 .group_count = 1,
                                                 .window = WINDOW,
                                                 .disk = memory->disk,
                                                 .wal_segment_bytes = VALUE_FILE_BYTES,
                                                 .cache = memory->cache,
                                                 .region_make = memory->region_make,
                                                 .region_free = memory->region_free};
    }
    if (revival != NULL && make_learner(revival))
        return revival;
    memory->region_free(heap);
    return NULL;
}

void revival_free(struct revival *revival)
{
    if (revival == NULL || revival->heap == NULL)
        return;
    member_free(revival->member);
    revival->options.region_free(revival->heap);
}

static const char *failure(const struct member *member, bool good)
{
    if (heap_refused(member->service_heap) > 0)
        return "there is not enough memory for its data";
    return good ? node_failure(member->node) : "this build cannot load its checkpoint; use the one that wrote it";
}

const char *revival_load(struct revival *revival, struct span bytes)
{
    struct member *member = revival->member;
    uint64_t missing = revival->base.table_size - revival->tables.size;
    size_t tables = missing < bytes.size ? (size_t)missing : bytes.size;
    if (revival->loaded == 0)
        member_unpack_begin(member, false);
    revival->loaded += bytes.size;
    bool good = buffer_append(&revival->tables, span_take(&bytes, tables), tables);
    int error = good ? member_unpack(member, bytes) : ERROR_NO_MEMORY;
    if (error == ERROR_NO_SPACE || error == ERROR_IO)
        return error == ERROR_IO ? "its values cannot be written to the disk" : "the disk has no room for its values";
    if (error != OK || revival->loaded < revival->base.size)
        return failure(member, error == OK);
    good = member_tables_read(member, buffer_span(&revival->tables)) && member_unpack_end(member) == OK;
    member->state_index = revival->base.index;
    parts_on_member(member, MEMBER_REPLACED);
    if (good)
        member_seat_by_state(member);
    return failure(member, good);
}

const char *revival_apply(struct revival *revival, const struct stream_delivery *delivery)
{
    struct member *member = revival->member;
    member_learn(member, delivery, 0);
    if (member->service->tidy != NULL)
        member->service->tidy(member->service_self);
    return failure(member, true);
}

const char *revival_execute(struct revival *revival, struct span command, int64_t time_ns, struct buffer *reply)
{
    struct member *member = revival->member;
    struct delivery delivery = {.time_ns = time_ns, .level = member->sessions.level};
    if (command_open(command, &delivery.command))
        member->service->deliver(member->service_self, &delivery, &(struct service_out){.reply = reply});
    return failure(member, true);
}

bool revival_is_at_cut(struct revival *revival, const struct stream_delivery *next)
{
    const struct marker *marker = &marking_of(revival->member)->last;
    return marker->phase == MARKER_OPEN && marker->hold_ms > 0 &&
           member_marker_outcome(revival->member, next->time_ns, next->bundle) == MARKER_ENDED;
}

void revival_set_cache(struct revival *revival, uint64_t heap_bytes)
{
    revival->options.cache.heap_bytes = heap_bytes;
    parts_on_member(revival->member, MEMBER_TIDYING);
}

void revival_give_up_round(struct revival *revival)
{
    member_marker_give_up(revival->member);
}

/* ---- from a data directory ---- */

bool learner_checkpoints_add(struct learner_checkpoints *learners, const struct node *node, struct heap *heap)
{
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *member = node->members[i];
        const struct learner_checkpoint own = {member->spec->group, member->state_index};
        if (member->role->is_fed && !array_append(heap, &learners->list, &learners->count, &learners->capacity, own))
            return false;
    }
    return true;
}

static uint64_t digest_if_compared(const struct member *member, const struct learner_checkpoints *learners)
{
    for (uint32_t i = 0; i < learners->count; i++)
        if (learners->list[i].group == member->spec->group && learners->list[i].index == member->state_index)
            return member->service->digest(member->service_self);
    return 0;
}

static uint64_t fingerprint_of(const struct member *member, const struct learner_checkpoints *learners)
{
    const struct kv *kv = member_keyspace(member);
    uint64_t hash = kv != NULL ? (uint64_t)kv->now_ns : digest_if_compared(member, learners);
    for (uint32_t i = 0; i < member->sessions.count; i++) {
        const struct session *session = &member->sessions.sessions[i];
        hash = hash_mix(hash_mix(hash_mix(hash, session->node), session->incarnation), session->last_executed);
    }
    return hash;
}

static void execute_entry(struct member *member, const struct effect_deliver *deliver,
                          const struct learner_checkpoints *learners, struct heap *heap, struct log_tail *tail)
{
    struct tail_entry entry = {.time_ns = deliver->time_ns, .term = deliver->tag};
    struct span bytes;
    if (deliver->record != 0 && member_bundle_at(member, deliver->record, &bytes) >= 0)
        entry.checksum = crc32c(0, bytes.data, bytes.size);
    member_deliver(member, deliver);
    entry.index = member->state_index;
    entry.fingerprint = fingerprint_of(member, learners);
    if (!array_append(heap, &tail->entries, &tail->count, &tail->capacity, entry))
        node_fail(member->node, "the log of group %s cannot be compared with those of the other directories (%s)",
                  member->spec->name, ERROR_NO_MEMORY);
}

static void execute_log(struct member *member, const struct learner_checkpoints *learners, struct heap *heap,
                        struct log_tail *tail)
{
    struct effect_deliver next = {0};
    struct member_status status;
    uint64_t cursor = 0;
    if (member->role->is_fed) /* its time is that of the last delivery that was not held behind a marker */
        member_marker_give_up(member);
    member_status(member, &status);
    *tail = (struct log_tail){.instance = member->instance.roster->instance,
                              .decided_index = member->state_index,
                              .decided_time_ns = status.time_ns,
                              .decided_fingerprint = fingerprint_of(member, learners)};
    if (!member_has_core(member) || member->protocol->undelivered == NULL)
        return;
    while (!member->instance.stopped && !member->node->failed &&
           member->protocol->undelivered(member->runner.core, &cursor, &next)) {
        next.index = member->state_index + 1;
        execute_entry(member, &next, learners, heap, tail);
    }
}

void revival_keep_history(struct revival *revival, struct heap *heap)
{
    struct kv *kv = member_keyspace(revival->member);
    if (kv != NULL)
        tx_history_begin(kv, &revival->history, heap);
}

struct revival *revival_salvage(struct node *node, uint32_t group, const struct learner_checkpoints *learners,
                                struct heap *heap, struct log_tail *tail)
{
    struct backup_offer offer;
    struct revival *revival = heap_alloc_zero(node->heap, sizeof *revival);
    if (revival == NULL || node_backup_offer(node, group, &offer) != OK)
        return NULL;
    revival->member = node_member_of(node, group);
    revival->base.origin = offer.origin;
    revival_keep_history(revival, heap);
    execute_log(revival->member, learners, heap, tail);
    member_marker_give_up(revival->member);
    return revival;
}

/* ---- looking in ---- */

struct revival_status revival_status(const struct revival *revival)
{
    const struct member *member = revival->member;
    const struct kv *kv = member_keyspace(member);
    return (struct revival_status){.origin = &revival->base.origin,
                                   .directory = kv_groups_directory(member->service, member->service_self),
                                   .marker = marking_of(member)->last,
                                   .absent = buffer_span(&marking_of(member)->absent),
                                   .index = member->state_index,
                                   .time_ns = member->state_time_ns,
                                   .keyspace_ns = kv != NULL ? kv->now_ns : 0,
                                   .level = member->sessions.level,
                                   .slots_end = member_slots_end(member),
                                   .of_ancestor = !member->role->holds_copy,
                                   .refused_by_own_limit = kv != NULL && kv->tx.refused_by_own_limit};
}

struct shard_claim revival_claim(const struct revival *revival, bool is_spare)
{
    const struct member *member = revival->member;
    return (struct shard_claim){member->spec->group, *kv_shard_of(member_keyspace(member)), .is_spare = is_spare};
}

uint64_t revival_items(const struct revival *revival)
{
    return revival->member->service->item_count(revival->member->service_self);
}

struct kv *revival_keyspace(const struct revival *revival)
{
    return member_keyspace(revival->member);
}

struct member *revival_member(const struct revival *revival)
{
    return revival->member;
}

bool revival_take_clues(struct revival *revival, struct buffer *out)
{
    struct buffer *clues = &revival->history.clues;
    bool whole = tx_history_end(member_keyspace(revival->member)) &&
                 (clues->size == 0 || buffer_append(out, clues->data, clues->size));
    buffer_free(clues);
    return whole;
}

bool revival_read(struct revival *revival, struct span command, struct buffer *reply)
{
    return member_read(revival->member, command, revival->member->state_time_ns, NOBODY, reply);
}

uint32_t revival_follower_count(const struct revival *revival)
{
    const struct followers *followers = revival->member->instance.followers;
    uint32_t count = followers != NULL ? followers->count : 0;
    for (uint32_t i = 0; followers != NULL && i < followers->replica_count; i++)
        count -= !followers->replicas[i].promoted && followers_place(followers, followers->replicas[i].node) >= 0;
    return count;
}

bool revival_has_standby(const struct revival *revival, uint32_t node)
{
    const struct followers *followers = revival->member->instance.followers;
    for (uint32_t i = 0; followers != NULL && i < followers->replica_count; i++)
        if (followers->replicas[i].node == node)
            return replica_follows_all(&followers->replicas[i]);
    return false;
}

bool revival_is_left(const struct revival *revival)
{
    const struct member *member = revival->member;
    const struct roster *roster = member->instance.roster;
    uint32_t self = member->node->options->id;
    const struct replica *replica = node_replica(member->node, self);
    if (roster->version == 0 || (replica != NULL && replica_follows(replica, member->spec->name)))
        return false;
    /* The node may have heard that a plan was fulfilled, without having got that part of the log. */
    if (roster_has(roster, self, SEAT_MEMBER) && roster_list(roster, SEAT_PLANNED, NULL) > 0)
        return !roster_has(roster, self, SEAT_PLANNED);
    return roster_place(roster, self) < 0 || roster_has(roster, self, SEAT_LEAVES);
}

/* A checkpoint does not keep the count of writes, but it keeps the clock of a keyspace. */
bool revival_ends_at_point(const struct revival *revival)
{
    const struct member *member = revival->member;
    const struct marking *marking = marking_of(member);
    const struct kv *kv = member_keyspace(member);
    return marker_is_whole(&marking->last) &&
           (marker_writes_until(member, member->state_index) == marking->writes_marked ||
            (kv != NULL && kv->now_ns < marking->last.time_ns));
}

struct span revival_loose_route(const struct revival *revival)
{
    struct route route;
    const struct kv *kv = member_keyspace(revival->member);
    for (uint64_t rank = 0; kv != NULL && kv_route_at(kv, rank, &route); rank++)
        if (route.source.kind != ROUTE_QUEUE || route.target.kind == ROUTE_MQTT)
            return route.name;
    return (struct span){0};
}

void revival_roster(const struct revival *revival, struct roster *out)
{
    const struct group_spec *spec = revival->member->spec;
    (void)roster_found(out, spec->members, spec->member_count, spec->k);
}

/* ---- the new cluster ---- */

static bool note_history(struct revival *revival, struct kv *kv, struct refounding *refounding)
{
    size_t count;
    const struct marker marker = revival_status(revival).marker;
    bool whole = tx_history_end(kv);
    /* The keyspace's clock stands still in a group without writes. The marker of a whole round was committed, so the
     * copy lacks nothing from before it. That is not true of any last entry, which may be a deposed leader's. */
    if (marker_is_whole(&marker) && marker.time_ns / NS_PER_MS > revival->history.ended_ms)
        revival->history.ended_ms = marker.time_ns / NS_PER_MS;
    whole = whole && histories_add(&refounding->histories, revival->member->spec->group, &revival->history);
    const struct tx_clue *clues = tx_clues(&revival->history.clues, &count);
    for (size_t i = 0; i < count && whole; i++)
        whole = clues[i].kind != TX_CLUE_COMMITTED || buffer_append(&refounding->commits, clues[i].id, TX_ID_SIZE);
    buffer_free(&revival->history.clues);
    return whole;
}

bool revival_note_commits(struct revival *revival, struct refounding *refounding)
{
    struct kv *kv = revival->noted ? NULL : member_keyspace(revival->member);
    revival->noted = true;
    uint64_t serial = kv != NULL ? kv_routes_last_serial(kv, BROKER_NUMBER_LIMIT) : 0;
    if (serial > refounding->routed_serial)
        refounding->routed_serial = serial;
    bool has_history = revival->history.clues.heap != NULL &&
                       !rules_include(refounding->rules_off, SAFEGUARD_RECOVERY_HISTORY);
    return kv == NULL ||
           (tx_list_commits(kv, &refounding->commits) && (!has_history || note_history(revival, kv, refounding)));
}

bool revival_awaits_younger_group(struct revival *revival)
{
    struct kv *kv = member_keyspace(revival->member);
    return kv != NULL && tx_awaits_younger_home(kv);
}

struct revival *revival_put_aside(struct revival *revival)
{
    if (revival->heap == NULL)
        return revival;
    revival_free(revival);
    return NULL;
}

bool refounding_settle(struct refounding *refounding, const struct shard_claim *claims, uint32_t count,
                       struct ownership *out)
{
    struct directory *directory = &refounding->directory;
    struct directory_group model = {.created = 1};
    snprintf(model.service, sizeof model.service, "%s", kv_groups_service.name);
    if (!ownership_settle(directory, claims, count, directory->heap, out))
        return false;
    if (directory->shard_count == 0 && count == 1 && !claims[0].state.has_range)
        return true; /* the cluster has never had shards */
    refounding->generation = out->generation;
    return ownership_enter(out, &model, directory);
}

/* At a point each state has its own slots, and a listed transfer simply goes on. Only a split below LEVEL_TRANSFERS
 * that was under way must be forgotten. */
static void take_slots(struct kv *kv, uint32_t group, const struct refounding *refounding)
{
    const struct directory *directory = &refounding->directory;
    const struct directory_shard *listed = directory_shard_of(directory, group);
    if (refounding->generation != 0)
        kv_shard_settle(kv, &(struct kv_shard){.group = group,
                                               .first_slot = listed->first_slot,
                                               .end_slot = listed->end_slot,
                                               .prefix = listed->prefix,
                                               .claims = directory->claims,
                                               .generation = refounding->generation,
                                               .transfer.number = listed->transfer});
    else if (directory->latest_transfer == 0)
        kv_shard_assign(kv, group, listed->first_slot, directory_slots_end(directory, group));
    if (directory_is_sharded(directory))
        kv_shard_settle_splits(kv, directory->next_number - 1);
}

bool revival_become_shard(struct revival *revival, const struct directory_group *shard,
                          const struct refounding *refounding)
{
    struct member *member = revival->member;
    struct directory prefixes;
    revival->shard = shard->number;
    take_slots(member_keyspace(member), shard->number, refounding);
    directory_init(&prefixes, member->node->heap);
    bool copied = directory_copy(&prefixes, &refounding->directory);
    directory_keep_prefixes(&prefixes);
    copied = copied && kv_groups_put_directory(member->service, member->service_self, &prefixes);
    directory_free(&prefixes);
    return copied;
}

void revival_set_followers(struct revival *revival, uint32_t first, uint32_t last)
{
    member_found_followers(revival->member, first, last);
}

bool revival_drop_keys(struct revival *revival)
{
    return kv_shard_drop_keys(member_keyspace(revival->member));
}

/* It is the state at a STOP that nobody ordered, so its members begin as those of any successor do. */
bool revival_refound(struct revival *revival, const struct roster *roster, const struct refounding *refounding,
                     struct tx_settled *settled)
{
    struct member *member = revival->member;
    member->state_index++;
    *settled = member_forget_former_cluster(member, refounding);
    (void)marking_read(member, &(struct span){0});
    member->sessions.level = LEVEL_NEWEST;
    member_found_instance(member, roster);
    if (member->spec->group != 0 || revival->shard != 0)
        return true;
    if (member_keyspace(member) != NULL)
        take_slots(member_keyspace(member), 0, refounding);
    return kv_groups_put_directory(member->service, member->service_self, &refounding->directory);
}

static int add_all(struct checkpoint_writer *writer, struct buffer *bytes)
{
    int error = OK;
    for (size_t at = 0; error == OK && at < bytes->size; at += PIECE_BYTES)
        error = checkpoint_add(
            writer, span_of(bytes->data + at, bytes->size - at < PIECE_BYTES ? bytes->size - at : PIECE_BYTES));
    buffer_clear(bytes);
    return error;
}

bool revival_next_piece(struct revival *revival, struct buffer *out, size_t bytes)
{
    struct member *member = revival->member;
    parts_on_member(member, MEMBER_LOADING);
    return member->service->checkpoint_next(member->service_self, out, bytes);
}

int revival_write(struct revival *revival, struct disk *disk, uint32_t node)
{
    struct member *member = revival->member;
    struct buffer bytes = {.heap = member->node->heap};
    struct checkpoint_writer *writer;
    if (!member_tables_write(member, &bytes))
        return ERROR_NO_MEMORY;
    const struct checkpoint_head head = {.group = revival->shard != 0 ? revival->shard : member->spec->group,
                                         .node = node,
                                         .cluster = revival->base.origin.tag,
                                         .index = member->state_index,
                                         .keep_from = 1,
                                         .table_size = bytes.size,
                                         .sealed = true};
    int result = checkpoint_begin(&writer, bytes.heap, disk, &head);
    if (result != OK)
        return result;
    member->service->checkpoint_begin(member->service_self);
    for (bool more = true; more && result == OK; result = add_all(writer, &bytes))
        more = revival_next_piece(revival, &bytes, PIECE_BYTES);
    member->service->checkpoint_end(member->service_self);
    if (result == OK)
        result = checkpoint_finish(writer, &head);
    while (result == 0)
        result = checkpoint_step(writer);
    checkpoint_writer_free(writer);
    buffer_free(&bytes);
    return result < 0 ? result : OK;
}

/* A directory with an identity and no log would have lost it. */
static int write_log(const struct node_options *options, struct heap *heap)
{
    struct wal_options wal_options = node_wal_options(options);
    struct wal *wal;
    enum wal_condition condition;
    char why[REASON_SIZE];
    wal_options.incarnation = 1;
    int error = wal_open(&wal, heap, options->disk, &wal_options, &condition, NULL, NULL, why, sizeof why);
    if (error == OK)
        wal_close(wal);
    return error;
}

int disk_submit_at_once(struct disk *disk, const struct disk_request *request)
{
    int error = disk->now(disk, request);
    return error < 0 ? error : DISK_DONE;
}

int refounding_write(const struct refounding *refounding, struct heap *heap, struct disk *disk, uint32_t id)
{
    uint64_t segment_bytes = refounding->segment_bytes != 0 ? refounding->segment_bytes : SEGMENT_BYTES;
    const struct node_options options = {.id = id,
                                         .cluster = refounding->tag,
                                         .disk = disk,
                                         .groups_max = DIRECTORY_GROUPS_MAX,
                                         .wal_segment_bytes = segment_bytes,
                                         .wal_writes_inflight_max = 1};
    struct identity identity = {.cluster = refounding->cluster,
                                .tag = refounding->tag,
                                .node = id,
                                .initialised = true,
                                .standing = STANDING_MEMBER,
                                .level = LEVEL_NEWEST,
                                .birth_level = refounding->birth_level};
    snprintf(identity.protocol, sizeof identity.protocol, "%s", refounding->protocol->name);
    int error = write_log(&options, heap);
    if (error == OK)
        error = node_groups_found(disk, heap, refounding->tag, id, &refounding->directory);
    return error == OK ? identity_write(disk, heap, &identity) : error;
}
