/* Subcommands and their options, declared once: reading, --help, completion, the manual page and the configuration file
 * all come from the same table.
 *
 *     static const struct option options[] = {
 *         {"port", 'p', OPTION_NUMBER, "PORT", OPTION_AT(struct wish, port), 1, 65535, .help = "a node's port"},
 *         {0}};
 *     const struct subcommand cli_status = {"status", "show a cluster", status, .about = "…", .options = options};
 *
 *     struct wish wish = {.port = 7001};                       what --help shows as default
 *     int count = subcommand_read(&cli_status, &wish, argc, argv);
 *
 * A value may follow its option or stand behind =. Arguments that are no options may stand anywhere; behind -- nothing
 * is an option. */
#ifndef LOCKSTEP_CLI_SUBCOMMAND_H
#define LOCKSTEP_CLI_SUBCOMMAND_H

#include "tools/option.h"

struct protocol;

struct subcommand {
    const char *name, *summary;
    int (*run)(int argc, char **argv); /* argv[0] is the name; returns the exit status */
    const char *argument;              /* what it takes beside options: "PROTOCOL", "FILE..."; NULL: nothing */
    const char *about;
    const struct option *options; /* up to one without name and letter */
    const char *const *usual;     /* the names of those that --help shows first, up to NULL; may be NULL */
    void (*more)(void);           /* prints what --help ends with; may be NULL */
    void (*seen)(void *into, const struct option *option, const char *value); /* is told of each that was read, or
                                                                                 NULL */
};

/* Reads all options into the fields of `into`. Moves the arguments that are none to argv[1] and on, and returns their
 * number. --help is answered and a mistake is reported here: then the process ends. */
int subcommand_read(const struct subcommand *command, void *into, int argc, char **argv);
/* Refuses a command line on which an output is the input, or two outputs are one file. Each path may be NULL. */
void subcommand_spare_files(const struct subcommand *command, const char *input, const char *const *outputs,
                            size_t count);
bool subcommand_asks_for_help(const struct subcommand *command, int argc, char **argv);
/* Answers --help, if it is among the arguments, with the fields of `into` as defaults; then the process ends. */
void subcommand_help(const struct subcommand *command, const void *into, int argc, char **argv);
/* The rest of it for who has more to say: false, and `why` names the option, what was there and what is expected. */
bool subcommand_parse(const struct subcommand *command, void *into, int argc, char **argv, int *count, char *why,
                      size_t why_size);
/* Runs it, and returns the exit status. That says so too if not all of the output could be written. */
int subcommand_run(const struct subcommand *command, int argc, char **argv);
/* Reports what is wrong with the arguments, and ends the process. */
_Noreturn void subcommand_refuse(const struct subcommand *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The option of that name, of `size` bytes, without dashes; NULL: there is none. */
const struct option *subcommand_option(const struct subcommand *command, const char *name, size_t size);
/* Does it take this option of its table? */
bool subcommand_takes(const struct subcommand *command, const struct option *option);

/* Prints what could stand in place of the last word, one a line, and behind a tab what it is; nothing where it would be
 * a file. argv[0] is the command's name. */
void subcommand_complete(const struct subcommand *command, int argc, char **argv);

#endif
