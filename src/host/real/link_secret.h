/* The proof of the peer secret on a plain connection between nodes. With TLS, a node's certificate takes its place.
 *
 * A node that demands the secret *marks* its greeting, and so does one that answers a marked greeting. Only then do two
 * more messages follow, before either side takes the connection:
 *
 *     the dialler's claim    a box that is sealed with the secret. A node that is new to its cluster also sends a user's
 *                            name, and the password in a box that is sealed with the password's hash
 *     the verdict            if a box was right, the secret in one that is sealed with the same key
 *
 * So each side proves that it knows the key, and a new node learns the secret. The keys also depend on both greetings,
 * which name the two nodes, and on a random number from each. A password is proved only to an address that was dialled,
 * and a hash alone does not prove it. What follows on the connection is neither encrypted nor sealed. */
#ifndef LOCKSTEP_HOST_REAL_LINK_SECRET_H
#define LOCKSTEP_HOST_REAL_LINK_SECRET_H

#include <sodium.h>

#include "front/resp/rights/front_secrets.h"
#include "node/node.h"

struct link;

enum { CLAIM_PASSWORD_SIZE = 512 + 1 };

/* Both consist of bytes alone, and are sent as they are. Texts end with a zero. */
struct secret_claim {
    uint8_t nonce[32];
    uint8_t by_secret[crypto_secretbox_MACBYTES];
    char user[USER_NAME_SIZE_MAX + 1]; /* "": it proves no password */
    uint8_t by_password[crypto_secretbox_MACBYTES + CLAIM_PASSWORD_SIZE];
};

struct secret_verdict {
    uint8_t kind; /* enum verdict_kind of link_secret.c */
    uint8_t secret[crypto_secretbox_MACBYTES + PEER_SECRET_SIZE];
};

struct link_proof {
    bool is_awaited; /* the claim, or the verdict */
    bool is_given;
    struct greeting greeting; /* of the other side; it points into link.received */
    size_t greeting_size;
    uint8_t greetings_digest[32];
    uint8_t keys[2][crypto_secretbox_KEYBYTES]; /* of the dialler's two boxes */
    union {
        struct secret_claim claim;
        struct secret_verdict verdict;
    } received;
    size_t received_size;
};

enum proof_step {
    PROOF_DONE,    /* the connection may be taken */
    PROOF_AWAITED, /* link_hear_proof goes on */
    PROOF_REFUSED, /* with a sentence */
    PROOF_TURNED,  /* it is to be closed in silence, since the side that was dialled will dial */
};

bool link_demands_secret(const struct link *link);
/* Marks this node's greeting if a proof is to follow. `heard` is the other side's, or NULL if that is yet to come. */
void link_mark_greeting(struct link *link, const struct greeting *heard);
/* These two may append to link.greeting, which is then to be sent. The first comes after both greetings. */
enum proof_step link_begin_proof(struct link *link, const struct greeting *heard, size_t size, const char **why);
enum proof_step link_hear_proof(struct link *link, const char **why);
/* How many bytes link_hear_proof needs in proof.received. */
size_t link_proof_size(const struct link *link);

#endif
