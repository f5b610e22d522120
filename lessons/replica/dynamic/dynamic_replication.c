/* The hosts and the directory of dynamic replication (dynamic_replication.h). */
#include "lessons/replica/dynamic/dynamic_replication.h"

#include "base/time.h"
#include "contract/settings_values.h"
#include "lessons/replica/copies/copies_internal.h"

enum { DIRECTORY = 1 /* as a set */, COUNT_MAX = 1000000, MOVES_MAX = 16 /* in one step */ };

static struct dynamic_object *object_of(struct copies *copies, const struct word *key)
{
    const struct write *copy = copies_find(&copies->keys, key);
    return copy != NULL && copy - copies->keys.list < COPIES_KEYS_MAX
               ? &((struct dynamic_replication *)copies)->objects[copy - copies->keys.list]
               : NULL;
}

/* Records: SET is a copy that has come, and with a ticket a new object; RELEASE is a copy that has gone; and ACQUIRE is
 * the directory's list after the HAVE or DROP of `writer`. */
static void apply(struct copies *copies, const struct write *write)
{
    struct dynamic_object *object = object_of(copies, &write->key);
    if (object == NULL)
        return;
    if (write->kind == WRITE_ACQUIRE) {
        object->listed = (uint8_t)write->weight;
        object->stamps[write->writer] = write->stamp;
        return;
    }
    bool comes = write->kind == WRITE_SET;
    *copies_find(&copies->keys, &write->key) = comes ? *write : (struct write){.key = write->key};
    memset(object->counts, 0, sizeof object->counts);
    object->standing = comes ? DYNAMIC_UNLISTED : DYNAMIC_ABSENT;
    object->stamp = 0;
    object->young = true;
    if (write->ticket != 0) {
        object->ticket = write->ticket;
        object->creator = write->writer;
        object->listed = DIRECTORY;
    }
}

/* ---- the directory ---- */

static void on_create(struct copies *copies, struct write *request)
{
    const struct write made = {.ticket = request->ticket,
                               .kind = WRITE_SET,
                               .writer = request->writer,
                               .key = request->key,
                               .value = request->value};
    if (object_of(copies, &made.key) == NULL && copies->keys.count < COPIES_KEYS_MAX && copies_enter_key(copies, &made))
        copies_take(copies, &made);
    const struct dynamic_object *object = object_of(copies, &made.key);
    bool is_own = object != NULL && object->ticket == made.ticket && object->creator == made.writer;
    request->weight = object != NULL;
    copies_send(copies, 1u << made.writer, is_own ? DYNAMIC_DATA : DYNAMIC_REFUSED, request);
}

/* A request that is repeated goes to the next nearest host, in case the nearest is down. */
static void on_get(struct copies *copies, const struct dynamic_object *object, const struct write *request)
{
    uint32_t hosts[COPIES_MEMBERS_MAX], count = 0;
    for (uint32_t step = 0; object != NULL && step < 2 * copies->count; step++) {
        uint32_t place = step % 2 == 1 ? request->writer - (step + 1) / 2 : request->writer + step / 2;
        if (place < copies->count && (object->listed >> place & 1) != 0)
            hosts[count++] = place;
    }
    if (count > 0)
        copies_send(copies, 1u << hosts[(uint64_t)request->amount % count], DYNAMIC_FORWARD, request);
    else
        copies_send(copies, 1u << request->writer, DYNAMIC_DATA, request);
}

static void on_change(struct copies *copies, struct dynamic_object *object, uint32_t from, bool has,
                      const struct write *change)
{
    uint32_t others = object->listed & ~(1u << from);
    if (change->stamp > object->stamps[from]) {
        bool last = others == 0 && !copies_lack(copies, DYNAMIC_LAST_COPY_UNCHECKED);
        if (!has && last)
            effect_note(copies->out, "refuses: it is the last copy", 0);
        copies_take(copies, &(struct write){.stamp = change->stamp,
                                            .weight = has || last ? others | 1u << from : others,
                                            .kind = WRITE_ACQUIRE,
                                            .writer = (uint8_t)from,
                                            .key = change->key});
    }
    copies_send(copies, 1u << from, DYNAMIC_HOSTS,
                &(struct write){.stamp = object->stamps[from], .weight = object->listed, .key = change->key});
}

/* ---- a host ---- */

static void drop(struct copies *copies, const struct word *key)
{
    effect_note(copies->out, "drops its copy", 0);
    copies_take(copies, &(struct write){.kind = WRITE_RELEASE, .key = *key});
}

static void tell_directory(struct dynamic_replication *self, struct dynamic_object *object, struct word key)
{
    bool drops = object->standing == DYNAMIC_DROPPING;
    if (object->stamp == 0)
        object->stamp = self->copies.lives << 32 | ++self->stamps;
    copies_send(&self->copies, DIRECTORY, drops ? DYNAMIC_DROP : DYNAMIC_HAVE,
                &(struct write){.stamp = object->stamp, .key = key});
    if (drops && copies_lack(&self->copies, DYNAMIC_DROPS_FIRST))
        drop(&self->copies, &key);
}

static void on_hosts(struct copies *copies, struct dynamic_object *object, const struct write *answer)
{
    if (object->stamp == 0 || answer->stamp != object->stamp)
        return;
    object->stamp = 0;
    object->standing = DYNAMIC_LISTED;
    object->believed = (uint8_t)answer->weight;
    copies_send(copies, object->source, DYNAMIC_MOVED, &(struct write){.key = answer->key});
    object->source = 0;
    if ((answer->weight >> copies->place & 1) == 0)
        drop(copies, &answer->key);
}

static void end_period(struct dynamic_replication *self, struct dynamic_object *object, const struct write *copy)
{
    struct copies *copies = &self->copies;
    uint32_t total = 0, most = 0, busiest = 0;
    for (uint32_t place = 0; place < copies->count; place++) {
        total += object->counts[place];
        if (place != copies->place && object->counts[place] > most)
            most = object->counts[busiest = place];
    }
    bool migrates = 10 * most > 6 * total;
    if (total < self->settings.drop) {
        object->standing = (object->believed & copies->others) != 0 ? DYNAMIC_DROPPING : DYNAMIC_LISTED;
    } else if (migrates || (total > self->settings.replicate && 6 * most > total)) {
        effect_note(copies->out, "# requests", total);
        object->believed |= (uint8_t)(1u << busiest);
        copies_send(copies, 1u << busiest, migrates ? DYNAMIC_MIGRATE : DYNAMIC_REPLICATE, copy);
    }
    if (object->standing == DYNAMIC_DROPPING)
        effect_note(copies->out, "# requests", total);
}

/* A period is a number of ticks, and begins with the first request after an idle time. */
static bool advance(struct copies *copies, bool tick)
{
    struct dynamic_replication *self = (struct dynamic_replication *)copies;
    static const uint32_t idle[COPIES_MEMBERS_MAX];
    bool waits = false;
    bool ends = tick && ++self->ticks * 2 * copies->spec->tuning.heartbeat_ns >= self->settings.period_ms * NS_PER_MS;
    for (uint32_t at = 0, moves = 0; at < copies->keys.count && at < COPIES_KEYS_MAX; at++) {
        struct dynamic_object *object = &self->objects[at];
        if (ends && object->standing == DYNAMIC_LISTED && !object->young && moves < MOVES_MAX) {
            uint32_t effects = copies->out->count;
            end_period(self, object, &copies->keys.list[at]);
            moves += copies->out->count > effects;
        }
        if (ends) {
            memset(object->counts, 0, sizeof object->counts);
            object->young = false;
        }
        bool changes = object->standing == DYNAMIC_UNLISTED || object->standing == DYNAMIC_DROPPING;
        if (changes && (tick || object->stamp == 0) && moves++ < MOVES_MAX)
            tell_directory(self, object, copies->keys.list[at].key);
        waits |= changes ||
                 (object->standing == DYNAMIC_LISTED && (object->young || (object->believed & copies->others) ||
                                                         memcmp(object->counts, idle, sizeof idle) != 0));
    }
    self->ticks = ends || !waits ? 0 : self->ticks;
    return waits;
}

/* The copy, if this member has one; the request is then counted. */
static const struct write *fetch(struct copies *copies, const struct write *request)
{
    struct dynamic_object *object = object_of(copies, &request->key);
    if (object == NULL || object->standing == DYNAMIC_ABSENT)
        return NULL;
    object->counts[request->writer] += object->counts[request->writer] < COUNT_MAX;
    return copies_find(&copies->keys, &request->key);
}

static void serve(struct copies *copies, const struct write *command)
{
    const struct write *copy = command->kind == WRITE_GET && copies->due ? fetch(copies, command) : NULL;
    struct write request = *command;
    request.amount = copies->ticks;
    if (copy != NULL) {
        copies_finish(copies, copy);
    } else if (copies->due) {
        copies->exposed = command->kind == WRITE_SET;
        request.kind = WRITE_GET; /* so that only the directory enters the key, and only if it has room */
        copies_send(copies, DIRECTORY, copies->exposed ? DYNAMIC_CREATE : DYNAMIC_GET, &request);
    }
}

static void on_forward(struct copies *copies, struct write request)
{
    const struct write *copy = fetch(copies, &request);
    if (copy == NULL)
        return;
    request.value = copy->value;
    request.kind = WRITE_SET;
    copies_send(copies, 1u << request.writer, DYNAMIC_DATA, &request);
}

static bool hear(struct copies *copies, uint32_t from, uint16_t type, struct write *body)
{
    struct dynamic_object *object = object_of(copies, &body->key);
    bool awaited = copies->phase == COPIES_SERVING && body->ticket == copies->request.command.ticket;
    if (type == DYNAMIC_CREATE && copies->place == 0)
        on_create(copies, body);
    else if (type == DYNAMIC_GET && copies->place == 0)
        on_get(copies, object, body);
    else if (type == DYNAMIC_FORWARD)
        on_forward(copies, *body);
    else if (type == DYNAMIC_DATA && awaited)
        copies_finish(copies, body->kind == WRITE_SET ? body : NULL);
    else if (type == DYNAMIC_REFUSED && awaited)
        copies_refuse(copies, body->weight != 0 ? "ERR the object exists, and this lesson never changes one"
                                                : "ERR the directory holds at most 64 objects; create another group");
    else if (object == NULL)
        return false;
    else if ((type == DYNAMIC_REPLICATE || type == DYNAMIC_MIGRATE) && object->standing == DYNAMIC_ABSENT) {
        copies_take(copies, &(struct write){.kind = WRITE_SET, .key = body->key, .value = body->value});
        object->source = (uint8_t)(type == DYNAMIC_MIGRATE ? 1u << from : 0);
    } else if (type == DYNAMIC_MOVED && object->standing == DYNAMIC_LISTED)
        object->standing = DYNAMIC_DROPPING;
    else if ((type == DYNAMIC_HAVE || type == DYNAMIC_DROP) && copies->place == 0)
        on_change(copies, object, from, type == DYNAMIC_HAVE, body);
    else if (type == DYNAMIC_HOSTS)
        on_hosts(copies, object, body);
    return false;
}

/* ---- the table ---- */

static bool read_settings(const struct group_spec *spec, struct dynamic_settings *out, struct text *why)
{
    *out = (struct dynamic_settings){2, 12, 500};
    return setting_within(spec->settings, "drop", 1, COUNT_MAX, &out->drop, why) &&
           setting_within(spec->settings, "replicate", 1, COUNT_MAX, &out->replicate, why) &&
           setting_within(spec->settings, "period", 1, 3600000, &out->period_ms, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    struct dynamic_settings unused;
    return read_settings(spec, &unused, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct lesson lesson = {.size = sizeof(struct dynamic_replication),
                                         .commands = 1u << WRITE_GET | 1u << WRITE_SET,
                                         .usage = "ERR dynamic replication takes only GET key and SET key value",
                                         .serve = serve,
                                         .hear = hear,
                                         .apply = apply,
                                         .advance = advance};
    struct dynamic_replication *self = (struct dynamic_replication *)copies_create(heap, spec, &lesson);
    struct text unused = text_begin(NULL, 0);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->settings, &unused) ? self : NULL;
}

#define MESSAGE(name) [DYNAMIC_##name] = COPIES_WRITE_TYPE(#name)
static const struct message_type message_types[DYNAMIC_MESSAGES] = {
    MESSAGE(CREATE),  MESSAGE(REFUSED), MESSAGE(GET),  MESSAGE(FORWARD), MESSAGE(DATA), MESSAGE(REPLICATE),
    MESSAGE(MIGRATE), MESSAGE(MOVED),   MESSAGE(HAVE), MESSAGE(DROP),    MESSAGE(HOSTS)};

const struct protocol dynamic_replication_protocol = {
    COPIES_PROTOCOL(message_types),
    .name = "dynamic-replication",
    .summary = "Hosts count the requests for each object, and replicate, migrate or drop their copies by those counts.",
    .timers = copies_timers,
    .ablations = (const char *const[]){"last-copy-unchecked", "drops-first", NULL},
    .settings = (const char *const[]){"drop", "replicate", "period", NULL},
    .check_settings = check_settings,
    .create = create,
};
