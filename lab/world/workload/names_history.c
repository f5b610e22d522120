/* The history of a run of the name service (world_names.h). */
#include "base/compare.h"
#include "lab/world/world_names.h"

#include "base/array.h"
#include "base/number.h"
#include "base/panic.h"
#include "service/names/names_answer.h"
#include "service/names/names_request.h"

static void need_room(bool has_room)
{
    invariant(has_room, "the world's region has room for its history");
}

static struct span keep(struct world *world, struct span bytes)
{
    struct buffer copy = {.heap = world->heap};
    need_room(bytes.size == 0 || buffer_append(&copy, bytes.data, bytes.size));
    return buffer_span(&copy);
}

void names_begin(struct world *world)
{
    world->names = heap_alloc_zero(world->heap, sizeof *world->names);
    need_room(world->names != NULL);
}

void names_doubt_clocks(struct world *world)
{
    if (world->names != NULL)
        world->names->history.clocks_are_wrong = true;
}

/* ---- the keys at each revision ---- */

/* Asks the service directly, so that the node notices nothing. Revision 0 is the present one. */
static struct names_answer read_all(void *service, int64_t revision, struct buffer *reply)
{
    struct buffer command = {.heap = reply->heap};
    struct delivery delivery = {.read = true};
    struct names_answer answer;
    const struct names_range all = {.key = span_of("", 1), .end = span_of("", 1), .revision = revision};
    need_room(names_compose_range(&command, &all) && command_open(buffer_span(&command), &delivery.command));
    buffer_clear(reply);
    names_service.deliver(service, &delivery, &(struct service_out){.reply = reply});
    need_room(names_answer_open(buffer_span(reply), &answer));
    buffer_free(&command);
    return answer;
}

/* False: the answer has no keys, because that revision is compacted. */
static bool add_state(struct world *world, struct names_answer answer, bool by_liar)
{
    struct revisions_history *history = &world->names->history;
    struct revisions_state state = {.by_liar = by_liar};
    struct names_result result;
    uint32_t capacity = 0;
    if (answer.error != NAMES_OK || !names_take_result(&answer.rest, &result))
        return false;
    struct span kvs = keep(world, result.kvs);
    for (struct names_kv kv; names_take_kv(&kvs, &kv);)
        need_room(array_append(
            world->heap, &state.kvs, &state.count, &capacity,
            (struct revisions_kv){kv.key, kv.value, kv.mod_revision, kv.create_revision, kv.version, kv.lease}));
    need_room(array_append(world->heap, &history->states, &history->state_count, &world->names->state_capacity, state));
    return true;
}

void names_look(struct process *process, uint32_t group, const struct delivery *delivery)
{
    struct world *world = process->world;
    struct world_names *names = world->names;
    struct revisions_history *history = &names->history;
    void *service = node_service(process->node, group);
    if (world->history_torn || service == NULL || node_spec(process->node, group)->service != &names_service ||
        (history->state_count > 0 && (delivery == NULL || delivery->index <= names->index)))
        return;
    uint32_t origin = delivery != NULL ? delivery->origin : 0;
    bool by_liar = origin >= 1 && origin <= world->node_count && world->processes[origin - 1].turned;
    struct buffer reply = {.heap = world->heap};
    int64_t present = read_all(service, 0, &reply).revision;
    names->index = delivery != NULL ? delivery->index : 0;
    history->has_liar |= by_liar;
    if (history->state_count == 0) /* a group that is created during the run is first seen after an update */
        history->first_revision = group == WORLD_GROUP ? present : 1;
    int64_t next = history->first_revision + history->state_count;
    while (next <= present && add_state(world, read_all(service, next, &reply), by_liar))
        next++;
    buffer_free(&reply);
    world->history_torn |= next <= present;
    if (next <= present && !by_liar)
        world_fail(world, "COMPACTION", "node %u has no keys for revision %lld, which it has only now reached",
                   process->id, (long long)next);
}

/* ---- calls ---- */

void names_asked(struct world *world, const struct client *client, const struct words *words)
{
    struct world_names *names = world->names;
    struct span text = client->wire->exchange.text;
    names->clients[client->number].call = 0;
    if (text.size < 5 || memcmp(text.data, "etcd/", 5) != 0) /* a script's, for another front */
        return;
    const struct span *first = words->list, *last = first + words->count - 1;
    const struct revisions_call call = {
        .client = client->number,
        .invoke_ns = world->now_ns,
        .complete_ns = INT64_MAX,
        .request = keep(world, span_of(first->data, (size_t)(last->data - first->data) + last->size))};
    need_room(
        array_append(world->heap, &names->history.calls, &names->history.call_count, &names->call_capacity, call));
    names->clients[client->number].call = names->history.call_count;
}

/* A client has made progress once its watch has seen a put that it made after the healing. */
static void learn(struct world *world, struct client *client, const struct revisions_call *call)
{
    struct names_client *own = &world->names->clients[client->number];
    const uint8_t *blank = memchr(call->answer.data, ' ', call->answer.size);
    int64_t revision = 0;
    (void)number_parse_i64(
        blank != NULL ? span_of(call->answer.data, (size_t)(blank - call->answer.data)) : call->answer, &revision);
    own->revision = revision > own->revision ? revision : own->revision;
    if (span_begins_with(call->request, "PUT ") && call->invoke_ns >= world->heal_at_ns)
        own->healed_written = revision;
    if (!span_begins_with(call->request, "WATCH "))
        return;
    client->wrote_after_heal |= own->healed_written != 0 && revision >= own->healed_written;
    own->healed_written = 0;
    own->cursor = revision == 0 ? 0 : revision >= own->cursor ? revision + 1 : own->cursor;
}

bool names_answered(struct world *world, struct client *client, struct span words)
{
    uint32_t number = world->names->clients[client->number].call;
    if (number == 0 || world->processes[client->wire->place].turned) /* then the call stays open */
        return true;
    struct revisions_call *call = &world->names->history.calls[number - 1];
    bool is_other_error = span_begins_with(words, "ETCD ") || span_begins_with(words, "MALFORMED");
    call->complete_ns = world->now_ns;
    call->refused = words.size == 0 || is_other_error;
    if (call->refused) /* a script may ask what is wrong, and judges the error itself */
        return !is_other_error || world->options.ear.answered != NULL;
    call->answer = span_of(words.data, words.size - 1);
    learn(world, client, call);
    return true;
}

void names_judge(struct world *world)
{
    struct verdict verdict;
    if (world->history_torn || world->names->history.state_count == 0)
        return;
    revisions_check(&world->names->history, world->heap, &verdict);
    if (verdict.kind != VERDICT_OK)
        world_violate(world, verdict.kind == VERDICT_ILLEGAL ? verdict.anomaly : "UNDECIDED", verdict.reason);
}
