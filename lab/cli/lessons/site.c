/* Writing the site of the lessons (site.h). Whatever comes from a script or a file's name goes through write_text or
 * write_address. */
#include "lab/cli/lessons/site.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lab/cli/cli.h"
#include "lab/cli/lessons/course.h"
#include "lab/cli/lessons/html.h"
#include "lab/cli/lessons/recipes.h"
#include "lab/cli/lessons/site_manual.h"
#include "lab/cli/lessons/site_runner.h"
#include "lab/cli/scenario_draw.h"

enum { PATH_SIZE = PATH_MAX + NAME_MAX + 32 };

/* ---- files ---- */

static bool cannot_write(const char *path)
{
    fprintf(stderr, "lockstep lessons: cannot write %s: %s\n", path, strerror(errno));
    return false;
}

/* With the folders above it. */
static bool make_folder(const char *folder, const char *below)
{
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%s/%s/", folder, below);
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        struct stat status;
        *slash = '\0';
        if (stat(path, &status) != 0 && mkdir(path, 0777) != 0)
            return cannot_write(path);
        *slash = '/';
    }
    return true;
}

/* Ends the text, and frees it. */
static bool save(struct lesson_text *text, const char *folder, const char *name)
{
    char path[PATH_SIZE];
    char *bytes = lesson_text_end(text);
    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "w");
    bool written = file != NULL && fwrite(bytes, 1, text->size, file) == text->size;
    written = (file != NULL && fclose(file) == 0 && written) || cannot_write(path);
    free(bytes);
    return written;
}

static bool write_shared_files(const char *folder)
{
    struct lesson_text text;
    fwrite(lesson_site_style, 1, lesson_site_style_size, lesson_text_begin(&text));
    if (!save(&text, folder, "lessons.css"))
        return false;
    fwrite(lesson_site_script, 1, lesson_site_script_size, lesson_text_begin(&text));
    if (!save(&text, folder, "lessons.js"))
        return false;
    diagram_write_script(lesson_text_begin(&text));
    return save(&text, folder, "traces/" DIAGRAM_SCRIPT);
}

/* ---- HTML ---- */

/* `root` leads from the page to the top of the site. */
static void write_head(FILE *out, const char *title, const char *root)
{
    write_text(out,
               "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n"
               "<meta name=\"viewport\" content=\"width=device-width\">\n"
               "<meta http-equiv=\"Content-Security-Policy\" content=\"" LESSON_SITE_POLICY "\">\n<title>",
               title, "</title>\n");
    fprintf(out, "<link rel=\"stylesheet\" href=\"%slessons.css\">\n<script defer src=\"%slessons.js\"></script>\n",
            root, root);
}

static const char *chapter_title(const struct lesson *lesson)
{
    const struct course_entry *chapter = course_find(course_chapters, span_string(lesson->chapter));
    return chapter->name != NULL ? chapter->title : lesson->chapter;
}

/* ---- running in the browser ---- */

static bool save_text(const void *text, const char *folder, const char *name)
{
    struct lesson_text copy;
    fputs(text, lesson_text_begin(&copy));
    return save(&copy, folder, name);
}

static bool write_manual(const char *folder)
{
    bool written = make_folder(folder, "manual") && save_text(manual_script, folder, "manual/markdown.js");
    for (const struct site_manual_page *at = site_manual_pages; written && at->name != NULL; at++) {
        char name[NAME_MAX + 32];
        struct lesson_text page;
        snprintf(name, sizeof name, "manual/%s.html", at->name);
        write_head(lesson_text_begin(&page), at->title, "../");
        site_manual_write_page(page.out, at);
        written = save(&page, folder, name);
    }
    return written;
}

static bool write_exercises(const char *folder)
{
    struct site_exercises exercises;
    site_exercises_read(&exercises);
    bool written = exercises.count == 0 || make_folder(folder, "exercises");
    for (size_t i = 0; written && i < exercises.count; i++) {
        char name[NAME_MAX + 32];
        struct lesson_text page;
        snprintf(name, sizeof name, "exercises/%s.html", exercises.list[i].name);
        write_head(lesson_text_begin(&page), exercises.list[i].title, "../");
        site_exercise_write_page(page.out, &exercises.list[i]);
        written = save(&page, folder, name);
    }
    site_exercises_free(&exercises);
    return written;
}

static bool write_runner(const struct lesson_index *index, const char *module_path, const char *folder)
{
    static const char idle[] = "// This site was written without laboratory.js, so its pages run nothing.\n";
    char *module;
    if (!lesson_runner_read_module(module_path, &module))
        return false;
    bool written = save_text(runner_style, folder, "runner.css") &&
                   save_text(module != NULL ? (const char *)runner_script : idle, folder, "runner.js") &&
                   (module == NULL || (save_text(module, folder, "laboratory.js") &&
                                       save_text(runner_frame, folder, "traces/frame.html") &&
                                       save_text(runner_frame_script, folder, "traces/frame.js")));
    free(module);
    return written && write_manual(folder) && (!index->bundled || write_exercises(folder));
}

/* ---- a lesson's page ---- */

static void write_neighbour(FILE *out, const struct lesson *lesson, const char *relation)
{
    write_address(out, "<a href=\"", span_string(lesson->name), ".html\"");
    write_text(out, " title=\"", lesson->title, "\">");
    fprintf(out, "%s</a>\n", relation);
}

static void write_heading(FILE *out, const struct lesson_index *index, const struct lesson *lesson)
{
    fputs("<nav class=\"above\"><a href=\"../index.html\">All lessons</a>\n", out);
    write_address(out, "<a class=\"chapter\" href=\"../index.html#chapter-", span_string(lesson->chapter), "\">");
    write_text(out, "", chapter_title(lesson), "</a>\n");
    if (lesson > index->lessons)
        write_neighbour(out, lesson - 1, "previous");
    if (lesson + 1 < index->lessons + index->count)
        write_neighbour(out, lesson + 1, "next");
    write_text(out, "</nav>\n<h1>", lesson->title, "</h1>\n<p class=\"tags\">");
    const char *tags = lesson->tags;
    for (struct span tag; lesson_list_next(&tags, &tag);) {
        const struct course_entry *item = course_find(course_items, tag);
        write_address(out, "<a href=\"../index.html?q=", tag, "\">");
        diagram_text(out, tag);
        write_text(out, " ", item->name != NULL ? item->title : "", "</a>\n");
    }
    write_text(out, "</p>\n<p class=\"story\">", lesson->text, "</p>\n");
}

static void write_picture(FILE *out, const struct lesson *lesson)
{
    struct span name = span_string(lesson->name);
    write_address(out, "<figure><a href=\"", name, ".svg\">");
    write_address(out, "<img src=\"", name, ".svg\"");
    write_text(out, " alt=\"", lesson->title, "\"></a>\n<figcaption>For a slide: ");
    write_address(out, "<a href=\"", name, ".svg\">");
    write_text(out, "", lesson->name, ".svg</a></figcaption></figure>\n");
}

static void write_traces(FILE *out, const struct lesson *lesson, const struct scenario_drawn *drawn)
{
    if (drawn->report.runs == 0)
        return;
    fputs("<h2>Step through it</h2>\n<p>A trace has every event of a run, with the state of its member. The arrow keys "
          "move from one event to the next.</p>\n<ul class=\"traces\">\n",
          out);
    for (uint32_t i = 0; i < drawn->run_count; i++) {
        write_address(out, "<li><a href=\"../traces/", span_string(lesson->name), "");
        fprintf(out, "-%u.html\">", i + 1);
        write_text(out, "", drawn->headings[i][0] != '\0' ? drawn->headings[i] : "the run", "</a>\n");
    }
    fputs("</ul>\n", out);
}

/* Frees the commands. */
static void write_commands(FILE *out, const char *above, char *commands)
{
    if (commands[0] != '\0')
        write_text(out, above, commands, "</pre>\n");
    free(commands);
}

/* What belongs to the lesson as it came. web/lessons/runner.js folds it away while the editor has something else. */
static void begin_original(FILE *out, const char *what)
{
    fprintf(out, "<details class=\"original\" open><summary hidden>%s of the lesson without your changes</summary>\n",
            what);
}

static void write_page(FILE *out, const struct lesson_index *index, const struct lesson *lesson,
                       const struct scenario_drawn *drawn, const char *printed)
{
    write_head(out, lesson->title, "../");
    write_heading(out, index, lesson);
    begin_original(out, drawn->report.runs > 0 ? "The picture and traces" : "The picture");
    if (drawn->report.verdict != SCENARIO_AGREES)
        write_text(out, "<p class=\"wrong\">This lesson does not hold: ", drawn->report.sentence, "</p>\n");
    write_picture(out, lesson);
    write_traces(out, lesson, drawn);
    fputs("</details>\n", out);
    lesson_runner_write(out, lesson, drawn->report.runs > 0);
    begin_original(out, "The commands, output and script");
    write_commands(out, "<h2>Run it</h2>\n<pre id=\"run\">", recipe_to_run(index, lesson));
    fprintf(out, "<details%s>", drawn->report.commands > 0 ? " open" : "");
    write_text(out, "<summary>What it prints</summary><pre>", printed, "</pre></details>\n");
    write_text(out, "<details><summary>The script</summary><pre>", lesson->script, "</pre></details>\n</details>\n");
    write_commands(out,
                   "<h2>Break it</h2>\n<p>Switch off a rule, and see what goes wrong without it.</p>\n"
                   "<pre id=\"break\">",
                   recipe_to_break(index, lesson));
    write_commands(out,
                   "<h2>On real nodes</h2>\n<p>These commands show the same point with processes on your "
                   "machine.</p>\n<pre id=\"real\">",
                   recipe_for_real_nodes(lesson));
}

/* False: a file could not be written. */
static bool write_lesson(const struct lesson_index *index, const struct lesson *lesson, const char *folder,
                         size_t *wrong)
{
    char picture[PATH_SIZE], stem[PATH_SIZE], name[NAME_MAX + 32];
    struct pictures pictures = {.diagram_path = picture, .pages_stem = stem};
    struct scenario_drawn drawn;
    struct lesson_text printed, page;
    snprintf(picture, sizeof picture, "%s/lessons/%s.svg", folder, lesson->name);
    snprintf(stem, sizeof stem, "%s/traces/%s", folder, lesson->name);
    snprintf(name, sizeof name, "lessons/%s.html", lesson->name);
    struct scenario_options options = {.path = lesson->path, .out = lesson_text_begin(&printed)};
    bool written = scenario_draw("lessons", options, &pictures, 0, &drawn) == CLI_OK;
    char *lines = lesson_text_end(&printed);
    if (written) {
        write_page(lesson_text_begin(&page), index, lesson, &drawn, lines);
        written = save(&page, folder, name);
    }
    free(lines);
    if (drawn.report.verdict != SCENARIO_AGREES) {
        fprintf(stderr, "lockstep lessons: %s does not hold: %s\n", lesson->name, drawn.report.sentence);
        ++*wrong;
    }
    return written;
}

/* ---- the guided paths ---- */

/* False: a file could not be written. */
static bool write_path(const struct lesson_path *path, const char *folder, size_t *wrong)
{
    char name[NAME_MAX + 32];
    struct lesson_text page;
    for (size_t i = 0; i < path->step_count; i++)
        *wrong += !path_step_holds(path, &path->steps[i]);
    snprintf(name, sizeof name, "paths/%s.html", path->name);
    write_head(lesson_text_begin(&page), path->title, "../");
    lesson_path_write_page(page.out, path);
    return save(&page, folder, name);
}

/* ---- the index ---- */

static bool begins_chapter(const struct lesson_index *index, const struct lesson *lesson)
{
    return lesson == index->lessons || strcmp(lesson[-1].chapter, lesson->chapter) != 0;
}

static void write_entry(FILE *out, const struct lesson *lesson)
{
    write_text(out, "<li data-words=\"", lesson->words, "\"");
    write_text(out, " data-title=\"", lesson->title_words, "\"");
    write_text(out, " data-tags=\"", lesson->tags, "\">");
    write_address(out, "<a href=\"lessons/", span_string(lesson->name), ".html\">");
    write_address(out, "<img alt=\"\" data-src=\"lessons/", span_string(lesson->name), ".svg\">");
    write_text(out, "<b>", lesson->title, "</b>");
    write_text(out, "<small><span>", lesson->name, "</span> ");
    write_text(out, "<span>", lesson->tags, "</span></small></a>\n");
}

static void write_index(FILE *out, const struct lesson_index *index, const struct lesson_paths *paths)
{
    const struct lesson *end = index->lessons + index->count;
    write_head(out, "Lessons in distributed systems", "");
    fputs("<h1>Lessons in distributed systems</h1>\n<p class=\"find\"><input id=\"search\" type=\"search\" autofocus "
          "aria-label=\"Search\" placeholder=\"Search: domino, 2PC, vector clocks, FD-6\" autocomplete=\"off\"",
          out);
    write_text(out, " data-fillers=\"", course_fillers, "\"> <output id=\"count\"></output></p>\n");
    fputs("<ul id=\"found\" class=\"lessons\"></ul>\n", out);
    lesson_paths_write_list(out, paths);
    fputs("<nav class=\"chapters\">\n", out);
    for (const struct lesson *lesson = index->lessons; lesson < end; lesson++) {
        if (!begins_chapter(index, lesson))
            continue;
        write_address(out, "<a href=\"#chapter-", span_string(lesson->chapter), "\">");
        write_text(out, "", lesson->chapter, "</a>\n");
    }
    fputs("</nav>\n<details><summary>The items of the course</summary><ul id=\"items\">\n", out);
    for (const struct course_entry *item = course_items; item->name != NULL; item++) {
        fprintf(out, "<li><a href=\"?q=%s\">%s</a> ", item->name, item->name);
        write_text(out, "", item->title, "\n");
    }
    fputs("</ul></details>\n", out);
    if (index->bundled)
        site_exercises_write_list(out);
    for (const struct lesson *lesson = index->lessons; lesson < end; lesson++) {
        if (begins_chapter(index, lesson)) {
            write_text(out, "<section id=\"chapter-", lesson->chapter, "\">");
            write_text(out, "<h2>", chapter_title(lesson), "</h2>\n<ul class=\"lessons\">\n");
        }
        write_entry(out, lesson);
        if (lesson + 1 == end || begins_chapter(index, lesson + 1))
            fputs("</ul></section>\n", out);
    }
}

int lesson_site_write(const struct lesson_index *index, const struct lesson_paths *paths, const char *module,
                      const char *folder)
{
    struct lesson_text text;
    size_t wrong = 0;
    if (strlen(folder) >= PATH_MAX - NAME_MAX - 32) {
        fprintf(stderr, "lockstep lessons: the path of --html may have %d bytes\n", PATH_MAX - NAME_MAX - 33);
        return CLI_FAILED;
    }
    if (!make_folder(folder, "lessons") || !make_folder(folder, "traces") || !write_shared_files(folder) ||
        !write_runner(index, module, folder))
        return CLI_FAILED;
    for (size_t i = 0; i < index->count; i++)
        if (!write_lesson(index, &index->lessons[i], folder, &wrong))
            return CLI_FAILED;
    for (size_t i = 0; i < paths->count; i++)
        if (!make_folder(folder, "paths") || !write_path(&paths->paths[i], folder, &wrong))
            return CLI_FAILED;
    write_index(lesson_text_begin(&text), index, paths);
    if (!save(&text, folder, "index.html"))
        return CLI_FAILED;
    printf("%zu lesson%s: open %s/index.html in a browser\n", index->count, index->count == 1 ? "" : "s", folder);
    return wrong == 0 ? CLI_OK : CLI_FAILED;
}
