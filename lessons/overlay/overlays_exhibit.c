/* The overlays across their members (lessons/overlay/). When everything has healed, the lesson's survey must find
 * nothing. Chord's ring is also looked at after every step, for as long as the run keeps the assumptions of CH-4. */
#include <string.h>

#include "base/time.h"
#include "lab/exhibit/exhibit.h"
#include "lessons/overlay/can.h"
#include "lessons/overlay/chord.h"
#include "lessons/overlay/superpeers.h"

enum { MEMBERS_MAX = 64, CALM_S = 5 /* after a crash, until no confirmation of the dead member is under way */ };

struct judge {
    struct world *const *world;
    const void *members[MEMBERS_MAX]; /* NULL: it is down */
    bool inside[MEMBERS_MAX];         /* it had joined after its last step */
    uint32_t founders, failures;      /* members that have joined at their start, and that failed after joining */
    bool mistaken;                    /* a live member was taken for dead */
    int64_t crashed_ns;
    uint32_t key_count, keys[OVERLAY_KEYS_MAX]; /* that were held long after the last crash */
};

static void *create(struct heap *heap, uint32_t node_count)
{
    return node_count <= MEMBERS_MAX ? heap_alloc_zero(heap, sizeof(struct judge)) : NULL;
}

static void clear(void *self)
{
    *(struct judge *)self = (struct judge){0};
}

static void sees(void *self, struct world *const *world)
{
    ((struct judge *)self)->world = world;
}

static void started(void *self, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    (void)spec, (void)service;
    ((struct judge *)self)->members[place] = member;
}

static void stopped(void *self, uint32_t place)
{
    struct judge *judge = self;
    judge->members[place] = NULL;
    judge->failures += judge->inside[place];
    judge->inside[place] = false;
    judge->crashed_ns = world_now_ns(*judge->world);
    judge->key_count = 0;
}

static void on_effect(void *self, uint32_t place, const struct effect *effect)
{
    struct judge *judge = self;
    if (effect->kind == EFFECT_NOTE && judge->members[place] != NULL && strcmp(effect->note.text, CHORD_DROPS) == 0)
        judge->mistaken |= overlay_member(judge->members, judge->members[place], (uint32_t)effect->note.value) != NULL;
}

static void note_keys(struct judge *judge, const struct overlay *member)
{
    for (const struct overlay_item *item = member->items; item < member->items + member->item_count; item++) {
        uint32_t at = 0;
        while (at < judge->key_count && judge->keys[at] != item->key)
            at++;
        if (at == judge->key_count && at < OVERLAY_KEYS_MAX)
            judge->keys[judge->key_count++] = item->key;
    }
}

static const char *stepped(void *self, uint32_t place, const struct event *event)
{
    struct judge *judge = self;
    const struct overlay *member = judge->members[place];
    if (member == NULL || event->kind == EVENT_TURN)
        return NULL;
    if (event->kind == EVENT_TIMEOUT && world_now_ns(*judge->world) > judge->crashed_ns + CALM_S * NS_PER_S)
        note_keys(judge, member);
    /* A member that finds nobody and begins alone has taken all others for dead. */
    judge->mistaken |= event->kind == EVENT_TIMEOUT && member->joined && !judge->inside[place];
    judge->founders += event->kind == EVENT_START && member->joined;
    judge->inside[place] = member->joined;
    if (member->spec->protocol != &chord_protocol)
        return NULL;
    uint32_t count = member->spec->member_count, r = (uint32_t)((const struct chord *)member)->settings.successors;
    bool founded = judge->founders > (overlay_lacks(member, CHORD_RING_OF_ONE) ? 0 : r);
    return founded && judge->failures < r && !judge->mistaken ? chord_survey_whole(judge->members, count) : NULL;
}

static void finish(struct judge *judge, struct world *world, overlay_survey *survey, const char *lost)
{
    const struct overlay *any = NULL;
    for (uint32_t place = 0; place < MEMBERS_MAX && any == NULL; place++)
        any = judge->members[place];
    const char *wrong = any != NULL ? survey(judge->members, any->spec->member_count) : NULL;
    for (uint32_t at = 0; at < judge->key_count && wrong == NULL; at++) {
        wrong = lost;
        for (uint32_t place = 0; place < MEMBERS_MAX; place++)
            if (judge->members[place] != NULL && overlay_item(judge->members[place], judge->keys[at]) != NULL)
                wrong = NULL;
    }
    if (wrong != NULL)
        world_violate_tagged(world, wrong);
}

static void finish_chord(void *self, struct world *world)
{
    finish(self, world, chord_survey, "CH-3 a key was lost, although no member has failed");
}

static void finish_can(void *self, struct world *world)
{
    finish(self, world, can_survey, "CAN-3 a key was lost, although no member has failed");
}

static void finish_superpeers(void *self, struct world *world)
{
    finish(self, world, superpeers_survey, "SP-2 a key was lost, although no member has failed");
}

static const struct exhibit_spare spares[] = {{"node", "nothing is stored or delivered"}, {0}};

#define OVERLAY_EXHIBIT(name)                                                                                          \
    .protocol = &name##_protocol, .spares = spares, .service = "overlay",                                              \
    .faults = WORLD_ALL_FAULTS & ~(WORLD_AMNESIA | WORLD_DISK), .terms = {.purpose = PURPOSE_SHOWS},                   \
    .judge = {create,                                                                                                  \
              clear,                                                                                                   \
              {.started = started, .stopped = stopped, .effect = on_effect, .stepped = stepped},                       \
              finish_##name,                                                                                           \
              sees}

const struct exhibit chord_exhibit = {
    OVERLAY_EXHIBIT(chord),
    .needs = (const struct exhibit_need[]){{"keys-stay", "CH-3", MISSED_IN_RUNS},
                                           {"lists-late", "chord_test", MISSED_IN_TEST},
                                           {"ring-of-one", "chord_test", MISSED_IN_TEST},
                                           {"no-notify", "CH-2", MISSED_IN_RUNS},
                                           {"no-copies", "CH-3", MISSED_IN_RUNS},
                                           {0}},
};

const struct exhibit can_exhibit = {
    OVERLAY_EXHIBIT(can),
    .needs = (const struct exhibit_need[]){{"keys-stay", "CAN-3", MISSED_IN_RUNS},
                                           {"no-versions", "CAN-1", MISSED_IN_RUNS},
                                           {"no-takeover", "CAN-1", MISSED_IN_RUNS},
                                           {"neighbours-kept", "CAN-2", MISSED_IN_RUNS},
                                           {0}},
};

const struct exhibit superpeers_exhibit = {
    OVERLAY_EXHIBIT(superpeers),
    .needs = (const struct exhibit_need[]){{"no-reattach", "SP-[12]", MISSED_IN_RUNS},
                                           {"index-kept", "SP-2", MISSED_IN_RUNS},
                                           {"index-once", "SP-2", MISSED_IN_RUNS},
                                           {0}},
};
