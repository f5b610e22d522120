/* The commands of a scenario (scenario_commands.h). */
#include "lab/cli/scenario_commands.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lab/cli/cli.h"
#include "lab/cli/scenario_process.h"

enum { WORDS_MAX = SCENARIO_PROCESS_WORDS_MAX, LINE_SIZE = 1024 };
enum { INPUT, OUTPUT, PLOT, FILE_COUNT };

struct words {
    char text[LINE_SIZE];
    char *argv[WORDS_MAX + 2]; /* the program, the words, NULL */
    int count;                 /* with the program */
};

static bool split(const char *line, struct words *out)
{
    static char program[] = "lockstep";
    char *rest;
    *out = (struct words){.argv = {program}, .count = 1};
    if ((size_t)snprintf(out->text, sizeof out->text, "%s", line) >= sizeof out->text)
        return false;
    for (char *word = strtok_r(out->text, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest)) {
        if (out->count > WORDS_MAX)
            return false;
        out->argv[out->count++] = word;
    }
    return out->count > 1;
}

/* The subcommand whose options the words have, and where those begin. NULL: it is none for scripts. */
static const struct subcommand *subcommand_of(const struct words *words, int *first)
{
    const char *name = words->argv[1], *second = words->count > 2 ? words->argv[2] : "-";
    const struct subcommand *found = strcmp(name, "measure") == 0 ? &cli_measure
                                     : strcmp(name, "plan") == 0  ? &cli_plan
                                     : strcmp(name, "check") == 0 ? &cli_check
                                                                  : NULL;
    const struct subcommand *variant = found == &cli_plan ? plan_variant(second) : NULL;
    *first = variant != NULL || (found == &cli_measure && second[0] != '-') ? 3 : 2;
    return variant != NULL ? variant : found;
}

/* The first word that is neither "-" nor an option without a file, nor the value of one; NULL: there is none. */
static const char *forbidden_word(const struct subcommand *command, const struct words *words, int first)
{
    for (int i = first; i < words->count; i++) {
        const char *word = words->argv[i];
        if (strcmp(word, "-") == 0)
            continue;
        const struct option *option = strncmp(word, "--", 2) == 0
                                          ? subcommand_option(command, word + 2, strcspn(word + 2, "="))
                                          : NULL;
        if (option == NULL)
            return word;
        if (option->value != NULL && (strcmp(option->value, "FILE") == 0 || strcmp(option->value, "DIR") == 0))
            return word;
        i += option->value != NULL && option->kind != OPTION_YES_NO && strchr(word, '=') == NULL;
    }
    return NULL;
}

static bool take_words(struct scenario_commands *commands, const char *line, struct words *words)
{
    int first;
    if (!split(line, words)) {
        snprintf(commands->why, sizeof commands->why, "a command has 1 to %d words and at most %d bytes", WORDS_MAX,
                 LINE_SIZE - 1);
        return false;
    }
    const struct subcommand *command = subcommand_of(words, &first);
    const char *word = command != NULL ? forbidden_word(command, words, first) : NULL;
    if (command == NULL)
        snprintf(commands->why, sizeof commands->why, "a script can run measure, plan and check, but not '%.99s'",
                 words->argv[1]);
    else if (word != NULL)
        snprintf(commands->why, sizeof commands->why,
                 "'%.99s' is no long option of %s, or names a file; a script gives its input as the second argument, "
                 "and names it -",
                 word, words->argv[1]);
    return command != NULL && word == NULL;
}

/* All that the file holds, with a zero behind it; NULL with errno set. */
static char *contents(FILE *file)
{
    long size = fseek(file, 0, SEEK_END) == 0 ? ftell(file) : -1;
    char *text = size >= 0 && fseek(file, 0, SEEK_SET) == 0 ? calloc((size_t)size + 1, 1) : NULL;
    if (text != NULL && fread(text, 1, (size_t)size, file) == (size_t)size)
        return text;
    free(text);
    return NULL;
}

static int spawn(const struct words *words, FILE *const *files)
{
    return scenario_process_run(words->argv, files[INPUT], files[OUTPUT], NULL);
}

/* With --plot. Returns the exit status as spawn does. */
static int spawn_to_plot(struct scenario_commands *commands, const struct words *words, FILE *const *files)
{
    int status = scenario_process_run(words->argv, files[INPUT], files[OUTPUT], files[PLOT]);
    char *plot = status >= 0 ? contents(files[PLOT]) : NULL;
    if (plot != NULL && plot[0] != '\0')
        commands->plot = plot;
    else
        free(plot);
    return status;
}

/* Fills in the output and the status. False with errno set. */
static bool execute(struct scenario_commands *commands, const struct words *words, FILE *const *files,
                    struct scenario_command *given)
{
    bool plots = commands->plots && commands->plot == NULL && strcmp(words->argv[1], "measure") == 0;
    if (fputs(given->input, files[INPUT]) == EOF || fflush(files[INPUT]) != 0 || fseek(files[INPUT], 0, SEEK_SET) != 0)
        return false;
    given->status = plots ? spawn_to_plot(commands, words, files) : spawn(words, files);
    if (plots && commands->plot == NULL && given->status > 0) { /* one that has nothing to draw refuses --plot */
        int output = fileno(files[OUTPUT]);
        given->status = ftruncate(output, 0) == 0 && lseek(output, 0, SEEK_SET) == 0 ? spawn(words, files) : -1;
    }
    given->output = given->status >= 0 ? contents(files[OUTPUT]) : NULL;
    return given->output != NULL;
}

static void forget(struct scenario_command *given)
{
    free(given->line);
    free(given->input);
    free(given->output);
}

static const struct scenario_command *run_anew(struct scenario_commands *commands, const char *line, const char *input)
{
    struct words words;
    if (commands->count == SCENARIO_COMMANDS_MAX) {
        snprintf(commands->why, sizeof commands->why, "a script may give %d commands", SCENARIO_COMMANDS_MAX);
        return NULL;
    }
    if (!take_words(commands, line, &words))
        return NULL;
    struct scenario_command *given = &commands->given[commands->count];
    *given = (struct scenario_command){.line = strdup(line), .input = strdup(input)};
    FILE *files[FILE_COUNT] = {tmpfile(), tmpfile(), tmpfile()};
    bool done = given->line != NULL && given->input != NULL && files[INPUT] != NULL && files[OUTPUT] != NULL &&
                files[PLOT] != NULL && execute(commands, &words, files, given);
    if (!done) {
        snprintf(commands->why, sizeof commands->why, "cannot run `lockstep %.99s` with its files in /tmp: %s", line,
                 strerror(errno));
        forget(given);
    }
    for (int i = 0; i < FILE_COUNT; i++)
        if (files[i] != NULL)
            fclose(files[i]);
    commands->count += done;
    return done ? given : NULL;
}

static int run_command(void *context, const char *line, const char *input, const char **output)
{
    struct scenario_commands *commands = context;
    const struct scenario_command *found = NULL;
    for (uint32_t i = 0; i < commands->count; i++)
        if (strcmp(commands->given[i].line, line) == 0 && strcmp(commands->given[i].input, input) == 0)
            found = &commands->given[i];
    if (found == NULL)
        found = run_anew(commands, line, input);
    *output = found != NULL ? found->output : commands->why;
    return found != NULL ? found->status : -1;
}

struct scenario_tools scenario_commands_tools(struct scenario_commands *commands)
{
    return (struct scenario_tools){.run = run_command, .context = commands};
}

void scenario_commands_free(struct scenario_commands *commands)
{
    for (uint32_t i = 0; i < commands->count; i++)
        forget(&commands->given[i]);
    free(commands->plot);
}
