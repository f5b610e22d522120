/* The state of a light group, from one holder to all who need it.
 *
 * The donor saves it right before a view and multicasts it in pieces. So the last piece is a point in the stream, and
 * by the next heavy view all agree on whether it has come. */
#include "lib/group/station_internal.h"

/* ---- a saved state ---- */

enum { CHUNK_SIZE_MIN = 256, CHUNK_SIZE_MAX = 16 << 20 };

struct state_chunk {
    struct state_chunk *next;
    size_t size, capacity;
    uint8_t bytes[];
};

/* The station may be working on another thread, so this is the only part of a write that touches it. */
static void add_chunk(struct lockstep_state *state, size_t wanted)
{
    struct lockstep_station *station = state->station;
    size_t capacity = wanted > state->size ? wanted : state->size;
    capacity = capacity < CHUNK_SIZE_MIN ? CHUNK_SIZE_MIN : capacity > CHUNK_SIZE_MAX ? CHUNK_SIZE_MAX : capacity;
    if (station->door.hold != NULL)
        station->door.hold(station->door.context);
    struct state_chunk *chunk = heap_alloc(station->heap, sizeof *chunk + capacity);
    state->lost = chunk == NULL;
    if (state->lost)
        station_out_of_memory(station);
    if (station->door.release != NULL)
        station->door.release(station->door.context);
    if (state->lost)
        return;
    *chunk = (struct state_chunk){.capacity = capacity};
    *(state->first != NULL ? &state->last->next : &state->first) = chunk;
    state->last = chunk;
}

void lockstep_state_write(struct lockstep_state *state, const void *data, size_t size)
{
    for (const uint8_t *from = data; size > 0 && !state->lost;) {
        struct state_chunk *chunk = state->last;
        size_t room = state->first != NULL ? chunk->capacity - chunk->size : 0, taken = size < room ? size : room;
        if (room == 0) {
            add_chunk(state, size);
            continue;
        }
        memcpy(chunk->bytes + chunk->size, from, taken);
        chunk->size += taken;
        state->size += taken;
        from += taken;
        size -= taken;
    }
}

static void drop_chunk(struct lockstep_state *state)
{
    struct state_chunk *chunk = state->first;
    state->first = chunk->next;
    state->read = 0;
    heap_free(state->station->heap, chunk);
}

void state_read(struct lockstep_state *state, uint8_t *out, size_t size)
{
    while (size > 0) {
        size_t rest = state->first->size - state->read, taken = size < rest ? size : rest;
        memcpy(out, state->first->bytes + state->read, taken);
        state->read += taken;
        out += taken;
        size -= taken;
        if (taken == rest)
            drop_chunk(state);
    }
}

void state_free(struct lockstep_state *state)
{
    while (state->first != NULL)
        drop_chunk(state);
    *state = (struct lockstep_state){.station = state->station};
}

/* ---- the donor ---- */

/* The data of a donor's tasks. */
struct saving {
    uint64_t transfers_ended; /* when it was made */
    struct lockstep_state state;
};

static bool is_still_wanted(struct task *task)
{
    return ((struct saving *)task_data(task))->transfers_ended == task->own->transfers_ended;
}

static void call_save(struct task *task)
{
    task->own->options.save(task->own->options.context, &((struct saving *)task_data(task))->state);
}

static void end_save(struct task *task)
{
    struct saving *saving = task_data(task);
    task->station->callbacks++;
    if (is_still_wanted(task))
        task->own->saved = saving->state;
    else
        state_free(&saving->state);
}

static void start_donating(struct task *task)
{
    table_list(&task->station->table, task->own->group, CHORE_DONATE);
    task->own->donating = true;
}

static void add_donor_task(struct lockstep_group *own, const struct task_kind *kind, enum slow_call slow)
{
    struct task *task = task_make(own->station, own, kind, sizeof(struct saving));
    if (task == NULL)
        return;
    *(struct saving *)task_data(task) = (struct saving){own->transfers_ended, {.station = own->station}};
    task->slow = slow;
    backlog_add(task);
}

/* Nobody gets the state before the donor has had the view, in which a durable member stores who else has it. */
void transfer_begin(struct lockstep_group *own, struct change change)
{
    static const struct task_kind save_task = {is_still_wanted, call_save, end_save};
    static const struct task_kind donate_task = {.begin = is_still_wanted, .end = start_donating};
    own->change = change;
    add_donor_task(own, &save_task, SLOW_SAVE);
    membership_enter(own, change, true);
    add_donor_task(own, &donate_task, SLOW_NONE);
}

void transfer_end(struct lockstep_group *own)
{
    state_free(&own->saved);
    buffer_free(&own->received);
    while (own->held.first != NULL)
        heap_free(own->station->heap, tasks_take(&own->held));
    own->transfers_ended++;
    own->donating = false;
    own->donated = 0;
    own->sent_meanwhile = 0;
}

static void donate_piece(struct lockstep_group *own)
{
    struct lockstep_station *station = own->station;
    struct lockstep_state *state = &own->saved;
    struct word_state fields = {
        own->group->transfer.view, own->donated, state->size, own->change.joined, own->change.gone, own->change.left,
    };
    uint8_t encoded[MESSAGE_HEAD_SIZE_MAX];
    struct outgoing word = {WORD_STATE, MANNER_FIFO, own->group->name, word_encode(WORD_STATE, &fields, encoded), 0};
    size_t rest = state->size - own->donated, most = outbox_data_max(&station->outbox, &word);
    size_t size = rest < most ? rest : most;
    uint8_t *data = outbox_add(&station->outbox, &word, size);
    if (data == NULL)
        station_out_of_memory(station);
    else
        state_read(state, data, size);
    own->donated += size;
    own->donating = size < rest;
}

bool transfer_is_due(const struct lockstep_station *station)
{
    return station->table.first[CHORE_DONATE] != NULL && !outbox_waits(&station->outbox, station->last_donated);
}

/* Half a queue at a time, and more only when that is gone: so states and messages share the stream, whatever the
 * program sends. Groups take turns, so a small state does not wait behind a large one. */
void transfer_donate(struct lockstep_station *station)
{
    struct outbox *outbox = &station->outbox;
    if (!transfer_is_due(station))
        return;
    size_t end = outbox_bytes(outbox) + station->queue_bytes_max / 2;
    struct group *group;
    while (station->failure == NULL && outbox_bytes(outbox) <= end &&
           (group = table_take(&station->table, CHORE_DONATE)) != NULL) {
        if (group->own == NULL || !group->own->donating)
            continue;
        donate_piece(group->own);
        station->last_donated = outbox->next_number - 1;
        if (group->own->donating)
            table_list(&station->table, group, CHORE_DONATE);
    }
}

/* ---- the needy ---- */

static void call_restore(struct task *task)
{
    struct span state = buffer_span(task_data(task));
    task->own->options.restore(task->own->options.context, state.data != NULL ? (const void *)state.data : "",
                               state.size);
}

static void end_restore(struct task *task)
{
    task->station->callbacks++;
    buffer_free(task_data(task));
}

static void restore(struct lockstep_group *own, const struct word_state *fields)
{
    static const struct task_kind restore_task = {.call = call_restore, .end = end_restore};
    struct task *task = task_make(own->station, own, &restore_task, sizeof own->received);
    if (task == NULL)
        return;
    *(struct buffer *)task_data(task) = own->received;
    buffer_init(&own->received, own->station->heap);
    task->slow = SLOW_RESTORE;
    backlog_add(task);
    membership_enter(own, (struct change){fields->joined, fields->gone, fields->left}, true);
    multicast_deliver_held(own);
}

bool transfer_hear(struct lockstep_station *station, uint32_t place, const struct word *word)
{
    const struct word_state *fields = &word->fields.state;
    struct group *group = table_find(&station->table, word->name);
    if (group == NULL || group->transfer.donor != set_of(place) || group->transfer.view != fields->transfer)
        return true; /* of a transfer that has ended */
    if (fields->offset != group->transfer.bytes || fields->total < fields->offset ||
        word->data.size > fields->total - fields->offset || (uint64_t)fields->gone >> station->spec.member_count != 0)
        return false;
    struct lockstep_group *own = group->own;
    bool needed = own != NULL && own->options.restore != NULL && (group->needy & station->self) != 0;
    if (needed && (!buffer_reserve(&own->received, fields->total - fields->offset) ||
                   !buffer_append(&own->received, word->data.data, word->data.size))) {
        station_out_of_memory(station);
        return true;
    }
    group->transfer.bytes += word->data.size;
    if (group->transfer.bytes < fields->total)
        return true;
    group->holders |= group->needy;
    group->needy = 0;
    group->transfer.donor = 0;
    if (needed)
        restore(own, fields);
    if (own != NULL)
        transfer_end(own);
    return true;
}
