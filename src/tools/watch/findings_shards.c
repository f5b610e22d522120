/* Findings about shards that the balancer cannot help (findings.h). */
#include <math.h>
#include <string.h>

#include "tools/watch/quorums.h"
#include "tools/watch/remedies.h"
#include "tools/watch/shard_rows.h"
#include "tools/watch/survey.h"
#include "tools/watch/tally.h"

enum { TOGETHER_PARTS = 2 }; /* of a node's room for data */
enum { CROSSINGS_A_MINUTE_MIN = 60, OWN_CROSSINGS_PARTS = 10 };

/* The shard of a prefix never splits, so it must fit into each of its members. */
static void look_at_prefix(const struct exam *exam, const json_t *balancer, const json_t *shard)
{
    const char *prefix = figure_text(shard, .prefix);
    double least = INFINITY;
    uint32_t smallest = 0;
    FOR_EACH (id, figure_list(shard, .shard_row->members)) {
        double capacity = figure(figure_find(figure_list(balancer, .nodes), .node, id_in(id)), .capacity);
        if (capacity > 0 && capacity < least) {
            least = capacity;
            smallest = id_in(id);
        }
    }
    if (prefix[0] == '\0' || !(figure(shard, .bytes) > least / TOGETHER_PARTS))
        return;
    bool by_disk = figure_holds(figure_find(exam->nodes, .node, smallest), .data.disk_is_first);
    struct advice advice = {
        exam, finding_add(exam, FINDING_LARGE_PREFIX, smallest,
                          "the keys with the prefix %s take %s of the %s that node %u has for data\n"
                          "They are kept together in %s, which cannot split. Delete some, or give its members more %s.",
                          prefix, amount_of_bytes(figure(shard, .bytes)).text, amount_of_bytes(least).text, smallest,
                          figure_text(shard, .name), by_disk ? "disk space" : "memory")};
    remedy_begin(advice, "If they need not be in one shard");
    step_lockstep_on(advice, "shard apart", prefix);
}

/* ---- prefixes that cross shards ---- */

static bool has_beginning(const char *text, const char *beginning)
{
    return beginning[0] != '\0' && strncmp(text, beginning, strlen(beginning)) == 0;
}

static bool is_within_any(const char *prefix, const json_t *entries)
{
    FOR_EACH (entry, entries)
        if (has_beginning(prefix, figure_text(entry, .prefix)))
            return true;
    return false;
}

/* A new array with an entry for each prefix that is together, or is to be. */
static json_t *kept_prefixes(const struct exam *exam)
{
    json_t *kept = json_array();
    FOR_EACH (shard, shards_listed(exam->nodes))
        if (figure_text(shard, .prefix)[0] != '\0')
            json_array_append(kept, shard);
    FOR_EACH (node, exam->nodes)
        FOR_EACH (pending, figure_list(node, .pending_prefixes))
            if (!is_within_any(figure_text(pending, .prefix), kept))
                json_array_append(kept, pending);
    return kept;
}

/* A new object with the last minute's crossings at all nodes, by prefix. */
static json_t *crossings_of(const struct exam *exam, const json_t *kept)
{
    json_t *sums = json_object();
    FOR_EACH (node, exam->nodes)
        FOR_EACH (entry, figure_list(node, .crossing_prefixes)) {
            const char *prefix = figure_text(entry, .prefix);
            if (figure(entry, .last_minute) > 0 && !is_within_any(prefix, kept))
                json_object_set_new(
                    sums, prefix,
                    json_real(json_number_value(json_object_get(sums, prefix)) + figure(entry, .last_minute)));
        }
    return sums;
}

/* The crossings that would end if the prefix were together. They count as none if longer prefixes would end nearly all
 * of them. */
static double crossings_within(json_t *sums, const char *prefix)
{
    const char *other;
    json_t *count;
    double all = 0;
    json_object_foreach (sums, other, count)
        all += has_beginning(other, prefix) ? json_number_value(count) : 0;
    return json_number_value(json_object_get(sums, prefix)) * OWN_CROSSINGS_PARTS >= all ? all : 0;
}

static bool is_worth_naming(json_t *sums, const char *prefix)
{
    const char *other;
    json_t *count;
    json_object_foreach (sums, other, count)
        if (strcmp(other, prefix) != 0 && has_beginning(prefix, other) &&
            crossings_within(sums, other) >= CROSSINGS_A_MINUTE_MIN)
            return false;
    return crossings_within(sums, prefix) >= CROSSINGS_A_MINUTE_MIN;
}

static void name_crossing(const struct exam *exam, const json_t *kept, const char *prefix, double crossings)
{
    struct advice advice = {
        exam, finding_add(exam, FINDING_CROSSING_PREFIX, 0,
                          "scripts or transactions on keys with the prefix %s have crossed shards %.0f times in the "
                          "last minute\nThey are several times faster within one shard, but that shard cannot split. "
                          "If the balancer has decided against it, `lockstep shard status` says why. "
                          "With --dry-run, `shard together` only tells how large it would be.",
                          prefix, crossings)};
    remedy_begin(advice, "If one shard can hold and serve all those keys");
    FOR_EACH (entry, kept) /* no prefix that is kept together may begin with another */
        if (has_beginning(figure_text(entry, .prefix), prefix))
            step_lockstep_on(advice, "shard apart", figure_text(entry, .prefix));
    step_lockstep_on(advice, "shard together", prefix);
}

static void look_at_crossings(const struct exam *exam)
{
    json_t *kept = kept_prefixes(exam), *sums = crossings_of(exam, kept), *count;
    const char *prefix;
    json_object_foreach (sums, prefix, count)
        if (is_worth_naming(sums, prefix))
            name_crossing(exam, kept, prefix, crossings_within(sums, prefix));
    json_decref(sums);
    json_decref(kept);
}

void findings_of_shards(const struct exam *exam)
{
    json_t *balancer = shard_balancer_of(exam->nodes);
    const json_t *shards = shards_listed(exam->nodes);
    FOR_EACH (shard, shards)
        look_at_prefix(exam, balancer, shard);
    json_decref(balancer);
    look_at_crossings(exam);
}
