/* The tokens of clusters below LEVEL_STEPS, whose older nodes know no others.
 *
 * Such a token holds the password, encrypted under a key that is derived from the password's hash. So whoever has both
 * the token and the hash has the password. Nobody can make one without the password, and so they are still accepted at
 * later levels. */
#ifndef LOCKSTEP_ETCD_AUTH_TOKEN_SEALED_H
#define LOCKSTEP_ETCD_AUTH_TOKEN_SEALED_H

#include "front/etcd/auth/token.h"

/* As token_make. */
bool token_seal(struct tokens *tokens, const struct users *users, struct span name, struct span password,
                int64_t wall_ns, char out[TOKEN_SIZE_MAX + 1]);
/* As token_judge, for a token that has been decoded from base64. */
enum token_verdict token_judge_sealed(const struct users *users, struct span token, int64_t wall_ns,
                                      struct known_user **named);

#endif
