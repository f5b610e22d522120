/* A trace as text. */
#include "lab/trace/trace_text.h"

#include "trace/trace_words.h"

static void begin_line(FILE *out, int64_t at_ns, uint32_t place)
{
    int64_t us = at_ns / 1000;
    fprintf(out, "%5lld.%06lld ", (long long)(us / 1000000), (long long)(us % 1000000));
    if (place == WORLD_NOWHERE)
        fputs("-- ", out);
    else
        fprintf(out, "n%u ", place + 1);
}

static void end_line(FILE *out, const struct trace_words *words)
{
    if (words->name[0] != '\0')
        fprintf(out, " %s", words->name);
    if (words->text[0] != '\0')
        fprintf(out, " %s", words->text);
}

static void on_event(void *context, int64_t at_ns, uint32_t place, const struct group_spec *spec,
                     const struct event *event)
{
    struct trace_text *text = context;
    struct trace_words words;
    trace_words_event(spec->protocol, event, &words);
    begin_line(text->out, at_ns, place);
    fputs(event_kind_name(event->kind), text->out);
    end_line(text->out, &words);
    if (event->kind == EVENT_MESSAGE)
        fprintf(text->out, " from n%u.%llu", event->message.from.node,
                (unsigned long long)event->message.incarnation);
    fputc('\n', text->out);
}

static void on_effect(void *context, int64_t at_ns, uint32_t place, const struct group_spec *spec,
                      const struct effect *effect)
{
    struct trace_text *text = context;
    struct trace_words words;
    trace_words_effect(text->heap, spec->protocol, effect, &words);
    begin_line(text->out, at_ns, place);
    fprintf(text->out, "  %s", effect_kind_name(effect->kind));
    if (effect->kind == EFFECT_SEND) {
        fputs(" to", text->out);
        for (uint32_t i = 0; i < effect->send.to_count; i++)
            fprintf(text->out, " n%u", effect->send.to[i]);
    }
    end_line(text->out, &words);
    fputc('\n', text->out);
}

static void write_mark_name(FILE *out, enum world_mark mark)
{
    fputs("** ", out);
    for (const char *at = trace_mark_name(mark); *at != '\0'; at++)
        fputc(*at >= 'a' && *at <= 'z' ? *at - 'a' + 'A' : *at, out);
}

static void on_mark(void *context, int64_t at_ns, uint32_t place, enum world_mark mark, const char *sentence)
{
    struct trace_text *text = context;
    begin_line(text->out, at_ns, place);
    write_mark_name(text->out, mark);
    fprintf(text->out, " %s\n", sentence);
}

struct world_tracer trace_text_tracer(struct trace_text *text)
{
    return (struct world_tracer){.context = text, .event = on_event, .effect = on_effect, .mark = on_mark};
}

/* ---- of a trace that is there already ---- */

static void write_string(const struct trace *trace, FILE *out, uint32_t string)
{
    struct span text = trace_text(trace, string);
    if (text.size > 0)
        fprintf(out, " %.*s", (int)text.size, (const char *)text.data);
}

static void write_deed(const struct trace *trace, FILE *out, const struct trace_deed *deed)
{
    fprintf(out, "  %s%s", effect_kind_name(deed->kind), deed->kind == EFFECT_SEND ? " to" : "");
    for (uint32_t i = 0; deed->kind == EFFECT_SEND && i < deed->target_count; i++)
        fprintf(out, " n%u", trace->targets[deed->target_first + i]);
    write_string(trace, out, deed->name);
    write_string(trace, out, deed->text);
    fputc('\n', out);
}

static void write_item(const struct trace *trace, FILE *out, const struct trace_item *item)
{
    uint32_t place = item->node == 0 ? WORLD_NOWHERE : item->node - 1;
    bool step = item->kind == TRACE_STEP;
    begin_line(out, item->at_ns, place);
    if (step) {
        fputs(event_kind_name(item->event), out);
        write_string(trace, out, item->name);
    } else {
        write_mark_name(out, item->mark);
    }
    write_string(trace, out, item->text);
    if (step && item->event == EVENT_MESSAGE)
        fprintf(out, " from n%u", item->from);
    fputc('\n', out);
    for (uint32_t i = 0; step && i < item->deed_count; i++) {
        begin_line(out, item->at_ns, place);
        write_deed(trace, out, &trace->deeds[item->deed_first + i]);
    }
}

bool trace_write_text(const struct trace *trace, FILE *out)
{
    for (uint32_t i = 0; i < trace->item_count; i++)
        write_item(trace, out, &trace->items[i]);
    return fflush(out) == 0 && !ferror(out);
}
