/* Running lessons and exercises on the site (site_runner.h). web/lessons/runner.js reads the section that this
 * writes. */
#include "lab/cli/lessons/site_runner.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "lab/cli/lessons/html.h"
#include "lab/cli/lessons/site_manual.h"
#include "lab/cli/lessons/site_rules.h"
#include "lab/cli/scenario_folder.h"
#include "lab/own/own.h"
#include "lab/program/program.h"
#include "tools/installed.h"
#include "tools/words.h"

/* To be freed. NULL with errno set. */
static char *read_text(const char *path)
{
    FILE *in = fopen(path, "r");
    if (in == NULL)
        return NULL;
    struct lesson_text text;
    FILE *out = lesson_text_begin(&text);
    char piece[BUFSIZ];
    while (!feof(in) && !ferror(in))
        fwrite(piece, 1, fread(piece, 1, sizeof piece, in), out);
    int error = ferror(in) ? errno : 0;
    fclose(in);
    char *whole = lesson_text_end(&text);
    if (error == 0)
        return whole;
    free(whole);
    errno = error;
    return NULL;
}

bool lesson_runner_read_module(const char *path, char **out)
{
    char installed[INSTALLED_PATH_SIZE];
    *out = NULL;
    if (path == NULL && !installed_find(INSTALLED_DATA, "laboratory.js", installed))
        return true;
    path = path != NULL ? path : installed;
    char *text = read_text(path);
    if (text != NULL && strstr(text, "\nglobalThis.lockstepLaboratory = ") != NULL) {
        *out = text;
        return true;
    }
    fprintf(stderr, "lockstep lessons: cannot take %s as the laboratory for browsers: %s\n", path,
            text == NULL ? strerror(errno) : "it is not the laboratory.js that `make site` builds");
    free(text);
    return false;
}

/* ---- the section of a page ---- */

static void write_file(FILE *out, const char *attributes, const char *name, const char *ending, const char *text)
{
    fprintf(out, "<pre%s", attributes);
    write_text(out, " data-file=\"", name, ending);
    write_text(out, "\">\n", text, "</pre>\n");
}

static void end_section(FILE *out)
{
    fputs(
        "<p class=\"absent\">This page has no Run button, because the site was written without the laboratory for "
        "browsers, or because JavaScript is off. In the source of lockstep, <code>make site</code> writes a site that "
        "has it.</p>\n</section>\n"
        "<link rel=\"stylesheet\" href=\"../runner.css\">\n<script defer src=\"../runner.js\"></script>\n",
        out);
}

void lesson_runner_write(FILE *out, const struct lesson *lesson, bool has_group)
{
    write_text(out, "<section id=\"try\" data-scenario=\"", lesson->name, has_group ? ".lua\" data-seeded" : ".lua\"");
    fputs(">\n<h2>Change it, and run it here</h2>\n", out);
    site_manual_write_links(out, MANUAL_SCENARIOS);
    write_file(out, " hidden", lesson->name, ".lua", lesson->script);
    if (has_group)
        site_rules_write(out, lesson);
    end_section(out);
}

/* ---- exercises ---- */

static int by_title(const void *a, const void *b)
{
    return strcmp(((const struct site_exercise *)a)->title, ((const struct site_exercise *)b)->title);
}

static char *copy_text(const char *from, size_t size)
{
    struct lesson_text text;
    fwrite(from, 1, size, lesson_text_begin(&text));
    return lesson_text_end(&text);
}

/* `file` is a protocol. It is an exercise if its checks lie beside it. */
static bool read_exercise(const char *folder, const char *file, struct site_exercise *out)
{
    char path[SCENARIO_PATH_SIZE + 2 * NAME_MAX];
    size_t stem = strlen(file) - strlen(OWN_LUA_ENDING);
    snprintf(path, sizeof path, "%s/%.*s.lua", folder, (int)stem, file);
    *out = (struct site_exercise){.kind = SITE_EXERCISE, .checks = read_text(path)};
    snprintf(path, sizeof path, "%s/%s", folder, file);
    out->protocol = out->checks != NULL ? read_text(path) : NULL;
    if (out->protocol == NULL) {
        free(out->checks);
        return false;
    }
    const char *line = out->protocol + strspn(out->protocol, "- ");
    size_t size = strcspn(line, "\n");
    out->title = copy_text(line, size > 0 && line[size - 1] == '.' ? size - 1 : size);
    out->name = copy_text(file, stem);
    return true;
}

static char *read_below(const char *folder, const char *file)
{
    char path[SCENARIO_PATH_SIZE + 2 * NAME_MAX];
    snprintf(path, sizeof path, "%s/%s", folder, file);
    return read_text(path);
}

/* Takes its two texts, which are NULL if a file is missing. */
static void add_other(struct site_exercises *out, struct site_exercise other, const char *name, const char *title)
{
    if (other.protocol == NULL || other.checks == NULL) {
        free(other.protocol);
        free(other.checks);
        return;
    }
    other.name = lesson_must(strdup(name));
    other.title = lesson_must(strdup(title));
    out->list[out->count++] = other;
}

void site_exercises_read(struct site_exercises *out)
{
    char scenarios[SCENARIO_PATH_SIZE], folder[SCENARIO_PATH_SIZE + 16];
    out->count = 0;
    if (!scenario_folder(scenarios))
        return;
    snprintf(folder, sizeof folder, "%s/../exercises", scenarios);
    DIR *directory = opendir(folder);
    if (directory == NULL)
        return;
    for (struct dirent *entry; out->count < SITE_EXERCISES_MAX && (entry = readdir(directory)) != NULL;)
        if (words_end_with(entry->d_name, OWN_LUA_ENDING) &&
            read_exercise(folder, entry->d_name, &out->list[out->count]))
            out->count++;
    closedir(directory);
    size_t numbered = out->count;
    add_other(out,
              (struct site_exercise){.kind = SITE_PROJECT,
                                     .protocol = read_below(folder, "raft/raft.lua"),
                                     .checks = read_below(folder, "raft/situations.lua")},
              "raft", "The term project: a key-value store on Raft");
    add_other(out,
              (struct site_exercise){.kind = SITE_OWN,
                                     .protocol = read_below(folder, "template" OWN_LUA_ENDING),
                                     .checks = strdup((const char *)runner_own_checks)},
              "mine", "A protocol of your own");
    qsort(out->list, numbered, sizeof out->list[0], by_title);
}

void site_exercises_free(struct site_exercises *exercises)
{
    for (struct site_exercise *at = exercises->list; at < exercises->list + exercises->count; at++) {
        free(at->name);
        free(at->title);
        free(at->protocol);
        free(at->checks);
    }
}

static void write_exercise(FILE *out, const struct site_exercise *exercise, const char *checks_attributes)
{
    const char *name = exercise->name;
    write_text(out, "<section id=\"try\" data-seeded data-scenario=\"", name, ".lua\"");
    write_text(out, " data-simulated=\"", name, OWN_LUA_ENDING "\">\n");
    site_manual_write_links(out, MANUAL_PROTOCOLS | MANUAL_SCENARIOS);
    write_file(out, "", name, OWN_LUA_ENDING, exercise->protocol);
    write_file(out, checks_attributes, name, ".lua", exercise->checks);
    end_section(out);
    fputs("<h2>On the command line</h2>\n<p>Download the files, and run these commands in their folder.</p>\n", out);
    write_text(out, "<pre>lockstep run ./", name, ".lua\n");
    write_text(out, "lockstep sim ", name, OWN_LUA_ENDING "</pre>\n");
}

/* The module looks for the situations in that folder, as it has none of scenarios (lab/cli/sim_program_runs.c). */
static void write_project(FILE *out, const struct site_exercise *project)
{
    static const char *const stages[] = {"elections", "replication", "crashes", "once", "snapshots"};
    static_assert(sizeof stages / sizeof stages[0] == PROGRAM_STAGES);
    fputs("<p>Read the task, and fill in the places marked TODO, one stage after another. Run sets up the situations "
          "of all stages so far, and then makes 100 runs with random faults. It draws the first run that is wrong, or "
          "else the last.</p>\n<section id=\"try\" data-simulated=\"--bin raft.lua --workload raft --log-stderr\">\n",
          out);
    site_manual_write_links(out, MANUAL_PROJECT);
    write_file(out, "", "raft", ".lua", project->protocol);
    write_file(out, " hidden data-folded data-folder=\"/exercises/raft/\"", "situations", ".lua", project->checks);
    for (size_t i = 0; i < PROGRAM_STAGES; i++)
        fprintf(out, "<p hidden data-stage=\"%zu\">%zu: %s</p>\n", i + 1, i + 1, stages[i]);
    end_section(out);
    fputs("<h2>On the command line</h2>\n<p>Download your file, and run this command in its folder.</p>\n"
          "<pre>lockstep sim --bin raft.lua --workload raft --stage 1 --diagram wrong.svg</pre>\n",
          out);
}

void site_exercise_write_page(FILE *out, const struct site_exercise *exercise)
{
    fputs("<nav class=\"above\"><a href=\"../index.html\">All lessons</a></nav>\n", out);
    write_text(out, "<h1>", exercise->title, "</h1>\n");
    switch (exercise->kind) {
    case SITE_EXERCISE:
        fputs("<p>The comment at the top of the protocol states the task. Fill in the places marked TODO, and run the "
              "checks. The first line with NO says what is still wrong. When the checks agree, try random faults "
              "too.</p>\n",
              out);
        write_exercise(out, exercise, " hidden data-folded");
        break;
    case SITE_PROJECT:
        write_project(out, exercise);
        break;
    case SITE_OWN:
        fputs("<p>The first file is a small protocol that works. Change it into yours, or upload one. The second file "
              "has your checks: a script that sets up situations, and says what must happen in them.</p>\n",
              out);
        write_exercise(out, exercise, "");
        break;
    }
}

void site_exercises_write_list(FILE *out)
{
    struct site_exercises exercises;
    site_exercises_read(&exercises);
    if (exercises.count == 0)
        return;
    fputs("<details id=\"exercises\" open><summary>Exercises: write a protocol yourself</summary><ul>\n", out);
    for (const struct site_exercise *at = exercises.list; at < exercises.list + exercises.count; at++) {
        write_address(out, "<li><a href=\"exercises/", span_string(at->name), ".html\">");
        write_text(out, "", at->title, "</a>\n");
    }
    fputs("</ul></details>\n", out);
    site_exercises_free(&exercises);
}
