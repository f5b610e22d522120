/* The figures of one node, from which metrics, probes, findings, the dashboard and `top` are all made: the object of
 * LOCKSTEP STATUS, with the fields of INFO under "info". Tools read the other
 * answers that nodes give in JSON with the same functions. */
#ifndef LOCKSTEP_ADMIN_FIGURES_H
#define LOCKSTEP_ADMIN_FIGURES_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

/* From the answers of both commands; "a=1,b=2" of INFO becomes an object. NULL: that is no status. */
json_t *figures_read(const char *status, const char *info);
/* Adds "info" to a status that is parsed already. */
void figures_add_info(json_t *status, const char *info);

/* What stands at a path such as "disk.writes.usual_us", borrowed; NULL: nothing. */
json_t *figure_at(const json_t *object, const char *path);
/* A number, or a truth as 0 or 1. Else NaN, which is neither below nor above any threshold. */
double figure(const json_t *object, const char *path);
bool figure_holds(const json_t *object, const char *path);
/* A whole number, which is exact unless it was read as a real; 0: none. */
long long figure_integer(const json_t *object, const char *path);
/* Of a node or a group; 0: none. */
uint32_t figure_id(const json_t *object, const char *path);
/* "": none. */
const char *figure_text(const json_t *object, const char *path);
/* The element of an array that has this id at that path; NULL: none. */
json_t *figure_find(const json_t *array, const char *path, uint32_t id);

/* Declares `item`, and goes through an array, which may be NULL. */
#define FOR_EACH(item, array)                                                                                          \
    for (size_t item##_place = 0; item##_place < json_array_size(array); item##_place++)                               \
        for (json_t *item = json_array_get(array, item##_place); item != NULL; item = NULL)

/* Any bytes as a string that a terminal can show. Control characters, marks that change the direction of the text,
 * and what is no UTF-8 become \xHH. */
json_t *printable(const char *bytes, size_t size);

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
