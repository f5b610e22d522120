/* The coffee shop across its members: SAGA-1, from the books of cashier, bank and barista. */
#include "lessons/recover/coffee_shop.h"
#include "lab/exhibit/facts_run.h"

/* By the number of the order. The part is the member's own place. */
enum {
    ENDS,  /* the cashier's: enum coffee_end */
    KEEPS, /* the bank's: charges less refunds */
    MAKES, /* the barista's: drinks */
    HAS_ENDED_ONE,
};

static const char *check_order(const struct facts *facts, uint64_t place)
{
    const struct fact_rows *cashier = &facts->now[place % facts->member_count],
                           *bank = &facts->now[(place + 1) % facts->member_count],
                           *barista = &facts->now[(place + 2) % facts->member_count];
    /* Recordings do not show the three books at one instant. */
    if (cashier->count == 0 || cashier->list[ENDS].value == COFFEE_OPEN || facts->sight == FACTS_RECORDED)
        return NULL;
    uint64_t order = cashier->list[ENDS].number;
    bool served = cashier->list[ENDS].value == COFFEE_SERVED;
    if (bank->count > 0 && served != (bank->list[KEEPS].number == order && bank->list[KEEPS].value > 0))
        return served ? "SAGA-1 a drink was served and not paid for" : "SAGA-1 a customer has paid and got no drink";
    if (barista->count > 0 && served && (barista->list[MAKES].number != order || barista->list[MAKES].value == 0))
        return "SAGA-1 a drink was served that was not made";
    return NULL;
}

/* A kind's number is also how many places its role lies after the cashier. */
static const char *adds_up(struct facts *facts, struct fact fact)
{
    return check_order(facts, fact.part + 2 * (uint64_t)facts->member_count - fact.kind);
}

static const struct fact_kind kinds[] = {[ENDS] = {.name = "ends", .momentary = true, .rule = adds_up},
                                         [KEEPS] = {.name = "keeps", .momentary = true, .rule = adds_up},
                                         [MAKES] = {.name = "makes", .momentary = true, .rule = adds_up},
                                         [HAS_ENDED_ONE] = {.name = "has ended one", .passing = true},
                                         {0}};

static void look(const struct explore_view *view, struct fact_rows *out)
{
    const struct coffee_books *books = coffee_books_of(view->self);
    uint64_t place = (uint64_t)spec_member_place(view->spec, view->spec->self);
    if (!view->up)
        return;
    fact_state(out, ENDS, books->order, place, books->end);
    fact_state(out, KEEPS, books->bank_order, place, books->charges > books->refunds);
    fact_state(out, MAKES, books->bar_order, place, books->drinks);
    if (books->order > 0 && books->end != COFFEE_OPEN)
        fact_state(out, HAS_ENDED_ONE, 0, 0, 0);
}

static bool goal(const void *const *facts, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct fact_rows rows = explore_rows(facts[i]);
        if (rows.count == 0 || rows.list[ENDS].value == COFFEE_OPEN)
            return false;
    }
    return true;
}

static void finish(void *self, struct world *world)
{
    const struct facts_run *run = self;
    if (facts_first(&run->facts, HAS_ENDED_ONE, 0) == NULL && run->turned == 0)
        world_violate(world, "PROGRESS", "no order has ever ended");
}

/* The values 0 to 5 are all combinations of card and machine. */
static struct explore_command command(uint32_t value)
{
    return (struct explore_command){COFFEE_OP_ORDER, 2, {(uint8_t) "gd"[value / 3 % 2], (uint8_t) "bsw"[value % 3]}};
}

static const struct explore_property property = {
    .name = "coffee-shop",
    .kinds = kinds,
    .look = look,
    .goal = goal,
    .stuck = "PROGRESS an order never ends",
    .by_place = true,
    .command = command,
};

static const struct exhibit_need needs[] = {
    {"no-keys", "SAGA-[12]", MISSED_IN_RUNS},
    {"no-journal", "SAGA-1", MISSED_IN_RUNS},
    {"no-compensation", "SAGA-1", MISSED_IN_RUNS},
    {0},
};

static const struct exhibit_spare spares[] = {
    {"sessions-not-kept", "nothing is delivered"},
    {"log-not-cut", "no disk is filled by its records"},
    {"damaged-end-cut", "no disk is hurt in its runs"},
    {"past-unnoticed", "no disk is hurt in its runs"},
    {0},
};

const struct exhibit coffee_shop_exhibit = {
    .protocol = &coffee_shop_protocol,
    .needs = needs,
    .spares = spares,
    .service = "coffee",
    .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,
    .nodes = 3,
    .judge = {.finish = finish},
    .property = &property,
    .usual = {.nodes = 3, .requests = 1, .request_at = 1, .values = 6, .timers = {1}, .crashes = 1, .restarts = true},
    .terms = {.purpose = PURPOSE_OBSERVES},
};
