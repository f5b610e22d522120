/* Local-write with a moving primary, and entry consistency (ownership.h). */
#include "lessons/replica/copies/ownership.h"

enum { FETCH = COPIES_MESSAGES, TRANSFER };

static const struct message_type message_types[] = {
    COPIES_MESSAGE_TYPES,
    [FETCH] = COPIES_WRITE_TYPE("FETCH"),
    [TRANSFER] = COPIES_WRITE_TYPE("TRANSFER"),
};

static bool lacks(const struct copies *self, const struct protocol *protocol, unsigned rule)
{
    return self->spec->protocol == protocol && copies_lack(self, rule);
}

/* ---- moving the ownership ---- */

/* The lock that the member holds on the key; with NULL, room for another. NULL if there is none. */
static struct ownership_lock *find_lock(struct copies *self, const struct word *key)
{
    struct ownership_lock *locks = ((struct ownership *)self)->locks;
    for (struct ownership_lock *lock = locks; lock < locks + OWNERSHIP_LOCKS_MAX; lock++)
        if (key == NULL ? !lock->held : lock->held && memcmp(&lock->key, key, sizeof *key) == 0)
            return lock;
    return NULL;
}

/* The field `writer` names the member that wants the key. */
static void send_copy(struct copies *self, uint32_t to, uint16_t type, struct write copy, uint32_t asker)
{
    copy.number = 0;
    copy.writer = (uint8_t)asker;
    copies_send(self, 1u << to, type, &copy);
}

static void hand_over(struct copies *self, struct write copy, uint32_t asker)
{
    copy.number = 0;
    copy.stamp++;
    copy.epoch++;
    copy.owner = (uint8_t)asker;
    if (!lacks(self, &local_write_protocol, LOCAL_WRITE_OWNERSHIP_KEPT))
        copies_take(self, &copy);
    send_copy(self, asker, TRANSFER, copy, asker);
}

static void on_fetch(struct copies *self, const struct write *copy, uint32_t asker)
{
    struct ownership_lock *lock = find_lock(self, &copy->key);
    if (copy->owner != self->place)
        send_copy(self, copy->owner, copy->owner == asker ? TRANSFER : FETCH, *copy, asker);
    else if (asker != self->place && lock != NULL && !lacks(self, &entry_consistency_protocol, ENTRY_LOCK_IGNORED))
        lock->waiting |= (uint8_t)(1u << asker);
    else if (asker != self->place)
        hand_over(self, *copy, asker);
}

static bool hear(struct copies *self, uint32_t from, uint16_t type, struct write *body)
{
    (void)from;
    const struct write *copy = type == FETCH || type == TRANSFER ? copies_find(&self->keys, &body->key) : NULL;
    if (copy == NULL || body->number != 0)
        return true;
    if (lacks(self, &entry_consistency_protocol, ENTRY_DATA_NOT_SENT)) {
        body->kind = copy->kind;
        body->value = copy->value;
    }
    if (body->stamp > copy->stamp)
        copies_take(self, body);
    if (type == FETCH)
        on_fetch(self, copy, body->writer);
    return false;
}

/* The copy of the command's key if this member owns it. Otherwise NULL, and it is fetched or the command refused. */
static const struct write *own(struct copies *self, const struct write *command)
{
    if (!copies_accepts(self))
        return NULL;
    const struct write *copy = copies_find(&self->keys, &command->key);
    if (copy->owner != self->place && self->due)
        send_copy(self, copy->owner, FETCH, *copy, self->place);
    return copy->owner == self->place ? copy : NULL;
}

static void write_locally(struct copies *self, const struct write *command)
{
    const struct write *copy = own(self, command);
    if (copy == NULL)
        return;
    struct write write = *command;
    write.stamp = copy->stamp + 1;
    write.epoch = copy->epoch;
    write.owner = copy->owner;
    (void)copies_append(self, write);
    copies_finish(self, copy);
}

static void apply(struct copies *self, const struct write *write)
{
    struct write *copy = copies_find(&self->keys, &write->key);
    if (copy != NULL &&
        (write->stamp > copy->stamp || lacks(self, &local_write_protocol, LOCAL_WRITE_OLDER_OVERWRITES)))
        *copy = *write;
}

static void print(const struct copies *self, struct text *out)
{
    text_add(out, " owns=[");
    for (uint32_t i = 0, printed = 0; i < self->keys.count && printed < OWNERSHIP_LOCKS_MAX; i++) {
        if (self->keys.list[i].owner != self->place)
            continue;
        text_add(out, printed++ > 0 ? "," : "");
        copies_print_word(word_span(&self->keys.list[i].key), out);
    }
    text_add(out, "]");
}

/* ---- local-write ---- */

static void serve_local_write(struct copies *self, const struct write *command)
{
    if (command->kind == WRITE_GET)
        copies_finish(self, copies_find(&self->keys, &command->key));
    else
        write_locally(self, command);
}

static bool release_all(struct copies *self, bool tick)
{
    (void)tick;
    copies_release(self, self->others);
    return false;
}

static void *create_local_write(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct lesson lesson = {
        .size = sizeof(struct ownership),
        .commands = 1 << WRITE_GET | 1 << WRITE_SET,
        .usage = "ERR local-write takes only GET key and SET key value, without options",
        .serve = serve_local_write,
        .hear = hear,
        .apply = apply,
        .advance = release_all,
        .print = print,
    };
    (void)seed;
    return copies_create(heap, spec, &lesson);
}

const struct protocol local_write_protocol = {
    .name = "local-write",
    .summary = "The primary copy of a key moves to the member that writes it, which then writes without waiting.",
    .timers = copies_timers,
    .ablations = (const char *const[]){"ownership-kept", "older-overwrites", NULL},
    .create = create_local_write,
    COPIES_PROTOCOL(message_types),
};

/* ---- entry consistency ---- */

static void acquire(struct copies *self, const struct write *command)
{
    struct ownership_lock *room = find_lock(self, NULL);
    if (room == NULL) {
        copies_refuse(self, "ERR a member holds at most 8 locks; RELEASE one first");
        return;
    }
    const struct write *copy = own(self, command);
    if (copy == NULL)
        return;
    /* The node has given the command up while the key was fetched. Its client would never learn that it has the lock,
     * and a RELEASE that was sent with it is dropped. */
    if (self->request.number < self->first_incomplete[self->request.read]) {
        copies_refuse(self, "CLUSTERDOWN the lock has come too late; the command has not been executed");
        return;
    }
    *room = (struct ownership_lock){.key = command->key, .held = true};
    copies_finish(self, copy);
}

/* The next member after this one gets the key. The others that wait will repeat their FETCH. */
static void release(struct copies *self, struct ownership_lock *lock)
{
    const struct write *copy = copies_find(&self->keys, &lock->key);
    uint32_t waiting = self->disk_full ? 0 : lock->waiting, next = self->place;
    *lock = (struct ownership_lock){0};
    while (waiting != 0 && (waiting >> next & 1) == 0)
        next = (next + 1) % self->count;
    if (waiting != 0)
        hand_over(self, *copy, next);
    copies_finish(self, NULL);
}

static void serve_entry(struct copies *self, const struct write *command)
{
    struct ownership_lock *lock = find_lock(self, &command->key);
    if (command->kind == WRITE_GET || (command->kind == WRITE_ACQUIRE && lock != NULL))
        copies_finish(self, copies_find(&self->keys, &command->key));
    else if (command->kind == WRITE_ACQUIRE)
        acquire(self, command);
    else if (lock == NULL)
        copies_refuse(self, "ERR this member does not hold the lock of that key; ACQUIRE it first");
    else if (command->kind == WRITE_RELEASE)
        release(self, lock);
    else
        write_locally(self, command);
}

static void *create_entry(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct lesson lesson = {
        .size = sizeof(struct ownership),
        .commands = 1 << WRITE_GET | 1 << WRITE_SET | 1 << WRITE_ACQUIRE | 1 << WRITE_RELEASE,
        .usage = "ERR entry-consistency takes only GET key, SET key value, ACQUIRE key and RELEASE key",
        .serve = serve_entry,
        .hear = hear,
        .apply = apply,
        .print = print,
    };
    (void)seed;
    return copies_create(heap, spec, &lesson);
}

const struct protocol entry_consistency_protocol = {
    .name = "entry-consistency",
    .summary = "Each key has a lock, and its value travels only with that lock.",
    .timers = copies_timers,
    .ablations = (const char *const[]){"lock-ignored", "data-not-sent", NULL},
    .create = create_entry,
    COPIES_PROTOCOL(message_types),
};
