/* Reading a table of demands and distances (site_table.h). */
#include "lab/cli/site_table.h"

#include <errno.h>
#include <iconv.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/utf8.h"

enum { FILE_BYTES_MAX = 64 << 20, CELLS_MAX = PLAN_SITES_MAX + 16 };
static const double NUMBER_MAX = 1e15;

struct reader {
    const char *path;
    char *why;
    size_t why_size;
    uint32_t line;
    char separator;
    char *cells[CELLS_MAX];
    uint32_t cell_count;
    uint32_t demand_column, client_column, column_count;
    uint32_t site_columns[CELLS_MAX];
    const char *titles[CELLS_MAX];
};

static bool refuse(const struct reader *reader, const char *format, ...) __attribute__((format(printf, 2, 3)));
static bool refuse(const struct reader *reader, const char *format, ...)
{
    char text[400], line[24] = "";
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (reader->line > 0)
        snprintf(line, sizeof line, ", line %u", reader->line);
    snprintf(reader->why, reader->why_size, "%s%s: %s", reader->path, line, text);
    return false;
}

/* ---- the text ---- */

/* NULL if the bytes are not in that encoding. */
static char *to_utf8(const char *encoding, char *bytes, size_t size, struct heap *heap)
{
    size_t room = 3 * size;
    char *text = heap_alloc(heap, room + 1), *end = text;
    iconv_t converter = iconv_open("UTF-8", encoding);
    if ((intptr_t)converter == -1)
        return NULL;
    bool good = text != NULL && iconv(converter, &bytes, &size, &end, &room) != (size_t)-1 &&
                memchr(text, 0, (size_t)(end - text)) == NULL;
    iconv_close(converter);
    if (!good) {
        heap_free(heap, text);
        return NULL;
    }
    *end = '\0';
    return text + utf8_mark_size(span_string(text));
}

static char *read_text(const struct reader *reader, struct heap *heap)
{
    FILE *file = strcmp(reader->path, "-") == 0 ? stdin : fopen(reader->path, "rb");
    char *bytes = heap_alloc(heap, FILE_BYTES_MAX + 1), *text = NULL;
    size_t size = file != NULL && bytes != NULL ? fread(bytes, 1, FILE_BYTES_MAX + 1, file) : 0;
    bool wide = size >= 2 && (memcmp(bytes, "\xff\xfe", 2) == 0 || memcmp(bytes, "\xfe\xff", 2) == 0);
    if (file == NULL || bytes == NULL || ferror(file))
        refuse(reader, "cannot read it: %s", strerror(errno));
    else if (size > FILE_BYTES_MAX)
        refuse(reader, "it is larger than the limit of %d MiB", FILE_BYTES_MAX >> 20);
    else if ((text = to_utf8(wide ? "UTF-16" : "UTF-8", bytes, size, heap)) == NULL &&
             (text = to_utf8("WINDOWS-1252", bytes, size, heap)) == NULL)
        refuse(reader, "it is not text; save the table as CSV");
    if (file != NULL && file != stdin)
        fclose(file);
    return text;
}

static char *take_line(struct reader *reader, char **rest)
{
    char *line = *rest, *end = line + strcspn(line, "\r\n");
    if (*line == '\0')
        return NULL;
    *rest = end + (*end != '\0') + (end[0] == '\r' && end[1] == '\n');
    *end = '\0';
    reader->line++;
    return line;
}

/* ---- cells ---- */

/* Ends the cell in place, without its quotes and the spaces around it. */
static char *take_cell(char **rest, char separator)
{
    char *at = *rest + strspn(*rest, separator == '\t' ? " " : " \t"), *cell = at, *end = at;
    bool quoted = *at == '"';
    for (at += quoted; *at != '\0' && (quoted || *at != separator); at++) {
        if (quoted && *at == '"' && at[1] != '"') {
            quoted = false;
            continue;
        }
        at += quoted && *at == '"';
        *end++ = *at;
    }
    *rest = *at != '\0' ? at + 1 : NULL;
    while (end > cell && (end[-1] == ' ' || end[-1] == '\t'))
        end--;
    *end = '\0';
    return cell;
}

/* Empty cells at the end do not count. */
static void cut_cells(struct reader *reader, char *line)
{
    uint32_t count = 0;
    for (reader->cell_count = 0; line != NULL && count < CELLS_MAX; count++) {
        reader->cells[count] = take_cell(&line, reader->separator);
        reader->cell_count = *reader->cells[count] != '\0' ? count + 1 : reader->cell_count;
    }
}

/* A comma is a decimal point, except in a number such as 1,200, where it could separate thousands. The same doubt is
 * about 1.200 between semicolons, which spreadsheets write where the decimal point is a comma. */
static bool read_number(const struct reader *reader, const char *cell, const char *column, double *out)
{
    char text[64], *end;
    snprintf(text, sizeof text, "%s", cell);
    char *comma = strchr(text, ','), *mark = strpbrk(text, reader->separator == ';' ? ",." : ",");
    if (mark != NULL && strspn(mark + 1, "0123456789") == 3 && text[0] != '0')
        return refuse(reader,
                      "the '%c' in '%.40s' under '%.40s' could separate thousands or decimals; leave it out, or add a "
                      "fourth decimal",
                      *mark, cell, column);
    if (comma != NULL)
        *comma = '.';
    *out = strtod(text, &end);
    if (end == text || *end != '\0' || strlen(cell) >= sizeof text || !(*out >= 0 && *out <= NUMBER_MAX))
        return refuse(reader, "'%.40s' under '%.40s' is not a number from 0 to 1e15, without a unit", cell, column);
    return true;
}

/* ---- the table ---- */

static bool is_header(struct reader *reader, char *line)
{
    const char *separators = "\t;,| ";
    while (separators[1] != '\0' && strchr(line, *separators) == NULL)
        separators++;
    reader->separator = *separators;
    cut_cells(reader, line);
    reader->column_count = reader->cell_count;
    for (reader->demand_column = 0; reader->demand_column + 1 < reader->cell_count; reader->demand_column++)
        if (strcasecmp(reader->cells[reader->demand_column], "demand") == 0)
            return reader->separator != ' ' || reader->demand_column <= 1; /* or else it is a word of a title */
    return false;
}

static bool is_for_remarks(const char *title)
{
    static const char *const titles[] = {"note", "notes", "remark", "remarks", "comment", "comments"};
    for (size_t i = 0; i < sizeof titles / sizeof titles[0]; i++)
        if (strcasecmp(title, titles[i]) == 0)
            return true;
    return false;
}

static bool read_header(struct reader *reader, char **rest, struct site_table *out)
{
    char *line;
    while ((line = take_line(reader, rest)) != NULL && (*line == '#' || !is_header(reader, line))) {
    }
    if (line == NULL) {
        reader->line = 0;
        return refuse(reader,
                      "it has no header such as `client,demand,SITE,SITE`; the sites follow the column `demand`");
    }
    uint32_t count = 0;
    for (uint32_t column = 0; column < reader->column_count; column++) {
        reader->titles[column] = reader->cells[column];
        if (strcasecmp(reader->titles[column], "client") == 0)
            reader->client_column = column;
        else if (column > reader->demand_column && !is_for_remarks(reader->titles[column]))
            reader->site_columns[count++] = column;
    }
    out->sites.site_count = count;
    if (count == 0)
        return refuse(reader, "no site follows the column `demand`");
    if (count > PLAN_SITES_MAX || reader->column_count == CELLS_MAX)
        return refuse(reader, "there are more than the limit of %d sites", PLAN_SITES_MAX);
    for (uint32_t site = 0; site < count; site++) {
        out->names[site] = reader->titles[reader->site_columns[site]];
        if (*out->names[site] == '\0')
            return refuse(reader, "column %u has no name of a site", reader->site_columns[site] + 1);
        for (uint32_t earlier = 0; earlier < site; earlier++)
            if (strcmp(out->names[earlier], out->names[site]) == 0)
                return refuse(reader, "the site '%.40s' has two columns", out->names[site]);
    }
    return true;
}

/* The columns before `demand` describe the client. One with numbers may be meant as a site, unless it has no title, as
 * a column of row numbers does not. */
static bool has_no_early_site(const struct reader *reader)
{
    for (uint32_t column = 0; column < reader->demand_column; column++) {
        const char *cell = reader->cells[column], *title = reader->titles[column];
        if (column != reader->client_column && *title != '\0' && !is_for_remarks(title) && *cell != '\0' &&
            cell[strspn(cell, "0123456789.,")] == '\0')
            return refuse(reader,
                          "the column '%.40s' has numbers, but stands before `demand`; move it behind that if it is a "
                          "site, or else delete it",
                          title);
    }
    return true;
}

static bool read_row(const struct reader *reader, const struct site_table *table, double *demand, double *distances)
{
    if (reader->cell_count <= reader->site_columns[table->sites.site_count - 1] ||
        reader->cell_count > reader->column_count)
        return refuse(reader,
                      "it has %u cells, and the header has %u; each client needs a demand and a distance to "
                      "every site",
                      reader->cell_count, reader->column_count);
    if (reader->client_column < reader->cell_count && strcasecmp(reader->cells[reader->client_column], "total") == 0)
        return refuse(reader, "a row of totals would count as a client; delete it, or give the client another name");
    bool good = has_no_early_site(reader) &&
                read_number(reader, reader->cells[reader->demand_column], "demand", demand);
    for (uint32_t site = 0; good && site < table->sites.site_count; site++)
        good = read_number(reader, reader->cells[reader->site_columns[site]], table->names[site], &distances[site]);
    return good;
}

bool site_table_read(struct site_table *out, const char *path, struct heap *heap, char *why, size_t why_size)
{
    struct reader reader = {.path = path, .why = why, .why_size = why_size};
    struct plan_sites *sites = &out->sites;
    char *rest = read_text(&reader, heap);
    if (rest == NULL || !read_header(&reader, &rest, out))
        return false;
    double *demands = heap_alloc(heap, PLAN_CLIENTS_MAX * sizeof *demands);
    double *distances = heap_alloc(heap, (size_t)PLAN_CLIENTS_MAX * sites->site_count * sizeof *distances);
    if (demands == NULL || distances == NULL)
        return refuse(&reader, "there is no memory for the table");
    *sites = (struct plan_sites){sites->site_count, 0, demands, distances};
    for (char *line; (line = take_line(&reader, &rest)) != NULL;) {
        bool is_comment = line[0] == '#' && line[1] == ' ';
        cut_cells(&reader, line);
        if (is_comment || reader.cell_count == 0)
            continue;
        if (sites->client_count == PLAN_CLIENTS_MAX)
            return refuse(&reader, "there are more than the limit of %d clients; add up those that are near each other",
                          PLAN_CLIENTS_MAX);
        if (!read_row(&reader, out, &demands[sites->client_count],
                      &distances[(size_t)sites->client_count * sites->site_count]))
            return false;
        sites->client_count++;
    }
    return sites->client_count > 0 || refuse(&reader, "no client follows the header");
}
