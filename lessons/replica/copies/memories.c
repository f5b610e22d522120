/* Causal memory and weak consistency (memories.h). */
#include "lessons/replica/copies/memories.h"

#include "protocol/clock/vector_clock.h"

static const struct message_type message_types[] = {COPIES_MESSAGE_TYPES};

bool memories_append(struct copies *self, struct write write)
{
    write.stamp = self->clock + 1;
    memcpy(write.vector, self->have, sizeof write.vector);
    write.vector[self->place]++;
    return copies_append(self, write);
}

bool memories_admit(const struct copies *self, const struct write *write)
{
    return vector_admits(self->have, write->vector, write->stream, self->count);
}

static void access_locally(struct copies *self, const struct write *command)
{
    if (command->kind == WRITE_GET || (copies_accepts(self) && memories_append(self, *command)))
        copies_finish(self, copies_find(&self->keys, &command->key));
}

/* ---- causal memory ---- */

static bool admits(const struct copies *self, const struct write *write)
{
    return copies_lack(self, CAUSAL_MEMORY_NO_HOLD_BACK) || memories_admit(self, write);
}

static bool release_all(struct copies *self, bool tick)
{
    (void)tick;
    copies_release(self, self->others);
    return false;
}

static void *create_causal(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct lesson lesson = {
        .size = sizeof(struct copies),
        .commands = 1 << WRITE_GET | 1 << WRITE_SET,
        .usage = "ERR causal-memory takes only GET key and SET key value, without options",
        .serve = access_locally,
        .admits = admits,
        .advance = release_all,
    };
    (void)seed;
    return copies_create(heap, spec, &lesson);
}

const struct protocol causal_memory_protocol = {
    .name = "causal-memory",
    .summary = "Reads and writes never wait, and a write is applied only after the writes that may have caused it.",
    .timers = copies_timers,
    .ablations = (const char *const[]){"no-hold-back", NULL},
    .create = create_causal,
    COPIES_PROTOCOL(message_types),
};

/* ---- weak consistency ---- */

static void serve_weak(struct copies *self, const struct write *command)
{
    if (command->kind != WRITE_SYNC) {
        access_locally(self, command);
        return;
    }
    copies_release(self, self->others);
    self->exposed = true;
    if (copies_acked_by(self, self->others) == self->have[self->place] || copies_lack(self, WEAK_SYNC_DOES_NOT_WAIT))
        copies_finish(self, NULL);
}

static void apply_weak(struct copies *self, const struct write *write)
{
    if (copies_lack(self, WEAK_LAST_ARRIVAL_WINS))
        copies_execute(&self->keys, write);
    else
        copies_keep_later(self, write);
}

static void *create_weak(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct lesson lesson = {
        .size = sizeof(struct copies),
        .commands = 1 << WRITE_GET | 1 << WRITE_SET | 1 << WRITE_SYNC,
        .usage = "ERR weak-consistency takes only GET key, SET key value and SYNC",
        .serve = serve_weak,
        .apply = apply_weak,
    };
    (void)seed;
    return copies_create(heap, spec, &lesson);
}

const struct protocol weak_consistency_protocol = {
    .name = "weak-consistency",
    .summary = "Writes stay at their member until it synchronises, and then reach all members.",
    .timers = copies_timers,
    .ablations = (const char *const[]){"sync-does-not-wait", "last-arrival-wins", NULL},
    .create = create_weak,
    COPIES_PROTOCOL(message_types),
};
