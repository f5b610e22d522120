/* lockstep shard: a thin client of the SHARD commands. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/time.h"
#include "tools/cli.h"
#include "tools/reach_options.h"
#include "tools/shards/large_slots.h"
#include "tools/shards/prefix_plan.h"
#include "tools/shards/repair.h"
#include "tools/shards/shard_client.h"
#include "service/directory/directory.h"

enum { ARRIVAL_LOOKS = 20, LOOK_US = 100000 };

struct wish {
    struct shard_client client;
    uint32_t into; /* 0: not given */
    bool dry_run, no_together, json;
    struct repair_options repair;
};

static const char *or_dash(const char *text)
{
    return *text != '\0' ? text : "-";
}

/* For the balancer's settings whose names have a hyphen, which no entry of the table of figures can have. */
static long long setting_of(const json_t *status, const char *name)
{
    return json_integer_value(json_object_get(status, name));
}

static int print_nodes(const json_t *list)
{
    int width = 0;
    for (size_t i = 0; i < json_array_size(list); i++)
        width += printf("%s%lld", i > 0 ? "," : "", (long long)json_integer_value(json_array_get(list, i)));
    return width;
}

static void print_prefix(const char *label, const char *prefix)
{
    json_t *shown = printable_text(prefix);
    printf("%s%s", label, json_is_string(shown) ? json_string_value(shown) : "?");
    json_decref(shown);
}

static void print_list(const json_t *shards)
{
    puts(json_array_size(shards) > 0
             ? "SHARD       SLOTS        LEADER        KEYS       MIB     OPS/S  MEMBERS         STATE"
             : "The cluster has no shards; `lockstep shard split` makes some.");
    for (size_t i = 0; i < json_array_size(shards); i++) {
        const json_t *shard = json_array_get(shards, i), *moving = figure_at(shard, .moving);
        printf("%-10s %5lld-%-6lld %7lld %11lld %9.1f %9lld  ", or_dash(figure_text(shard, .name)),
               figure_integer(shard, .first_slot), figure_integer(shard, .last_slot), figure_integer(shard, .leader),
               figure_integer(shard, .keys), (double)figure_integer(shard, .bytes) / (1 << 20),
               figure_integer(shard, .ops));
        int width = print_nodes(figure_list(shard, .shard_row->members));
        printf("%*s %s%s", width < 15 ? 15 - width : 0, "", or_dash(figure_text(shard, .state)),
               json_array_size(moving) > 0 ? " to " : "");
        print_nodes(moving);
        if (*figure_text(shard, .prefix) != '\0')
            print_prefix("; only keys with the prefix ", figure_text(shard, .prefix));
        if (figure_integer(shard, .automatic) != 0)
            printf(" (chosen by the balancer)");
        printf("%s%s\n", *figure_text(shard, .transfer) != '\0' ? "; " : "", figure_text(shard, .transfer));
    }
}

static void print_lines(const char *label, const json_t *lines)
{
    for (size_t i = 0; i < json_array_size(lines); i++)
        printf("%s%s\n", label, json_string_value(json_array_get(lines, i)));
}

static void print_steps(const json_t *steps)
{
    print_lines("", steps);
    puts(json_array_size(steps) > 0 ? "This was a dry run: nothing was changed." : "There is nothing to do.");
}

static void print_status(const json_t *status)
{
    const json_t *nodes = figure_at(status, .nodes);
    printf("automatic balancing is %s; steps pending: %lld\n", figure_integer(status, .automatic) != 0 ? "on" : "off",
           figure_integer(status, .pending));
    printf("copies %lld, moves %lld, split-bytes %lld, split-ops %lld, dead-after-ms %lld\n",
           figure_integer(status, .copies), figure_integer(status, .moves), setting_of(status, "split-bytes"),
           setting_of(status, "split-ops"), setting_of(status, "dead-after-ms"));
    if (json_object_get(status, "min-shards") != NULL)
        printf("min-shards %lld, merge-after-ms %lld, together-after-ms %lld\n", setting_of(status, "min-shards"),
               setting_of(status, "merge-after-ms"), setting_of(status, "together-after-ms"));
    print_lines("", figure_at(status, .prefixes));
    print_lines("now: ", figure_at(status, .running));
    print_lines("next: ", figure_list(status, .shard_status->next));
    print_lines("waiting: ", figure_at(status, .obstacles));
    print_lines("given up: ", figure_list(status, .shard_status->failures));
    puts("\nNODE  SHARDS   LEADS       MIB        OF  ZONE          STATE");
    FOR_EACH (node, nodes) {
        printf("%4lld %7lld %7lld %9lld %9lld  %-13s %s%s%s%s\n", figure_integer(node, .node),
               figure_integer(node, .shard_status->shards), figure_integer(node, .leads),
               figure_integer(node, .bytes) >> 20, figure_integer(node, .capacity) >> 20,
               or_dash(figure_text(node, .zone)), or_dash(figure_text(node, .state)),
               figure_holds(node, .replica) ? ", replica" : "", figure_holds(node, .draining) ? ", draining" : "",
               figure_holds(node, .disk_full) ? ", disk full" : "");
    }
}

/* Frees the reply, which is NULL after a failure. */
static bool print_reply(const struct wish *wish, json_t *reply, void (*print)(const json_t *))
{
    if (reply != NULL && wish->json && json_dumpf(reply, stdout, JSON_INDENT(2)) == 0)
        putchar('\n');
    else if (reply != NULL && !wish->json)
        print(reply);
    json_decref(reply);
    return reply != NULL;
}

static bool show(const struct wish *wish, const char *command, const char *word, void (*print)(const json_t *))
{
    return print_reply(wish, shard_ask(&wish->client, (const char *const[]){command, word, NULL}), print);
}

static bool await(struct wish *wish)
{
    if (shard_await(&wish->client))
        return show(wish, "SHARD.LIST", NULL, print_list);
    json_t *slots = wish->client.lacked_room ? large_slots_find(&wish->client) : NULL;
    large_slots_print(stderr, slots);
    json_decref(slots);
    return false;
}

static bool change(struct wish *wish, const char *const *words)
{
    return shard_tell(&wish->client, words) && await(wish);
}

static bool has_copy(const json_t *shards, const char *name, const char *node)
{
    for (size_t i = 0; i < json_array_size(shards); i++) {
        const json_t *shard = json_array_get(shards, i), *members = figure_list(shard, .shard_row->members);
        if (strcmp(or_dash(figure_text(shard, .name)), name) != 0)
            continue;
        for (size_t j = 0; j < json_array_size(members); j++)
            if (json_integer_value(json_array_get(members, j)) == strtoll(node, NULL, 10))
                return true;
    }
    return false;
}

/* An idle balancer does not prove it, because another request may have replaced this one. The node that is asked may
 * hear of the new members a moment late. `from` may be NULL. */
static bool has_moved(const struct wish *wish, const char *name, const char *from, const char *to)
{
    bool arrived = false;
    for (int look = 0; look < ARRIVAL_LOOKS; look++) {
        json_t *shards = shard_ask(&wish->client, (const char *const[]){"SHARD.LIST", NULL});
        if (shards == NULL)
            return false;
        arrived = has_copy(shards, name, to);
        bool left = from == NULL || !has_copy(shards, name, from);
        json_decref(shards);
        if (arrived && left)
            return true;
        usleep(LOOK_US);
    }
    fprintf(stderr,
            "lockstep shard: node %s %s copy of %s. Another request has replaced or undone this move; "
            "`lockstep shard list` shows where the copies are now.\n",
            arrived ? from : to, arrived ? "still has a" : "has no", name);
    return false;
}

static bool move(struct wish *wish, char **arguments, int count)
{
    const char *words[] = {"SHARD.MOVE", arguments[0], arguments[1], count == 3 ? arguments[2] : NULL, NULL};
    return shard_tell(&wish->client, words) && shard_await(&wish->client) &&
           has_moved(wish, arguments[0], count == 3 ? arguments[1] : NULL, arguments[count - 1]) &&
           show(wish, "SHARD.LIST", NULL, print_list);
}

/* For a request whose repetition would do more, or be refused. */
static bool change_once(struct wish *wish, const char *const *words)
{
    return shard_tell_once(&wish->client, words) && await(wish);
}

static void print_split(const json_t *split)
{
    prefix_plan_print(stdout, figure_at(split, .prefixes), true);
    large_slots_print(stdout, figure_at(split, .large_slots));
    print_steps(figure_at(split, .steps));
}

/* A first split that is sure to stop halfway is better not begun. */
static bool first_split_may_begin(const struct shard_client *client)
{
    json_t *shards = shard_ask(client, (const char *const[]){"SHARD.LIST", NULL});
    json_t *slots = shards != NULL && json_array_size(shards) == 0 ? large_slots_find(client) : NULL;
    bool may_begin = shards != NULL && !large_slots_stop_split(slots);
    large_slots_print(stderr, slots);
    json_decref(slots);
    json_decref(shards);
    return may_begin;
}

/* Returns 0 after a failure. */
static uint32_t choose_count(const struct shard_client *client)
{
    json_t *status = shard_ask(client, (const char *const[]){"SHARD.STATUS", NULL});
    long long count = figure_integer(status, .useful_shards);
    if (count > 0)
        fprintf(client->quiet ? stderr : stdout,
                "The nodes and their data gain by %lld %s, and by no more; --into chooses another number.\n", count,
                count == 1 ? "shard" : "shards");
    else if (status != NULL)
        fputs("lockstep shard: that node is too old to choose a number of shards; give one with --into\n", stderr);
    json_decref(status);
    return count > 0 ? (uint32_t)count : 0;
}

/* `name` is NULL for all slots. Only the first split has prefixes in its plan. */
static bool split(struct wish *wish, const char *name)
{
    struct shard_client *client = &wish->client;
    uint32_t shards = wish->into != 0 ? wish->into : name != NULL ? 2 : choose_count(client);
    if (shards == 0)
        return false;
    char into[16];
    snprintf(into, sizeof into, "%u", shards);
    const char *last = wish->dry_run ? "DRYRUN" : NULL;
    const char *const *words = name != NULL ? (const char *const[]){"SHARD.SPLIT", name, "INTO", into, last, NULL}
                                            : (const char *const[]){"SHARD.SPLIT", "INTO", into, last, NULL};
    json_t *steps = wish->dry_run ? shard_ask(client, words) : NULL;
    if (wish->dry_run && steps == NULL)
        return false;
    bool may_be_first = name == NULL || strcmp(name, "default") == 0;
    if (may_be_first && !wish->dry_run && !first_split_may_begin(client))
        return false;
    json_t *plan = may_be_first && !wish->no_together ? prefix_plan_make(client, shards) : json_array();
    if (wish->dry_run)
        return print_reply(wish,
                           json_pack("{s:o, s:o, s:o}", FIGURE_NAME(.prefixes), plan, FIGURE_NAME(.large_slots),
                                     large_slots_find(client), FIGURE_NAME(.steps), steps),
                           print_split);
    if (wish->no_together && !shard_tell(client, (const char *const[]){"SHARD.SET", "together-after-ms", "0", NULL}))
        fputs("lockstep shard: the balancer may keep prefixes together later, unless you run `lockstep shard set "
              "together-after-ms 0`\n",
              stderr);
    bool is_stored = (name != NULL ? shard_tell_once : shard_tell)(client, words);
    if (is_stored) {
        prefix_plan_carry_out(client, plan);
        prefix_plan_print(client->quiet ? stderr : stdout, plan, false);
    }
    json_decref(plan);
    return is_stored && await(wish);
}

static void print_size(const json_t *size)
{
    printf("The keys with the prefix %s take %s of the %s of data; keys: %lld\n", figure_text(size, .prefix),
           amount_of_bytes(figure(size, .bytes)).text, amount_of_bytes(figure(size, .all_bytes)).text,
           figure_integer(size, .keys));
    puts("This was a dry run: nothing was changed.");
}

static bool together(struct wish *wish, const char *prefix)
{
    const char *const words[] = {"SHARD.TOGETHER", prefix, wish->dry_run ? "DRYRUN" : NULL, NULL};
    if (!shard_tell(&wish->client, words))
        return false;
    return wish->dry_run ? print_reply(wish, prefix_size_of(&wish->client, prefix), print_size) : await(wish);
}

/* Those that only store something. */
static const char *plain_command(const char *verb, int count)
{
    static const struct {
        const char *verb, *command;
        int count;
    } commands[] = {{"pause", "SHARD.PAUSE", 0},
                    {"resume", "SHARD.RESUME", 0},
                    {"cancel", "SHARD.CANCEL", 0},
                    {"set", "SHARD.SET", 2}};
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        if (strcmp(verb, commands[i].verb) == 0 && count == commands[i].count)
            return commands[i].command;
    return NULL;
}

static bool carry_out(struct wish *wish, const char *verb, char **arguments, int count)
{
    const char *first = count > 0 ? arguments[0] : NULL, *second = count > 1 ? arguments[1] : NULL;
    bool splits = strcmp(verb, "split") == 0, rebalances = strcmp(verb, "rebalance") == 0 && count == 0;
    bool merges = strcmp(verb, "merge") == 0, gathers = strcmp(verb, "together") == 0;
    char into[16];
    snprintf(into, sizeof into, "%u", wish->into);
    if (wish->into != 0 && !splits && !(merges && count == 0))
        subcommand_refuse(&cli_shard, "--into goes with `split` and with a `merge` of all shards");
    if ((wish->dry_run && !rebalances && !splits && !gathers) || (wish->no_together && !splits))
        subcommand_refuse(&cli_shard,
                          "--dry-run goes with `split`, `together` and `rebalance`, and --no-together with `split`");
    if (strcmp(verb, "repair") == 0 && count > 0)
        return shard_repair(&wish->client, &wish->repair, arguments, count);
    if (repair_options_are_given(&wish->repair))
        subcommand_refuse(&cli_shard, "--accept-loss, --empty and the secret of a backup go with `repair NAME`");
    wish->client.tells_if_stale = !wish->json && (strcmp(verb, "list") == 0 || strcmp(verb, "status") == 0);
    if (strcmp(verb, "list") == 0 && count == 0)
        return show(wish, "SHARD.LIST", NULL, print_list);
    if (strcmp(verb, "status") == 0 && count == 0)
        return show(wish, "SHARD.STATUS", NULL, print_status);
    if (splits && count <= 1)
        return split(wish, first);
    if (merges && count == 0 && wish->into != 0)
        return change(wish, (const char *const[]){"SHARD.MERGE", "INTO", into, NULL});
    if (merges && count == 2)
        return change_once(wish, (const char *const[]){"SHARD.MERGE", first, second, NULL});
    if (gathers && count == 1)
        return together(wish, first);
    if (strcmp(verb, "apart") == 0 && count == 1)
        return change_once(wish, (const char *const[]){"SHARD.APART", first, NULL});
    if (strcmp(verb, "move") == 0 && (count == 2 || count == 3))
        return move(wish, arguments, count);
    if (rebalances)
        return wish->dry_run ? show(wish, "SHARD.REBALANCE", "DRYRUN", print_steps)
                             : change(wish, (const char *const[]){"SHARD.REBALANCE", NULL});
    const char *command = plain_command(verb, count);
    if (command == NULL)
        subcommand_refuse(&cli_shard,
                          "it takes `list`, `status`, `split`, `split NAME`, `merge --into N`, `merge NAME NAME`, "
                          "`together PREFIX`, `apart PREFIX`, `cancel`, `move NAME [FROM] TO`, `repair NAME`, "
                          "`rebalance`, `pause`, `resume` or `set NAME NUMBER`");
    return shard_tell(&wish->client, (const char *const[]){command, first, second, NULL}) &&
           show(wish, "SHARD.STATUS", NULL, print_status);
}

static int shard(int argc, char **argv)
{
    struct wish wish = {.client = {"shard", .timeout_ns = 3600 * NS_PER_S, .doubts_port = true}};
    int count = subcommand_read(&cli_shard, &wish, argc, argv);
    wish.client.addresses = addresses_of_process();
    wish.client.quiet = wish.json;
    return carry_out(&wish, count > 0 ? argv[1] : "", argv + 2, count - 1) ? CLI_OK : CLI_FAILED;
}

#define AT(field) OPTION_AT(struct wish, field)

static const struct option options[] = {
    ADDRESS_OPTIONS,
    {"into", 0, OPTION_NUMBER, "N", AT(into), 1, DIRECTORY_GROUPS_MAX, .help = "how many shards `split` or `merge` is to produce"},
    {"dry-run", 0, OPTION_ON, NULL, AT(dry_run), .help = "print what `split`, `together` or `rebalance` would do, and change nothing"},
    {"no-together", 0, OPTION_ON, NULL, AT(no_together), .help = "let neither `split` nor the balancer keep together the prefixes that scripts use"},
    {"timeout", 0, OPTION_SECONDS, "TIME", AT(client.timeout_ns), NS_PER_MS, 86400 * NS_PER_S,
     .help = "how long to wait for a change; the cluster goes on with it after that"},
    {"output", 'o', OPTION_WORD, "table|json", AT(json), .help = "the format of what is printed at the end"},
    REPAIR_OPTIONS(struct wish),
    REACH_OPTIONS,
    {0}};

const struct subcommand cli_shard = {
    "shard",
    "list, split, merge, move and balance the shards of a cluster",
    shard,
    "list|status|split|merge|together|apart|cancel|move|repair|rebalance|pause|resume|set [ARGUMENT]...",
    .options = options,
    .about = "Spreads the keys of a running cluster over shards, and the shards over its nodes.\n"
             "\n"
             "  list                    shows each shard's slots, members, leader, size and load\n"
             "  status                  shows the nodes, the settings and the pending steps\n"
             "  split [--into N]        splits into N shards, or as many as the nodes and data need\n"
             "  split NAME [--into N]   splits one shard into N, or in two\n"
             "  merge --into N          merges until the cluster has N shards\n"
             "  merge NAME NAME         merges two neighbours\n"
             "  together PREFIX         brings all keys with that prefix into one shard\n"
             "  apart PREFIX            spreads them over the shards again, and keeps them so\n"
             "  cancel                  gives up the pending splits, merges and prefixes\n"
             "  move NAME [FROM] TO     moves one copy of a shard to the node TO\n"
             "  repair NAME [BACKUP]    revives a shard that has lost its majority for good\n"
             "  rebalance [--dry-run]   evens out copies and leaders, also while paused\n"
             "  pause, resume           stops and starts automatic moves, splits and merges\n"
             "  set NAME NUMBER         sets copies, moves, split-bytes, split-ops, dead-after-ms,\n"
             "                          min-shards, merge-after-ms or together-after-ms\n"
             "\n"
             "The first split keeps together the prefixes that scripts have used, unless a prefix holds\n"
             "more than one shard's share of the data. Later the balancer keeps a prefix together while\n"
             "scripts or transactions use it steadily, and one shard can hold and serve its keys.\n"
             "\n"
             "The cluster stores each request, and finishes it even if this command or a node dies."};
