/* How a run appears in traces and pictures (program_run.h). Nodes and services have lines, and clients are marks on
 * those. */
#include <stdlib.h>

#include "lab/program/program_run.h"

enum { SHOWN_BYTES = 200 };

static uint32_t line_of(const struct run *run, uint32_t place)
{
    return place_is_node(run, place) ? place + 1 : TRACE_GROUP_NODES + place;
}

/* Of a run that has failed, only the message that did it is still traced. */
static struct trace *trace_of(const struct run *run)
{
    return run->verdict == PROGRAM_OK ? run->options->trace : NULL;
}

void run_mark(struct run *run, uint32_t node, enum world_mark mark, const char *format, ...)
{
    if (trace_of(run) == NULL)
        return;
    FORMAT_TEXT(text, format);
    trace_add_mark(run->options->trace, run->now_ns, node == NOBODY ? 0 : node + 1, mark, text);
    free(text);
}

/* ---- steps ---- */

static void add_step(struct run *run, uint32_t place, const struct parcel *cause)
{
    struct trace *trace = run->options->trace;
    struct trace_item item = {.at_ns = run->now_ns,
                              .node = line_of(run, place),
                              .event = EVENT_TURN,
                              .name = TRACE_NONE,
                              .text = TRACE_NONE,
                              .state = TRACE_NONE};
    if (cause != NULL && cause->from == NOBODY) {
        item.event = EVENT_TIMEOUT;
        item.name = trace_string(trace, span_string(cause->line));
    } else if (cause != NULL && !place_is_client(run, cause->from)) {
        item.event = EVENT_MESSAGE;
        item.name = cause->name;
        item.text = cause->fields;
        item.from = line_of(run, cause->from);
        item.key = cause->serial;
    }
    if (!place_is_node(run, place))
        item.state = trace_string(trace, span_string(service_names[place - run->node_count]));
    (void)trace_add_item(trace, &item);
    run->traced_serial = cause != NULL ? cause->serial : 0;
}

/* A step that no message of a node or service has caused appears with its first deed. */
static void add_deed(struct run *run, uint32_t place, struct trace_deed deed, const uint32_t *target)
{
    struct trace *trace = run->options->trace;
    const struct trace_item *last = trace->last_step != TRACE_NONE ? &trace->items[trace->last_step] : NULL;
    if (last == NULL || last->node != line_of(run, place) || last->at_ns != run->now_ns ||
        (run->handed != NULL && run->handed->serial != run->traced_serial))
        add_step(run, place, run->handed);
    (void)trace_add_deed(trace, &deed, target, target != NULL);
}

void run_note(struct run *run, uint32_t node, const char *format, ...)
{
    struct trace *trace = trace_of(run);
    if (trace == NULL)
        return;
    FORMAT_TEXT(text, format);
    add_deed(run, node, (struct trace_deed){EFFECT_NOTE, trace_string(trace, span_string(text)), TRACE_NONE, .key = 0},
             NULL);
    free(text);
}

void trace_stored(struct run *run, uint32_t node, const char *key, const json_t *value)
{
    struct trace *trace = trace_of(run);
    if (trace != NULL)
        add_deed(run, node,
                 (struct trace_deed){.kind = EFFECT_STORE,
                                     .name = trace_string(trace, span_string(key)),
                                     .text = trace_string(trace, span_string(json_text(value)))},
                 NULL);
}

/* ---- messages ---- */

/* As words name=value, without quotes. */
static void fields_of(const struct run *run, json_t *body, char text[TRACE_TEXT_MAX])
{
    const char *name;
    json_t *value, *fields = run->workload->abridge != NULL ? run->workload->abridge(body) : json_incref(body);
    size_t size = 0;
    text[0] = '\0';
    json_object_foreach (fields, name, value) {
        if (size >= SHOWN_BYTES || strcmp(name, "type") == 0 || strcmp(name, "msg_id") == 0 ||
            strcmp(name, "in_reply_to") == 0)
            continue;
        size_t begin = size + (size > 0);
        size += (size_t)snprintf(text + size, TRACE_TEXT_MAX - size, "%s%.40s=%.100s", size > 0 ? " " : "", name,
                                 json_is_string(value) ? json_string_value(value) : json_text(value));
        size_t kept = begin;
        for (size_t at = begin; at < size; at++)
            if (text[at] != '"')
                text[kept++] = (char)(text[at] == ' ' ? '_' : text[at]);
        text[size = kept] = '\0';
    }
    json_decref(fields);
}

/* Heartbeats would fill a picture. So a message of a workload that has them is called a repetition if it says the same
 * as the last of its type on its link, between the same lives of the nodes, and has the same fate. */
static bool is_repetition(struct run *run, const struct parcel *parcel, const char *type, const char *fields,
                          bool is_lost)
{
    if (run->workload->sent == NULL || run->verdict != PROGRAM_OK)
        return false;
    char link[128];
    const struct node *from = &run->nodes[parcel->from], *to = &run->nodes[parcel->to];
    json_t *label = json_sprintf("%u %u %s", from->starts, is_lost || !to->is_up ? 0 : to->starts, fields);
    snprintf(link, sizeof link, "%u %u %.100s", parcel->from, parcel->to, type);
    bool is_same = json_equal(json_object_get(run->labels, link), label);
    json_object_set_new(run->labels, link, label);
    return is_same;
}

static void mark_client(struct run *run, const struct parcel *parcel, const char *remark)
{
    char fields[TRACE_TEXT_MAX], name[NAME_SIZE];
    json_t *body = json_object_get(parcel->message, "body");
    bool asks = place_is_client(run, parcel->from);
    uint32_t node = asks ? parcel->to : parcel->from, client = asks ? parcel->from : parcel->to;
    if (client == place_of_client(run, 0) && run->options->is_virtual)
        return;
    fields_of(run, body, fields);
    run_mark(run, place_is_node(run, node) ? node : NOBODY, WORLD_MARK_CLIENT, "%s%s: %.60s %s%s", asks ? "" : "to ",
             place_name(run, client, name), json_type_name(body), fields, remark);
}

void trace_sent(struct run *run, struct parcel *parcel, bool is_lost)
{
    struct trace *trace = run->options->trace;
    json_t *body = json_object_get(parcel->message, "body");
    const char *type = json_type_name(body)[0] != '\0' ? json_type_name(body) : "message";
    char fields[TRACE_TEXT_MAX];
    if (place_is_client(run, parcel->to))
        mark_client(run, parcel, is_lost ? " (lost)" : "");
    if (place_is_client(run, parcel->from) || place_is_client(run, parcel->to))
        return;
    fields_of(run, body, fields);
    uint32_t target = line_of(run, parcel->to);
    parcel->name =
        trace_string(trace, span_string(is_repetition(run, parcel, type, fields, is_lost) ? PROGRAM_REPETITION : type));
    parcel->fields = fields[0] != '\0' ? trace_string(trace, span_string(fields)) : TRACE_NONE;
    add_deed(run, parcel->from,
             (struct trace_deed){EFFECT_SEND, .name = parcel->name, .text = parcel->fields, .key = parcel->serial},
             &target);
}

void trace_received(struct run *run, const struct parcel *parcel)
{
    if (run->options->shows_received)
        fprintf(run->logs, "received: %s\n", parcel->line);
    if (trace_of(run) == NULL || place_is_client(run, parcel->to))
        return;
    if (place_is_client(run, parcel->from))
        mark_client(run, parcel, "");
    else
        add_step(run, parcel->to, parcel);
}
