/* Tables of figures (table.h). */
#include "admin/table.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/panic.h"

struct column {
    int width;
    bool right;
};

struct cell {
    const char *text;
    int size, width; /* bytes, characters */
};

void table_row(struct table *table, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    size_t size = (size_t)vsnprintf(NULL, 0, format, arguments) + 1;
    va_end(arguments);
    table->rows = realloc(table->rows, table->size + size);
    invariant(table->rows != NULL, "there is memory for a table");
    va_start(arguments, format);
    vsnprintf(table->rows + table->size, size, format, arguments);
    va_end(arguments);
    table->size += size;
}

void table_clear(struct table *table)
{
    free(table->rows);
    table->rows = NULL;
    table->size = 0;
}

/* Moves `rest` on; to NULL behind the last cell. */
static struct cell next_cell(const char **rest)
{
    struct cell cell = {.text = *rest, .size = (int)strcspn(*rest, "\t")};
    for (int i = 0; i < cell.size; i++)
        cell.width += (cell.text[i] & 0xc0) != 0x80;
    *rest = cell.text[cell.size] == '\t' ? cell.text + cell.size + 1 : NULL;
    return cell;
}

static size_t cell_count(const char *row)
{
    size_t count = 0;
    for (; row != NULL; count++)
        next_cell(&row);
    return count;
}

static void measure_columns(const struct table *table, struct column *columns)
{
    for (size_t at = 0; at < table->size; at += strlen(table->rows + at) + 1) {
        const char *rest = table->rows + at;
        size_t count = cell_count(rest);
        invariant(count <= TABLE_COLUMNS_MAX, "a table has at most TABLE_COLUMNS_MAX columns");
        count -= count < cell_count(table->rows);
        for (struct column *column = columns; column < columns + count; column++) {
            struct cell cell = next_cell(&rest);
            column->width = cell.width > column->width ? cell.width : column->width;
            column->right |= table->alignment == NULL && cell.text[0] >= '0' && cell.text[0] <= '9';
        }
    }
    for (size_t i = 0; table->alignment != NULL && table->alignment[i] != '\0' && i < TABLE_COLUMNS_MAX; i++)
        columns[i].right = table->alignment[i] == 'r';
}

static void write_cells(const char *rest, const struct column *column, bool markdown, FILE *out)
{
    for (; rest != NULL; column++) {
        struct cell cell = next_cell(&rest);
        int gap = column->width > cell.width ? column->width - cell.width : 0;
        if (markdown)
            fprintf(out, "| %.*s %s", cell.size, cell.text, rest == NULL ? "|" : "");
        else
            fprintf(out, "%*s%.*s%*s", column->right ? gap : 0, "", cell.size, cell.text,
                    rest == NULL ? 0 : 2 + (column->right ? 0 : gap), "");
    }
}

void table_write(const struct table *table, bool markdown, FILE *out)
{
    struct column columns[TABLE_COLUMNS_MAX] = {0};
    measure_columns(table, columns);
    for (size_t at = 0; at < table->size; at += strlen(table->rows + at) + 1) {
        bool styled = at == 0 && table->head_style != NULL;
        fprintf(out, "%*s", table->indent, "");
        if (styled)
            fprintf(out, "\033[%sm", table->head_style);
        write_cells(table->rows + at, columns, markdown, out);
        fputs(styled ? "\033[m\n" : "\n", out);
        size_t rules = markdown && at == 0 ? cell_count(table->rows) : 0;
        for (size_t i = 0; i < rules; i++)
            fprintf(out, "|---%s%s", columns[i].right ? ":" : "", i + 1 == rules ? "|\n" : "");
    }
}
