/* One-phase commit, held to AC1 of atomic commitment. That breaks together with AC3, since DO is a commit that has
 * asked nobody; both hold only while all members hear every DO, and forget nothing. */
#include "lab/exhibit/exhibit.h"
#include "lessons/commit/one_phase_commit.h"

static const struct fact_kind kinds[] = {
    {.name = "decides", .differ = "AC1 one member has done what another could not, whose vote nobody asked for (AC3)"},
    {0}};

static void tell(const void *member, struct fact_rows *out)
{
    struct one_phase_outcome last = one_phase_commit_last(member);
    if (last.number > 0)
        fact_state(out, 0, last.number, last.incarnation << 8 | last.node, last.committed);
}

static const struct explore_property property = {
    .name = "one-phase-commit", .kinds = kinds, .tell = tell, .by_place = true};

static const struct exhibit_spare spares[] = {{"node", "nothing is stored"}, {0}};

const struct exhibit one_phase_commit_exhibit = {
    .protocol = &one_phase_commit_protocol,
    .service = "till",
    .faults = WORLD_PAUSE | WORLD_SLOW | WORLD_CLOCK,
    .spares = spares,
    .property = &property,
    .usual = {.nodes = 3, .requests = 2, .fifo = true},
    .terms = {.purpose = PURPOSE_COMMITS},
};
