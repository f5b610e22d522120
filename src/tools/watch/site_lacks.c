/* What standby sites lack (site_lacks.h). */
#include "tools/watch/site_lacks.h"

#include <string.h>

#include "tools/watch/shard_rows.h"

enum { CURRENT_MS = 5000, LINES_MAX = 8 };

static bool is_standby_at(const json_t *node, const char *site)
{
    const char *follows = figure_text(node, .follows);
    return figure_holds(node, .replica) && site[0] != '\0' && strcmp(figure_text(node, .site), site) == 0 &&
           (follows[0] == '\0' || strcmp(follows, "*") == 0);
}

/* Negative: no copy has caught up. A node that still votes in the shard, as during a switch of sites, has no lag. */
static long long least_lag_ms(const json_t *nodes, const char *site, const json_t *shard)
{
    long long least = -1;
    FOR_EACH (node, nodes) {
        const json_t *copy = figure_find(figure_list(node, .groups), .group, figure_id(shard, .group));
        if (is_standby_at(node, site) && (figure_holds(copy, .voter) || figure_at(copy, .lag_ms) != NULL) &&
            (least < 0 || figure_integer(copy, .lag_ms) < least))
            least = figure_integer(copy, .lag_ms);
    }
    return least;
}

json_t *site_lacks_of(const json_t *nodes, const json_t *replica)
{
    const char *site = figure_text(replica, .site);
    if (!is_standby_at(replica, site))
        return NULL;
    const json_t *shards = shards_listed(nodes);
    json_t *lacks = json_array();
    FOR_EACH (shard, shards) {
        long long lag_ms = least_lag_ms(nodes, site, shard);
        const char *name = figure_text(shard, .name);
        if (lag_ms < 0 || lag_ms > CURRENT_MS)
            json_array_append_new(lacks, json_pack("{s:o, s:o*}", FIGURE_NAME(.name), printable_text(name),
                                                   FIGURE_NAME(.lag_ms), lag_ms >= 0 ? json_integer(lag_ms) : NULL));
    }
    return lacks;
}

static void print_site(FILE *out, const char *site, const json_t *lacks)
{
    for (size_t i = 0; i < json_array_size(lacks) && i < LINES_MAX; i++) {
        const json_t *lack = json_array_get(lacks, i);
        if (figure_at(lack, .lag_ms) != NULL)
            fprintf(out, "site %s lacks the last %.0f s of %s\n", site, figure(lack, .lag_ms) / 1000,
                    figure_text(lack, .name));
        else
            fprintf(out, "site %s lacks %s: its replicas that are up have no room for it, or have not fetched it yet\n",
                    site, figure_text(lack, .name));
    }
    if (json_array_size(lacks) > LINES_MAX)
        fprintf(out, "site %s lacks %zu more shards; -o json lists all\n", site, json_array_size(lacks) - LINES_MAX);
}

void site_lacks_print(FILE *out, const json_t *nodes)
{
    json_t *printed = json_object();
    FOR_EACH (node, nodes) {
        const char *site = figure_text(node, .site);
        json_t *lacks = json_object_get(printed, site) == NULL ? site_lacks_of(nodes, node) : NULL;
        if (lacks == NULL)
            continue;
        print_site(out, site, lacks);
        json_object_set_new(printed, site, lacks);
    }
    json_decref(printed);
}
