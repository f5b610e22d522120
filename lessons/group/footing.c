/* What members of groups stand on (footing.h). */
#include "lessons/group/footing.h"

#include "contract/command.h"

enum { EMBEDDER_SIZE_MAX = 4096, ADVANCES_A_TURN = 4, CHECKPOINT_RECORDS = 32 };

size_t footing_heap_size(const struct group_spec *spec)
{
    return HEAP_REGION_SIZE_MIN + 2 * (EMBEDDER_SIZE_MAX + detector_of(spec->protocol)->size(spec)) +
           fifo_heap_size(spec);
}

uint32_t footing_effects_max(const struct group_spec *spec)
{
    uint32_t here = DETECTOR_EFFECTS_MAX + FIFO_EFFECTS_MAX + spec->member_count + 2;
    return here + (ADVANCES_A_TURN + 1) * (4 * spec->member_count + 8);
}

size_t footing_scratch_max(const struct group_spec *spec)
{
    return footing_effects_max(spec) * (size_t)EFFECT_SCRATCH_SIZE_MAX + ADVANCES_A_TURN * (FIFO_FRAME_BYTES_MAX + 8);
}

void footing_init(struct footing *self, struct heap *heap, const struct group_spec *spec, uint64_t seed, void *stable,
                  bool unordered)
{
    const struct detector *detector = detector_of(spec->protocol);
    const struct fifo_config config = {.slot = FOOTING_CHANNEL_SLOT, .unordered = unordered};
    *self = (struct footing){.spec = spec,
                             .place = (uint32_t)spec_member_place(spec, spec->self),
                             .detector = heap_alloc_zero(heap, detector->size(spec)),
                             .channels = fifo_create(heap, spec, &config),
                             .stable = stable};
    invariant(self->detector != NULL, "heap_size covers what a member takes");
    invariant(detector->step != NULL && detector->canonical != NULL, "a group's detector works by itself");
    detector->init(self->detector, spec, 0, seed);
}

/* ---- the record ---- */

static const struct message_type *record_type(const struct footing *self)
{
    return &self->spec->protocol->records.types[0];
}

void footing_store(struct footing *self, struct effects *out)
{
    own_disk_write(&self->disk, effect_store(out, &self->spec->protocol->records, 0, 0, self->stable), self->now_ns);
}

static void restore(struct footing *self, const struct event_restore *found)
{
    if (found->kind == RESTORE_RECORD && found->slot == 0 && found->type == 0)
        memcpy(self->stable, found->body, record_type(self)->struct_size);
    if (found->kind == RESTORE_PART && message_decode(record_type(self), found->part, self->stable))
        self->index = found->index;
}

static void checkpoint_when_due(struct footing *self, struct effects *out)
{
    bool due = self->disk.written - self->checkpoint_from >= CHECKPOINT_RECORDS || self->disk.cut != 0;
    if (!due || self->checkpointing || !footing_durable(self))
        return;
    uint8_t part[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    size_t size = message_encode(record_type(self), self->stable, part, &tail);
    self->checkpointing = true;
    self->checkpoint_from = self->disk.written;
    self->disk.cut = 0;
    effect_checkpoint(out, self->disk.written + 1, effects_copy(out, part, size));
}

/* ---- events ---- */

static bool is_too_large(const struct footing *self)
{
    return self->spec->member_count > FOOTING_MEMBERS_MAX;
}

bool footing_step(struct footing *self, const struct event *event, struct effects *out)
{
    self->now_ns = event->now_ns;
    self->time_ns = event->wall_ns > self->time_ns ? event->wall_ns : self->time_ns;
    if (is_too_large(self)) {
        if (event->kind == EVENT_REQUEST)
            footing_refuse(self, &event->request, "ERR the group has more members than this protocol takes (32)", out);
        return false;
    }
    detector_of(self->spec->protocol)->step(self->detector, event, out);
    switch (event->kind) {
    case EVENT_RESTORE:
        restore(self, &event->restore);
        return false;
    case EVENT_START:
        self->incarnation = event->start.incarnation;
        own_disk_start(&self->disk, event->start.position);
        break;
    case EVENT_STORED:
        (void)own_disk_stored(&self->disk, &event->stored, event->now_ns);
        break;
    case EVENT_STATE:
        self->checkpointing = false;
        break;
    case EVENT_MESSAGE:
        if (event->message.slot == FOOTING_CHANNEL_SLOT)
            fifo_on_message(self->channels, &event->message, event->now_ns, out);
        else
            fifo_meet(self->channels, &event->message);
        break;
    case EVENT_TIMEOUT:
        if (event->timeout.slot == FOOTING_CHANNEL_SLOT)
            fifo_on_timeout(self->channels, event->timeout.key, event->now_ns, out);
        break;
    case EVENT_TURN:
        fifo_turn(self->channels, out);
        checkpoint_when_due(self, out);
        break;
    case EVENT_REQUEST:
    case EVENT_RESULT:
    case EVENT_PEER:
        break;
    }
    return self->incarnation != 0;
}

void footing_turn(bool (*advance)(void *member, struct effects *out), void *member, struct effects *out)
{
    for (uint32_t i = 0; i < ADVANCES_A_TURN; i++)
        if (!advance(member, out))
            return;
    effect_again(out);
}

/* ---- the others ---- */

int footing_sender(const struct footing *self, const struct event *event)
{
    if (event->kind != EVENT_MESSAGE || event->message.slot != 0 || event->message.from.node == self->spec->self)
        return -1;
    int place = spec_member_place(self->spec, event->message.from.node);
    return place >= 0 && fifo_peer_incarnation(self->channels, (uint32_t)place) == event->message.incarnation ? place
                                                                                                              : -1;
}

bool footing_suspects(const struct footing *self, uint32_t place)
{
    return place != self->place &&
           suspicion_unreachable(detector_of(self->spec->protocol)->suspicion(self->detector, place, self->now_ns));
}

bool footing_reaches(const struct footing *self, uint32_t place)
{
    return place != self->place && fifo_peer_incarnation(self->channels, place) != 0 && !footing_suspects(self, place);
}

struct effect_send *footing_send(const struct footing *self, uint32_t place, uint16_t type, const void *body,
                                 struct effects *out)
{
    struct effect_send *send = effect_send(out, &self->spec->protocol->messages, 0, type, body,
                                           &self->spec->members[place], 1);
    send->after = own_disk_after(&self->disk, self->disk.written);
    return send;
}

/* ---- requests ---- */

void footing_settle(struct footing *self, const struct event_request *request, bool taken, struct effects *out)
{
    if (taken)
        self->taken = request->first_number + request->count - 1;
    else
        effect_reply(out, REPLY_AGAIN, false, request->first_number, request->count, (struct span){0});
}

void footing_refuse(struct footing *self, const struct event_request *request, const char *why, struct effects *out)
{
    footing_settle(self, request, true, out);
    effect_reply(out, REPLY_REFUSED, request->kind == REQUEST_READ, request->first_number, request->count,
                 span_string(why));
}

const struct event_request *footing_request(struct footing *self, const struct event *event, struct effects *out)
{
    const struct event_request *request = &event->request;
    if (event->kind != EVENT_REQUEST || request->origin != 0)
        return NULL;
    if (request->kind == REQUEST_READ) /* of what this member holds */
        effect_deliver_reads(out, self->index, self->time_ns, request->first_number, request->count);
    if (request->kind == REQUEST_COUNT) /* nobody stores what is delivered */
        effect_reply(out, REPLY_COUNT, false, request->first_number, request->count, (struct span){0});
    if (request->kind != REQUEST_UPDATE || request->first_number <= self->taken)
        return NULL;
    if (request->first_number > self->taken + 1 && request->first_number > request->first_incomplete)
        footing_settle(self, request, false, out);
    else if (request->bytes.size > FIFO_FRAME_BYTES_MAX)
        footing_refuse(self, request, "ERR what is sent to this group at once may have 16 KiB at most", out);
    else
        return request;
    return NULL;
}

bool footing_deliver(struct footing *self, struct span bytes, struct effects *out)
{
    struct bundle bundle;
    int origin = bundle_open(bytes, &bundle) ? spec_member_place(self->spec, bundle.node) : -1;
    if (origin < 0 || bundle.count == 0)
        return false;
    struct footing_session *last = &self->delivered[origin];
    self->repeated |= last->incarnation == bundle.incarnation && bundle.first_number < last->next_number;
    *last = (struct footing_session){bundle.incarnation, bundle.first_number + bundle.count};
    struct span copy = effects_copy(out, bytes.data, bytes.size);
    effect_deliver_bytes(out, DELIVER_UPDATE, self->index + 1, self->time_ns, copy)->count = bundle.count;
    self->index += bundle.count;
    return true;
}

/* ---- what is seen of it ---- */

const char *footing_check(const struct footing *self)
{
    if (is_too_large(self))
        return "LIMIT the group has more members than this protocol takes (32)";
    if (self->repeated)
        return "GRP-1 a request was delivered twice, or behind a later one of its session";
    return fifo_check(self->channels);
}

void footing_status(const struct footing *self, const char *role, uint64_t term, struct member_status *out)
{
    *out = (struct member_status){.role = role, .term = term, .voter = true};
    out->commit_index = out->applied_index = out->last_index = self->index;
}

void footing_canonical(const struct footing *self, struct canon *out)
{
    detector_of(self->spec->protocol)->canonical(self->detector, out);
    fifo_canonical(self->channels, out);
    canon_position(out, self->disk.written, self->disk.stored);
    canon_u64(out, self->incarnation);
    canon_u64(out, self->taken);
}
