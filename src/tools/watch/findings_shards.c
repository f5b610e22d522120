/* Findings about shards that the balancer cannot help (findings.h). */
#include <math.h>

#include "tools/watch/quorums.h"
#include "tools/watch/remedies.h"
#include "tools/watch/shard_rows.h"
#include "tools/watch/survey.h"
#include "tools/watch/tally.h"

enum { TOGETHER_PARTS = 2 }; /* of a node's memory for data */

/* The shard of a prefix never splits, so it must fit into each of its members. */
static void look_at_prefix(const struct exam *exam, const json_t *balancer, const json_t *shard)
{
    const char *prefix = figure_text(shard, "prefix");
    double least = INFINITY;
    uint32_t smallest = 0;
    FOR_EACH (id, figure_at(shard, "members")) {
        double capacity = figure(figure_find(figure_at(balancer, "nodes"), "node", id_in(id)), "capacity");
        if (capacity > 0 && capacity < least) {
            least = capacity;
            smallest = id_in(id);
        }
    }
    if (prefix[0] == '\0' || !(figure(shard, "bytes") > least / TOGETHER_PARTS))
        return;
    struct advice advice = {
        exam,
        finding_add(exam, FINDING_LARGE_PREFIX, smallest,
                    "the keys with the prefix %s take %s of the %s that node %u has for data\n"
                    "They are kept together in %s, which cannot split. Delete some, or give its members more memory.",
                    prefix, amount_of_bytes(figure(shard, "bytes")).text, amount_of_bytes(least).text, smallest,
                    figure_text(shard, "name"))};
    remedy_begin(advice, "If they need not be in one shard");
    step_lockstep(advice, phrase_of("shard apart %s", shell_word(prefix).text).text);
}

void findings_of_shards(const struct exam *exam)
{
    json_t *balancer = shard_balancer_of(exam->nodes);
    const json_t *shards = shards_listed(exam->nodes);
    FOR_EACH (shard, shards)
        look_at_prefix(exam, balancer, shard);
    json_decref(balancer);
}
