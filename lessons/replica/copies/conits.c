/* Continuous consistency (conits.h). */
#include "lessons/replica/copies/conits.h"

#include "base/panic.h"
#include "base/time.h"
#include "contract/settings.h"

enum { PULL = COPIES_MESSAGES, STATUS };

static const struct message_type message_types[] = {
    COPIES_MESSAGE_TYPES,
    [PULL] = COPIES_SIGNAL_TYPE("PULL"),
    [STATUS] = COPIES_SIGNAL_TYPE("STATUS"),
};

static const char *const settings[] = {"numerical", "order", "staleness", NULL};

/* ---- committed and tentative writes ---- */

/* Of the writes beyond so many of each stream, the one with the lowest time. NULL if there is none. */
static const struct write *earliest(const struct copies *self, const uint64_t *counts)
{
    const struct write *found = NULL;
    for (uint32_t place = 0; place < self->count; place++)
        if (counts[place] < self->have[place] &&
            (found == NULL || self->streams[place].list[counts[place]].stamp < found->stamp))
            found = &self->streams[place].list[counts[place]];
    return found;
}

uint64_t conits_tentative(const struct conits *member)
{
    uint64_t count = 0;
    for (uint32_t place = 0; place < member->copies.count; place++)
        count += member->copies.have[place] - member->committed[place];
    return count;
}

static void commit(struct conits *member)
{
    struct copies *self = &member->copies;
    uint64_t line = UINT64_MAX;
    for (uint32_t place = 0; place < self->count && !copies_lack(self, CONIT_COMMITS_EARLY); place++)
        if (place != self->place && member->peers[place].covered < line)
            line = member->peers[place].covered;
    for (const struct write *next; (next = earliest(self, member->committed)) != NULL && next->stamp <= line;) {
        copies_execute(&self->keys, next);
        member->committed[next->stream]++;
    }
}

/* A copy of the committed values, which the caller frees. */
static struct writes copy_committed(const struct copies *self, uint32_t more)
{
    struct writes values = {heap_alloc(self->heap, (self->keys.count + more + 1) * sizeof(struct write)),
                            .count = self->keys.count};
    invariant(values.list != NULL, "heap_size() has room for a second table of keys");
    for (uint32_t i = 0; i < values.count; i++)
        values.list[i] = self->keys.list[i];
    return values;
}

/* The key's copy after all tentative writes, and after `last` unless that is NULL. */
static struct write evaluate(const struct conits *member, const struct word *key, const struct write *last)
{
    const struct copies *self = &member->copies;
    struct writes values = copy_committed(self, 0);
    uint64_t counts[COPIES_MEMBERS_MAX];
    memcpy(counts, member->committed, sizeof counts);
    for (const struct write *next; (next = earliest(self, counts)) != NULL; counts[next->stream]++)
        copies_execute(&values, next);
    if (last != NULL)
        copies_execute(&values, last);
    const struct write *copy = copies_find(&values, key), result = copy != NULL ? *copy : (struct write){0};
    heap_free(self->heap, values.list);
    return result;
}

static uint64_t distance(const struct write *one, const struct write *other)
{
    int64_t a = copies_number_of(one), b = copies_number_of(other);
    return a > b ? (uint64_t)a - (uint64_t)b : (uint64_t)b - (uint64_t)a;
}

struct conit_deviation conits_deviation(const struct conits *member, const struct conits *other)
{
    const struct copies *self = &member->copies;
    struct conit_deviation deviation = {0};
    struct writes values = copy_committed(self, other->copies.keys.count);
    uint64_t counts[COPIES_MEMBERS_MAX];
    memcpy(counts, self->have, sizeof counts);
    for (const struct write *next; (next = earliest(&other->copies, counts)) != NULL; counts[next->stream]++) {
        if (copies_find(&values, &next->key) == NULL)
            values.list[values.count++] = (struct write){.key = next->key};
        copies_execute(&values, next);
        deviation.writes++;
    }
    for (uint32_t i = 0; i < values.count; i++) {
        uint64_t change = distance(&values.list[i], copies_find(&self->keys, &values.list[i].key));
        deviation.weight = change > deviation.weight ? change : deviation.weight;
    }
    heap_free(self->heap, values.list);
    return deviation;
}

/* ---- the three bounds ---- */

/* The members that lack more of the own writes than this member's share of the numerical bound allows. */
static uint32_t too_far_off(const struct conits *member)
{
    const struct copies *self = &member->copies;
    uint32_t members = 0;
    for (uint32_t place = 0; place < self->count && !copies_lack(self, CONIT_NUMERICAL); place++) {
        uint64_t weight = 0;
        for (uint64_t i = self->acked[place]; place != self->place && i < self->have[self->place]; i++)
            weight += self->streams[self->place].list[i].weight;
        members |= (uint32_t)(weight * (self->count - 1) > member->bounds[CONIT_NUMERICAL]) << place;
    }
    return members;
}

/* The members whose promise the order bound needs, or whose writes may be too stale. */
static uint32_t to_be_pulled(const struct conits *member)
{
    const struct copies *self = &member->copies;
    if (conits_tentative(member) > member->bounds[CONIT_ORDER] && !copies_lack(self, CONIT_ORDER))
        return self->others;
    uint32_t members = 0;
    int64_t since_ns = member->began_ns - (int64_t)member->bounds[CONIT_STALENESS] * NS_PER_MS;
    for (uint32_t place = 0; place < self->count && !copies_lack(self, CONIT_STALENESS); place++)
        members |= (uint32_t)(!member->peers[place].fresh || member->peers[place].fresh_ns < since_ns) << place;
    return members & self->others;
}

/* A weight beyond every bound is cut, so that sums of weights cannot overflow. */
static void serve_write(struct conits *member, const struct write *command)
{
    struct copies *self = &member->copies;
    if (!self->exposed) {
        if (!copies_accepts(self))
            return;
        struct write write = *command, before = evaluate(member, &command->key, NULL),
                     after = evaluate(member, &command->key, command);
        write.stamp = self->clock + 1;
        write.weight = distance(&before, &after) < UINT32_MAX ? distance(&before, &after) : UINT32_MAX;
        self->exposed = copies_append(self, write);
    }
    uint32_t members = too_far_off(member);
    copies_release(self, members);
    if (members == 0)
        copies_finish(self, NULL);
}

static void serve_read(struct conits *member, const struct write *command)
{
    struct copies *self = &member->copies;
    if (member->ticket != command->ticket) {
        member->ticket = command->ticket;
        member->began_ns = self->now_ns;
    }
    uint32_t members = to_be_pulled(member);
    if (members == 0) {
        const struct write copy = evaluate(member, &command->key, NULL);
        copies_finish(self, &copy);
    } else if (self->due || member->pulled == 0) {
        member->pulled = members;
        copies_send(self, members, PULL, &(struct write){.stamp = self->clock, .ticket = command->ticket});
    }
}

/* ---- the lesson ---- */

static void serve(struct copies *self, const struct write *command)
{
    (command->kind == WRITE_GET ? serve_read : serve_write)((struct conits *)self, command);
}

/* STATUS is a promise, so the time that it names is stored first. */
static bool hear(struct copies *self, uint32_t from, uint16_t type, struct write *body)
{
    struct conit_peer *peer = &((struct conits *)self)->peers[from];
    if (type == PULL) {
        if (body->stamp > self->clock)
            copies_take(self, &(struct write){.kind = WRITE_CLOCK, .stamp = body->stamp});
        copies_release(self, 1u << from);
        copies_send(self, 1u << from, STATUS,
                    &(struct write){self->have[self->place], self->clock, .ticket = body->ticket});
    } else if (type == STATUS && body->ticket >= peer->ticket) {
        peer->number = body->number;
        peer->stamp = body->stamp;
        peer->ticket = body->ticket;
    }
    return true;
}

static void apply(struct copies *self, const struct write *write)
{
    struct conit_peer *peer = &((struct conits *)self)->peers[write->stream];
    if (write->number > 0 && write->stamp > peer->covered)
        peer->covered = write->stamp;
}

static bool advance(struct copies *self, bool tick)
{
    struct conits *member = (struct conits *)self;
    (void)tick;
    for (uint32_t place = 0; place < self->count; place++) {
        struct conit_peer *peer = &member->peers[place];
        if (peer->ticket == 0 || self->have[place] < peer->number)
            continue;
        peer->covered = peer->stamp > peer->covered ? peer->stamp : peer->covered;
        if (peer->ticket == member->ticket) {
            peer->fresh_ns = member->began_ns;
            peer->fresh = true;
            member->pulled &= ~(1u << place);
        }
        peer->number = peer->stamp = peer->ticket = 0;
    }
    commit(member);
    return false;
}

/* As in the textbook's figure, the own entry of the vector is the time that the next write would get. */
static void print(const struct copies *self, struct text *out)
{
    const struct conits *member = (const struct conits *)self;
    uint64_t vector[COPIES_MEMBERS_MAX];
    for (uint32_t place = 0; place < self->count; place++)
        vector[place] = place == self->place ? self->clock + 1 : member->peers[place].covered;
    text_add(out, " tentative=");
    text_add_u64(out, conits_tentative(member));
    copies_print_vector(self, "vector", vector, out);
}

static const struct lesson lesson = {
    .size = sizeof(struct conits),
    .commands = 1 << WRITE_GET | 1 << WRITE_ADD | 1 << WRITE_MULTIPLY,
    .usage = "ERR conits takes only GET key, ADD key number and MULTIPLY key key number",
    .serve = serve,
    .hear = hear,
    .apply = apply,
    .advance = advance,
    .print = print,
};

static bool read_settings(const struct group_spec *spec, uint64_t bounds[CONIT_BOUNDS], struct text *why)
{
    static const int64_t usual[CONIT_BOUNDS] = {20, 4, 500};
    for (uint32_t bound = 0; bound < CONIT_BOUNDS; bound++) {
        struct span given;
        int64_t number = usual[bound];
        if (settings_find(spec->settings, settings[bound], &given) &&
            (!number_parse_i64(given, &number) || number < 0 || number > COPIES_AMOUNT_MAX)) {
            text_add(why, settings[bound]);
            text_add(why, " must be a number from 0 to 1000000000");
            return false;
        }
        bounds[bound] = (uint64_t)number;
    }
    return true;
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    uint64_t bounds[CONIT_BOUNDS];
    return read_settings(spec, bounds, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed;
    struct text unused = text_begin(NULL, 0);
    struct conits *member = (struct conits *)copies_create(heap, spec, &lesson);
    return member != NULL && read_settings(spec, member->bounds, &unused) ? member : NULL;
}

const struct protocol conits_protocol = {
    .name = "conits",
    .summary = "Copies may differ, within bounds on their values, their tentative writes and their staleness.",
    .timers = copies_timers,
    .ablations = (const char *const[]){"numerical-ignored", "order-ignored", "staleness-ignored", "commits-early",
                                       NULL},
    .settings = settings,
    .check_settings = check_settings,
    .create = create,
    COPIES_PROTOCOL(message_types),
};
