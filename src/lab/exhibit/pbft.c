/* PBFT (Castro and Liskov 1999) across members that no fault has turned.
 *
 * PBFT-1: in one view no two requests prepare at a number. PBFT-2: once a number is committed anywhere, nothing else is
 * committed there, nor prepares in a later view. PBFT-3 (execution in order, equal states) is the world's digests and
 * the promise of uniform agreement, PBFT-4 node/'s sessions, PBFT-5 the history of the clients of honest nodes, PBFT-6
 * each member's own check, PBFT-7 the progress that the world asks for after healing.
 *
 * What was ever prepared and committed is kept for the whole run, also when the members have forgotten it. An
 * exploration tells requests apart by the first word of their digests. */
#include "lab/attack/attack.h"
#include "lab/exhibit/exhibit.h"

#include "protocol/consensus/pbft.h"

/* ---- in a run ---- */

enum { NUMBERS_MAX = 1 << 15, VIEWS_KEPT = 4, PLACES_MAX = 64 };

struct prepared {
    uint64_t view;
    struct pbft_value value;
};

struct number {
    bool committed;
    uint64_t committed_view; /* the latest view in which it had prepared where this was seen */
    struct pbft_value value;
    uint32_t count;
    struct prepared prepared[VIEWS_KEPT]; /* the latest views; nothing of older ones is compared */
};

struct pbft_judge {
    void *members[PLACES_MAX];
    uint64_t used; /* numbers up to here are not empty */
    struct number numbers[NUMBERS_MAX];
};

static void *create(struct heap *heap, uint32_t node_count)
{
    (void)node_count;
    return heap_alloc_zero(heap, sizeof(struct pbft_judge));
}

static void clear(void *self)
{
    struct pbft_judge *judge = self;
    for (uint64_t i = 0; i <= judge->used; i++)
        judge->numbers[i] = (struct number){0};
    judge->used = 0;
}

static void started(void *context, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    struct pbft_judge *judge = context;
    (void)spec;
    (void)service;
    judge->members[place] = member;
}

static void stopped(void *context, uint32_t place)
{
    struct pbft_judge *judge = context;
    judge->members[place] = NULL;
}

static const char *on_prepared(struct number *number, uint64_t view, const struct pbft_value *value)
{
    uint32_t oldest = 0;
    for (uint32_t i = 0; i < number->count; i++) {
        if (number->prepared[i].view == view)
            return pbft_value_equal(&number->prepared[i].value, value)
                       ? NULL
                       : "PBFT-1 two requests prepared at one number of one view";
        if (number->prepared[i].view < number->prepared[oldest].view)
            oldest = i;
    }
    if (number->count < VIEWS_KEPT)
        oldest = number->count++;
    else if (number->prepared[oldest].view > view)
        return NULL;
    number->prepared[oldest] = (struct prepared){view, *value};
    bool later = number->committed && view > number->committed_view;
    return later && !pbft_value_equal(&number->value, value) ? "PBFT-2 another request prepared after one was committed"
                                                             : NULL;
}

static const char *on_committed(struct number *number, uint64_t view, const struct pbft_value *value)
{
    if (number->committed)
        return pbft_value_equal(&number->value, value) ? NULL : "PBFT-2 two requests are committed at one number";
    number->committed = true;
    number->committed_view = view;
    number->value = *value;
    return NULL;
}

static const char *look_at(struct pbft_judge *judge, const void *member, uint64_t number)
{
    uint64_t view = UINT64_MAX;
    struct pbft_value value, prepared = {0};
    const char *broken = NULL;
    if (number >= NUMBERS_MAX)
        return NULL; /* no run gets so far */
    judge->used = number > judge->used ? number : judge->used;
    if (pbft_prepared_at(member, number, &view, &prepared))
        broken = on_prepared(&judge->numbers[number], view, &prepared);
    if (broken != NULL || !pbft_committed_at(member, number, &value))
        return broken;
    /* Where something else prepared in an earlier view, the view that committed it is not known. */
    if (!pbft_value_equal(&prepared, &value))
        view = UINT64_MAX;
    broken = on_committed(&judge->numbers[number], view, &value);
    return broken;
}

static const char *stepped(void *context, uint32_t place, const struct event *event)
{
    struct pbft_judge *judge = context;
    const void *member = judge->members[place];
    if (member == NULL || event->kind == EVENT_RESTORE)
        return NULL;
    uint64_t first = pbft_stable(member) + 1;
    for (uint64_t n = first; n < first + pbft_window(member); n++) {
        const char *broken = look_at(judge, member, n);
        if (broken != NULL)
            return broken;
    }
    return NULL;
}

/* ---- in an exploration ---- */

enum { NUMBERS = 3, VIEWS = 4 };

struct seen {
    uint64_t view, prepared; /* the latest */
    uint64_t committed;
    uint8_t is_prepared, is_committed;
};

struct pbft_facts {
    uint64_t executed, view;
    struct seen numbers[NUMBERS]; /* by number - 1 */
    uint64_t up;
};

struct pbft_ghost {
    uint64_t prepared[NUMBERS][VIEWS]; /* by view - 1 */
    uint64_t committed[NUMBERS], committed_view[NUMBERS];
    uint8_t is_prepared[NUMBERS][VIEWS], is_committed[NUMBERS];
};

static void observe(const struct explore_view *view, void *out)
{
    struct pbft_facts *facts = out;
    facts->up = view->up;
    facts->executed = pbft_executed(view->self);
    facts->view = pbft_view(view->self);
    for (uint64_t n = 1; n <= NUMBERS; n++) {
        struct seen *seen = &facts->numbers[n - 1];
        struct pbft_value value;
        seen->is_prepared = pbft_prepared_at(view->self, n, &seen->view, &value);
        seen->prepared = seen->is_prepared ? value.digest[0] : 0;
        seen->is_committed = pbft_committed_at(view->self, n, &value);
        seen->committed = seen->is_committed ? value.digest[0] : 0;
    }
}

static const char *check_number(const struct seen *seen, uint32_t n, struct pbft_ghost *ghost)
{
    if (seen->is_prepared && seen->view >= 1 && seen->view <= VIEWS) {
        uint64_t at = seen->view - 1;
        if (ghost->is_prepared[n][at] && ghost->prepared[n][at] != seen->prepared)
            return "PBFT-1 two requests prepared at one number of one view";
        ghost->is_prepared[n][at] = 1;
        ghost->prepared[n][at] = seen->prepared;
        if (ghost->is_committed[n] && seen->view > ghost->committed_view[n] && ghost->committed[n] != seen->prepared)
            return "PBFT-2 another request prepared after one was committed";
    }
    if (!seen->is_committed)
        return NULL;
    if (ghost->is_committed[n])
        return ghost->committed[n] == seen->committed ? NULL : "PBFT-2 two requests are committed at one number";
    ghost->is_committed[n] = 1;
    ghost->committed[n] = seen->committed;
    ghost->committed_view[n] = seen->is_prepared ? seen->view : UINT64_MAX;
    return NULL;
}

static const char *check(const void *const *facts, uint32_t count, uint32_t stepped, void *state)
{
    const struct pbft_facts *one = facts[stepped];
    const char *broken = NULL;
    (void)count;
    for (uint32_t n = 0; n < NUMBERS && one->up != 0 && broken == NULL; n++)
        broken = check_number(&one->numbers[n], n, state);
    return broken;
}

static void ghost_canonical(const void *state, struct canon *out)
{
    canon_bytes(out, state, sizeof(struct pbft_ghost));
}

/* Everybody who is up has executed as much. */
static bool goal(const void *const *facts, uint32_t count)
{
    uint64_t most = 0;
    bool all = true;
    for (uint32_t i = 0; i < count; i++)
        most = ((const struct pbft_facts *)facts[i])->executed > most ? ((const struct pbft_facts *)facts[i])->executed
                                                                      : most;
    for (uint32_t i = 0; i < count; i++) {
        const struct pbft_facts *one = facts[i];
        all = all && (one->up == 0 || one->executed == most);
    }
    return most > 0 && all;
}

/* ---- what is known of it ---- */

static const struct explore_property property = {
    .name = "pbft",
    .facts_size = sizeof(struct pbft_facts),
    .ghost_size = sizeof(struct pbft_ghost),
    .observe = observe,
    .check = check,
    .ghost_canonical = ghost_canonical,
    .goal = goal,
    .stuck = "what was asked for can never be executed by all from here",
};

static const struct exhibit_spare spares[] = {
    {"log-not-cut", "its members write checkpoints at the same numbers, however long the log is"},
    {"looks-by-k+1", "takes a liar that says what one that is behind says: scenario pbft-stale-look shows it"},
    {0},
};

static const struct exhibit_need needs[] = {
    {"no-prepare-phase", "PBFT-[125]|DIGEST|AGREEMENT|PROGRESS", MISSED_IN_RUNS},
    {"view-change-without-certificates", "PBFT-[125]|DIGEST|AGREEMENT|PROGRESS", MISSED_IN_RUNS},
    {"commit-quorum-2k", "PBFT-[125]|DIGEST|AGREEMENT|PROGRESS", MISSED_IN_RUNS},
    {"checkpoint-without-proof", "PBFT-[1-5]|DIGEST|AGREEMENT|INVARIANT|PROGRESS", MISSED_IN_RUNS},
    {"request-unproven", "REPLY|PBFT-5|DIGEST|INVARIANT|PROGRESS", MISSED_IN_RUNS},
    {"begin-by-majority", "BIRTH|PROGRESS", MISSED_IN_RUNS},
    {"vote-not-stored", "PBFT-[1-6]|DIGEST|AGREEMENT|PROGRESS|STOP", MISSED_IN_RUNS},
    {"believe-first", "PBFT-5|REPLY", MISSED_IN_RUNS},
    {"own-clock", "TIME|PROGRESS", MISSED_IN_RUNS},
    {"look-at-once", "pbft_client_test", MISSED_IN_TEST},
    {"vote-after-amnesia", "pbft_recover_test", MISSED_IN_TEST},
    {"count-unfilled", "pbft_recover_test", MISSED_IN_TEST},
    {0},
};

const struct exhibit pbft_exhibit = {
    .protocol = &pbft_protocol,
    .needs = needs,
    .service = "kv",
    .history = "PBFT-5",
    .faults = WORLD_FAULTS_ALL,
    .judge = {.create = create,
              .clear = clear,
              .watch = {.started = started, .stopped = stopped, .stepped = stepped, .turned = stopped}},
    .spares = spares,
    .attacks = &pbft_attacks,
    .property = &property,
    /* Its primaries follow from its members' places: no symmetry. */
    .usual = {.nodes = 4,
              .requests = 1,
              .request_at = 1,
              .timers = {0, 0},
              .fifo = true,
              .synchronous = true,
              .restarts = true},
    .terms = {.purpose = PURPOSE_AGREES},
};
