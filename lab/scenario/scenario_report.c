/* Lines for people: what was expected, and what was seen. */
#include <string.h>

#include <lauxlib.h>

#include "base/time.h"
#include "lab/scenario/scenario_stage.h"
#include "lab/search/mutants.h"
#include "trace/trace.h"

enum { EXPECTED_COLUMN = 52 };

static const char *script_name(const struct stage *stage)
{
    const char *slash = strrchr(stage->options->path, '/');
    return slash != NULL ? slash + 1 : stage->options->path;
}

void stage_print_title(struct stage *stage)
{
    FILE *out = stage->options->out;
    if (out == NULL || stage->titled)
        return;
    stage->titled = true;
    fprintf(out, "%s%s%s\n", script_name(stage), stage->report->title[0] != '\0' ? ": " : "", stage->report->title);
}

static void print_line(struct stage *stage, const char *mark, const char *expected, const char *saw)
{
    FILE *out = stage->options->out;
    if (out == NULL)
        return;
    int64_t now_ns = stage->world != NULL ? world_now_ns(stage->world) : stage->ended_ns;
    fprintf(out, "  %3lld.%06llds  %-3s %-*s  %s\n", (long long)(now_ns / NS_PER_S),
            (long long)(now_ns % NS_PER_S / NS_PER_US), mark, (int)EXPECTED_COLUMN, expected, saw);
}

/* ---- what the script adds to the trace of its run ---- */

static void tell(const struct stage *stage, uint32_t place, enum world_mark mark, const char *text)
{
    const struct world_tracer *tracer = &stage->options->tracer;
    bool running = stage->world != NULL; /* else the run is counted already */
    if (tracer->mark != NULL && stage->runs == stage->options->traced_run + !running)
        tracer->mark(tracer->context, running ? world_now_ns(stage->world) : stage->ended_ns, place, mark, text);
}

void stage_narrate(const struct stage *stage, const char *beginning, const char *line)
{
    char text[TRACE_TEXT_MAX];
    snprintf(text, sizeof text, "%s%s", beginning, line);
    tell(stage, WORLD_NOWHERE, WORLD_MARK_NOTE, text);
}

void stage_tell_breaks(const struct stage *stage)
{
    const struct world_options *options = &stage->world_options;
    struct mutant mutant;
    for (uint32_t place = 0; mutant_at(options->protocol, place, &mutant); place++) {
        if (mutant_is_applied(&mutant, options) && !options->calm) /* else the heading says it */
            stage_narrate(stage, TRACE_PRINTED "broken on purpose: ", mutant.rule);
    }
}

void stage_tell_ask(const struct stage *stage, const struct stage_ask *ask)
{
    char text[STAGE_SENTENCE_SIZE + 32];
    if (stage->planned) /* the world tells of all clients then */
        return;
    if (ask->lost)
        snprintf(text, sizeof text, "client %u gives up", ask->client);
    else
        snprintf(text, sizeof text, "client %u %s %s", ask->client, ask->answered ? "hears" : "asks",
                 ask->answered ? ask->answer : ask->text);
    tell(stage, ask->node - 1, WORLD_MARK_CLIENT, text);
}

void stage_tell_open(const struct stage *stage, const struct stage_ask *ask)
{
    char text[32];
    snprintf(text, sizeof text, "client %u still waits", ask->client);
    tell(stage, ask->node - 1, WORLD_MARK_CLIENT, text);
}

void stage_tell_strike(const struct stage *stage, const struct plan_item *fate, const char *type, bool again)
{
    char text[128];
    snprintf(text, sizeof text, "%s %s to %u%s", plan_kind_name(fate->kind), type, fate->other, again ? " again" : "");
    tell(stage, fate->node - 1, WORLD_MARK_LOST, text);
}

/* ---- expectations ---- */

struct stage_line stage_line_of(lua_State *thread)
{
    enum { LEVELS_MAX = 200 }; /* finding a level takes as long as it is deep */
    struct stage_line line = {0};
    lua_Debug call;
    for (int level = 0; level < LEVELS_MAX && lua_getstack(thread, level, &call) != 0; level++)
        if (lua_getinfo(thread, "l", &call) != 0 && call.currentline > 0)
            line = (struct stage_line){line.number > 0 ? line.number : call.currentline, call.currentline};
    return line;
}

void stage_print_cut_short(struct stage *stage)
{
    const struct stage_story *script = &stage->stories[0];
    char line[80];
    if (!stage_story_waits(script))
        return;
    snprintf(line, sizeof line, "the script ends here, while it waits in line %d",
             stage_line_of(script->thread).number);
    print_line(stage, "", line, "whatever follows is not checked");
}

void stage_miss(struct stage *stage, struct stage_line line, const char *expected, const char *saw)
{
    char missed[512], call[48] = "", sentence[sizeof stage->report->sentence];
    stage->report->expectations++;
    print_line(stage, "NO", expected, saw);
    snprintf(missed, sizeof missed, "expected: %.230s; saw: %.230s", expected, saw);
    stage_narrate(stage, TRACE_MISSED, missed);
    if (line.call != line.number)
        snprintf(call, sizeof call, "called from line %d: ", line.call);
    snprintf(sentence, sizeof sentence, "%.60s:%d: %s%s", script_name(stage), line.number, call, missed);
    stage_disagree(stage, sentence);
}

static struct stage_line running_line(const struct stage *stage)
{
    for (uint32_t i = stage->story_count; i-- > 0;)
        if (stage->stories[i].wait == STORY_RUNS)
            return stage_line_of(stage->stories[i].thread);
    return stage->group_line;
}

void stage_judge_shown(struct stage *stage, bool so, const char *expected, const char *saw)
{
    if (!so) {
        stage_miss(stage, running_line(stage), expected, saw);
        return;
    }
    stage->report->expectations++;
    print_line(stage, "ok", expected, saw);
}

void stage_judge(struct stage *stage, bool so, const char *expected, const char *saw)
{
    bool begun = stage->world == NULL || world_now_ns(stage->world) > 0; /* that members start is no news */
    if (so && begun)
        stage_narrate(stage, TRACE_SEEN, expected);
    stage_judge_shown(stage, so, expected, saw);
}

void stage_say(void *context, const char *text, size_t size)
{
    struct stage *stage = context;
    char line[400];
    snprintf(line, sizeof line, "%.*s", (int)(size < sizeof line ? size : sizeof line - 1), text);
    stage_print_title(stage);
    print_line(stage, "", line, "");
    if (stage->options->tools.lines != NULL)
        fprintf(stage->options->tools.lines, "%s\n", line);
    stage_narrate(stage, TRACE_PRINTED, line);
}
