/* A door for cold values that keeps them in memory, and checks how it is used. */
#ifndef LOCKSTEP_SERVICE_KV_STORE_KV_SHELF_TEST_H
#define LOCKSTEP_SERVICE_KV_STORE_KV_SHELF_TEST_H

#include "base/random.h"
#include "service/kv/kv_test.h"

enum { PLACES = 1 << 19 };

/* No place is used twice. */
static struct shelf {
    struct buffer values[PLACES];
    bool is_taken[PLACES];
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
    assert_true(shelf.is_taken[place] && shelf.values[place].size == size);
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

static const struct cold_door *shelf_open(struct heap *heap, uint64_t seed)
{
    static const struct cold_door door = {nullptr, put, read_value, want, release, is_leaving};
    memset(&shelf, 0, sizeof shelf);
    shelf.heap = heap;
    random_seed(&shelf.dice, seed);
    return &door;
}

#endif
