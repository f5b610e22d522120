/* A test's node: implements what the front calls of node/node.h, in one process and without protocol, over a small
 * table of strings. A test decides when requests are answered, whether there is room, and what cannot be done. Included
 * by tests and fuzz targets only; it defines the functions, so exactly one file of a program includes it. */
#ifndef LOCKSTEP_TESTING_FAKE_NODE_H
#define LOCKSTEP_TESTING_FAKE_NODE_H

#include <stdlib.h>

#include <stdio.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "base/number.h"
#include "base/panic.h"
#include "contract/reply.h"
#include "front/front.h"
#include "node/node_shards.h"
#include "node/backup/node_backup.h"
#include "node/node_balance.h"
#include "node/node_referrals.h"
#include "node/node_tie.h"
#include "node/node_topics.h"
#include "node/shard/shard_leaders.h"
#include "service/commands.h"

enum { FAKE_KEYS_MAX = 64, FAKE_REQUESTS_MAX = 4096 };

struct fake_entry {
    char key[64];
    size_t key_size;
    uint8_t *value; /* from malloc: NULL is no entry */
    size_t value_size;
    uint64_t version;
};

struct fake_request {
    uint64_t cookie;
    size_t offset, size; /* of its command in the lane's bytes */
};

struct fake_lane {
    struct buffer bytes;
    size_t command_at;
    struct fake_request *requests; /* those not answered yet, in order */
    uint32_t count;
    bool building;
};

struct fake_count {
    uint64_t cookie, index;
};

struct node {
    struct heap *heap;
    struct node_door door;
    struct group_spec spec;
    struct protocol protocol;
    struct service service;
    struct node_counters counters;
    struct fake_lane lanes[2]; /* updates, reads */
    struct fake_entry entries[FAKE_KEYS_MAX];
    struct fake_count counts[1024];
    uint32_t count_requests;
    uint64_t index;
    uint32_t level, agreed_level; /* as this node has it, and as the group does */
    uint16_t last_flags;          /* of the last SET or INCR */
    uint32_t stored_by; /* what counts are answered with */
    uint64_t executed_updates, executed_reads, executed_local, counts_asked;
    uint32_t room[2];   /* requests that may be unanswered */
    bool hold[2];       /* answer nothing of that lane */
    bool hold_counts;
    bool updating; /* what is executed came through the log */
    bool no_local_reads, leaderless, follower;
    struct directory directory;
    uint32_t leaves, let_go; /* bits of groups */
    struct member_plan plan; /* the last that was asked for */
    struct seat admitted;
    uint32_t hosted;    /* bits of groups beside 0 that have a member here */
    uint32_t last_group; /* of the last request that was begun */
    const char *refuse; /* answer updates with this text */
    int64_t now_ns, taken_ns; /* told with answers */
    struct service_figures figures;
    bool no_figures;
    struct node_saving saving;
    struct span answering; /* the command that is being answered */
    enum answer_kind refuse_kind;
    bool refuses_reads; /* `refuse` is the answer to reads too */
};

static inline struct node *fake_node_create(struct heap *heap)
{
    struct node *node = calloc(1, sizeof *node);
    invariant(node != NULL, "the test has memory");
    node->heap = heap;
    node->protocol.name = "raft";
    node->service.name = "kv";
    node->spec = (struct group_spec){.name = "main", .self = 1, .member_count = 3, .protocol = &node->protocol,
                                     .service = &node->service};
    spec_defaults(&node->spec.tuning);
    directory_init(&node->directory, heap);
    node->stored_by = 3;
    node->level = node->agreed_level = LEVEL_NEWEST;
    node->figures.databases[0].keys = 5;
    node->room[0] = node->room[1] = FAKE_REQUESTS_MAX;
    for (int lane = 0; lane < 2; lane++) {
        buffer_init(&node->lanes[lane].bytes, heap);
        node->lanes[lane].requests = calloc(FAKE_REQUESTS_MAX, sizeof(struct fake_request));
    }
    return node;
}

static inline void fake_node_destroy(struct node *node)
{
    for (int i = 0; i < FAKE_KEYS_MAX; i++)
        free(node->entries[i].value);
    for (int lane = 0; lane < 2; lane++) {
        buffer_free(&node->lanes[lane].bytes);
        free(node->lanes[lane].requests);
    }
    directory_free(&node->directory);
    free(node);
}

/* ---- its service ---- */

static inline struct fake_entry *fake_find(struct node *node, struct span key, bool make)
{
    struct fake_entry *unused = NULL;
    for (int i = 0; i < FAKE_KEYS_MAX; i++) {
        struct fake_entry *entry = &node->entries[i];
        if (entry->value != NULL && span_equal(span_of(entry->key, entry->key_size), key))
            return entry;
        if (entry->value == NULL && unused == NULL)
            unused = entry;
    }
    if (!make || unused == NULL || key.size > sizeof unused->key)
        return NULL;
    if (key.size > 0)
        memcpy(unused->key, key.data, key.size);
    unused->key_size = key.size;
    return unused;
}

static inline void fake_set(struct node *node, struct span key, struct span value)
{
    struct fake_entry *entry = fake_find(node, key, true);
    if (entry == NULL)
        return;
    free(entry->value);
    entry->value = malloc(value.size + 1);
    invariant(entry->value != NULL, "the test has memory");
    if (value.size > 0)
        memcpy(entry->value, value.data, value.size);
    entry->value_size = value.size;
    entry->version = node->index;
}

static inline void fake_execute(struct node *node, const struct command *command, struct buffer *reply);

static inline void fake_exec(struct node *node, const struct command *command, struct buffer *reply)
{
    struct span rest = command->arguments, watched = {0}, part;
    (void)argument_next(&rest, &watched);
    while (watched.size >= 12) {
        uint64_t version = load_u64(watched.data);
        uint32_t size = load_u32(watched.data + 8);
        const struct fake_entry *entry = fake_find(node, span_of(watched.data + 12, size), false);
        if ((entry == NULL ? 0 : entry->version) != version) {
            (void)reply_null(reply);
            return;
        }
        watched = span_of(watched.data + 12 + size, watched.size - 12 - size);
    }
    (void)reply_array(reply, command->argc - 1);
    while (argument_next(&rest, &part)) {
        struct command inner;
        invariant(command_open(part, &inner), "an argument of EXEC is a whole command");
        fake_execute(node, &inner, reply);
    }
}

/* A string stands for a list of one element. */
static inline void fake_pop(const struct node *node, struct fake_entry *entry, struct buffer *reply)
{
    if (entry == NULL) {
        (void)reply_null(reply);
    } else if (!node->updating) {
        (void)reply_error(reply, "ERR a command that writes was delivered as a read");
    } else {
        (void)reply_bulk(reply, span_of(entry->value, entry->value_size));
        free(entry->value);
        entry->value = NULL;
    }
}

static inline void fake_increment(struct node *node, struct span key, struct buffer *reply)
{
    const struct fake_entry *entry = fake_find(node, key, false);
    int64_t value = 0;
    if (entry != NULL && !number_parse_i64(span_of(entry->value, entry->value_size), &value)) {
        (void)reply_error(reply, "ERR value is not an integer or out of range");
        return;
    }
    char digits[NUMBER_INTEGER_SIZE_MAX];
    fake_set(node, key, span_of(digits, number_print_i64(digits, value + 1)));
    (void)reply_integer(reply, value + 1);
}

static inline void fake_execute(struct node *node, const struct command *command, struct buffer *reply)
{
    struct span rest = command->arguments, key = {0}, value = {0};
    (void)argument_next(&rest, &key);
    const struct fake_entry *entry = fake_find(node, key, false);
    switch ((enum command_op)command->op) {
    case OP_SET:
        node->last_flags = command->flags;
        (void)argument_next(&rest, &value);
        fake_set(node, key, value);
        (void)reply_simple(reply, "OK");
        return;
    case OP_GET:
        if (entry == NULL)
            (void)reply_null(reply);
        else
            (void)reply_bulk(reply, span_of(entry->value, entry->value_size));
        return;
    case OP_LPOP:
        fake_pop(node, fake_find(node, key, false), reply);
        return;
    case OP_INCR:
        node->last_flags = command->flags;
        fake_increment(node, key, reply);
        return;
    case OP_GROUP_DIRECTORY: {
        uint8_t bytes[DIRECTORY_BYTES_MAX];
        (void)reply_bulk(reply, span_of(bytes, directory_encode(&node->directory, bytes)));
        return;
    }
    case OP_SETTINGS:
        (void)(node->agreed_level >= LEVEL_TYPES ? reply_map(reply, 0) : reply_error(reply, "ERR unknown command"));
        return;
    case OP_KEYS: /* a set, to see it translated */
        (void)reply_set(reply, 1);
        (void)reply_double(reply, 1.5);
        return;
    case OP_WATCH:
        (void)reply_array(reply, command->argc);
        do {
            entry = fake_find(node, key, false);
            (void)reply_integer(reply, entry == NULL ? 0 : (int64_t)entry->version);
        } while (argument_next(&rest, &key));
        return;
    case OP_EXEC:
        fake_exec(node, command, reply);
        return;
    default:
        (void)reply_error(reply, "ERR the fake does not know it");
        return;
    }
}

/* ---- its turn ---- */

static inline void fake_answer_one(struct node *node, bool read, const struct fake_request *request)
{
    struct fake_lane *lane = &node->lanes[read];
    struct command command;
    invariant(command_open(span_of(lane->bytes.data + request->offset, request->size), &command),
              "the front hands in whole commands");
    struct buffer reply;
    buffer_init(&reply, node->heap);
    if (!read)
        node->index++;
    if (read)
        node->executed_reads++;
    else
        node->executed_updates++;
    struct answer answer = {
        .kind = ANSWER_VALUE, .index = node->index, .taken_ns = node->taken_ns, .now_ns = node->now_ns};
    if (node->refuse != NULL && (!read || node->refuses_reads)) {
        answer.kind = node->refuse_kind;
        answer.bytes = span_string(node->refuse);
    } else {
        node->updating = !read;
        fake_execute(node, &command, &reply);
        node->updating = false;
        answer.bytes = buffer_span(&reply);
    }
    node->answering = command.whole;
    node->door.answer(node->door.context, request->cookie, &answer);
    node->answering = (struct span){0};
    buffer_free(&reply);
}

/* Answers the first `count` requests of a lane. */
static inline void fake_answer(struct node *node, bool read, uint32_t count)
{
    struct fake_lane *lane = &node->lanes[read];
    if (count > lane->count)
        count = lane->count;
    for (uint32_t i = 0; i < count; i++)
        fake_answer_one(node, read, &lane->requests[i]);
    lane->count -= count;
    memmove(lane->requests, lane->requests + count, lane->count * sizeof *lane->requests);
    if (lane->count == 0)
        buffer_clear(&lane->bytes);
}

/* All unanswered reads become updates (node/node.h). */
static inline void fake_order_reads(struct node *node)
{
    struct fake_lane *from = &node->lanes[1], *to = &node->lanes[0];
    for (uint32_t i = 0; i < from->count; i++) {
        struct fake_request request = from->requests[i];
        invariant(to->count < FAKE_REQUESTS_MAX, "a test asks little");
        struct span command = span_of(from->bytes.data + request.offset, request.size);
        request.offset = to->bytes.size;
        invariant(buffer_append(&to->bytes, command.data, command.size), "the test has memory");
        to->requests[to->count++] = request;
        node->door.ordered(node->door.context, request.cookie);
    }
    from->count = 0;
    buffer_clear(&from->bytes);
}

static inline void fake_answer_counts(struct node *node)
{
    uint32_t count = node->count_requests;
    node->count_requests = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct answer answer = {.kind = ANSWER_COUNT, .count = node->stored_by};
        node->door.answer(node->door.context, node->counts[i].cookie, &answer);
    }
}

static inline void fake_turn(struct node *node)
{
    if (!node->hold[0])
        fake_answer(node, false, UINT32_MAX);
    if (!node->hold[1])
        fake_answer(node, true, UINT32_MAX);
    if (!node->hold_counts)
        fake_answer_counts(node);
}

/* ---- what the front calls ---- */

const struct directory *node_directory(const struct node *node)
{
    return &node->directory;
}

bool node_roster(const struct node *node, uint32_t group, struct roster *out)
{
    static const uint32_t all[] = {1, 2, 3};
    const struct directory_group *listed = directory_find_number(&node->directory, group);
    bool found = listed != NULL ? roster_found(out, listed->members, listed->member_count, listed->k)
                 : node->spec.members != NULL
                     ? group == 0 && roster_found(out, node->spec.members, node->spec.member_count, node->spec.k)
                     : group == 0 && roster_found(out, all, 3, 1);
    if (found && group < 32 && (node->leaves >> group & 1) != 0)
        roster_seat(out, 1)->flags = SEAT_LEAVES;
    return found;
}

uint32_t node_cluster_nodes(const struct node *node, uint32_t out[ROSTER_NODES_MAX])
{
    struct roster roster;
    if (!node_roster(node, 0, &roster))
        return 0;
    for (uint32_t i = 0; i < roster.seat_count; i++)
        out[i] = roster.seats[i].node;
    return roster.seat_count;
}

bool node_cluster_node(const struct node *node, uint32_t id, struct cluster_node *out)
{
    struct roster roster;
    if (!node_roster(node, 0, &roster) || roster_place(&roster, id) < 0)
        return false;
    *out = (struct cluster_node){roster.seats[roster_place(&roster, id)], .up = id <= 2, .ready = true};
    return true;
}

bool node_follows(const struct node *node, uint32_t id)
{
    (void)node;
    (void)id;
    return false;
}

bool node_leaves_group(const struct node *node, uint32_t group)
{
    struct roster roster;
    return node_roster(node, group, &roster) && roster_has(&roster, 1, SEAT_LEAVES);
}

uint64_t node_data_bytes(const struct node *node)
{
    (void)node;
    return 12345;
}

uint64_t node_group_changes(const struct node *node)
{
    return node->directory.version << 32 | node->hosted;
}

uint64_t node_roster_changes(const struct node *node)
{
    return node->leaves;
}

bool node_is_filled(const struct node *node, uint32_t group, uint32_t id)
{
    return node_hosts(node, group) && id == 1;
}

void node_let_go(struct node *node, uint32_t group)
{
    node->let_go |= 1U << group;
}

bool node_plan_check(const struct node *node, const struct member_plan *plan, char why[NODE_WHY_SIZE])
{
    (void)node;
    (void)plan;
    strcpy(why, "ERR the node refuses");
    return false;
}

bool node_plan(struct node *node, const struct member_plan *plan, uint64_t cookie, char why[NODE_WHY_SIZE])
{
    (void)cookie;
    node->plan = *plan;
    return node_plan_check(node, plan, why);
}

bool node_admit(struct node *node, const struct seat *seat, uint64_t cookie, char why[NODE_WHY_SIZE])
{
    (void)cookie;
    node->admitted = *seat;
    return node_plan_check(node, NULL, why);
}

bool node_dismiss(struct node *node, uint32_t id, uint64_t cookie, char why[NODE_WHY_SIZE])
{
    return node_admit(node, &(struct seat){.node = id}, cookie, why);
}

bool node_hosts(const struct node *node, uint32_t group)
{
    return group == 0 || (group < 32 && (node->hosted >> group & 1) != 0);
}

bool node_reach_group(struct node *node, uint32_t group)
{
    return node_hosts(node, group);
}

bool node_knows_orderer(const struct node *node, uint32_t group)
{
    return node_hosts(node, group) && !node->leaderless;
}

void node_follow_heir(struct node *node, uint32_t heir)
{
    (void)node, (void)heir;
}

bool node_shard_split(struct node *node, uint32_t parent, uint32_t first_slot, uint64_t cookie, char why[NODE_WHY_SIZE])
{
    (void)node, (void)parent, (void)first_slot, (void)cookie;
    snprintf(why, NODE_WHY_SIZE, "ERR the fake node has no shards");
    return false;
}

/* The fake node has no balancer. */
bool node_describe_cluster(const struct node *node, struct heap *heap, struct placement_cluster *out)
{
    (void)node, (void)heap;
    *out = (struct placement_cluster){0};
    return false;
}

bool node_figures_are_whole(const struct node *node)
{
    (void)node;
    return false;
}

const struct node_figures *node_figures_of(const struct node *node, uint32_t id)
{
    (void)node, (void)id;
    return NULL;
}

const struct group_figures *node_group_figures(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return NULL;
}

uint32_t node_group_leader(const struct node *node, uint32_t group)
{
    struct node_group_status status;
    return node_group_status(node, group, &status) ? status.member.orderer : 0;
}

int64_t node_shard_leader_changed_ns(const struct node *node)
{
    (void)node;
    return 0;
}

bool node_goal_at(const struct node *node, uint64_t place, struct goal_entry *out)
{
    (void)node, (void)place, (void)out;
    return false;
}

uint64_t node_balance_setting(const struct node *node, enum balance_setting setting)
{
    (void)node, (void)setting;
    return 0;
}

bool goals_command(struct buffer *out, struct span list)
{
    (void)out, (void)list;
    return false;
}

bool node_notices_flow(const struct node *node)
{
    (void)node;
    return true;
}

bool node_reaches_remotely(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return false;
}

bool node_group_number(const struct node *node, uint32_t place, uint32_t *group)
{
    (void)node;
    *group = place;
    return place == 0;
}

bool node_request_room(const struct node *node, uint32_t group, bool read)
{
    (void)group;
    return node->lanes[read].count < node->room[read];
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

struct node_levels node_levels(const struct node *node)
{
    return (struct node_levels){.agreed = node->level, .spoken = LEVEL_NEWEST};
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

/* ---- it has nothing for backups ---- */

int node_backup_offer(struct node *node, uint32_t group, struct backup_offer *out)
{
    (void)node, (void)group, (void)out;
    return ERROR_NOT_FOUND;
}

int node_backup_state(struct node *node, uint32_t group, uint64_t index, uint64_t offset, struct buffer *out)
{
    (void)node, (void)group, (void)index, (void)offset, (void)out;
    return ERROR_NOT_FOUND;
}

int node_backup_deliveries(struct node *node, uint32_t group, uint64_t after, uint64_t last, struct buffer *out)
{
    return node_backup_state(node, group, after, last, out);
}

bool node_marker_ask(struct node *node, uint64_t round, uint32_t hold_ms)
{
    (void)node, (void)round, (void)hold_ms;
    return false;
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
        if (!front_turn(world->front, world->now_ns, INT64_C(1700000000123456000)))
            break;
    }
}

#endif
