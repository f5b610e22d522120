/* The states of the parts, the turns of those that are awake, and which of them attend (front_parts.h). */
#include "front/resp/core/front_parts.h"

#include <string.h>

#include "node/node_members.h"
#include "node/node_topics.h"
#include "node/shard/shard_leaders.h"
#include "service/kv/route/kv_route.h"

/* Places the states behind a struct of `size` bytes, and returns the size of the whole. A state's size is a multiple of
 * its alignment, so those with the largest power of two in their size go first, and no padding is needed. */
static uint32_t place_states(size_t size, bool of_connection, uint32_t offsets[FRONT_PART_COUNT])
{
    for (size_t alignment = sizeof(uint64_t); alignment > 0; alignment /= 2) {
        for (int number = 0; number < FRONT_PART_COUNT; number++) {
            size_t own = of_connection ? front_parts[number]->connection_size : front_parts[number]->front_size;
            if (offsets[number] == 0 && own % alignment == 0) {
                offsets[number] = (uint32_t)size;
                size += own;
            }
        }
    }
    return (uint32_t)size;
}

/* The commands that the front executes, those of operators, and those that it must look into or send to many groups. */
static bool concerns_all_parts(const struct command_spec *spec)
{
    return spec->kind == COMMAND_FRONT || (spec->flags & CMD_ADMIN) != 0 || command_wraps(spec->op) ||
           (spec->key_flags & (KEYS_OF_ALL_GROUPS | KEYS_OF_GROUPS_HERE)) != 0;
}

static void note_attended_ops(struct front_parts *parts)
{
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;) {
        uint32_t *attending = &parts->attending_op[spec->op];
        *attending = concerns_all_parts(spec) ? FRONT_PARTS_ALL : 0;
        FOR_FRONT_PARTS_WITH(attends_op, *attending |= (uint32_t)part->attends_op(spec) << part_place);
    }
}

struct front *front_parts_allocate(struct heap *heap)
{
    struct front_parts parts = {.list = front_parts, .attending = FRONT_PARTS_ALL, .sleepers_next_ns = INT64_MAX};
    uint32_t front_size = place_states(sizeof(struct front), false, parts.front_offsets);
    parts.connection_size = place_states(sizeof(struct connection), true, parts.connection_offsets);
    for (int number = 0; number < FRONT_PART_COUNT; number++) {
        const struct front_part *part = front_parts[number];
        uint32_t bit = 1U << number;
        for (int phase = 0; phase < FRONT_PHASES; phase++)
            parts.in_phase[phase] |= part->turn[phase] != NULL ? bit : 0;
        for (int moment = 0; moment < CONNECTION_MOMENTS; moment++)
            parts.at_moment[moment] |= part->on_connection[moment] != NULL ? bit : 0;
        for (int gate = 0; gate < FRONT_GATES; gate++)
            parts.at_gate[gate] |= part->gate[gate] != NULL ? bit : 0;
        for (int stage = 0; stage < ANSWER_STAGES; stage++)
            parts.at_stage[stage] |= part->hear[stage] != NULL ? bit : 0;
        parts.with_attempted |= part->attempted != NULL ? bit : 0;
        parts.with_foresee |= part->foresee != NULL ? bit : 0;
        parts.with_barrier |= part->lifts_barrier != NULL ? bit : 0;
        parts.with_hear_ask |= part->hear_ask != NULL ? bit : 0;
        parts.with_objection |= part->objection != NULL ? bit : 0;
        parts.with_deadline |= part->next_ns != NULL ? bit : 0;
        parts.with_sleep |= part->is_idle != NULL ? bit : 0;
    }
    note_attended_ops(&parts);
    struct front *front = heap_alloc_zero(heap, front_size);
    if (front != NULL) {
        front->heap = heap;
        front->parts = parts;
        front_wake_all(front);
    }
    return front;
}

static struct node_news news_of(const struct node *node)
{
    struct node_news news = {.group_changes = node_group_changes(node),
                             .roster_changes = node_roster_changes(node),
                             .routes_version = kv_routes_version(node_topics(node)),
                             .shard_leader_changed_ns = node_shard_leader_changed_ns(node)};
    if (!node_users_version(node, &news.users_version))
        news.users_version = UINT64_MAX;
    return news;
}

void front_parts_wake_due(struct front *front)
{
    struct front_parts *parts = &front->parts;
    const struct node_news news = news_of(front->node);
    if (front->now_ns < parts->wake_ns && memcmp(&news, &parts->seen, sizeof news) == 0)
        return;
    parts->seen = news;
    parts->wake_ns = parts->sleepers_next_ns = INT64_MAX;
    front_wake_all(front);
}

static inline __attribute__((always_inline)) int64_t next_ns_of(const struct front *front,
                                                                const struct front_part *part)
{
    return part->next_ns != NULL ? part->next_ns(front) : INT64_MAX;
}

/* From when on an idle part has work. */
static inline __attribute__((always_inline)) int64_t work_ns_of(const struct front *front,
                                                                const struct front_part *part, int64_t next_ns)
{
    return part->look_ns != NULL ? front_earlier_ns(next_ns, part->look_ns(front)) : next_ns;
}

static inline __attribute__((always_inline)) void let_sleep_if_idle(struct front *front, int number)
{
    struct front_parts *parts = &front->parts;
    const struct front_part *part = front_parts[number];
    if ((parts->awake >> number & 1) == 0 || !part->is_idle(front))
        return;
    int64_t next_ns = next_ns_of(front, part), work_ns = work_ns_of(front, part, next_ns);
    if (work_ns <= front->now_ns)
        return;
    parts->awake &= ~(1U << number);
    parts->wake_ns = front_earlier_ns(parts->wake_ns, work_ns);
    parts->kept_next_ns[number] = next_ns;
}

static void let_idle_parts_sleep(struct front *front)
{
    struct front_parts *parts = &front->parts;
    FOR_FRONT_PARTS_WITH(is_idle, let_sleep_if_idle(front, part_place));
    int64_t next_ns = INT64_MAX;
    FOR_FRONT_PARTS_WITH(next_ns, if ((parts->awake >> part_place & 1) == 0)
                                      next_ns = front_earlier_ns(next_ns, parts->kept_next_ns[part_place]));
    parts->sleepers_next_ns = next_ns;
}

void front_parts_turn(struct front *front, enum front_phase phase)
{
    /* A part may wake a later one, which is then visited in the same phase. */
    for (uint32_t later = front->parts.in_phase[phase], due; (due = later & front->parts.awake) != 0;) {
        int number = __builtin_ctz(due);
        later &= ~1U << number;
        front_parts[number]->turn[phase](front);
    }
    if (phase == PHASE_ENDS && (front->parts.awake & front->parts.with_sleep) != 0)
        let_idle_parts_sleep(front);
}

int64_t front_parts_next_ns(const struct front *front)
{
    int64_t next_ns = front->parts.sleepers_next_ns;
    for (uint32_t left = front->parts.awake & front->parts.with_deadline; left != 0; left &= left - 1)
        next_ns = front_earlier_ns(next_ns, front_parts[__builtin_ctz(left)]->next_ns(front));
    return next_ns;
}

const char *front_parts_overslept(const struct front *front)
{
    const struct front_parts *parts = &front->parts;
    const struct node_news news = news_of(front->node);
    if (memcmp(&news, &parts->seen, sizeof news) != 0)
        return NULL; /* the next turn wakes them all */
    for (int number = 0; number < FRONT_PART_COUNT; number++) {
        const struct front_part *part = front_parts[number];
        if ((parts->awake >> number & 1) != 0)
            continue;
        int64_t next_ns = next_ns_of(front, part);
        int64_t work_ns = part->is_idle(front) ? work_ns_of(front, part, next_ns) : front->now_ns;
        if (work_ns < parts->wake_ns || next_ns != parts->kept_next_ns[number])
            return part->name;
    }
    return NULL;
}

/* ---- attending ---- */

/* Those of `set` that must see all commands. */
static uint32_t attending_all(const struct front *front, uint32_t set)
{
    FOR_FRONT_PARTS_IN(front, set, if (part->attends_all == NULL || !part->attends_all(front)) set ^= part_bit);
    return set;
}

/* All parts attend to a command with an errand. */
static uint32_t attending_connection(const struct connection *connection, uint32_t set)
{
    if (connection->errand != NULL)
        return set;
    FOR_FRONT_PARTS_IN(connection->front, set,
                       if (part->attends_connection == NULL || !part->attends_connection(connection)) set ^= part_bit);
    return set;
}

void front_parts_review(struct connection *connection)
{
    struct front *front = connection->front;
    front->parts.attending = attending_all(front, front->parts.attending);
    connection->attending = attending_connection(connection, connection->attending);
}

const char *front_parts_overlooked(const struct front *front)
{
    uint32_t lacking = attending_all(front, FRONT_PARTS_ALL & ~front->parts.attending);
    for (uint32_t place = 0; place < front->place_count; place++) {
        const struct connection *connection = front->places[place].connection;
        if (connection != NULL && !connection->broken)
            lacking |= attending_connection(connection, FRONT_PARTS_ALL & ~connection->attending);
    }
    return lacking != 0 ? front_parts[__builtin_ctz(lacking)]->name : NULL;
}
