/* Reads the figures of a node (survey.h). */
#include "tools/watch/survey.h"

#include <string.h>
#include <unistd.h>

#include "tools/watch/quorums.h"

enum { COMMAND_SIZE_MAX = 200, READ_PATIENCE_MS = 1000, PAUSE_MS_MAX = 64 };
enum { QUEUES_LISTED_MAX = 1000 }; /* the limit of QUEUE.LIST */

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
            json_array_append_new(slow, json_pack("{s:I, s:I, s:I, s:o, s:o}", FIGURE_NAME(.node), (json_int_t)node,
                                                  FIGURE_NAME(.time_s), (json_int_t)fields[1].integer,
                                                  FIGURE_NAME(.took_us), (json_int_t)fields[2].integer,
                                                  FIGURE_NAME(.command), words_joined(&fields[3]), FIGURE_NAME(.client),
                                                  printable(fields[4].text, fields[4].size)));
    }
    return slow;
}

/* Each element of QUEUE.LIST is a database, a key, and the names and values of figures. */
static json_t *queues_listed(const struct resp_value *list)
{
    json_t *queues = json_array();
    for (size_t i = 0; i < list->count; i++) {
        const struct resp_value *parts = list->items[i].items;
        if (list->items[i].count != 3)
            continue;
        json_t *queue = json_pack("{s:I, s:o}", FIGURE_NAME(.db), (json_int_t)parts[0].integer, FIGURE_NAME(.key),
                                  printable(parts[1].text, parts[1].size));
        for (size_t at = 0; at + 1 < parts[2].count; at += 2)
            json_object_set_new(queue, parts[2].items[at].text, json_integer(parts[2].items[at + 1].integer));
        json_array_append_new(queues, queue);
    }
    return queues;
}

/* The parsed reply of a command that replies with JSON; NULL if it fails. */
static json_t *ask_json(struct cluster_link *link, const char *const *words)
{
    struct resp_value answer;
    (void)cluster_ask(link, words, &answer);
    json_t *parsed = answer.text != NULL ? json_loadb(answer.text, answer.size, JSON_DECODE_INT_AS_REAL, NULL) : NULL;
    resp_value_free(&answer);
    return parsed;
}

static bool has_failed(const json_t *read)
{
    return figure_text(read, .error)[0] != '\0' || figure(read, .age_ms) >= READ_PATIENCE_MS;
}

static bool all_have_failed(const json_t *reads)
{
    FOR_EACH (read, reads)
        if (!has_failed(read))
            return false;
    return true;
}

/* The reads that have not succeeded; NULL if they could not be tried. Other clients may keep starting new reads, so the
 * wait has a limit of its own. */
static json_t *await_reads(struct cluster_link *link)
{
    for (unsigned waited_ms = 0, pause_ms = 1;; waited_ms += pause_ms) {
        json_t *reads = ask_json(link, (const char *const[]){"LOCKSTEP", "PROBE", "RESULT", NULL});
        if (all_have_failed(reads) || waited_ms > READ_PATIENCE_MS)
            return reads;
        json_decref(reads);
        pause_ms = pause_ms < PAUSE_MS_MAX ? 2 * pause_ms : pause_ms;
        usleep(1000 * pause_ms);
    }
}

static void add_reads(json_t *node, const json_t *reads)
{
    figure_set(node, .reads_tried, json_boolean(reads != NULL));
    FOR_EACH (read, reads) {
        json_t *group = figure_find(figure_list(node, .groups), .group, figure_id(read, .group));
        const char *error = figure_text(read, .error);
        if (group != NULL && has_failed(read))
            figure_set(group, .read_failure, json_string(error[0] != '\0' ? error : "no reply within 1 s"));
    }
}

enum cluster_outcome survey_member(struct cluster_link *link, json_t **out)
{
    struct resp_value answer;
    *out = NULL;
    enum cluster_outcome outcome = cluster_ask(link, (const char *const[]){"LOCKSTEP", "PROBE", "START", NULL},
                                               &answer);
    resp_value_free(&answer);
    if (link->client == NULL || outcome == CLUSTER_BAD_TLS) /* the node has hung up after that answer */
        return outcome;
    json_t *reads = outcome == CLUSTER_OK ? await_reads(link) : NULL;
    outcome = cluster_status(link, out);
    if (outcome == CLUSTER_OK)
        add_reads(*out, reads);
    json_decref(reads);
    return outcome;
}

/* Members that do not answer cannot be told from other nodes, so any node that does not answer may be one. */
static json_t *members_by_claim(const json_t *nodes, const json_t *group)
{
    json_t *ids = json_array();
    FOR_EACH (node, nodes) {
        const json_t *own = group_at(node, group);
        if (survey_answered(node) ? own != NULL && !json_is_false(figure_at(own, .member))
                                  : !figure_holds(node, .gateway))
            json_array_append(ids, figure_at(node, .node));
    }
    return ids;
}

/* A node calls a dormant peer connected because others have lately told that it is up. If no node that was examined has
 * a real connection to any that was not, such news is outdated. */
static void drop_hearsay(const json_t *nodes)
{
    json_t *told = json_array();
    bool may_be_true = false;
    FOR_EACH (node, nodes)
        FOR_EACH (peer, figure_list(node, .peers)) {
            const json_t *other = figure_find(nodes, .node, figure_id(peer, .node)); /* NULL: it was not asked */
            if (!figure_holds(peer, .connected) || figure_holds(peer, .gateway) || survey_answered(other))
                continue;
            may_be_true |= other == NULL || !figure_holds(peer, .dormant);
            json_array_append(told, peer);
        }
    FOR_EACH (peer, may_be_true ? NULL : told)
        figure_set(peer, .connected, json_false());
    json_decref(told);
}

void survey_complete(const json_t *nodes)
{
    drop_hearsay(nodes);
    FOR_EACH (node, nodes)
        FOR_EACH (group, figure_list(node, .groups))
            if (figure_at(group, .member_ids) == NULL)
                figure_set(group, .member_ids, members_by_claim(nodes, group));
}

/* A user who may not see commands or queues still sees the rest. */
static void ask_list(struct cluster_link *link, const char *const *words, struct resp_value *out, json_t *node,
                     const char *unread)
{
    if (cluster_ask(link, words, out) != CLUSTER_OK)
        json_object_set_new(node, unread, json_string(link->error[0] != '\0' ? link->error : link->why));
}

enum cluster_outcome survey_node(struct cluster_link *link, json_t **out)
{
    struct resp_value info, log, queues;
    enum cluster_outcome outcome = survey_member(link, out);
    if (outcome == CLUSTER_OK)
        outcome = cluster_ask(link, (const char *const[]){"INFO", NULL}, &info);
    if (outcome != CLUSTER_OK) {
        json_decref(*out);
        *out = NULL;
        return outcome;
    }
    ask_list(link, (const char *const[]){"SLOWLOG", "GET", NULL}, &log, *out, "slow_unread");
    ask_list(link, (const char *const[]){"QUEUE.LIST", NULL}, &queues, *out, "queues_unread");
    figure_set(*out, .queues_cut, json_boolean(queues.count >= QUEUES_LISTED_MAX));
    figures_add_info(*out, info.text != NULL ? info.text : "");
    figure_set(*out, .slow, slow_commands(&log, figure_id(*out, .node)));
    figure_set(*out, .queues, queues_listed(&queues));
    resp_value_free(&queues);
    resp_value_free(&info);
    resp_value_free(&log);
    return CLUSTER_OK;
}
