/* Which arguments of a command are keys (commands.h). */
#include "base/number.h"
#include "service/commands.h"

uint32_t command_option_place(const struct command_spec *spec)
{
    return (spec->key_flags & KEYS_AFTER_STORE) != 0 ? (uint32_t)-spec->arity : 1;
}

struct command_keys command_keys_begin(const struct command_spec *spec, uint32_t argc)
{
    return (struct command_keys){.spec = spec, .argc = argc, .option_place = command_option_place(spec)};
}

struct command_keys command_keys_of(const struct command_spec *spec, const struct command *command)
{
    struct command_keys keys = command_keys_begin(spec, command->argc);
    if (command_has_keys(spec) && (spec->key_flags & KEY_NOT_KEY) == 0)
        keys.rest = command->arguments;
    return keys;
}

uint32_t command_counted_step(const struct command_spec *spec)
{
    return (spec->key_flags & KEYS_WITH_VALUES) != 0 ? 2 : 1;
}

/* So many keys follow the present argument. */
static void announce(struct command_keys *keys, int64_t count)
{
    uint32_t step = command_counted_step(keys->spec);
    keys->malformed = count < 0 || count > (keys->argc - keys->place + step - 1) / step;
    keys->more_first = keys->place + 1;
    keys->more_end = keys->more_first + (keys->malformed ? 0 : (uint32_t)count * step);
}

/* Names and patterns are passed over, since they may look like options. */
static void option_take(struct command_keys *keys, struct span word)
{
    uint32_t left = keys->argc - keys->place;
    if ((keys->spec->key_flags & KEYS_AFTER_STREAMS) != 0) {
        if (command_word_is(word, "group")) {
            keys->option_place = keys->place + 3;
        } else if (command_word_is(word, "streams")) {
            announce(keys, left % 2 == 0 ? (int64_t)(left / 2) : -1);
            keys->option_place = UINT32_MAX;
        }
    } else if (command_word_is(word, "by") || command_word_is(word, "get")) {
        keys->option_place = keys->place + 2;
    } else if (left > 0 && (command_word_is(word, "store") || command_word_is(word, "storedist"))) {
        announce(keys, 1);
    }
}

bool command_keys_take(struct command_keys *keys, struct span argument)
{
    const struct command_spec *spec = keys->spec;
    int64_t place = ++keys->place, count;
    int64_t last = spec->last_key < 0 ? (int64_t)keys->argc + 1 + spec->last_key : spec->last_key;
    if (place >= spec->first_key && place <= last)
        return (place - spec->first_key) % spec->key_step == 0;
    if (place >= keys->more_first && place < keys->more_end)
        return (spec->key_flags & KEYS_WITH_VALUES) == 0 || (place - keys->more_first) % 2 == 0;
    if (place <= 2 && (spec->key_flags & (place == 1 ? KEYS_COUNTED_AT_1 : KEYS_COUNTED_AT_2)) != 0)
        announce(keys, number_parse_i64(argument, &count) ? count : -1);
    else if ((spec->key_flags & (KEYS_AFTER_STREAMS | KEYS_AFTER_STORE)) != 0 && place >= keys->option_place)
        option_take(keys, argument);
    return false;
}

bool command_keys_next(struct command_keys *keys, struct span *key)
{
    while (argument_next(&keys->rest, key))
        if (command_keys_take(keys, *key))
            return true;
    return false;
}

static bool open_last(struct span rest, struct command *out)
{
    struct span last = {0};
    while (argument_next(&rest, &last))
        ;
    return command_open(last, out);
}

bool command_unwrap(const struct command *command, struct command *inner)
{
    struct command next;
    if (!command_wraps(command->op) || !open_last(command->arguments, &next))
        return false;
    struct command deeper = next;
    for (int count = 1; command_wraps(deeper.op); count++)
        if (count == COMMAND_WRAPPERS_MAX || !open_last(deeper.arguments, &deeper))
            return false;
    *inner = next;
    return true;
}

/* What concerns a connection or all groups has no one place in one order. ONCE inside another would be kept from
 * answering a repetition. */
bool command_may_wrap(uint16_t wrapper, const struct command_spec *inner)
{
    if (inner == NULL || inner->op == OP_EXEC)
        return inner != NULL && wrapper == OP_ONCE;
    if (inner->group == GROUP_PUBSUB)
        return inner->op == OP_PUBLISH || inner->op == OP_SPUBLISH;
    return inner->kind != COMMAND_FRONT && command_has_keys(inner) && (inner->flags & CMD_NO_MULTI) == 0;
}

uint32_t command_key_use(const struct command_spec *spec, bool first)
{
    uint32_t bits = spec->key_flags, usual = bits & (KEYS_COUNTED_AT_1 - 1);
    if (first || spec->first_key == 0)
        return usual;
    if ((bits & (KEYS_THEN_READ | KEYS_COUNTED_AT_2)) != 0)
        return KEY_RO | KEY_ACCESS;
    if ((bits & (KEYS_THEN_REPLACED | KEYS_AFTER_STORE)) != 0)
        return KEY_OW | KEY_UPDATE;
    return (bits & KEYS_THEN_ADDED_TO) != 0 ? KEY_RW | KEY_INSERT : usual;
}
