/* For the tests of findings and remedies: their sources, and made-up statuses of nodes. */
#ifndef LOCKSTEP_CLI_WATCH_FINDINGS_TESTING_H
#define LOCKSTEP_CLI_WATCH_FINDINGS_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tools/watch/can_stop.c"
#include "admin/figures.c"
#include "tools/watch/findings.c"
#include "tools/watch/findings_disks.c"
#include "tools/watch/findings_exposure.c"
#include "tools/watch/findings_groups.c"
#include "tools/watch/findings_members.c"
#include "tools/watch/findings_memory.c"
#include "tools/watch/findings_network.c"
#include "tools/watch/findings_routes.c"
#include "tools/watch/findings_scrub.c"
#include "tools/watch/findings_settings.c"
#include "tools/watch/findings_shards.c"
#include "tools/watch/findings_tolerance.c"
#include "tools/watch/findings_transactions.c"
#include "tools/watch/quorums.c"
#include "tools/watch/remedies.c"
#include "tools/watch/shard_rows.c"
#include "tools/watch/survey.c"
#include "tools/watch/tally.c"
#include "tools/words.c"

static inline json_t *group_of(int number, bool member, int leader)
{
    return json_pack("{s:i, s:s, s:s, s:i, s:i, s:[i], s:b, s:b, s:b, s:i}", "group", number, "name", "some",
                     "protocol", "raft", "k", 0, "members", 1, "member_ids", 1, "ordered", true, "member", member,
                     "voter", member, "leader", leader);
}

static inline void add_group(json_t *nodes, int number, const char *members)
{
    json_t *ids = json_loads(members, 0, NULL);
    FOR_EACH (id, ids) {
        json_t *group = group_of(number, true, 1);
        json_object_set(group, "member_ids", ids);
        json_object_set_new(group, "name", json_sprintf("g%d", number));
        json_array_append_new(figure_at(figure_find(nodes, .node, id_in(id)), .groups), group);
    }
    json_decref(ids);
}

/* Sound nodes that are all connected. They tell only the figures that a test gives them. */
static inline json_t *cluster_of(int count, const char *members)
{
    json_t *nodes = json_array();
    for (int id = 1; id <= count; id++) {
        json_t *peers = json_array();
        for (int other = 1; other <= count; other++)
            if (other != id)
                json_array_append_new(peers, json_pack("{s:i, s:b}", "node", other, "connected", true));
        json_array_append_new(
            nodes, json_pack("{s:i, s:s, s:o, s:[]}", "node", id, "address", "host:1", "peers", peers, "groups"));
    }
    add_group(nodes, 0, members);
    FOR_EACH (node, nodes)
        json_object_set_new(json_array_get(figure_list(node, .groups), 0), "k", json_integer(1));
    return nodes;
}

static inline void tell(json_t *nodes, uint32_t id, const char *figures)
{
    assert_int_equal(json_object_update_new(figure_find(nodes, .node, id), json_loads(figures, 0, NULL)), 0);
}

static inline void take_down(json_t *nodes, uint32_t id)
{
    json_array_set_new(nodes, id - 1, json_pack("{s:i, s:s}", "node", (int)id, "silent", "refused"));
    FOR_EACH (node, nodes)
        json_object_del(figure_find(figure_list(node, .peers), .node, id), "connected");
}

static inline bool advises(const json_t *nodes, const char *words)
{
    json_t *findings = findings_of(nodes);
    char *text = json_dumps(findings, 0);
    bool found = strstr(text, words) != NULL;
    free(text);
    json_decref(findings);
    return found;
}

#endif
