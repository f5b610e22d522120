/* Tables of options, read and told (subcommand.h). */
#include "tools/subcommand.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/panic.h"
#include "tools/cli.h"
#include "protocol/registry.h"

enum { LABEL_SIZE = 160, LINE_WIDTH = 118, COLUMN_MAX = 28 };

static bool is_end(const struct option *option)
{
    return option->name == NULL && option->letter == 0;
}

static bool is_name(const char *name, const char *text, size_t size)
{
    return name != NULL && strlen(name) == size && memcmp(name, text, size) == 0;
}

const struct option *subcommand_option(const struct subcommand *command, const char *name, size_t size)
{
    for (const struct option *option = command->options; !is_end(option); option++)
        if (is_name(option->name, name, size) || is_name(option->also, name, size))
            return option;
    return NULL;
}

/* The option that an argument begins with: --port, --port=7001 or -p. */
static const struct option *option_of(const struct subcommand *command, const char *argument, size_t size)
{
    if (argument[1] == '-')
        return subcommand_option(command, argument + 2, size - 2);
    for (const struct option *option = command->options; size == 2 && !is_end(option); option++)
        if (option->letter == argument[1])
            return option;
    return NULL;
}

bool subcommand_takes(const struct subcommand *command, const struct option *option)
{
    return option->only == NULL || strcmp(option->only, command->name) == 0;
}

static bool stands_alone(const struct option *option)
{
    return option->kind == OPTION_ON || option->kind == OPTION_OFF ||
           (option->kind == OPTION_OWN && option->value == NULL);
}

/* ---- the command line ---- */

static bool refuse(char *why, size_t why_size, const char *format, ...) __attribute__((format(printf, 3, 4)));
static bool refuse(char *why, size_t why_size, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why, why_size, format, arguments);
    va_end(arguments);
    return false;
}

/* One option, with its value in the same word or the next one. Moves `at` to its last word. */
static bool argument_read(const struct subcommand *command, void *into, int argc, char **argv, int *at, char *why,
                          size_t why_size)
{
    char *name = argv[*at], text[OPTION_EXPECTED_SIZE];
    int size = (int)strcspn(name, "=");
    const struct option *option = option_of(command, name, (size_t)size);
    if (option == NULL && strcmp(name, "-h") == 0)
        return refuse(why, why_size, "-h asks for help, and nothing may follow it%s",
                      option_of(command, "--address", strlen("--address")) != NULL
                          ? "; name a host with --address HOST:PORT"
                          : "");
    if (option == NULL)
        return refuse(why, why_size, "there is no option '%.*s'", size, name);
    if (!subcommand_takes(command, option))
        return refuse(why, why_size, "%.*s is an option of `lockstep %s`; `lockstep %s` does not take it", size, name,
                      option->only, command->name);
    const char *value = name[size] == '=' ? name + size + 1 : NULL, *next = *at + 1 < argc ? argv[*at + 1] : NULL;
    if (stands_alone(option) && value != NULL)
        return refuse(why, why_size, "%.*s takes no value, not '%s'", size, name, value);
    bool yes = option->kind == OPTION_YES_NO && (next == NULL || (strcmp(next, "yes") != 0 && strcmp(next, "no") != 0));
    if (value == NULL && !stands_alone(option) && !yes) {
        value = next;
        ++*at;
    } else if (value == NULL) {
        value = "yes";
    }
    bool may_be_empty = (option->kind == OPTION_TEXT || option->kind == OPTION_LIST) && option->min == 0;
    if (value == NULL || (*value == '\0' && !may_be_empty))
        return refuse(why, why_size, "a value is missing after '%.*s': it takes %s", size, name,
                      option_expected(option, text));
    char sentence[OPTION_EXPECTED_SIZE + 300];
    if (!option_set(into, option, value, sentence, sizeof sentence))
        return refuse(why, why_size, "%.*s %s", size, name, sentence);
    if (command->seen != NULL)
        command->seen(into, option, value);
    return true;
}

bool subcommand_parse(const struct subcommand *command, void *into, int argc, char **argv, int *count, char *why,
                      size_t why_size)
{
    bool ended = false;
    *count = 0;
    for (int at = 1; at < argc; at++) {
        if (!ended && strcmp(argv[at], "--") == 0)
            ended = true;
        else if (!ended && argv[at][0] == '-' && argv[at][1] != '\0') {
            if (!argument_read(command, into, argc, argv, &at, why, why_size))
                return false;
        } else if (command->argument != NULL)
            argv[1 + (*count)++] = argv[at];
        else
            return refuse(why, why_size, "'%s' is no option: they begin with --", argv[at]);
    }
    return true;
}

void subcommand_refuse(const struct subcommand *command, const char *format, ...)
{
    va_list arguments;
    fprintf(stderr, "lockstep %s: ", command->name);
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fprintf(stderr, "; see `lockstep help %s`\n", command->name);
    exit(CLI_USAGE);
}

/* ---- help ---- */

/* "-p, --port PORT"; its length. */
static int label_print(const struct option *option, char out[LABEL_SIZE])
{
    char letter[8] = "";
    if (option->letter != 0)
        snprintf(letter, sizeof letter, "-%c%s", option->letter, option->name != NULL ? ", " : "");
    return snprintf(out, LABEL_SIZE, "%s%s%s%s%s", letter, option->name != NULL ? "--" : "",
                    option->name != NULL ? option->name : "", option->value != NULL ? " " : "",
                    option->value != NULL ? option->value : "");
}

/* From column `at` on; in lines that begin at `column`. */
static void text_print(const char *text, int at, int column)
{
    bool begins = true;
    for (printf("%*s", column - at, ""), at = column; *text != '\0'; begins = false) {
        int length = (int)strcspn(text, " ");
        if (!begins && at + 1 + length > LINE_WIDTH) {
            printf("\n%*s", column, "");
            at = column;
            begins = true;
        }
        at += printf("%s%.*s", begins ? "" : " ", length, text);
        text += length + (text[length] == ' ');
    }
    putchar('\n');
}

static void option_help_print(const struct option *option, const void *into, int column)
{
    char label[LABEL_SIZE], value[512], text[2048];
    option_print(into, option, value, sizeof value);
    bool shown = !stands_alone(option) && value[0] != '\0' && strstr(option->help, "(default: ") == NULL;
    snprintf(text, sizeof text, "%s%s%s%s%s%s", option->help, shown ? " (default: " : "", shown ? value : "",
             shown ? ")" : "", option->also != NULL ? "; also --" : "", option->also != NULL ? option->also : "");
    label_print(option, label);
    int at = printf("  %s", label);
    text_print(text, at + 2 > column ? printf("\n") - 1 : at, column);
}

static bool is_usual(const struct subcommand *command, const struct option *option)
{
    for (const char *const *name = command->usual; name != NULL && *name != NULL; name++)
        if (is_name(option->name, *name, strlen(*name)))
            return true;
    return false;
}

static void help_print(const struct subcommand *command, const void *into)
{
    char label[LABEL_SIZE];
    printf("usage: lockstep %s%s%s%s\n\n%s\n", command->name, command->argument != NULL ? " " : "",
           command->argument != NULL ? command->argument : "", is_end(command->options) ? "" : " [OPTION]...",
           command->about);
    int column = 0;
    for (const struct option *option = command->options; !is_end(option); option++) {
        int width = label_print(option, label) + 4;
        column = subcommand_takes(command, option) && width > column && width <= COLUMN_MAX ? width : column;
    }
    if (command->usual != NULL) {
        printf("\nThe usual options:\n");
        for (const char *const *name = command->usual; *name != NULL; name++) {
            const struct option *option = subcommand_option(command, *name, strlen(*name));
            invariant(option != NULL, "a usual option is in the subcommand's table");
            option_help_print(option, into, column);
        }
        printf("\nThe other options:\n");
    } else if (!is_end(command->options)) {
        putchar('\n');
    }
    for (const struct option *option = command->options; !is_end(option); option++)
        if (subcommand_takes(command, option) && !is_usual(command, option))
            option_help_print(option, into, column);
    if (command->more != NULL)
        command->more();
}

/* -h asks for help only as the last word, because `-h HOST`, as redis-cli takes it, must not pass for a success. Where
 * it is an option of its own, it must be the only word. */
bool subcommand_asks_for_help(const struct subcommand *command, int argc, char **argv)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (strcmp(argv[i], "--help") == 0 ||
            (strcmp(argv[i], "-h") == 0 && (argc == 2 || (i == argc - 1 && option_of(command, "-h", 2) == NULL))))
            return true;
    return false;
}

void subcommand_help(const struct subcommand *command, const void *into, int argc, char **argv)
{
    if (!subcommand_asks_for_help(command, argc, argv))
        return;
    help_print(command, into);
    exit(CLI_OK);
}

int subcommand_read(const struct subcommand *command, void *into, int argc, char **argv)
{
    char why[1024];
    int count;
    subcommand_help(command, into, argc, argv);
    if (!subcommand_parse(command, into, argc, argv, &count, why, sizeof why))
        subcommand_refuse(command, "%s", why);
    return count;
}

/* Devices and pipes, such as /dev/null, take any number of writers. */
static bool is_one_file(const char *a, const char *b)
{
    struct stat first, second;
    if (a == NULL || b == NULL)
        return false;
    if (stat(a, &first) != 0 || stat(b, &second) != 0)
        return strcmp(a, b) == 0;
    return S_ISREG(first.st_mode) && first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

void subcommand_spare_files(const struct subcommand *command, const char *input, const char *const *outputs,
                            size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (is_one_file(outputs[i], input))
            subcommand_refuse(command, "writing %s would destroy %s, which is to be read", outputs[i], input);
        for (size_t before = 0; before < i; before++)
            if (is_one_file(outputs[before], outputs[i]))
                subcommand_refuse(command, "two outputs would go to %s", outputs[i]);
    }
}

/* A file that a full disk has cut short must not pass for a result. A reader that has left early, as `head` does, or a
 * terminal that has gone is no failure. */
static int check_output(const char *name, int status)
{
    struct stat output;
    if ((fflush(stdout) == 0 && !ferror(stdout)) || fstat(STDOUT_FILENO, &output) != 0 || S_ISFIFO(output.st_mode) ||
        S_ISSOCK(output.st_mode) || isatty(STDOUT_FILENO))
        return status;
    fprintf(stderr, "lockstep %s: not all of the output could be written; check the disk and its free space\n", name);
    return status == CLI_OK ? CLI_FAILED : status;
}

int subcommand_run(const struct subcommand *command, int argc, char **argv)
{
    return check_output(command->name, command->run(argc, argv));
}

/* ---- completion ---- */

/* `before` stands in front of each. */
static void values_print(const char *value, const char *before, int before_size)
{
    if (strstr(value, "PROTOCOL") != NULL)
        for (const struct protocol *const *at = protocol_registry(); *at != NULL; at++)
            printf("%.*s%s\t%s\n", before_size, before, (*at)->name, (*at)->summary);
    const char *word;
    int length;
    for (uint64_t i = 0; strchr(value, '|') != NULL && (word = option_word(value, i, &length)) != NULL; i++)
        printf("%.*s%.*s\n", before_size, before, length, word);
}

/* Of "save|check FILE". */
static void first_argument_print(const char *arguments)
{
    char first[LABEL_SIZE];
    snprintf(first, sizeof first, "%.*s", (int)strcspn(arguments, " "), arguments);
    values_print(first, "", 0);
}

void subcommand_complete(const struct subcommand *command, int argc, char **argv)
{
    const char *last = argv[argc - 1], *before = argc > 2 ? argv[argc - 2] : "";
    int size = (int)strcspn(last, "=");
    bool joined = last[0] == '-' && last[size] == '='; /* --output=js */
    const char *name = joined ? last : before;
    const struct option *option = name[0] == '-' ? option_of(command, name, strcspn(name, "=")) : NULL;
    if (option != NULL && !stands_alone(option) && (joined || strchr(name, '=') == NULL))
        values_print(option->value, last, joined ? size + 1 : 0);
    else if (last[0] != '-' && command->argument != NULL)
        first_argument_print(command->argument);
    for (option = command->options; last[0] == '-' && !joined && !is_end(option); option++)
        if (subcommand_takes(command, option))
            printf("-%s%s%.1s\t%.*s\n", option->name != NULL ? "-" : "", option->name != NULL ? option->name : "",
                   option->name != NULL ? "" : &option->letter, (int)strcspn(option->help, ";:("), option->help);
}
