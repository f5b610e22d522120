/* Consistent snapshots across members: CL-1 (no message is received before and sent after the cut), CL-2 (what
 * a channel recorded is what was sent before and received after) and CL-3 (tokens are conserved), for every snapshot
 * as soon as its parts are there. */
#include "base/number.h"
#include "lab/exhibit/facts_run.h"
#include "lessons/recover/chandy_lamport.h"
#include "lessons/recover/token.h"

/* ---- what members state ---- */

/* By snapshot; a part is a channel, by the places of its two ends. */
enum {
    SENT,     /* messages before the cut */
    RECEIVED, /* the highest number before the cut */
    CARRIES,  /* as the sender sees it, those sent; as the receiver does, those received and those recorded */
    HOLDS,    /* by the member's place: tokens in its state and in the channels to it */
    IS_WHOLE, /* concluded: all have their parts */
};

static const char *has_no_orphan(struct facts *facts, struct fact fact)
{
    const struct fact *sent = facts_find(facts, SENT, fact.number, fact.part);
    const struct fact *received = facts_find(facts, RECEIVED, fact.number, fact.part);
    return sent != NULL && received != NULL && received->value > sent->value
               ? "CL-1 a message was received before the cut and sent after it"
               : NULL;
}

static const char *conserves(struct facts *facts, struct fact fact)
{
    uint64_t tokens = 0, parts = 0;
    for (const struct fact *at = facts_first(facts, HOLDS, fact.number); at != NULL; at = facts_next(facts, at)) {
        tokens += at->value;
        parts++;
    }
    if (parts < facts->member_count)
        return NULL;
    if (tokens != token_total(facts->member_count))
        return "CL-3 the snapshot lost or gained tokens";
    return facts_put(facts, (struct fact){.kind = IS_WHOLE});
}

static const struct fact_kind kinds[] = {
    [SENT] = {.name = "sent", .standing = true, .rule = has_no_orphan},
    [RECEIVED] = {.name = "received", .standing = true, .rule = has_no_orphan},
    [CARRIES] = {.name = "carries",
                 .standing = true,
                 .differ = "CL-2 a recorded channel is not what was sent before and received after the cut"},
    [HOLDS] = {.name = "holds", .standing = true, .rule = conserves},
    [IS_WHOLE] = {.name = "is whole", .passing = true},
    {0}};

/* ":7" and the like; false for anything else. */
static bool integer_of(struct span answer, int64_t *out)
{
    return answer.size >= 4 && answer.data[0] == ':' &&
           number_parse_i64(span_of(answer.data + 1, answer.size - 3), out);
}

static void state_cut(const struct group_spec *spec, uint64_t snapshot, const struct chandy_lamport_cut *cut,
                      struct fact_rows *out)
{
    uint64_t own = (uint64_t)spec_member_place(spec, spec->self), under_way = 0;
    for (uint64_t other = 0; other < spec->member_count; other++) {
        uint64_t to = own * FACT_PLACES_MAX + other, from = other * FACT_PLACES_MAX + own;
        fact_state(out, SENT, snapshot, to, cut->sent[other]);
        fact_state(out, RECEIVED, snapshot, from, cut->highest[other]);
        fact_state(out, CARRIES, snapshot, to, cut->sent[other]);
        if (cut->complete)
            fact_state(out, CARRIES, snapshot, from, cut->received[other] + cut->recorded[other]);
        under_way += cut->recorded[other];
    }
    int64_t held;
    if (cut->complete && spec->service == &token_service && integer_of(cut->answer, &held))
        fact_state(out, HOLDS, snapshot, own, (uint64_t)held + under_way);
}

static void look(const struct explore_view *view, struct fact_rows *out)
{
    uint64_t *told = view->memo; /* by initiator: the snapshot, and how far it had come */
    for (uint32_t i = 0; view->up && i < view->spec->member_count; i++) {
        struct chandy_lamport_cut cut;
        if (!chandy_lamport_cut(view->self, view->spec->members[i], &cut))
            continue;
        uint64_t stage = 4 * cut.number + 1 + cut.complete + (cut.answer.size > 0);
        if (told[i] != stage)
            state_cut(view->spec, cut.number * FACT_PLACES_MAX + i, &cut, out);
        told[i] = stage;
    }
}

/* With a member turned a snapshot of all cannot be demanded. */
static void finish(void *self, struct world *world)
{
    const struct facts_run *run = self;
    if (facts_first(&run->facts, IS_WHOLE, 0) == NULL && run->turned == 0)
        world_violate(world, "PROGRESS", "no snapshot was ever completed");
}

/* ---- what is known of it ---- */

static const struct explore_property property = {.name = "chandy-lamport", .kinds = kinds, .look = look};

static const struct exhibit_spare spares[] = {
    {"damaged-end-cut", "no disk is hurt in its runs"},
    {"past-unnoticed", "no disk is hurt in its runs"},
    {"log-not-cut", "nothing is claimed when disks fail, so none is full"},
    {"ack-before-sync", "nothing is claimed under crashes, so nothing is read back"},
    {"sessions-not-kept", "nothing is claimed under crashes, so nothing is read back"},
    {0},
};

static const struct exhibit_need needs[] = {
    {"marker-not-first", "CL-[1-3]", MISSED_IN_RUNS},
    {"channel-not-recorded", "CL-[1-3]", MISSED_IN_RUNS},
    {"non-fifo", "CL-[1-3]", MISSED_IN_RUNS},
    {"record-without-quiet", "CL-[1-3]", MISSED_IN_RUNS},
    {0},
};

const struct exhibit chandy_lamport_exhibit = {
    .protocol = &chandy_lamport_protocol,
    .needs = needs,
    .service = "token",
    .faults = WORLD_PAUSE | WORLD_PARTITION | WORLD_LOSS | WORLD_DUPLICATE | WORLD_REORDER | WORLD_CORRUPT |
              WORLD_DELAY | WORLD_DISK | WORLD_CLOCK,
    .judge = {.finish = finish},
    .spares = spares,
    .property = &property,
    .usual = {.nodes = 2, .requests = 1, .timers = {0, 0, 1, 1}, .restarts = true, .symmetry = true},
    .terms = {.purpose = PURPOSE_OBSERVES},
};
