/* For a host that logs in at its own cluster. */
#ifndef LOCKSTEP_FRONT_FRONT_PASSWORD_H
#define LOCKSTEP_FRONT_FRONT_PASSWORD_H

struct front;

enum { FRONT_PASSWORD_TEXT_SIZE = 513 };

/* The setting requirepass as it is now; "": there is none. */
void front_password_get(const struct front *front, char out[FRONT_PASSWORD_TEXT_SIZE]);

#endif
