/* The guided paths on the site (paths.h). All that could tell a step's answer, such as the title and the picture of its
 * lesson, stands in its hidden outcome. */
#include "lab/cli/lessons/html.h"
#include "lab/cli/lessons/paths.h"

static void write_outcome(FILE *out, const struct lesson_path *path, size_t at)
{
    const struct path_step *step = &path->steps[at];
    struct span name = span_string(step->lesson->name);
    write_text(out, "<div class=\"outcome\" tabindex=\"-1\" hidden>\n<p><b class=\"verdict\"></b> ", step->why,
               "</p>\n");
    write_address(out, "<p><a class=\"lesson\" href=\"../lessons/", name, ".html\">");
    write_text(out, "Open the lesson &ldquo;", step->lesson->title, "&rdquo;</a></p>\n");
    if (at + 1 < path->step_count)
        fprintf(out, "<a class=\"onward\" href=\"#%zu\">Next step</a>\n", at + 2);
    else
        fputs("<a class=\"onward\" href=\"../index.html\">Back to all paths</a>\n", out);
    write_address(out, "<figure><a href=\"../lessons/", name, ".svg\">");
    write_address(out, "<img data-src=\"../lessons/", name, ".svg\"");
    write_text(out, " alt=\"", step->lesson->title, "\"></a></figure>\n");
    fputs("<details><summary>The lines of its run that show it</summary><pre>", out);
    for (size_t i = 0; i < step->print_count; i++)
        write_text(out, "", step->prints[i], "\n");
    fputs("</pre></details>\n</div>\n", out);
}

static void write_step(FILE *out, const struct lesson_path *path, size_t at)
{
    const struct path_step *step = &path->steps[at];
    fprintf(out, "<form class=\"step\" autocomplete=\"off\" hidden>\n<h2>Step %zu of %zu</h2>\n", at + 1,
            path->step_count);
    write_text(out, "<fieldset><legend>", step->question, "</legend>\n");
    for (size_t i = 0; i < step->choice_count; i++) {
        fprintf(out, "<label><input type=\"radio\" name=\"choice\" required%s",
                step->choices[i] == step->right ? " data-right" : "");
        write_text(out, "><span>", step->choices[i], "</span></label>\n");
    }
    fputs("</fieldset>\n<button>Check my prediction</button>\n", out);
    write_outcome(out, path, at);
    fputs("</form>\n", out);
}

void lesson_path_write_page(FILE *out, const struct lesson_path *path)
{
    fputs("<nav class=\"above\"><a href=\"../index.html\">All paths and lessons</a></nav>\n", out);
    write_text(out, "<h1>", path->title, "</h1>\n<nav class=\"steps\" aria-label=\"Steps\">\n");
    for (size_t i = 0; i < path->step_count; i++)
        fprintf(out, "<a href=\"#%zu\">%zu</a>\n", i + 1, i + 1);
    fputs("</nav>\n<p class=\"score\"><output></output> <button hidden>Start again</button></p>\n"
          "<noscript>This page needs JavaScript.</noscript>\n",
          out);
    for (size_t i = 0; i < path->step_count; i++)
        write_step(out, path, i);
}

void lesson_paths_write_list(FILE *out, const struct lesson_paths *paths)
{
    if (paths->count == 0)
        return;
    fputs("<div id=\"paths\"><h2>Start here: the guided course</h2>\n<p>Each path takes you through the lessons of one "
          "lecture. At each step you predict the outcome, and then see it.</p>\n<ol>\n",
          out);
    for (size_t i = 0; i < paths->count; i++) {
        const struct lesson_path *path = &paths->paths[i];
        write_address(out, "<li><a href=\"paths/", span_string(path->name), ".html\">");
        fprintf(out, "<small>Path %zu, %zu step%s</small>", i + 1, path->step_count, path->step_count == 1 ? "" : "s");
        write_text(out, "<b>", path->title, "</b>");
        write_text(out, "<span>", path->about, "</span></a>\n");
    }
    fputs("</ol>\n<h2>All lessons</h2></div>\n", out);
}
