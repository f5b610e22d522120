/* Clients make remote calls, with every kind of guarantee and every way to end orphans. */
#include <stdio.h>

#include "base/number.h"
#include "lab/world/workload/workload.h"
#include "lessons/call/remote_call.h"

#define ANY_OF(random, words) (words)[random_below(random, sizeof(words) / sizeof(words)[0])]

/* What never returns is asked for with a strategy that ends it. */
static void ask_calls(struct world *world, struct client *client, uint32_t node, bool read)
{
    (void)read;
    static const char *const semantics[] = {"maybe", "at-least-once", "at-most-once", "exactly-once", "exactly-once"};
    static const char *const plain[] = {"add", "add", "add", "add", "add", "add", "work", "refer", "take", "missing"};
    static const char *const modes[] = {"deferred", "deferred", "deferred", "asynchronous", "one-way"};
    static const char *const lasting[] = {"work", "hold", "relay"};
    static const char *const strategies[] = {"extermination", "reincarnation", "gentle", "expiration"};
    struct random *random = &client->random;
    uint64_t drawn = random_below(random, 1000);
    char text[WORKLOAD_TEXT_SIZE], to[NUMBER_INTEGER_SIZE_MAX + 1];
    snprintf(to, sizeof to, "%u", 1 + (unsigned)random_below(random, world->node_count));
    const char *callee = drawn % 8 == 0 ? "any" : drawn % 8 == 1 ? "ref" : to, *promise = ANY_OF(random, semantics);
    const char *procedure = drawn < 100 ? ANY_OF(random, lasting) : ANY_OF(random, plain);
    const char *how = drawn < 100 ? ANY_OF(random, strategies) : ANY_OF(random, modes);
    snprintf(text, sizeof text, "CALL %s %s %s %s", callee, procedure, promise, how);
    workload_say(world, client, node, drawn == 999 ? "CLAIM" : text);
}

const struct workload calls_workload = {.service = "calls", .ask_raw = ask_calls};
