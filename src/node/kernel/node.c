/* Making a node, and looking into it. The other files of this folder do the work: node_internal.h is their map. */
#include "node/node.h"

#include <stdio.h>
#include <string.h>

#include "base/panic.h"
#include "base/time.h"
#include "node/kernel/node_ahead.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_start.h"
#include "node/node_rules.h"

enum {
    SEGMENT_BYTES = 8 << 20, /* three of them are in memory */
    SEGMENTS_AHEAD = 2,
    RESERVE_BYTES = 1 << 20,
};

/* Protocols differ in what a member needs; this much more than the first group's is reserved for each that may come. */

void node_options_default(struct node_options *out)
{
    *out = (struct node_options){
        .cluster_name = "lockstep",
        .wal_segment_bytes = SEGMENT_BYTES,
        .wal_writes_inflight_max = 2,
        .doubt_ns = 30 * NS_PER_S, /* machines that lost power together do not boot together */
        .request_timeout_ns = 2 * NS_PER_S,
        .window = 16384,
        .peer_output_bytes_max = UINT64_C(256) << 20,
        .working_bytes = HEAP_GIB(8),
        .group_spare_bytes = (size_t)1 << 30,
    };
}

struct wal_options node_wal_options(const struct node_options *options)
{
    struct wal_options wal = {.node = options->id,
                              .cluster = options->cluster,
                              .segment_bytes = options->wal_segment_bytes,
                              .segments_ahead = SEGMENTS_AHEAD,
                              .bytes_max = options->log_bytes,
                              .writes_inflight_max = options->wal_writes_inflight_max,
                              .groups_max = options->group_count + 2 * options->groups_max};
    wal.reserve_bytes = wal.segment_bytes / 4 < RESERVE_BYTES ? wal.segment_bytes / 4 : RESERVE_BYTES;
    for (uint32_t i = 0; i < options->group_count; i++)
        if (rule_is_off(&options->groups[i], ABLATION_ACK_BEFORE_SYNC))
            wal.report_before_sync = true;
    return wal;
}

size_t node_heap_size(const struct node_options *options)
{
    struct wal_options wal = node_wal_options(options);
    size_t size = options->working_bytes + wal_heap_size(&wal) + node_ahead_heap_size(options);
    for (uint32_t i = 0; i < options->group_count; i++)
        size += member_heap_size(options, &options->groups[i], i == 0);
    if (options->groups_max > 0)
        size += options->groups_max *
                (member_heap_size(options, &options->groups[0], false) + options->group_spare_bytes);
    return size;
}

void node_fail(struct node *node, const char *format, const char *what, int error)
{
    if (node->failed) return;
    node->failed = true;
    snprintf(node->failure, sizeof(node->failure), format, what, error_text(error));
}

void member_fail_to_read(const struct member *member, int error)
{
    struct node *node = member->node;
    const char *format = "a record of group %s could not be read back from the log (%s). Start the node again: it "
                         "then checks whether a file log-* is damaged or missing";
    if (error == ERROR_BUSY)
        format = "there is no file descriptor to read a record of group %s back from the log; raise `ulimit -n`";
    if ((error == ERROR_CORRUPT || error == ERROR_IO) && !node->failed && !node_is_alone(node)) {
        format = "a record that group %s has yet to execute could not be read back from the log (%s). It must start "
                 "again to get it from the other nodes. A server does that by itself";
        node->begins_anew = true;
    }
    node_fail(node, format, member->spec->name, error);
}

const char *node_failure(const struct node *node) { return node->failed ? node->failure : NULL; }

bool node_begins_anew(const struct node *node)
{
    return node->failed && node->begins_anew;
}

/* ---- making ---- */

static void make_peers(struct node *node)
{
    const struct node_options *options = node->options;
    uint32_t given = options->peer_count + options->client_count;
    /* Who has lost its seat is a stranger for a while, beside who has taken it. */
    uint32_t count = given + DIRECTORY_CLIENTS_MAX + ROSTER_NODES_MAX + ROSTER_SEATS_MAX + STRANGERS_MAX;
    node->peer_count = given;
    node->peer_capacity = count;
    node->peers = heap_alloc(node->heap, count * sizeof(struct peer)); /* node_peer_add clears the further slots */
    invariant(node->peers != NULL, "node_heap_size covers all peers");
    for (uint32_t i = 0; i < given; i++) {
        struct peer *peer = &node->peers[i];
        *peer = (struct peer){.keyed = i >= options->peer_count};
        peer->kind = peer->keyed ? PEER_KIND_GATEWAY : PEER_KIND_NODE;
        buffer_init(&peer->out, node->heap);
        peer->id = i < options->peer_count ? options->peers[i] : options->clients[i - options->peer_count];
        node->peer_places[(uint8_t)peer->id] = (uint16_t)i;
    }
}

static void make_members(struct node *node)
{
    const struct node_options *options = node->options;
    node->given = heap_alloc(node->heap, options->group_count * sizeof(struct member));
    invariant(node->given != NULL, "node_heap_size covers all members");
    node->member_count = options->group_count;
    for (uint32_t i = 0; i < options->group_count; i++) {
        node->members[i] = &node->given[i];
        invariant(member_make(node, node->members[i], &options->groups[i], options->seed), "node_heap_size covers all members");
        node_awake_add(node->members[i]);
    }
}

static void free_regions(struct node *node)
{
    for (uint32_t i = 0; i < node->member_count; i++)
        member_free_regions(node->members[i]);
}

static int check_options(const struct node_options *options, char *why, size_t why_size)
{
    if (options->group_count + options->groups_max > NODE_MEMBERS_MAX || options->groups_max > DIRECTORY_GROUPS_MAX) {
        snprintf(why, why_size, "a node hosts at most %u groups of its options and %u of the directory",
                 (unsigned)(NODE_MEMBERS_MAX - DIRECTORY_GROUPS_MAX), (unsigned)DIRECTORY_GROUPS_MAX);
        return ERROR_INVALID;
    }
    for (uint32_t i = 0; i < options->group_count; i++) {
        int error = spec_check(&options->groups[i], why, why_size);
        if (error < 0) return error;
        bool off = options->groups[i].ablations != 0 || options->groups[i].rules_off != NULL;
        if (off && !options->allow_ablations) {
            snprintf(why, why_size, "rules can be switched off in the laboratory only");
            return ERROR_INVALID;
        }
    }
    return 0;
}

int node_create(struct node **out, struct heap *heap, const struct node_options *options, char *why, size_t why_size)
{
    *out = NULL;
    int error = check_options(options, why, why_size);
    if (error < 0) return error;
    struct node *node = heap_alloc_zero(heap, sizeof(struct node));
    if (node == NULL) return ERROR_NO_MEMORY;
    node->options = options;
    node->heap = heap;
    node->disk = options->disk;
    node->now_ns = options->now_ns;
    node->wall_ns = options->wall_ns;
    if (options->observer != NULL) node->observer = *options->observer;
    buffer_init(&node->message, heap);
    directory_init(&node->directory, heap);
    make_peers(node);
    invariant(node_parts_make(node), "node_heap_size covers the state of all parts");
    make_members(node);
    struct opening opening = {.node = node, .why = why, .why_size = why_size};
    FOR_PARTS_WITH(open, if (error == 0) error = part->open(&opening));
    if (error < 0) {
        inventory_close(&node->inventory_file);
        if (node->wal != NULL) wal_close(node->wal);
        free_regions(node);
        return error;
    }
    *out = node;
    return 0;
}

void node_set_door(struct node *node, const struct node_door *door)
{
    invariant(door->number < NODE_DOORS_MAX, "a node has at most 32 fronts");
    node->doors[door->number] = *door;
    node->notices_wanted = 0;
    for (uint32_t number = 0; number < NODE_DOORS_MAX; number++)
        node->notices_wanted |= node->doors[number].notices_wanted;
    for (uint32_t i = 0; i < node->member_count; i++)
        node->members[i]->notices_wanted = node->notices_wanted | node->members[i]->guests.wants;
}

void node_set_observer(struct node *node, const struct node_observer *observer) { node->observer = *observer; }

struct node_observer node_observer_of(const struct node *node)
{
    return node->observer;
}

bool node_set_tamper(struct node *node, const struct node_tamper *tamper)
{
    if (!node->options->allow_ablations) return false;
    node->tamper = *tamper;
    return true;
}

void node_destroy(struct node *node)
{
    node_ahead_free(node);
    for (uint32_t i = 0; i < node->member_count; i++) member_close_files(node->members[i]);
    parts_on_node(node, NODE_CLOSING);
    inventory_close(&node->inventory_file);
    wal_close(node->wal);
    free_regions(node);
}

/* ---- looking in ---- */

bool node_group_status(const struct node *node, uint32_t group, struct node_group_status *out)
{
    const struct member *member = node_member_of(node, group);
    if (member == NULL) return false;
    const struct lane *updates = &member->lanes[0], *reads = &member->lanes[1];
    *out = (struct node_group_status){
        .spec = member->spec,
        .state_index = member_executed_index(member),
        .state_time_ns = member->state_time_ns,
        .bytes_used = member->service->bytes_used(member->service_self),
        .items = member->service->item_count(member->service_self),
        .checkpoint_index = member->checkpoint_index,
        .saving = member->saving,
        .checkpointing = member->checkpointing.writer != NULL,
        .adopting = member->adopting.phase != ADOPT_NONE,
        .rests = member->rest.state == REST_RESTS,
        .pending_updates = updates->next_number - updates->first_incomplete,
        .pending_reads = reads->next_number - reads->first_incomplete,
        .stored_position = wal_stored_position(node->wal, group),
        .first_position = wal_first_position(node->wal, group),
    };
    out->level = member_level(member);
    member_status(member, &out->member);
    if (!node->arriving)
        return true;
    out->level = LEVEL_SERVED_MIN; /* the others will tell, and fronts remember the highest that they have seen */
    out->member.role = "waiting";
    out->member.voter = false;
    return true;
}

bool node_service_figures(const struct node *node, uint32_t group, struct service_figures *out)
{
    const struct member *member = node_member_of(node, group);
    if (member == NULL || member->service->figures == NULL)
        return false;
    member->service->figures(member->service_self, out);
    return true;
}

bool node_member_progress(const struct node *node, uint32_t group, uint32_t place, struct member_progress *out)
{
    const struct member *member = node_member_of(node, group);
    if (member == NULL || !member_has_core(member) || member->protocol->progress == NULL ||
        !member->protocol->progress(member->runner.core, place, out))
        return false;
    out->stored_index += out->stored_index > 0 ? member->spec->before : 0;
    return true;
}

const struct node_counters *node_counters(const struct node *node) { return &node->counters; }
uint64_t node_log_room(const struct node *node)
{
    return wal_room(node->wal);
}
const struct wal_counters *node_wal_counters(const struct node *node) { return wal_counters(node->wal); }
const struct node_capabilities *node_can(const struct node *node)
{
    return node_capabilities_for(&node->options->groups[0]);
}

uint32_t node_id(const struct node *node) { return node->options->id; }
uint64_t node_incarnation(const struct node *node) { return node->incarnation; }
void *node_member(const struct node *node, uint32_t group)
{
    return node_member_of(node, group)->runner.core;
}
const struct group_spec *node_spec(const struct node *node, uint32_t group)
{
    return node_member_of(node, group)->spec;
}
bool node_is_ahead(const struct node *node, uint32_t group)
{
    return node_member_of(node, group)->ahead != NULL;
}

void *node_service(const struct node *node, uint32_t group) { return node_member_of(node, group)->service_self; }
uint64_t node_next_position(const struct node *node, uint32_t group) { return wal_next_position(node->wal, group); }

const struct directory *node_directory(const struct node *node)
{
    return &node->directory;
}

bool node_hosts(const struct node *node, uint32_t group)
{
    return node_member_of(node, group) != NULL;
}

bool node_group_number(const struct node *node, uint32_t place, uint32_t *group)
{
    if (place >= node->member_count)
        return false;
    *group = node->members[place]->spec->group;
    return true;
}
