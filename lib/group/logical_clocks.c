/* The library's Lamport and vector clocks (lockstep_clock.h), which are those of the protocols. */
#include "lockstep_clock.h"
#include "protocol/clock/lamport_clock.h"
#include "protocol/clock/vector_clock.h"

_Static_assert((int)LOCKSTEP_SAME == (int)VECTOR_EQUAL && (int)LOCKSTEP_BEFORE == (int)VECTOR_BEFORE &&
                   (int)LOCKSTEP_AFTER == (int)VECTOR_AFTER && (int)LOCKSTEP_CONCURRENT == (int)VECTOR_CONCURRENT,
               "one is returned as the other");

int lockstep_lamport_tick(struct lockstep_lamport *clock)
{
    return lockstep_lamport_receive(clock, 0);
}

int lockstep_lamport_receive(struct lockstep_lamport *clock, uint64_t time)
{
    if (time == UINT64_MAX || clock->time == UINT64_MAX)
        return LOCKSTEP_ERROR_TOO_LARGE;
    lamport_hear(&clock->time, time);
    (void)lamport_tick(&clock->time);
    return LOCKSTEP_OK;
}

int lockstep_lamport_compare(const struct lockstep_lamport *one, const struct lockstep_lamport *other)
{
    const struct lamport_stamp first = {one->time, one->process}, second = {other->time, other->process};
    return lamport_before(second, first) - lamport_before(first, second);
}

int lockstep_vector_tick(uint64_t *clock, uint32_t count, uint32_t own)
{
    if (own >= count)
        return LOCKSTEP_ERROR_INVALID;
    if (clock[own] == UINT64_MAX)
        return LOCKSTEP_ERROR_TOO_LARGE;
    clock[own]++;
    return LOCKSTEP_OK;
}

void lockstep_vector_merge(uint64_t *clock, uint32_t count, const uint64_t *stamp)
{
    vector_hear(clock, stamp, count);
}

int lockstep_vector_receive(uint64_t *clock, uint32_t count, uint32_t own, const uint64_t *stamp)
{
    if (own < count && stamp[own] > clock[own])
        return LOCKSTEP_ERROR_CORRUPT;
    int status = lockstep_vector_tick(clock, count, own);
    if (status == LOCKSTEP_OK)
        vector_hear(clock, stamp, count);
    return status;
}

enum lockstep_causality lockstep_vector_compare(const uint64_t *one, const uint64_t *other, uint32_t count)
{
    return (enum lockstep_causality)vector_compare(one, other, count);
}

int lockstep_vector_deliverable(const uint64_t *clock, uint32_t count, uint32_t sender, const uint64_t *stamp)
{
    return sender < count && stamp[sender] > 0 && vector_admits(clock, stamp, sender, count);
}
