/* The attempts at a job whose scripts are driven (drive.h). */
#include "base/time.h"
#include "front/resp/tx/coordinator.h"

enum {
    CONFLICTS_MAX = 8, /* before all shards are held */
    DOUBLINGS_MAX = 5,
    KEYS_BYTES_MAX = 32 << 10, /* of the names that are kept for the next attempt */
};

static const char no_memory[] = "OOM no memory left to hold the request";

/* ---- whether ---- */

static bool would_travel(const struct front *front, struct command command)
{
    if (drive_is_script(command) && drive_remembers(front, command))
        return true;
    return cut_join_of(&command) == JOIN_NOT &&
           !route_group_of_command(node_directory(front->node), command.whole, &(uint32_t){0});
}

/* Only the description of a driven script shows what its own transaction has done to it (service/kv/tx/tx_driven.h). */
static bool changes_scripts(const struct command *command)
{
    return tx_is_for_all_groups(command->op) && command->op != OP_SCRIPT_LOAD &&
           command_of_service(command->op)->group == GROUP_SCRIPTING &&
           command_of_service(command->op)->kind == COMMAND_UPDATE;
}

bool drive_is_needed(const struct coordinator *coordinator, struct span commands)
{
    bool has_script = false, travels = false;
    struct span rest = commands;
    for (struct command command; !has_script && command_next(&rest, &command);)
        has_script = drive_is_script(command_innermost(command));
    if (!has_script)
        return false;
    for (struct command command; !travels && command_next(&commands, &command);)
        travels = changes_scripts(&command) || would_travel(coordinator->front, command_innermost(command)) ||
                  span_has_patterns(node_directory(coordinator->front->node), command);
    return travels;
}

size_t drive_extend_head(const struct coordinator *coordinator, uint8_t out[TX_DRIVEN_SIZE])
{
    enum stage_kind kind = coordinator->stages.kind;
    out[0] = TX_DRIVEN | (kind == STAGE_LOCKS ? TX_DRIVEN_LOCKS : 0) | (kind == STAGE_SCRIPT ? TX_DRIVEN_CALL : 0) |
             (coordinator->depth > 0 ? TX_DRIVEN_OPEN : 0);
    store_u64(out + 1, (uint64_t)(coordinator->drive.time_ns / NS_PER_MS));
    return coordinator->lessons.drive.drives ? TX_DRIVEN_SIZE : 0;
}

/* ---- the keys that it knows ---- */

static void note_key(struct drive_lessons *lessons, struct tx_parcelled name)
{
    struct span rest = buffer_span(&lessons->keys);
    for (struct tx_parcelled known; tx_parcel_next(&rest, &known);)
        if (span_equal(known.key, name.key))
            return;
    size_t size = lessons->keys.size;
    lessons->has_lost_keys = size + name.key.size > KEYS_BYTES_MAX || !tx_parcel_add(&lessons->keys, name);
    if (lessons->has_lost_keys)
        lessons->keys.size = size;
}

void drive_note_keys(struct coordinator *coordinator, struct command command)
{
    struct drive_lessons *lessons = &coordinator->lessons.drive;
    struct command_keys keys = command_keys_of(command_of_service(command.op), &command);
    bool has_key = false;
    if (coordinator->depth > 0 || lessons->has_lost_keys)
        return;
    for (struct span key; !lessons->has_lost_keys && command_keys_next(&keys, &key); has_key = true)
        note_key(lessons, (struct tx_parcelled){command.flags & KV_FLAG_DATABASE, key, {0}});
    lessons->needs_default |= !has_key && !tx_is_for_all_groups(command.op);
}

bool drive_locks_first(const struct coordinator *coordinator)
{
    const struct drive_lessons *lessons = &coordinator->lessons.drive;
    /* The home of ONCE must own the first key. It cannot check that from the fingerprint which it gets if the commands
     * also use a group with a prefix. */
    bool checks_home = coordinator_has_token(coordinator) && node_directory(coordinator->front->node)->prefix_count > 0;
    return lessons->drives && (lessons->conflicts + lessons->doublings > 0 || lessons->held_op != 0 ||
                               coordinator->stages.holds_shards || checks_home);
}

static const char *deal_keys(struct coordinator *coordinator)
{
    struct span rest = buffer_span(&coordinator->lessons.drive.keys);
    for (struct tx_parcelled name; tx_parcel_next(&rest, &name);) {
        const char *error = plan_involve(coordinator, front_group_of_key(coordinator->front, name.key));
        struct party *party = plan_party_of(coordinator, name.key);
        if (error != NULL || (!party->held && !tx_parcel_add(&party->parcel, name)))
            return error != NULL ? error : no_memory;
    }
    return NULL;
}

const char *drive_plan_locks(struct coordinator *coordinator, struct span watched)
{
    const struct drive_lessons *lessons = &coordinator->lessons.drive;
    struct span rest = buffer_span(&coordinator->stages.commands);
    for (struct command command; command_next(&rest, &command);)
        drive_note_keys(coordinator, command_innermost(command));
    coordinator->stages.kind = STAGE_LOCKS;
    drive_renew(coordinator);
    const char *error = lessons->held_op != 0 ? whole_hold_groups(coordinator, lessons->held_op) : NULL;
    if (error == NULL && lessons->needs_default)
        error = plan_involve(coordinator, 0);
    if (error == NULL)
        error = deal_keys(coordinator);
    return error != NULL ? error : plan_stage(coordinator, (struct span){0}, watched, false);
}

/* ---- time ---- */

static void extend_patience(struct coordinator *coordinator)
{
    struct front *front = coordinator->front;
    int64_t travel_ns = (coordinator->party_count + 1) * node_travel_ns(front->node);
    uint32_t doublings = coordinator->stages.kind == STAGE_LOCKS ? coordinator->lessons.drive.doublings : 0;
    int64_t timeout_ns = (node_request_timeout_ns(front->node) << doublings) + travel_ns;
    coordinator->patience.until_ns = await_begin(&front->access, timeout_ns).until_ns;
}

/* A step's lease is what is left of the patience, and an empty step renews it. */
void drive_renew(struct coordinator *coordinator)
{
    struct front *front = coordinator->front;
    if (!coordinator->lessons.drive.drives)
        return;
    extend_patience(coordinator);
    if (coordinator->depth > 0 ||
        front->now_ns - coordinator->drive.renewed_ns < node_request_timeout_ns(front->node) / 4)
        return;
    coordinator->drive.renewed_ns = front->now_ns;
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        coordinator->parties[i].involved |= coordinator->parties[i].joined;
}

/* ---- repeating ---- */

static void hold_all_shards(struct drive_lessons *lessons)
{
    lessons->held_op = lessons->held_op != 0 ? lessons->held_op : OP_DBSIZE;
}

/* Transfers abort a transaction that has keys of their slices, but pause for one that holds all shards. So a script
 * that takes longer than a slice finishes too. */
static bool outlasts_trouble(struct coordinator *coordinator)
{
    struct drive_lessons *lessons = &coordinator->lessons.drive;
    int64_t now_ns = coordinator->front->now_ns, timeout_ns = node_request_timeout_ns(coordinator->front->node);
    if (lessons->troubled_ns == 0)
        lessons->troubled_ns = now_ns;
    if (lessons->held_op == 0 && now_ns - lessons->troubled_ns > timeout_ns / 2) {
        hold_all_shards(lessons);
        lessons->troubled_ns = now_ns - timeout_ns / 2;
    }
    return now_ns - lessons->troubled_ns < timeout_ns;
}

bool drive_may_repeat(struct coordinator *coordinator, struct span error)
{
    struct drive_lessons *lessons = &coordinator->lessons.drive;
    /* Clients that give up and send their script again would otherwise make the queue longer for minutes. */
    if (tx_text_begins(error, TX_ERROR_QUEUED))
        return !coordinator->connection->gone && ++lessons->doublings <= DOUBLINGS_MAX;
    if (!tx_text_begins(error, "DEADLOCK"))
        return (tx_text_begins(error, TX_ERROR_STRAYS) || tx_text_begins(error, TX_ERROR_ENDED)) &&
               outlasts_trouble(coordinator);
    bool held_all = lessons->held_op != 0;
    if (++lessons->conflicts >= CONFLICTS_MAX || lessons->has_lost_keys)
        hold_all_shards(lessons);
    coordinator->patience.again_ns = 0;
    return !held_all || outlasts_trouble(coordinator); /* then the conflict is in a group with a prefix */
}

void drive_take_over(struct coordinator *coordinator, const struct coordinator *aborted)
{
    struct drive_lessons *lessons = &coordinator->lessons.drive;
    if (!lessons->drives)
        return;
    extend_patience(coordinator);
    lessons->prepares_in_order |= aborted->drive.time_ns != 0 && aborted->stages.kind == STAGE_NONE;
    coordinator->in_order = lessons->prepares_in_order;
    coordinator->queues = false;
}
