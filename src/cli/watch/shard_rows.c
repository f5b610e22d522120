/* The shards of a cluster (shard_rows.h). */
#include "cli/watch/shard_rows.h"

#include <math.h>
#include <string.h>

#include "lab/measure/table.h"

/* Every node lists all shards. The one that has applied the most of `default` has the newest directory. */
static const json_t *best_list(const json_t *nodes)
{
    const json_t *best = NULL;
    double most = -1;
    FOR_EACH (node, nodes) {
        double applied = figure(json_array_get(figure_at(node, "groups"), 0), "applied");
        if (figure_at(node, "shards") != NULL && applied > most) {
            best = figure_at(node, "shards");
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

static json_t *row_of(const json_t *shard)
{
    static const char *const numbers[] = {"group", "first_slot", "last_slot", "leader", "keys", "bytes", "ops"};
    const char *name = figure_text(shard, "name"), *state = figure_text(shard, "state");
    json_t *row = json_pack("{s:o, s:o, s:o, s:o}", "name", printable(name, strlen(name)), "state",
                            printable(state, strlen(state)), "members", integers_of(figure_at(shard, "members")),
                            "moving", integers_of(figure_at(shard, "moving")));
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        if (figure(shard, numbers[i]) >= 0 && figure(shard, numbers[i]) < 0x1p63)
            json_object_set_new(row, numbers[i], json_integer((json_int_t)figure(shard, numbers[i])));
    return row;
}

json_t *shard_rows_of(const json_t *nodes)
{
    json_t *rows = json_array();
    const json_t *shards = best_list(nodes);
    FOR_EACH (shard, shards)
        json_array_append_new(rows, row_of(shard));
    return rows;
}

static struct phrase listed(const char *before, const json_t *ids)
{
    struct phrase text = {""};
    FOR_EACH (id, ids)
        phrase_add(&text, "%s%.0f", id_place == 0 ? before : ",", json_number_value(id));
    return text;
}

void shard_rows_print(FILE *out, const json_t *rows, size_t rows_max)
{
    size_t count = json_array_size(rows);
    if (count == 0)
        return;
    struct table table = {.alignment = "lllrrrrl"};
    table_row(&table, "SHARD\tSLOTS\tMEMBERS\tLEADER\tKEYS\tDATA\tCMD/S\tSTATE");
    for (size_t i = 0; i < count && i < rows_max; i++) {
        const json_t *row = json_array_get(rows, i);
        table_row(&table, "%s\t%u-%u\t%s\t%s\t%s\t%s\t%s\t%s%s", figure_text(row, "name"), figure_id(row, "first_slot"),
                  figure_id(row, "last_slot"), listed("", figure_at(row, "members")).text,
                  amount_of_count(figure_holds(row, "leader") ? figure(row, "leader") : NAN).text,
                  amount_of_count(figure(row, "keys")).text, amount_of_bytes(figure(row, "bytes")).text,
                  amount_of_count(figure(row, "ops")).text, figure_text(row, "state"),
                  listed(" to ", figure_at(row, "moving")).text);
    }
    putc('\n', out);
    table_write(&table, false, out);
    table_clear(&table);
    if (count > rows_max)
        fprintf(out, "and %zu more; `lockstep shard list` shows all\n", count - rows_max);
}
