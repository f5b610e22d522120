/* Comparing ranges in advance (long_compare.h). */
#include "front/etcd/long_compare.h"

#include "service/names/names_wire.h"

/* A shorter beginning of a note's key only leaves a few more keys to the Txn. */
enum { NOTED_KEY_SIZE_MAX = 1024 };

struct long_compare {
    struct buffer command, compares;
    size_t plain_size; /* of the command without notes */
    enum etcd_asking asking;
    etcd_answered *answered;
    uint32_t group;
    struct wire left;             /* the compares behind the present one */
    struct names_compare compare; /* its key is where the next piece begins; empty: all are done */
    struct buffer next;
    struct names_compare_note note;
    bool is_asking, has_failed, is_sent;
};

static void begin_next_compare(struct long_compare *state)
{
    state->note = (struct names_compare_note){.oldest = INT64_MAX};
    state->compare = (struct names_compare){.number = 0};
    if (state->left.rest.size > 0)
        wire_compare(&state->left, &state->compare);
    state->has_failed |= state->compare.end.size > 0 && state->compare.key.size == 0;
}

static void take_piece(struct long_compare *state, struct span bytes)
{
    struct names_answer answer;
    state->has_failed = !names_answer_open(bytes, &answer) || answer.error != NAMES_OK;
    if (state->has_failed)
        return;
    struct wire piece = {.rest = answer.rest};
    struct span next = wire_bytes(&piece);
    bool goes_on = wire_u8(&piece) != 0;
    state->note.oldest = answer.revision < state->note.oldest ? answer.revision : state->note.oldest;
    state->note.newest = answer.revision > state->note.newest ? answer.revision : state->note.newest;
    if (goes_on) {
        buffer_clear(&state->next);
        state->has_failed = piece.bad || next.size == 0 || !buffer_append(&state->next, next.data, next.size);
        state->compare.key = buffer_span(&state->next);
        return;
    }
    state->note.next = span_of(next.data, next.size < NOTED_KEY_SIZE_MAX ? next.size : NOTED_KEY_SIZE_MAX);
    state->has_failed = piece.bad || !names_add_note(&state->command, &state->note);
    begin_next_compare(state);
}

static void on_piece(const struct ask *ask, const struct answer *answer)
{
    struct etcd_call *call = ask->context;
    struct long_compare *state = call->state;
    state->is_asking = false;
    take_piece(state, answer->kind == ANSWER_VALUE ? answer->bytes : span_string(""));
    etcd_call_wake(call);
    etcd_call_release(call);
}

static void read_piece(struct etcd_call *call, struct long_compare *state)
{
    struct etcd_front *front = call->front;
    buffer_clear(&front->command);
    state->has_failed = !names_compose_compare(&front->command, &state->compare);
    if (state->has_failed)
        return;
    struct span command = buffer_span(&front->command);
    if (etcd_read_here(front, command, &front->reply)) {
        take_piece(state, buffer_span(&front->reply));
        return;
    }
    state->is_asking = ask_begin(
        &front->access,
        &(struct ask){.group = state->group, .read = true, .command = command, .done = on_piece, .context = call});
    state->has_failed = !state->is_asking;
    if (state->is_asking)
        etcd_call_retain(call);
}

static void send_txn(struct etcd_call *call, struct long_compare *state)
{
    if (state->has_failed || state->command.size > call->front->access.command_bytes_max ||
        state->command.size > NAMES_REQUEST_BYTES_MAX)
        state->command.size = state->plain_size;
    (void)names_end(&(struct names_writer){.out = &state->command});
    state->is_sent = true;
    etcd_call_ask(call, buffer_span(&state->command), state->asking, state->answered);
    buffer_free(&state->command);
}

void long_compare_resume(struct etcd_call *call)
{
    struct long_compare *state = call->state;
    if (state == NULL || state->is_asking || state->is_sent)
        return;
    state->has_failed |= !call->front->group.exists || call->front->group.number != state->group;
    if (!state->has_failed && state->compare.key.size > 0)
        read_piece(call, state);
    if (state->has_failed || state->compare.key.size == 0)
        send_txn(call, state);
    else if (!state->is_asking)
        etcd_call_wake(call);
}

void long_compare_begin(struct etcd_call *call, struct span command, struct buffer *compares, enum etcd_asking asking,
                        etcd_answered *answered)
{
    struct heap *heap = call->front->access.heap;
    struct long_compare *state = call->state = heap_alloc(heap, sizeof *state);
    if (state == NULL) {
        etcd_call_lacks_memory(call);
        return;
    }
    *state = (struct long_compare){.command.heap = heap,
                                   .compares = *compares,
                                   .plain_size = command.size,
                                   .asking = asking,
                                   .answered = answered,
                                   .group = call->front->group.number,
                                   .left.rest = buffer_span(compares),
                                   .next.heap = heap};
    buffer_init(compares, heap);
    if (!buffer_append(&state->command, command.data, command.size)) {
        etcd_call_lacks_memory(call);
        return;
    }
    begin_next_compare(state);
    long_compare_resume(call);
}

void long_compare_end(struct etcd_call *call)
{
    struct long_compare *state = call->state;
    if (state == NULL)
        return;
    buffer_free(&state->command);
    buffer_free(&state->compares);
    buffer_free(&state->next);
    heap_free(call->front->access.heap, state);
}
