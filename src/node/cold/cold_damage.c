/* Values that cannot be read (cold_internal.h).
 *
 * Whoever finds damage condemns the file, so that the service moves its values. It describes those that it cannot read,
 * and the other members are asked for them (service/kv/store/kv_lend.h). What they send is kept here until the service
 * has moved it. Scrubbing then sees to a checkpoint without that file (scrub/scrub_repair.c).
 *
 * A front refuses a command that is seen to need a damaged value. One that meets it unforeseen can neither go on nor be
 * taken back, so the node halts:
 *
 *   - After an update the others have another value. So the file is set aside, and the next start finds that its
 *     checkpoints are damaged, and is filled from the others. If no checkpoint lists the file, it only replays its log.
 *   - After anything else, or if there are no others, the file stays. An empty one in the place of one that was set
 *     aside tells the next start to condemn it. */
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/panic.h"
#include "contract/message.h"
#include "node/cold/cold_internal.h"
#include "node/cold/cold_rules.h"
#include "node/scrub/scrub_values.h"
#include "storage/aside.h"

enum { LACKED_MAX = 1024, LACKED_BYTES_MAX = 16 << 20 };

#define VALUE_FIELDS(FIELD, S) FIELD(S, INCARNATION, start) FIELD(S, U64, place) FIELD(S, BYTES, bytes)
MESSAGE_STRUCT(cold_value_message, VALUE_FIELDS)

static const struct field fields[] = {MESSAGE_FIELDS(cold_value_message, VALUE_FIELDS)};
static const struct message_type messages[] = {MESSAGE_TYPE("LACK", cold_value_message, fields),
                                               MESSAGE_TYPE("LEND", cold_value_message, fields)};

static struct lacked *lacked_at(const struct member *member, uint64_t place)
{
    const struct member_cold *state = member_cold_of(member);
    for (uint32_t i = 0; i < state->lacked_count; i++)
        if (state->lacked[i].place == place)
            return &state->lacked[i];
    return nullptr;
}

/* ---- reading ---- */

static int read_value(struct member *member, uint64_t place, uint8_t *out, size_t size)
{
    const struct lacked *lacked = lacked_at(member, place);
    if (lacked != nullptr && lacked->bytes != nullptr) {
        memcpy(out, lacked->bytes, size);
        return OK;
    }
    int result = value_files_read(member->values, place, out, size);
    if (result != OK)
        (void)value_files_condemn(member->values, value_place_number(place));
    return result;
}

bool cold_try_read(void *context, uint64_t place, uint8_t *out, size_t size)
{
    struct member *member = context;
    return fetches_take(&cold_of(member->node)->fetches, place, out) || read_value(member, place, out, size) == OK;
}

static bool has_others(const struct member *member)
{
    return member->spec->member_count > 1 || !member->role->votes;
}

static void halt(struct member *member, uint64_t place, int error)
{
    struct node *node = member->node;
    const struct cold_keeper *keeper = &member->memory->cache.keeper;
    struct value_file_status file;
    char name[DISK_NAME_SIZE_MAX], what[REASON_SIZE];
    (void)value_files_from(member->values, value_place_number(place), &file);
    value_name_print(name, file.name);
    bool is_refilled = has_others(member) && keeper->is_updating(keeper->context);
    if (file.is_listed && member->started)
        (void)(is_refilled ? aside_put : aside_mark)(node->disk, name);
    const char *advice = !member->started     ? "use another copy, or check the disk"
                         : !file.is_listed    ? "nothing is lost: its next start gets the value from the log"
                         : has_others(member) ? "nothing is lost: its next start gets the value from the others"
                                              : "start it again, and delete or overwrite the keys that it then names";
    (void)snprintf(what, sizeof what, "a value of group %s could not be read back from %s (%s); %s", member->spec->name,
                   name, error_text(error), advice);
    node->begins_anew |= !node->failed;
    node_fail(node, "%s", what, OK);
    node->options->cache.halt(node->options->cache.context, what);
    invariant(false, "COLD a host that halts does not return");
}

void cold_read(void *context, uint64_t place, uint8_t *out, size_t size)
{
    struct member *member = context;
    struct node *node = member->node;
    node->counters.cold_reads++;
    if (fetches_take(&cold_of(node)->fetches, place, out))
        return;
    node->counters.cold_reads_awaited++;
    int result = read_value(member, place, out, size);
    if (result != OK && rule_is_off(member->spec, COLD_DAMAGE_SERVED))
        memset(out, 0, size);
    else if (result != OK)
        halt(member, place, result);
}

/* ---- asking the others ---- */

static void send(struct member *member, uint32_t to, enum cold_message type, const struct cold_value_message *message)
{
    if (to != member->spec->self && node_peer_of(member->node, to) != nullptr)
        node_send_own(member->node, member->spec->group, to, (uint16_t)type, &messages[type - COLD_LACK], message);
}

/* A value is taken on the word of one member. */
static bool may_lend(const struct member *member)
{
    return member->started && member->role->holds_copy && group_can(member->spec)->trust_one_node &&
           member_level(member) >= LEVEL_PLACES;
}

/* A value above the limit of bytes is asked for only while no other is. */
static bool note_lacked(struct member *member, uint64_t place, size_t size)
{
    struct member_cold *state = member_cold_of(member);
    uint64_t bytes = size;
    for (uint32_t i = 0; i < state->lacked_count; i++)
        bytes += state->lacked[i].size;
    return (state->lacked_count == 0 || (state->lacked_count < LACKED_MAX && bytes <= LACKED_BYTES_MAX)) &&
           array_append(member->node->heap, &state->lacked, &state->lacked_count, &state->lacked_capacity,
                        (struct lacked){.place = place, .size = (uint32_t)size});
}

static void name_key(struct member *member, struct lacked *lacked, struct span key)
{
    size_t size = 0;
    for (; size < key.size && size < KEY_SHOWN_MAX; size++)
        lacked->key[size] = key.data[size] >= ' ' && key.data[size] <= '~' ? (char)key.data[size] : '?';
    (void)snprintf(lacked->key + size, sizeof lacked->key - size, "%s", key.size > size ? "..." : "");
    lacked->has_key = true;
    if (!has_others(member))
        scrub_value_is_lost(member, lacked->key);
}

/* What is beyond the limits is asked for in a later pass. */
void cold_lack(void *context, uint64_t place, size_t size, struct span key, struct span description)
{
    struct member *member = context;
    const struct cold_value_message message = {member->node->incarnation, place, description};
    if (lacked_at(member, place) == nullptr && !note_lacked(member, place, size))
        return;
    if (!lacked_at(member, place)->has_key)
        name_key(member, lacked_at(member, place), key);
    for (uint32_t i = 0; may_lend(member) && i < member->spec->member_count; i++)
        send(member, member->spec->members[i], COLD_LACK, &message);
}

/* ---- commands that are foreseen ---- */

static void refuse(struct member *member, const struct lacked *lacked)
{
    struct cold *cold = cold_of(member->node);
    cold->has_refusal = true;
    if (has_others(member) || lacked == nullptr || !lacked->has_key)
        (void)snprintf(cold->refusal, sizeof cold->refusal,
                       "TRYAGAIN nothing was executed: a value is damaged on this node's disk, which is %s",
                       has_others(member) ? "fetching it from another node" : "finding out its key");
    else
        (void)snprintf(cold->refusal, sizeof cold->refusal,
                       "ERR nothing was executed: the value of the key '%s' is damaged on the disk, and no other node "
                       "has it; delete or overwrite the key, or restore a backup",
                       lacked->key);
}

bool cold_damage_refuses(struct member *member, uint64_t place)
{
    const struct lacked *lacked = lacked_at(member, place);
    if (lacked != nullptr && lacked->bytes == nullptr)
        refuse(member, lacked);
    return lacked != nullptr;
}

/* A mirror may have a sound copy. A file that no checkpoint lists is mended soonest by a restart, if nothing else can.
 */
void cold_damage_look(struct member *member, uint64_t place, size_t size)
{
    struct value_file_status file;
    uint8_t *bytes = heap_alloc(member->node->heap, size);
    (void)value_files_from(member->values, value_place_number(place), &file);
    if (bytes != nullptr && read_value(member, place, bytes, size) != OK &&
        (file.is_listed || (has_others(member) && may_lend(member))) &&
        !rule_is_off(member->spec, COLD_DAMAGE_SERVED)) {
        (void)note_lacked(member, place, size);
        refuse(member, nullptr);
        cold_space_hurry(member);
    }
    heap_free(member->node->heap, bytes);
}

/* ---- lending ---- */

static void lend(struct member *member, uint32_t to, struct cold_value_message message)
{
    const struct cold_keeper *keeper = &member->memory->cache.keeper;
    struct buffer bytes = {.heap = member->node->heap};
    if (keeper->lend(keeper->context, message.bytes, &bytes)) {
        message.bytes = buffer_span(&bytes);
        send(member, to, COLD_LEND, &message);
    }
    buffer_free(&bytes);
    member_wake(member); /* it may have read values back, or found damage of its own */
}

static void take_lent(struct member *member, const struct cold_value_message *message)
{
    struct lacked *lacked = lacked_at(member, message->place);
    if (message->start != member->node->incarnation || lacked == nullptr || lacked->bytes != nullptr ||
        lacked->size != message->bytes.size ||
        (lacked->bytes = heap_alloc(member->node->heap, lacked->size + 1)) == nullptr)
        return;
    if (lacked->size > 0)
        memcpy(lacked->bytes, message->bytes.data, lacked->size);
    member->node->counters.cold_mended++;
    cold_space_hurry(member);
}

void cold_receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    struct member *member = node_member_of(node, header->group);
    struct cold_value_message message;
    if (member == nullptr || member->memory == nullptr || member->memory->cache.keeper.context == nullptr ||
        !may_lend(member) || member->adopting.phase == ADOPT_LOAD)
        return;
    if (!message_decode(&messages[header->type - COLD_LACK], body, &message))
        node_reject(node, REJECT_BODY);
    else if (header->type == COLD_LACK)
        lend(member, from->id, message);
    else
        take_lent(member, &message);
}

void cold_damage_released(struct member *member, uint64_t place)
{
    struct member_cold *state = member_cold_of(member);
    struct lacked *lacked = lacked_at(member, place);
    if (lacked == nullptr)
        return;
    heap_free(member->node->heap, lacked->bytes);
    *lacked = state->lacked[--state->lacked_count];
}

/* ---- files ---- */

void cold_damage_starts(struct member *member)
{
    char name[DISK_NAME_SIZE_MAX];
    for (struct value_file_status file = {}; value_files_from(member->values, file.number + 1, &file);) {
        value_name_print(name, file.name);
        if (aside_take_mark(member->node->disk, name))
            (void)value_files_condemn(member->values, file.number);
    }
}

void cold_damage_turn(struct member *member)
{
    struct member_cold *state = member_cold_of(member);
    if (figures_of(member).condemnations == state->condemnations)
        return;
    state->condemnations = figures_of(member).condemnations;
    cold_space_hurry(member);
    for (struct value_file_status file = {}; value_files_from(member->values, file.number + 1, &file);)
        if (file.is_condemned)
            scrub_values_are_damaged(member->node, file.name);
}

void cold_damage_free(struct member *member)
{
    struct member_cold *state = member_cold_of(member);
    while (state->lacked_count > 0)
        cold_damage_released(member, state->lacked[0].place);
    heap_free(member->node->heap, state->lacked);
}
