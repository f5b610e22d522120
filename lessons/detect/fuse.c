/* Members that keep FUSE groups (fuse.h). */
#include "lessons/detect/fuse.h"

#include "base/panic.h"
#include "contract/text.h"
#include "protocol/detect/detector.h"

struct keeper {
    struct fuse_groups *fuse;
    bool keeps;                              /* its own group is being made, or lives */
    uint32_t joined;                         /* groups, by what the handler was told */
    struct fuse_id latest[FUSE_MEMBERS_MAX]; /* by root: the last that it joined */
    const char *broken;
};

const struct fuse_groups *fuse_groups_of(const void *member)
{
    return ((const struct keeper *)member)->fuse;
}

uint64_t fuse_kept_members(uint32_t place, uint32_t member_count)
{
    return place == 0 ? UINT64_MAX >> (64 - member_count)
                      : UINT64_C(1) << place | UINT64_C(1) << (member_count - 1 - place);
}

static void handle(void *arg, const struct fuse_group *group, bool failed, struct effects *out)
{
    struct keeper *self = arg;
    uint32_t root = group->id.root;
    effect_note(out, failed ? "is notified" : "joins", self->fuse->spec->members[root]);
    if (failed) {
        self->joined--;
        self->keeps &= root != self->fuse->place;
        return;
    }
    if (!fuse_id_is_later(group->id, self->latest[root]))
        self->broken = "FUSE-3 a member joins a group that is over";
    self->latest[root] = group->id;
    self->joined++;
}

static size_t bytes_needed(const struct group_spec *spec)
{
    return HEAP_REGION_SIZE_MIN + 2 * (sizeof(struct keeper) + fuse_size(spec));
}

/* A step of the part or the signals, a new group, and an answer or the view. */
static uint32_t effects_max(const struct group_spec *spec)
{
    return 2 * fuse_effects_max(spec) + 1;
}

static size_t scratch_max(const struct group_spec *spec)
{
    return 2 * fuse_scratch_max(spec);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed;
    struct keeper *self = heap_alloc_zero(heap, sizeof *self);
    struct fuse_groups *fuse = heap_alloc_zero(heap, fuse_size(spec));
    invariant(self != NULL && fuse != NULL, "heap_size covers what a member takes");
    self->fuse = fuse;
    fuse_init(fuse, spec, spec->ablations / ABLATION_PROTOCOL_FIRST, handle, self);
    return self;
}

static void on_request(struct keeper *self, const struct event_request *request, struct effects *out)
{
    bool read = request->kind == REQUEST_READ;
    if (!read && request->kind != REQUEST_UPDATE)
        return;
    for (uint32_t i = self->fuse->count; i-- > 0 && !read;)
        if (fuse_is_joined(self->fuse, &self->fuse->groups[i]))
            fuse_signal(self->fuse, self->fuse->groups[i].id, out);
    effect_reply(out, read ? REPLY_REFUSED : REPLY_ANSWER, read, request->first_number, request->count,
                 span_string(read ? "ERR members of fuse hold nothing to read" : "+OK\r\n"));
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct keeper *self = state;
    const struct group_spec *spec = self->fuse->spec;
    int anew = detector_anew(spec, event);
    if (anew >= 0)
        self->latest[anew] = (struct fuse_id){0};
    fuse_step(self->fuse, event, out);
    if (event->kind == EVENT_START)
        effect_view(out, 1, spec->self); /* each takes its own requests */
    if (event->kind == EVENT_REQUEST)
        on_request(self, &event->request, out);
    if (!self->keeps && self->fuse->own.life != 0)
        self->keeps = fuse_create(self->fuse, fuse_kept_members(self->fuse->place, spec->member_count), out);
}

static const char *check(void *state)
{
    struct keeper *self = state;
    uint32_t held = 0;
    for (uint32_t i = 0; i < self->fuse->count; i++)
        held += fuse_is_joined(self->fuse, &self->fuse->groups[i]);
    return held != self->joined ? "FUSE-2 a group has not ended with exactly one notification" : self->broken;
}

static void status(const void *state, struct member_status *out)
{
    (void)state;
    *out = (struct member_status){.role = "keeper", .voter = true};
}

/* joined=2, then by the node of each root: group1=tree, star, delegate or inviting */
static void print(const void *state, struct text *out)
{
    static const char *const states[] = {[FUSE_INVITING] = "=inviting", [FUSE_TREE] = "=tree", [FUSE_STAR] = "=star"};
    const struct keeper *self = state;
    const struct fuse_groups *fuse = self->fuse;
    text_add(out, "joined=");
    text_add_u64(out, self->joined);
    for (const struct fuse_group *group = fuse->groups; group < fuse->groups + fuse->count; group++) {
        text_add(out, " group");
        text_add_u64(out, fuse->spec->members[group->id.root]);
        text_add(out, (group->members >> fuse->place & 1) != 0 ? states[group->state] : "=delegate");
    }
}

static void canonical(const void *state, struct canon *out)
{
    const struct keeper *self = state;
    canon_u8(out, self->keeps);
    canon_bytes(out, self->latest, self->fuse->spec->member_count * sizeof *self->latest);
    fuse_canonical(self->fuse, out);
}

static const struct timer_kind no_timers[] = {{0}};

static const char *const ablations[] = {
    [FUSE_ANY_PING_COUNTS] = "any-ping-counts",
    [FUSE_INSTALL_AGAIN] = "install-again",
    [FUSE_NO_REPAIR] = "no-repair",
    NULL,
};

const struct protocol fuse_protocol = {
    .name = "fuse",
    .question = "detect",
    .summary = "A group is monitored along a spanning tree. If a member fails or signals, all are notified once.",
    .order = ORDER_NONE,
    .masks = MASKS_TIMING,
    .members_for_k = MEMBERS_ANY,
    .maturity = MATURITY_LAB,
    .timers = no_timers,
    .parts = {[FUSE_SLOT] = &fuse_part},
    .ablations = ablations,
    .heap_size = bytes_needed,
    .effects_max = effects_max,
    .scratch_max = scratch_max,
    .create = create,
    .step = step,
    .check = check,
    .status = status,
    .print = print,
    .canonical = canonical,
};
