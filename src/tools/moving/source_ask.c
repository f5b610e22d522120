/* Questions to a running Redis: where it stands, and which shards its Redis Cluster has (source.h). */
#include <stdlib.h>

#include "admin/cluster.h"
#include "base/array.h"
#include "base/error.h"
#include "tools/moving/source.h"

enum { ANSWER_MS = 10000 };

bool source_ask(struct resp_client *client, const char *const *words, struct resp_value *out, char why[SOURCE_WHY_SIZE])
{
    struct resp_value answer;
    int count = 0;
    while (words[count] != NULL)
        count++;
    int status = resp_client_command(client, count, words, &answer);
    bool good = status == OK && !resp_value_is_error(&answer);
    if (status != OK)
        snprintf(why, SOURCE_WHY_SIZE, "the source does not answer %s: %s", words[0], error_text(status));
    else if (!good && strncmp(answer.text, "NOAUTH", 6) == 0)
        snprintf(why, SOURCE_WHY_SIZE, "the source wants a password; put it into IMPORT_AUTH or the URL");
    else if (!good)
        snprintf(why, SOURCE_WHY_SIZE, "the source refuses %s: %s", words[0], answer.text);
    if (good && out != NULL)
        *out = answer;
    else
        resp_value_free(&answer);
    return good;
}

struct resp_client *source_log_in(const struct source *source, const char *address, char why[SOURCE_WHY_SIZE])
{
    struct resp_client *client = NULL;
    bool named = source->user[0] != '\0';
    const char *words[] = {"AUTH", named ? source->user : source->password, named ? source->password : NULL, NULL};
    if (resp_client_connect(&client, source->reach, address, ANSWER_MS, why, SOURCE_WHY_SIZE) == OK &&
        ((!named && source->password[0] == '\0') || source_ask(client, words, NULL, why)))
        return client;
    resp_client_close(client);
    return NULL;
}

/* A command of one word, or of two. */
static bool ask_once(const struct source *source, const char *address, const char *first, const char *second,
                     struct resp_value *out, char *why)
{
    struct resp_client *client = source_log_in(source, address, why);
    *out = (struct resp_value){0};
    bool answered = client != NULL && source_ask(client, (const char *[]){first, second, NULL}, out, why);
    resp_client_close(client);
    return answered;
}

static bool has_text(const struct resp_value *answer, const char *text)
{
    return answer->text != NULL && strstr(answer->text, text) != NULL;
}

static int64_t figure(const struct resp_value *info, const char *name)
{
    return has_text(info, name) ? strtoll(strstr(info->text, name) + strlen(name), NULL, 10) : 0;
}

/* --- a shard's slots --- */

/* Reads the node's own line of CLUSTER NODES. After eight fields it has slots, ranges of slots, and in square brackets
 * the slots that are moving. */
static bool has_same_slots(const struct source *source, char *nodes)
{
    enum { FLAGS_FIELD = 2, FIRST_SLOT_FIELD = 8 };
    struct slots slots = {0};
    char *flags = nodes != NULL ? strstr(nodes, " myself,") : NULL, *state;
    if (flags == NULL)
        return false;
    flags[strcspn(flags, "\n")] = '\0';
    unsigned field = FLAGS_FIELD;
    for (char *word = strtok_r(flags, " \r", &state), *end; word != NULL; word = strtok_r(NULL, " \r", &state)) {
        if (field++ < FIRST_SLOT_FIELD)
            continue;
        if (word[0] == '[')
            return false;
        int64_t first = strtoll(word, &end, 10);
        slots_add(&slots, first, *end == '-' ? strtoll(end + 1, NULL, 10) : first);
    }
    return memcmp(&slots, &source->slots, sizeof slots) == 0;
}

/* True if the node is a master. With `checks_slots`, it ends the import if the master's slots have changed. */
static bool ask_role(const struct source *source, const char *address, bool checks_slots, char *why)
{
    struct resp_value nodes;
    if (!ask_once(source, address, "CLUSTER", "NODES", &nodes, why))
        return false;
    bool master = has_text(&nodes, " myself,master");
    if (!master)
        snprintf(why, SOURCE_WHY_SIZE, "%.256s is not the master of its shard", address);
    else if (checks_slots && !has_same_slots(source, nodes.text))
        moving_fail("slots are moving to or from %s, or have moved. " SOURCE_SLOTS_MOVE, address);
    resp_value_free(&nodes);
    return master;
}

bool source_is_master(const struct source *source, const char *address, char why[SOURCE_WHY_SIZE])
{
    return ask_role(source, address, false, why);
}

bool source_state(const struct source *source, struct source_state *out, char why[SOURCE_WHY_SIZE])
{
    struct resp_value info;
    const char *address = source_address(source);
    bool answered = ask_once(source, address, "INFO", NULL, &info, why);
    out->offset = figure(&info, "\nmaster_repl_offset:");
    out->dropped = figure(&info, "\nexpired_keys:") + figure(&info, "\nevicted_keys:") +
                   figure(&info, "\nexpired_fields:") + figure(&info, "\nexpired_subkeys:");
    out->is_replica = has_text(&info, "\nrole:slave");
    out->time_ms = figure(&info, "\nserver_time_usec:") / 1000;
    for (unsigned db = 0; db < KV_DATABASES; db++) {
        char name[32];
        snprintf(name, sizeof name, "\ndb%u:keys=", db);
        out->keys[db] = figure(&info, name);
    }
    resp_value_free(&info);
    return answered && (!source->sharded || ask_role(source, address, true, why));
}

/* --- finding the shards --- */

struct shards {
    const struct source *named;
    struct source *list;
    uint32_t count, capacity;
};

static void write_address(const struct source *named, const struct resp_value *node, char out[SOURCE_ADDRESS_SIZE])
{
    if (node->count < 2)
        moving_fail("%s does not answer CLUSTER SLOTS as Redis does", source_address(named));
    cluster_slots_address(source_address(named), node, out, SOURCE_ADDRESS_SIZE);
}

/* A range is its first slot, its last slot, its master, and its replicas. */
static void add_range(struct shards *shards, const struct resp_value *range)
{
    enum { MASTER = 2 };
    char master[SOURCE_ADDRESS_SIZE];
    write_address(shards->named, range->count > MASTER ? &range->items[MASTER] : &(struct resp_value){0}, master);
    uint32_t place = 0;
    while (place < shards->count && strcmp(shards->list[place].addresses[0], master) != 0)
        place++;
    if (place == shards->count)
        moving_require_memory(
            array_append(moving_heap(), &shards->list, &shards->count, &shards->capacity, *shards->named));
    struct source *source = &shards->list[place];
    source->sharded = true;
    source->address_count = 0;
    for (size_t i = MASTER; i < range->count && source->address_count < SOURCE_ADDRESSES_MAX; i++)
        write_address(shards->named, &range->items[i], source->addresses[source->address_count++]);
    slots_add(&source->slots, range->items[0].integer, range->items[1].integer);
}

static void find_masters(struct shards *shards)
{
    const char *address = source_address(shards->named);
    char why[SOURCE_WHY_SIZE];
    struct resp_value ranges;
    int64_t covered = 0;
    if (!ask_once(shards->named, address, "CLUSTER", "SLOTS", &ranges, why))
        moving_fail("%s", why);
    for (const struct resp_value *range = ranges.items; range < ranges.items + ranges.count; range++) {
        add_range(shards, range);
        covered += range->items[1].integer - range->items[0].integer + 1;
    }
    resp_value_free(&ranges);
    if (shards->count == 0)
        moving_fail("%s is a node of a Redis Cluster, but knows no master that has slots", address);
    moving_say("%s is a node of a Redis Cluster; masters: %" PRIu32, address, shards->count);
    if (covered < SLOT_COUNT)
        moving_say("warning: %" PRId64 " of its slots have no master", SLOT_COUNT - covered);
    for (const struct source *source = shards->list; source < shards->list + shards->count; source++)
        if (!ask_role(source, source_address(source), true, why))
            moving_fail("every master is needed, at the address that CLUSTER SLOTS gives, and %s cannot be used: %s",
                        source_address(source), why);
}

struct source *source_find_shards(const struct source *named, uint32_t *count)
{
    struct shards shards = {.named = named};
    struct resp_value info;
    char why[SOURCE_WHY_SIZE];
    if (!ask_once(named, source_address(named), "INFO", NULL, &info, why))
        moving_fail("%s", why);
    if (has_text(&info, "\nlockstep_version:"))
        moving_fail("%s is lockstep, and --from names a Redis; between clusters, export a file", source_address(named));
    if (has_text(&info, "_mode:sentinel"))
        moving_fail("%s is a sentinel; name its master, which SENTINEL GET-MASTER-ADDR-BY-NAME tells",
                    source_address(named));
    if (figure(&info, "\ncluster_enabled:") != 0)
        find_masters(&shards);
    else
        moving_require_memory(array_append(moving_heap(), &shards.list, &shards.count, &shards.capacity, *named));
    if (!shards.list->sharded && has_text(&info, "\nrole:slave"))
        moving_say("warning: %s is a replica, where eviction looks like a client's write. The import fails if a key "
                   "is evicted during the switch; to avoid that, name the master",
                   source_address(named));
    resp_value_free(&info);
    *count = shards.count;
    return shards.list;
}
