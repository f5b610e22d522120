/* Tokens, by which a client shows in each call that it has logged in.
 *
 * No node stores them. A token holds the user's name and the time at which it ends. The node that gives it out signs
 * these together with the hash of the password, which the token does not hold. So a token works only while its user has
 * that password, and has nothing from which the password could be learnt or guessed. The version of the users since
 * which that login has been possible (service/users/user_since.h) is signed too. So a revoked token stays revoked, and
 * a new user does not inherit the tokens of a deleted one of that name.
 *
 * A node makes its key when it starts, and keeps the secret half only in memory. The name service keeps the public
 * halves, so a token works at all nodes and outlasts the node that has signed it. Nobody can make a token from the
 * hashes, from a backup or from other tokens.
 *
 * Each use of a token prolongs it. A node remembers that for so many tokens, and forgets first those that have gained
 * least. It tells the name service whenever a token has gained a quarter of its life, and asks there before it refuses
 * one as ended. So a client can take its token to another node, where at least three quarters of its life are left. */
#ifndef LOCKSTEP_ETCD_AUTH_TOKEN_H
#define LOCKSTEP_ETCD_AUTH_TOKEN_H

#include "access/users.h"
#include "proto/http/base64.h"
#include "service/names/names.h"

enum {
    TOKEN_BYTES_MAX = 2 + 3 * 8 + USER_NAME_SIZE_MAX + 64,
    TOKEN_SIZE_MAX = BASE64_SIZE(TOKEN_BYTES_MAX),
    TOKEN_SIGNERS_MAX = 2 * NAMES_SIGNERS_MAX,
    TOKENS_REMEMBERED = 2048,
    TOKEN_USE_SETS = 1024,
    TOKEN_USE_WAYS = 8,
};

/* All zeros but for the first two fields at first. */
struct tokens {
    uint64_t secret[2]; /* which no other node has, nor this one in another start; the key follows from it */
    int64_t life_ns;
    uint64_t made;

    bool has_key;
    uint8_t secret_key[64], public_key[NAMES_SIGNER_SIZE];
    uint32_t signer_count;
    uint8_t signers[TOKEN_SIGNERS_MAX][NAMES_SIGNER_SIZE]; /* that the name service has listed, the newest last */
    /* Digests of tokens with the hashes that they were signed for, since checking a signature is slow. */
    uint8_t genuine[TOKENS_REMEMBERED][16];
    struct token_use {
        uint64_t id; /* the beginning of its signature */
        int64_t end_ns, gain_ns;
        int64_t shared_ns, offered_ns; /* the end that the other nodes can know, and the last that was sent for that */
    } uses[TOKEN_USE_SETS][TOKEN_USE_WAYS];
    bool has_news; /* for the name service */
};

/* This node's public key. */
struct span token_signer(struct tokens *tokens);
/* Takes the name service's list of public keys. */
void token_take_signers(struct tokens *tokens, struct span signers);
bool token_signer_is_listed(struct tokens *tokens);

/* Writes a token that ends with a zero. False: this user cannot log in with this password. */
bool token_make(struct tokens *tokens, const struct users *users, struct span name, struct span password,
                int64_t wall_ns, char out[TOKEN_SIZE_MAX + 1]);

enum token_verdict { TOKEN_VALID, TOKEN_EXPIRED, TOKEN_FALSE };
/* Takes any bytes, and counts as a use. `named` gets the user that they name, or NULL, whatever the verdict is. */
enum token_verdict token_judge(struct tokens *tokens, const struct users *users, struct span token, int64_t wall_ns,
                               struct known_user **named);
/* Is it false for want of its signer's key, which a newer list may have? */
bool token_lacks_signer(const struct tokens *tokens, struct span token);
/* Has it ended as far as this node knows? Then `id` gets its name at the name service. */
bool token_seems_ended(struct tokens *tokens, struct span token, int64_t wall_ns, uint64_t *id);
/* Takes the end that the name service has for it. */
void token_take_end(struct tokens *tokens, struct span token, int64_t end_ns, int64_t wall_ns);

/* Appends the uses that the name service should hear of, as NAMES_OP_PROLONG has them. False: the heap is full. */
bool token_offer_uses(struct tokens *tokens, struct buffer *out);
/* The name service has answered to the last offer. */
void token_offer_was_heard(struct tokens *tokens);

#endif
