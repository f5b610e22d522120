/* The figures of one node, from which metrics, probes, findings, the dashboard and `top` are all made: the object of
 * LOCKSTEP STATUS, with the fields of INFO under "info". Tools read the other answers that nodes give in JSON in the
 * same way. A `path` is an entry of access/figure_table.h, such as .disk.writes.usual_us, and must have the type that
 * is asked for. The object may be NULL, or come from a node that writes other types. */
#ifndef LOCKSTEP_ADMIN_FIGURES_H
#define LOCKSTEP_ADMIN_FIGURES_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "access/figure_table.h"

/* From the answers of both commands; "a=1,b=2" of INFO becomes an object. NULL: that is no status. */
json_t *figures_read(const char *status, const char *info);
/* Adds "info" to a status that is parsed already. */
void figures_add_info(json_t *status, const char *info);

/* What stands there, borrowed; NULL: nothing. */
#define figure_at(object, path) figure_in(object, FIGURE(path))
#define figure_list(object, path) figure_in(object, FIGURE_AS(FIGURE_LIST, path))
/* A number, or a truth as 0 or 1. Else NaN, which is neither below nor above any threshold. */
#define figure(object, path) figure_number_of(figure_in(object, FIGURE_AS(FIGURE_NUMBER | FIGURE_TRUTH, path)))
#define figure_holds(object, path) (figure(object, path) > 0)
/* A whole number, which is exact unless it was read as a real; 0: none. */
#define figure_integer(object, path) figure_integer_of(figure_in(object, FIGURE_AS(FIGURE_NUMBER, path)))
/* Of a node or a group, or another small number without a unit; 0: none. */
#define figure_id(object, path) id_in(figure_in(object, FIGURE_AS(FIGURE_PLAIN, path)))
/* "": none. */
#define figure_text(object, path) figure_text_of(figure_in(object, FIGURE_AS(FIGURE_TEXT, path)))
/* The element of an array that has this id at that path; NULL: none. */
#define figure_find(array, path, id) figure_element(array, FIGURE_AS(FIGURE_PLAIN, path), id)
/* Gives the object a member with the last name of the path. It takes over the value, and ignores NULL. */
#define figure_set(object, path, value) ((void)json_object_set_new(object, FIGURE_NAME(path), value))

/* The same in two steps, for a figure that is chosen at run time, or for an element of an array. */
json_t *figure_in(const json_t *object, struct figure figure);
double figure_number_of(const json_t *value);
long long figure_integer_of(const json_t *value);
uint32_t id_in(const json_t *value);
const char *figure_text_of(const json_t *value);
json_t *figure_element(const json_t *array, struct figure figure, uint32_t id);

/* Declares `item`, and goes through an array, which may be NULL. */
#define FOR_EACH(item, array)                                                                                          \
    for (size_t item##_place = 0; item##_place < json_array_size(array); item##_place++)                               \
        for (json_t *item = json_array_get(array, item##_place); item != NULL; item = NULL)

/* Inserts the item before the last elements that it `precedes`, and keeps at most `count_max` elements. */
void insert_in_order(json_t *array, json_t *item, bool (*precedes)(const json_t *item, const json_t *other),
                     size_t count_max);

/* Any bytes as a string that a terminal can show. Control characters, marks that change the direction of the text,
 * and what is no UTF-8 become \xHH. */
json_t *printable(const char *bytes, size_t size);
json_t *printable_text(const char *text);

/* A text that is built piece by piece. What does not fit is left out. */
struct phrase {
    char text[1024];
};
__attribute__((format(printf, 1, 2))) struct phrase phrase_of(const char *format, ...);
__attribute__((format(printf, 2, 3))) void phrase_add(struct phrase *phrase, const char *format, ...);

/* For people: "1.5 ms", "20 MiB"; "-" for NaN. */
struct amount {
    char text[32];
};
struct amount amount_of_us(double us);
struct amount amount_of_bytes(double bytes);
struct amount amount_of_count(double count);

#endif
