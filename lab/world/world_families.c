/* Drawing commands of all families, and knowing them again (world_families.h). */
#include "lab/world/world_families.h"

#include "base/compare.h"
#include "base/panic.h"
#include "contract/text.h"
#include "lab/world/workload/workload.h"
#include "lab/world/world_greed.h"

enum { CHECKED_DATABASES = 2, DATABASE_UNKNOWN = 99, TEXT_SIZE = 2048, LONG_SIZE = 400, FOR_EVER_ONE_IN = 8 };

/* The x of $x; else 0. */
static char variable_of(struct span word)
{
    return (char)(word.size == 2 && word.data[0] == '$' ? word.data[1] : 0);
}

static struct words words_of(const char *pattern)
{
    struct words words;
    invariant(words_split(span_string(pattern), &words), "a pattern has few words");
    return words;
}

/* ---- asking ---- */

static struct span draw_choice(struct random *random, struct span choices)
{
    struct span drawn = choices;
    for (size_t begin = 0, at = 0, seen = 0; at <= choices.size; at++) {
        if (at < choices.size && choices.data[at] != '|')
            continue;
        if (random_below(random, ++seen) == 0)
            drawn = span_of(choices.data + begin, at - begin);
        begin = at + 1;
    }
    return drawn;
}

static void draw_word(const struct world *world, struct client *client, struct span word, struct text *out)
{
    char name = variable_of(word);
    if (name == 'u' || name == 'b') {
        text_add_u64(out, client->number);
        text_add(out, world->healed ? ".h" : ".");
        text_add_u64(out, ++client->value_number);
        for (unsigned i = 0; i < (name == 'b' ? LONG_SIZE : 1); i++)
            text_add(out, ";");
    } else if (name == 'w' && !world->healed && random_chance(&client->random, 1, FOR_EVER_ONE_IN)) {
        text_add(out, "0");
    } else {
        word = draw_choice(&client->random, name != 0 ? span_string(families_choices(name)) : word);
        text_add_bytes(out, (const char *)word.data, word.size);
    }
}

static void ask(struct world *world, struct client *client, uint32_t node, const char *pattern)
{
    char line[TEXT_SIZE];
    struct text text = text_begin(line, sizeof line);
    struct words words = words_of(pattern);
    for (uint32_t i = 0; i < words.count; i++) {
        text_add(&text, i > 0 ? " " : "");
        draw_word(world, client, words.list[i], &text);
    }
    workload_say(world, client, node, line);
}

/* A quarter of the runs are short of memory. Half of those evict any key, so that only their digests are judged. */
static const char *draw_control(const struct world *world, struct client *client)
{
    uint64_t eighth = world_key(world->options.seed, KEY_CLIENTS, 1, 0) % 8, drawn = random_below(&client->random, 8);
    if (drawn < 2 && eighth < 2)
        return "CONFIG SET maxmemory 0|8000|20000";
    if (drawn < 4 && eighth == 0)
        return "CONFIG SET maxmemory-policy allkeys-lru|allkeys-lfu|allkeys-random";
    if (drawn == 4 && client->database >= CHECKED_DATABASES)
        return "FLUSHDB";
    if (drawn == 5 && client->resp3)
        return "SUBSCRIBE news|__keyspace@0__:l|__keyevent@0__:expired";
    return families_controls[random_below(&client->random, families_control_count)];
}

static void ask_some(struct world *world, struct client *client, uint32_t node)
{
    struct random *random = &client->random;
    bool checked = client->database < CHECKED_DATABASES && !world->processes[node - 1].turned;
    bool transaction = client->failures == 0 && random_chance(random, 1, 5);
    if (transaction)
        ask(world, client, node, "MULTI");
    for (uint64_t left = client->failures == 0 ? 1 + random_below(random, 6) : 1; left > 0; left--)
        ask(world, client, node,
            checked && random_chance(random, 1, 2) ? families_forms[random_below(random, families_form_count)].pattern
                                                   : families_commands[random_below(random, families_command_count)]);
    if (transaction)
        ask(world, client, node, "EXEC");
}

/* In half of the runs the first client is a worker. Its writes mostly change nothing, so its node tries them as reads;
 * the others' mixed pipelines soon put their nodes off that. */
static bool is_worker(const struct world *world, const struct client *client)
{
    return client == world->clients && world_key(world->options.seed, KEY_CLIENTS, 1, 1) % 2 == 0;
}

static void poll_queues(struct world *world, struct client *client, uint32_t node)
{
    static const char *const polls[] = {"LPOP " FAMILIES_CHECKED "list", "RPOP " FAMILIES_CHECKED "list",
                                        "ZPOPMIN " FAMILIES_CHECKED "zset", "SADD " FAMILIES_CHECKED "set $m"};
    for (uint64_t left = client->failures == 0 ? 1 + random_below(&client->random, 4) : 1; left > 0; left--)
        ask(world, client, node, polls[random_below(&client->random, sizeof polls / sizeof polls[0])]);
}

void families_ask(struct world *world, struct client *client, uint32_t node)
{
    uint64_t drawn = random_below(&client->random, 100);
    if (world->healed && !client->wrote_after_heal) /* a write that needs no memory, and is always ordered */
        ask(world, client, node, client->database == 0 ? "ZMPOP 1 " FAMILIES_CHECKED "zset MAX" : "SELECT 0");
    else if (is_worker(world, client) && client->database == 0 && !world->processes[node - 1].turned)
        poll_queues(world, client, node);
    else if (client->database == DATABASE_UNKNOWN || drawn < (client->database == 0 ? 6 : 15))
        ask(world, client, node, "SELECT 0|0|1|1|2|3");
    else if (drawn >= 95 && !world->healed && client->failures == 0 && greed_is_drawn(world))
        greed_ask(world, client, node);
    else if (drawn >= 90)
        ask(world, client, node, draw_control(world, client));
    else
        ask_some(world, client, node);
}

/* ---- what was asked ---- */

static bool is_of_form(const struct words *words, const struct world_form *form, struct world_operation *out)
{
    struct words pattern = words_of(form->pattern);
    *out = (struct world_operation){.op = WORLD_OP_FORM, .form = form};
    for (uint32_t i = 0; i < words->count && i < pattern.count; i++) {
        char name = variable_of(pattern.list[i]);
        if (name == 'u' || name == 'm')
            out->argument = words->list[i];
        else if (name == 'f' || name == 'n')
            out->score = words->list[i];
        else if (name == 0 && !span_equal(pattern.list[i], words->list[i]))
            return false;
    }
    return words->count == pattern.count;
}

static bool may_be_checked(uint32_t database)
{
    return database < CHECKED_DATABASES || database == DATABASE_UNKNOWN;
}

static uint32_t database_of(const struct words *words, uint32_t place)
{
    int64_t number;
    bool known = place < words->count && number_parse_i64(words->list[place], &number) && number >= 0;
    return known && number < DATABASE_UNKNOWN ? (uint32_t)number : DATABASE_UNKNOWN;
}

/* Could it change a checked key without naming it? */
static bool sweeps(const struct client *client, const struct words *words)
{
    if (word_is(words->list[0], "SWAPDB"))
        return may_be_checked(database_of(words, 1)) || may_be_checked(database_of(words, 2));
    if (word_is(words->list[0], "FLUSHDB"))
        return may_be_checked(client->database);
    return word_is(words->list[0], "FLUSHALL") || span_begins_with(words->list[words->count - 1], "allkeys-");
}

bool families_note(struct world *world, struct client *client, const struct words *words, struct world_operation *out,
                   struct span *key)
{
    world->history_torn |= sweeps(client, words);
    if (word_is(words->list[0], "SELECT")) {
        client->database = DATABASE_UNKNOWN;
        client->selected = database_of(words, 1);
        client->select_number = client->requests + 1;
    }
    uint32_t place = 0;
    while (place < words->count && !span_begins_with(words->list[place], FAMILIES_CHECKED))
        place++;
    if (place == words->count || !may_be_checked(client->database))
        return false;
    for (size_t i = 0; i < families_form_count && client->database != DATABASE_UNKNOWN; i++) {
        if (!is_of_form(words, &families_forms[i], out))
            continue;
        *key = words->list[place];
        out->database = client->database;
        return out->form->function != NULL;
    }
    world->history_torn = true;
    return false;
}

void families_answered(struct client *client, const struct expected *expected)
{
    if (expected->number == client->select_number)
        client->database = client->selected;
}
