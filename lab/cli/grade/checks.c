/* Reads the lecturer's list of checks (grade.h).
 *
 * Only the files that the list names reach a sandbox. Its folder may also hold the submissions, the marks and the
 * lecturer's own solution. */
#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/utf8.h"
#include "lab/cli/cli.h"
#include "lab/cli/grade/grade.h"
#include "lab/cli/scenario_folder.h"
#include "lab/own/own.h"
#include "tools/words.h"

enum { RAFT_STAGES = 5 };

struct reader {
    struct grade_checks *checks;
    const char *path, *folder; /* the folder ends with a slash, or is empty; NULL: there are only our own files */
    unsigned line;
};

[[noreturn, gnu::format(printf, 2, 3)]] static void refuse(const struct reader *reader, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    fprintf(stderr, reader->line > 0 ? "lockstep grade: %s:%u: " : "lockstep grade: %s: ", reader->path, reader->line);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fputc('\n', stderr);
    exit(CLI_USAGE);
}

static bool is_among(const grade_words *words, const char *word)
{
    for (uint32_t i = 0; i < words->count; i++)
        if (strcmp(words->at[i], word) == 0)
            return true;
    return false;
}

/* ---- the lecturer's files ---- */

static bool is_file(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && S_ISREG(status.st_mode);
}

/* The file of that name beside the list, or else among the exercises and kits. NULL: there is none. */
static const char *find(const struct reader *reader, const char *name)
{
    static const char *const ours[] = {".", "kits/python", "kits/javascript"};
    char scenarios[SCENARIO_PATH_SIZE];
    const char *path = reader->folder != nullptr ? grade_text("%s%s", name[0] == '/' ? "" : reader->folder, name) : "";
    for (size_t i = 0; i < sizeof ours / sizeof ours[0] && !is_file(path) && scenario_folder(scenarios); i++)
        path = grade_text("%s/../exercises/%s/%s", scenarios, ours[i], name);
    return is_file(path) ? path : nullptr;
}

static void give(struct reader *reader, const char *name)
{
    const char *source = find(reader, name);
    while (strncmp(name, "./", 2) == 0)
        name += 2;
    if (name[0] == '/' || strstr(name, "../") != nullptr)
        refuse(reader, "%s must lie in the folder of this list or below it, and be named from there", name);
    if (is_among(&reader->checks->names, name))
        refuse(reader, "%s is what students submit, so it cannot be given too", name);
    if (source == nullptr)
        refuse(reader, "there is no file %s beside this list", name);
    if (access(source, R_OK) != 0)
        refuse(reader, "cannot read %s: %s", source, strerror(errno));
    *grade_push(&reader->checks->given) = (struct grade_file){source, name};
}

/* ---- lines ---- */

/* Blanks separate words, except within quotes. A word that begins with # begins a comment. */
static grade_words split(const struct reader *reader, char *line)
{
    static const char blanks[] = " \t\r\n";
    grade_words words = {};
    while (*(line += strspn(line, blanks)) != '\0' && *line != '#') {
        char *word = grade_text("%s", line), *end = word, quote = 0;
        for (; *line != '\0' && (quote != 0 || strchr(blanks, *line) == nullptr); line++) {
            if (quote != 0 ? *line == quote : *line == '"' || *line == '\'')
                quote = quote != 0 ? 0 : *line;
            else
                *end++ = *line;
        }
        if (quote != 0)
            refuse(reader, "a quote is not closed");
        *end = '\0';
        *grade_push(&words) = word;
    }
    return words;
}

/* What a file of that name needs beside it, or NULL: a program its kit, and a solution its exercise's scenario, which
 * must not be the student's copy. */
static const char *companion_of(const char *name)
{
    const char *ending = words_end_with(name, ".c") ? ".c" : OWN_LUA_ENDING;
    return words_end_with(name, ending)   ? grade_text("%.*s.lua", (int)(strlen(name) - strlen(ending)), name)
           : words_end_with(name, ".py")  ? "lockstep_kit.py"
           : words_end_with(name, ".mjs") ? "lockstep_kit.mjs"
                                          : nullptr;
}

static void take_names(struct reader *reader, const grade_words *words)
{
    for (uint32_t i = 1; i < words->count; i++) {
        if (words->at[i][0] == '\0' || strchr(words->at[i], '/') != nullptr)
            refuse(reader, "`file` takes names without a folder, and '%s' is none", words->at[i]);
        *grade_push(&reader->checks->names) = words->at[i];
    }
    for (uint32_t i = 1; i < words->count; i++) {
        const char *companion = companion_of(words->at[i]);
        if (companion != nullptr && find(reader, companion) != nullptr && !is_among(&reader->checks->names, companion))
            give(reader, companion);
    }
}

/* A word without a dot, such as a workload's name, never means a file. */
static void take_word(struct reader *reader, struct grade_check *check, const char *word)
{
    const char *equals = strncmp(word, "--", 2) == 0 ? strchr(word, '=') : nullptr;
    if (equals != nullptr) {
        *grade_push(&check->words) = grade_text("%.*s", (int)(equals - word), word);
        word = equals + 1;
    }
    const char *name = strncmp(word, "./", 2) == 0 ? word + 2 : word;
    bool dotted = strchr(word, '.') != nullptr;
    bool submitted = strcmp(name, "FILE") == 0 || (dotted && is_among(&reader->checks->names, name));
    if (!submitted && dotted && (words_end_with(word, ".lua") || find(reader, word) != nullptr))
        give(reader, word);
    *grade_push(&check->words) = submitted ? nullptr : word;
}

static void take_check(struct reader *reader, const grade_words *words)
{
    struct grade_checks *checks = reader->checks;
    if (checks->names.count == 0)
        refuse(reader, "a line such as `file paxos.c` must come before the checks");
    if (words->count < 5)
        refuse(reader, "a check has a name, points and a command: check random 2 sim FILE --seeds 1..100");
    char *end;
    struct grade_check check = {.name = words->at[1], .points = strtod(words->at[2], &end)};
    if (end == words->at[2] || *end != '\0' || !isfinite(check.points) || check.points < 0)
        refuse(reader, "the points of a check are a number such as 2 or 0.5, and not '%s'", words->at[2]);
    for (uint32_t i = 0; i < checks->list.count; i++)
        if (strcmp(checks->list.at[i].name, check.name) == 0)
            refuse(reader, "there is a check '%s' already", check.name);
    uint32_t first = strcmp(words->at[3], "lockstep") == 0 ? 4 : 3;
    const char *command = words->at[first];
    if (strcmp(command, "run") != 0 && strcmp(command, "sim") != 0 && strcmp(command, "explore") != 0)
        refuse(reader, "the command of a check is run, sim or explore, and not '%s'", command);
    bool names_file = false;
    for (uint32_t i = first; i < words->count; i++) {
        take_word(reader, &check, words->at[i]);
        names_file |= check.words.at[check.words.count - 1] == nullptr;
    }
    if (!names_file && strcmp(command, "run") != 0)
        refuse(reader, "this check would not look at the submission; write FILE where its name belongs");
    *grade_push(&checks->list) = check;
}

static void take_line(struct reader *reader, char *line)
{
    grade_words words = split(reader, line);
    if (words.count == 0)
        return;
    bool names = strcmp(words.at[0], "file") == 0, gives = strcmp(words.at[0], "given") == 0;
    if (strcmp(words.at[0], "check") == 0)
        take_check(reader, &words);
    else if (!names && !gives)
        refuse(reader, "a line begins with file, given or check, and not '%.40s'",
               grade_escaped(span_string(words.at[0])));
    else if (names == (reader->checks->names.count > 0))
        refuse(reader, "one line `file` comes first, with all the names that a submission may have");
    else if (names)
        take_names(reader, &words);
    for (uint32_t i = 1; i < words.count && gives; i++)
        give(reader, words.at[i]);
}

void grade_checks_read(struct grade_checks *checks, const char *path)
{
    const char *slash = strrchr(path, '/');
    struct reader reader = {checks, path, grade_text("%.*s", slash != nullptr ? (int)(slash + 1 - path) : 0, path), 0};
    FILE *in = fopen(path, "re");
    char *line = nullptr;
    ssize_t size;
    for (size_t room = 0; in != nullptr && (size = getline(&line, &room, in)) > 0;) {
        reader.line++;
        if (strlen(line) != (size_t)size)
            refuse(&reader, "it has zero bytes, as UTF-16 does; save it as UTF-8");
        take_line(&reader, line + utf8_mark_size(span_string(line)));
    }
    reader.line = 0;
    if (in == nullptr || ferror(in))
        refuse(&reader, "cannot read it: %s; `lockstep help grade` shows a list of checks", strerror(errno));
    free(line);
    fclose(in);
    if (checks->list.count == 0)
        refuse(&reader, "it has no check; `lockstep help grade` shows a list of checks");
}

void grade_checks_of_exercise(struct grade_checks *checks, const char *name)
{
    struct reader reader = {.checks = checks, .path = "--exercise"};
    if (strcmp(name, "raft") == 0) {
        take_line(&reader, grade_text("file raft.py raft.lua"));
        for (int stage = 1; stage <= RAFT_STAGES; stage++)
            take_line(&reader, grade_text("check stage-%d 1 sim --bin FILE --workload raft --stage %d", stage, stage));
        return;
    }
    if (strpbrk(name, "/.'\" \t") != nullptr || find(&reader, grade_text("%s.lua", name)) == nullptr)
        refuse(&reader, "there is no exercise '%.100s'; `lockstep new exercise` lists them", name);
    take_line(&reader, grade_text("file %s.c %s" OWN_LUA_ENDING, name, name));
    take_line(&reader, grade_text("check scenario 1 run %s.lua", name));
    take_line(&reader, grade_text("check random 1 sim FILE"));
}
