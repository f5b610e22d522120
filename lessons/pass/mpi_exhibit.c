/* MPI's primitives: MPI-3 (no deadlock) and MPI-4 (a synchronous send waits for its receive).
 *
 * A job has deadlocked when nobody computes, somebody is blocked, and everything that was said has been heard. That is
 * a property of one global state, so a run reports it at the step that causes it, without any timeout. */
#include "lessons/pass/mpi.h"

#include "lab/exhibit/facts_run.h"

/* All by job, and all only until the member's next step. */
enum {
    STANDS,       /* a byte each: activity, awaited, said, heard */
    SYNCHRONISED, /* by the places of sender and receiver */
    TAKEN,        /* the same */
};

static uint32_t byte_of(const struct fact *fact, int byte)
{
    return (uint32_t)(fact->value >> 8 * byte & 0xFF);
}

/* Strikes out those that wait for nobody who is left. If any remain, they wait in a cycle. */
static bool has_cycle(const uint32_t *awaited, uint32_t count)
{
    uint32_t left = (1U << count) - 1;
    for (uint32_t i = 0; i < count * count; i++)
        if ((awaited[i % count] & left) == 0)
            left &= ~(1U << i % count);
    return left != 0;
}

static const char *can_go_on(struct facts *facts, struct fact fact)
{
    uint32_t awaited[MPI_MEMBERS_MAX], said = 0, heard = 0;
    bool blocked = false;
    for (uint32_t place = 0; place < facts->member_count; place++) {
        const struct fact *stands = fact_row(&facts->now[place], STANDS, 0);
        if (stands == NULL || stands->number != fact.number || byte_of(stands, 0) == MPI_BUSY)
            return NULL;
        blocked |= byte_of(stands, 0) == MPI_BLOCKED;
        awaited[place] = byte_of(stands, 1);
        said += byte_of(stands, 2);
        heard += byte_of(stands, 3);
    }
    if (!blocked || said != heard || facts->sight == FACTS_RECORDED)
        return NULL;
    return has_cycle(awaited, facts->member_count)
               ? "MPI-3 deadlock: a cycle of sends, each of which waits for the next member to receive"
               : "MPI-3 deadlock: a member waits for a message or a receive that never comes";
}

static const char *was_received(struct facts *facts, struct fact fact)
{
    const struct fact_rows *receiver = &facts->now[fact.part % MPI_MEMBERS_MAX];
    const struct fact *stands = fact_row(receiver, STANDS, 0), *taken = fact_row(receiver, TAKEN, fact.part);
    if (stands == NULL || stands->number > fact.number || facts->sight == FACTS_RECORDED ||
        (taken != NULL && taken->number == fact.number && (fact.value & ~taken->value) == 0))
        return NULL;
    return "MPI-4 a synchronous send is complete, and its receive has not begun";
}

static const struct fact_kind kinds[] = {
    [STANDS] = {.name = "stands", .momentary = true, .rule = can_go_on},
    [SYNCHRONISED] = {.name = "synchronised", .momentary = true, .rule = was_received},
    [TAKEN] = {.name = "taken", .momentary = true},
    {0}};

static void look(const struct explore_view *view, struct fact_rows *out)
{
    struct mpi_standing standing;
    uint64_t own = (uint64_t)spec_member_place(view->spec, view->spec->self);
    if (!view->up)
        return;
    mpi_standing(view->self, &standing);
    fact_state(out, STANDS, standing.job, 0,
               standing.activity | standing.awaited << 8 | standing.said << 16 | (uint64_t)standing.heard << 24);
    for (uint64_t other = 0; other < view->spec->member_count; other++) {
        if (standing.synchronised[other] != 0)
            fact_state(out, SYNCHRONISED, standing.job, own * MPI_MEMBERS_MAX + other, standing.synchronised[other]);
        if (standing.taken[other] != 0)
            fact_state(out, TAKEN, standing.job, other * MPI_MEMBERS_MAX + own, standing.taken[other]);
    }
}

static const struct explore_property property = {.name = "mpi", .kinds = kinds, .look = look, .by_place = true};

static const struct exhibit_need needs[] = {
    {"overtaking", "MPI-1", MISSED_IN_RUNS},
    {"latest-receive-first", "MPI-2", MISSED_IN_RUNS},
    {"ssend-returns-early", "MPI-4", MISSED_IN_RUNS},
    {0},
};

static const struct exhibit_spare spares[] = {{"node", "nothing is stored or delivered"}, {0}};

const struct exhibit mpi_exhibit = {
    .protocol = &mpi_protocol,
    .needs = needs,
    .service = "job",
    .faults = WORLD_PAUSE | WORLD_PARTITION | WORLD_LOSS | WORLD_DUPLICATE | WORLD_REORDER | WORLD_DELAY,
    .spares = spares,
    .property = &property,
    .usual = {.nodes = 3, .requests = 1, .request_at = 1, .timers = {EXPLORE_UNLIMITED, 0}, .fifo = true},
    .terms = {.purpose = PURPOSE_CARRIES},
};
