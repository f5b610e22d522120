/* lockstep new: writes a protocol to begin with, or copies an exercise out. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lab/cli/cli.h"
#include "lab/cli/scenario_folder.h"
#include "lab/own/own.h"
#include "tools/words.h"

enum { PATH_SIZE = SCENARIO_PATH_SIZE + NAME_MAX + 32, LINE_SIZE = 256 };

struct arguments {
    bool lua, python;
};

/* Exercises lie beside the scenarios, in the source and where they are installed. */
static bool bundled(const char *name, const char *ending, char out[PATH_SIZE])
{
    char folder[SCENARIO_PATH_SIZE];
    out[0] = '\0';
    return scenario_folder(folder) &&
           snprintf(out, PATH_SIZE, "%s/../exercises/%s%s", folder, name, ending) < PATH_SIZE && access(out, F_OK) == 0;
}

static int not_installed(void)
{
    fputs("lockstep new: the folder `exercises` is missing from ../share/lockstep of the program; install it again\n",
          stderr);
    return CLI_FAILED;
}

/* Never overwrites a file, and leaves none half written. */
static bool copy(const char *from, const char *to)
{
    FILE *in = fopen(from, "r"), *out = in != NULL ? fopen(to, "wx") : NULL;
    bool done = out != NULL;
    for (int byte; done && (byte = getc(in)) != EOF;)
        done = putc(byte, out) != EOF;
    if (out != NULL)
        done = fclose(out) == 0 && done && !ferror(in);
    if (!done && errno == EEXIST)
        fprintf(stderr,
                "lockstep new: %s exists already, and nothing was written; move it away, or use another folder\n", to);
    else if (!done)
        fprintf(stderr, "lockstep new: cannot %s %s: %s\n", in == NULL ? "read" : "write", in == NULL ? from : to,
                strerror(errno));
    if (!done && out != NULL)
        unlink(to);
    if (in != NULL)
        fclose(in);
    return done;
}

static int new_protocol(const char *name, bool lua)
{
    lua = lua || words_end_with(name, ".lua");
    const char *ending = lua ? ".lua" : ".c";
    char from[PATH_SIZE], file[PATH_MAX], quoted[4 * PATH_MAX];
    if (name[0] == '\0' || name[strlen(name) - 1] == '/' ||
        snprintf(file, sizeof file, "%s%s%s", name[0] == '-' ? "./" : "", name,
                 words_end_with(name, ending) ? "" : ending) >= (int)sizeof file)
        subcommand_refuse(&cli_new, "'%.100s' is no name for a file", name);
    if (!bundled("template", lua ? OWN_LUA_ENDING : ".c", from))
        return not_installed();
    if (!copy(from, file))
        return CLI_FAILED;
    words_for_shell(file, quoted, sizeof quoted);
    printf("wrote %s; try\n"
           "  lockstep sim %s --seeds 1..20\n"
           "  lockstep sim %s --seeds 1..20 --break value-not-stored\n"
           "  lockstep explore %s\n",
           file, quoted, quoted, quoted);
    return CLI_OK;
}

/* ---- programs ---- */

/* Copies the files of a list that ends with NULL, all or none, and says so. */
static int copy_bundled(const char *const *names, const char *advice)
{
    char from[PATH_SIZE];
    size_t count = 0;
    for (; names[count] != NULL; count++)
        if (bundled(names[count], "", from) ? !copy(from, strrchr(names[count], '/') + 1) : not_installed() != CLI_OK)
            break;
    for (size_t at = 0; at < count; at++)
        if (names[count] != NULL)
            unlink(strrchr(names[at], '/') + 1);
        else
            printf("%s%s", at == 0 ? "wrote " : at + 1 == count ? " and " : ", ", strrchr(names[at], '/') + 1);
    if (names[count] != NULL)
        return CLI_FAILED;
    printf("; try\n  %s\n", advice);
    return CLI_OK;
}

static int new_program(const char *language)
{
#define TRY(before, bin, after)                                                                                        \
    before "lockstep sim --bin " bin " --workload g-set --nemesis partition,kill,loss --nemesis-interval 1" after
    static const struct {
        const char *language, *files[3], *advice;
    } kits[] = {
        {"python", {"kits/python/node.py", "kits/python/lockstep_kit.py"}, TRY("", "node.py", "")},
        {"javascript", {"kits/javascript/node.mjs", "kits/javascript/lockstep_kit.mjs"}, TRY("", "node.mjs", "")},
        {"go",
         {"kits/go/node.go", "kits/go/lockstep_kit.go"},
         TRY("go build node.go lockstep_kit.go\n  ", "./node", "")},
        {"java",
         {"kits/java/Node.java", "kits/java/LockstepKit.java"},
         TRY("javac Node.java LockstepKit.java\n  ", "java", " -- Node")},
        {"lua", {"kits/lua/node.lua"}, TRY("", "node.lua", "")}};
    for (size_t at = 0; at < sizeof kits / sizeof kits[0]; at++)
        if (strcasecmp(language, kits[at].language) == 0)
            return copy_bundled(kits[at].files, kits[at].advice);
    subcommand_refuse(&cli_new, "there is no kit for '%.100s', but for python, javascript, go, java and lua", language);
}

static int new_project(const struct arguments *arguments)
{
    if (arguments->lua == arguments->python)
        subcommand_refuse(&cli_new, "the term project needs either --python or --lua");
    return arguments->lua
               ? copy_bundled((const char *[]){"raft/raft.md", "raft/raft.lua", NULL},
                              "lockstep sim --bin raft.lua --workload raft --stage 1")
               : copy_bundled((const char *[]){"raft/raft.md", "raft/raft.py", "kits/python/lockstep_kit.py", NULL},
                              "lockstep sim --bin raft.py --workload raft --stage 1");
}

/* ---- exercises ---- */

static int is_scenario(const struct dirent *entry)
{
    return words_end_with(entry->d_name, ".lua") && !words_end_with(entry->d_name, OWN_LUA_ENDING);
}

struct exercise {
    char name[NAME_MAX + 1];
    char line[LINE_SIZE]; /* the first of its skeleton, which begins with its number */
};

static void describe(const char *scenario, struct exercise *out)
{
    char path[PATH_SIZE];
    snprintf(out->name, sizeof out->name, "%.*s", (int)(strlen(scenario) - strlen(".lua")), scenario);
    FILE *in = bundled(out->name, ".c", path) || bundled(out->name, OWN_LUA_ENDING, path) ? fopen(path, "r") : NULL;
    if (in == NULL)
        return;
    if (fgets(out->line, sizeof out->line, in) == NULL)
        out->line[0] = '\0';
    out->line[strcspn(out->line, "\n")] = '\0';
    const char *words = out->line + strspn(out->line, "/*- ");
    memmove(out->line, words, strlen(words) + 1);
    fclose(in);
}

static int by_line(const void *a, const void *b)
{
    return strcmp(((const struct exercise *)a)->line, ((const struct exercise *)b)->line);
}

static int list_exercises(void)
{
    char folder[PATH_SIZE];
    struct dirent **entries;
    int count = bundled("", "", folder) ? scandir(folder, &entries, is_scenario, NULL) : -1;
    if (count < 0)
        return not_installed();
    struct exercise *all = calloc((size_t)count + 1, sizeof *all);
    for (int i = 0; i < count; i++) {
        if (all != NULL)
            describe(entries[i]->d_name, &all[i]);
        free(entries[i]);
    }
    free(entries);
    if (all == NULL)
        return CLI_FAILED;
    qsort(all, (size_t)count, sizeof *all, by_line);
    for (int i = 0; i < count; i++)
        printf("%-20s %s\n", all[i].name, all[i].line);
    printf("%-20s %s\n", "raft", "The term project: a key-value store on Raft, in Python or Lua.");
    free(all);
    return CLI_OK;
}

static int new_exercise(const char *name, bool lua)
{
    char skeleton[PATH_SIZE], scenario[PATH_SIZE];
    if (!bundled("", "", skeleton))
        return not_installed();
    if (strchr(name, '/') != NULL || !bundled(name, ".lua", scenario) || words_end_with(scenario, OWN_LUA_ENDING))
        subcommand_refuse(&cli_new, "there is no exercise '%.100s'; `lockstep new exercise` lists them", name);
    if (!bundled(name, lua ? OWN_LUA_ENDING : ".c", skeleton))
        subcommand_refuse(&cli_new, "the exercise '%.100s' is not there in %s", name, lua ? "Lua" : "C; try --lua");
    const char *code = strrchr(skeleton, '/') + 1, *script = strrchr(scenario, '/') + 1;
    if (!copy(skeleton, code))
        return CLI_FAILED;
    if (!copy(scenario, script)) {
        unlink(code);
        return CLI_FAILED;
    }
    printf("wrote %s, which states the task, and %s; you are done when these pass:\n"
           "  lockstep run %s\n"
           "  lockstep sim %s --seeds 1..100\n",
           code, script, script, code);
    return CLI_OK;
}

static int new_main(int argc, char **argv)
{
    struct arguments arguments = {0};
    int count = subcommand_read(&cli_new, &arguments, argc, argv);
    bool exercise = count > 0 && strcmp(argv[1], "exercise") == 0;
    if (exercise && count == 1)
        return list_exercises();
    if (count == 2 && strcmp(argv[1], "program") == 0)
        return new_program(argv[2]);
    if (count != 2 || (!exercise && strcmp(argv[1], "protocol") != 0))
        subcommand_refuse(&cli_new,
                          "it takes `protocol NAME`, `program LANGUAGE`, `exercise NAME`, or `exercise` for a list");
    if (exercise && strcmp(argv[2], "raft") == 0)
        return new_project(&arguments);
    if (arguments.python)
        subcommand_refuse(&cli_new,
                          "only the exercise raft is there in Python; see also `lockstep new program python`");
    return exercise ? new_exercise(argv[2], arguments.lua) : new_protocol(argv[2], arguments.lua);
}

static const struct option options[] = {
    {"lua", 0, OPTION_ON, NULL, OPTION_AT(struct arguments, lua),
     .help = "use Lua, which needs no compiler, and write NAME.lua, or for an exercise NAME.protocol.lua"},
    {"python", 0, OPTION_ON, NULL, OPTION_AT(struct arguments, python), .help = "use Python, for the exercise raft"},
    {0}};

const struct subcommand cli_new = {
    "new",
    NULL,
    new_main,
    .argument = "protocol|program|exercise [NAME]",
    .options = options,
    .about =
        "Writes files to begin with, and never overwrites one. `sim`, `explore`, `mutants` and scenarios take such a\n"
        "file in place of a protocol's name, and compile a C file with $CC or cc. See lockstep_protocol(3).\n"
        "\n"
        "  protocol NAME   writes NAME.c, a small protocol that works\n"
        "  program NAME    writes a kit and a small node for `sim --bin`: python, javascript, go, java or lua\n"
        "  exercise        lists the exercises\n"
        "  exercise NAME   writes NAME.c, which states a task, and NAME.lua, which fails until that is solved\n"
        "  exercise raft   writes the term project"};
