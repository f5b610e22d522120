/* A connection to a cluster that outlasts its nodes. It repeats a command at one address after the other until there is
 * an outcome, so every command that is sent through it must be idempotent. */
#ifndef LOCKSTEP_SAGA_SAGA_LINK_H
#define LOCKSTEP_SAGA_SAGA_LINK_H

#include "admin/resp_client.h"

enum {
    SAGA_ADDRESS_SIZE = 264,
    SAGA_WHY_SIZE = 1024,
    SAGA_ANSWER_MS = 3000, /* after which a silent node is left for the next */
};

/* The caller fills in the first group, whose pointers are borrowed, and zeroes the rest. */
struct saga_link {
    const char *addresses; /* as in admin/addresses.h */
    struct reach *reach;   /* also names the user */
    const char *password;  /* NULL: none */
    uint32_t patience_ms;  /* each address is tried once even if that takes longer */

    struct resp_client *client;
    const char *untried; /* the rest of `addresses` */
    bool redirected;     /* `address` is from a MOVED, and is tried next */
    char address[SAGA_ADDRESS_SIZE];
    char why[SAGA_WHY_SIZE]; /* a sentence about the last failure */
};

/* Checks the form of the addresses. OK or ERROR_INVALID. */
int saga_link_check(struct saga_link *link);
void saga_link_close(struct saga_link *link);

/* OK and an answer that is no error, which the caller frees. ERROR_IO: the patience has run out. ERROR_PERMISSION.
 * ERROR_NOT_FOUND: the node lacks the script. ERROR_VERSION: a script has answered SAGAFORMAT. ERROR_BUSY: the command
 * would have to block, and cannot there. ERROR_CORRUPT: any other error of the server. A NULL `sizes` means
 * zero-terminated words. */
int saga_link_ask(struct saga_link *link, int count, const char *const *words, const size_t *sizes,
                  struct resp_value *out);

/* Writes `why`, and returns `error`. */
int saga_link_fail(struct saga_link *link, int error, const char *format, ...) __attribute__((format(printf, 3, 4)));

#endif
