/* The marks as CSV (RFC 4180), for a spreadsheet or a script (grade.h). */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "lab/cli/grade/grade.h"

double grade_points(const struct grade_checks *checks, const struct grade_submission *submission)
{
    double points = 0;
    for (uint32_t i = 0; i < checks->list.count; i++)
        if (submission == nullptr || submission->results[i].outcome == GRADE_PASSED)
            points += checks->list.at[i].points;
    return points;
}

bool grade_is_done(const struct grade_checks *checks, const struct grade_submission *submission)
{
    for (uint32_t i = 0; i < checks->list.count && submission->files.count > 0; i++)
        if (submission->results[i].outcome == GRADE_NOT_RUN)
            return false;
    return true;
}

/* Even within quotes, a spreadsheet takes "=A1" for a formula, "007" for 7, "May 5" for a date and "true" for a truth.
 * Some do that with the wide forms of those characters too. */
static bool is_mistakable(const char *text)
{
    static const char months[] = "janfebmaraprmayjunjulaugsepoctnovdec";
    if ((unsigned char)text[0] >= 0x80)
        return strncmp(text, "\xef\xbc", 2) == 0;
    for (const char *month = months; *month != '\0'; month += 3)
        if (strncasecmp(text, month, 3) == 0 && strpbrk(text, "0123456789") != nullptr)
            return true;
    return (text[0] != '\0' && !isalpha((unsigned char)text[0])) || strcasecmp(text, "true") == 0 ||
           strcasecmp(text, "false") == 0;
}

static void write_text(FILE *out, const char *before, const char *text)
{
    fprintf(out, "%s\"%s", before, is_mistakable(text) ? "'" : "");
    for (; *text != '\0'; text++)
        fprintf(out, *text == '"' ? "\"%c" : "%c", *text);
    fputc('"', out);
}

static void write_points(FILE *out, bool known, double points)
{
    fprintf(out, known ? ",%.10g" : ",", points);
}

static void write_row(FILE *out, const struct grade_checks *checks, const struct grade_submission *submission)
{
    write_text(out, "", submission->student);
    write_points(out, grade_is_done(checks, submission), grade_points(checks, submission));
    write_points(out, true, grade_points(checks, nullptr));
    for (uint32_t i = 0; i < checks->list.count; i++) {
        enum grade_outcome outcome = submission->results[i].outcome;
        write_points(out, outcome != GRADE_NOT_RUN, outcome == GRADE_PASSED ? checks->list.at[i].points : 0);
    }
    write_text(out, ",", submission->entry);
    write_text(out, ",", submission->remarks);
    for (const struct grade_result *at = submission->results; at < submission->results + checks->list.count; at++) {
        write_text(out, ",", at->outcome == GRADE_FAILED ? at->why : "");
        write_text(out, ",", at->outcome == GRADE_FAILED ? at->repeat : "");
    }
    fputs("\r\n", out);
}

void grade_marks_write(FILE *out, const struct grade_checks *checks, const grade_class *class)
{
    fputs("\xef\xbb\xbfstudent,points,possible", out); /* without that mark, Excel does not read UTF-8 */
    for (uint32_t i = 0; i < checks->list.count; i++)
        write_text(out, ",", checks->list.at[i].name);
    fputs(",submission,remarks", out);
    for (uint32_t i = 0; i < checks->list.count; i++) {
        write_text(out, ",", grade_text("%s: why", checks->list.at[i].name));
        write_text(out, ",", grade_text("%s: repeat", checks->list.at[i].name));
    }
    fputs("\r\n", out);
    for (uint32_t i = 0; i < class->count; i++)
        write_row(out, checks, &class->at[i]);
}
