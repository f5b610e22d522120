/* The server of the caches (caches.h). */
#include "base/time.h"
#include "lessons/replica/caches/caches.h"

static int64_t lease_end_ns(const struct caches *self)
{
    return self->lease_ms > 0 ? self->copies.now_ns + self->lease_ms * NS_PER_MS : INT64_MAX;
}

/* A record is a write, which ends any ownership, or the beginning of one. */
void caches_server_apply(struct copies *copies, const struct write *write)
{
    struct caches *self = (struct caches *)copies;
    uint32_t at = caches_place_of(copies, &write->key);
    if (at == COPIES_KEYS_MAX)
        return;
    self->entries[at].owner = write->kind == WRITE_ACQUIRE ? (uint8_t)(write->writer + 1) : 0;
    if (write->kind == WRITE_ACQUIRE) {
        self->entries[at].holders[write->writer].ticket = write->ticket;
        return;
    }
    copies->keys.list[at] = *write;
    if (write->ticket > self->applied[write->writer])
        self->applied[write->writer] = write->ticket;
}

static void start(struct caches *self)
{
    struct copies *copies = &self->copies;
    self->started = true;
    for (uint32_t at = 0; at < copies->keys.count && at < COPIES_KEYS_MAX; at++) {
        struct cache_entry *entry = &self->entries[at];
        if (copies->keys.list[at].kind == WRITE_NONE || copies_lack(copies, CACHES_RESTART_FORGETS))
            continue;
        uint64_t version = copies->keys.list[at].stamp = copies->lives << 32;
        for (uint32_t place = 0; place < copies->count; place++) {
            uint64_t ticket = entry->owner == place + 1 ? entry->holders[place].ticket : UINT64_MAX;
            entry->holders[place] = (struct cache_holder){version - 1, ticket, lease_end_ns(self), 0};
        }
    }
}

static void on_flush(struct caches *self, uint32_t from, uint32_t at, const struct write *flush)
{
    struct cache_entry *entry = &self->entries[at];
    if (entry->owner == from + 1 && entry->holders[from].ticket == flush->ticket) {
        uint64_t next = self->copies.keys.list[at].stamp + 1;
        entry->owner = 0;
        entry->holders[from].until_ns = 0;
        if (flush->kind == WRITE_SET)
            copies_take(&self->copies, &(struct write){.stamp = flush->stamp > next ? flush->stamp : next,
                                                       .kind = WRITE_SET,
                                                       .key = flush->key,
                                                       .value = flush->value});
    }
    copies_send(&self->copies, 1u << from, CACHES_FLUSH_ACK,
                &(struct write){.ticket = flush->ticket, .key = flush->key});
}

void caches_server_hear(struct caches *self, uint32_t from, uint16_t type, const struct write *body)
{
    uint32_t at = caches_place_of(&self->copies, &body->key);
    struct write *waiting = &self->waiting[from];
    if (type == CACHES_WRITE && at == COPIES_KEYS_MAX) {
        copies_send(&self->copies, 1u << from, CACHES_FULL, body);
    } else if (type == CACHES_READ || type == CACHES_WRITE) {
        if (body->ticket > waiting->ticket || (body->ticket == waiting->ticket && waiting->kind == WRITE_NONE))
            *waiting = (struct write){.ticket = body->ticket,
                                      .kind = type == CACHES_READ ? WRITE_GET : WRITE_SET,
                                      .writer = (uint8_t)from,
                                      .key = body->key,
                                      .value = body->value};
    } else if (type == CACHES_FLUSH && at < COPIES_KEYS_MAX) {
        on_flush(self, from, at, body);
    } else if (type == CACHES_ACK && at < COPIES_KEYS_MAX) {
        struct cache_holder *holder = &self->entries[at].holders[from];
        if (holder->version >= body->stamp || self->entries[at].owner == from + 1)
            return;
        holder->version = body->stamp;
        if (self->copies.spec->protocol == &cache_invalidation_protocol)
            holder->until_ns = 0;
    }
}

/* True if nobody owns the key; else it is recalled. */
static bool is_free(struct caches *self, uint32_t at)
{
    struct cache_entry *entry = &self->entries[at];
    if (entry->owner != 0 && entry->holders[entry->owner - 1].until_ns <= self->copies.now_ns) {
        effect_note(self->copies.out, "the lease of @ has ended", self->copies.spec->members[entry->owner - 1]);
        entry->holders[entry->owner - 1].until_ns = 0;
        entry->owner = 0;
    }
    if (entry->owner != 0 && !entry->recalled)
        copies_send(
            &self->copies, 1u << (entry->owner - 1), CACHES_RECALL,
            &(struct write){.ticket = entry->holders[entry->owner - 1].ticket, .key = self->copies.keys.list[at].key});
    entry->recalled = entry->owner != 0;
    return entry->owner == 0;
}

/* True if no cache may still answer with an old version; else those are told. Sets a bit for each holder. */
static bool is_coherent(struct caches *self, uint32_t at, uint32_t *holders)
{
    const struct write *copy = &self->copies.keys.list[at];
    uint32_t stale = 0, untold = 0;
    for (uint32_t place = 0; place < self->copies.count; place++) {
        struct cache_holder *holder = &self->entries[at].holders[place];
        if (holder->until_ns != 0 && holder->until_ns <= self->copies.now_ns) {
            if (holder->told == copy->stamp && holder->version < copy->stamp)
                effect_note(self->copies.out, "the lease of @ has ended", self->copies.spec->members[place]);
            holder->until_ns = 0;
        }
        *holders |= holder->until_ns != 0 ? 1u << place : 0;
        if (holder->until_ns == 0 || holder->version >= copy->stamp)
            continue;
        stale |= 1u << place;
        untold |= holder->told != copy->stamp ? 1u << place : 0;
        holder->told = copy->stamp;
    }
    if (self->copies.spec->protocol == &cache_update_protocol)
        copies_send(&self->copies, untold, CACHES_UPDATE, copy);
    else
        copies_send(&self->copies, untold, CACHES_INVALIDATE, &(struct write){.stamp = copy->stamp, .key = copy->key});
    return stale == 0 || copies_lack(&self->copies, CACHES_ACK_EARLY);
}

/* A cache drops its copy before it writes, but it may have got another since, if the request was delayed. */
static void take_write(struct caches *self, uint32_t at, struct write *request)
{
    struct cache_holder *writer = &self->entries[at].holders[request->writer];
    request->stamp = self->copies.keys.list[at].stamp + 1;
    copies_take(&self->copies, request);
    if (writer->ticket < request->ticket)
        writer->until_ns = 0;
}

/* Only the first answer to a write can make an owner, so that a ticket names one ownership. */
static void answer(struct caches *self, uint32_t at, struct write *request, uint32_t holders)
{
    struct write reply = self->copies.keys.list[at];
    struct cache_holder *holder = &self->entries[at].holders[request->writer];
    bool writes = request->kind == WRITE_SET;
    reply.ticket = request->ticket;
    reply.weight = writes && self->writes == CACHES_READ_ONLY ? CACHES_UNCACHED : CACHES_SHARED;
    if (reply.weight == CACHES_SHARED)
        *holder = (struct cache_holder){
            reply.stamp, request->ticket > holder->ticket ? request->ticket : holder->ticket, lease_end_ns(self), 0};
    if (self->writes == CACHES_WRITE_BACK && request->stamp != 0 && holders == 0) {
        reply.weight = CACHES_OWNED;
        copies_take(&self->copies, &(struct write){.ticket = request->ticket,
                                                   .kind = WRITE_ACQUIRE,
                                                   .writer = request->writer,
                                                   .key = request->key});
    }
    copies_send(&self->copies, 1u << request->writer, writes ? CACHES_WRITE_ACK : CACHES_DATA, &reply);
    request->kind = WRITE_NONE;
}

bool caches_server_advance(struct caches *self, bool tick)
{
    bool waits = false;
    if (!self->started)
        start(self);
    for (uint32_t at = 0; tick && at < COPIES_KEYS_MAX; at++) {
        self->entries[at].recalled = false;
        for (struct cache_holder *holder = self->entries[at].holders, *end = holder + self->copies.count; holder < end;
             holder++)
            holder->told = holder->until_ns > self->copies.now_ns ? 0 : holder->told;
    }
    for (struct write *request = self->waiting; request < self->waiting + self->copies.count; request++) {
        uint32_t at = request->kind != WRITE_NONE ? caches_place_of(&self->copies, &request->key) : 0, holders = 0;
        if (request->kind == WRITE_GET && (at == COPIES_KEYS_MAX || self->copies.keys.list[at].kind == WRITE_NONE)) {
            copies_send(&self->copies, 1u << request->writer, CACHES_DATA, request);
            request->kind = WRITE_NONE;
        }
        if (request->kind != WRITE_NONE && is_free(self, at)) {
            if (request->kind == WRITE_SET && request->ticket > self->applied[request->writer])
                take_write(self, at, request);
            if (is_coherent(self, at, &holders))
                answer(self, at, request, holders);
        }
        waits |= request->kind != WRITE_NONE;
    }
    return waits;
}
