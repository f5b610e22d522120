/* lockstep lessons: lists and searches the lessons, leads along a guided path, and writes them as a site. */
#include <stdlib.h>
#include <string.h>

#include "lab/cli/cli.h"
#include "lab/cli/lessons/course.h"
#include "lab/cli/lessons/print.h"
#include "lab/cli/lessons/recipes.h"
#include "lab/cli/lessons/site.h"
#include "lab/cli/scenario_folder.h"
#include "admin/table.h"
#include "protocol/registry.h"

struct arguments {
    const char *site, *folder, *module;
    bool coverage;
    uint32_t path, step; /* from 1; 0: not given */
};

/* ---- searching ---- */

/* Keeps the order among lessons of the same rank. */
static void sort_by_rank(struct lesson_index *found, const char *query)
{
    size_t *ranks = lesson_must(calloc(found->count + 1, sizeof *ranks));
    for (size_t i = 0; i < found->count; i++) {
        struct lesson lesson = found->lessons[i];
        size_t rank = lesson_rank(&lesson, query), at = i;
        for (; at > 0 && ranks[at - 1] < rank; at--) {
            found->lessons[at] = found->lessons[at - 1];
            ranks[at] = ranks[at - 1];
        }
        found->lessons[at] = lesson;
        ranks[at] = rank;
    }
    free(ranks);
}

/* Moves the lessons that match to the front, in their order unless they are `ranked`, and returns those. */
static struct lesson_index search(struct lesson_index *index, int count, char **words, bool ranked)
{
    struct lesson_index found = {.lessons = index->lessons, .bundled = index->bundled};
    struct lesson_text text;
    FILE *out = lesson_text_begin(&text);
    for (int i = 0; i < count; i++)
        fprintf(out, "%s ", words[i]);
    char *query = lesson_text_end(&text);
    for (size_t i = 0; i < index->count; i++) {
        if (!lesson_matches(&index->lessons[i], query))
            continue;
        struct lesson other = index->lessons[found.count];
        index->lessons[found.count++] = index->lessons[i];
        index->lessons[i] = other;
    }
    if (ranked)
        sort_by_rank(&found, query);
    free(query);
    return found;
}

/* ---- printing ---- */

static void print_list(const struct lesson_index *index)
{
    int width = 0;
    for (size_t i = 0; i < index->count; i++)
        width = (int)strlen(index->lessons[i].name) > width ? (int)strlen(index->lessons[i].name) : width;
    for (size_t i = 0; i < index->count; i++) {
        const struct lesson *lesson = &index->lessons[i];
        if (i == 0 || strcmp(lesson[-1].chapter, lesson->chapter) != 0)
            printf("%s%s\n", i > 0 ? "\n" : "", lesson->chapter);
        printf("  %-*s  %s", width, lesson->name, lesson->title);
        printf("%s%s%s\n", lesson->tags[0] != '\0' ? " [" : "", lesson->tags, lesson->tags[0] != '\0' ? "]" : "");
    }
}

static void print_lesson(const struct lesson_index *index, const struct lesson *lesson)
{
    putchar('\n');
    lesson_print_wrapped("", lesson->text);
    lesson_print_commands("Run it", recipe_to_run(index, lesson));
    lesson_print_commands("Break it", recipe_to_break(index, lesson));
    lesson_print_commands("On real nodes", recipe_for_real_nodes(lesson));
}

/* The only one that was found, or the one that is named, is told in full. */
static void print_found(const struct lesson_index *found, const char *name)
{
    struct lesson_index one = *found;
    print_list(found);
    for (size_t i = 0; i < found->count && found->count > 1; i++)
        if (name != NULL && strcmp(found->lessons[i].name, name) == 0) {
            one = (struct lesson_index){.lessons = &found->lessons[i], .count = 1, .bundled = found->bundled};
            printf("\n%s:", name);
        }
    if (one.count == 1)
        print_lesson(&one, one.lessons);
}

static void print_paths(const struct lesson_paths *paths, bool bundled)
{
    if (paths->count > 0)
        puts("\nThe guided course asks you to predict each outcome before you see it:");
    for (size_t i = 0; i < paths->count; i++)
        printf("  lockstep lessons %s--path %zu    # %s\n", bundled ? "" : "--folder DIR ", i + 1,
               paths->paths[i].title);
}

/* ---- coverage ---- */

/* Adds the row of an item or a protocol; false after a message if it has no lesson. */
static bool cover(struct table *table, const struct lesson_index *index, const char *name, const char *title)
{
    size_t count = 0;
    for (const struct lesson *at = index->lessons; at < index->lessons + index->count; at++)
        count += lesson_list_has(title != NULL ? at->tags : at->protocols, span_string(name));
    table_row(table, "%s\t%zu\t%s", name, count, title != NULL ? title : "a protocol");
    if (count == 0)
        fprintf(stderr, "lockstep lessons: %s has no lesson\n", name);
    return count > 0;
}

static int print_coverage(const struct lesson_index *index)
{
    struct table table = {.alignment = "lrl"};
    bool whole = true;
    table_row(&table, "NAME\tLESSONS\tWHAT IT IS");
    for (const struct course_entry *item = course_items; item->name != NULL; item++)
        whole = cover(&table, index, item->name, item->title) && whole;
    for (const struct protocol *const *at = protocol_registry(); *at != NULL; at++)
        whole = cover(&table, index, (*at)->name, NULL) && whole;
    table_write(&table, false, stdout);
    table_clear(&table);
    return whole ? CLI_OK : CLI_FAILED;
}

/* ---- the command ---- */

static int follow_path(const struct lesson_index *index, const struct lesson_paths *paths, struct arguments arguments)
{
    if (arguments.path > paths->count) {
        fprintf(stderr, "lockstep lessons: there is no path %u; the lessons have %zu\n", arguments.path, paths->count);
        return CLI_FAILED;
    }
    const struct lesson_path *path = &paths->paths[arguments.path - 1];
    if (arguments.step > path->step_count) {
        fprintf(stderr, "lockstep lessons: there is no step %u; the path has %zu\n", arguments.step, path->step_count);
        return CLI_FAILED;
    }
    return lesson_path_ask(index, path, arguments.step > 0 ? arguments.step - 1 : 0);
}

/* `name` is the only word of the search, or NULL. */
static int answer(const struct lesson_index *found, const struct lesson_paths *paths, struct arguments arguments,
                  const char *name)
{
    if (found->count == 0) {
        fputs("lockstep lessons: no lesson has all of these words; try fewer or shorter ones, or a tag that "
              "`lockstep lessons --coverage` lists\n",
              stderr);
        return CLI_FAILED;
    }
    if (arguments.coverage)
        return print_coverage(found);
    if (arguments.site != NULL)
        return lesson_site_write(found, paths, arguments.module, arguments.site);
    if (arguments.path > 0)
        return follow_path(found, paths, arguments);
    print_found(found, name);
    print_paths(paths, found->bundled);
    return CLI_OK;
}

static int lessons(int argc, char **argv)
{
    struct arguments arguments = {0};
    char bundled[SCENARIO_PATH_SIZE];
    int count = subcommand_read(&cli_lessons, &arguments, argc, argv), status = CLI_FAILED;
    if (arguments.coverage && (count > 0 || arguments.site != NULL))
        subcommand_refuse(&cli_lessons, "--coverage counts all lessons; it goes without words and without --html");
    if (arguments.path > 0 && (count > 0 || arguments.site != NULL || arguments.coverage))
        subcommand_refuse(&cli_lessons, "--path asks on the terminal; it goes without words, --html and --coverage");
    if (arguments.step > 0 && arguments.path == 0)
        subcommand_refuse(&cli_lessons, "--step needs --path");
    if (arguments.folder == NULL && !scenario_folder(bundled))
        subcommand_refuse(&cli_lessons, "the folder of scenarios is neither beside the program nor in "
                                        "../share/lockstep of it; name it with --folder");
    struct lesson_index index = {.bundled = arguments.folder == NULL};
    const char *folder = index.bundled ? bundled : arguments.folder;
    if (!lesson_index_read(folder, &index))
        return CLI_FAILED;
    struct lesson_index found = search(&index, count, argv + 1, arguments.site == NULL);
    struct lesson_paths paths = {0}; /* a search has none, since it would lack some of their lessons */
    if (count > 0 || lesson_paths_read(folder, &found, &paths))
        status = answer(&found, &paths, arguments, count == 1 ? argv[1] : NULL);
    lesson_paths_free(&paths);
    lesson_index_free(&index);
    return status;
}

#define AT(field) OPTION_AT(struct arguments, field)

static const struct option options[] = {
    {"html", 0, OPTION_TEXT, "DIR", AT(site), 1,
     .help = "run the lessons that are found, and write them to DIR as a site with pictures and traces"},
    {"path", 0, OPTION_NUMBER, "N", AT(path), 1, 1000,
     .help = "follow that path of the guided course, which asks you to predict the outcome of each of its lessons"},
    {"step", 0, OPTION_NUMBER, "N", AT(step), 1, PATH_STEPS_MAX, .help = "begin the path at that step"},
    {"folder", 0, OPTION_TEXT, "DIR", AT(folder), 1,
     .help = "take the scenarios of this folder (default: those that came with the program)"},
    {"module", 0, OPTION_TEXT, "FILE", AT(module), 1,
     .help = "with --html: the laboratory.js that gives the pages a Run button (default: the installed one, if any)"},
    {"coverage", 0, OPTION_ON, NULL, AT(coverage),
     .help = "count the lessons of each item of the course and of each protocol; fail if one has none"},
    {0}};

const struct subcommand cli_lessons = {
    "lessons",
    NULL,
    lessons,
    .argument = "[WORD]...",
    .options = options,
    .about = "Lists the lessons by chapter, and the paths of the guided course. With words it lists the lessons that\n"
             "have all of them in their name, title, chapter, tags, keywords or text. A single lesson is shown with\n"
             "its commands. The exit status is 1 if none is found."};
