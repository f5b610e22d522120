/* Reads the figures of a node (survey.h). */
#include "cli/watch/survey.h"

#include <string.h>

enum { COMMAND_SIZE_MAX = 200 };

static json_t *words_joined(const struct resp_value *words)
{
    char line[COMMAND_SIZE_MAX + sizeof "..."];
    size_t size = 0;
    for (const struct resp_value *word = words->items; word < words->items + words->count; word++)
        for (size_t i = 0; i <= word->size && size < sizeof line; i++)
            line[size++] = i < word->size ? word->text[i] : ' ';
    if (size < sizeof line)
        return printable(line, size - 1);
    for (size = COMMAND_SIZE_MAX; size > 0 && (line[size] & 0xc0) == 0x80;) /* not within a character */
        size--;
    memset(line + size, '.', 3);
    return printable(line, size + 3);
}

static json_t *slow_commands(const struct resp_value *log, uint32_t node)
{
    json_t *slow = json_array();
    for (size_t i = 0; i < log->count; i++) {
        const struct resp_value *fields = log->items[i].items;
        if (log->items[i].count >= 5 && fields[3].count > 0)
            json_array_append_new(slow, json_pack("{s:I, s:I, s:I, s:o, s:o}", "node", (json_int_t)node, "time_s",
                                                  (json_int_t)fields[1].integer, "took_us",
                                                  (json_int_t)fields[2].integer, "command", words_joined(&fields[3]),
                                                  "client", printable(fields[4].text, fields[4].size)));
    }
    return slow;
}

enum cluster_outcome survey_node(struct cluster_link *link, json_t **out)
{
    struct resp_value info, log;
    enum cluster_outcome outcome = cluster_status(link, out);
    if (outcome == CLUSTER_OK)
        outcome = cluster_ask(link, (const char *const[]){"INFO", NULL}, &info);
    if (outcome != CLUSTER_OK) {
        json_decref(*out);
        *out = NULL;
        return outcome;
    }
    /* A user who may not see commands still sees the rest. */
    (void)cluster_ask(link, (const char *const[]){"SLOWLOG", "GET", NULL}, &log);
    figures_add_info(*out, info.text != NULL ? info.text : "");
    json_object_set_new(*out, "slow", slow_commands(&log, figure_id(*out, "node")));
    resp_value_free(&info);
    resp_value_free(&log);
    return CLUSTER_OK;
}
