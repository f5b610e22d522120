/* HyperLogLog (hll.h). */
#include "service/kv/types/bits/hll.h"
#include "service/kv/types/bits/hll_registers.h"

enum {
    FORM_OFFSET = 4,
    COUNT_OFFSET = 8,
    PLACE_BITS = 14,
    VALUE_MAX = 64 - PLACE_BITS + 1, /* that an element can cause */
    RUN_VALUE_MAX = 32,
    RUN_LENGTH_MAX = 4, /* of a run with a value */
};

/* Appleby's MurmurHash64A, which is in the public domain. */
static uint64_t murmur(struct span bytes, uint64_t seed)
{
    const uint64_t factor = UINT64_C(0xc6a4a7935bd1e995);
    uint64_t hash = seed ^ bytes.size * factor;
    size_t at = 0;
    for (; at + 8 <= bytes.size; at += 8) {
        uint64_t word = load_u64(bytes.data + at) * factor;
        hash = (hash ^ (word ^ word >> 47) * factor) * factor;
    }
    for (; at < bytes.size; at++)
        hash ^= (uint64_t)bytes.data[at] << at % 8 * 8;
    if (bytes.size % 8 != 0)
        hash *= factor;
    hash = (hash ^ hash >> 47) * factor;
    return hash ^ hash >> 47;
}

struct hll_mark hll_mark_of(struct span element)
{
    uint64_t hash = murmur(element, 0xadc83b19), rest = hash >> PLACE_BITS;
    return (struct hll_mark){hash % HLL_REGISTERS, rest == 0 ? VALUE_MAX : (unsigned)__builtin_ctzll(rest) + 1};
}

static void count_forget(uint8_t *string)
{
    string[HLL_HEAD_SIZE - 1] |= 0x80;
}

/* ---- dense: four registers in three bytes ---- */

static inline uint32_t dense_four(const uint8_t *string, size_t place)
{
    return load_u32(string + HLL_HEAD_SIZE - 1 + place / 4 * 3) >> 8;
}

bool hll_dense_has(const uint8_t *string, struct hll_mark mark)
{
    return (dense_four(string, mark.place) >> mark.place % 4 * 6 & 63) >= mark.value;
}

void hll_dense_put(uint8_t *string, struct hll_mark mark)
{
    unsigned shift = mark.place % 4 * 6;
    uint32_t four = (dense_four(string, mark.place) & ~(63u << shift)) | mark.value << shift;
    uint8_t *at = string + HLL_HEAD_SIZE + mark.place / 4 * 3;
    store_u16(at, (uint16_t)four);
    at[2] = (uint8_t)(four >> 16);
    count_forget(string);
}

static void dense_assign(struct hll *hll, const uint8_t *registers)
{
    hll->size = HLL_DENSE_SIZE;
    hll->bytes[FORM_OFFSET] = HLL_DENSE;
    hll_registers_pack(hll->bytes, registers);
    count_forget(hll->bytes);
}

/* ---- sparse ---- */

struct run {
    unsigned value, length;
};

static inline bool run_is_wide(uint8_t first)
{
    return first >> 6 == 1;
}

/* The run at an offset, which passes it. */
static inline struct run run_read(const uint8_t *string, size_t *at)
{
    uint8_t first = string[(*at)++];
    if (first & 0x80)
        return (struct run){(first >> 2 & 31u) + 1, (first & 3u) + 1};
    return (struct run){0, (run_is_wide(first) ? (first & 63u) << 8 | string[(*at)++] : first) + 1u};
}

/* Returns how many bytes that are: none for an empty run. */
static size_t run_write(uint8_t *to, struct run run)
{
    if (run.length-- == 0)
        return 0;
    if (run.length < 64) {
        to[0] = (uint8_t)(run.value == 0 ? run.length : 0x80 | (run.value - 1) << 2 | run.length);
        return 1;
    }
    to[0] = (uint8_t)(0x40 | run.length >> 8);
    to[1] = (uint8_t)run.length;
    return 2;
}

/* Puts a few runs in the place of some bytes. False when it would grow too large. */
static bool sparse_replace(struct hll *hll, size_t begin, size_t end, const struct run *runs, size_t count)
{
    uint8_t bytes[8] = {0};
    size_t size = 0;
    for (size_t i = 0; i < count; i++)
        size += run_write(bytes + size, runs[i]);
    size_t whole = hll->size - (end - begin) + size;
    if (whole > hll->size && whole > hll->sparse_size_max)
        return false;
    memmove(hll->bytes + begin + size, hll->bytes + end, hll->size - end);
    memcpy(hll->bytes + begin, bytes, size);
    hll->size = whole;
    return true;
}

/* Joins neighbours of one value, among a run that was cut into three and the two around them. */
static void sparse_join(struct hll *hll, size_t at)
{
    for (unsigned tried = 0; tried < 5; tried++) {
        size_t second = at;
        struct run one = run_read(hll->bytes, &second);
        if (second == hll->size)
            return;
        size_t end = second;
        struct run other = run_read(hll->bytes, &end), both = {one.value, one.length + other.length};
        if (one.value > 0 && one.value == other.value && both.length <= RUN_LENGTH_MAX)
            (void)sparse_replace(hll, at, end, &both, 1);
        else
            at = second;
    }
}

static bool sparse_add(struct hll *hll, struct hll_mark mark)
{
    size_t previous = HLL_HEAD_SIZE, begin = HLL_HEAD_SIZE, end = HLL_HEAD_SIZE;
    unsigned before = mark.place;
    struct run run;
    while ((run = run_read(hll->bytes, &end)).length <= before) {
        before -= run.length;
        previous = begin;
        begin = end;
    }
    if (run.value >= mark.value)
        return false;
    struct run cut[] = {{run.value, before}, {mark.value, 1}, {run.value, run.length - before - 1}};
    if (mark.value <= RUN_VALUE_MAX && sparse_replace(hll, begin, end, cut, 3)) {
        sparse_join(hll, previous);
        return true;
    }
    uint8_t registers[HLL_REGISTERS] = {0};
    registers[mark.place] = (uint8_t)mark.value;
    hll_merge(registers, span_of(hll->bytes, hll->size));
    dense_assign(hll, registers);
    return true;
}

static bool sparse_assign(struct hll *hll, const uint8_t *registers)
{
    hll->size = HLL_HEAD_SIZE;
    for (unsigned place = 0; place < HLL_REGISTERS;) {
        struct run run = {registers[place], 0};
        unsigned length_max = run.value == 0 ? HLL_REGISTERS : RUN_LENGTH_MAX;
        for (; place < HLL_REGISTERS && registers[place] == run.value && run.length < length_max; place++)
            run.length++;
        if (run.value > RUN_VALUE_MAX || !sparse_replace(hll, hll->size, hll->size, &run, 1))
            return false;
    }
    return true;
}

/* ---- either ---- */

enum hll_form hll_form(struct span string)
{
    if (string.size < HLL_HEAD_SIZE || memcmp(string.data, "HYLL", 4) != 0 || string.data[FORM_OFFSET] > HLL_SPARSE)
        return HLL_FOREIGN;
    if (string.data[FORM_OFFSET] == HLL_DENSE)
        return string.size == HLL_DENSE_SIZE ? HLL_DENSE : HLL_FOREIGN;
    size_t at = HLL_HEAD_SIZE, count = 0;
    while (count < HLL_REGISTERS && at < string.size && at + run_is_wide(string.data[at]) < string.size)
        count += run_read(string.data, &at).length;
    return count == HLL_REGISTERS && at == string.size ? HLL_SPARSE : HLL_DAMAGED;
}

void hll_open(struct hll *hll, struct span string, uint64_t sparse_size_max)
{
    static const uint8_t nothing[] = {'H', 'Y', 'L', 'L', HLL_SPARSE, [HLL_HEAD_SIZE] = 0x7f, 0xff};
    if (string.size == 0)
        string = span_of(nothing, sizeof nothing);
    hll->sparse_size_max = sparse_size_max;
    hll->size = string.size;
    memcpy(hll->bytes, string.data, string.size);
    count_forget(hll->bytes);
}

bool hll_add(struct hll *hll, struct hll_mark mark)
{
    if (hll->bytes[FORM_OFFSET] == HLL_SPARSE)
        return sparse_add(hll, mark);
    if (hll_dense_has(hll->bytes, mark))
        return false;
    hll_dense_put(hll->bytes, mark);
    return true;
}

void hll_assign(struct hll *hll, const uint8_t registers[HLL_REGISTERS])
{
    if (hll->bytes[FORM_OFFSET] == HLL_DENSE || !sparse_assign(hll, registers))
        dense_assign(hll, registers);
}

static inline void raise_to(uint8_t *at, unsigned value)
{
    *at = (uint8_t)(*at > value ? *at : value);
}

void hll_merge(uint8_t registers[HLL_REGISTERS], struct span string)
{
    if (string.data[FORM_OFFSET] == HLL_DENSE) {
        hll_registers_raise(registers, string.data);
        return;
    }
    for (size_t at = HLL_HEAD_SIZE, place = 0; at < string.size;) {
        struct run run = run_read(string.data, &at);
        for (size_t i = 0; run.value > 0 && i < run.length; i++)
            raise_to(registers + place + i, run.value);
        place += run.length;
    }
}

/* ---- counting: the improved estimator of Ertl, "New cardinality estimation algorithms for HyperLogLog sketches",
 * 2017. It needs only the four operations of IEEE 754, so all members agree. ---- */

/* Heron's method, for 0 < x <= 1. */
static double square_root(double x)
{
    double root = 1;
    for (double next; (next = (root + x / root) / 2) < root;)
        root = next;
    return root;
}

/* x + the sum over k >= 1 of x^(2^k) 2^(k-1), for x < 1. */
static double sigma(double x)
{
    double sum = x;
    for (double before = -1, weight = 1; sum != before; weight *= 2) {
        before = sum;
        x *= x;
        sum += x * weight;
    }
    return sum;
}

/* (1 - x - the sum over k >= 1 of (1 - x^(2^-k))^2 2^-k) / 3. */
static double tau(double x)
{
    if (x == 0)
        return 0;
    double sum = 1 - x;
    for (double before = -1, weight = 0.5; sum != before; weight /= 2) {
        before = sum;
        x = square_root(x);
        sum -= (1 - x) * (1 - x) * weight;
    }
    return sum / 3;
}

/* From how many registers have each value. */
static int64_t estimate(const unsigned having[HLL_VALUE_COUNT])
{
    const double all = HLL_REGISTERS, scale = 0.7213475204444817 * all * all; /* 1 / (2 ln 2) */
    if (having[0] == HLL_REGISTERS)
        return 0;
    double sum = all * tau(1 - having[VALUE_MAX] / all);
    for (unsigned value = VALUE_MAX - 1; value > 0; value--)
        sum = (sum + having[value]) / 2;
    sum += all * sigma(having[0] / all);
    return sum > 0 && scale / sum < 0x1p63 ? (int64_t)(scale / sum + 0.5) : INT64_MAX;
}

int64_t hll_count_registers(const uint8_t registers[HLL_REGISTERS])
{
    unsigned having[HLL_VALUE_COUNT];
    hll_registers_tally(registers, having);
    return estimate(having);
}

int64_t hll_count(struct span string)
{
    uint64_t stored = load_u64(string.data + COUNT_OFFSET);
    if (stored <= INT64_MAX)
        return (int64_t)stored;
    if (string.data[FORM_OFFSET] == HLL_DENSE) {
        uint8_t registers[HLL_REGISTERS] = {0};
        hll_merge(registers, string);
        return hll_count_registers(registers);
    }
    unsigned having[HLL_VALUE_COUNT] = {0};
    for (size_t at = HLL_HEAD_SIZE; at < string.size;) {
        struct run run = run_read(string.data, &at);
        having[run.value] += run.length;
    }
    return estimate(having);
}
