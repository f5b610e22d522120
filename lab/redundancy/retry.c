/* Retries, their storms, and what they tell about a fault (retry.h). */
#include "lab/redundancy/retry.h"

#include <math.h>
#include <stdlib.h>

#include "base/panic.h"

uint32_t retry_longest_wait(const struct retry_policy *policy, uint32_t failures)
{
    invariant(policy->attempts <= RETRY_ATTEMPTS_MAX && policy->wait_max <= RETRY_WAIT_MAX, "the policy is in bounds");
    return 1u << failures < policy->wait_max ? 1u << failures : policy->wait_max;
}

uint32_t retry_wait(const struct retry_policy *policy, uint32_t failures, struct random *random)
{
    uint32_t longest = retry_longest_wait(policy, failures);
    return policy->jitter ? 1 + (uint32_t)random_below(random, longest) : longest;
}

/* ---- many clients at once ---- */

/* The clients that will call in each tick, by the number of their failures. */
struct agenda {
    double due[RETRY_TICKS][RETRY_ATTEMPTS_MAX];
};

static struct agenda *begin_storm(struct storm *out, uint32_t clients)
{
    struct agenda *agenda = calloc(1, sizeof *agenda);
    invariant(agenda != NULL, "there is memory for a storm");
    *out = (struct storm){0};
    agenda->due[0][0] = clients;
    return agenda;
}

static double count_calls(struct storm *storm, const struct agenda *agenda, uint32_t tick)
{
    for (uint32_t failures = 0; failures < RETRY_ATTEMPTS_MAX; failures++)
        storm->calls_at[tick] += agenda->due[tick][failures];
    storm->calls += storm->calls_at[tick];
    return storm->calls_at[tick];
}

/* Each of a tick's calls has the same chance to be served. */
void storm_simulate(struct storm *out, const struct retry_policy *policy, uint32_t clients, uint32_t capacity,
                    struct random *random)
{
    struct agenda *agenda = begin_storm(out, clients);
    for (uint32_t tick = 0; tick < RETRY_TICKS; tick++) {
        uint32_t calls = (uint32_t)count_calls(out, agenda, tick), room = capacity;
        for (uint32_t failures = 1; calls > 0; failures++) {
            for (uint32_t left = (uint32_t)agenda->due[tick][failures - 1]; left > 0; left--) {
                if (random_chance(random, room, calls--))
                    room--;
                else if (failures == policy->attempts)
                    out->gave_up++;
                else
                    agenda->due[tick + retry_wait(policy, failures, random)][failures]++;
            }
        }
        out->served_at[tick] = capacity - room;
    }
    free(agenda);
}

/* The mean of the smaller of `capacity` and a Poisson variable. */
static double served_of(double calls, uint32_t capacity)
{
    double idle = 0, chance = exp(-calls);
    for (uint32_t count = 0; count < capacity; count++) {
        idle += chance * (capacity - count);
        chance *= calls / (count + 1);
    }
    return fmin(capacity - idle, calls);
}

void storm_predict(struct storm *out, const struct retry_policy *policy, uint32_t clients, uint32_t capacity)
{
    struct agenda *agenda = begin_storm(out, clients);
    for (uint32_t tick = 0; tick < RETRY_TICKS; tick++) {
        double calls = count_calls(out, agenda, tick);
        out->served_at[tick] = policy->jitter && tick > 0 ? served_of(calls, capacity) : fmin(calls, capacity);
        for (uint32_t failures = 1; calls > 0 && failures <= policy->attempts; failures++) {
            double refused = agenda->due[tick][failures - 1] * (1 - out->served_at[tick] / calls);
            uint32_t longest = retry_longest_wait(policy, failures), shortest = policy->jitter ? 1 : longest;
            if (failures == policy->attempts)
                out->gave_up += refused;
            for (uint32_t wait = shortest; refused > 0 && failures < policy->attempts && wait <= longest; wait++)
                agenda->due[tick + wait][failures] += refused / (longest - shortest + 1);
        }
    }
    free(agenda);
}

/* ---- one client and a fault ---- */

struct retry_watch retry_watch(const struct retry_policy *policy, const struct retry_fault *fault, uint32_t operations,
                               bool keyed, struct random *random)
{
    struct retry_watch out = {0};
    uint32_t tick = 0, last_key = 0;
    while (out.operations < operations && out.verdict != FAULT_PERMANENT) {
        uint32_t key = ++out.operations, attempts = 0;
        bool failed = true;
        while (failed && attempts < policy->attempts) {
            tick += attempts > 0 ? retry_wait(policy, attempts, random) : 0;
            attempts++;
            failed = tick < fault->down_until || random_chance(random, fault->failing_percent, 100);
            if ((!failed || fault->loses_replies) && !(keyed && key == last_key)) {
                out.effects++;
                last_key = key;
            }
        }
        out.attempts_most = attempts > out.attempts_most ? attempts : out.attempts_most;
        if (failed)
            out.verdict = FAULT_PERMANENT;
        else if (attempts > 1)
            out.verdict = out.verdict == FAULT_NONE ? FAULT_TRANSIENT : FAULT_INTERMITTENT;
    }
    return out;
}
