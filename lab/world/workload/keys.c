/* What clients of the keyspace and of registers ask.
 *
 * A handful of keys, so that clients meet: some hold strings, whose written values are all different, some hold
 * counters. Requests come alone, pipelined, or in a transaction. Each is an item of a plan, in words. */
#include "contract/text.h"
#include "lab/world/workload/workload.h"
#include "lab/world/world_families.h"

enum { COUNTER_ONE_IN = 4 };

/* The service knows GET and SET, and no other command. */
static bool has_only_registers(const struct world *world)
{
    return world->workload->model == MODEL_REGISTERS;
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
    char words[WORKLOAD_TEXT_SIZE];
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

static void ask_strings(struct world *world, struct client *client, uint32_t node)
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

static bool ask(struct world *world, struct client *client, uint32_t node)
{
    (world->options.workload == WORKLOAD_ALL ? families_ask : ask_strings)(world, client, node);
    return true;
}

const struct workload kv_workload = {.service = "kv", .model = MODEL_KEYSPACE, .speaks_resp = true, .ask = ask};
/* Runs with several groups bring checks of their own. */
const struct workload kv_groups_workload = {.service = "kv+groups", .speaks_resp = true, .ask = ask};
const struct workload register_workload = {
    .service = "register", .model = MODEL_REGISTERS, .speaks_resp = true, .ask = ask};
