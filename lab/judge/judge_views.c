/* Virtual synchrony, judged view by view (judge_views.h). */
#include "lab/judge/judge_views.h"

#include <stdio.h>

#include "base/array.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/panic.h"
#include "lib/check/promise/promise.h"
#include "contract/command.h"
#include "protocol/cast/synchrony_member.h"

#define NOWHERE UINT32_MAX
#define STAYS (UINT32_MAX - 1)

static const char no_room[] = "the judge's heap has room for the views of a run";

struct deed {
    uint32_t message, place;
    bool sends;
    bool flushed; /* delivered with the next view, when nobody could say any more who has it */
};

struct seen_view {
    uint64_t number;
    struct deed *deeds;
    uint32_t count, capacity;
    uint32_t next[PLACES]; /* where each member went on to; STAYS; NOWHERE: it fell, was left out, or never came */
};

struct seen_message {
    uint32_t view;
    uint8_t manner;
};

struct seen_member {
    const struct synchrony *self; /* NULL: it is down */
    uint32_t view;
    uint32_t step_from; /* of its view's deeds, the first of the present step; NOWHERE: none yet */
    uint64_t next_request;
    bool gave_back;
};

struct judge_views {
    struct heap *heap;
    struct seen_view *views;
    struct seen_message *messages;
    uint32_t view_count, view_capacity, message_count, message_capacity;
    struct map view_places, message_places;
    struct seen_member members[PLACES];
    struct observations seen;
    char broken[400];
};

void *judge_views_create(struct heap *heap, uint32_t node_count)
{
    struct judge_views *self = node_count <= PLACES ? heap_alloc_zero(heap, sizeof *self) : NULL;
    if (self == NULL)
        return NULL;
    self->heap = heap;
    map_init(&self->view_places, heap);
    map_init(&self->message_places, heap);
    observations_init(&self->seen, heap, 0);
    return self;
}

void judge_views_clear(void *state)
{
    struct judge_views *self = state;
    while (self->view_count > 0)
        heap_free(self->heap, self->views[--self->view_count].deeds);
    self->message_count = 0;
    map_clear(&self->view_places);
    map_clear(&self->message_places);
    memset(self->members, 0, sizeof self->members);
    self->broken[0] = '\0';
}

/* ---- promises ---- */

enum whose { OF_CORRECT, OF_ALL, OF_ALL_UNFLUSHED };

static const struct question {
    const char *tag, *promise;
    uint8_t manner;   /* of the messages that count, */
    enum whose whose; /* and of the deliveries */
} questions[] = {
    {"ORD-F", "fifo-order", MANNER_FIFO, OF_ALL},
    {"ORD-C", "causal-order", MANNER_CAUSAL, OF_ALL},
    {"VS-2", "reliable-delivery", MANNER_RELIABLE, OF_CORRECT},
    {"ORD-T", "total-order", MANNER_TOTAL, OF_CORRECT},
    {"VS-7", "uniform-delivery", MANNER_SAFE, OF_ALL_UNFLUSHED},
    {"VS-7", "total-order", MANNER_SAFE | MANNER_TOTAL, OF_ALL_UNFLUSHED},
};

/* Processes are the nodes, messages are numbered from 1 in the order of their sending. */
static void observe_view(struct judge_views *self, const struct seen_view *view, uint32_t next,
                         const struct question *question)
{
    observations_clear(&self->seen);
    for (const struct deed *deed = view->deeds; deed < view->deeds + view->count; deed++) {
        bool counts = deed->sends || view->next[deed->place] == next || question->whose == OF_ALL ||
                      (question->whose == OF_ALL_UNFLUSHED && !deed->flushed);
        if (counts && manner_has(self->messages[deed->message].manner, (enum manner)question->manner))
            observe(&self->seen, deed->sends ? OBSERVED_SEND : OBSERVED_DELIVER, deed->place + 1, deed->message + 1, 0,
                    0);
    }
    self->seen.processes = 0;
    for (uint32_t place = 0; place < PLACES; place++)
        self->seen.processes |= (uint64_t)(view->next[place] == next) << (place + 1);
    invariant(!self->seen.incomplete, no_room);
}

static void ask(struct judge_views *self, const struct seen_view *view, uint32_t next)
{
    for (size_t i = 0; i < sizeof questions / sizeof *questions && self->broken[0] == '\0'; i++) {
        struct verdict verdict = {.kind = VERDICT_OK};
        observe_view(self, view, next, &questions[i]);
        if (self->seen.count > 0)
            promise_find(span_string(questions[i].promise))->check(&self->seen, self->heap, &verdict);
        if (verdict.kind == VERDICT_ILLEGAL)
            snprintf(self->broken, sizeof self->broken, "%s in view %llu %.300s", questions[i].tag,
                     (unsigned long long)view->number, verdict.reason);
        verdict_clear(&verdict, self->heap);
    }
}

/* ---- listening ---- */

void judge_views_started(void *state, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    struct judge_views *self = state;
    (void)spec;
    (void)service;
    self->members[place] = (struct seen_member){.self = member, .view = NOWHERE, .step_from = NOWHERE};
}

void judge_views_stopped(void *state, uint32_t place)
{
    struct judge_views *self = state;
    struct seen_member *member = &self->members[place];
    if (member->self != NULL && member->view != NOWHERE)
        self->views[member->view].next[place] = NOWHERE;
    member->self = NULL;
}

static void note(struct judge_views *self, uint32_t place, uint32_t message, bool sends)
{
    struct seen_member *member = &self->members[place];
    struct seen_view *view = &self->views[member->view];
    if (member->step_from == NOWHERE)
        member->step_from = view->count;
    struct deed *deed = array_push(self->heap, &view->deeds, &view->count, &view->capacity);
    invariant(deed != NULL, no_room);
    *deed = (struct deed){.message = message, .place = place, .sends = sends};
}

static uint32_t *message_place(struct judge_views *self, struct span bytes)
{
    struct bundle bundle = {0};
    if (bytes.size >= BUNDLE_HEADER_SIZE)
        bundle_header_read(bytes.data, &bundle);
    uint64_t key = hash_mix(hash_mix(bundle.node, bundle.incarnation), bundle.first_number);
    uint32_t *at = map_at(&self->message_places, key);
    invariant(at != NULL, no_room);
    return at;
}

static void on_deliver(struct judge_views *self, uint32_t place, struct span bytes)
{
    uint32_t message = *message_place(self, bytes);
    if (message != MAP_NONE && self->messages[message].view == self->members[place].view)
        note(self, place, message, false);
    else if (self->broken[0] == '\0')
        snprintf(self->broken, sizeof self->broken, "VS-3 a message is delivered in a view in which it was not sent");
}

static uint32_t view_place(struct judge_views *self, const struct effect_view *told)
{
    uint64_t key = told->number;
    for (const struct effect_view_member *at = told->members; at < told->members + told->member_count; at++)
        key = hash_mix(hash_mix(key, (uint64_t)at->node << 32 | at->past), at->incarnation);
    uint32_t *place = map_at(&self->view_places, key);
    invariant(place != NULL, no_room);
    if (*place == MAP_NONE) {
        *place = self->view_count;
        struct seen_view *view = array_push(self->heap, &self->views, &self->view_count, &self->view_capacity);
        invariant(view != NULL, no_room);
        *view = (struct seen_view){.number = told->number};
        memset(view->next, 0xff, sizeof view->next);
    }
    return *place;
}

static void on_view(struct judge_views *self, uint32_t place, const struct effect_view *told)
{
    struct seen_member *member = &self->members[place];
    uint32_t next = view_place(self, told), companions = synchrony_companions(member->self, &member->self->view);
    if (member->view != NOWHERE) {
        struct seen_view *view = &self->views[member->view];
        for (uint32_t at = member->step_from; at < view->count; at++)
            view->deeds[at].flushed = true;
        view->next[place] = companions != 0 ? next : NOWHERE;
        bool last = companions != 0;
        for (uint32_t other; places_take(&companions, &other);)
            last &= view->next[other] != STAYS;
        if (last)
            ask(self, view, next);
    }
    member->view = next;
    member->step_from = NOWHERE;
    self->views[next].next[place] = STAYS;
}

void judge_views_effect(void *state, uint32_t place, const struct effect *effect)
{
    struct judge_views *self = state;
    if (self->members[place].self == NULL)
        return;
    if (effect->kind == EFFECT_DELIVER && effect->deliver.kind == DELIVER_UPDATE)
        on_deliver(self, place, effect->deliver.bundle);
    else if (effect->kind == EFFECT_VIEW && effect->view.member_count > 0)
        on_view(self, place, &effect->view);
    else if (effect->kind == EFFECT_REPLY)
        self->members[place].gave_back = true;
}

static void on_taken(struct judge_views *self, uint32_t place, const struct event_request *request)
{
    struct seen_member *member = &self->members[place];
    member->next_request = request->first_number + request->count;
    *message_place(self, request->bytes) = self->message_count;
    note(self, place, self->message_count, true);
    struct seen_message *message = array_push(self->heap, &self->messages, &self->message_count,
                                              &self->message_capacity);
    invariant(message != NULL, no_room);
    message->view = member->view;
    message->manner = request->manner != MANNER_USUAL ? request->manner : member->self->version.manner;
}

const char *judge_views_stepped(void *state, uint32_t place, const struct event *event)
{
    struct judge_views *self = state;
    struct seen_member *member = &self->members[place];
    if (event->kind == EVENT_REQUEST && event->request.kind == REQUEST_UPDATE && !member->gave_back &&
        member->self != NULL && member->view != NOWHERE && event->request.first_number >= member->next_request)
        on_taken(self, place, &event->request);
    member->gave_back = false;
    member->step_from = NOWHERE;
    return self->broken[0] != '\0' ? self->broken : NULL;
}

/* ---- the end ---- */

static void ask_progress(struct judge_views *self)
{
    uint32_t up = 0;
    for (uint32_t place = 0; place < PLACES; place++)
        up |= self->members[place].self != NULL ? place_bit(place) : 0;
    for (uint32_t rest = up, place; places_take(&rest, &place) && self->broken[0] == '\0';) {
        const struct synchrony *member = self->members[place].self;
        if ((member->version.partitionable || is_majority(member, up)) &&
            (member->view.members != up || self->members[place].view != self->members[__builtin_ctz(up)].view ||
             !synchrony_has_room(member, 0)))
            snprintf(self->broken, sizeof self->broken,
                     "PROGRESS node %u is not in a view of all that are up, or takes no messages there", place + 1);
    }
}

const char *judge_views_verdict(void *state)
{
    struct judge_views *self = state;
    ask_progress(self);
    for (const struct seen_view *view = self->views; view < self->views + self->view_count; view++)
        for (uint32_t place = 0; place < PLACES; place++) {
            uint32_t next = view->next[place], first = 0;
            while (view->next[first] != next)
                first++;
            if (next != NOWHERE && first == place &&
                (next != STAYS || synchrony_has_room(self->members[place].self, 0)))
                ask(self, view, next);
        }
    return self->broken[0] != '\0' ? self->broken : NULL;
}

void judge_views_finish(void *self, struct world *world)
{
    const char *broken = judge_views_verdict(self);
    if (broken != NULL)
        world_violate_tagged(world, broken);
}
