/* The last point of a standby site whose replicas share the shards (node/backup/standby.h).
 *
 * All of the site's data may not fit into one machine's memory. So its nodes are opened one at a time, and their copies
 * are written to a scratch file. A point takes each group from any copy in which its round is whole. */
#ifndef LOCKSTEP_CLI_BACKUP_SITE_POINT_H
#define LOCKSTEP_CLI_BACKUP_SITE_POINT_H

#include <stdio.h>

#include "tools/rebuild/sources/copy_chapter.h"

struct site_copies;

/* It takes the file over, which is empty and open for reading and writing. All of these end the program if memory is
 * lacking, or if a file cannot be read or written. */
struct site_copies *site_copies_create(FILE *scratch);
void site_copies_free(struct site_copies *site);
/* Adds the streams of a replica, and the file with its point. The node is not needed afterwards. */
void site_copies_add(struct site_copies *site, struct node *node);

/* With `takes_partial` the point may lack shards that were down (backup/points.h). False: there is none. The chapter
 * belongs to `site`, and the caller frees only the survey. */
bool site_point_find(struct site_copies *site, bool takes_partial, struct chosen_point *out);
/* Is the last round that the site has a partial one? */
bool site_has_later_partial_point(struct site_copies *site);
/* Calls `found` for each group of which the site has no copy (`until_ns` is 0), or only one that ends some seconds
 * before that of the first group. */
void site_copies_lacks(const struct site_copies *site, void (*found)(const char *group, int64_t until_ns));

#endif
