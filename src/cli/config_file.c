/* The configuration file, read and written (config_file.h). A new one is written beside the old one, and put in its
 * place when it is durable. */
#include "cli/config_file.h"

#include <ctype.h>
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/config.h"
#include "host/real/durable.h"

static const char byte_order_mark[] = "\xef\xbb\xbf"; /* some editors begin a file with it */

struct config_text {
    struct config_text *next;
    char bytes[];
};

char *config_text_add(struct config_text **texts, const char *bytes, size_t size)
{
    struct config_text *text = malloc(sizeof *text + size + 1);
    if (text == NULL)
        return NULL;
    memcpy(text->bytes, bytes, size);
    text->bytes[size] = '\0';
    text->next = *texts;
    *texts = text;
    return text->bytes;
}

void config_texts_free(struct config_text *texts)
{
    while (texts != NULL) {
        struct config_text *next = texts->next;
        free(texts);
        texts = next;
    }
}

/* ---- a line ---- */

static int hex_of(char c)
{
    return isdigit((unsigned char)c) ? c - '0' : isxdigit((unsigned char)c) ? tolower((unsigned char)c) - 'a' + 10 : -1;
}

/* The byte that the characters at `*from` stand for; moves behind them. */
static char unescape(const char **from, char quote)
{
    static const char letters[] = "nrtab", bytes[] = "\n\r\t\a\b";
    const char *at = *from;
    *from += at[0] == '\\' && at[1] != '\0' && (quote == '"' || at[1] == quote) ? 2 : 1;
    if (*from == at + 1)
        return at[0];
    if (quote == '"' && at[1] == 'x' && hex_of(at[2]) >= 0 && hex_of(at[3]) >= 0) {
        *from += 2;
        return (char)(hex_of(at[2]) * 16 + hex_of(at[3]));
    }
    const char *letter = quote == '"' ? strchr(letters, at[1]) : NULL;
    return letter != NULL ? bytes[letter - letters] : at[1];
}

/* Takes a line apart where it lies: words, each with a zero behind it. Their number, or -1 when a quote has no end, a
 * \x00 or something right behind it. */
static int line_split(char *line)
{
    int count = 0;
    char *to = line;
    const char *from = line + strspn(line, " \t\r");
    for (; *from != '\0' && (count > 0 || *from != '#'); count++) {
        char quote = '\0';
        while (quote != '\0' || (*from != '\0' && strchr(" \t\r", *from) == NULL)) {
            if (*from == '\0')
                return -1;
            if (quote == '\0' && (*from == '"' || *from == '\'')) {
                quote = *from++;
            } else if (quote != '\0' && *from == quote) {
                quote = '\0';
                if (strchr(" \t\r", *++from) == NULL) /* nor the end, which strchr finds too */
                    return -1;
            } else {
                *to = quote != '\0' ? unescape(&from, quote) : *from++;
                if (*to++ == '\0')
                    return -1;
            }
        }
        from += strspn(from, " \t\r");
        *to++ = '\0';
    }
    return count;
}

const char *config_line_join(const struct config_line *line, char between)
{
    char *at = line->values;
    for (int i = 1; i < line->value_count; i++) {
        at += strlen(at);
        *at = between;
    }
    return line->value_count > 0 ? line->values : "";
}

/* ---- a file, and those that it includes ---- */

struct reader {
    struct config_text **texts;
    bool (*take)(void *context, const struct config_line *line, char *why, size_t why_size);
    void *context;
    char *why;
    size_t why_size;
};

/* A file that is being read, and the line of another one that includes it. */
struct source {
    const char *path;
    const struct source *from;
    struct stat status;
    char place[PATH_MAX + 16]; /* "FILE:LINE", as far as it has been read; "" at first */
};

static bool source_read(const struct reader *reader, const char *path, const struct source *from);

static bool include(const struct reader *reader, const char *pattern, const struct source *from)
{
    if (strpbrk(pattern, "*?[") == NULL)
        return source_read(reader, pattern, from);
    glob_t found;
    bool good = true;
    if (glob(pattern, 0, NULL, &found) != 0)
        return true; /* a folder for such files may be empty */
    for (size_t i = 0; i < found.gl_pathc && good; i++)
        good = source_read(reader, found.gl_pathv[i], from);
    globfree(&found);
    return good;
}

/* `at` is the line that is wrong, or NULL. */
static bool refuse_line(const struct reader *reader, const struct source *at, const char *what, const char *cause)
{
    snprintf(reader->why, reader->why_size, "%s%s%s%s", at != NULL ? at->place : "", at != NULL ? ": " : "", what,
             cause);
    return false;
}

static bool line_take(const struct reader *reader, char *text, const struct source *source)
{
    int words = line_split(text);
    if (words < 0)
        return refuse_line(reader, source, "a quote is not closed, or there is text right behind it, or \\x00 in it",
                           "");
    if (words == 0)
        return true;
    for (char *at = text; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    const struct config_line line = {text, text + strlen(text) + 1, words - 1, source->place};
    if (strcmp(text, "include") == 0)
        return words == 2 ? include(reader, line.values, source)
                          : refuse_line(reader, source, "include takes the path of one file", "");
    char sentence[1024];
    return reader->take(reader->context, &line, sentence, sizeof sentence) || refuse_line(reader, source, sentence, "");
}

/* Its bytes; NULL: errno says why not. */
static char *source_load(struct source *source, struct config_text **texts)
{
    FILE *file = fopen(source->path, "r");
    char *bytes = NULL, *kept = NULL;
    size_t capacity = 0;
    if (file == NULL)
        return NULL;
    errno = 0;
    ssize_t size = getdelim(&bytes, &capacity, '\0', file); /* all of it: a text has no zeros */
    if (size >= 0 || feof(file))
        kept = config_text_add(texts, bytes != NULL ? bytes : "", size > 0 ? (size_t)size : 0);
    if (kept != NULL && (fgetc(file) != EOF || fstat(fileno(file), &source->status) != 0)) {
        errno = EILSEQ;
        kept = NULL;
    }
    free(bytes);
    fclose(file);
    return kept;
}

static bool source_read(const struct reader *reader, const char *path, const struct source *from)
{
    struct source source = {.path = path, .from = from};
    char sentence[PATH_MAX + 100], *line = source_load(&source, reader->texts);
    snprintf(sentence, sizeof sentence, "cannot read the configuration file %s: ", path);
    if (line == NULL)
        return refuse_line(reader, from, sentence, strerror(errno));
    for (const struct source *at = from; at != NULL; at = at->from)
        if (at->status.st_ino == source.status.st_ino && at->status.st_dev == source.status.st_dev)
            return refuse_line(reader, from, sentence, "it is being read already, and would include itself");
    if (strncmp(line, byte_order_mark, sizeof byte_order_mark - 1) == 0)
        line += sizeof byte_order_mark - 1;
    for (unsigned number = 1; line != NULL; number++) {
        char *end = strchr(line, '\n');
        if (end != NULL)
            *end++ = '\0';
        snprintf(source.place, sizeof source.place, "%s:%u", path, number);
        if (!line_take(reader, line, &source))
            return false;
        line = end;
    }
    return true;
}

bool config_file_read(const char *path, struct config_text **texts,
                      bool (*take)(void *context, const struct config_line *line, char *why, size_t why_size),
                      void *context, char *why, size_t why_size)
{
    const struct reader reader = {texts, take, context, why, why_size};
    return source_read(&reader, path, NULL);
}

/* ---- writing ---- */

static bool needs_quotes(const char *value)
{
    for (const char *at = value; *at != '\0'; at++)
        if (strchr(" \"'\\", *at) != NULL || iscntrl((unsigned char)*at))
            return true;
    return value[0] == '\0';
}

static void print_setting(FILE *out, const struct front_setting *setting)
{
    if (!needs_quotes(setting->value)) {
        fprintf(out, "%s %s\n", setting->name, setting->value);
        return;
    }
    fprintf(out, "%s \"", setting->name);
    for (const char *at = setting->value; *at != '\0'; at++) {
        if (iscntrl((unsigned char)*at))
            fprintf(out, "\\x%02x", (unsigned char)*at);
        else
            fprintf(out, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
    }
    fputs("\"\n", out);
}

/* Does the line say something of that name? */
static bool line_is(const char *line, const char *name)
{
    line += strspn(line, " \t");
    return strncasecmp(line, name, strlen(name)) == 0 && strchr(" \t\r\n", line[strlen(name)]) != NULL;
}

/* The line that gives this setting its value may call it by the option's clearer name. */
static bool line_sets(const char *line, const char *name)
{
    for (const struct option *option = config_options; option->name != NULL; option++)
        if (option->also != NULL && strcmp(option->also, name) == 0 && line_is(line, option->name))
            return true;
    return line_is(line, name);
}

/* False: not all of `in` could be read. */
static bool copy_lines(FILE *in, FILE *out, const struct front_setting *changed, uint32_t count)
{
    char *line = NULL;
    size_t capacity = 0;
    bool ended = true;
    uint64_t written = 0;
    long included = -1; /* where the last `include` is: what it reads wins over what is before it */
    while (getline(&line, &capacity, in) > 0)
        included = line_is(line, "include") ? ftell(in) : included;
    bool rewound = feof(in) && !ferror(in) && fseek(in, 0, SEEK_SET) == 0;
    while (rewound && getline(&line, &capacity, in) > 0) {
        uint32_t found = 0;
        while (found < count && !line_sets(line, changed[found].name))
            found++;
        ended = found < count || line[strlen(line) - 1] == '\n';
        if (found == count) {
            fputs(line, out);
        } else if ((written >> found & 1) == 0 && ftell(in) > included) {
            print_setting(out, &changed[found]);
            written |= UINT64_C(1) << found;
        }
    }
    free(line);
    if (!ended)
        fputc('\n', out);
    for (uint32_t i = 0; i < count; i++)
        if ((written >> i & 1) == 0)
            print_setting(out, &changed[i]);
    return rewound && feof(in) && !ferror(in);
}

bool config_file_rewrite(void *path, const struct front_setting *changed, uint32_t count, char *why, size_t why_size)
{
    char *text = NULL;
    size_t size = 0;
    FILE *in = fopen(path, "re"), *out = in != NULL ? open_memstream(&text, &size) : NULL;
    bool good = out != NULL && copy_lines(in, out, changed, count) && fflush(out) == 0 && !ferror(out) &&
                durable_replace(path, span_of(text, size), 0600);
    if (!good)
        snprintf(why, why_size, "%s", strerror(errno));
    if (out != NULL)
        fclose(out);
    if (in != NULL)
        fclose(in);
    free(text);
    return good;
}
