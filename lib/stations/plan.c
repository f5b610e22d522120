/* What is done to simulated stations in one run (plan.h). */
#include "lib/stations/plan.h"

#include "base/random.h"
#include "contract/text.h"

static const int64_t ACTS_APART_NS = 40 * NS_PER_MS; /* on average */
static const int64_t DURATION_NS_MIN = 2 * NS_PER_S;
static const int64_t VIEW_CHANGE_NS = 40 * NS_PER_MS; /* about what two of them take */

/* Bugs live where two things happen at once, so every other item comes right after the beginning or the end of an
 * earlier one, or after its detection. */
static int64_t draw_time(struct random *random, const struct stations_plan *plan, int64_t duration_ns)
{
    if (plan->count == 0 || random_chance(random, 1, 2))
        return random_between(random, 0, duration_ns);
    const struct stations_item *other = &plan->items[random_below(random, plan->count)];
    int64_t moments[] = {other->from_ns, other->from_ns + STATIONS_TIMEOUT_NS, other->until_ns};
    int64_t at_ns = moments[random_below(random, 3)];
    at_ns += random_between(random, 0, random_chance(random, 1, 2) ? VIEW_CHANGE_NS : VIEW_CHANGE_NS / 10);
    return at_ns < duration_ns ? at_ns : random_between(random, 0, duration_ns);
}

static void draw_fault(struct random *random, uint32_t all, struct stations_item *item)
{
    static const uint8_t weighted[] = {
        LOCKSTEP_LOSS,      LOCKSTEP_DUPLICATION, LOCKSTEP_REORDERING, LOCKSTEP_DELAY, LOCKSTEP_PARTITION,
        LOCKSTEP_PARTITION, LOCKSTEP_PAUSE,       LOCKSTEP_CRASH,      LOCKSTEP_CRASH, LOCKSTEP_CRASH,
    };
    item->fault = weighted[random_below(random, sizeof weighted)];
    item->until_ns += random_between(random, NS_PER_MS, (random_chance(random, 1, 4) ? 1 : 6) * STATIONS_TIMEOUT_NS);
    item->amount = (uint32_t)random_between(random, 5, 40);
    if (item->fault == LOCKSTEP_PARTITION) {
        uint32_t side = (item->who | ((uint32_t)random_u64(random) & all));
        item->who = side != all ? side : item->who;
        item->amount = random_chance(random, 1, 5);
    } else if (item->fault == LOCKSTEP_CRASH) {
        item->who = random_chance(random, 1, 10) ? all : item->who;
        item->amount = random_chance(random, 1, 2);
    }
}

static void add_pause(struct stations_plan *plan, const struct lockstep_simulation *simulation,
                      struct stations_item item)
{
    item.fault = LOCKSTEP_PAUSE;
    item.omitted = (simulation->spared & LOCKSTEP_PAUSE) != 0;
    plan->items[plan->count++] = item;
}

/* Each is paused long enough to be left out, and the next pause begins about when that one ends. So the majority moves
 * from some stations to others, and nobody restarts. */
static void draw_pauses_in_turn(struct random *random, struct stations_plan *plan,
                                const struct lockstep_simulation *simulation, int64_t duration_ns)
{
    int64_t from_ns = random_between(random, 0, duration_ns / 2);
    uint32_t place = (uint32_t)random_below(random, simulation->processes);
    for (int64_t count = random_between(random, 2, STATIONS_PAUSES_MAX - 1); count > 0; count--) {
        int64_t until_ns = from_ns + random_between(random, 3 * STATIONS_TIMEOUT_NS / 2, 4 * STATIONS_TIMEOUT_NS);
        add_pause(plan, simulation,
                  (struct stations_item){.from_ns = from_ns, .until_ns = until_ns, .who = 1u << place});
        from_ns = until_ns + random_between(random, -VIEW_CHANGE_NS, VIEW_CHANGE_NS);
        place = (place + (uint32_t)random_between(random, 1, 2)) % simulation->processes;
    }
}

/* They begin with the run in half of the cases, since the first view has a transfer and is seldom disturbed. */
static void draw_slow_calls(struct random *random, struct stations_plan *plan,
                            const struct lockstep_simulation *simulation, int64_t duration_ns)
{
    struct stations_item item = {.who = UINT32_MAX >> (LOCKSTEP_STATIONS_MAX - simulation->processes),
                                 .slow_calls = true};
    item.from_ns = random_chance(random, 1, 2) ? 0 : random_between(random, 0, duration_ns);
    item.until_ns = item.from_ns + random_between(random, STATIONS_TIMEOUT_NS, duration_ns);
    item.amount = (uint32_t)random_between(random, 5, 4 * STATIONS_TIMEOUT_NS / NS_PER_MS);
    item.random = random_u64(random);
    add_pause(plan, simulation, item);
}

void stations_plan_draw(struct stations_plan *plan, const struct lockstep_simulation *simulation, uint64_t seed)
{
    struct random random;
    random_seed(&random, seed);
    int64_t duration_ns = simulation->acts * ACTS_APART_NS;
    duration_ns = duration_ns > DURATION_NS_MIN ? duration_ns : DURATION_NS_MIN;
    plan->seed = seed;
    plan->fault_count = (uint32_t)random_between(&random, 1, STATIONS_FAULTS_MAX);
    for (plan->count = 0; plan->count < plan->fault_count + simulation->acts; plan->count++) {
        struct stations_item item = {.from_ns = draw_time(&random, plan, duration_ns)};
        item.until_ns = item.from_ns;
        item.who = UINT32_C(1) << random_below(&random, simulation->processes);
        item.random = random_u64(&random);
        if (plan->count < plan->fault_count)
            draw_fault(&random, UINT32_MAX >> (LOCKSTEP_STATIONS_MAX - simulation->processes), &item);
        item.omitted = (item.fault & simulation->spared) != 0;
        plan->items[plan->count] = item;
    }
    /* A restart mends much, so one process may stay down, if the rest can go on. */
    for (uint32_t i = plan->fault_count; simulation->processes >= 3 && i-- > 0;) {
        struct stations_item *item = &plan->items[i];
        item->for_good = item->fault == LOCKSTEP_CRASH && (item->who & (item->who - 1)) == 0 && item->random % 4 == 0;
        if (item->for_good)
            break;
    }
    if (random_chance(&random, 1, 3))
        draw_pauses_in_turn(&random, plan, simulation, duration_ns);
    if (random_chance(&random, 1, 3))
        draw_slow_calls(&random, plan, simulation, duration_ns);
}

static bool read_number(const char **text, uint64_t *out)
{
    size_t size = strspn(*text, "0123456789");
    int64_t number = 0;
    bool read = number_parse_i64(span_of(*text, size), &number);
    *text += size;
    *out = (uint64_t)number;
    return read;
}

static bool skip(const char **text, char sign)
{
    bool there = **text == sign;
    *text += there;
    return there;
}

bool stations_plan_read(struct stations_plan *plan, const struct lockstep_simulation *simulation, const char *text)
{
    uint64_t seed, first, last;
    if (!read_number(&text, &seed))
        return false;
    stations_plan_draw(plan, simulation, seed);
    if (!skip(&text, ':'))
        return *text == '\0';
    for (uint32_t i = 0; i < plan->count; i++)
        plan->items[i].omitted = true;
    for (; *text != '\0'; skip(&text, ',')) {
        if (!read_number(&text, &first))
            return false;
        last = first;
        if ((skip(&text, '-') && !read_number(&text, &last)) || last < first || last >= plan->count)
            return false;
        while (first <= last)
            plan->items[first++].omitted = false;
    }
    return true;
}

void stations_plan_write(const struct stations_plan *plan, char *out, size_t size)
{
    struct text text = text_begin(out, size);
    text_add_u64(&text, plan->seed);
    size_t seed_size = text.length;
    text_add(&text, ":");
    for (uint32_t first = 0, last; first < plan->count; first = last + 1) {
        last = first;
        if (plan->items[first].omitted)
            continue;
        while (last + 1 < plan->count && !plan->items[last + 1].omitted)
            last++;
        text_add(&text, text.length > seed_size + 1 ? "," : "");
        text_add_u64(&text, first);
        if (last > first) {
            text_add(&text, "-");
            text_add_u64(&text, last);
        }
    }
    if (text.length + 1 == size)
        out[seed_size] = '\0';
}
