/* CONFIG REWRITE, and reading back what it wrote (config_rewrite.h). */
#include "tools/server/config/config_rewrite.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/server/config/config.h"
#include "tools/server/config/config_redis.h"
#include "host/real/durable.h"

static const char rewritten_head[] =
    "# CONFIG REWRITE has saved these settings, and replaces this file each time. They override the other configuration\n"
    "# files for as long as those say what `replaces` records. You may delete this file.\n";

/* ---- names ---- */

static const char *main_name(const char *name)
{
    if (strcmp(name, "commandlog-execution-slower-than") == 0)
        return "slowlog-log-slower-than";
    if (strcmp(name, "commandlog-slow-execution-max-len") == 0)
        return "slowlog-max-len";
    for (const struct option *option = config_options; option->name != NULL; option++)
        if (option->also != NULL && strcmp(option->also, name) == 0)
            return option->name;
    return config_redis_option_name(name);
}

static bool names_match(const char *one, const char *other)
{
    return strcmp(main_name(one), main_name(other)) == 0;
}

/* The first line with that name from that kind of file, or NULL. */
static const struct config_line *line_find(const struct config_lines *lines, const char *name,
                                           enum config_origin origin)
{
    const struct config_line *line = lines->first;
    while (line != NULL && (line->origin != origin || !names_match(line->name, name)))
        line = line->next;
    return line;
}

/* All that the operator's own files say about a setting. NULL: they do not name it. */
static const char *said_about(struct config_lines *lines, const char *name)
{
    const char *said = NULL;
    for (const struct config_line *line = lines->first; line != NULL; line = line->next)
        if (line->origin != CONFIG_REWRITTEN && names_match(line->name, name))
            said = said != NULL ? config_text(lines, "%s\n%s", said, line->value) : line->value;
    return said;
}

/* ---- reading ---- */

static const char *rewritten_path(struct config_lines *lines, const char *path)
{
    return config_text(lines, "%s.rewritten", path);
}

bool config_read_all(struct config_lines *lines, const char *path)
{
    config_file_read(lines, path, CONFIG_MAIN);
    const char *beside = rewritten_path(lines, path), *replaced = NULL;
    if (access(beside, F_OK) == 0)
        config_file_read(lines, beside, CONFIG_REWRITTEN);
    bool outdated = false;
    for (struct config_line *line = lines->first; line != NULL; line = line->next) {
        if (line->origin != CONFIG_REWRITTEN)
            continue;
        if (strcmp(line->name, "replaces") == 0) {
            replaced = line->value;
            line->name = "";
            continue;
        }
        /* Deleting a line outdates nothing: whoever removes an old password still wants the new one. */
        const char *said = said_about(lines, line->name);
        if (said != NULL && (replaced == NULL || strcmp(said, replaced) != 0)) {
            line->warning = config_text(lines,
                                        "the %s that CONFIG REWRITE saved no longer applies, because that setting "
                                        "was edited in the configuration afterwards",
                                        line->name);
            line->name = "";
            outdated = true;
        }
        replaced = NULL;
    }
    return outdated;
}

/* ---- writing ---- */

static bool needs_quotes(const char *value)
{
    for (const char *at = value; *at != '\0'; at++)
        if (strchr(" \"'\\", *at) != NULL || iscntrl((unsigned char)*at))
            return true;
    return value[0] == '\0';
}

static void print_setting(FILE *out, const char *name, const char *value, const char *line_end)
{
    if (!needs_quotes(value)) {
        fprintf(out, "%s %s%s", name, value, line_end);
        return;
    }
    fprintf(out, "%s \"", name);
    for (const char *at = value; *at != '\0'; at++) {
        if (iscntrl((unsigned char)*at))
            fprintf(out, "\\x%02x", (unsigned char)*at);
        else
            fprintf(out, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
    }
    fprintf(out, "\"%s", line_end);
}

struct rewriting {
    struct config_lines lines;
    const char *path, *main_text;
    const struct front_setting *changed;
    uint32_t count;
};

static const struct front_setting *change_of(const struct rewriting *rewriting, const char *name)
{
    for (uint32_t i = 0; i < rewriting->count; i++)
        if (names_match(rewriting->changed[i].name, name))
            return &rewriting->changed[i];
    return NULL;
}

/* CONFIG SET takes a relative path from the working directory, but the file would take it from `dir`. */
static const char *value_to_save(struct config_lines *lines, const struct front_setting *setting)
{
    char here[PATH_MAX];
    bool relative = config_redis_is_path(setting->name) && setting->value[0] != '/' && setting->value[0] != '\0';
    if (!relative || lines->directory == NULL || getcwd(here, sizeof here) == NULL)
        return setting->value;
    return config_text(lines, "%s/%s", here, setting->value);
}

static bool belongs_in_main(const struct config_lines *lines, const char *name)
{
    return !lines->includes ||
           (line_find(lines, name, CONFIG_MAIN) != NULL && line_find(lines, name, CONFIG_INCLUDED) == NULL);
}

/* `port 0` closes the port that an earlier `port N` has chosen. That line must stay, since the node's address and its
 * port for peers follow from it. */
static void print_closed_port(const struct config_lines *lines, const struct front_setting *setting, FILE *out,
                              const char *line_end)
{
    if (strcmp(setting->name, "port") != 0 || strcmp(setting->value, "0") != 0)
        return;
    const char *chosen = NULL;
    for (const struct config_line *line = lines->first; line != NULL; line = line->next)
        if (line->origin == CONFIG_MAIN && strcmp(line->name, "port") == 0 && strcmp(line->value, "0") != 0)
            chosen = line->value;
    if (chosen != NULL)
        print_setting(out, "port", chosen, line_end);
}

/* Each setting takes the place of the first line with its name, or goes to the end. */
static void print_main(struct rewriting *rewriting, FILE *out)
{
    struct config_lines *lines = &rewriting->lines;
    const char *text = rewriting->main_text, *next;
    size_t size = config_line_size(text, &next);
    const char *line_end = next > text + size ? config_text(lines, "%.*s", (int)(next - (text + size)), text + size)
                                              : "\n";
    const struct config_line *line = lines->first;
    for (unsigned number = 1; *text != '\0'; text = next, number++) {
        size = config_line_size(text, &next);
        while (line != NULL && (line->origin != CONFIG_MAIN || line->number < number))
            line = line->next;
        const struct front_setting *setting = line != NULL && line->number == number ? change_of(rewriting, line->name)
                                                                                     : NULL;
        if (setting == NULL || !belongs_in_main(lines, setting->name)) {
            fprintf(out, "%.*s%s", (int)(next - text), text, next == text + size ? line_end : "");
        } else if (line == line_find(lines, setting->name, CONFIG_MAIN)) {
            print_closed_port(lines, setting, out, line_end);
            print_setting(out, setting->name, value_to_save(lines, setting), line_end);
        }
    }
    for (const struct front_setting *at = rewriting->changed; at < rewriting->changed + rewriting->count; at++)
        if (!lines->includes && line_find(lines, at->name, CONFIG_MAIN) == NULL)
            print_setting(out, at->name, value_to_save(lines, at), line_end);
}

static void print_override(struct config_lines *lines, FILE *out, const char *name, const char *value)
{
    const char *said = said_about(lines, name);
    if (said != NULL && strcmp(said, value) == 0)
        return;
    fputs(ftell(out) == 0 ? rewritten_head : "", out);
    if (said != NULL)
        print_setting(out, "replaces", said, "\n");
    print_setting(out, name, value, "\n");
}

static void print_rewritten(struct rewriting *rewriting, FILE *out)
{
    struct config_lines *lines = &rewriting->lines;
    for (const struct config_line *line = lines->first; line != NULL; line = line->next)
        if (line->origin == CONFIG_REWRITTEN && line->name[0] != '\0' && change_of(rewriting, line->name) == NULL)
            print_override(lines, out, line->name, line->value);
    for (const struct front_setting *at = rewriting->changed; at < rewriting->changed + rewriting->count; at++)
        if (!belongs_in_main(lines, at->name))
            print_override(lines, out, at->name, value_to_save(lines, at));
}

static bool file_remove(const char *path)
{
    return access(path, F_OK) != 0 || (unlink(path) == 0 && durable_sync_name(path));
}

/* A file that would be empty is removed. */
static bool file_replace(struct rewriting *rewriting, const char *path, void (*print)(struct rewriting *, FILE *),
                         char *why, size_t why_size)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    if (out != NULL)
        print(rewriting, out);
    errno = ENOMEM;
    bool good = out != NULL && fflush(out) == 0 && !ferror(out) && !rewriting->lines.out_of_memory &&
                (size > 0 ? durable_replace(path, span_of(text, size), 0600) : file_remove(path));
    if (!good)
        snprintf(why, why_size, "%s: %s", strerror(errno), path);
    if (out != NULL)
        fclose(out);
    free(text);
    return good;
}

/* The files may have been edited since the start, and a line that cannot be read might be any setting. */
static bool files_read(struct rewriting *rewriting, char *why, size_t why_size)
{
    (void)config_read_all(&rewriting->lines, rewriting->path);
    for (const struct config_line *line = rewriting->lines.first; line != NULL; line = line->next) {
        if (line->problem == NULL)
            continue;
        snprintf(why, why_size, "%s%s%s", line->place != NULL ? line->place : "", line->place != NULL ? ": " : "",
                 line->problem);
        return false;
    }
    rewriting->main_text = config_file_load(&rewriting->lines, rewriting->path);
    snprintf(why, why_size, "%s: %s", strerror(errno), rewriting->path);
    return rewriting->main_text != NULL;
}

bool config_file_rewrite(void *path, const struct front_setting *changed, uint32_t count, char *why, size_t why_size)
{
    struct rewriting rewriting = {.path = path, .changed = changed, .count = count};
    bool good = files_read(&rewriting, why, why_size), changes_main = false;
    for (uint32_t i = 0; i < count; i++)
        changes_main |= belongs_in_main(&rewriting.lines, changed[i].name);
    good = good && (!changes_main || file_replace(&rewriting, path, print_main, why, why_size)) &&
           file_replace(&rewriting, rewritten_path(&rewriting.lines, path), print_rewritten, why, why_size);
    config_lines_free(&rewriting.lines);
    return good;
}
