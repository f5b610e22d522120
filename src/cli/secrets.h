/* Keeping passwords and keys from the other users of a machine. */
#ifndef LOCKSTEP_CLI_SECRETS_H
#define LOCKSTEP_CLI_SECRETS_H

/* From now on a crash of this process writes none of its memory anywhere. */
void secrets_forbid_dumps(void);

#endif
