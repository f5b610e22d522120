/* Reads an operation into steps (names_state.h), and refuses what etcd refuses without a look at its keys. */
#include "base/array.h"
#include "base/hash.h"
#include "base/panic.h"
#include "service/names/names_state.h"

struct parser {
    struct names *names;
    struct wire *wire;
};

/* The step is valid until the next one is added. NULL: there are too many. */
static struct names_step *add_step(struct names *names, uint8_t kind)
{
    if (names->step_count == NAMES_TXN_STEPS_MAX)
        return NULL;
    struct names_step *step = array_push(names->store.heap, &names->steps, &names->step_count, &names->step_capacity);
    invariant(step != NULL, "NAMES the heap has room for the steps of a transaction");
    step->kind = kind;
    step->succeeded = step->taken = false;
    step->next = names->step_count;
    return step;
}

enum names_error names_parse_range(struct wire *wire, struct names_range *range)
{
    wire_range(wire, range);
    if (range->key.size == 0)
        return NAMES_EMPTY_KEY;
    return range->sort_order > NAMES_SORT_DESCEND || range->sort_target > NAMES_BY_VALUE ? NAMES_INVALID_SORT
                                                                                         : NAMES_OK;
}

static enum names_error read_put(struct wire *wire, struct names_put *put)
{
    uint8_t flags = wire_u8(wire);
    put->prev_kv = (flags & 1) != 0;
    put->ignore_value = (flags & 2) != 0;
    put->ignore_lease = (flags & 4) != 0;
    put->key = wire_bytes(wire);
    put->value = wire_bytes(wire);
    put->lease = wire_i64(wire);
    if (put->key.size == 0)
        return NAMES_EMPTY_KEY;
    if (put->ignore_value && put->value.size > 0)
        return NAMES_VALUE_PROVIDED;
    return put->ignore_lease && put->lease != 0 ? NAMES_LEASE_PROVIDED : NAMES_OK;
}

static enum names_error read_delete(struct wire *wire, struct names_delete *deletion)
{
    uint8_t flags = wire_u8(wire);
    deletion->prev_kv = (flags & 1) != 0;
    deletion->in_steps = (flags & 2) != 0;
    deletion->key = wire_bytes(wire);
    deletion->end = wire_bytes(wire);
    return deletion->key.size == 0 ? NAMES_EMPTY_KEY : NAMES_OK;
}

enum names_error names_parse_compare(struct wire *wire, struct names_compare *compare)
{
    wire_compare(wire, compare);
    return compare->key.size == 0 ? NAMES_EMPTY_KEY : NAMES_OK;
}

static enum names_error read_compare(const struct parser *parser)
{
    struct names_step *step = add_step(parser->names, STEP_COMPARE);
    if (step == NULL)
        return NAMES_TOO_MANY_OPS;
    step->note = (struct names_compare_note){.oldest = 0};
    return names_parse_compare(parser->wire, &step->compare);
}

/* Either each compare that has an end has one, or none has. */
static void read_notes(struct names *names, struct wire *wire)
{
    for (struct names_step *step = names->steps; step < names->steps + names->step_count; step++) {
        if (step->kind != STEP_COMPARE || step->compare.end.size == 0)
            continue;
        step->note.oldest = wire_i64(wire);
        step->note.newest = wire_i64(wire);
        step->note.next = wire_bytes(wire);
    }
}

static enum names_error read_operation(const struct parser *parser, uint32_t list_max);

/* Each level takes at least one from `list_max`, which bounds the recursion. */
static enum names_error read_txn(const struct parser *parser, uint32_t at, uint32_t list_max)
{
    struct names *names = parser->names;
    struct names_txn txn;
    txn.compares = wire_u32(parser->wire);
    txn.successes = wire_u32(parser->wire);
    txn.failures = wire_u32(parser->wire);
    names->steps[at].txn = txn;
    uint32_t longest = txn.successes > txn.failures ? txn.successes : txn.failures;
    longest = txn.compares > longest ? txn.compares : longest;
    enum names_error error = longest > list_max ? NAMES_TOO_MANY_OPS : NAMES_OK;
    for (uint32_t i = 0; error == NAMES_OK && i < txn.compares; i++)
        error = read_compare(parser);
    for (uint32_t i = 0; error == NAMES_OK && i < txn.successes + txn.failures; i++)
        error = read_operation(parser, list_max - longest);
    names->steps[at].next = names->step_count;
    return error;
}

static enum names_error read_operation(const struct parser *parser, uint32_t list_max)
{
    struct names_step *step = add_step(parser->names, wire_u8(parser->wire));
    if (step == NULL)
        return NAMES_TOO_MANY_OPS;
    switch (step->kind) {
    case NAMES_RANGE:
        return names_parse_range(parser->wire, &step->range);
    case NAMES_PUT:
        return read_put(parser->wire, &step->put);
    case NAMES_DELETE:
        return read_delete(parser->wire, &step->deletion);
    case NAMES_TXN:
        return read_txn(parser, step->next - 1, list_max);
    default:
        return NAMES_MALFORMED;
    }
}

/* ---- keys that are written twice ----
 *
 * etcd lets two cases pass, and so does this: a delete without an end, and a nested delete after a nested put. */

static bool covers(const struct names_delete *deletion, struct span key)
{
    return (deletion->end.size != 1 || deletion->end.data[0] != 0) &&
           names_range_has(deletion->key, deletion->end, key);
}

static bool collide(const struct names_step *earlier, const struct names_step *later, bool both_nested)
{
    if (later->kind == NAMES_PUT)
        return earlier->kind == NAMES_PUT ? span_equal(earlier->put.key, later->put.key)
                                          : earlier->kind == NAMES_DELETE && covers(&earlier->deletion, later->put.key);
    return later->kind == NAMES_DELETE && earlier->kind == NAMES_PUT && !both_nested &&
           covers(&later->deletion, earlier->put.key);
}

/* A Bloom filter of the keys so far spares nearly all steps of a long Txn the comparison with all others. */
static void note_possible_collisions(struct names *names)
{
    uint32_t seen[NAMES_TXN_STEPS_MAX];
    bool has_put = false, has_range = false;
    memset(seen, 0, names->step_count * sizeof *seen);
    for (struct names_step *step = names->steps; step < names->steps + names->step_count; step++) {
        bool is_put = step->kind == NAMES_PUT;
        if (!is_put && (step->kind != NAMES_DELETE || step->deletion.end.size > 0)) {
            step->may_collide = step->kind == NAMES_DELETE && has_put;
            has_range |= step->kind == NAMES_DELETE;
            continue;
        }
        struct span key = is_put ? step->put.key : step->deletion.key;
        uint64_t hash = hash_keyed(names->store.spec->hash_key, key.data, key.size);
        uint32_t *word = &seen[(uint32_t)(hash >> 32) % names->step_count];
        uint32_t bits = 1u << hash % 32 | 1u << hash / 32 % 32;
        step->may_collide = (*word & bits) == bits || (is_put && has_range);
        *word |= bits;
        has_put |= is_put;
    }
}

/* Compares all that lies in different operations of one list, and moves `at` behind that list. */
static bool list_collides(const struct names_step *steps, uint32_t *at, uint32_t count)
{
    uint32_t first = *at;
    for (; count > 0; count--, *at = steps[*at].next)
        for (uint32_t b = *at; b < steps[*at].next; b++)
            for (uint32_t before = first; steps[b].may_collide && before < *at; before = steps[before].next)
                for (uint32_t a = before; a < steps[before].next; a++)
                    if (collide(&steps[a], &steps[b], a != before && b != *at))
                        return true;
    return false;
}

enum names_error names_parse(struct names *names, struct wire *argument)
{
    names->step_count = 0;
    bool is_long = names->takes_steps && argument->rest.size > 0 && argument->rest.data[0] == NAMES_LONG_LISTS;
    if (is_long)
        (void)wire_u8(argument);
    enum names_error error = read_operation(&(struct parser){names, argument},
                                            is_long ? NAMES_TXN_STEPS_MAX : NAMES_TXN_OPS_MAX);
    if (error == NAMES_OK && argument->rest.size > 0 && names_takes_notes(names))
        read_notes(names, argument);
    if (argument->bad || (error == NAMES_OK && !wire_is_used_up(argument)))
        return NAMES_MALFORMED;
    if (error == NAMES_OK && names->step_count > 1)
        note_possible_collisions(names);
    for (uint32_t i = 0; error == NAMES_OK && i < names->step_count; i++) {
        const struct names_step *step = &names->steps[i];
        if (step->kind != NAMES_TXN)
            continue;
        uint32_t at = i + 1 + step->txn.compares;
        if (list_collides(names->steps, &at, step->txn.successes) ||
            list_collides(names->steps, &at, step->txn.failures))
            error = NAMES_DUPLICATE_KEY;
    }
    return error;
}
