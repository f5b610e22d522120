/* Keeping passwords and keys from the other users of a machine. */
#ifndef LOCKSTEP_CLI_SECRETS_H
#define LOCKSTEP_CLI_SECRETS_H

/* From now on a crash of this process writes none of its memory anywhere. */
void secrets_forbid_dumps(void);

/* Overwrites what stands before the host of a URL among the process's arguments, which everybody can read. */
void secrets_hide_login(const char *url);

#endif
