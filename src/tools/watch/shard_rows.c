/* The shards of a cluster (shard_rows.h). */
#include "tools/watch/shard_rows.h"

#include <math.h>
#include <string.h>

#include "tools/watch/findings.h"
#include "tools/watch/quorums.h"
#include "tools/watch/survey.h"
#include "admin/table.h"

/* Every node lists all shards. The one that has applied the most of `default` has the newest directory. */
static const json_t *best_informed(const json_t *nodes)
{
    const json_t *best = NULL;
    double most = -1;
    FOR_EACH (node, nodes) {
        double applied = figure(json_array_get(figure_list(node, .groups), 0), .applied);
        if (figure_at(node, .shards) != NULL && applied > most) {
            best = node;
            most = applied;
        }
    }
    return best;
}

static json_t *integers_of(const json_t *numbers)
{
    json_t *integers = json_array();
    FOR_EACH (number, numbers)
        if (json_number_value(number) >= 0 && json_number_value(number) <= UINT32_MAX)
            json_array_append_new(integers, json_integer((json_int_t)json_number_value(number)));
    return integers;
}

static void copy_number(json_t *row, const json_t *from, struct figure figure)
{
    double number = figure_number_of(figure_in(from, figure));
    if (number >= 0 && number < 0x1p63)
        json_object_set_new(row, figure_name(figure), json_integer((json_int_t)number));
}

static bool is_silent(const json_t *nodes, uint32_t id)
{
    const json_t *node = figure_find(nodes, .node, id);
    return node != NULL && !survey_finds_up(node);
}

/* A node that has no vote in a shard remembers its last leader, however long that has been gone. So the voters that
 * answer are believed. If none does, the leader stands as long as some node hears it. 0: there is none. */
static uint32_t leader_of(const json_t *nodes, const json_t *shard)
{
    uint32_t told = figure_id(shard, .leader), followed = 0;
    bool voter_answers = false;
    FOR_EACH (id, figure_list(shard, .shard_row->members)) {
        const json_t *own = group_at(figure_find(nodes, .node, id_in(id)), shard);
        if (!figure_holds(own, .voter))
            continue;
        voter_answers = true;
        if (figure_holds(own, .leader) && (followed == 0 || figure_id(own, .leader) == told))
            followed = figure_id(own, .leader);
    }
    if (voter_answers)
        return followed;
    FOR_EACH (node, nodes)
        if (survey_answered(node) && node_hears(node, told))
            return told;
    return is_silent(nodes, told) ? 0 : told;
}

static json_t *replicas_of(const json_t *nodes, const json_t *shard)
{
    json_t *ids = json_array();
    FOR_EACH (node, nodes)
        if (figure_holds(node, .replica) && group_at(node, shard) != NULL)
            json_array_append_new(ids, json_integer(figure_id(node, .node)));
    return ids;
}

/* The members that answer, and do not count in the shard's quorum. */
static json_t *unfit_members(const json_t *nodes, const json_t *shard)
{
    json_t *ids = json_array();
    FOR_EACH (id, figure_list(shard, .shard_row->members)) {
        const json_t *node = figure_find(nodes, .node, id_in(id));
        if (survey_answered(node) && member_defect(node, shard) != NULL)
            json_array_append_new(ids, json_integer(id_in(id)));
    }
    return ids;
}

/* What the nodes have just said of themselves is newer than the state that the balancer's table gives. */
static const char *state_of(const json_t *nodes, const json_t *shard, const json_t *unfit)
{
    bool lacks_copy = json_array_size(unfit) > 0;
    FOR_EACH (id, figure_list(shard, .shard_row->members))
        lacks_copy |= node_is_down(nodes, id_in(id));
    return lacks_copy && strcmp(figure_text(shard, .state), "ok") == 0 ? "degraded" : figure_text(shard, .state);
}

static json_t *row_of(const json_t *nodes, const json_t *shard)
{
    const struct figure numbers[] = {FIGURE(.group), FIGURE(.first_slot), FIGURE(.last_slot), FIGURE(.keys),
                                     FIGURE(.bytes), FIGURE(.ops),        FIGURE(.receiver)};
    uint32_t leader = figure_holds(shard, .leader) ? leader_of(nodes, shard) : 0;
    json_t *unfit = unfit_members(nodes, shard);
    json_t *row = json_object();
    figure_set(row, .name, printable_text(figure_text(shard, .name)));
    figure_set(row, .state, printable_text(leader != 0 ? state_of(nodes, shard, unfit) : "leaderless"));
    figure_set(row, .shard_row->members, integers_of(figure_list(shard, .shard_row->members)));
    figure_set(row, .moving, integers_of(figure_list(shard, .moving)));
    figure_set(row, .leader, json_integer(leader));
    json_object_set_new(row, "replicas", replicas_of(nodes, shard));
    json_object_set_new(row, "unfit", unfit);
    figure_set(row, .prefix, printable_text(figure_text(shard, .prefix)));
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        copy_number(row, shard, numbers[i]);
    return row;
}

const json_t *shards_listed(const json_t *nodes)
{
    return figure_at(best_informed(nodes), .shards);
}

json_t *shard_rows_of(const json_t *nodes)
{
    json_t *rows = json_array();
    const json_t *shards = shards_listed(nodes);
    FOR_EACH (shard, shards)
        json_array_append_new(rows, row_of(nodes, shard));
    return rows;
}

/* A sentence about a node that the operator has drained. */
static json_t *drain_of(const json_t *nodes, uint32_t id)
{
    unsigned copies = 0;
    FOR_EACH (shard, shards_listed(nodes))
        copies += ids_have(figure_list(shard, .shard_row->members), id);
    if (copies == 0)
        return json_sprintf("node %u is drained, and holds no shard", id);
    return json_sprintf("node %u is draining, and still holds %u shard%s", id, copies, copies == 1 ? "" : "s");
}

json_t *shard_balancer_of(const json_t *nodes)
{
    const json_t *best = best_informed(nodes), *balancer = figure_at(best, .balancer);
    json_t *rows = json_array();
    FOR_EACH (node, figure_list(balancer, .nodes)) {
        const char *zone = figure_text(node, .zone), *state = figure_text(node, .state);
        /* The balancer's view stands still while `default` has no quorum. */
        if (strcmp(state, "up") == 0 && is_silent(nodes, figure_id(node, .node)))
            state = "no answer";
        json_t *row = json_pack("{s:o, s:o}", FIGURE_NAME(.zone), printable_text(zone), FIGURE_NAME(.state),
                                printable_text(state));
        copy_number(row, node, FIGURE(.node));
        copy_number(row, node, FIGURE(.bytes));
        copy_number(row, node, FIGURE(.capacity));
        figure_set(row, .drained, json_boolean(figure_holds(node, .drained)));
        if (figure_holds(node, .drained))
            figure_set(row, .drain, drain_of(nodes, figure_id(node, .node)));
        json_array_append_new(rows, row);
    }
    bool is_stale = balancer != NULL;
    FOR_EACH (node, nodes) {
        const json_t *first = figure_find(figure_list(node, .groups), .group, 0);
        is_stale &= !figure_holds(first, .leader) || figure_at(first, .read_failure) != NULL;
    }
    return json_pack("{s:b, s:b, s:I, s:o}", FIGURE_NAME(.automatic), figure_holds(best, .balancer.automatic),
                     FIGURE_NAME(.balancer.stale), is_stale, FIGURE_NAME(.copies),
                     (json_int_t)figure_id(best, .balancer.copies), FIGURE_NAME(.nodes), rows);
}

/* Where not all rows fit, those that are not `ok` come first, and then the busiest. */
static bool matters_more(const json_t *row, const json_t *other)
{
    bool is_ok = strcmp(figure_text(row, .state), "ok") == 0,
         other_is_ok = strcmp(figure_text(other, .state), "ok") == 0;
    return is_ok != other_is_ok ? other_is_ok : figure(row, .ops) > figure(other, .ops);
}

static json_t *chosen_rows(const json_t *rows, size_t rows_max)
{
    if (json_array_size(rows) <= rows_max)
        return json_incref((json_t *)rows);
    json_t *chosen = json_array();
    FOR_EACH (row, rows)
        insert_in_order(chosen, row, matters_more, rows_max);
    return chosen;
}

static struct phrase listed(const char *before, const json_t *ids)
{
    struct phrase text = {""};
    FOR_EACH (id, ids)
        phrase_add(&text, "%s%.0f", id_place == 0 ? before : ",", json_number_value(id));
    return text;
}

static struct phrase slots_of(const json_t *row)
{
    const char *prefix = figure_text(row, .prefix);
    return prefix[0] != '\0' ? phrase_of("%s*", prefix)
                             : phrase_of("%u-%u", figure_id(row, .first_slot), figure_id(row, .last_slot));
}

void shard_rows_print(FILE *out, const json_t *rows, size_t rows_max)
{
    size_t count = json_array_size(rows);
    if (count == 0)
        return;
    struct table table = {.alignment = "lllrrrrl"};
    table_row(&table, "SHARD\tSLOTS\tMEMBERS\tLEADER\tKEYS\tDATA\tCMD/S\tSTATE");
    json_t *chosen = chosen_rows(rows, rows_max);
    FOR_EACH (row, chosen) {
        table_row(&table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s%s", figure_text(row, .name), slots_of(row).text,
                  listed("", figure_at(row, .shard_row->members)).text,
                  amount_of_count(figure_holds(row, .leader) ? figure(row, .leader) : NAN).text,
                  amount_of_count(figure(row, .keys)).text, amount_of_bytes(figure(row, .bytes)).text,
                  amount_of_count(figure(row, .ops)).text, figure_text(row, .state),
                  listed(" to ", figure_at(row, .moving)).text);
    }
    json_decref(chosen);
    putc('\n', out);
    table_write(&table, false, out);
    table_clear(&table);
    if (count > rows_max)
        fprintf(out, "and %zu more that are no busier; `lockstep shard list` shows all\n", count - rows_max);
}
