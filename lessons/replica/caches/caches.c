/* A cache, and the tables of the two protocols (caches.h). */
#include "lessons/replica/caches/caches.h"

#include "base/time.h"
#include "contract/settings_values.h"

enum { SERVER = 1 /* as a set */, LEASE_MS_MAX = 60000, PRINTED_LINES_MAX = 4 };

static struct cache_line *line_of(struct caches *self, const struct word *key)
{
    uint32_t at = caches_place_of(&self->copies, key);
    return at < COPIES_KEYS_MAX ? &self->lines[at] : NULL;
}

static bool is_valid(const struct caches *self, const struct cache_line *line)
{
    return line != NULL && line->present && !line->flushing && line->until_ns > self->copies.now_ns;
}

/* ---- writing back ---- */

static void send_flush(struct caches *self, const struct word *key, const struct cache_line *line, uint64_t ticket)
{
    struct write flush = {.ticket = ticket, .key = *key};
    if (line != NULL && line->dirty && line->ticket == ticket)
        flush = (struct write){
            .stamp = line->version, .ticket = ticket, .kind = WRITE_SET, .key = *key, .value = line->value};
    copies_send(&self->copies, SERVER, CACHES_FLUSH, &flush);
}

/* A RECALL may have overtaken the grant that it takes back. */
static void on_recall(struct caches *self, struct cache_line *line, const struct write *recall)
{
    if (line != NULL && !line->owned && recall->ticket > line->ticket)
        line->ticket = recall->ticket;
    if (line != NULL && line->owned && recall->ticket > line->ticket)
        return; /* it flushes an earlier ownership first */
    if (line != NULL && line->owned && recall->ticket == line->ticket)
        line->flushing = true;
    send_flush(self, &recall->key, line, recall->ticket);
}

static bool is_due(const struct caches *self, const struct cache_line *line)
{
    return line->owned && line->until_ns - self->lease_ms * NS_PER_MS / 2 <= self->copies.now_ns;
}

static bool advance(struct copies *copies, bool tick)
{
    struct caches *self = (struct caches *)copies;
    bool waits = copies->place == 0 && caches_server_advance(self, tick);
    uint32_t flushes = 0;
    for (uint32_t at = 0; self->writes == CACHES_WRITE_BACK && at < COPIES_KEYS_MAX; at++) {
        struct cache_line *line = &self->lines[at];
        if ((line->flushing ? tick : is_due(self, line)) && flushes++ < COPIES_MEMBERS_MAX) {
            line->flushing = true;
            send_flush(self, &copies->keys.list[at].key, line, line->ticket);
        }
        waits |= line->flushing || (line->owned && self->lease_ms > 0);
    }
    return waits;
}

/* ---- commands ---- */

static void finish(struct caches *self, const struct write *seen)
{
    self->done = self->copies.request.command;
    self->done.stamp = seen != NULL ? seen->stamp : 0;
    copies_finish(&self->copies, seen);
}

static void serve(struct copies *copies, const struct write *command)
{
    struct caches *self = (struct caches *)copies;
    struct cache_line *line = line_of(self, &command->key);
    bool writes = command->kind == WRITE_SET;
    if (is_valid(self, line) && !is_due(self, line) && (line->owned || !writes) && !copies->exposed) {
        if (writes) {
            line->value = command->value;
            line->version++;
            line->dirty = true;
        }
        effect_note(copies->out, writes ? "writes into its cache" : "hit", 0);
        finish(self,
               &(struct write){.stamp = line->version, .kind = WRITE_SET, .key = command->key, .value = line->value});
        return;
    }
    if ((line != NULL && line->owned) || (self->asked == command->ticket && !copies->due) ||
        (writes && !copies->exposed && !copies_accepts(copies)))
        return;
    if (self->asked != command->ticket)
        self->asked_ns = self->lease_ms > 0 ? copies->now_ns : 0;
    self->asked = command->ticket;
    if (line != NULL)
        line->until_ns = 0;
    copies->exposed = writes;
    copies_send(copies, SERVER, writes ? CACHES_WRITE : CACHES_READ, command);
}

/* The answer may be older than an INVALIDATE that has overtaken it. It then serves this command, and no other. */
static void on_answer(struct caches *self, struct cache_line *line, const struct write *answer)
{
    finish(self, answer->kind == WRITE_SET ? answer : NULL);
    if (line == NULL || answer->weight == CACHES_UNCACHED || answer->ticket <= line->ticket)
        return;
    if (answer->stamp >= line->version || copies_lack(&self->copies, CACHES_LATE_DATA_KEPT)) {
        line->version = answer->stamp;
        line->value = answer->value;
        line->present = true;
        line->owned = answer->weight == CACHES_OWNED;
        line->ticket = line->owned ? answer->ticket : line->ticket;
    }
    line->until_ns = self->lease_ms > 0 ? self->asked_ns + self->lease_ms * NS_PER_MS / 20 * 19 : INT64_MAX;
}

static bool hear(struct copies *copies, uint32_t from, uint16_t type, struct write *body)
{
    struct caches *self = (struct caches *)copies;
    struct cache_line *line = line_of(self, &body->key);
    bool awaited = copies->phase == COPIES_SERVING && body->ticket == copies->request.command.ticket;
    if (type == CACHES_UPDATE || type == CACHES_INVALIDATE) {
        if (line != NULL && !line->owned && body->stamp > line->version) {
            line->version = body->stamp;
            line->value = body->value;
            line->present = type == CACHES_UPDATE;
        }
        copies_send(copies, SERVER, CACHES_ACK, &(struct write){.stamp = body->stamp, .key = body->key});
    } else if ((type == CACHES_DATA || type == CACHES_WRITE_ACK) && awaited) {
        on_answer(self, line, body);
    } else if (type == CACHES_FULL && awaited) {
        copies_refuse(copies, "ERR the server of the caches holds at most 64 keys; create another group for more");
    } else if (type == CACHES_RECALL) {
        on_recall(self, line, body);
    } else if (type == CACHES_FLUSH_ACK && line != NULL && line->flushing && body->ticket == line->ticket) {
        *line = (struct cache_line){.ticket = line->ticket};
    } else if (copies->place == 0) {
        caches_server_hear(self, from, type, body);
    }
    return false;
}

/* ---- the tables ---- */

/* "cache=[x:a,y:b*]", with a star for a dirty copy. A copy is shown also after its lease has ended. */
static void print(const struct copies *copies, struct text *out)
{
    const struct caches *self = (const struct caches *)copies;
    text_add(out, " cache=[");
    for (uint32_t at = 0, printed = 0; at < COPIES_KEYS_MAX && printed < PRINTED_LINES_MAX; at++) {
        if (!self->lines[at].present || self->lines[at].until_ns == 0)
            continue;
        text_add(out, printed++ > 0 ? "," : "");
        copies_print_word(word_span(&copies->keys.list[at].key), out);
        text_add(out, ":");
        copies_print_word(word_span(&self->lines[at].value), out);
        text_add(out, self->lines[at].dirty ? "*" : "");
    }
    text_add(out, "]");
}

static bool read_settings(const struct group_spec *spec, int64_t *writes, int64_t *lease_ms, struct text *why)
{
    static const char *const words[] = {"read-only", "through", "back", NULL};
    *writes = CACHES_WRITE_THROUGH;
    *lease_ms = 500;
    if (!setting_among(spec->settings, "writes", words, writes, why) ||
        !setting_within(spec->settings, "lease", 0, LEASE_MS_MAX, lease_ms, why))
        return false;
    if (*writes != CACHES_WRITE_BACK || spec->protocol != &cache_update_protocol)
        return true;
    text_add(why,
             "a cache that writes back must have the only copy, so there is none to update; use cache-invalidation");
    return false;
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    int64_t writes, lease_ms;
    return read_settings(spec, &writes, &lease_ms, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct lesson lesson = {.size = sizeof(struct caches),
                                         .commands = 1u << WRITE_GET | 1u << WRITE_SET,
                                         .usage = "ERR a group of caches takes only GET key and SET key value",
                                         .serve = serve,
                                         .hear = hear,
                                         .apply = caches_server_apply,
                                         .advance = advance,
                                         .print = print};
    struct caches *self = (struct caches *)copies_create(heap, spec, &lesson);
    struct text unused = text_begin(NULL, 0);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->writes, &self->lease_ms, &unused) ? self : NULL;
}

#define MESSAGE(name) [CACHES_##name] = COPIES_WRITE_TYPE(#name)
static const struct message_type message_types[CACHES_MESSAGES] = {
    MESSAGE(UPDATE),    MESSAGE(ACK),    MESSAGE(INVALIDATE), MESSAGE(READ),      MESSAGE(DATA), MESSAGE(WRITE),
    MESSAGE(WRITE_ACK), MESSAGE(RECALL), MESSAGE(FLUSH),      MESSAGE(FLUSH_ACK), MESSAGE(FULL)};
static const char *const ablations[] = {"ack-early", "restart-forgets", "late-data-kept", NULL};
static const char *const settings[] = {"writes", "lease", NULL};

const struct protocol cache_invalidation_protocol = {
    COPIES_PROTOCOL(message_types),
    .name = "cache-invalidation",
    .summary =
        "Caches answer reads under a lease, and the server has their copies dropped before it completes a write.",
    .timers = copies_timers,
    .ablations = ablations,
    .settings = settings,
    .check_settings = check_settings,
    .create = create,
};

const struct protocol cache_update_protocol = {
    COPIES_PROTOCOL(message_types),
    .name = "cache-update",
    .summary =
        "Caches answer reads under a lease, and the server sends them each new value before it completes a write.",
    .timers = copies_timers,
    .ablations = ablations,
    .settings = settings,
    .check_settings = check_settings,
    .create = create,
};
