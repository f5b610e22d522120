/* The list of what cannot be imported (unsupported.h). */
#include "tools/moving/unsupported.h"

#include <stdio.h>

#include "base/hash.h"
#include "service/commands.h"

enum { REFUSED_NAMES_MAX = 20 };

/* Begins a line of the list and returns where it goes, or NULL if this one is not shown. What is skipped is listed in
 * full on standard output. A refusal names only the first few. */
static FILE *begin_line(struct unsupported *list, int64_t count)
{
    bool shown = list->skip || list->named.count <= REFUSED_NAMES_MAX;
    FILE *out = list->skip ? stdout : stderr;
    list->count += count;
    if (shown)
        fputs(list->skip ? "left out: " : "lockstep import: ", out);
    return shown ? out : NULL;
}

static bool is_new(struct unsupported *list, int64_t db, struct span name)
{
    list->named.heap = moving_heap();
    uint32_t *place = map_at(&list->named, hash_keyed((uint64_t[]){(uint64_t)db, 0}, name.data, name.size));
    moving_require_memory(place != NULL);
    bool new = *place == MAP_NONE;
    *place = 0;
    return new;
}

void unsupported_key(struct unsupported *list, int64_t db, struct span key, const char *why)
{
    FILE *out = is_new(list, db, key) ? begin_line(list, 1) : NULL;
    if (out == NULL)
        return;
    fprintf(out, "in database %" PRId64 ", the key ", db);
    moving_print_quoted(out, key);
    fprintf(out, " %s\n", why);
    fflush(out);
}

void unsupported_library(struct unsupported *list, struct span name, const char *why)
{
    FILE *out = is_new(list, -1, name) ? begin_line(list, 1) : NULL;
    if (out == NULL)
        return;
    fprintf(out, "the function library %s %s\n", moving_quoted(name), why);
    fflush(out);
}

void unsupported_database(struct unsupported *list, int64_t db, int64_t count)
{
    FILE *out = begin_line(list, count);
    if (out != NULL)
        fprintf(out, "database %" PRId64 " " UNSUPPORTED_DATABASE " (keys: %" PRId64 ")\n", db, count);
}

void unsupported_refuse(const struct unsupported *list)
{
    if (list->count > 0 && !list->skip)
        moving_fail("keys and libraries that lockstep cannot take: %" PRId64 "%s. Delete or convert them in the "
                    "source, or say --skip-unsupported, which leaves them out and lists them all",
                    list->count, list->named.count > REFUSED_NAMES_MAX ? ", of which the first are named above" : "");
}

bool unsupported_engine(struct span code, struct span *name)
{
    size_t word = 0, line = 0;
    while (word < code.size && code.data[word] > ' ')
        word++;
    while (line < code.size && code.data[line] != '\n')
        line++;
    *name = span_of(code.data, line);
    return !command_word_is(span_of(code.data, word), "#!lua");
}
