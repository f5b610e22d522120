/* WORKLOAD_ALL: clients that ask commands of all families, in four databases.
 *
 * Commands of the checked forms go to a list, a set, a sorted set and a stream in each of the databases 0 and 1, and
 * are the run's history. The others go to other keys, and are judged by the members' digests alone. What could change a
 * checked key in another way tears the history, so that a plan from which requests were taken raises no false alarm. */
#ifndef LOCKSTEP_HOST_WORLD_FAMILIES_H
#define LOCKSTEP_HOST_WORLD_FAMILIES_H

#include "lab/world/world_state.h"

#define FAMILIES_CHECKED "checked-" /* begins the names of those keys */

/* Patterns (world_families_words.c). In one, a|b is either word, and $x is drawn as families_choices(x) says; but $u is
 * unlike any other word of the run, and $b is long. */
const char *families_choices(char name);
extern const struct world_form families_forms[];
extern const char *const families_commands[], *const families_controls[]; /* the latter are for no transaction */
extern const size_t families_form_count, families_command_count, families_control_count;

/* What a client asks by itself. */
void families_ask(struct world *world, struct client *client, uint32_t node);

/* Of a request that is being written. True: it is an operation on `key`, and `out` says which; spans lie in the words.
 */
bool families_note(struct world *world, struct client *client, const struct words *words, struct world_operation *out,
                   struct span *key);
/* Of an answer that is no error. */
void families_answered(struct client *client, const struct expected *expected);

#endif
