/* The commands of a member's clients, which it executes one at a time (copies.h). */
#include "base/panic.h"
#include "contract/command.h"
#include "contract/copies_ops.h"
#include "contract/reply.h"
#include "lessons/replica/copies/copies_internal.h"

/* A letter for each argument: k is the key, v the value, and n the amount. */
static const struct {
    uint16_t op;
    const char *arguments;
} forms[WRITE_KINDS] = {
    [WRITE_GET] = {COPIES_OP_GET, "k"},         [WRITE_SET] = {COPIES_OP_SET, "kv"},
    [WRITE_ADD] = {COPIES_OP_ADD, "kn"},        [WRITE_MULTIPLY] = {COPIES_OP_MULTIPLY, "kvn"},
    [WRITE_SYNC] = {COPIES_OP_SYNC, ""},        [WRITE_ACQUIRE] = {COPIES_OP_ACQUIRE, "k"},
    [WRITE_RELEASE] = {COPIES_OP_RELEASE, "k"}, [WRITE_MOVE] = {COPIES_OP_MOVE, "n"},
};

/* ---- the queue ---- */

static const char *read_argument(char letter, struct span argument, struct write *out)
{
    if (letter == 'n') {
        bool fits = number_parse_i64(argument, &out->amount) && out->amount >= -COPIES_AMOUNT_MAX &&
                    out->amount <= COPIES_AMOUNT_MAX;
        return fits ? NULL : "ERR the number must be an integer from -1000000000 to 1000000000";
    }
    if (argument.size > COPIES_WORD_SIZE_MAX)
        return "ERR a key and a value take at most 32 bytes each in a lesson on replication";
    struct word *word = letter == 'k' ? &out->key : &out->value;
    word->size = (uint8_t)argument.size;
    memcpy(word->bytes, argument.data, argument.size);
    return NULL;
}

/* Returns NULL, or the text of the error that answers the command. */
static const char *read_command(const struct copies *self, struct command *command, struct write *out)
{
    for (uint32_t kind = 0; kind < WRITE_KINDS; kind++)
        if ((self->lesson->commands >> kind & 1) != 0 && forms[kind].op == command->op &&
            strlen(forms[kind].arguments) == command->argc)
            out->kind = (uint8_t)kind;
    if (out->kind == WRITE_NONE)
        return self->lesson->usage;
    if ((command->flags & COPIES_FLAG_DATABASE) != 0)
        return "ERR a lesson on replication has only database 0; SELECT 0 first";
    if (out->kind == WRITE_GET && (command->flags & COPIES_FLAG_TRACKED) != 0)
        return "ERR a lesson on replication sends no invalidations; turn CLIENT TRACKING off";
    const char *error = NULL;
    struct span argument;
    for (const char *at = forms[out->kind].arguments; error == NULL && argument_next(&command->arguments, &argument);)
        error = read_argument(*at++, argument, out);
    return error;
}

/* The node hands in again what is unanswered, so numbers that were seen before are skipped. */
void copies_on_request(struct copies *self, const struct event_request *request)
{
    uint64_t number = request->first_number, end = number + request->count;
    bool read = request->kind == REQUEST_READ;
    if (request->kind == REQUEST_COUNT) /* WAIT asks who has stored an index of the log, and there is no such log */
        effect_reply(self->out, REPLY_COUNT, false, number, request->count, (struct span){0});
    if (!read && request->kind != REQUEST_UPDATE)
        return;
    struct bundle bundle;
    struct command command;
    bool readable = bundle_open(request->bytes, &bundle) && bundle.level <= COMMAND_LEVEL;
    for (; readable && self->queue_count < COPIES_QUEUE_MAX && command_next(&bundle.commands, &command); number++) {
        if (number < self->next_number[read])
            continue;
        struct copies_request *entry = &self->queue[(self->queue_first + self->queue_count++) % COPIES_QUEUE_MAX];
        *entry = (struct copies_request){.number = number, .read = read};
        entry->error = read_command(self, &command, &entry->command);
    }
    number = number > self->next_number[read] ? number : self->next_number[read];
    if (number < end)
        effect_reply(self->out, REPLY_REFUSED, read, number, (uint32_t)(end - number),
                     span_string(readable ? "BUSY 32 commands wait at this member; the command has not been executed"
                                          : "ERR malformed bundle"));
    self->next_number[read] = end > number ? end : number;
    self->first_incomplete[read] = request->first_incomplete;
}

/* ---- the end of a command ---- */

static void answer(struct copies *self, enum copies_outcome outcome, struct span bytes)
{
    static const enum reply_kind kinds[] = {REPLY_ANSWER, REPLY_REFUSED, REPLY_INDETERMINATE};
    effect_reply(self->out, kinds[outcome], self->request.read, self->request.number, 1, bytes);
    self->outcome = outcome;
    self->phase = COPIES_IDLE;
    if (self->queue_count > 0)
        effect_again(self->out);
}

void copies_refuse(struct copies *self, const char *error)
{
    answer(self, COPIES_REFUSED, span_string(error));
}

void copies_finish(struct copies *self, const struct write *seen)
{
    self->seen = seen != NULL ? *seen : (struct write){0};
    self->after = self->written;
    self->phase = COPIES_STORING;
}

static void succeed(struct copies *self)
{
    buffer_clear(&self->answer);
    bool room = self->request.command.kind != WRITE_GET ? reply_simple(&self->answer, "OK")
                : self->seen.kind == WRITE_NONE         ? reply_null(&self->answer)
                                                        : reply_bulk(&self->answer, word_span(&self->seen.value));
    invariant(room, "heap_size() has room for an answer");
    answer(self, COPIES_DONE, effects_copy(self->out, self->answer.data, self->answer.size));
}

static void give_up(struct copies *self)
{
    if (self->exposed)
        answer(self, COPIES_UNKNOWN,
               span_string("INDETERMINATE a member that the write waits for does not answer; later reads may or may "
                           "not see it"));
    else
        copies_refuse(self,
                      "CLUSTERDOWN a member that the command waits for does not answer; it has not been executed");
}

/* ---- serving ---- */

bool copies_accepts(struct copies *self)
{
    const struct write *command = &self->request.command;
    if (self->disk_full)
        copies_refuse(self, "MISCONF the disk of this node is full; the command has not been executed");
    else if (self->have[copies_own_stream(self)] >= COPIES_WRITES_MAX)
        copies_refuse(self, "ERR this lesson keeps all its writes, and has reached 4096; create another group");
    else if (self->keys.count >= COPIES_KEYS_MAX && copies_find(&self->keys, &command->key) == NULL)
        copies_refuse(self, "ERR a lesson on replication holds at most 64 keys; create another group for more");
    else
        return copies_enter_key(self, command);
    return false;
}

/* A command for which the node has stopped waiting is dropped. */
static void begin(struct copies *self)
{
    while (self->phase == COPIES_IDLE && self->queue_count > 0) {
        const struct copies_request *next = &self->queue[self->queue_first];
        self->queue_first = (self->queue_first + 1) % COPIES_QUEUE_MAX;
        self->queue_count--;
        if (next->number < self->first_incomplete[next->read])
            continue;
        uint64_t ticket = self->request.command.ticket + 1;
        self->request = *next;
        self->request.command.ticket = ticket;
        self->request.command.writer = (uint8_t)self->place;
        self->phase = COPIES_SERVING;
        self->ticks = 0;
        self->due = true;
        self->exposed = false;
    }
}

void copies_serve(struct copies *self, bool tick)
{
    if (self->phase == COPIES_SERVING && tick) {
        self->due = true;
        if (++self->ticks == COPIES_TICKS_MAX) {
            give_up(self);
            return;
        }
    }
    begin(self);
    if (self->phase == COPIES_SERVING) {
        if (self->lost)
            copies_refuse(self, "CLUSTERDOWN this member has lost its disk; nothing was executed: ask another member");
        else if (self->request.error != NULL)
            copies_refuse(self, self->request.error);
        else
            self->lesson->serve(self, &self->request.command);
        self->due = false;
    }
    if (self->phase == COPIES_STORING && self->stored >= self->after)
        succeed(self);
}
