/* Active replication with a sequencer (active_replication.h). */
#include "lessons/replica/copies/active_replication.h"

enum { GETSEQ = COPIES_MESSAGES, SEQ };
enum { SEQUENCER = 0 };

static const struct message_type message_types[] = {
    COPIES_MESSAGE_TYPES,
    [GETSEQ] = COPIES_WRITE_TYPE("GETSEQ"),
    [SEQ] = COPIES_SIGNAL_TYPE("SEQ"),
};

static void serve(struct copies *self, const struct write *command)
{
    if (command->kind == WRITE_GET || self->latest[self->place].ticket == command->ticket) {
        copies_finish(self, copies_find(&self->keys, &command->key));
    } else if (self->due && (self->exposed || copies_accepts(self))) {
        self->exposed = true;
        copies_send(self, 1u << SEQUENCER, GETSEQ, command);
    }
}

/* A request that is repeated gets the same number. */
static void on_getseq(struct copies *self, const struct write *operation)
{
    const struct write *latest = &self->latest[operation->writer];
    bool is_new = operation->ticket > latest->ticket && copies_append(self, *operation);
    if (operation->writer == SEQUENCER || operation->ticket != latest->ticket)
        return;
    for (uint32_t place = 0; is_new && place < self->count; place++)
        self->sent[place] += self->sent[place] + 1 == latest->number; /* the first sending is the writer's */
    copies_send(self, 1u << operation->writer, SEQ, latest);
}

static bool hear(struct copies *self, uint32_t from, uint16_t type, struct write *body)
{
    if (type == GETSEQ && self->place == SEQUENCER)
        on_getseq(self, body);
    if (type == SEQ && from == SEQUENCER && self->phase == COPIES_SERVING &&
        body->ticket == self->request.command.ticket) {
        struct write operation = self->request.command;
        operation.number = body->number;
        copies_send(self, ~(1u << SEQUENCER), COPIES_UPDATE, &operation);
        if (copies_lack(self, ACTIVE_ANSWERS_EARLY))
            copies_finish(self, NULL);
    }
    if (type == COPIES_UPDATE && body->number > self->have[0] && copies_lack(self, ACTIVE_NO_HOLD_BACK))
        body->number = self->have[0] + 1;
    return true;
}

/* Without the others' operations, the sequencer could send a member only its own, up to the next gap. */
static void release_own_only(struct copies *self)
{
    for (uint32_t place = SEQUENCER + 1; place < self->count; place++) {
        uint64_t *released = &self->released[place];
        for (*released = self->acked[place]; *released < self->have[0]; ++*released)
            if (self->streams[0].list[*released].writer != SEQUENCER)
                break;
    }
}

static bool advance(struct copies *self, bool tick)
{
    (void)tick;
    if (self->place == SEQUENCER && copies_lack(self, ACTIVE_GAP_NOT_FILLED))
        release_own_only(self);
    else if (self->place == SEQUENCER)
        copies_release(self, self->others);
    return false;
}

static const struct lesson lesson = {
    .size = sizeof(struct copies),
    .commands = 1 << WRITE_GET | 1 << WRITE_SET | 1 << WRITE_ADD | 1 << WRITE_MULTIPLY,
    .usage = "ERR active-replication takes only GET key, SET key value, ADD key number and MULTIPLY key key number",
    .one_stream = true,
    .serve = serve,
    .hear = hear,
    .advance = advance,
};

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed;
    return copies_create(heap, spec, &lesson);
}

const struct protocol active_replication_protocol = {
    .name = "active-replication",
    .summary = "Every member executes every operation, in the order of the numbers that a sequencer gives out.",
    .timers = copies_timers,
    .ablations = (const char *const[]){"gap-not-filled", "no-hold-back", "answers-early", NULL},
    .create = create,
    COPIES_PROTOCOL(message_types),
};
