/* The laboratory's program, and its clients (message_logging.h). */
#include "base/hash.h"
#include "base/panic.h"
#include "contract/command.h"
#include "lessons/logging/message_logging_member.h"

static void tally(struct relay_tally *tally, uint64_t name)
{
    *tally = (struct relay_tally){tally->count + 1, hash_mix(tally->digest, name)};
}

/* ---- the program ---- */

static void note_delivery(struct relay_member *self, uint32_t from, const uint8_t *message)
{
    const struct logger *logger = &self->logger;
    bool replayed = logger->position <= logger->peers[logger->options.self].known;
    effect_note(self->out, replayed ? "replays m#" : "delivers m#", load_u64(message));
    if (replayed)
        return;
    memmove(self->recent, self->recent + 1, sizeof self->recent - sizeof *self->recent);
    self->recent[RELAY_RECENT - 1] = (struct relay_delivery){logger->position, load_u64(message)};
    if (logger->options.scheme == LOGGER_CAUSAL && from != logger->options.self &&
        logger->peers[from].known < load_u64(message + 8))
        self->broken = "LOG-5 a message was delivered without the determinants on which it depends";
}

static void handle(void *context, uint32_t from, struct span message)
{
    struct relay_member *self = context;
    struct relay_state *state = &self->state;
    if (message.size != RELAY_SIZE)
        return;
    state->digest = hash_mix(state->digest, load_u64(message.data) + from) | 1;
    if (from < self->spec->member_count) {
        state->delivered++;
        tally(&state->received[from], load_u64(message.data));
        note_delivery(self, from, message.data);
    }
    uint8_t next[RELAY_SIZE];
    uint64_t route = load_u64(message.data + 16);
    store_u64(next, state->digest);
    for (; (uint8_t)route == '!'; route >>= 8)
        logger_output(&self->logger, span_of(next, 8));
    uint32_t to = (uint32_t)(uint8_t)route - '1';
    if (to >= self->spec->member_count)
        return;
    store_u64(next + 8, self->logger.position);
    store_u64(next + 16, route >> 8);
    tally(&state->sent[to], state->digest);
    logger_send(&self->logger, to, span_of(next, sizeof next));
}

static bool save(void *context, struct buffer *out)
{
    const struct relay_member *self = context;
    return buffer_append(out, &self->state, sizeof self->state);
}

static void restore(void *context, struct span state)
{
    struct relay_member *self = context;
    if (state.size == sizeof self->state)
        memcpy(&self->state, state.data, state.size);
}

/* This sink forgets its numbers in a crash, so the laboratory sees every output that is offered again. */
static bool emit(void *context, uint64_t number, struct span output)
{
    struct relay_member *self = context;
    invariant(self->output_count < RELAY_OUTPUTS_MAX, "a turn emits a few outputs");
    self->outputs[self->output_count++] = (struct relay_tally){number, load_u64(output.data)};
    effect_note(self->out, "output #", number);
    return true;
}

static void rolls_back(void *context, uint64_t position)
{
    struct relay_member *self = context;
    uint64_t first = 0;
    for (uint32_t i = RELAY_RECENT; i-- > 0;)
        if (self->recent[i].position > position) {
            first = self->recent[i].name;
            self->recent[i].position = 0;
        }
    if (first == 0)
        return;
    effect_note(self->out, "orphan: depends on m#", first);
    effect_note(self->out, "rolls back to before m#", first);
}

struct logger_door relay_door(struct relay_member *self)
{
    return (struct logger_door){self,         .handle = handle,        .save = save, .restore = restore,
                                .emit = emit, .rolls_back = rolls_back};
}

/* ---- its clients ---- */

static bool read_route(const struct relay_member *self, struct span arguments, uint8_t route[RELAY_STEPS_MAX])
{
    const struct logger_options *options = &self->logger.options;
    struct span word = {0};
    argument_next(&arguments, &word);
    const uint8_t explored[] = {(uint8_t)('1' + (options->self + 1) % options->count), '!',
                                (uint8_t)('1' + options->self), '!'};
    if (word.size == 1 && word.data[0] < ' ')
        word = span_of(explored, sizeof explored);
    for (size_t i = 0; i < word.size; i++) {
        if (i == RELAY_STEPS_MAX || (word.data[i] != '!' && (uint32_t)word.data[i] - '1' >= options->count))
            return false;
        route[i] = word.data[i];
    }
    return word.size > 0;
}

/* NULL, or the error with which the command is refused. */
static const char *take_input(struct relay_member *self, const struct command *command, uint64_t request)
{
    uint8_t input[RELAY_SIZE] = {0};
    if (!read_route(self, command->arguments, input + 16))
        return "ERR it is RELAY route, with up to 8 steps: the digit of a member, or ! for an output";
    if (self->asker_count == RELAY_ASKERS_MAX || !logger_has_room(&self->logger))
        return "BUSY too much input is waiting at this member";
    store_u64(input, hash_mix(self->logger.inputs, self->spec->self));
    logger_input(&self->logger, span_of(input, sizeof input));
    self->askers[self->asker_count++] = (struct relay_asker){request, self->logger.inputs};
    return NULL;
}

/* Once one command of a bundle is refused, so are those behind it. */
void relay_ask(struct relay_member *self, const struct event_request *request)
{
    uint64_t number = request->first_number, end = number + request->count;
    struct bundle bundle = {0};
    struct command command;
    const char *refusal = bundle_open(request->bytes, &bundle) ? NULL : "ERR malformed bundle";
    if (self->damaged || self->full)
        refusal = "MISCONF the disk of this member is damaged or full";
    for (; refusal == NULL && command_next(&bundle.commands, &command); number += refusal == NULL)
        if (number > self->highest_request)
            refusal = take_input(self, &command, number);
    number = number > self->highest_request ? number : self->highest_request + 1;
    if (refusal != NULL && number < end)
        effect_reply(self->out, REPLY_REFUSED, false, number, (uint32_t)(end - number), span_string(refusal));
    if (end > self->highest_request + 1)
        self->highest_request = end - 1;
}

uint64_t relay_logged(const struct relay_member *self)
{
    const struct logger *logger = &self->logger;
    uint64_t logged = logger->peers[logger->options.self].stable;
    return logger->options.scheme == LOGGER_SENDER_BASED ? logger->committed : logged;
}

void relay_note_logged(struct relay_member *self, uint64_t before)
{
    for (const struct relay_delivery *each = self->recent; each < self->recent + RELAY_RECENT; each++)
        if (each->position > before && each->position <= relay_logged(self))
            effect_note(self->out, "logs m#", each->name);
}

void relay_written(struct relay_member *self)
{
    uint64_t before = relay_logged(self);
    logger_written(&self->logger);
    relay_note_logged(self, before);
    uint32_t count = 0;
    for (; count < self->asker_count && self->askers[count].input <= self->logger.inputs_durable; count++)
        effect_reply(self->out, REPLY_ANSWER, false, self->askers[count].request, 1, span_string("+OK\r\n"));
    self->asker_count -= count;
    memmove(self->askers, self->askers + count, self->asker_count * sizeof *self->askers);
}
