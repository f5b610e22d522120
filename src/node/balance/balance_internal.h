/* The balancer places shards and their leaders. Private to balance/.
 *
 * Each node reports its figures to the leader of `default`. That node makes one table of the reports, and sends it to
 * all nodes when it has changed. It also calls placement_next, and orders the leader of each group to take its step.
 *
 * The balancer keeps nothing that a successor needs. The goals are replicated state of `default`, and a
 * reconfiguration, split or transfer that has begun goes on by itself. A lost order is given again. A cluster without
 * shards and goals sends nothing, and arms no timer.
 *
 * In a small cluster each node reports at least once a second, which shows that it is up. In a *large* one that would
 * keep all nodes connected with the leader. There a node whose figures stay the same is nearly silent, the leader goes
 * by what the nodes tell each other about who is up (presence/), and it asks for the reports that it lacks.
 *
 *     balance_part.c     the order within a turn, and the messages
 *     balance_report.c   this node's figures
 *     balance_table.c    the table, made of reports or received
 *     balance_totals.c   the table's figures as people are shown them
 *     balance_cluster.c  goals, table and rosters as the input of placement
 *     balance_health.c   whether a shard is degraded
 *     balance_steps.c    having the steps taken, and deleting goals that are reached
 *     balance_transfers.c the same for transfers
 *     balance_site.c     the same for the replicas of a standby site
 *     prefix_*.c         the prefixes that it keeps together by itself (prefix_internal.h) */
#ifndef LOCKSTEP_NODE_BALANCE_BALANCE_INTERNAL_H
#define LOCKSTEP_NODE_BALANCE_BALANCE_INTERNAL_H

#include "base/time.h"
#include "node/balance/prefix_internal.h"
#include "node/node_balance.h"
#include "node/node_transfers.h"
#include "node/part.h"

enum balance_message { BALANCE_REPORT = 48, BALANCE_TABLE, BALANCE_ORDER, BALANCE_PREFIXES, BALANCE_MESSAGES_END };
enum {
    BALANCE_NODES_MAX = 256,
    NODE_ROW_SIZE = 48 + ZONE_SIZE,
    GROUP_ROW_SIZE = 36,
    LAG_MS = 1000, /* for which a member may lack a committed command */
    IDLE_REPORT_MS = 1000,
    REPORT_REPEATS = 2,  /* in a large cluster, of a report that has changed */
    RATE_SPAN_MS = 2000, /* over which those are averaged */
    RATE_MARKS = 12,
    DOWN_MS = 4000, /* without a report, beside the time between two */
};

/* A report and a table have the same form: rows of nodes, then rows of groups. A report has one node, and the groups
 * that it leads or reads. In place of a group's load it has the commands per second on the group's busiest slot.
 * `digest` names the table that the sender has. A table without nodes asks for a report. */
#define BALANCE_ROWS_FIELDS(FIELD, S) FIELD(S, U32, digest) FIELD(S, U32, node_count) FIELD(S, BYTES, rows)
/* For the roster of that version. `members` has a u32 for each; none cancels the pending reconfiguration. */
#define BALANCE_ORDER_FIELDS(FIELD, S)                                                                                 \
    FIELD(S, U32, group) FIELD(S, U64, version) FIELD(S, NODE, leader) FIELD(S, BYTES, members)
MESSAGE_STRUCT(balance_rows, BALANCE_ROWS_FIELDS)
MESSAGE_STRUCT(balance_order, BALANCE_ORDER_FIELDS)

/* What the leader of `default` has heard from one node. */
struct reporter {
    struct node_figures figures;
    int64_t heard_ns, alive_ns; /* when it last reported, and when it was last known to be up */
    bool heard;
    uint32_t digest; /* of the table that it has */
    struct buffer groups;
};

/* What that leader remembers of one group. */
struct watch {
    uint32_t group;
    uint32_t commands; /* per second, summed over the reports */
    int64_t led_ns;    /* since when it has had its present leader */
    int64_t quiet_ns;  /* until then a step that was ordered counts as pending, */
    uint64_t version;  /* unless the roster or the range has changed from this */
    struct placement_step step;
    int64_t busy_ns;                    /* when it last had a transfer, or too much load to merge */
    int64_t transferred_ns;             /* when it last had a transfer, or 0 */
    int64_t held_back_ns;               /* until then */
    struct placement_transfer transfer; /* in which it was last seen to give, with the last trouble */
    struct key_prefix prefix;           /* of that transfer */
    bool downward;                      /* likewise */
    /* One more than the slot at the bottom, and at the top, for which a receiver had no room; 0: there is none. */
    uint32_t stays[2];
    uint32_t slot_ops, slot_load; /* the part of the figures `ops` and `load` that falls on one slot */
};

/* The keys in each range of slots, ascending by group (balance_totals.c). */
struct census {
    struct census_row {
        uint32_t group, first_slot, end_slot;
        uint64_t keys;
    } * rows;
    uint32_t count, capacity;
    int64_t current_ns; /* when it last had the ranges that the directory lists */
};

struct balance {
    bool active, leads;
    bool has_news; /* the last round has changed something, or a message has since */
    int64_t next_ns, ticked_ns, reported_ns, planned_ns;
    uint32_t report_digest, reported_to, repeats_left;
    uint32_t sent_digest; /* of the last table, without its sizes and loads */
    int64_t cramped_ns;   /* rises while the log has little room, and falls while it has enough again */
    bool disk_is_full;
    uint64_t planned_for;   /* a sum over the inputs of placement when it last found nothing to do */
    uint64_t goals_end;     /* the number behind this node's last change of the goals, or of a learner */
    uint64_t transfers_end; /* the same behind its last request for a transfer */
    /* The table, in ascending order. */
    uint32_t digest, node_count, node_capacity, group_count, group_capacity;
    struct node_figures *nodes;
    struct group_figures *groups;
    struct census census;
    struct reporter *reporters;
    uint32_t reporter_count, reporter_capacity;
    struct watch *watches; /* ascending by group */
    uint32_t watch_count, watch_capacity;
    uint64_t site_digest;   /* at a replica: of the ids at its site, */
    int64_t site_steady_ns; /* which count as settled from then on */
    struct prefix_usage usage;
    struct prefix_keeper keeper;
};

/* The commands of clients that a member has counted. */
struct command_rate {
    struct service_commands last;
    uint64_t total;
    struct {
        int64_t at_ns; /* 0: it is not used yet */
        uint64_t total;
    } marks[RATE_MARKS]; /* the latest first */
};

/* The counters of a member at the last report. */
struct counted {
    bool known;
    uint64_t index, reads;
    struct command_rate rate;
    /* At the leader: what was committed at `marked_ns`, and a second before that. The others should have the latter. */
    uint64_t marked_index, due_index;
    int64_t marked_ns;
    /* The slot that most samples have had lately, by how many it leads, and its samples since the last report. */
    uint32_t busy_slot, busy_lead, busy_samples;
};

static inline struct balance *balance_of(const struct node *node)
{
    return node->parts[PART_balance];
}

/* balance_part.c */
bool balance_is_large(const struct node *node);
void balance_send(struct node *node, uint32_t to, enum balance_message type, const void *body);
/* The time between two rounds, which grows with the size of the table and the number of its receivers. */
int64_t balance_period_ns(const struct node *node);

/* balance_report.c */
void balance_report(struct node *node);
void balance_samples(struct member *member, struct span command, bool read);

/* balance_table.c */
bool node_row_append(struct buffer *out, const struct node_figures *row);
bool group_row_append(struct buffer *out, const struct group_figures *row);
bool commands_row_append(struct buffer *out, uint32_t group, uint32_t per_second);
void balance_hears_report(struct node *node, uint32_t from, const struct balance_rows *report);
void balance_hears_table(struct node *node, const struct balance_rows *table);
void balance_forget_reports(struct node *node);
/* Makes the table, and sends it to those that lack it. False: some node has not had the time to report. */
bool balance_make_table(struct node *node);
/* Valid until the next call. NULL: the heap is full. */
struct watch *balance_watch(struct node *node, uint32_t group);

/* balance_totals.c. Call it when the table or the directory may have changed. */
void balance_take_census(struct node *node);

/* balance_cluster.c */
/* Fills in the value of the goal with that kind and number. False: there is none. */
bool balance_find_goal(const struct node *node, struct goal_entry *goal);
uint32_t balance_node_ids(const struct node *node, uint32_t out[BALANCE_NODES_MAX]);

/* balance_transfers.c. Those that append changes of the goals return false if the heap is full. */
/* Are the keys of that shard's prefix to return to the ordinary shards? */
bool balance_scatters(const struct node *node, uint32_t group);
void balance_describe_transfer(const struct node *node, struct placement_group *group);
void balance_describe_transfer_goals(const struct node *node, struct placement_goals *goals);
/* Adds to the groups what only the watches know, and deals with the transfers that have ended early. */
bool balance_watch_transfers(struct node *node, struct placement_cluster *cluster, struct buffer *changes);
bool balance_delete_reached_transfers(const struct node *node, const struct placement_cluster *cluster,
                                      struct buffer *changes);
/* Deletes the cuts and joins among the group's slots. */
bool balance_drop_requests(const struct node *node, const struct placement_group *group, struct buffer *changes);
/* Does the node's directory show all transfers that it has ordered? */
bool balance_transfers_show(const struct node *node);
void balance_order_transfer(struct node *node, const struct placement_group *giver, const struct placement_step *step);

/* balance_steps.c */
bool balance_delete_goal(struct buffer *changes, enum goal_kind kind, uint32_t number);
void balance_plan(struct node *node);
/* Proposes a list of goals, unless the last one is still on its way. */
void balance_change_goals(struct node *node, struct span changes);
void balance_hears_order(struct node *node, const struct balance_order *order);

/* balance_site.c */
void balance_site_turn(struct node *node);

#endif
