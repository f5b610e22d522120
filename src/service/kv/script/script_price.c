/* Prices of the commands that may look through much and answer little. They follow from the sizes of values, not from
 * what the command then does, so that making one faster does not move the end of a script in a log. */
#include "service/kv/script/script.h"

enum reach {
    ALL_KEYS,  /* that it names */
    FIRST_KEY, /* the others are looked into, or written */
    SMALLEST_KEY,
    STRINGS, /* rows cost it nothing */
    PRODUCT,
    DATABASE,
};

/* A unit is an item, a key of the database, or 16 bytes of a string. */
static const struct price {
    const char *name;
    enum reach reach;
    bool stores; /* under its first key, which then does not count */
    uint64_t steps_per_16_units;
} prices[] = {
    {"scan", DATABASE, false, 64},
    {"hscan", FIRST_KEY, false, 64},
    {"sscan", FIRST_KEY, false, 64},
    {"zscan", FIRST_KEY, false, 64},
    {"keys", DATABASE, false, 64},
    {"sort", FIRST_KEY, false, 1024},
    {"sort_ro", FIRST_KEY, false, 1024},
    {"lrem", FIRST_KEY, false, 1},
    {"lpos", FIRST_KEY, false, 1},
    {"linsert", FIRST_KEY, false, 1},
    {"sinter", SMALLEST_KEY, false, 256},
    {"sintercard", SMALLEST_KEY, false, 256},
    {"sinterstore", SMALLEST_KEY, true, 256},
    {"sdiff", FIRST_KEY, false, 256},
    {"sdiffstore", FIRST_KEY, true, 256},
    {"sunion", ALL_KEYS, false, 256},
    {"sunionstore", ALL_KEYS, true, 256},
    {"zinter", SMALLEST_KEY, false, 512},
    {"zintercard", SMALLEST_KEY, false, 256},
    {"zinterstore", SMALLEST_KEY, true, 512},
    {"zdiff", FIRST_KEY, false, 512},
    {"zdiffstore", FIRST_KEY, true, 512},
    {"zunion", ALL_KEYS, false, 512},
    {"zunionstore", ALL_KEYS, true, 512},
    {"zrangestore", FIRST_KEY, true, 16},
    {"georadius", FIRST_KEY, false, 1},
    {"georadius_ro", FIRST_KEY, false, 1},
    {"georadiusbymember", FIRST_KEY, false, 1},
    {"georadiusbymember_ro", FIRST_KEY, false, 1},
    {"geosearch", FIRST_KEY, false, 1},
    {"geosearchstore", FIRST_KEY, true, 1},
    {"bitcount", STRINGS, false, 2},
    {"bitpos", STRINGS, false, 2},
    {"bitop", STRINGS, true, 8},
    {"pfcount", STRINGS, false, 64},
    {"pfmerge", STRINGS, false, 64},
    {"copy", STRINGS, false, 4},
    {"lcs", PRODUCT, false, 2048},
};

static uint64_t units_of(const struct script *script, struct span key, enum reach reach)
{
    const struct entry *entry = kv_store_find(script->call->kv, script->db, key).entry;
    if (entry == NULL)
        return 0;
    if (entry->type == TYPE_STRING)
        return 1 + entry_value(entry).size / 16;
    struct items row = entry_items(script->call->kv, entry);
    return reach == STRINGS || reach == PRODUCT ? 0 : items_count(&row);
}

static uint64_t units_reached(const struct script *script, const struct price *price, struct command_keys keys)
{
    struct span key;
    if (price->reach == DATABASE)
        return script->call->kv->databases[script->db]->table->count;
    if ((price->stores && !command_keys_next(&keys, &key)) || !command_keys_next(&keys, &key))
        return 0;
    uint64_t units = units_of(script, key, price->reach);
    while (price->reach != FIRST_KEY && command_keys_next(&keys, &key)) {
        uint64_t more = units_of(script, key, price->reach);
        if (price->reach == SMALLEST_KEY)
            units = more < units ? more : units;
        else
            units = price->reach == PRODUCT ? units * more : units + more;
    }
    return units;
}

/* A scan stops after its COUNT. */
static uint64_t units_max(const struct command *command)
{
    if (command->op != OP_SCAN && command->op != OP_HSCAN && command->op != OP_SSCAN && command->op != OP_ZSCAN)
        return UINT64_MAX;
    int64_t count = 10;
    for (struct span rest = command->arguments, before = {0}, word; argument_next(&rest, &word); before = word)
        if (kv_argument_is(before, "count"))
            (void)number_parse_i64(word, &count);
    return (uint64_t)count;
}

uint64_t script_command_steps(const struct script *script, const struct command_spec *spec,
                              const struct command *command)
{
    if ((spec->flags & CMD_FAST) != 0)
        return 0;
    for (const struct price *price = prices; price < prices + sizeof prices / sizeof prices[0]; price++) {
        if (memcmp(price->name, spec->name, 3) != 0 || strcmp(price->name, spec->name) != 0)
            continue;
        uint64_t units = units_reached(script, price, command_keys_of(spec, command)), most = units_max(command);
        return (units < most ? units : most) * price->steps_per_16_units / 16;
    }
    return 0;
}
