/* Settings: what a group's protocol is told beside the members and k, such as the votes of each member.
 *
 * They are given when the group is created (`GROUP.CREATE ... WITH name value`), are the same at all members, and never
 * change. A specification holds them as one text, "votes=2,1,1 R=2 W=3". Only the protocol knows what the values mean:
 * it lists the names that it takes, and checks the values (contract/protocol.h). Names are compared in any case. */
#ifndef LOCKSTEP_CONTRACT_SETTINGS_H
#define LOCKSTEP_CONTRACT_SETTINGS_H

#include <stdbool.h>

#include "base/bytes.h"

struct group_spec; /* contract/spec.h */

enum { SETTINGS_SIZE = 128 }; /* bytes of the text, with the zero that ends it */

/* Appends one setting to the text. Returns NULL, or a sentence that says why it cannot; then nothing has changed. */
const char *settings_add(char settings[SETTINGS_SIZE], struct span name, struct span value);
/* The same for each "name=value" of a text that has blanks between them. After an error some may have been added. */
const char *settings_add_all(char settings[SETTINGS_SIZE], struct span text);

/* Takes the next setting off `rest`, which begins as the whole text. False at the end. */
bool settings_next(struct span *rest, struct span *name, struct span *value);
/* The value of the setting with that name. False if it is not given; `settings` may be NULL. */
bool settings_find(const char *settings, const char *name, struct span *value);
/* Is the name one of a list that ends with NULL? The list may be NULL. */
bool settings_name_is_among(struct span name, const char *const *names);

/* The part of spec_check that concerns the settings. OK, or ERROR_INVALID and a sentence. */
int spec_check_settings(const struct group_spec *spec, char *why, size_t why_size);

/* The largest k, up to that of the specification, that its protocol accepts with these settings; 0 if there is none.
 * It is the k of a group for which nobody has named one. */
uint32_t settings_most_faults(const struct group_spec *spec);

#endif
