/* Collects the groups to which the same sentence applies, so that two hundred groups with one problem make one line. A
 * tally is a JSON object. It maps each sentence to an array of groups' figures, in the order of arrival. */
#ifndef LOCKSTEP_CLI_WATCH_TALLY_H
#define LOCKSTEP_CLI_WATCH_TALLY_H

#include "admin/figures.h"

void tally_add(json_t *tally, const char *sentence, const json_t *group);

/* Declares `sentence` and `groups`, and goes through the tally. */
#define TALLY_EACH(sentence, groups, tally)                                                                            \
    for (const char *sentence = json_object_iter_key(json_object_iter(tally)); sentence != NULL;                       \
         sentence = json_object_iter_key(json_object_iter_next(tally, json_object_key_to_iter(sentence))))             \
        for (const json_t *groups = json_object_get(tally, sentence); groups != NULL; groups = NULL)

/* "group a", "groups a and b", or "groups a, b, c and 197 more". */
struct phrase tally_groups(const json_t *groups);
/* "node 1" or "nodes 1, 2 and 3", from an array of numbers. */
struct phrase tally_nodes(const json_t *ids);
/* The numbers alone, with a separator between them. */
struct phrase tally_ids(const json_t *ids, const char *separator);

#endif
