/* lockstep lessons: lists and searches the lessons, and writes them as a site. */
#include <stdlib.h>
#include <string.h>

#include "lab/cli/cli.h"
#include "lab/cli/lessons/course.h"
#include "lab/cli/lessons/recipes.h"
#include "lab/cli/lessons/site.h"
#include "lab/cli/scenario_folder.h"
#include "admin/table.h"
#include "protocol/registry.h"

enum { TEXT_WIDTH = 100 };

struct arguments {
    const char *site, *folder;
    bool coverage;
};

/* ---- searching ---- */

/* Each argument may have several words. */
static bool matches_all(const struct lesson *lesson, int count, char **arguments)
{
    for (int i = 0; i < count; i++) {
        const char *words = arguments[i];
        for (struct span word; lesson_list_next(&words, &word);) {
            char text[256];
            snprintf(text, sizeof text, "%.*s", (int)word.size, (const char *)word.data);
            if (!lesson_matches(lesson, text))
                return false;
        }
    }
    return true;
}

/* Moves the lessons that match to the front, in their order, and returns those. */
static struct lesson_index search(struct lesson_index *index, int count, char **words)
{
    struct lesson_index found = {.lessons = index->lessons, .bundled = index->bundled};
    for (size_t i = 0; i < index->count; i++) {
        if (!matches_all(&index->lessons[i], count, words))
            continue;
        struct lesson other = index->lessons[found.count];
        index->lessons[found.count++] = index->lessons[i];
        index->lessons[i] = other;
    }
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

/* Frees the commands. */
static void print_commands(const char *heading, char *commands)
{
    if (commands[0] != '\0')
        printf("\n%s:\n", heading);
    for (const char *line = commands; *line != '\0'; line += strcspn(line, "\n") + 1)
        printf("%s%.*s\n", *line != '\n' ? "  " : "", (int)strcspn(line, "\n"), line);
    free(commands);
}

static void print_lesson(const struct lesson_index *index, const struct lesson *lesson)
{
    const char *text = lesson->text;
    size_t column = TEXT_WIDTH;
    for (struct span word; lesson_list_next(&text, &word);) {
        bool fits = column + 1 + word.size <= TEXT_WIDTH;
        printf("%c%.*s", fits ? ' ' : '\n', (int)word.size, (const char *)word.data);
        column = word.size + (fits ? column + 1 : 0);
    }
    putchar('\n');
    print_commands("Run it", recipe_to_run(index, lesson));
    print_commands("Break it", recipe_to_break(index, lesson));
    print_commands("On real nodes", recipe_for_real_nodes(lesson));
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

static int lessons(int argc, char **argv)
{
    struct arguments arguments = {0};
    char bundled[SCENARIO_PATH_SIZE];
    int count = subcommand_read(&cli_lessons, &arguments, argc, argv), status = CLI_OK;
    if (arguments.coverage && (count > 0 || arguments.site != NULL))
        subcommand_refuse(&cli_lessons, "--coverage counts all lessons; it goes without words and without --html");
    if (arguments.folder == NULL && !scenario_folder(bundled))
        subcommand_refuse(&cli_lessons, "the folder of scenarios is neither beside the program nor in "
                                        "../share/lockstep of it; name it with --folder");
    struct lesson_index index = {.bundled = arguments.folder == NULL};
    if (!lesson_index_read(index.bundled ? bundled : arguments.folder, &index))
        return CLI_FAILED;
    struct lesson_index found = search(&index, count, argv + 1);
    if (found.count == 0) {
        fputs("lockstep lessons: no lesson has all of these words; try fewer or shorter ones, or a tag that "
              "`lockstep lessons --coverage` lists\n",
              stderr);
        status = CLI_FAILED;
    } else if (arguments.coverage) {
        status = print_coverage(&index);
    } else if (arguments.site != NULL) {
        status = lesson_site_write(&found, arguments.site);
    } else {
        print_found(&found, count == 1 ? argv[1] : NULL);
    }
    lesson_index_free(&index);
    return status;
}

#define AT(field) OPTION_AT(struct arguments, field)

static const struct option options[] = {
    {"html", 0, OPTION_TEXT, "DIR", AT(site), 1,
     .help = "run the lessons that are found, and write them to DIR as a site with pictures and traces"},
    {"folder", 0, OPTION_TEXT, "DIR", AT(folder), 1,
     .help = "take the scenarios of this folder (default: those that came with the program)"},
    {"coverage", 0, OPTION_ON, NULL, AT(coverage),
     .help = "count the lessons of each item of the course and of each protocol; fail if one has none"},
    {0}};

const struct subcommand cli_lessons = {
    "lessons",
    NULL,
    lessons,
    .argument = "[WORD]...",
    .options = options,
    .about = "Lists the lessons by chapter. With words it lists those that have all of them in their name, title,\n"
             "chapter, tags or text. A single lesson is shown with the commands to run it, to break it and to run it\n"
             "on real nodes. The exit status is 1 if none is found."};
