/* The text of requirepass: for CONFIG, and for a host that logs in at its own cluster. */
#ifndef LOCKSTEP_FRONT_FRONT_PASSWORD_H
#define LOCKSTEP_FRONT_FRONT_PASSWORD_H

#include <stdbool.h>

struct buffer;
struct front;

enum { FRONT_PASSWORD_TEXT_SIZE = 513 };

/* Has this node heard the text of requirepass, or is there none? The cluster stores only its hash. */
bool front_password_is_known(const struct front *front);
/* Appends what CONFIG GET shows: the text, or else the hash. */
void front_password_print(const struct front *front, struct buffer *out);
/* CONFIG REWRITE has written it, so the next start finds an option that nobody has edited. */
void front_password_was_rewritten(struct front *front);
/* The setting requirepass as it is now; "": there is none, or it is not known. */
void front_password_get(const struct front *front, char out[FRONT_PASSWORD_TEXT_SIZE]);

#endif
