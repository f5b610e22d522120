/* Groups that share their fate (fuse_groups.h). */
#include "lessons/detect/fuse_groups.h"

#include <string.h>

#include "base/panic.h"
#include "protocol/detect/detector.h"
#include "protocol/detect/others.h"

enum { INVITE, ACCEPT, INSTALL, SOFT, HARD, PING, MESSAGES };
enum { TIMER_PING };
enum { YOUNG_MAX = 16 };   /* groups that a root is inviting or installing at once */
enum { LISTED_SIZE = 17 }; /* of a group in a ping: u64 life, u32 serial, u32 root, u8 state */

#define WORD_FIELDS(FIELD, S) \
    FIELD(S, NODE, root) FIELD(S, INCARNATION, life) FIELD(S, U32, serial) FIELD(S, U64, members)
#define PING_FIELDS(FIELD, S) FIELD(S, BYTES, groups)
MESSAGE_STRUCT(fuse_word, WORD_FIELDS)
MESSAGE_STRUCT(fuse_ping, PING_FIELDS)
static const struct field word_fields[] = {MESSAGE_FIELDS(fuse_word, WORD_FIELDS)};
static const struct field ping_fields[] = {MESSAGE_FIELDS(fuse_ping, PING_FIELDS)};
static const struct message_type messages[MESSAGES] = {
    [INVITE] = MESSAGE_TYPE("INVITE", fuse_word, word_fields),
    [ACCEPT] = MESSAGE_TYPE("ACCEPT", fuse_word, word_fields),
    [INSTALL] = MESSAGE_TYPE("INSTALL", fuse_word, word_fields),
    [SOFT] = MESSAGE_TYPE("SOFT", fuse_word, word_fields),
    [HARD] = MESSAGE_TYPE("HARD", fuse_word, word_fields),
    [PING] = MESSAGE_TYPE("PING", fuse_ping, ping_fields),
};
static const struct timer_kind timers[] = {{"ping", TIMER_PING, false}, {0}};
const struct part fuse_part = {"fuse", {messages, MESSAGES}, timers};

static uint32_t capacity(const struct group_spec *spec)
{
    return 4 * spec->member_count;
}

size_t fuse_size(const struct group_spec *spec)
{
    return sizeof(struct fuse_groups) + capacity(spec) * sizeof(struct fuse_group);
}

/* A message and the handler for each group; INSTALLs and a ping for each member; the timer. */
uint32_t fuse_effects_max(const struct group_spec *spec)
{
    return capacity(spec) * 3 + (YOUNG_MAX + 1) * spec->member_count + 1;
}

size_t fuse_scratch_max(const struct group_spec *spec)
{
    size_t of_group = spec->member_count * (sizeof(uint32_t) + LISTED_SIZE) + 8;
    return fuse_effects_max(spec) * EFFECT_SCRATCH_SIZE_MAX + capacity(spec) * of_group + 8 * spec->member_count;
}

/* Silence passes delegates up the tree and down, then the root gives up, and then the other members. */
int64_t fuse_bound_periods(const struct group_spec *spec)
{
    return (2 * others_log2(spec) + 2) * (detector_allowance(spec) + 2);
}

void fuse_init(struct fuse_groups *self, const struct group_spec *spec, uint32_t ablations, fuse_handler *handler,
               void *arg)
{
    invariant(spec->member_count <= FUSE_MEMBERS_MAX, "FUSE takes at most 64 members");
    self->spec = spec;
    self->ablations = ablations;
    self->place = (uint32_t)spec_member_place(spec, spec->self);
    self->handler = handler;
    self->arg = arg;
    self->own.root = self->place;
}

/* ---- the tree ---- */

static uint64_t bit(uint32_t place)
{
    return UINT64_C(1) << place;
}

/* The edge above a place joins members if some of them lie below it, and not all. */
static bool edge_is_used(uint32_t place, uint64_t members)
{
    uint64_t below = 0;
    for (uint32_t first = place, count = 1; first < FUSE_MEMBERS_MAX; first = 2 * first + 1, count *= 2)
        below |= (count < FUSE_MEMBERS_MAX ? bit(count) - 1 : UINT64_MAX) << first;
    return (members & below) != 0 && (members & ~below) != 0;
}

static uint64_t neighbours(uint32_t place, uint64_t members)
{
    uint64_t found = edge_is_used(place, members) ? bit((place - 1) / 2) : 0;
    for (uint32_t child = 2 * place + 1; child <= 2 * place + 2; child++)
        found |= edge_is_used(child, members) ? bit(child) : 0;
    return found;
}

/* ---- one group ---- */

static struct fuse_group *find(struct fuse_groups *self, struct fuse_id id)
{
    for (uint32_t i = 0; i < self->count; i++)
        if (memcmp(&self->groups[i].id, &id, sizeof id) == 0)
            return &self->groups[i];
    return NULL;
}

/* NULL: none of them is another. */
static struct effect_send *tell(const struct fuse_groups *self, uint16_t type, const struct fuse_group *group,
                                uint64_t places, struct effects *out)
{
    uint32_t nodes[FUSE_MEMBERS_MAX], count = 0;
    for (uint32_t place = 0; place < self->spec->member_count; place++)
        if ((places & bit(place)) != 0 && place != self->place)
            nodes[count++] = self->spec->members[place];
    if (count == 0)
        return NULL;
    const struct fuse_word word = {self->spec->members[group->id.root], group->id.life, group->id.serial,
                                   group->members};
    const void *to = effects_copy(out, nodes, count * sizeof *nodes).data;
    return effect_send(out, &fuse_part.messages, FUSE_SLOT, type, &word, to, count);
}

static void watch(struct fuse_group *group, enum fuse_state state, uint64_t places)
{
    group->state = state;
    group->watched = places;
    memset(group->silent, 0, sizeof group->silent);
}

static void join(struct fuse_groups *self, struct fuse_group *group, struct effects *out)
{
    watch(group, FUSE_TREE, neighbours(self->place, group->members));
    if (fuse_is_joined(self, group))
        self->handler(self->arg, group, false, out);
}

/* Whom a member talks to directly: the root to all, the others to the root. */
static uint64_t star(const struct fuse_groups *self, const struct fuse_group *group)
{
    return group->id.root == self->place ? group->members & ~bit(self->place) : bit(group->id.root);
}

/* Those behind it move up. */
static void fail(struct fuse_groups *self, struct fuse_group *group, uint64_t told, struct effects *out)
{
    if (fuse_is_joined(self, group)) {
        tell(self, HARD, group, star(self, group) & ~told, out);
        self->handler(self->arg, group, true, out);
    }
    struct fuse_group *last = &self->groups[--self->count];
    memmove(group, group + 1, (size_t)(last - group) * sizeof *group);
}

/* A neighbour is missed, or says that it misses one. */
static void on_break(struct fuse_groups *self, struct fuse_group *group, struct effects *out)
{
    bool joined = fuse_is_joined(self, group);
    if (group->state == FUSE_STAR || (joined && detector_ablated(self->ablations, FUSE_NO_REPAIR))) {
        fail(self, group, 0, out);
        return;
    }
    tell(self, SOFT, group, group->watched, out);
    if (joined)
        watch(group, FUSE_STAR, star(self, group));
    else
        fail(self, group, 0, out);
}

static void send_installs(const struct fuse_groups *self, const struct fuse_group *group, struct effects *out)
{
    for (uint32_t place = 0; place < self->spec->member_count; place++)
        if (place != self->place && neighbours(place, group->members) != 0)
            tell(self, INSTALL, group, bit(place), out)->to_incarnation = group->lives[place];
}

/* At the root, when all have accepted. */
static void install_all(struct fuse_groups *self, struct fuse_group *group, struct effects *out)
{
    group->installs = (uint32_t)detector_allowance(self->spec);
    send_installs(self, group, out);
    join(self, group, out);
}

bool fuse_create(struct fuse_groups *self, uint64_t members, struct effects *out)
{
    invariant(members >> 1 >> (self->spec->member_count - 1) == 0, "a group is made of members");
    uint32_t young = 0;
    for (uint32_t i = 0; i < self->count; i++)
        young += self->groups[i].state == FUSE_INVITING || self->groups[i].installs > 0;
    if (self->count == capacity(self->spec) || young == YOUNG_MAX)
        return false;
    self->own.serial++;
    struct fuse_group *group = &self->groups[self->count++];
    *group = (struct fuse_group){.id = self->own, .members = members | bit(self->place)};
    watch(group, FUSE_INVITING, star(self, group));
    if (tell(self, INVITE, group, group->watched, out) == NULL)
        install_all(self, group, out);
    return true;
}

void fuse_signal(struct fuse_groups *self, struct fuse_id id, struct effects *out)
{
    struct fuse_group *group = find(self, id);
    if (group != NULL && (group->members & bit(self->place)) != 0)
        fail(self, group, 0, out);
}

/* ---- each period ---- */

static bool misses_one(const struct fuse_groups *self, struct fuse_group *group)
{
    bool missed = false;
    for (uint32_t place = 0; place < self->spec->member_count; place++)
        if ((group->watched & bit(place)) != 0)
            missed |= ++group->silent[place] > 1 + detector_allowance(self->spec);
    return missed;
}

static void ping(const struct fuse_groups *self, uint32_t place, struct effects *out)
{
    uint8_t list[4 * FUSE_MEMBERS_MAX * LISTED_SIZE], *end = list;
    for (const struct fuse_group *group = self->groups; group < self->groups + self->count; group++) {
        if (group->state == FUSE_INVITING || (group->watched & bit(place)) == 0)
            continue;
        store_u64(end, group->id.life);
        store_u32(end + 8, group->id.serial);
        store_u32(end + 12, group->id.root);
        end[16] = (uint8_t)group->state;
        end += LISTED_SIZE;
    }
    if (end == list)
        return;
    const struct fuse_ping message = {effects_copy(out, list, (size_t)(end - list))};
    effect_send_one(out, &fuse_part.messages, FUSE_SLOT, PING, &message, self->spec->members[place]);
}

static void on_period(struct fuse_groups *self, int64_t now_ns, struct effects *out)
{
    for (uint32_t i = self->count; i-- > 0;) {
        struct fuse_group *group = &self->groups[i];
        if (group->installs > 0) {
            group->installs--;
            send_installs(self, group, out);
        }
        if (group->state == FUSE_INVITING)
            tell(self, INVITE, group, group->watched, out);
        else if (misses_one(self, group))
            on_break(self, group, out);
    }
    for (uint32_t place = 0; place < self->spec->member_count; place++)
        ping(self, place, out);
    effect_arm(out, FUSE_SLOT, TIMER_PING, 0, now_ns + self->spec->tuning.heartbeat_ns);
}

/* ---- messages ---- */

/* A group that is listed as a star asks for repair, or orders it. */
static void on_ping(struct fuse_groups *self, uint32_t from, struct span list)
{
    for (const uint8_t *at; (at = span_take(&list, LISTED_SIZE)) != NULL;) {
        struct fuse_group *group = find(self, (struct fuse_id){load_u64(at), load_u32(at + 8), load_u32(at + 12)});
        if (group == NULL)
            continue;
        if (at[16] == FUSE_STAR && group->state == FUSE_TREE && fuse_is_joined(self, group))
            watch(group, FUSE_STAR, star(self, group));
        if (at[16] == group->state)
            group->silent[from] = 0;
    }
    for (uint32_t i = 0; i < self->count && detector_ablated(self->ablations, FUSE_ANY_PING_COUNTS); i++)
        self->groups[i].silent[from] = 0;
}

static void on_install(struct fuse_groups *self, struct fuse_id id, uint64_t members, struct effects *out)
{
    bool fresh = fuse_id_is_later(id, self->latest[id.root]) || detector_ablated(self->ablations, FUSE_INSTALL_AGAIN);
    if (!fresh || members >> 1 >> (self->spec->member_count - 1) != 0 || (members & bit(id.root)) == 0 ||
        neighbours(self->place, members) == 0 || self->count == capacity(self->spec))
        return;
    self->latest[id.root] = id;
    self->groups[self->count] = (struct fuse_group){.id = id, .members = members};
    join(self, &self->groups[self->count++], out);
}

static void on_word(struct fuse_groups *self, uint32_t from, const struct event_message *message, struct effects *out)
{
    const struct fuse_word *word = message->body;
    int root = spec_member_place(self->spec, word->root);
    if (root < 0)
        return;
    const struct fuse_id id = {word->life, word->serial, (uint32_t)root};
    struct fuse_group *group = find(self, id);
    if (message->type == INVITE) {
        effect_send_one(out, &fuse_part.messages, FUSE_SLOT, ACCEPT, word, message->from.node);
    } else if (group == NULL) {
        if (message->type == INSTALL && from == id.root)
            on_install(self, id, word->members, out);
    } else if (message->type == ACCEPT && group->state == FUSE_INVITING && (group->watched & bit(from)) != 0) {
        group->lives[from] = message->incarnation;
        group->watched &= ~bit(from);
        if (group->watched == 0)
            install_all(self, group, out);
    } else if (message->type == SOFT && group->state == FUSE_TREE) {
        group->watched &= ~bit(from);
        on_break(self, group, out);
    } else if (message->type == HARD && group->state != FUSE_INVITING) {
        fail(self, group, bit(from), out);
    }
}

void fuse_step(struct fuse_groups *self, const struct event *event, struct effects *out)
{
    int anew = detector_anew(self->spec, event);
    if (anew >= 0)
        self->latest[anew] = (struct fuse_id){0};
    if (event->kind == EVENT_START)
        self->own.life = event->start.incarnation;
    if (event->kind == EVENT_START || (event->kind == EVENT_TIMEOUT && event->timeout.slot == FUSE_SLOT))
        on_period(self, event->now_ns, out);
    if (event->kind != EVENT_MESSAGE || event->message.slot != FUSE_SLOT)
        return;
    int from = spec_member_place(self->spec, event->message.from.node);
    if (from < 0 || (uint32_t)from == self->place)
        return;
    if (event->message.type == PING)
        on_ping(self, (uint32_t)from, ((const struct fuse_ping *)event->message.body)->groups);
    else
        on_word(self, (uint32_t)from, &event->message, out);
}

void fuse_canonical(const struct fuse_groups *self, struct canon *out)
{
    uint32_t count = self->spec->member_count;
    canon_u64(out, self->own.serial);
    canon_bytes(out, self->latest, count * sizeof *self->latest);
    for (const struct fuse_group *group = self->groups; group < self->groups + self->count; group++) {
        canon_bytes(out, group, offsetof(struct fuse_group, silent) + count * sizeof *group->silent);
        canon_bytes(out, group->lives, count * sizeof *group->lives);
    }
}
