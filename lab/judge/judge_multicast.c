/* The judge of reliable multicasts (judge_multicast.h). Which lives are the last is known only in the end, so deeds are
 * noted as they happen and become observations then. */
#include "lab/judge/judge_multicast.h"

#include <string.h>

#include "base/array.h"
#include "base/hash.h"
#include "base/panic.h"
#include "contract/command.h"
#include "lab/judge/judge_promise.h"
#include "lessons/cast/ack_multicast.h"

enum { MEMBERS_MAX = PROMISE_PROCESSES_MAX };

/* A member delivered a message of a stream, or lost some. */
struct deed {
    uint32_t place, origin;
    uint64_t life;       /* of the origin */
    uint64_t message;    /* a hash of its bytes */
    uint64_t lost_count; /* 0: it delivered */
};

struct judged {
    const void *self;    /* NULL while it is down */
    uint32_t first_deed; /* of this life, among those of all */
    uint32_t losing;     /* the origin that its last note named */
    bool silent;         /* somebody took it for that */
    uint64_t life;       /* of its stream; 0: it has sent nothing */
    uint32_t last_send;  /* among the deeds */
    uint64_t *sent;
    uint32_t sent_count, sent_capacity;
};

struct judge {
    struct heap *heap;
    uint32_t member_count;
    struct deed *deeds;
    uint32_t deed_count, deed_capacity;
    struct observations seen;
    struct judged members[MEMBERS_MAX];
};

void *judge_multicast_create(struct heap *heap, uint32_t node_count)
{
    struct judge *judge = node_count <= MEMBERS_MAX ? heap_alloc_zero(heap, sizeof *judge) : NULL;
    if (judge == NULL)
        return NULL;
    judge->heap = heap;
    judge->member_count = node_count;
    observations_init(&judge->seen, heap, UINT64_MAX >> (MEMBERS_MAX - node_count));
    return judge;
}

void judge_multicast_clear(void *self)
{
    struct judge *judge = self;
    judge->deed_count = 0;
    for (struct judged *member = judge->members; member < judge->members + judge->member_count; member++)
        *member = (struct judged){.sent = member->sent, .sent_capacity = member->sent_capacity};
}

void judge_multicast_started(void *self, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    (void)spec;
    (void)service;
    struct judge *judge = self;
    struct judged *judged = &judge->members[place];
    judged->self = member;
    judged->first_deed = judge->deed_count;
    judged->life = judged->sent_count = 0;
}

void judge_multicast_stopped(void *self, uint32_t place)
{
    ((struct judge *)self)->members[place].self = NULL;
}

static void note_deed(struct judge *judge, struct deed deed)
{
    struct judged *member = &judge->members[deed.place];
    if (deed.origin >= judge->member_count)
        return;
    bool room = array_append(judge->heap, &judge->deeds, &judge->deed_count, &judge->deed_capacity, deed);
    if (deed.origin == deed.place && deed.lost_count == 0) {
        member->life = deed.life;
        member->last_send = judge->deed_count - 1;
        room &= array_append(judge->heap, &member->sent, &member->sent_count, &member->sent_capacity, deed.message);
    }
    invariant(room, "the judge has room for what was delivered");
}

static void on_note(struct judge *judge, uint32_t place, const struct effect_note *note)
{
    struct judged *member = &judge->members[place];
    if (strcmp(note->text, RELIABLE_LOST_OF) == 0)
        member->losing = (uint32_t)note->value - 1;
    else if (strcmp(note->text, RELIABLE_LOST) == 0)
        note_deed(judge, (struct deed){place, member->losing, reliable_position(member->self, member->losing)->life,
                                       .lost_count = note->value});
    else if (strcmp(note->text, ACK_SILENT) == 0)
        judge->members[note->value - 1].silent = true;
}

void judge_multicast_effect(void *self, uint32_t place, const struct effect *effect)
{
    static const uint64_t key[2] = {0};
    struct bundle bundle;
    if (effect->kind == EFFECT_NOTE)
        on_note(self, place, &effect->note);
    else if (effect->kind == EFFECT_DELIVER && effect->deliver.kind == DELIVER_UPDATE &&
             bundle_open(effect->deliver.bundle, &bundle))
        note_deed(self,
                  (struct deed){place, bundle.node - 1, bundle.incarnation,
                                .message = hash_keyed(key, effect->deliver.bundle.data, effect->deliver.bundle.size)});
}

/* So many more of the origin's messages count as delivered. */
static void pass(struct judge *judge, uint32_t place, const struct judged *origin, uint32_t *passed, uint64_t count)
{
    for (; count > 0 && *passed < origin->sent_count; count--)
        observe(&judge->seen, OBSERVED_DELIVER, place, origin->sent[(*passed)++], 0, 0);
}

/* Adds what the last lives did with one stream. Returns the bits of those that lost some of it. */
static uint64_t observe_stream(struct judge *judge, uint32_t sender)
{
    const struct judged *origin = &judge->members[sender];
    uint32_t passed[MEMBERS_MAX] = {0};
    uint64_t losers = 0;
    for (uint32_t i = origin->first_deed; i < judge->deed_count; i++) {
        const struct deed *deed = &judge->deeds[i];
        if (deed->origin != sender || deed->life != origin->life || i < judge->members[deed->place].first_deed)
            continue;
        if (deed->lost_count > 0) {
            pass(judge, deed->place, origin, &passed[deed->place], deed->lost_count);
            losers |= UINT64_C(1) << deed->place;
            continue;
        }
        if (deed->place == sender)
            observe(&judge->seen, OBSERVED_SEND, sender, deed->message, 0, 0);
        observe(&judge->seen, OBSERVED_DELIVER, deed->place, deed->message, 0, 0);
        passed[deed->place]++;
    }
    for (uint32_t place = 0; place < judge->member_count; place++)
        if (judge->members[place].first_deed > origin->last_send && origin->self != NULL)
            pass(judge, place, origin, &passed[place], UINT64_MAX);
    return losers;
}

void judge_multicast_finish(void *self, struct world *world, const struct multicast_terms *terms)
{
    struct judge *judge = self;
    uint64_t losers = 0;
    observations_clear(&judge->seen);
    for (uint32_t place = 0; place < judge->member_count; place++)
        if (judge->members[place].self != NULL || terms->outlives_sender)
            losers |= observe_stream(judge, place);
    for (uint32_t place = 0; place < judge->member_count; place++)
        if (judge->members[place].self == NULL)
            observe(&judge->seen, OBSERVED_CRASH, place, 0, 0, 0);
    judge_promise(&judge->seen, world, "fifo-order", terms->order);
    judge_promise(&judge->seen, world, "reliable-delivery", terms->delivery);
    for (uint32_t place = 0; place < judge->member_count; place++) {
        const struct judged *member = &judge->members[place];
        if (member->self == NULL)
            continue;
        if (terms->silent_only != NULL && (losers >> place & 1) != 0 && !member->silent &&
            !reliable_has_restarted(member->self))
            world_violate(world, terms->silent_only, "a member has lost messages that nobody took for silent");
        if (!reliable_has_room(member->self))
            world_violate(world, "PROGRESS", "a history buffer is still full, long after everything healed");
    }
}
