/* The former cluster's identity and addresses (predecessor.h). */
#include "tools/rebuild/sources/predecessor.h"

#include <stdio.h>
#include <string.h>

#include "tools/backup/backup_file.h"
#include "host/real/promotion/promotion.h"
#include "node/node_members.h"

/* The survivor that knows the latest members. */
static const struct node *best_informed(struct node *const *survivors, uint32_t count)
{
    const struct node *best = survivors[0];
    for (uint32_t i = 1; i < count; i++)
        if (node_roster_version(survivors[i], 0) > node_roster_version(best, 0))
            best = survivors[i];
    return best;
}

struct span predecessor_describe(struct node *const *survivors, uint32_t count, const char *name)
{
    const struct node *node = best_informed(survivors, count);
    struct buffer text = {.heap = moving_heap()};
    char line[ROSTER_ADDRESS_SIZE + 1];
    uint32_t ids[ROSTER_NODES_MAX], id_count = node_cluster_nodes(node, ids);
    snprintf(line, sizeof line, "%016" PRIx64 " %016" PRIx64 "\n", node_cluster_number(node), notice_name_hash(name));
    moving_require_memory(buffer_append(&text, line, strlen(line)));
    for (uint32_t i = 0; i < id_count; i++) {
        struct cluster_node listed;
        if (!node_cluster_node(node, ids[i], &listed) || listed.seat.address[0] == '\0') {
            moving_say("the address of former node %" PRIu32 " is not known; if it comes back, stop it by hand",
                       ids[i]);
            continue;
        }
        moving_say("the new cluster will stop former node %" PRIu32 " at %s", ids[i], listed.seat.address);
        snprintf(line, sizeof line, "%s\n", listed.seat.address);
        moving_require_memory(buffer_append(&text, line, strlen(line)));
    }
    return buffer_span(&text);
}
