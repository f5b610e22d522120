/* Interactive consistency: Byzantine agreement by vectors (Pease, Shostak and Lamport 1980), OM(m) and SM(m) (Lamport,
 * Shostak and Pease 1982). Loyal members hold equal vectors (BV-2, IC1), in which the elements of loyal members are
 * their values (BV-1, IC2), and all decide (BV-0, IC0). */
#include "lab/exhibit/exhibit.h"

#include "lessons/rounds/signed_lies_exhibit.h"
#include "lessons/rounds/byzantine_vectors.h"
#include "lessons/rounds/oral_messages.h"
#include "lessons/rounds/signed_messages.h"

/* ---- what members state ---- */

/* By instance, each part about the member at that place. */
enum { PROPOSES, HOLDS };

static const struct fact_kind vectors_kinds[] = {
    [PROPOSES] = {.name = "proposes", .standing = true},
    [HOLDS] = {.name = "holds", .ground = PROPOSES, .standing = true,
               .differ = "BV-2 two loyal members hold different vectors",
               .groundless = "BV-1 a loyal member's element is not its value",
               .missing = "BV-0 a loyal member never decides"},
    {0}};
static const struct fact_kind generals_kinds[] = {
    [PROPOSES] = {.name = "proposes", .standing = true},
    [HOLDS] = {.name = "holds", .ground = PROPOSES, .standing = true,
               .differ = "IC1 two loyal members hold different values of a commander",
               .groundless = "IC2 a loyal member does not hold a loyal commander's value",
               .missing = "IC0 a loyal member never decides"},
    {0}};

static void tell(const struct agreement_seen *seen, struct fact_rows *out)
{
    const struct rounds_seen *rounds = &seen->rounds;
    if (rounds->instance == 0)
        return;
    fact_state(out, PROPOSES, rounds->instance, rounds->place, cell_number(rounds->own));
    for (uint32_t i = 0; seen->decided && i < rounds->members; i++)
        fact_state(out, HOLDS, rounds->instance, i, cell_number(seen->vector[i]));
}

static void tell_vectors(const void *member, struct fact_rows *out)
{
    struct agreement_seen seen;
    byzantine_vectors_look(member, &seen);
    tell(&seen, out);
}

static void tell_oral(const void *member, struct fact_rows *out)
{
    struct agreement_seen seen;
    oral_messages_look(member, &seen);
    tell(&seen, out);
}

static void tell_signed(const void *member, struct fact_rows *out)
{
    struct agreement_seen seen;
    signed_messages_look(member, &seen);
    tell(&seen, out);
}

/* ---- messages under a renaming ---- */

static void vectors_canonical(uint16_t type, uint32_t from, uint32_t to, const void *body, struct canon *out)
{
    (void)from;
    (void)to;
    if (type == BV_VALUE) {
        const struct bv_value *value = body;
        canon_u64(out, value->instance);
        canon_u8(out, value->known);
        canon_u64(out, value->value);
        return;
    }
    const struct bv_vector *vector = body;
    canon_u64(out, vector->instance);
    cells_canonical_row(vector->vector.data, out);
}

static void oral_canonical(uint16_t type, uint32_t from, uint32_t to, const void *body, struct canon *out)
{
    const struct oral_relay *relay = body;
    (void)type;
    canon_u64(out, relay->instance);
    canon_u64(out, relay->round);
    oral_messages_canonical_row(relay->round, from, to, relay->values, out);
}

/* ---- what traitors say ---- */

/* The choice-th row of cells: each one of the values, or also unknown. False: there are no more. */
static bool choose_row(const struct explore_listener *listener, uint32_t choice, uint32_t count, uint32_t left_out,
                       uint8_t *out)
{
    for (uint32_t i = 0; i < count; i++) {
        struct cell cell = {0};
        if (i != left_out) {
            uint32_t digit = choice % (listener->values + listener->unknown);
            choice /= listener->values + listener->unknown;
            if (digit < listener->values)
                cell = cell_of(listener->values_first + digit);
        }
        cell_encode(cell, out + (size_t)i * CELL_SIZE);
    }
    return choice == 0;
}

/* The round of which the member takes messages now; 0: none. One agreement is explored. */
static uint32_t round_of(const struct rounds_seen *rounds)
{
    if (rounds->running)
        return rounds->round;
    return rounds->idle && rounds->instance == 0 ? 1 : 0;
}

static uint64_t instance_of(const struct rounds_seen *rounds)
{
    return rounds->running ? rounds->instance : rounds->instance + 1;
}

static uint32_t place_of(const struct explore_listener *listener)
{
    return (uint32_t)spec_member_place(listener->spec, listener->spec->self);
}

/* The element of who is told is never read. */
static bool byzantine_vectors_lie(const struct explore_listener *listener, uint32_t index, struct explore_lie *out)
{
    struct agreement_seen seen;
    byzantine_vectors_look(listener->self, &seen);
    uint32_t round = round_of(&seen.rounds), n = listener->spec->member_count;
    uint64_t instance = instance_of(&seen.rounds);
    if (round == 1) {
        bool more = choose_row(listener, index, 1, UINT32_MAX, out->bytes);
        struct cell cell = cell_decode(out->bytes);
        const struct bv_value value = {.instance = instance, .known = cell.known, .value = cell.value};
        out->type = BV_VALUE;
        memcpy(out->body, &value, sizeof value);
        return more;
    }
    const struct bv_vector vector = {.instance = instance, .vector = span_of(out->bytes, (size_t)n * CELL_SIZE)};
    out->type = BV_VECTOR;
    memcpy(out->body, &vector, sizeof vector);
    return round == 2 && choose_row(listener, index, n, place_of(listener), out->bytes);
}

static bool oral_messages_lie(const struct explore_listener *listener, uint32_t index, struct explore_lie *out)
{
    struct agreement_seen seen;
    oral_messages_look(listener->self, &seen);
    uint32_t round = round_of(&seen.rounds);
    if (round == 0)
        return false;
    uint32_t count = oral_messages_values(listener->spec->member_count, round);
    const struct oral_relay relay = {.instance = instance_of(&seen.rounds),
                                     .round = round,
                                     .values = span_of(out->bytes, (size_t)count * CELL_SIZE)};
    out->type = ORAL_RELAY;
    memcpy(out->body, &relay, sizeof relay);
    return choose_row(listener, index, count, UINT32_MAX, out->bytes);
}

/* ---- the three ---- */

/* ---- what is known of them ---- */

static const struct explore_property vectors_property = {
    .name = "byzantine-vectors",
    .kinds = vectors_kinds,
    .tell = tell_vectors,
    .stuck = "BV-0 somebody who takes part can never decide",
    .rounds = true,
    .message_canonical = vectors_canonical,
    .lie = byzantine_vectors_lie,
};

static const struct explore_property oral_property = {
    .name = "oral-messages",
    .kinds = generals_kinds,
    .tell = tell_oral,
    .stuck = "IC0 somebody who takes part can never decide",
    .rounds = true,
    .message_canonical = oral_canonical,
    .lie = oral_messages_lie,
};

/* Chains are taken in the order of who sent them, and only two values are kept: places are more than names. */
static const struct explore_property signed_property = {
    .name = "signed-messages",
    .kinds = generals_kinds,
    .tell = tell_signed,
    .stuck = "IC0 somebody who takes part can never decide",
    .rounds = true,
    .by_place = true,
    .lie = signed_messages_lie,
    .traitors_listen = true,
};

static const struct exhibit_spare spares[] = {{"node", "nothing is stored or delivered"}, {0}};

/* Who answers wrongly is turned, to the end of the run. A crash of a loyal member is no fault that a later instance
 * could mask beside another one's (it is for ever, rounds.h), and what crashes do, withheld messages do as well. */
#define EXHIBIT(member_count)                                                                                          \
    .service = "proposal", .faults = WORLD_BYZANTINE | WORLD_VALUE | WORLD_TRANSITION | WORLD_DUPLICATE,               \
    .nodes = (member_count), .spares = spares,                                                                         \
    .usual = {.nodes = (member_count),                                                                                 \
              .requests = EXHIBIT_AS_MANY,                                                                             \
              .timers = {EXPLORE_UNLIMITED},                                                                           \
              .rounds = true,                                                                                          \
              .symmetry = true,                                                                                        \
              .values = 2,                                                                                             \
              .traitors = EXHIBIT_LAST_NODE}

static const struct exhibit_need byzantine_vectors_needs[] = {
    {"lecture-majority", "BV-2", MISSED_IN_RUNS},
    {"no-second-round", "BV-2", MISSED_IN_RUNS},
    {0},
};

const struct exhibit byzantine_vectors_exhibit = {
    EXHIBIT(4),
    .protocol = &byzantine_vectors_protocol,
    .needs = byzantine_vectors_needs,
    .property = &vectors_property,
    .terms = {.purpose = PURPOSE_AGREES, .rounds = true, .without = PLAN_DWORK, .k_most = 1},
};

static const struct exhibit_need oral_messages_needs[] = {
    {"one-round-less", "IC1", MISSED_IN_RUNS},
    {"last-word", "IC[12]", MISSED_IN_RUNS},
    {"wait-for-all", "IC0", MISSED_IN_RUNS},
    {0},
};

const struct exhibit oral_messages_exhibit = {
    EXHIBIT(4),
    .protocol = &oral_messages_protocol,
    .needs = oral_messages_needs,
    .property = &oral_property,
    .terms = {.purpose = PURPOSE_AGREES, .rounds = true, .without = PLAN_DWORK, .k_most = 3},
};

/* Three are enough where messages are signed. */
static const struct exhibit_need signed_messages_needs[] = {
    {"accept-forged", "IC[12]", MISSED_IN_RUNS},
    {"accept-short-chain", "IC[12]", MISSED_IN_RUNS},
    {"one-round-less", "IC[12]", MISSED_IN_RUNS},
    {0},
};

const struct exhibit signed_messages_exhibit = {
    EXHIBIT(3),
    .protocol = &signed_messages_protocol,
    .needs = signed_messages_needs,
    .property = &signed_property,
    .terms = {.purpose = PURPOSE_AGREES, .rounds = true, .without = PLAN_DWORK, .signatures = true},
};
