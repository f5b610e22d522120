/* The commands of a lesson (recipes.h). tests/lesson_index_test.py types them. */
#include "lab/cli/lessons/recipes.h"

#include <string.h>

/* One word for a shell, made of two texts. */
static void write_word(FILE *out, struct span text, const char *ending)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:+";
    bool quoted = strspn((const char *)text.data, plain) < text.size;
    fputs(quoted ? "'" : "", out);
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\'')
            fputs("'\\'", out);
        putc(text.data[i], out);
    }
    fprintf(out, "%s%s", ending, quoted ? "'" : "");
}

static void write_run(FILE *out, const struct lesson_index *index, const struct lesson *lesson)
{
    fputs("lockstep run ", out);
    write_word(out, span_string(index->bundled ? lesson->name : lesson->path), "");
}

char *recipe_to_run(const struct lesson_index *index, const struct lesson *lesson)
{
    struct lesson_text text;
    FILE *out = lesson_text_begin(&text);
    write_run(out, index, lesson);
    putc('\n', out);
    write_run(out, index, lesson);
    fputs(" --diagram ", out);
    write_word(out, span_string(lesson->name), ".svg");
    putc('\n', out);
    return lesson_text_end(&text);
}

char *recipe_to_break(const struct lesson_index *index, const struct lesson *lesson)
{
    struct lesson_text text;
    FILE *out = lesson_text_begin(&text);
    const char *rules = lesson->rules;
    for (struct span rule; lesson_list_next(&rules, &rule);) {
        write_run(out, index, lesson);
        fputs(" --break ", out);
        write_word(out, rule, "");
        fputs("    # disagrees\n", out);
    }
    return lesson_text_end(&text);
}

char *recipe_for_real_nodes(const struct lesson *lesson)
{
    struct lesson_text text;
    fputs(lesson->real, lesson_text_begin(&text));
    return lesson_text_end(&text);
}
