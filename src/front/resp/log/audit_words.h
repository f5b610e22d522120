/* A command as the record of changes shows it (audit.h). */
#ifndef LOCKSTEP_FRONT_LOG_AUDIT_WORDS_H
#define LOCKSTEP_FRONT_LOG_AUDIT_WORDS_H

#include "front/resp/core/front_internal.h"
#include "front/resp/log/audit.h"

/* Writes the name and the arguments. Passwords and their hashes are left out, and what is too long is cut. */
void audit_print_command(const struct front_call *call, char out[AUDIT_COMMAND_SIZE]);
/* The same for a command that a script has run, whose arguments are not known. */
void audit_print_name(uint16_t op, char out[AUDIT_COMMAND_SIZE]);
/* Escapes a name for use between quotes. */
void audit_print_user(struct span user, char out[AUDIT_USER_SIZE]);

#endif
