/* Reads a configuration file and those that it includes (config_file.h). */
#include "tools/server/config/config_file.h"

#include <ctype.h>
#include <errno.h>
#include <glob.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/hex.h"
#include "base/utf8.h"

/* ---- memory ---- */

struct config_block {
    struct config_block *next;
    char bytes[];
};

/* Returns zeroed memory, or NULL. */
static void *block_add(struct config_lines *lines, size_t size)
{
    struct config_block *block = calloc(1, sizeof *block + size);
    lines->out_of_memory |= block == NULL;
    if (block == NULL)
        return NULL;
    block->next = lines->blocks;
    lines->blocks = block;
    return block->bytes;
}

static char *text_copy(struct config_lines *lines, const char *bytes, size_t size)
{
    char *copy = block_add(lines, size + 1);
    return copy != NULL ? memcpy(copy, bytes, size) : NULL;
}

const char *config_text(struct config_lines *lines, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    size_t size = (size_t)vsnprintf(NULL, 0, format, arguments) + 1;
    va_end(arguments);
    char *text = block_add(lines, size);
    if (text == NULL)
        return "";
    va_start(arguments, format);
    vsnprintf(text, size, format, arguments);
    va_end(arguments);
    return text;
}

void config_lines_free(struct config_lines *lines)
{
    while (lines->blocks != NULL) {
        struct config_block *next = lines->blocks->next;
        free(lines->blocks);
        lines->blocks = next;
    }
}

static void line_add(struct config_lines *lines, struct config_line line)
{
    struct config_line *kept = block_add(lines, sizeof *kept);
    if (kept == NULL)
        return;
    *kept = line;
    kept->name = line.name != NULL ? line.name : "";
    *(lines->last != NULL ? &lines->last->next : &lines->first) = kept;
    lines->last = kept;
}

void config_lines_add_problem(struct config_lines *lines, const char *problem)
{
    line_add(lines, (struct config_line){.problem = problem});
}

/* ---- a line ---- */

/* The byte that the characters at `*from` stand for; moves behind them. */
static char unescape(const char **from, char quote)
{
    static const char letters[] = "nrtab", bytes[] = "\n\r\t\a\b";
    const char *at = *from;
    *from += at[0] == '\\' && at[1] != '\0' && (quote == '"' || at[1] == quote) ? 2 : 1;
    if (*from == at + 1)
        return at[0];
    if (quote == '"' && at[1] == 'x' && hex_byte(at + 2) >= 0) {
        *from += 2;
        return (char)hex_byte(at + 2);
    }
    const char *letter = quote == '"' ? strchr(letters, at[1]) : NULL;
    return letter != NULL ? bytes[letter - letters] : at[1];
}

/* Takes a line apart where it lies: words, each with a zero behind it. Their number, or -1 when a quote has no end, a
 * \x00 or something right behind it. */
static int line_split(char *line, bool *has_comment)
{
    int count = 0;
    char *to = line;
    const char *from = line + strspn(line, " \t");
    for (; *from != '\0' && (count > 0 || *from != '#'); count++) {
        char quote = '\0';
        *has_comment |= *from == '#';
        while (quote != '\0' || (*from != '\0' && strchr(" \t", *from) == NULL)) {
            if (*from == '\0')
                return -1;
            if (quote == '\0' && (*from == '"' || *from == '\'')) {
                quote = *from++;
            } else if (quote != '\0' && *from == quote) {
                quote = '\0';
                if (strchr(" \t", *++from) == NULL) /* nor the end, which strchr finds too */
                    return -1;
            } else {
                *to = quote != '\0' ? unescape(&from, quote) : *from++;
                if (*to++ == '\0')
                    return -1;
            }
        }
        from += strspn(from, " \t");
        *to++ = '\0';
    }
    return count;
}

const char *config_line_join(struct config_lines *lines, const struct config_line *line, char between)
{
    size_t size = 0;
    for (int i = 0; i < line->value_count; i++)
        size += strlen(line->values + size) + 1;
    char *joined = size > 0 ? text_copy(lines, line->values, size - 1) : NULL;
    for (size_t i = 0; joined != NULL && i + 1 < size; i++)
        if (joined[i] == '\0')
            joined[i] = between;
    return joined != NULL ? joined : "";
}

const char *config_line_list(struct config_lines *lines, const struct config_line *line)
{
    char *list = block_add(lines, strlen(line->value) + 1), *end = list;
    const char *value = line->values;
    for (int i = 0; list != NULL && i < line->value_count; i++, value += strlen(value) + 1) {
        if (end > list && end[-1] != ',' && value[0] != ',')
            *end++ = ',';
        end = stpcpy(end, value);
    }
    return list != NULL ? list : "";
}

size_t config_line_size(const char *text, const char **next)
{
    size_t size = strcspn(text, "\r\n");
    *next = text + size + (strncmp(text + size, "\r\n", 2) == 0 ? 2 : text[size] != '\0');
    return size;
}

const char *config_path(struct config_lines *lines, const char *path)
{
    if (lines->directory == NULL || path[0] == '/' || path[0] == '\0')
        return path;
    return config_text(lines, "%s/%s", lines->directory, path);
}

/* ---- a file, and those that it includes ---- */

/* A file that is being read. */
struct source {
    const struct source *from; /* the file that includes it, or NULL */
    struct stat status;
    struct config_line at; /* has the origin and the place of the present line */
};

static void refuse_at(struct config_lines *lines, const struct source *source, const char *problem)
{
    line_add(lines, (struct config_line){.place = source != NULL ? source->at.place : NULL, .problem = problem});
}

static void source_read(struct config_lines *lines, const char *path, enum config_origin origin,
                        const struct source *from);

/* A missing folder has no files. One that cannot be read may have some, with a password in them. */
static int glob_failed(const char *path, int error)
{
    (void)path;
    return error != ENOENT && error != ENOTDIR;
}

/* The folder may be empty, but if it is missing, the pattern may be mistyped or meant for another working directory. */
static void warn_if_folder_is_missing(struct config_lines *lines, const char *pattern, const struct source *from)
{
    size_t size = strcspn(pattern, "*?[");
    while (size > 0 && pattern[size - 1] != '/')
        size--;
    const char *folder = config_text(lines, "%.*s", (int)size, pattern);
    struct stat status;
    if (size == 0 || stat(folder, &status) == 0)
        return;
    const char *hint = pattern[0] == '/' ? "" : " (a relative path begins at `dir` or at the working directory)";
    line_add(lines,
             (struct config_line){.place = from->at.place,
                                  .warning = config_text(
                                      lines, "include reads nothing, because there is no folder %s%s", folder, hint)});
}

static void include(struct config_lines *lines, const char *pattern, const struct source *from)
{
    lines->includes = true;
    if (strpbrk(pattern, "*?[") == NULL) {
        source_read(lines, pattern, CONFIG_INCLUDED, from);
        return;
    }
    glob_t found;
    int status = glob(pattern, 0, glob_failed, &found);
    if (status == GLOB_NOMATCH)
        warn_if_folder_is_missing(lines, pattern, from);
    else if (status != 0)
        refuse_at(lines, from, config_text(lines, "cannot list the files %s: %s", pattern, strerror(errno)));
    for (size_t i = 0; status == 0 && i < found.gl_pathc; i++)
        source_read(lines, config_text(lines, "%s", found.gl_pathv[i]), CONFIG_INCLUDED, from);
    globfree(&found);
}

static void line_parse(struct config_lines *lines, char *text, const struct source *source)
{
    text += utf8_mark_size(span_string(text)); /* in the middle too, where files were joined */
    struct config_line line = source->at;
    int words = line_split(text, &line.has_comment);
    if (words < 0)
        refuse_at(lines, source, "a quote is not closed, or there is text right behind it, or \\x00 in it");
    if (words <= 0)
        return;
    for (char *at = text; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    line.name = text[0] != '\0' ? text : "\"\"";
    line.values = text + strlen(text) + 1;
    line.value_count = words - 1;
    line.value = config_line_join(lines, &line, ' ');
    /* Redis changes its working directory at this line, so the paths of later includes depend on it. */
    if (strcmp(text, "dir") == 0 && line.value[0] != '\0')
        lines->directory = line.value = config_path(lines, line.value);
    if (strcmp(text, "include") != 0)
        line_add(lines, line);
    else if (words == 2)
        include(lines, config_path(lines, line.value), source);
    else
        refuse_at(lines, source, "include takes the path of one file");
}

char *config_file_load(struct config_lines *lines, const char *path)
{
    FILE *file = fopen(path, "re");
    char *bytes = NULL, *kept = NULL;
    size_t capacity = 0;
    if (file == NULL)
        return NULL;
    ssize_t size = getdelim(&bytes, &capacity, '\0', file); /* all of it: a text has no zeros */
    if (size > 0 && bytes[size - 1] == '\0')
        errno = EILSEQ;
    else if (feof(file) && !ferror(file))
        kept = text_copy(lines, size > 0 ? bytes : "", size > 0 ? (size_t)size : 0);
    int error = errno;
    free(bytes);
    fclose(file);
    errno = error;
    return kept;
}

/* Returns the text, or NULL and the reason in `trouble`. */
static char *source_load(struct config_lines *lines, struct source *source, const char **trouble)
{
    char *text = config_file_load(lines, source->at.path);
    if (text == NULL || stat(source->at.path, &source->status) != 0) {
        *trouble = errno == EILSEQ ? "it has zero bytes, as UTF-16 does; save it as UTF-8" : strerror(errno);
        return NULL;
    }
    *trouble = "it is being read already, and would include itself";
    for (const struct source *at = source->from; at != NULL; at = at->from)
        if (at->status.st_ino == source->status.st_ino && at->status.st_dev == source->status.st_dev)
            return NULL;
    return text;
}

static void source_read(struct config_lines *lines, const char *path, enum config_origin origin,
                        const struct source *from)
{
    struct source source = {.from = from, .at = {.origin = origin, .path = path}};
    const char *trouble;
    char *text = source_load(lines, &source, &trouble);
    if (text == NULL)
        refuse_at(lines, from, config_text(lines, "cannot read the configuration file %s: %s", path, trouble));
    while (text != NULL && *text != '\0') {
        const char *next;
        text[config_line_size(text, &next)] = '\0';
        source.at.place = config_text(lines, "%s:%u", path, ++source.at.number);
        line_parse(lines, text, &source);
        text += next - text;
    }
}

void config_file_read(struct config_lines *lines, const char *path, enum config_origin origin)
{
    source_read(lines, path, origin, NULL);
}
