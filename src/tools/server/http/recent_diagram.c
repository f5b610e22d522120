/* The diagram of the last minutes (recent_diagram.h).
 *
 * No wall clock is believed: each node's monotone clock is compared with this one's by the quickest of a few questions
 * (Cristian 1989). All journals are fetched before the first is read, so that they end together. */
#include "tools/server/http/recent_diagram.h"

#include <string.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "host/real/clock.h"
#include "trace/diagram/diagram.h"
#include "trace/trace_journal.h"
#include "trace/trace_merge.h"

enum { CLOCK_QUESTIONS = 5 };

struct drawing {
    const struct cluster_login *login;
    uint32_t group, seconds, count;
    int64_t zero_ns;
    struct trace whole;
    struct trace_part parts[CLUSTER_NODES_MAX];
    struct resp_value answers[CLUSTER_NODES_MAX];
};

static int failure(const struct cluster_link *link, enum cluster_outcome outcome, char *why)
{
    snprintf(why, CLUSTER_WHY_SIZE, "%s", link->why);
    return outcome == CLUSTER_DENIED ? ERROR_PERMISSION : ERROR_IO;
}

static int ask(struct cluster_link *link, uint32_t group, uint32_t seconds, struct resp_value *answer, char *why)
{
    struct amount numbers[] = {amount_of_count(group), amount_of_count(seconds)};
    const char *const words[] = {"LOCKSTEP", "JOURNAL", numbers[0].text, numbers[1].text, NULL};
    enum cluster_outcome outcome = cluster_ask(link, words, answer);
    if (outcome != CLUSTER_OK)
        return failure(link, outcome, why);
    if (answer->count == 2 && answer->items[0].integer >= 0)
        return OK;
    resp_value_free(answer);
    snprintf(why, CLUSTER_WHY_SIZE, "its answer is no journal");
    return ERROR_INVALID;
}

static int compare_clocks(const struct drawing *drawing, struct cluster_link *link, int64_t *zero_ns, char *why)
{
    int64_t quickest_ns = INT64_MAX;
    for (int i = 0; i < CLOCK_QUESTIONS; i++) {
        struct resp_value answer;
        int64_t asked_ns = clock_monotone_ns();
        int error = ask(link, drawing->group, 0, &answer, why);
        if (error != OK)
            return error;
        int64_t took_ns = clock_monotone_ns() - asked_ns;
        if (took_ns < quickest_ns) {
            quickest_ns = took_ns;
            *zero_ns = answer.items[0].integer - (asked_ns + took_ns / 2 - drawing->zero_ns);
        }
        resp_value_free(&answer);
    }
    return OK;
}

static int fetch(struct drawing *drawing, const json_t *node, char *why)
{
    struct trace_part *part = &drawing->parts[drawing->count];
    struct cluster_link link;
    cluster_link_init(&link, *drawing->login, figure_text(node, .address));
    enum cluster_outcome outcome = cluster_open(&link);
    if (outcome != CLUSTER_OK)
        return failure(&link, outcome, why);
    part->node = figure_id(node, .node);
    int error = compare_clocks(drawing, &link, &part->zero_ns, why);
    if (error == OK)
        error = ask(&link, drawing->group, drawing->seconds, &drawing->answers[drawing->count], why);
    drawing->count += error == OK;
    cluster_close(&link);
    return error;
}

static void note_missing(struct drawing *drawing, uint32_t node, const char *why)
{
    char text[CLUSTER_WHY_SIZE + 100];
    snprintf(text, sizeof text, TRACE_PRINTED "no journal, so only what others received from it is shown: %.500s", why);
    trace_add_mark(&drawing->whole, 0, node, WORLD_MARK_NOTE, text);
}

/* 0 if any node gave its journal. */
static int fetch_all(struct drawing *drawing, const json_t *nodes, char *why)
{
    int error = OK;
    FOR_EACH (node, nodes) {
        if (!survey_answered(node))
            note_missing(drawing, figure_id(node, .node), figure_text(node, .silent));
        else if (figure_find(figure_list(node, .groups), .group, drawing->group) != NULL &&
                 (error = fetch(drawing, node, why)) != OK)
            note_missing(drawing, figure_id(node, .node), why);
    }
    return drawing->count > 0 ? OK : error;
}

/* False: there is no room. */
static bool read_all(struct drawing *drawing)
{
    int error = OK;
    for (uint32_t i = 0; i < drawing->count; i++) {
        struct trace_part *part = &drawing->parts[i];
        const struct resp_value *pages = &drawing->answers[i].items[1];
        trace_init(&part->trace, drawing->whole.heap);
        if (error != ERROR_NO_MEMORY)
            error = journal_read(&part->trace, span_of(pages->text, pages->size));
        if (error == ERROR_INVALID || pages->size == 0)
            note_missing(drawing, part->node, error != OK ? "it cannot be read" : "it is empty, or begins only now");
        resp_value_free(&drawing->answers[i]);
    }
    return error != ERROR_NO_MEMORY;
}

static const json_t *group_named(const json_t *nodes, const char *name)
{
    FOR_EACH (node, nodes)
        FOR_EACH (group, figure_list(node, .groups))
            if (strcmp(figure_text(group, .name), name) == 0)
                return group;
    return NULL;
}

static void set_title(struct drawing *drawing, const json_t *group)
{
    char title[160], from[32] = "";
    struct tm parts;
    if (gmtime_r(&(time_t){time(NULL) - drawing->seconds}, &parts) != NULL)
        strftime(from, sizeof from, "%F %T", &parts);
    snprintf(title, sizeof title, "group %.40s: %u seconds from %s UTC", figure_text(group, .name), drawing->seconds,
             from);
    trace_set_title(&drawing->whole, title, figure_text(group, .protocol));
}

static int draw(FILE *out, const struct cluster_login *login, const json_t *nodes, const json_t *group,
                uint32_t seconds, char *why)
{
    struct heap *heap = heap_create_system((size_t)RECENT_HEAP_MIB << 20);
    if (heap == NULL)
        return ERROR_NO_MEMORY;
    struct drawing drawing = {login, figure_id(group, .group), seconds,
                              .zero_ns = clock_monotone_ns() - seconds * NS_PER_S};
    trace_init(&drawing.whole, heap);
    set_title(&drawing, group);
    int error = fetch_all(&drawing, nodes, why);
    if (error == OK && (!read_all(&drawing) || !trace_merge(&drawing.whole, drawing.parts, drawing.count) ||
                        diagram_write_html(&drawing.whole, out) != DIAGRAM_OK))
        error = ERROR_NO_MEMORY;
    heap_destroy_system(heap);
    return error;
}

int recent_diagram_write(FILE *out, const struct cluster_login *login, const json_t *nodes, const char *name,
                         uint32_t seconds, char why[CLUSTER_WHY_SIZE])
{
    const json_t *group = group_named(nodes, name);
    if (group == NULL) {
        snprintf(why, CLUSTER_WHY_SIZE, "no node that answers has a group of that name; GROUP.LIST names them");
        return ERROR_NOT_FOUND;
    }
    int error = ERROR_NO_MEMORY;
    for (; error == ERROR_NO_MEMORY && seconds > 0 && !ferror(out); seconds /= 3)
        error = draw(out, login, nodes, group, seconds, why);
    if (error == ERROR_NO_MEMORY)
        snprintf(why, CLUSTER_WHY_SIZE, "there is no memory for a diagram, which takes up to %d MiB: ask another node",
                 RECENT_HEAP_MIB);
    return error;
}
