/* From a laid out command to the group that owns its keys, by the table of commands; those inside EXEC are looked at too. */
#ifndef LOCKSTEP_SERVICE_DIRECTORY_DIRECTORY_KEYS_H
#define LOCKSTEP_SERVICE_DIRECTORY_DIRECTORY_KEYS_H

#include "contract/command.h"
#include "service/directory/directory.h"

/* Finds the first of the command's keys for which `test` returns true. Watched keys count. False: there is none. */
typedef bool key_test(void *context, struct span key);
bool command_find_key(const struct command *command, key_test *test, void *context, struct span *out);

/* The group that owns the first of the command's keys that has a group's prefix, or NULL: none has, or it has no
 * keys. What is malformed has none, and the service answers what is wrong with it. */
const struct directory_group *directory_owner_of_command(const struct directory *directory,
                                                         const struct command *command);

/* The patterns of SORT name keys too. The first gives the arguments among which they are, which is none for another
 * command. The second takes the next pattern, and gives the part before its star. */
struct span command_patterns(const struct command *command);
bool command_pattern_next(struct span *rest, struct span *head);

#endif
