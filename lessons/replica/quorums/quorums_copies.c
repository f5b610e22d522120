/* A member as the keeper of copies: it answers QUERY and INSTALL, and keeps its copies in the log.
 *
 * An answer leaves only when the copy that it tells of is on disk. Each new version is a record. When the node wants
 * the log cut, the copies with old records are stored again, and a checkpoint then drops all records before the oldest
 * one that is still needed. The checkpoint itself holds one byte, which says whether the member has lost its disk. */
#include "base/array.h"
#include "base/hash.h"
#include "base/panic.h"
#include "lessons/replica/quorums/quorums_internal.h"

bool versioned_read(struct version version, uint32_t key_size, struct span pair, struct versioned *out)
{
    if (pair.size > QUORUMS_PAIR_SIZE_MAX || key_size > pair.size || version.counter > INT64_MAX)
        return false;
    out->version = version;
    out->key_size = key_size;
    out->size = (uint32_t)pair.size;
    if (pair.size > 0)
        memcpy(out->pair, pair.data, pair.size);
    return true;
}

struct quorums_offer versioned_offer(const struct versioned *versioned, uint64_t ticket, struct effects *out)
{
    return (struct quorums_offer){.ticket = ticket,
                                  .counter = versioned->version.counter,
                                  .writer = versioned->version.writer,
                                  .key_size = versioned->key_size,
                                  .pair = effects_copy(out, versioned->pair, versioned->size)};
}

uint64_t quorums_key_hash(const struct versioned *versioned)
{
    static const uint64_t hash_key[2] = {0};
    return hash_keyed(hash_key, versioned->pair, versioned->key_size);
}

/* ---- the copies ---- */

struct quorums_copy *quorums_find(const struct quorums *self, struct span key)
{
    for (uint32_t i = 0; i < self->copy_count; i++)
        if (span_equal(versioned_key(&self->copies[i].held), key))
            return &self->copies[i];
    return NULL;
}

const char *quorums_cannot_store(const struct quorums *self, struct span key)
{
    if (self->disk_full)
        return "MISCONF the disk of this node is full; the command has not been executed";
    if (self->copy_count == QUORUMS_KEYS_MAX && quorums_find(self, key) == NULL)
        return "ERR a group of registers holds at most 1024 keys; create another group for more";
    return NULL;
}

static struct quorums_copy *put(struct quorums *self, const struct versioned *versioned)
{
    struct quorums_copy *copy = quorums_find(self, versioned_key(versioned));
    if (copy == NULL) {
        copy = array_push(self->heap, &self->copies, &self->copy_count, &self->copy_capacity);
        invariant(copy != NULL, "heap_size() has room for all copies");
        copy->checked = (struct version){0};
    }
    copy->held.version = versioned->version;
    copy->held.key_size = versioned->key_size;
    copy->held.size = versioned->size;
    memcpy(copy->held.pair, versioned->pair, versioned->size);
    return copy;
}

static void store(struct quorums *self, struct quorums_copy *copy, struct effects *out)
{
    const struct versioned *held = &copy->held;
    const struct quorums_copy_record record = {.counter = held->version.counter,
                                               .writer = held->version.writer,
                                               .key_size = held->key_size,
                                               .pair = effects_copy(out, held->pair, held->size)};
    self->written = copy->position = effect_store(out, &quorums_records, 0, QUORUMS_COPY, &record);
}

const struct quorums_copy *quorums_keep(struct quorums *self, const struct versioned *offered, struct effects *out)
{
    struct quorums_copy *copy = quorums_find(self, versioned_key(offered));
    if (copy != NULL && !version_is_older(copy->held.version, offered->version) &&
        !(quorums_lack(self, QUORUMS_OLDER_OVERWRITES) && version_is_older(offered->version, copy->held.version)))
        return copy;
    if (quorums_cannot_store(self, versioned_key(offered)) != NULL)
        return NULL;
    copy = put(self, offered);
    store(self, copy, out);
    return copy;
}

/* ---- messages ---- */

/* Only the incarnation that asked may get the answer, because the next one uses the same tickets again. */
static void answer(const struct quorums *self, const struct event_message *question, enum quorums_message type,
                   const void *body, const struct quorums_copy *copy, struct effects *out)
{
    struct effect_send *send = effect_send_one(out, &quorums_messages, 0, (uint16_t)type, body, question->from.node);
    send->to_incarnation = question->incarnation;
    if (copy != NULL && copy->position > self->stored && !quorums_lack(self, QUORUMS_ACK_BEFORE_STORED))
        send->after = copy->position;
}

void quorums_on_query(const struct quorums *self, const struct event_message *message, struct effects *out)
{
    const struct quorums_query *query = message->body;
    const struct quorums_copy *copy = quorums_find(self, query->key);
    struct quorums_offer have = {.ticket = query->ticket};
    if (copy != NULL)
        have = versioned_offer(&copy->held, query->ticket, out);
    answer(self, message, QUORUMS_HAVE, &have, copy, out);
}

void quorums_on_install(struct quorums *self, const struct event_message *message, struct effects *out)
{
    const struct quorums_offer *install = message->body;
    struct versioned offered;
    if (install->counter == 0 || !versioned_read((struct version){install->counter, install->writer}, install->key_size,
                                                 install->pair, &offered))
        return;
    const struct quorums_copy *copy = quorums_keep(self, &offered, out);
    if (copy != NULL)
        answer(self, message, QUORUMS_INSTALLED, &(struct quorums_installed){install->ticket}, copy, out);
}

/* ---- the disk ---- */

static bool restore_copy(struct quorums *self, const struct event_restore *restore)
{
    const struct quorums_copy_record *record = restore->body;
    struct versioned held;
    if (restore->type != QUORUMS_COPY ||
        !versioned_read((struct version){record->counter, record->writer}, record->key_size, record->pair, &held) ||
        quorums_cannot_store(self, versioned_key(&held)) != NULL)
        return false;
    put(self, &held)->position = restore->position;
    return true;
}

void quorums_on_restore(struct quorums *self, const struct event_restore *restore)
{
    switch (restore->kind) {
    case RESTORE_PART:
        self->lost |= restore->part.size != 1 || restore->part.data[0] != 0;
        break;
    case RESTORE_RECORD:
        self->lost |= !restore_copy(self, restore);
        break;
    case RESTORE_GAP:
        self->lost = true;
        break;
    }
}

void quorums_on_start(struct quorums *self, const struct event_start *start, struct effects *out)
{
    self->incarnation = start->incarnation;
    self->written = self->stored = start->position;
    self->lost |= start->kind == START_AMNESIAC;
    if (!self->lost)
        return;
    self->copy_count = 0;
    self->written = effect_store(out, &quorums_records, 0, QUORUMS_LOST, &(struct quorums_lost_record){1});
    effect_note(out, "its copies are lost: it no longer votes", 0);
}

void quorums_on_stored(struct quorums *self, const struct event_stored *stored)
{
    self->disk_full = stored->room_bytes == 0;
    if (stored->position > self->stored)
        self->stored = stored->position;
    if (stored->cut != 0 && self->compaction == COMPACTION_NONE) {
        self->compaction = COMPACTION_REWRITING;
        self->cut = stored->cut <= self->written ? stored->cut : self->written + 1;
    }
}

/* Returns true when all is done that can be. On a full disk the old records stay. */
static bool rewrite_some(struct quorums *self, struct effects *out)
{
    uint32_t rewritten = 0;
    for (uint32_t i = 0; i < self->copy_count && !self->disk_full; i++) {
        if (self->copies[i].position >= self->cut)
            continue;
        if (rewritten++ == QUORUMS_REWRITES_MAX)
            return false;
        store(self, &self->copies[i], out);
    }
    return true;
}

/* Each piece waits until the one before it is on disk. So does the checkpoint, because a record may be dropped only
 * when the one that replaces it is durable. */
void quorums_compact(struct quorums *self, struct effects *out)
{
    if (self->compaction == COMPACTION_REWRITING && self->stored >= self->ready_at) {
        bool done = rewrite_some(self, out);
        self->ready_at = self->written;
        if (!done)
            return;
        self->compaction = COMPACTION_WAITING;
        self->keep_from = self->written + 1;
        for (uint32_t i = 0; i < self->copy_count; i++)
            if (self->copies[i].position < self->keep_from)
                self->keep_from = self->copies[i].position;
    }
    if (self->compaction == COMPACTION_WAITING && self->stored >= self->ready_at) {
        const uint8_t lost = self->lost;
        self->compaction = COMPACTION_CHECKPOINTING;
        effect_checkpoint(out, self->keep_from, effects_copy(out, &lost, 1));
    }
}
