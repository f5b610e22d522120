/* What the simulated clients ask when they ask by themselves.
 *
 * A handful of keys, so that clients meet: some hold strings, whose written values are all different, some hold
 * counters. Requests come alone, pipelined, or in a transaction. Each is an item of a plan, in words. */
#include <string.h>

#include "base/number.h"
#include "base/panic.h"
#include "contract/text.h"
#include "host/world/world_state.h"

enum {
    COUNTER_ONE_IN = 4,
    TEXT_SIZE = 96,
    ACCOUNTS = 6,
    OPENING_BALANCE = 100,
    AMOUNT_MAX = 30,
    PROPOSALS = 5,
    TILL_ACCOUNTS = 3,
    BURST_MAX = 3
};

bool world_workload_find(const char *name, enum world_workload *out)
{
    *out = strcmp(name, "all") == 0 ? WORKLOAD_ALL : WORKLOAD_STRINGS;
    return *out == WORKLOAD_ALL || strcmp(name, "strings") == 0;
}

void workload_say(struct world *world, struct client *client, uint32_t node, const char *text)
{
    world_do(world, &(struct plan_item){.kind = PLAN_REQUEST,
                                        .at_ns = world->now_ns,
                                        .client = client->number,
                                        .node = node,
                                        .text = span_string(text)});
}

/* ---- keys and values ---- */

/* The service knows GET and SET, and no other command. */
static bool has_only_registers(const struct world *world)
{
    return world->options.service->needs_reads == READS_WITH_BYTES;
}

static bool is_counter(const struct world *world, uint32_t key)
{
    return key < 1 + world->key_count / COUNTER_ONE_IN;
}

static enum world_op draw_op(struct client *client, bool counter)
{
    uint64_t drawn = random_below(&client->random, 100);
    if (drawn < 40)
        return WORLD_OP_GET;
    if (counter)
        return drawn < 94 ? WORLD_OP_INCR : WORLD_OP_DEL;
    if (drawn < 65)
        return WORLD_OP_SET;
    if (drawn < 75)
        return WORLD_OP_APPEND;
    if (drawn < 85)
        return WORLD_OP_GETSET;
    return drawn < 92 ? WORLD_OP_SETNX : WORLD_OP_DEL;
}

/* A value is unlike any other in the run: "3.17;", and "3.h17;" in the healed phase, which counts anew. Keys that are
 * asked for at a node whose word does not count are others, as it may write what it wants, however often, in its own
 * session. */
static void ask_one(struct world *world, struct client *client, uint32_t node, bool write)
{
    uint32_t key = (uint32_t)random_below(&client->random, world->key_count);
    bool counter = is_counter(world, key);
    enum world_op op = draw_op(client, counter);
    if (write && op == WORLD_OP_GET)
        op = counter ? WORLD_OP_INCR : WORLD_OP_SET;
    if (op != WORLD_OP_GET && has_only_registers(world))
        op = WORLD_OP_SET;
    char words[TEXT_SIZE];
    const char name[] = {' ', world->processes[node - 1].turned ? 't' : 'k', (char)('a' + key)};
    struct text text = text_begin(words, sizeof words);
    text_add(&text, world_op_name(op));
    text_add_bytes(&text, name, sizeof name);
    if (world_op_writes_value(op)) {
        text_add(&text, " ");
        text_add_u64(&text, client->number);
        text_add(&text, world->healed ? ".h" : ".");
        text_add_u64(&text, ++client->value_number);
        text_add(&text, ";");
    }
    workload_say(world, client, node, words);
}

void workload_ask(struct world *world, struct client *client, uint32_t node)
{
    bool write = world->healed && !client->wrote_after_heal;
    uint64_t drawn = random_below(&client->random, 100);
    uint64_t count = 1;
    if (drawn >= 75 && client->failures == 0)
        count = 2 + random_below(&client->random, drawn < 90 ? 4 : 2);
    bool transaction = drawn >= 90 && client->failures == 0 && !has_only_registers(world);
    if (transaction)
        workload_say(world, client, node, "MULTI");
    for (uint64_t i = 0; i < count; i++)
        ask_one(world, client, node, write);
    if (transaction)
        workload_say(world, client, node, "EXEC");
}

/* ---- services that RESP does not reach ---- */

static void ask_account(struct world *world, struct client *client, uint32_t node, bool read)
{
    struct random *random = &client->random;
    char text[TEXT_SIZE] = "TOTAL";
    if (!read && random_chance(random, 1, 5)) {
        char name = (char)('0' + random_below(random, ACCOUNTS));
        snprintf(text, sizeof text, "OPEN account-%c %d", name, OPENING_BALANCE);
    } else if (!read) {
        char from = (char)('0' + random_below(random, ACCOUNTS)), to = (char)('0' + random_below(random, ACCOUNTS));
        snprintf(text, sizeof text, "TRANSFER account-%c account-%c %llu", from, to,
                 (unsigned long long)(1 + random_below(random, AMOUNT_MAX)));
    }
    workload_say(world, client, node, text);
}

/* As much is paid out as in, so that accounts are often about to be overdrawn. */
static void ask_till(struct world *world, struct client *client, uint32_t node, bool read)
{
    struct random *random = &client->random;
    char text[TEXT_SIZE], name = (char)('0' + random_below(random, TILL_ACCOUNTS));
    unsigned long long amount = 1 + random_below(random, AMOUNT_MAX);
    if (read)
        snprintf(text, sizeof text, "BALANCE account-%c%s", name, random_chance(random, 1, 4) ? "/reversed" : "");
    else
        snprintf(text, sizeof text, "%s account-%c %llu", random_chance(random, 1, 2) ? "DEPOSIT" : "WITHDRAW", name,
                 amount);
    workload_say(world, client, node, text);
}

/* Few values, so that members often propose the same. */
static void ask_proposal(struct world *world, struct client *client, uint32_t node)
{
    char text[TEXT_SIZE];
    snprintf(text, sizeof text, "PROPOSE %llu", (unsigned long long)random_below(&client->random, PROPOSALS));
    workload_say(world, client, node, text);
}

/* Several at one instant, at any nodes: only messages that are under way together can get out of order. */
static void ask_topic(struct world *world, struct client *client, uint32_t node)
{
    for (uint64_t left = 1 + random_below(&client->random, BURST_MAX); left > 0; left--) {
        char text[TEXT_SIZE];
        snprintf(text, sizeof text, "PUBLISH news %u.%llu", client->number, (unsigned long long)++client->value_number);
        workload_say(world, client, node, text);
        node = (uint32_t)random_below(&client->random, world->node_count) + 1;
    }
}

/* Goodbyes end with the faults, so that the group comes to rest. */
static void ask_club(struct world *world, struct client *client, uint32_t node)
{
    uint64_t drawn = random_below(&client->random, 100);
    if (drawn < 20)
        workload_say(world, client, node, drawn < 4 && !world->healed ? "LEAVE" : "JOIN");
    else
        ask_topic(world, client, node);
}

#define ANY_OF(random, words) (words)[random_below(random, sizeof(words) / sizeof(words)[0])]

/* What never returns is asked for with a strategy that ends it. */
static void ask_calls(struct world *world, struct client *client, uint32_t node)
{
    static const char *const semantics[] = {"maybe", "at-least-once", "at-most-once", "exactly-once", "exactly-once"};
    static const char *const plain[] = {"add", "add", "add", "add", "add", "add", "work", "refer", "take", "missing"};
    static const char *const modes[] = {"deferred", "deferred", "deferred", "asynchronous", "one-way"};
    static const char *const lasting[] = {"work", "hold", "relay"};
    static const char *const strategies[] = {"extermination", "reincarnation", "gentle", "expiration"};
    struct random *random = &client->random;
    uint64_t drawn = random_below(random, 1000);
    char text[TEXT_SIZE], to[NUMBER_INTEGER_SIZE_MAX + 1];
    snprintf(to, sizeof to, "%u", 1 + (unsigned)random_below(random, world->node_count));
    const char *callee = drawn % 8 == 0 ? "any" : drawn % 8 == 1 ? "ref" : to, *promise = ANY_OF(random, semantics);
    const char *procedure = drawn < 100 ? ANY_OF(random, lasting) : ANY_OF(random, plain);
    const char *how = drawn < 100 ? ANY_OF(random, strategies) : ANY_OF(random, modes);
    snprintf(text, sizeof text, "CALL %s %s %s %s", callee, procedure, promise, how);
    workload_say(world, client, node, drawn == 999 ? "CLAIM" : text);
}

void workload_ask_raw(struct world *world, struct client *client)
{
    uint32_t node = (uint32_t)random_below(&client->random, world->node_count) + 1;
    bool read = random_chance(&client->random, 1, 4);
    if (strcmp(world->options.service->name, "account") == 0)
        ask_account(world, client, node, read);
    else if (strcmp(world->options.service->name, "till") == 0)
        ask_till(world, client, node, read);
    else if (strcmp(world->options.service->name, "proposal") == 0)
        ask_proposal(world, client, node);
    else if (strcmp(world->options.service->name, "club") == 0)
        ask_club(world, client, node);
    else if (strcmp(world->options.service->name, "calls") == 0)
        ask_calls(world, client, node);
    else if (strcmp(world->options.service->name, "topic") == 0)
        ask_topic(world, client, node);
    else
        workload_say(world, client, node, read ? "COUNT" : "SNAPSHOT");
}
