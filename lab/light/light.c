/* The light host (light.h).
 *
 * A SEND becomes one packet, decoded once, which all its receivers read. Receivers that follow each other in its list
 * and are reached at the same time share an entry of the schedule. An entry for timers only wakes its member, which
 * then sees what is due: so nothing is ever taken out of the schedule. */
#include "lab/light/light.h"

#include <stdalign.h>
#include <string.h>
#include <sys/mman.h>

#include "base/address_space.h"
#include "base/array.h"
#include "base/hash.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "contract/command.h"
#include "contract/runner.h"
#include "lib/stations/world_schedule.h"

static const size_t HEAP_RESERVE = HEAP_GIB(64);

enum { DUE_WAKE, DUE_PACKET, DUE_HELD }; /* the target is a node; a place in packet.to; a node that was paused */

struct packet {
    uint32_t holders; /* entries of the schedule */
    uint64_t to_incarnation;
    struct event_message message;
    alignas(8) uint8_t body[MESSAGE_STRUCT_SIZE_MAX];
    uint32_t to[]; /* runs of nodes, each ended by 0; then the encoded bytes */
};

struct member {
    struct runner runner; /* it has no core while the member is down */
    int64_t paused_until_ns;
    uint64_t incarnation;
    uint32_t stored_count, record_count, record_capacity;
    size_t *record_ends; /* in `log`, by position - 1 */
    struct buffer log;   /* records with their prefixes */
    uint64_t request_count;
    struct group_spec spec;
};

struct light {
    struct light_options options;
    struct heap *heap;
    uint8_t *regions; /* of the members' heaps. Not from `heap`, whose huge pages would make all of them resident */
    size_t region_size;
    struct member *members; /* by node - 1 */
    struct light_network *network;
    struct schedule schedule;
    int64_t now_ns;
    uint64_t *results; /* tags that the member which is being stepped waits for */
    uint32_t result_count, result_capacity;
    struct light_count *counts[PROTOCOL_SLOTS]; /* by type */
    const char *violation;
};

static void need_room(bool room)
{
    invariant(room, "the light host has room for its run");
}

static void *take(struct light *light, size_t size)
{
    void *block = heap_alloc_zero(light->heap, size);
    need_room(block != NULL);
    return block;
}

static struct member *member_of(const struct light *light, uint32_t node)
{
    invariant(node >= 1 && node <= light->options.member_count, "a node is a member");
    return &light->members[node - 1];
}

/* ---- effects ---- */

static void store(struct member *member, const struct effect_store *record)
{
    uint8_t prefix[RECORD_PREFIX_SIZE];
    record_prefix_write(prefix, (uint32_t)(record->head.size + record->tail.size), record->type, record->slot);
    struct buffer *log = &member->log;
    need_room(
        buffer_append(log, prefix, sizeof prefix) && buffer_append(log, record->head.data, record->head.size) &&
        buffer_append(log, record->tail.data, record->tail.size) &&
        array_append(log->heap, &member->record_ends, &member->record_count, &member->record_capacity, log->size));
}

static struct span records_of(const struct member *member, uint64_t first, uint64_t last)
{
    if (last == 0)
        return (struct span){0};
    invariant(first >= 1 && first <= last && last <= member->record_count, "records that are named were stored");
    size_t begin = first > 1 ? member->record_ends[first - 2] : 0;
    return span_of(member->log.data + begin, member->record_ends[last - 1] - begin);
}

static struct packet *pack(struct light *light, const struct member *member, const struct effect_send *send)
{
    struct span parts[] = {send->head, send->tail, records_of(member, send->records_first, send->records_last)};
    size_t size = parts[0].size + parts[1].size + parts[2].size, to_count = 2 * (size_t)send->to_count + 1;
    struct packet *packet = take(light, sizeof *packet + to_count * sizeof(uint32_t) + size);
    uint8_t *bytes = (uint8_t *)(packet->to + to_count);
    for (size_t i = 0, at = 0; i < 3; at += parts[i++].size)
        if (parts[i].size > 0)
            memcpy(bytes + at, parts[i].data, parts[i].size);
    const struct message_type *layout = protocol_message(light->options.protocol, send->slot, send->type);
    invariant(layout != NULL && message_decode(layout, span_of(bytes, size), packet->body), "what is sent decodes");
    packet->to_incarnation = send->to_incarnation;
    packet->message = (struct event_message){.from = {.node = member->spec.self},
                                             .incarnation = member->incarnation,
                                             .slot = send->slot,
                                             .type = send->type,
                                             .body = packet->body};
    struct light_count *count = &light->counts[send->slot][send->type];
    count->sends++;
    count->copies += send->to_count;
    count->bytes += send->to_count * size;
    return packet;
}

static void transmit(struct light *light, const struct member *member, const struct effect_send *send)
{
    struct packet *packet = pack(light, member, send);
    light_network_send(light->network, member->spec.self);
    int64_t run_ns = LIGHT_LOST;
    for (uint32_t i = 0, place = 0; i < send->to_count; i++) {
        int64_t delay_ns = light_network_delay_ns(light->network, send->to[i]);
        if (delay_ns == LIGHT_LOST)
            continue;
        if (delay_ns != run_ns) {
            place += packet->holders++ > 0;
            schedule_push(&light->schedule, light->now_ns + delay_ns, DUE_PACKET, place, packet);
            run_ns = delay_ns;
        }
        packet->to[place++] = send->to[i];
    }
    if (packet->holders == 0)
        heap_free(light->heap, packet);
}

/* One step of one member. */
struct stepping {
    struct light *light;
    struct member *member;
    const struct event *event;
};

static bool interpret(void *owner, const struct effect *effect)
{
    const struct stepping *stepping = owner;
    struct light *light = stepping->light;
    struct member *member = stepping->member;
    if (light->options.watch != NULL)
        light->options.watch(light->options.watch_arg, member->spec.self, stepping->event, effect);
    if (effect->kind == EFFECT_SEND)
        transmit(light, member, &effect->send);
    else if (effect->kind == EFFECT_ARM && effect->arm.at_ns != EFFECT_DISARM)
        schedule_push(&light->schedule, effect->arm.at_ns > light->now_ns ? effect->arm.at_ns : light->now_ns, DUE_WAKE,
                      member->spec.self, NULL);
    else if (effect->kind == EFFECT_STORE)
        store(member, &effect->store);
    else if (effect->kind == EFFECT_DELIVER && effect->deliver.result)
        need_room(array_append(light->heap, &light->results, &light->result_count, &light->result_capacity,
                               effect->deliver.tag));
    return true;
}

/* ---- steps ---- */

static void step(struct light *light, struct member *member, struct event *event)
{
    runner_stamp(event, light->now_ns, light->now_ns, 0, 0);
    runner_step(&member->runner, event, member->record_count + 1, 0);
    if (light->options.checks && light->violation == NULL)
        light->violation = light->options.protocol->check(member->runner.core);
    need_room(runner_dispatch(&member->runner, interpret, &(struct stepping){light, member, event}));
}

/* One input, and all that follows from it at this member. */
static void turn(struct light *light, struct member *member, struct event *input)
{
    step(light, member, input);
    do {
        if (member->stored_count < member->record_count) {
            member->stored_count = member->record_count;
            struct event_stored stored = {.position = member->stored_count, .room_bytes = UINT32_MAX};
            step(light, member, &(struct event){.kind = EVENT_STORED, .stored = stored});
        }
        for (uint32_t i = 0; i < light->result_count; i++)
            step(light, member, &(struct event){.kind = EVENT_RESULT, .result = {.tag = light->results[i]}});
        light->result_count = 0;
        member->runner.again = false;
        step(light, member, &(struct event){.kind = EVENT_TURN});
    } while (member->runner.again || light->result_count > 0 || member->stored_count < member->record_count);
}

static void restore(struct light *light, struct member *member, uint64_t position)
{
    struct span rest = records_of(member, position, position);
    struct record_view record;
    alignas(8) uint8_t body[MESSAGE_STRUCT_SIZE_MAX];
    invariant(record_next(&rest, &record) &&
                  message_decode(&light->options.protocol->records.types[record.type], record.body, body),
              "what was stored decodes");
    struct event_restore restored = {RESTORE_RECORD, record.slot,  record.type,
                                     position,       .body = body, .record_size = record.body.size};
    step(light, member, &(struct event){.kind = EVENT_RESTORE, .restore = restored});
}

void light_restart(struct light *light, uint32_t node)
{
    light_crash(light, node);
    struct member *member = member_of(light, node);
    struct heap *heap = heap_init(light->regions + (node - 1) * light->region_size, light->region_size);
    uint64_t seed = hash_mix(hash_mix(light->options.seed, node), ++member->incarnation);
    runner_create(&member->runner, &member->spec, heap, seed);
    for (uint64_t position = 1; position <= member->record_count; position++)
        restore(light, member, position);
    struct event_start start = {.kind = member->incarnation == 1 ? START_FIRST : START_RESTARTED,
                                .incarnation = member->incarnation,
                                .position = member->record_count};
    turn(light, member, &(struct event){.kind = EVENT_START, .start = start});
}

void light_crash(struct light *light, uint32_t node)
{
    struct member *member = member_of(light, node);
    runner_stop(&member->runner);
    member->paused_until_ns = 0;
    member->request_count = 0;
}

void light_pause(struct light *light, uint32_t node, int64_t for_ns)
{
    member_of(light, node)->paused_until_ns = light->now_ns + for_ns;
}

uint64_t light_request(struct light *light, uint32_t node, struct span argument)
{
    return light_command(light, node, 0, false, &argument, 1);
}

uint64_t light_command(struct light *light, uint32_t node, uint16_t op, bool read, const struct span *arguments,
                       uint32_t argument_count)
{
    struct member *member = member_of(light, node);
    if (member->runner.core == NULL || member->paused_until_ns > light->now_ns)
        return 0;
    uint64_t number = ++member->request_count;
    struct buffer bytes;
    buffer_init(&bytes, light->heap);
    need_room(bundle_begin(&bytes) && command_begin(&bytes, op, 0, argument_count) != SIZE_MAX);
    for (uint32_t i = 0; i < argument_count; i++)
        need_room(command_argument(&bytes, arguments[i]));
    command_end(&bytes, BUNDLE_HEADER_SIZE);
    bundle_header_write(bytes.data,
                        &(struct bundle){node, 1, member->incarnation, number, number, .level = COMMAND_LEVEL});
    struct event_request request = {REQUEST_UPDATE, .incarnation = member->incarnation, .first_number = number,
                                    .count = 1,     .first_incomplete = number,         .bytes = buffer_span(&bytes)};
    request.kind = read ? REQUEST_READ : REQUEST_UPDATE;
    turn(light, member, &(struct event){.kind = EVENT_REQUEST, .request = request});
    buffer_free(&bytes);
    return number;
}

/* ---- time ---- */

static void arrive(struct light *light, uint32_t node, struct packet *packet)
{
    struct member *member = member_of(light, node);
    if (member->runner.core == NULL || (packet->to_incarnation != 0 && packet->to_incarnation != member->incarnation))
        return;
    if (member->paused_until_ns > light->now_ns) {
        packet->holders++;
        schedule_push_ranked(&light->schedule, RANK_END, member->paused_until_ns, DUE_HELD, node, packet);
        return;
    }
    light->counts[packet->message.slot][packet->message.type].arrived++;
    turn(light, member, &(struct event){.kind = EVENT_MESSAGE, .message = packet->message});
}

/* Every timer has an entry in the schedule, so one timer for each entry is enough. */
static void wake(struct light *light, uint32_t node)
{
    struct member *member = member_of(light, node);
    if (member->paused_until_ns > light->now_ns) {
        schedule_push(&light->schedule, member->paused_until_ns, DUE_WAKE, node, NULL);
        return;
    }
    if (member->runner.timers.count == 0 || runner_next_ns(&member->runner) > light->now_ns)
        return;
    struct event timeout = runner_take_earliest(&member->runner);
    turn(light, member, &timeout);
}

void light_run(struct light *light, int64_t until_ns)
{
    invariant(until_ns >= light->now_ns, "time does not go back");
    struct schedule_entry due;
    while (schedule_next_ns(&light->schedule) <= until_ns && schedule_pop(&light->schedule, &due)) {
        struct packet *packet = due.object;
        light->now_ns = due.at_ns;
        if (due.kind == DUE_WAKE)
            wake(light, due.target);
        else if (due.kind == DUE_HELD)
            arrive(light, due.target, packet);
        else
            for (const uint32_t *to = &packet->to[due.target]; *to != 0; to++)
                arrive(light, *to, packet);
        if (packet != NULL && --packet->holders == 0)
            heap_free(light->heap, packet);
    }
    light->now_ns = until_ns;
}

/* ---- the whole ---- */

static void make_members(struct light *light)
{
    const struct light_options *options = &light->options;
    uint32_t *nodes = take(light, options->member_count * sizeof *nodes);
    light->members = take(light, options->member_count * sizeof *light->members);
    for (uint32_t i = 0; i < options->member_count; i++) {
        nodes[i] = i + 1;
        buffer_init(&light->members[i].log, light->heap);
        light->members[i].runner.timers = (struct runner_timers){TIMERS_BY_ARMING, .heap = light->heap};
        light->members[i].spec = (struct group_spec){.name = "light",
                                                     .self = i + 1,
                                                     .members = nodes,
                                                     .member_count = options->member_count,
                                                     .k = options->k,
                                                     .protocol = options->protocol,
                                                     .settings = options->settings,
                                                     .tuning = options->tuning,
                                                     .ablations = options->ablations};
    }
}

struct light *light_create(const struct light_options *options)
{
    invariant(options->member_count >= 1 && options->member_count <= LIGHT_MEMBERS_MAX,
              "1 to LIGHT_MEMBERS_MAX members");
    struct heap *heap = heap_create_system(address_space_share(HEAP_RESERVE, 30));
    if (heap == NULL)
        return NULL;
    struct light *light = heap_alloc(heap, sizeof *light);
    *light = (struct light){.options = *options, .heap = heap};
    make_members(light);
    const struct protocol *protocol = options->protocol;
    const struct group_spec *spec = &light->members[0].spec;
    light->region_size = (protocol->heap_size(spec) / HEAP_ALIGNMENT + 1) * HEAP_ALIGNMENT;
    light->regions = mmap(NULL, options->member_count * light->region_size, PROT_READ | PROT_WRITE,
                          MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (light->regions == MAP_FAILED) {
        heap_destroy_system(heap);
        return NULL;
    }
    (void)madvise(light->regions, options->member_count * light->region_size, MADV_NOHUGEPAGE);
    need_room(runner_allocate_effects(&light->members[0].runner, spec, heap));
    for (uint32_t i = 1; i < options->member_count; i++) /* one member is stepped at a time, so they share the room */
        light->members[i].runner.effects = light->members[0].runner.effects;
    struct declared_message message;
    for (uint32_t place = 0; protocol_message_at(protocol, place, &message); place++) {
        heap_free(heap, light->counts[message.slot]);
        light->counts[message.slot] = take(light, (message.type + 1u) * sizeof(struct light_count));
    }
    light->network = light_network_create(heap, &options->network, options->member_count, options->seed);
    schedule_init(&light->schedule, heap);
    for (uint32_t node = 1; node <= options->member_count; node++)
        light_restart(light, node);
    return light;
}

void light_destroy(struct light *light)
{
    (void)munmap(light->regions, light->options.member_count * light->region_size);
    heap_destroy_system(light->heap);
}

int64_t light_now_ns(const struct light *light)
{
    return light->now_ns;
}

struct light_network *light_network(struct light *light)
{
    return light->network;
}

const void *light_member(const struct light *light, uint32_t node)
{
    return member_of(light, node)->runner.core;
}

struct light_count light_count(const struct light *light, const char *message)
{
    struct light_count sum = {0};
    struct declared_message each;
    bool found = message == NULL;
    for (uint32_t place = 0; protocol_message_at(light->options.protocol, place, &each); place++) {
        if (message != NULL && strcmp(message, each.layout->name) != 0)
            continue;
        const struct light_count *count = &light->counts[each.slot][each.type];
        sum = (struct light_count){sum.sends + count->sends, sum.copies + count->copies, sum.bytes + count->bytes,
                                   sum.arrived + count->arrived};
        found = true;
    }
    invariant(found, "a message that is counted is declared");
    return sum;
}

const char *light_violation(const struct light *light)
{
    return light->violation;
}
