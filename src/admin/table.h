/* A table as aligned text or as Markdown, for measurements and for the subcommands.
 *
 *     struct table table = {0};
 *     table_row(&table, "protocol\tmembers");          the first row is the head
 *     table_row(&table, "%s\t%u", name, count);
 *     table_write(&table, false, stdout);
 *     table_clear(&table);
 *
 * Each column is as wide as its widest cell. The last cell of a row that is shorter than the head runs on across the
 * remaining columns. */
#ifndef LOCKSTEP_LAB_MEASURE_TABLE_H
#define LOCKSTEP_LAB_MEASURE_TABLE_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

enum { TABLE_COLUMNS_MAX = 24 }; /* more break an invariant */

struct table {
    /* 'l' or 'r' for each column; those beyond its end are aligned to the left. With NULL a column is aligned to the
     * right if one of its cells begins with a digit. */
    const char *alignment;
    const char *head_style; /* the parameters of a terminal's escape sequence, such as "1" for bold; may be NULL */
    int indent;

    char *rows; /* one after the other, each with a zero at its end */
    size_t size;
};

/* Cells are UTF-8, with tabs between them. */
void table_row(struct table *table, const char *format, ...) __attribute__((format(printf, 2, 3)));
void table_write(const struct table *table, bool markdown, FILE *out);
/* Frees the rows. The table can then be filled again. */
void table_clear(struct table *table);

#endif
