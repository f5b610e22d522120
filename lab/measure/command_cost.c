/* Runs a script of commands, and counts (command_cost.h). */
#include "lab/measure/command_cost.h"

#include <stdlib.h>
#include <string.h>

#include "base/panic.h"

enum { WORDS_MAX = 6 };

struct trial {
    const struct command_script *script;
    struct light *light;
    uint32_t open;    /* commands that are under way */
    int64_t asked_ns; /* of those */
    struct command_cost cost;
};

static void hear(void *arg, uint32_t node, const struct event *cause, const struct effect *effect)
{
    struct trial *trial = arg;
    if (effect->kind == EFFECT_SEND && !(trial->script->skips_timers && cause->kind == EVENT_TIMEOUT))
        for (uint32_t i = 0; i < effect->send.to_count; i++)
            trial->cost.messages += effect->send.to[i] != node;
    if (effect->kind == EFFECT_REPLY && effect->reply.kind == REPLY_ANSWER && trial->open > 0) {
        trial->cost.waited_ns += cause->now_ns - trial->asked_ns;
        trial->open--;
    }
}

/* False: a command has not succeeded. */
static bool perform(struct trial *trial, const char *commands)
{
    trial->cost = (struct command_cost){0};
    for (const char *at = commands; *at != '\0';) {
        struct span words[WORDS_MAX];
        uint32_t count = 0, node = (uint32_t)strtoul(at, NULL, 10);
        do {
            words[count] = span_of(at, strcspn(at, " ;,"));
            at += words[count++].size + 1;
        } while (at[-1] == ' ' && count < WORDS_MAX);
        const struct service_command *command = count > 1
                                                    ? service_command_find(trial->script->service->commands, words[1])
                                                    : NULL;
        invariant(command != NULL, "a script's commands exist");
        trial->asked_ns = light_now_ns(trial->light);
        trial->open++;
        light_command(trial->light, node, command->op, command->read, words + 2, count - 2);
        if (at[-1] == ',')
            continue;
        light_run(trial->light, light_now_ns(trial->light) + trial->script->rest_ns);
        if (trial->open > 0)
            return false;
    }
    return true;
}

const char *command_cost_measure(struct light_options options, const struct command_script *script,
                                 struct command_cost *out)
{
    struct trial trial = {.script = script};
    spec_defaults(&options.tuning);
    options.checks = true;
    options.watch = hear;
    options.watch_arg = &trial;
    *out = trial.cost;
    if ((trial.light = light_create(&options)) == NULL)
        return "the system refuses the address space for the members";
    bool done = perform(&trial, script->before) && perform(&trial, script->measured);
    const char *wrong = done ? light_violation(trial.light) : "a command has not succeeded";
    light_destroy(trial.light);
    *out = trial.cost;
    return wrong;
}
