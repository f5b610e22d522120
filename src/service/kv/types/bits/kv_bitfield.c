/* Integers of 1 to 64 bits anywhere in a string: GETBIT, SETBIT, BITFIELD. A write that changes nothing is no
 * modification. */
#include "service/kv/types/bits/kv_bits.h"

__extension__ typedef __int128 wide;

struct bit_field {
    uint64_t offset;
    unsigned bits;
    bool is_signed;
};

static uint64_t field_end_bytes(struct bit_field field)
{
    return (field.offset + field.bits + 7) / 8;
}

/* What the low bits of a number mean in that field. */
static int64_t field_wrap(struct bit_field field, uint64_t number)
{
    uint64_t top = UINT64_C(1) << (field.bits - 1), mask = top - 1 + top;
    return (int64_t)(field.is_signed && (number & top) != 0 ? number | ~mask : number & mask);
}

static int64_t field_get(struct bit_field field, struct span bytes)
{
    uint64_t number = 0;
    for (unsigned i = 0; i < field.bits; i++)
        number = number << 1 | bit_at(bytes, field.offset + i);
    return field_wrap(field, number);
}

/* A string that is being written to. */
struct target {
    struct spot spot;
    uint64_t size_min; /* the first write makes it that long, so that no later one fails */
    bool changed;
};

static bool field_set(struct kv_call *call, struct target *target, struct bit_field field, int64_t value)
{
    struct span old = spot_string(call->kv, &target->spot);
    if (old.size >= target->size_min && field_get(field, old) == value)
        return true;
    uint64_t size = old.size > target->size_min ? old.size : target->size_min, first = field.offset / 8;
    if (kv_call_failed(call, kv_call_patch(call, &target->spot, size, first, field_end_bytes(field) - first)))
        return false;
    uint8_t *bytes = entry_string_bytes(call->kv, target->spot.entry);
    for (uint64_t at = field.offset + field.bits, rest = (uint64_t)value; at-- > field.offset; rest >>= 1) {
        unsigned mask = 0x80u >> at % 8;
        bytes[at / 8] = (uint8_t)(rest & 1 ? bytes[at / 8] | mask : bytes[at / 8] & ~mask);
    }
    if (!target->changed)
        kv_notify(call->kv, &target->spot, NOTIFY_STRING, "setbit");
    target->changed = true;
    return true;
}

/* An offset that counts in units of so many bits. */
static bool offset_read(struct kv_call *call, struct span text, unsigned unit, struct bit_field *field)
{
    int64_t offset, offset_max = ((int64_t)ENTRY_VALUE_SIZE_MAX * 8 - 1) / unit;
    if (!kv_call_between(call, text, 0, offset_max, "ERR bit offset is not an integer or out of range", &offset))
        return false;
    field->offset = (uint64_t)offset * unit;
    return true;
}

void kv_getbit(struct kv_call *call)
{
    struct spot spot = kv_call_look(call);
    struct bit_field field = {.bits = 1};
    if (offset_read(call, kv_call_next(call), 1, &field) && kv_call_holds(call, &spot, TYPE_STRING))
        kv_call_count(call, bit_at(spot_string(call->kv, &spot), field.offset));
}

void kv_setbit(struct kv_call *call)
{
    struct target target = {.spot = kv_call_find(call, kv_call_next(call))};
    struct bit_field field = {.bits = 1};
    int64_t bit;
    if (!offset_read(call, kv_call_next(call), 1, &field) ||
        !kv_call_between(call, kv_call_next(call), 0, 1, "ERR bit is not an integer or out of range", &bit) ||
        !kv_call_holds(call, &target.spot, TYPE_STRING))
        return;
    target.size_min = field_end_bytes(field);
    kv_call_count(call, bit_at(spot_string(call->kv, &target.spot), field.offset));
    (void)field_set(call, &target, field, bit);
}

/* ---- BITFIELD ---- */

enum verb { VERB_GET, VERB_SET, VERB_INCRBY, VERB_OVERFLOW, VERB_UNKNOWN };
enum overflow { OVERFLOW_WRAP, OVERFLOW_SAT, OVERFLOW_FAIL, OVERFLOW_UNKNOWN };

struct step {
    enum verb verb;
    enum overflow overflow; /* stays from one step to the next */
    struct bit_field field;
    int64_t operand;
};

/* Takes that character off the beginning, if it is there. */
static bool strip(struct span *text, uint8_t character)
{
    if (text->size == 0 || text->data[0] != character)
        return false;
    *text = span_of(text->data + 1, text->size - 1);
    return true;
}

static bool field_read(struct kv_call *call, struct span type, struct span offset, struct bit_field *out)
{
    static const char error[] =
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.";
    int64_t bits;
    out->is_signed = strip(&type, 'i');
    if (!out->is_signed && !strip(&type, 'u'))
        return !kv_call_failed(call, error);
    if (!kv_call_between(call, type, 1, out->is_signed ? 64 : 63, error, &bits))
        return false;
    out->bits = (unsigned)bits;
    unsigned unit = strip(&offset, '#') ? out->bits : 1;
    return offset_read(call, offset, unit, out);
}

static bool step_read(struct kv_call *call, struct step *step)
{
    static const char *const verbs[] = {"GET", "SET", "INCRBY", "OVERFLOW"};
    static const unsigned argument_counts[] = {2, 3, 3, 1};
    static const char *const overflows[] = {"WRAP", "SAT", "FAIL"};
    struct span arguments[3] = {{0}};
    step->verb = kv_argument_place(kv_call_next(call), verbs, VERB_UNKNOWN);
    if (step->verb == VERB_UNKNOWN)
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    for (unsigned i = 0; i < argument_counts[step->verb]; i++)
        if (!argument_next(&call->rest, &arguments[i]))
            return !kv_call_failed(call, KV_ERROR_SYNTAX);
    if (step->verb == VERB_OVERFLOW) {
        step->overflow = kv_argument_place(arguments[0], overflows, OVERFLOW_UNKNOWN);
        return step->overflow != OVERFLOW_UNKNOWN || !kv_call_failed(call, "ERR Invalid OVERFLOW type specified");
    }
    return field_read(call, arguments[0], arguments[1], &step->field) &&
           (step->verb == VERB_GET || kv_call_integer(call, arguments[2], &step->operand));
}

/* Makes a field's value what a write leaves; false when that is refused. */
static bool step_apply(const struct step *step, int64_t *value)
{
    struct bit_field field = step->field;
    wide max = ((wide)1 << (field.bits - field.is_signed)) - 1, min = field.is_signed ? -max - 1 : 0;
    wide exact = step->verb == VERB_INCRBY ? (wide)*value + step->operand
                 : field.is_signed         ? (wide)step->operand
                                           : (wide)(uint64_t)step->operand;
    if ((exact >= min && exact <= max) || step->overflow == OVERFLOW_WRAP)
        *value = field_wrap(field, (uint64_t)exact);
    else if (step->overflow == OVERFLOW_SAT)
        *value = (int64_t)(exact < min ? min : max);
    else
        return false;
    return true;
}

static bool step_run(struct kv_call *call, struct target *target, const struct step *step)
{
    int64_t old = field_get(step->field, spot_string(call->kv, &target->spot)), value = old;
    if (step->verb == VERB_GET || step_apply(step, &value))
        kv_call_count(call, step->verb == VERB_INCRBY ? value : old);
    else
        kv_call_null(call);
    return step->verb == VERB_GET || field_set(call, target, step->field, value);
}

void kv_bitfield(struct kv_call *call)
{
    struct target target = {.spot = kv_call_find(call, kv_call_next(call))};
    struct span steps = call->rest;
    uint64_t count = 0;
    for (struct step step = {0}; kv_call_more(call); count += step.verb != VERB_OVERFLOW) {
        if (!step_read(call, &step))
            return;
        if ((step.verb == VERB_SET || step.verb == VERB_INCRBY) && field_end_bytes(step.field) > target.size_min)
            target.size_min = field_end_bytes(step.field);
    }
    if (target.size_min > 0 && call->spec->kind == COMMAND_READ) {
        kv_call_error(call, "ERR BITFIELD_RO only supports the GET subcommand");
        return;
    }
    if (target.size_min == 0)
        kv_call_looked(call, &target.spot);
    if (!kv_call_holds(call, &target.spot, TYPE_STRING))
        return;
    kv_call_array(call, count);
    call->rest = steps;
    for (struct step step = {0}; kv_call_more(call) && step_read(call, &step);)
        if (step.verb != VERB_OVERFLOW && !step_run(call, &target, &step))
            return;
}

void kv_bitfield_ro(struct kv_call *call)
{
    kv_bitfield(call);
}
