/* A connection to a cluster that outlasts its nodes. It repeats a command at one address after the other until there is
 * an outcome, so every command that is sent through it must be idempotent. */
#ifndef LOCKSTEP_SAGA_SAGA_LINK_H
#define LOCKSTEP_SAGA_SAGA_LINK_H

#include "admin/failover.h"

enum {
    SAGA_WHY_SIZE = 1024,
    SAGA_ANSWER_MS = 3000, /* after which a silent node is left for the next */
};

struct saga_link {
    struct failover nodes;
    uint32_t patience_ms;    /* each address is tried once even if that takes longer */
    char why[SAGA_WHY_SIZE]; /* a sentence about the last failure */
};

/* For a link that is all zeros. `reach` also names the user; it and the password, which may be NULL, are borrowed. OK,
 * or ERROR_INVALID if the addresses do not have the form of admin/addresses.h. */
int saga_link_init(struct saga_link *link, const char *addresses, struct reach *reach, const char *password,
                   uint32_t patience_ms);
void saga_link_close(struct saga_link *link);

/* OK and an answer that is no error, which the caller frees. ERROR_IO: the patience has run out. ERROR_PERMISSION.
 * ERROR_NOT_FOUND: the node lacks the script. ERROR_VERSION: a script has answered SAGAFORMAT. ERROR_BUSY: the command
 * would have to block, and cannot there. ERROR_CORRUPT: any other error of the server. The words are as for
 * cluster_ask_sized. */
int saga_link_ask(struct saga_link *link, const char *const *words, const size_t *sizes, struct resp_value *out);

/* Writes `why`, and returns `error`. */
int saga_link_fail(struct saga_link *link, int error, const char *format, ...) __attribute__((format(printf, 3, 4)));

#endif
