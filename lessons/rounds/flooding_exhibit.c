/* Flooding consensus (Lynch 1996, section 6.2): FLD-1 validity; FLD-2 agreement, of the uniform variant with all that
 * ever decided, of the early one among correct members; FLD-3 termination; with FLD-4 in the member's own check(). */
#include "lab/exhibit/exhibit.h"

#include "lessons/rounds/flooding.h"

/* ---- what members state ---- */

enum { PROPOSES, DECIDES };

#define DECISION(of_who_stands)                                                                                        \
    [DECIDES] = {                                                                                                      \
        .name = "decides", .ground = PROPOSES, .standing = (of_who_stands),                                            \
        .differ = "FLD-2 two members decided differently", .groundless = "FLD-1 decided what nobody proposed",         \
        .missing = "FLD-3 somebody who takes part never decides",                                                      \
    }
static const struct fact_kind uniform_kinds[] = {[PROPOSES] = {.name = "proposes"}, DECISION(false), {0}};
static const struct fact_kind early_kinds[] = {[PROPOSES] = {.name = "proposes"}, DECISION(true), {0}};

/* Who has no proposal proposes nothing, which may be decided like any value. */
static void tell(const void *member, struct fact_rows *out)
{
    struct flooding_seen seen;
    flooding_look(member, &seen);
    if (seen.rounds.instance > 0)
        fact_state(out, PROPOSES, seen.rounds.instance, 0, cell_number(seen.rounds.own));
    if (seen.rounds.instance > 0 && seen.decided)
        fact_state(out, DECIDES, seen.rounds.instance, 0, cell_number(seen.decision));
}

static void message_canonical(uint16_t type, uint32_t from, uint32_t to, const void *body, struct canon *out)
{
    (void)from;
    (void)to;
    if (type == FLOODING_DECIDED) {
        const struct flooding_decided *decided = body;
        canon_u64(out, decided->instance);
        canon_u64(out, decided->round);
        canon_u8(out, decided->known);
        canon_u64(out, decided->value);
        return;
    }
    const struct flooding_proposal *proposal = body;
    canon_u64(out, proposal->instance);
    canon_u64(out, proposal->round);
    cells_canonical_row(proposal->set.data, out); /* members send whole rows only */
}

/* ---- what is known of it ---- */

#define PROPERTY(text, kinds_of)                                                                                       \
    {                                                                                                                  \
        .name = (text), .kinds = (kinds_of), .tell = tell, .stuck = "FLD-3 somebody who takes part can never decide",  \
        .rounds = true, .message_canonical = message_canonical,                                                        \
    }
static const struct explore_property uniform = PROPERTY("flooding", uniform_kinds);
static const struct explore_property early = PROPERTY("flooding-early", early_kinds);

static const struct exhibit_spare spares[] = {{"node", "nothing is stored or delivered"}, {0}};

/* Links between correct members are reliable and as fast as the bound says; a message that comes twice changes
 * nothing. */
#define EXHIBIT                                                                                                        \
    .service = "proposal", .faults = WORLD_CRASH | WORLD_DUPLICATE, .spares = spares,                                  \
    .usual = {.nodes = 4,                                                                                              \
              .requests = EXHIBIT_AS_MANY,                                                                             \
              .timers = {EXPLORE_UNLIMITED},                                                                           \
              .rounds = true,                                                                                          \
              .symmetry = true,                                                                                        \
              .values = 2,                                                                                             \
              .crashes = 2}

static const struct exhibit_need flooding_needs[] = {
    {"one-round-less", "FLD-2", MISSED_IN_RUNS},
    {"choose-own", "FLD-2", MISSED_IN_RUNS},
    {"tell-own-only", "FLD-2", MISSED_IN_RUNS},
    {0},
};

const struct exhibit flooding_exhibit = {
    EXHIBIT,
    .protocol = &flooding_protocol,
    .needs = flooding_needs,
    .nodes = 3,
    .property = &uniform,
    .terms = {.purpose = PURPOSE_AGREES, .rounds = true, .without = PLAN_CHANDRA},
};

static const struct exhibit_need flooding_early_needs[] = {
    {"choose-own", "FLD-2", MISSED_IN_RUNS},
    {"decide-at-once", "FLD-2", MISSED_IN_RUNS},
    {"tell-own-only", "FLD-2", MISSED_EXPLORED},
    {"one-round-less", "FLD-2", MISSED_EXPLORED},
    {0},
};

const struct exhibit flooding_early_exhibit = {
    EXHIBIT,
    .protocol = &flooding_early_protocol,
    .needs = flooding_early_needs,
    .nodes = 4,
    .property = &early,
    .terms = {.purpose = PURPOSE_AGREES,
              .rounds = true,
              .without = PLAN_CHANDRA,
              .but = "a member that crashes may have decided otherwise"},
};
