/* The rules of a lesson's page (site_rules.h). */
#include "lab/cli/lessons/site_rules.h"

#include <string.h>

#include "lab/cli/lessons/html.h"
#include "protocol/registry.h"

static const unsigned char sentences[] = {
#embed "../../../web/lessons/rules.txt" suffix(, )
    0,
};

/* Empty if there is none, as for most rules of the node, which only somebody's own lesson can name. */
static struct span sentence_of(const struct lesson *lesson, struct span rule)
{
    for (const char *line = (const char *)sentences; *line != '\0'; line = strchr(line, '\n') + 1) {
        struct span word;
        const char *at = line;
        if (!lesson_list_next(&at, &word) || !span_equal(word, rule))
            continue;
        bool fits = at[1] == '|';
        while (lesson_list_next(&at, &word) && word.data[0] != '|')
            fits = fits || lesson_list_has(lesson->protocols, word);
        if (fits)
            return span_of(at + 1, strcspn(at + 1, "\n"));
    }
    return span_string("");
}

static void write_rule(FILE *out, const struct lesson *lesson, struct span rule, const char *attributes)
{
    fprintf(out, "<li%s data-rule=\"", attributes);
    diagram_text(out, rule);
    fputs("\">", out);
    diagram_text(out, sentence_of(lesson, rule));
    fputs("</li>\n", out);
}

/* A rule is switched off in every run of the script, so only a lesson with a single protocol offers all of its. */
static void write_other_rules(FILE *out, const struct lesson *lesson)
{
    const char *protocols = lesson->protocols;
    struct span first, second;
    if (!lesson_list_next(&protocols, &first) || lesson_list_next(&protocols, &second))
        return;
    for (const struct protocol *const *at = protocol_registry(); *at != NULL; at++) {
        if (!span_equal(first, span_string((*at)->name)))
            continue;
        for (const char *const *rule = (*at)->ablations; rule != NULL && *rule != NULL; rule++)
            if (!lesson_list_has(lesson->rules, span_string(*rule)))
                write_rule(out, lesson, span_string(*rule), " data-other");
    }
}

void site_rules_write(FILE *out, const struct lesson *lesson)
{
    const char *rules = lesson->rules;
    fputs("<ul hidden>\n", out);
    for (struct span rule; lesson_list_next(&rules, &rule);)
        write_rule(out, lesson, rule, "");
    write_other_rules(out, lesson);
    fputs("</ul>\n", out);
}
