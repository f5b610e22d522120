/* The prefixes of the first split (prefix_plan.h). */
#include "tools/shards/prefix_plan.h"

#include <math.h>
#include <stdlib.h>

#include "admin/cluster.h"
#include "tools/shards/prefix_sizes.h"
#include "tools/words.h"

enum { SURVEY_MS = 1500, CANDIDATES_MAX = 128 };

struct candidate {
    const char *prefix;
    double runs;
};

/* What the nodes have told. It borrows from their statuses. */
struct usage {
    struct candidate candidates[CANDIDATES_MAX];
    size_t count;
    bool is_sharded;
    double bytes;
    const char *address;   /* of a node that has answered */
    const json_t *pending; /* the prefixes that an operator has asked for */
};

static bool begins_with(const char *text, const char *beginning)
{
    return strncmp(text, beginning, strlen(beginning)) == 0;
}

/* All members execute a script that writes, so the highest count is taken and not the sum. */
static void add_candidate(struct usage *usage, const char *prefix, double runs)
{
    struct candidate *at = usage->candidates, *least = at;
    for (; at < usage->candidates + usage->count && strcmp(at->prefix, prefix) != 0; at++)
        least = at->runs < least->runs ? at : least;
    if (at == usage->candidates + CANDIDATES_MAX)
        at = least;
    else if (at == usage->candidates + usage->count)
        usage->candidates[usage->count++] = (struct candidate){prefix, 0};
    if (runs > at->runs)
        *at = (struct candidate){prefix, runs};
}

static double data_bytes(const json_t *node)
{
    double bytes = figure(figure_find(figure_list(node, .groups), .group, 0), .bytes);
    if (figure_at(node, .shards) != NULL)
        bytes = 0;
    FOR_EACH (shard, figure_list(node, .shards))
        bytes += fmax(figure(shard, .bytes), 0);
    return bytes;
}

/* A prefix comes before those that begin with it. */
static int by_prefix(const void *one, const void *other)
{
    return strcmp(((const struct candidate *)one)->prefix, ((const struct candidate *)other)->prefix);
}

static void read_usage(const json_t *nodes, struct usage *usage)
{
    FOR_EACH (node, nodes) {
        if (figure_at(node, .silent) != NULL || figure_holds(node, .gateway))
            continue;
        usage->is_sharded |= figure_at(node, .shards) != NULL;
        if (usage->address == NULL || data_bytes(node) > usage->bytes) {
            usage->address = figure_text(node, .address);
            usage->bytes = fmax(data_bytes(node), 0);
            usage->pending = figure_at(node, .pending_prefixes);
        }
        FOR_EACH (seen, figure_list(node, .script_prefixes))
            add_candidate(usage, figure_text(seen, .prefix), figure(seen, .uses));
    }
    qsort(usage->candidates, usage->count, sizeof *usage->candidates, by_prefix);
}

/* ---- choosing ---- */

static void decide(json_t *plan, struct candidate candidate, bool together, struct phrase why)
{
    json_array_append_new(plan, json_pack("{s:s, s:I, s:b, s:o}", FIGURE_NAME(.prefix), candidate.prefix,
                                          FIGURE_NAME(.script_runs), (json_int_t)candidate.runs, FIGURE_NAME(.together),
                                          together, FIGURE_NAME(.why), printable_text(why.text)));
}

static bool is_covered(const json_t *plan, const struct usage *usage, const char *prefix)
{
    FOR_EACH (entry, plan)
        if (figure_holds(entry, .together) && begins_with(prefix, figure_text(entry, .prefix)))
            return true;
    FOR_EACH (entry, usage->pending)
        if (begins_with(prefix, figure_text(entry, .prefix)))
            return true;
    return false;
}

static const char *pending_within(const struct usage *usage, const char *prefix)
{
    FOR_EACH (entry, usage->pending)
        if (begins_with(figure_text(entry, .prefix), prefix))
            return figure_text(entry, .prefix);
    return NULL;
}

/* If not all can be kept together, a prefix needs its share of all runs. That leaves few enough. */
static double runs_needed(const struct usage *usage)
{
    double room = KEY_PREFIXES_MAX - (double)json_array_size(usage->pending), runs = 0;
    for (size_t i = 0; i < usage->count; i++)
        runs += usage->candidates[i].runs;
    return (double)usage->count <= room ? 0 : room > 0 ? runs / room : INFINITY;
}

static void judge(json_t *plan, const struct usage *usage, struct candidate candidate, double bytes, double share)
{
    const char *pending = pending_within(usage, candidate.prefix);
    if (pending != NULL)
        decide(plan, candidate, false, phrase_of("you have asked for %s, which begins with it", pending));
    else if (bytes > share)
        decide(plan, candidate, false,
               phrase_of("its keys take more than one shard's share of the data, which is %s of %s",
                         amount_of_bytes(share).text, amount_of_bytes(usage->bytes).text));
    else if (candidate.runs < runs_needed(usage))
        decide(
            plan, candidate, false,
            phrase_of("at most %d prefixes can be kept together, and it is not among the busiest", KEY_PREFIXES_MAX));
    else
        decide(plan, candidate, true,
               phrase_of("its keys take %s of the %s of data", amount_of_bytes(bytes).text,
                         amount_of_bytes(usage->bytes).text));
}

static void choose(json_t *plan, const struct usage *usage, uint32_t shards)
{
    struct prefix_size sizes[CANDIDATES_MAX];
    struct phrase obstacle = {""};
    char why[CLUSTER_WHY_SIZE];
    double share = usage->bytes / shards;
    for (size_t i = 0; i < usage->count; i++)
        sizes[i] = (struct prefix_size){.prefix = key_prefix_of(span_string(usage->candidates[i].prefix))};
    if (shards == 1)
        obstacle = phrase_of("all keys will be in one shard");
    else if (!prefix_sizes_measure(usage->address, sizes, usage->count, share, why))
        obstacle = phrase_of("its keys could not be measured: %s", why);
    for (size_t i = 0; i < usage->count; i++) {
        if (is_covered(plan, usage, usage->candidates[i].prefix))
            continue;
        if (obstacle.text[0] != '\0')
            decide(plan, usage->candidates[i], false, obstacle);
        else
            judge(plan, usage, usage->candidates[i], sizes[i].bytes, share);
    }
}

static enum cluster_outcome survey(const struct shard_client *client, json_t **nodes, char why[CLUSTER_WHY_SIZE])
{
    return cluster_survey(cluster_login_of_process(SURVEY_MS), client->addresses, cluster_status, nodes, why);
}

json_t *prefix_plan_make(const struct shard_client *client, uint32_t shards)
{
    json_t *nodes, *plan = json_array();
    char why[CLUSTER_WHY_SIZE];
    struct usage usage = {0};
    if (survey(client, &nodes, why) != CLUSTER_OK) {
        decide(plan, (struct candidate){"", 0}, false, phrase_of("%s", why));
        return plan;
    }
    read_usage(nodes, &usage);
    if (!usage.is_sharded && usage.count > 0)
        choose(plan, &usage, shards);
    json_decref(nodes);
    return plan;
}

/* ---- acting ---- */

void prefix_plan_carry_out(const struct shard_client *client, json_t *plan)
{
    FOR_EACH (entry, plan)
        if (figure_holds(entry, .together) &&
            !shard_tell(client, (const char *const[]){"SHARD.TOGETHER", figure_text(entry, .prefix), NULL})) {
            figure_set(entry, .together, json_false());
            figure_set(entry, .why, json_string("the cluster has not confirmed the request"));
        }
}

void prefix_plan_print(FILE *out, const json_t *plan, bool is_dry)
{
    bool leaves_some = false;
    FOR_EACH (entry, plan) {
        const char *prefix = figure_text(entry, .prefix), *why = figure_text(entry, .why);
        char word[8 * KEY_PREFIX_SIZE_MAX];
        bool together = figure_holds(entry, .together);
        const char *verb = is_dry ? together ? "Would keep" : "Would not keep" : together ? "Keeping" : "Not keeping";
        if (prefix[0] == '\0')
            fprintf(out, "The prefixes that scripts use are unknown: %s\n", why);
        else
            fprintf(out, "%s the prefix %s together (script runs: %lld): %s\n", verb,
                    words_for_shell(prefix, word, sizeof word), figure_integer(entry, .script_runs), why);
        leaves_some |= !together && prefix[0] != '\0';
    }
    if (leaves_some)
        fputs("Scripts are slower if their keys are in several shards. `lockstep shard together PREFIX` keeps a prefix "
              "together whatever its size.\n",
              out);
    fflush(out);
}

json_t *prefix_size_of(const struct shard_client *client, const char *prefix)
{
    json_t *nodes, *answer = NULL;
    char why[CLUSTER_WHY_SIZE] = "only gateways have answered";
    struct usage usage = {0};
    struct prefix_size size = {.prefix = key_prefix_of(span_string(prefix))};
    if (survey(client, &nodes, why) == CLUSTER_OK)
        read_usage(nodes, &usage);
    if (usage.address != NULL && prefix_sizes_measure(usage.address, &size, 1, INFINITY, why))
        answer = json_pack("{s:o, s:I, s:I, s:I}", FIGURE_NAME(.prefix), printable_text(prefix), FIGURE_NAME(.keys),
                           (json_int_t)size.keys, FIGURE_NAME(.bytes), (json_int_t)size.bytes, FIGURE_NAME(.all_bytes),
                           (json_int_t)fmax(usage.bytes, size.bytes));
    else
        fprintf(stderr, "lockstep %s: the keys could not be measured: %s\n", client->command, why);
    json_decref(nodes);
    return answer;
}
