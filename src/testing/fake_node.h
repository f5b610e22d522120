/* A test's node: implements what the front calls of node/node.h, in one process and without protocol, over a small
 * table of strings. A test decides when requests are answered, whether there is room, and what cannot be done. Included
 * by tests and fuzz targets only; it defines the functions, so exactly one file of a program includes it. */
#ifndef LOCKSTEP_TESTING_FAKE_NODE_H
#define LOCKSTEP_TESTING_FAKE_NODE_H

#include "base/heap_system.h"
#include "base/panic.h"
#include "front/resp/core/front_check.h"
#include "node/capabilities.h"
#include "node/node_admission.h"
#include "node/node_leadership.h"
#include "node/node_links.h"
#include "node/node_loading.h"
#include "node/node_cache.h"
#include "node/node_maxmemory.h"
#include "node/node_copy.h"
#include "node/node_notices.h"
#include "node/node_clocks.h"
#include "node/node_scrub.h"
#include "node/node_referrals.h"
#include "node/node_suspended.h"
#include "node/node_tie.h"
#include "node/node_topics.h"
#include "testing/fake_cluster.h"

/* ---- what the front calls ---- */

bool node_request_room(const struct node *node, uint32_t group, bool read)
{
    (void)group;
    return node->lanes[read].count < node->room[read];
}

bool node_admits_update(const struct node *node, uint32_t group)
{
    (void)group;
    return !node->admits_nothing;
}

struct buffer *node_request_begin(struct node *node, uint32_t group, bool read)
{
    node->last_group = group;
    struct fake_lane *lane = &node->lanes[read];
    invariant(!lane->building, "one command at a time");
    lane->building = true;
    lane->command_at = lane->bytes.size;
    return &lane->bytes;
}

void node_request_commit(struct node *node, uint32_t group, bool read, uint64_t cookie)
{
    (void)group;
    struct fake_lane *lane = &node->lanes[read];
    invariant(lane->building && cookie != 0 && lane->count < node->room[read], "a request is committed into room");
    lane->building = false;
    lane->requests[lane->count++] = (struct fake_request){
        .cookie = cookie, .offset = lane->command_at, .size = lane->bytes.size - lane->command_at};
}

void node_request_abandon(struct node *node, uint32_t group, bool read)
{
    (void)group;
    node->lanes[read].building = false;
    node->lanes[read].bytes.size = node->lanes[read].command_at;
}

bool node_answered_command(struct node *node, struct command *out)
{
    return command_open(node->answering, out);
}

void node_request_count(struct node *node, uint32_t group, uint64_t index, uint64_t cookie)
{
    (void)group;
    node->counts_asked++;
    if (node->count_requests == 1024) {
        struct answer answer = {.kind = ANSWER_REFUSED, .bytes = span_string("BUSY")};
        node->door.answer(node->door.context, cookie, &answer);
        return;
    }
    node->counts[node->count_requests++] = (struct fake_count){.cookie = cookie, .index = index};
}

bool node_read_local(struct node *node, uint32_t group, struct span bytes, struct buffer *reply)
{
    (void)group;
    struct command command;
    if (node->no_local_reads || !command_open(bytes, &command))
        return false;
    node->executed_local++;
    fake_execute(node, &command, reply);
    return true;
}

bool node_copy_directory_version(const struct node *node, uint64_t index, uint64_t *version)
{
    (void)node, (void)index, (void)version;
    return false;
}

bool node_copy_index(const struct node *node, uint32_t group, uint64_t *index)
{
    (void)group;
    *index = node->index;
    return !node->no_local_reads;
}

void node_copy_foresee(const struct node *node, uint32_t group, struct span commands)
{
    (void)node, (void)group, (void)commands;
}

bool node_users_version(const struct node *node, uint64_t *out)
{
    *out = 0;
    return !node->no_local_reads;
}

int64_t node_clock_error_ns(const struct node *node, uint32_t id)
{
    (void)node;
    (void)id;
    return 0;
}

struct clock_report node_clock_report(const struct node *node)
{
    (void)node;
    return (struct clock_report){.compared = 1};
}

struct clock_reading node_clock_reading(const struct node *node, uint32_t id)
{
    (void)node;
    (void)id;
    return (struct clock_reading){0};
}

bool node_clock_is_false(const struct clock_report *report, const struct clock_reading *reading)
{
    (void)report;
    (void)reading;
    return false;
}

bool node_waits(const struct node *node, char *out, size_t size)
{
    (void)node;
    (void)out;
    (void)size;
    return false;
}

bool node_answer_append(struct node *node, struct buffer *out, struct span bytes)
{
    (void)node;
    return buffer_append(out, bytes.data, bytes.size);
}

uint64_t node_reserve_bytes(const struct node *node)
{
    (void)node;
    return NODE_RESERVE_UNLIMITED;
}

uint64_t node_request_bytes_max(const struct node *node)
{
    (void)node;
    return UINT64_MAX;
}

enum node_memory node_memory(struct node *node, uint64_t bytes_max)
{
    (void)node;
    return bytes_max != 0 && bytes_max < 12345 ? MEMORY_FULL : MEMORY_ROOM;
}

const struct node_capabilities *node_can(const struct node *node)
{
    return node_capabilities_for(&node->spec);
}

bool node_group_status(const struct node *node, uint32_t group, struct node_group_status *out)
{
    if (group != 0)
        return false;
    *out = (struct node_group_status){
        .spec = &node->spec,
        .member = {.role = node->leaderless ? "candidate"
                           : node->follower ? "follower"
                                            : "leader",
                   .term = 7,
                   .orderer = node->leaderless ? 0
                              : node->follower ? 2
                                               : 1,
                   .commit_index = node->index,
                   .applied_index = node->index,
                   .last_index = node->index,
                   .voter = true},
        .items = 5,
        .bytes_used = 12345,
        .saving = node->saving,
        .level = node->level,
    };
    return true;
}

void node_checkpoint_ask(struct node *node, uint32_t group)
{
    (void)group;
    node->saving.asked = true;
}

bool node_service_figures(const struct node *node, uint32_t group, struct service_figures *out)
{
    *out = node->figures;
    return group == 0 && !node->no_figures;
}

bool node_member_progress(const struct node *node, uint32_t group, uint32_t place, struct member_progress *out)
{
    if (group != 0 || place >= 2 || node->follower)
        return false;
    *out = (struct member_progress){.node = place + 2, .stored_index = node->index};
    return true;
}

bool node_peer_is_dormant(const struct node *node, uint32_t id)
{
    (void)node, (void)id;
    return false;
}

bool node_peer_status(const struct node *node, uint32_t place, struct node_peer_status *out)
{
    static const struct node_contact contact;
    (void)node;
    if (place >= 2)
        return false;
    *out = (struct node_peer_status){.node = place + 2,
                                     .connected = place == 0,
                                     .contact = &contact,
                                     .client_address = span_string(place == 0 ? "127.0.0.1:7002" : "127.0.0.1:7003")};
    return true;
}

const struct node_counters *node_counters(const struct node *node)
{
    return &node->counters;
}

uint32_t node_id(const struct node *node)
{
    (void)node;
    return 1;
}

uint64_t node_incarnation(const struct node *node)
{
    (void)node;
    return 3;
}

/* Its service does not speak: ties are tested with whole nodes. */
uint32_t node_birth_level(const struct node *node)
{
    (void)node;
    return LEVEL_NEWEST;
}

uint32_t node_level_heard(const struct node *node)
{
    (void)node;
    return 0;
}

struct node_levels node_levels(const struct node *node)
{
    return (struct node_levels){.agreed = node->level, .spoken = LEVEL_NEWEST};
}

const struct node_suspended *node_suspended_at(const struct node *node, uint32_t place)
{
    (void)node;
    (void)place;
    return NULL;
}

bool node_is_loading(const struct node *node)
{
    (void)node;
    return false;
}

void node_scrub_ask(struct node *node, uint64_t rate_bytes)
{
    (void)node;
    (void)rate_bytes;
}

void node_level_ask(struct node *node)
{
    node->level = LEVEL_NEWEST;
}

void node_greeting_of(const struct node *node, struct greeting *out)
{
    *out = (struct greeting){.node = node_id(node), .incarnation = node_incarnation(node)};
}

bool node_notices_behind(struct node *node, uint32_t group, uint64_t index)
{
    struct node_group_status status;
    return !node_group_status(node, group, &status) || status.state_index <= index;
}

uint32_t node_noticing_group(const struct node *node)
{
    (void)node;
    return 0;
}

struct kv *node_topics(const struct node *node)
{
    (void)node;
    return NULL;
}

const char *node_publish(struct node *node, const struct topic *topic, struct span channel, struct span message,
                         uint64_t cookie)
{
    (void)node, (void)topic, (void)channel, (void)message, (void)cookie;
    return "ERR there are no topics here";
}

bool node_view_now(const struct node *node, uint32_t group, struct view_now *out)
{
    *out = (struct view_now){.number = 1, .orderer = 1, .works = true, .members = {1, 2, 3}, .member_count = 3};
    return node_hosts(node, group);
}

/* The fake node remembers no client's machine. */
void node_refer(struct node *node, struct span host, enum referral_kind kind)
{
    (void)node, (void)host, (void)kind;
}

bool node_has_referred(const struct node *node)
{
    (void)node;
    return false;
}

bool node_was_referred(const struct node *node, struct span host, enum referral_kind kind)
{
    (void)node, (void)host, (void)kind;
    return false;
}

bool node_was_referred_to_replicas(const struct node *node, struct span host, int64_t since_ns)
{
    (void)node, (void)host, (void)since_ns;
    return false;
}

bool node_request_may_follow(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return true;
}

uint64_t node_command_bytes_max(const struct node *node)
{
    struct node_group_status status;
    return node_group_status(node, 0, &status) ? status.spec->tuning.command_bytes_max : 0;
}

bool node_leadership(const struct node *node, uint32_t group, struct node_leadership *out)
{
    (void)node;
    (void)group;
    (void)out;
    return false;
}

struct node_maxmemory node_maxmemory(const struct node *node)
{
    (void)node;
    return (struct node_maxmemory){0};
}

struct node_cache_figures node_cache_figures(const struct node *)
{
    return (struct node_cache_figures){0};
}

struct node_shares node_shares(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return (struct node_shares){0};
}

int64_t node_travel_ns(const struct node *node)
{
    (void)node;
    return 0;
}

int64_t node_request_timeout_ns(const struct node *node)
{
    (void)node;
    return INT64_C(5000000000);
}

uint64_t node_cluster_number(const struct node *node)
{
    (void)node;
    return 0;
}

void node_connector_answer(struct node *node, const struct connector_call *call, struct span value)
{
    (void)node, (void)call, (void)value;
}

const char *node_calls_hindered(const struct node *node, uint32_t one, uint32_t other)
{
    (void)node, (void)one, (void)other;
    return NULL;
}

bool node_speaks(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return false;
}

bool node_request_tied(struct node *node, uint32_t group, uint64_t connection, struct span command, uint64_t cookie)
{
    (void)connection, (void)command, (void)cookie;
    return node_speaks(node, group);
}

bool node_request_listening(struct node *node, uint32_t group, uint64_t connection, struct span command,
                            uint64_t cookie)
{
    return node_request_tied(node, group, connection, command, cookie);
}

void node_tie_limit(struct node *node, uint32_t group, uint64_t connection, int64_t patience_ns)
{
    (void)node, (void)group, (void)connection, (void)patience_ns;
}

void node_untie(struct node *node, uint64_t connection)
{
    (void)node, (void)connection;
}

void node_set_door(struct node *node, const struct node_door *door)
{
    node->door = *door;
}

const char *reject_text(enum reject reason)
{
    (void)reason;
    return "reason";
}

/* ---- a world of one front, for tests ---- */

struct fake_world {
    struct heap *heap;
    struct node *node;
    struct front *front;
    int64_t now_ns;
};

/* One heap serves all worlds of a test, one after the other: making one costs more than most tests. */
static inline struct fake_world fake_world_create(const struct front_options *options)
{
    static struct heap *heap;
    if (heap == NULL || heap_used(heap) != 0) /* what a failed test has left is not held against the next */
        heap = heap_create_system((size_t)1 << 32);
    struct fake_world world = {.heap = heap, .now_ns = 1000000000};
    invariant(world.heap != NULL, "the test has memory");
    world.node = fake_node_create(world.heap);
    struct front_options chosen;
    if (options != NULL)
        chosen = *options;
    else
        front_options_default(&chosen);
    chosen.now_ns = world.now_ns;
    chosen.wall_ns = INT64_C(1700000000123456000);
    world.front = front_create(world.heap, world.node, &chosen);
    invariant(world.front != NULL, "the front has room");
    return world;
}

/* Returns the bytes of heap that nobody gave back. */
static inline size_t fake_world_destroy(struct fake_world *world)
{
    front_destroy(world->front);
    fake_node_destroy(world->node);
    return heap_used(world->heap);
}

/* Turns until nobody hands anything in any more. */
static inline void fake_world_turn(struct fake_world *world)
{
    for (int i = 0; i < 1000; i++) {
        fake_turn(world->node);
        bool handed_in = front_turn(world->front, world->now_ns, INT64_C(1700000000123456000));
        const char *broken = front_check(world->front);
        if (broken != NULL)
            panic_at(__FILE__, __LINE__, broken);
        if (!handed_in)
            break;
    }
}

#endif
