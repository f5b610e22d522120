/* A door for cold values that keeps them in memory, and checks how it is used. */
#ifndef LOCKSTEP_SERVICE_KV_STORE_KV_SHELF_TEST_H
#define LOCKSTEP_SERVICE_KV_STORE_KV_SHELF_TEST_H

#include "base/random.h"
#include "service/kv/kv_test.h"

enum { PLACES = 1 << 19 };

/* No place is used twice. */
static struct shelf {
    struct buffer values[PLACES];
    bool is_taken[PLACES], is_damaged[PLACES];
    struct buffer kept[PLACES]; /* for checkpoints */
    struct buffer lacked;       /* the last description, */
    uint64_t lacked_place;      /* and its place */
    uint32_t wanted_in[PLACES], round;
    uint64_t last, leaving_below, reads;
    uint64_t wishes, unforeseen_reads; /* of places that were not wanted in this round */
    unsigned refusals_percent;
    struct random dice;
    struct heap *heap;
} shelf;

static uint64_t put(void *, struct span value)
{
    if (random_below(&shelf.dice, 100) < shelf.refusals_percent)
        return 0;
    assert_true(++shelf.last < PLACES);
    shelf.values[shelf.last].heap = shelf.heap;
    shelf.is_taken[shelf.last] = true;
    assert_true(buffer_append(&shelf.values[shelf.last], value.data, value.size));
    return shelf.last;
}

static void read_value(void *, uint64_t place, uint8_t *out, size_t size)
{
    assert_true(shelf.is_taken[place] && !shelf.is_damaged[place] && shelf.values[place].size == size);
    if (size > 0)
        memcpy(out, shelf.values[place].data, size);
    shelf.reads++;
    shelf.unforeseen_reads += shelf.wanted_in[place] != shelf.round;
}

static void want(void *, uint64_t place, size_t size)
{
    assert_true(shelf.is_taken[place] && shelf.values[place].size == size);
    shelf.wishes += shelf.wanted_in[place] != shelf.round;
    shelf.wanted_in[place] = shelf.round;
}

static void release(void *, uint64_t place, size_t size)
{
    assert_true(shelf.is_taken[place] && shelf.values[place].size == size);
    shelf.is_taken[place] = false;
    buffer_free(&shelf.values[place]);
}

static bool is_leaving(void *, uint64_t place)
{
    return place < shelf.leaving_below;
}

static bool try_read(void *, uint64_t place, uint8_t *out, size_t size)
{
    if (!shelf.is_damaged[place])
        read_value(nullptr, place, out, size);
    return !shelf.is_damaged[place];
}

static void lack(void *, uint64_t place, size_t, struct span, struct span description)
{
    shelf.lacked_place = place;
    buffer_clear(&shelf.lacked);
    assert_true(buffer_append(&shelf.lacked, description.data, description.size));
}

static void keep(void *, uint64_t place, size_t size)
{
    shelf.kept[place].heap = shelf.heap;
    buffer_clear(&shelf.kept[place]);
    assert_true(shelf.is_taken[place] && buffer_append(&shelf.kept[place], shelf.values[place].data, size));
}

static uint64_t claim(void *, uint64_t place, size_t size)
{
    uint64_t claimed = 0;
    assert_true(shelf.kept[place].heap != nullptr && shelf.kept[place].size == size);
    while (claimed == 0)
        claimed = put(nullptr, buffer_span(&shelf.kept[place]));
    return claimed;
}

static const struct cold_door *shelf_open(struct heap *heap, uint64_t seed)
{
    static const struct cold_door door = {nullptr,    put,      read_value, want, release,
                                          is_leaving, try_read, lack,       keep, claim};
    memset(&shelf, 0, sizeof shelf);
    shelf.heap = shelf.lacked.heap = heap;
    random_seed(&shelf.dice, seed);
    return &door;
}

#endif
