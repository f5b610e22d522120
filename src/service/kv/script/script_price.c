/* Prices of the commands that may look through much and answer little. They follow from the sizes of values and from
 * answers, not from how the command works, so that making one faster moves the end of no script in a log.
 *
 * Below LEVEL_BOUNDS scripts pay these prices. From then on they pay for the work that was counted (kv_meter.h), and a
 * price is only an estimate, by which a command is not even begun if it would take longer than the script has left. */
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
    {"sdiffcard", FIRST_KEY, false, 256},
    {"sdiffstore", FIRST_KEY, true, 256},
    {"sunion", ALL_KEYS, false, 256},
    {"sunioncard", ALL_KEYS, false, 256},
    {"sunionstore", ALL_KEYS, true, 256},
    {"zinter", SMALLEST_KEY, false, 512},
    {"zintercard", SMALLEST_KEY, false, 256},
    {"zinterstore", SMALLEST_KEY, true, 512},
    {"zdiff", FIRST_KEY, false, 512},
    {"zdiffstore", FIRST_KEY, true, 512},
    {"zunion", ALL_KEYS, false, 512},
    {"zunionstore", ALL_KEYS, true, 512},
    {"georadius", FIRST_KEY, false, 1},
    {"georadius_ro", FIRST_KEY, false, 1},
    {"georadiusbymember", FIRST_KEY, false, 1},
    {"georadiusbymember_ro", FIRST_KEY, false, 1},
    {"geosearch", FIRST_KEY, false, 1},
    {"geosearchstore", FIRST_KEY, true, 1},
    {"bitop", STRINGS, true, 8},
    {"pfcount", STRINGS, false, 64},
    {"pfmerge", STRINGS, false, 64},
    {"copy", STRINGS, false, 4},
    {"rename", STRINGS, false, 4},
    {"renamenx", STRINGS, false, 4},
    {"move", STRINGS, false, 4},
    {"lcs", PRODUCT, false, 2048},
};

static uint64_t units_of(const struct script *script, struct span key, enum reach reach)
{
    const struct entry *entry = kv_find(script->call->kv, script->db, key).entry;
    if (entry == NULL)
        return 0;
    if (entry->type == TYPE_STRING)
        return 1 + entry_value_size(entry) / 16;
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
    if (script->is_driven || ((spec->flags & CMD_FAST) != 0 && spec->op != OP_RENAMENX && spec->op != OP_MOVE))
        return 0;
    for (const struct price *price = prices; price < prices + sizeof prices / sizeof prices[0]; price++) {
        if (memcmp(price->name, spec->name, 3) != 0 || strcmp(price->name, spec->name) != 0)
            continue;
        uint64_t units = units_reached(script, price, command_keys_of(spec, command)), most = units_max(command);
        return (units < most ? units : most) * price->steps_per_16_units / 16;
    }
    return 0;
}

/* Where a position of BITCOUNT or BITPOS lies in so many bytes. */
static int64_t byte_at(struct span word, int64_t usual, int64_t per_byte, int64_t size)
{
    int64_t position;
    if (!number_parse_i64(word, &position))
        return usual;
    position = position / per_byte + (position < 0 ? size : 0);
    return position < 0 ? 0 : position < size ? position : size;
}

static uint64_t bytes_searched(const struct script *script, const struct command *command, int64_t answer)
{
    struct span rest = command->arguments, words[5] = {0}, *range = words + (command->op == OP_BITPOS ? 2 : 1);
    for (size_t i = 0; i < sizeof words / sizeof words[0] && rest.size > 0; i++)
        (void)argument_next(&rest, &words[i]);
    const struct entry *entry = kv_find(script->call->kv, script->db, words[0]).entry;
    int64_t size = entry == NULL ? 0 : (int64_t)entry_value_size(entry);
    int64_t per_byte = kv_argument_is(range[2], "bit") ? 8 : 1, first = byte_at(range[0], 0, per_byte, size);
    int64_t last = command->op == OP_BITPOS && answer >= 0 ? answer / 8 : byte_at(range[1], size, per_byte, size);
    return last > first ? (uint64_t)(last - first) : 0;
}

uint64_t script_range_steps(const struct script *script, const struct command *command, struct span answer)
{
    enum { STEPS_PER_STORED = 32, SEARCHED_PER_STEP = 128 };
    int64_t number;
    if (script->is_driven ||
        (command->op != OP_BITCOUNT && command->op != OP_BITPOS && command->op != OP_ZRANGESTORE) ||
        answer.data[0] != ':' || !number_parse_i64(span_of(answer.data + 1, answer.size - strlen(":\r\n")), &number))
        return 0;
    return command->op == OP_ZRANGESTORE ? STEPS_PER_STORED * (uint64_t)number
                                         : bytes_searched(script, command, number) / SEARCHED_PER_STEP;
}
