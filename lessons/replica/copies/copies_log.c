/* Cutting the log (copies.h). All groups of a node share one log, so a record that stays would keep the others' too.
 *
 * A lesson's state mixes what its records say with what a crash must take away. So each member has a *twin*, which gets
 * nothing but the writes that are stored, and is therefore the state that a restart would make. A checkpoint's part is
 * that twin: a head, the lesson's own bytes, the keys and the streams. They are laid out as in memory, so a member
 * whose part was written by a build with other sizes counts as one that has lost its disk. */
#include "base/array.h"
#include "base/panic.h"
#include "lessons/replica/copies/copies_internal.h"

struct part_head {
    uint64_t lesson_size, place, lives, lost, clock, epoch, key_count;
    uint64_t have[COPIES_MEMBERS_MAX];
    struct write latest[COPIES_MEMBERS_MAX];
};

static size_t own_size(const struct copies *self)
{
    return self->lesson->size - sizeof *self;
}

/* What a part says of the lesson's size. `struct copies` has pointers, so it counts with a fixed size: otherwise the
 * part's digest would differ between machines. */
static uint64_t stated_size(const struct copies *self)
{
    enum { COPIES_BYTES = 9520 };
    return COPIES_BYTES + own_size(self);
}

static void fill(struct heap *heap, struct writes *writes, const void *list, uint32_t count)
{
    bool room = array_reserve(heap, &writes->list, &writes->capacity, count);
    invariant(room, "heap_size() has room for all writes");
    if (count > 0)
        memcpy(writes->list, list, count * sizeof *writes->list);
    writes->count = count;
}

void copies_log_start(struct copies *self)
{
    struct copies *twin = self->twin = heap_alloc_zero(self->heap, self->lesson->size);
    invariant(twin != NULL, "heap_size() has room for the twin");
    memcpy(twin, self, self->lesson->size);
    twin->keys = (struct writes){0};
    fill(self->heap, &twin->keys, self->keys.list, self->keys.count);
}

/* The twin borrows the member's streams, which hold nothing but what is stored. */
void copies_log_write(struct copies *self, const struct write *write)
{
    struct copies *twin = self->twin;
    memcpy(twin->streams, self->streams, sizeof twin->streams);
    memcpy(twin->have, self->have, sizeof twin->have);
    if (copies_enter_key(twin, write))
        copies_apply(twin, write);
}

static void write_part(struct copies *self)
{
    const struct copies *twin = self->twin;
    struct part_head head = {stated_size(self),
                             self->place,
                             self->lives,
                             self->lost,
                             twin->clock,
                             twin->epoch,
                             .key_count = twin->keys.count};
    size_t writes = twin->keys.count;
    memcpy(head.latest, twin->latest, sizeof head.latest);
    for (uint32_t place = 0; place < self->count; place++)
        writes += head.have[place] = self->have[place];
    struct buffer *part = &self->part;
    bool room = buffer_reserve(part, sizeof head + own_size(self) + writes * sizeof(struct write)) &&
                buffer_append(part, &head, sizeof head) && buffer_append(part, twin + 1, own_size(self)) &&
                buffer_append(part, twin->keys.list, twin->keys.count * sizeof(struct write));
    for (uint32_t place = 0; room && place < self->count; place++)
        room = buffer_append(part, self->streams[place].list, self->have[place] * sizeof(struct write));
    invariant(room, "heap_size() has room for a checkpoint's part");
}

/* The checkpoint waits until all that it stands for is durable. */
void copies_log_step(struct copies *self, const struct event *event)
{
    if (event->kind == EVENT_STATE)
        buffer_free(&self->part);
    if (self->part.size > 0)
        return;
    self->cut_due |= event->kind == EVENT_STORED && event->stored.cut != 0;
    if (!self->cut_due || self->stored < self->written)
        return;
    self->cut_due = false;
    write_part(self);
    effect_checkpoint(self->out, self->written + 1, buffer_span(&self->part));
}

static void take_writes(struct copies *self, struct span *part, struct writes *writes, uint64_t count)
{
    fill(self->heap, writes, span_take(part, count * sizeof(struct write)), (uint32_t)count);
}

bool copies_log_restore(struct copies *self, struct span part)
{
    struct part_head head;
    if (part.size < sizeof head)
        return false;
    memcpy(&head, span_take(&part, sizeof head), sizeof head);
    uint64_t writes = head.key_count;
    for (uint32_t place = 0; place < self->count; place++) {
        if (head.have[place] > COPIES_WRITES_MAX)
            return false;
        writes += head.have[place];
    }
    if (head.lesson_size != stated_size(self) || head.place != self->place || head.key_count > COPIES_TABLE_MAX ||
        part.size != own_size(self) + writes * sizeof(struct write))
        return false;
    self->lives = head.lives;
    self->clock = head.clock;
    self->epoch = head.epoch;
    memcpy(self->latest, head.latest, sizeof head.latest);
    memcpy(self + 1, span_take(&part, own_size(self)), own_size(self));
    take_writes(self, &part, &self->keys, head.key_count);
    for (uint32_t place = 0; place < self->count; place++)
        take_writes(self, &part, &self->streams[place], self->have[place] = head.have[place]);
    return head.lost == 0;
}
