/* The judge of simulated stations, as the run goes (judge.h). */
#include "lib/stations/judge.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/hash.h"
#include "base/panic.h"

static void need(bool room)
{
    invariant(room, "the simulation has room for its run");
}

static uint32_t *entry(struct map *map, uint64_t key)
{
    uint32_t *value = map_at(map, key);
    need(value != NULL);
    return value;
}

static uint64_t digest_of(struct span bytes)
{
    return hash_keyed((const uint64_t[2]){0}, bytes.data, bytes.size);
}

static uint32_t place_of(const struct lockstep_group *own)
{
    return set_first(own->station->self);
}

static struct trail *trail_of(struct judge *judge, const struct lockstep_group *own)
{
    struct span name = own->group->name;
    uint32_t *place = entry(&judge->trail_places, digest_of(name));
    if (*place == MAP_NONE) {
        struct trail *trail = heap_alloc_zero(judge->heap, sizeof *trail + judge->process_count * sizeof *trail->seats);
        *place = judge->trail_count;
        need(trail != NULL &&
             array_append(judge->heap, &judge->trails, &judge->trail_count, &judge->trail_capacity, trail));
        memcpy(trail->name, name.data, name.size);
        observations_init(&trail->seen, judge->heap, 0);
    }
    return judge->trails[*place];
}

static void note(struct judge *judge, struct trail *trail, enum observed kind, uint32_t place, uint32_t what)
{
    observe(&trail->seen, kind, place + 1, what, 0, judge->story->now_ns);
    need(!trail->seen.incomplete);
    judge->moves++;
}

/* ---- messages ---- */

static uint64_t message_key(uint32_t place, uint64_t life, uint64_t number)
{
    return hash_mix(hash_mix(place, life), number);
}

static uint64_t message_digest(const struct lockstep_group *own, const struct lockstep_part *parts, size_t count)
{
    uint32_t crc = 0;
    for (size_t i = 0; i < count; i++)
        crc = parts[i].size > 0 ? crc32c(crc, parts[i].data, parts[i].size) : crc;
    return hash_mix(digest_of(own->group->name), crc);
}

static void sent(void *context, struct lockstep_group *own, uint64_t number, unsigned manner,
                 const struct lockstep_part *parts, size_t count)
{
    struct judge *judge = context;
    struct trail *trail = trail_of(judge, own);
    struct seat *seat = &trail->seats[place_of(own)];
    struct judged_message message = {.digest = message_digest(own, parts, count), seat->tenure, manner};
    need(array_append(judge->heap, &judge->messages, &judge->message_count, &judge->message_capacity, message));
    *entry(&judge->message_numbers,
           message_key(place_of(own), own->station->incarnation, number)) = judge->message_count;
    seat->unanswered++;
    note(judge, trail, OBSERVED_SEND, place_of(own), judge->message_count);
    char text[STORY_SET_SIZE];
    if (judge->story->told)
        story_add(judge->story, own->station->self, "%s: multicasts message %u, %s", trail->name, judge->message_count,
                  count == 1 ? story_bytes(span_of(parts->data, parts->size), text) : "in parts");
}

/* NULL, or what is wrong with that delivery. */
static const char *objection(const struct judged_message *sent_one, uint32_t id, const struct seat *seat,
                             const struct lockstep_message *message)
{
    struct lockstep_part bytes = {message->data, message->size};
    if (sent_one->digest != message_digest(message->group, &bytes, 1))
        return "with other bytes than were sent";
    if ((sent_one->delivered & message->group->station->self) != 0)
        return "twice";
    if (seat->own == NULL)
        return "without a view";
    if (message->own && sent_one->tenure != seat->tenure)
        return "although it was told that this was in doubt";
    if (manner_has(sent_one->manner, MANNER_FIFO) && id < seat->last_fifo[message->sender.id - 1])
        return "behind a later one of its sender";
    return NULL;
}

static void delivered(void *context, const struct lockstep_message *message, uint64_t number)
{
    struct judge *judge = context;
    struct trail *trail = trail_of(judge, message->group);
    uint32_t place = place_of(message->group), sender = message->sender.id - 1;
    struct seat *seat = &trail->seats[place];
    const uint64_t *lives = message->group->current ? judge->lives[place] : seat->lives;
    uint32_t id = map_get(&judge->message_numbers, message_key(sender, lives[sender], number));
    if (id == MAP_NONE) {
        story_fail(judge->story, "invented", "%s: process %u delivered what nobody had sent", trail->name, place + 1);
        return;
    }
    story_add(judge->story, set_of(place), "%s: delivers message %u", trail->name, id);
    struct judged_message *sent_one = &judge->messages[id - 1];
    const char *wrong = objection(sent_one, id, seat, message);
    if (wrong != NULL)
        story_fail(judge->story, wrong, "%s: process %u delivered message %u %s", trail->name, place + 1, id, wrong);
    if (sent_one->view == 0)
        sent_one->view = seat->view;
    if (manner_has(sent_one->manner, MANNER_FIFO))
        seat->last_fifo[sender] = id;
    sent_one->delivered |= set_of(place);
    sent_one->left_over |= message->group->current ? 0 : set_of(place);
    if (manner_has(sent_one->manner, MANNER_SAFE)) {
        struct safe_link *link = heap_alloc(judge->heap, sizeof *link);
        need(link != NULL);
        *link = (struct safe_link){seat->history, id};
        seat->history = link;
    }
    seat->unanswered -= message->own != 0;
    note(judge, trail, OBSERVED_DELIVER, place, id);
}

/* ---- views ---- */

/* Numbers of views repeat when all were down, and on both sides of a partition; the lives in them do not. */
static void heavy(void *context, struct lockstep_station *station, const struct effect_view *view)
{
    struct judge *judge = context;
    uint32_t place = set_first(station->self);
    uint64_t digest = view->number;
    uint32_t members = 0, going_on = 0;
    for (uint32_t i = 0; i < view->member_count; i++) {
        members |= set_of(view->members[i].node - 1);
        going_on |= view->members[i].past == 1 ? set_of(view->members[i].node - 1) : 0;
        judge->lives[place][view->members[i].node - 1] = view->members[i].incarnation;
        digest = hash_mix(hash_mix(digest, view->members[i].node), view->members[i].incarnation);
    }
    *entry(&judge->heavy_views, hash_mix(place, view->number)) = (uint32_t)(digest >> 33);
    bool safe = !station->partitionable && set_is_majority(going_on, station->electorate.voters);
    if (station->census != NULL && view->primary)
        judge_primary(judge, (struct judged_primary){view->number, digest, station->electorate.version, members});
    for (uint32_t i = 0; !safe && i < judge->trail_count; i++)
        if (judge->trails[i]->seats[place].view != 0)
            judge->views[judge->trails[i]->seats[place].view - 1].excused |= set_of(place);
    judge->moves++;
}

static void compare_state(struct judge *judge, const struct trail *trail, struct lockstep_group *own,
                          struct judged_view *view, const char *when)
{
    if (judge->states_differ || own->options.save == NULL)
        return;
    struct lockstep_state state = {.station = own->station};
    own->options.save(own->options.context, &state);
    uint64_t digest = state.size;
    uint8_t part[4096];
    for (size_t rest = state.lost ? 0 : state.size, size; rest > 0; rest -= size) {
        size = rest < sizeof part ? rest : sizeof part;
        state_read(&state, part, size);
        digest = hash_mix(digest, digest_of(span_of(part, size)));
    }
    state_free(&state);
    if (view->saver == 0) {
        view->saver = place_of(own) + 1;
        view->state = digest;
    } else if (view->state != digest) {
        story_fail(judge->story, "states", "%s: processes %u and %u save different states %s view %llu", trail->name,
                   view->saver, place_of(own) + 1, when, (unsigned long long)view->number);
    }
}

static uint32_t set_with(const struct lockstep_member *members, size_t count, unsigned changes)
{
    uint32_t set = 0;
    for (size_t i = 0; i < count; i++)
        set |= (changes >> members[i].change & 1) != 0 ? set_of(members[i].id - 1) : 0;
    return set;
}

static void tell_of(struct judge *judge, const struct trail *trail, const struct lockstep_view *view)
{
    char all[STORY_SET_SIZE], joined[STORY_SET_SIZE], left[STORY_SET_SIZE], failed[STORY_SET_SIZE];
    story_set(set_with(view->members, view->member_count, ~0u), all);
    story_set(set_with(view->members, view->member_count, 1 << LOCKSTEP_JOINED), joined);
    story_set(set_with(view->gone, view->gone_count, 1 << LOCKSTEP_LEFT), left);
    story_set(set_with(view->gone, view->gone_count, 1 << LOCKSTEP_FAILED), failed);
    story_add(judge->story, view->group->station->self, "%s: view %llu of {%s}%s%s%s%s%s%s%s%s", trail->name,
              (unsigned long long)view->number, all, *failed ? ", failed " : "", failed, *left ? ", left " : "", left,
              *joined ? ", joined " : "", joined, view->primary ? "" : ", not primary",
              view->in_doubt ? ", in doubt" : "");
}

static uint32_t view_of(struct judge *judge, const struct lockstep_group *own, uint32_t members)
{
    const struct group *group = own->group;
    uint32_t lives = map_get(&judge->heavy_views, hash_mix(place_of(own), group->number - group->ahead));
    uint32_t *id = entry(&judge->view_numbers, hash_mix(hash_mix(digest_of(group->name), lives), set_first(members)));
    if (*id == MAP_NONE) {
        struct judged_view view = {.number = group->number, .members = members};
        need(array_append(judge->heap, &judge->views, &judge->view_count, &judge->view_capacity, view));
        *id = judge->view_count;
    }
    return *id;
}

static void end_tenure(struct judge *judge, struct trail *trail, uint32_t place)
{
    trail->seats[place] = (struct seat){.tenure = ++judge->tenures, .history = trail->seats[place].history};
    note(judge, trail, OBSERVED_CRASH, place, 0);
}

static void expect_answered(struct judge *judge, const struct trail *trail, uint32_t place)
{
    if (trail->seats[place].unanswered > 0)
        story_fail(judge->story, "validity", "%s: process %u never delivered %u of its own messages", trail->name,
                   place + 1, trail->seats[place].unanswered);
}

static uint32_t viewed(void *context, const struct lockstep_view *view)
{
    struct judge *judge = context;
    struct trail *trail = trail_of(judge, view->group);
    uint32_t place = place_of(view->group), members = set_with(view->members, view->member_count, ~0u);
    struct seat *seat = &trail->seats[place];
    uint64_t before = seat->view != 0 ? judge->views[seat->view - 1].number : 0;
    if (judge->story->told)
        tell_of(judge, trail, view);
    if (view->last && !view->in_doubt)
        expect_answered(judge, trail, place);
    if (view->last || view->in_doubt)
        end_tenure(judge, trail, place);
    trail->may_forget |= view->last || view->group->options.save == NULL;
    if (view->last)
        return 0;
    uint32_t id = view_of(judge, view->group, members);
    struct judged_view *judged = &judge->views[id - 1];
    if (judged->number != view->number || judged->members != members || view->number <= before)
        story_fail(judge->story, "views", "%s: view %llu of process %u is not that of the others, or does not rise",
                   trail->name, (unsigned long long)view->number, place + 1);
    if (seat->view != 0)
        judge->views[seat->view - 1].next[place] = id;
    judged->installed |= set_of(place);
    seat->own = view->group;
    seat->view = id;
    memcpy(seat->lives, judge->lives[place], sizeof seat->lives);
    note(judge, trail, OBSERVED_VIEW, place, id);
    /* The first to install a view has its own state, and all that need one get the same. */
    if (!judged->has_history)
        judged->history = seat->history;
    else
        seat->history = judged->history;
    judged->has_history = true;
    return id;
}

static void shown(void *context, struct lockstep_group *own, uint32_t id)
{
    struct judge *judge = context;
    compare_state(judge, trail_of(judge, own), own, &judge->views[id - 1], "at the beginning of");
}

/* ---- the run ---- */

void judge_init(struct judge *judge, struct heap *heap, struct story *story,
                const struct lockstep_simulation *simulation)
{
    *judge = (struct judge){
        .heap = heap,
        .story = story,
        .process_count = simulation->processes,
        .states_differ = simulation->states_differ != 0,
        .may_forget = simulation->partitionable != 0,
        .watch = {judge, sent, delivered, viewed, shown, heavy},
    };
    map_init(&judge->trail_places, heap);
    map_init(&judge->message_numbers, heap);
    map_init(&judge->view_numbers, heap);
    map_init(&judge->heavy_views, heap);
    map_init(&judge->censuses, heap);
}

void judge_crash(struct judge *judge, uint32_t place)
{
    judge->may_forget = true;
    for (uint32_t i = 0; i < judge->trail_count; i++)
        end_tenure(judge, judge->trails[i], place);
}

/* Unless a process has ended, the final state holds every safe message that anybody has delivered. */
static void expect_remembered(struct judge *judge, const struct trail *trail, const struct seat *seat)
{
    if (judge->may_forget || trail->may_forget)
        return;
    for (const struct safe_link *link = seat->history; link != NULL; link = link->before)
        judge->messages[link->message - 1].in_final_state = true;
    for (const struct observation *one = trail->seen.list; one < trail->seen.list + trail->seen.count; one++) {
        const struct judged_message *message = one->kind == OBSERVED_DELIVER ? &judge->messages[one->first - 1] : NULL;
        if (message != NULL && manner_has(message->manner, MANNER_SAFE) && !message->in_final_state)
            story_fail(judge->story, "forgotten", "%s: process %u delivered the safe message %u, and it was forgotten",
                       trail->name, one->process, (uint32_t)one->first);
    }
}

static void judge_seats(struct judge *judge, const struct trail *trail)
{
    struct judged_view end = {0};
    for (uint32_t place = 0; place < judge->process_count; place++) {
        const struct seat *seat = &trail->seats[place];
        if (seat->own == NULL || !seat->own->current)
            continue;
        struct judged_view *view = &judge->views[seat->view - 1];
        if (end.members != 0 && end.number != view->number)
            story_fail(judge->story, "apart", "%s: in the end process %u has another view than the others", trail->name,
                       place + 1);
        end.members = view->members;
        end.number = view->number;
        view->next[place] = VIEW_AT_REST;
        expect_answered(judge, trail, place);
        expect_remembered(judge, trail, seat);
        compare_state(judge, trail, seat->own, &end, "in the end, in");
    }
}

void judge_rest(struct judge *judge)
{
    judge_line(judge);
    for (uint32_t i = 0; i < judge->trail_count && !story_failed(judge->story); i++) {
        judge_seats(judge, judge->trails[i]);
        judge_views(judge, judge->trails[i]);
    }
}
