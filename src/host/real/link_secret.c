/* The proof of the peer secret (link_secret.h). */
#include "host/real/link_secret.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/sha256.h"
#include "contract/header.h"
#include "contract/level.h"
#include "front/resp/core/front.h"
#include "host/real/transport_internal.h"
#include "node/node_members.h"

enum { MARK = 1 }; /* in the slot of a greeting's header */
enum { BY_SECRET, BY_PASSWORD };
enum verdict_kind { VERDICT_RIGHT = 1, VERDICT_WRONG, VERDICT_UNKNOWN, VERDICT_TURN };

static const uint8_t claim_nonce[crypto_secretbox_NONCEBYTES] = {1}, verdict_nonce[crypto_secretbox_NONCEBYTES] = {2};

#define HOW_TO_LOG_IN                                                                                                  \
    "with the cluster's requirepass, or with REDISCLI_AUTH and LOCKSTEP_CLI_USER of a user that may run MEMBER.ADMIT"

bool link_demands_secret(const struct link *link)
{
    const struct front *front = link->transport->front;
    return link->tls == NULL && front != NULL && front_demands_peer_secret(front);
}

static const uint8_t *own_secret(const struct link *link)
{
    return link->transport->front != NULL ? front_peer_secret(link->transport->front) : NULL;
}

static bool is_marked(const uint8_t *greeting)
{
    struct header header;
    header_decode(greeting, &header);
    return header.slot == MARK;
}

void link_mark_greeting(struct link *link, const struct greeting *heard)
{
    if (!link_demands_secret(link) && (heard == NULL || link->tls != NULL || !is_marked(link->received)))
        return;
    struct header header;
    header_decode(link->greeting, &header);
    header.slot = MARK;
    header.position = header.position > LEVEL_PEER_SECRET ? header.position : LEVEL_PEER_SECRET;
    randombytes_buf(&header.synced, sizeof header.synced);
    header_seal(0, &header, span_of(link->greeting + HEADER_SIZE, header.length), (struct span){0}, link->greeting);
}

static void derive_key(const struct link *link, const struct secret_claim *claim, struct span known,
                       uint8_t out[crypto_secretbox_KEYBYTES])
{
    struct sha256 sha;
    sha256_begin(&sha);
    sha256_add(&sha, link->proof.greetings_digest, sizeof link->proof.greetings_digest);
    sha256_add(&sha, claim->nonce, sizeof claim->nonce);
    sha256_add(&sha, known.data, known.size);
    sha256_end(&sha, out);
}

static void append(struct link *link, const void *bytes, size_t size)
{
    memcpy(link->greeting + link->greeting_size, bytes, size);
    link->greeting_size += size;
}

size_t link_proof_size(const struct link *link)
{
    return link->peer != NULL ? sizeof(struct secret_verdict) : sizeof(struct secret_claim);
}

/* ---- the dialler ---- */

static bool is_usable(const char *password)
{
    return password != NULL && password[0] != '\0' && strlen(password) < CLAIM_PASSWORD_SIZE;
}

/* The login of the subcommands and the node's own password take turns. NULL: it has neither. */
static const char *choose_login(struct transport *transport, const char **user)
{
    const char *of_tools = getenv("REDISCLI_AUTH"), *named = getenv("LOCKSTEP_CLI_USER");
    bool takes_own = is_usable(transport->password) && (!is_usable(of_tools) || transport->logins++ % 2 == 0);
    *user = !takes_own && named != NULL && named[0] != '\0' ? named : USER_DEFAULT;
    return takes_own ? transport->password : is_usable(of_tools) ? of_tools : NULL;
}

/* Whoever has the dialled address could try guesses on that box, so only a node that may need it sends one. */
static void claim_by_password(struct link *link, struct secret_claim *claim)
{
    struct transport *transport = link->transport;
    bool is_new = own_secret(link) == NULL || (!transport->client && node_cluster_number(transport->node) == 0);
    const char *user, *password = is_new && transport->front != NULL ? choose_login(transport, &user) : NULL;
    if (password == NULL)
        return;
    uint8_t hash[USER_HASH_SIZE], padded[CLAIM_PASSWORD_SIZE] = {0};
    memcpy(padded, password, strlen(password) + 1);
    user_hash(span_string(password), hash);
    derive_key(link, claim, span_of(hash, sizeof hash), link->proof.keys[BY_PASSWORD]);
    snprintf(claim->user, sizeof claim->user, "%s", user);
    crypto_secretbox_easy(claim->by_password, padded, sizeof padded, claim_nonce, link->proof.keys[BY_PASSWORD]);
    sodium_memzero(padded, sizeof padded);
}

/* A key that this node lacks stays random, so that no verdict opens with it. */
static void send_claim(struct link *link)
{
    struct secret_claim claim = {0};
    randombytes_buf(claim.nonce, sizeof claim.nonce);
    randombytes_buf(link->proof.keys, sizeof link->proof.keys);
    if (own_secret(link) != NULL)
        derive_key(link, &claim, span_of(own_secret(link), PEER_SECRET_SIZE), link->proof.keys[BY_SECRET]);
    crypto_secretbox_easy(claim.by_secret, claim.nonce, 0, claim_nonce, link->proof.keys[BY_SECRET]);
    claim_by_password(link, &claim);
    append(link, &claim, sizeof claim);
}

/* Those that it has taken while it knew no secret may be strangers. */
static void drop_unproved(struct transport *transport)
{
    for (uint32_t i = 0; i < transport->peer_count; i++) {
        const struct link *link = transport->peers[i]->link;
        if (link != NULL && link->tls == NULL && !link->proof.is_given)
            peer_lost(transport->peers[i], "it has yet to prove the peer secret");
    }
}

static enum proof_step hear_verdict(struct link *link, const char **why)
{
    const struct secret_verdict *verdict = &link->proof.received.verdict;
    bool had_secret = own_secret(link) != NULL;
    for (int key = BY_SECRET; verdict->kind == VERDICT_RIGHT && key <= BY_PASSWORD; key++) {
        uint8_t secret[PEER_SECRET_SIZE];
        if (crypto_secretbox_open_easy(secret, verdict->secret, sizeof verdict->secret, verdict_nonce,
                                       link->proof.keys[key]) != 0)
            continue;
        front_take_peer_secret(link->transport->front, secret);
        if (!had_secret)
            drop_unproved(link->transport);
        return PROOF_DONE;
    }
    if (verdict->kind != VERDICT_WRONG)
        *why = "it does not know the cluster's peer secret; start it " HOW_TO_LOG_IN;
    else if (had_secret)
        *why = "it has another peer secret than this node; if this data directory is of an earlier cluster, give the "
               "node an empty one";
    else
        *why = "its cluster has a login, and this node lacks the peer secret; start this node " HOW_TO_LOG_IN;
    return verdict->kind == VERDICT_TURN ? PROOF_TURNED : PROOF_REFUSED;
}

/* ---- the side that was dialled ---- */

static bool opens_by_hash(const struct link *link, const uint8_t hash[USER_HASH_SIZE],
                          uint8_t key[crypto_secretbox_KEYBYTES])
{
    const struct secret_claim *claim = &link->proof.received.claim;
    uint8_t password[CLAIM_PASSWORD_SIZE], its_hash[USER_HASH_SIZE];
    derive_key(link, claim, span_of(hash, USER_HASH_SIZE), key);
    if (crypto_secretbox_open_easy(password, claim->by_password, sizeof claim->by_password, claim_nonce, key) != 0)
        return false;
    user_hash(span_of(password, strnlen((const char *)password, sizeof password)), its_hash);
    sodium_memzero(password, sizeof password);
    return user_hashes_equal(its_hash, hash);
}

static bool proves_password(const struct link *link, uint8_t key[crypto_secretbox_KEYBYTES])
{
    const struct secret_claim *claim = &link->proof.received.claim;
    const struct users *users = front_users(link->transport->front);
    struct known_user *user = users_find(users, span_of(claim->user, strnlen(claim->user, sizeof claim->user)));
    if (!user_may_have_peer_secret(user) || !user_has_flag(user->text, "on"))
        return false;
    for (struct span hashes = user_line(user->text, USER_PASSWORDS), hash; user_next_word(&hashes, &hash);)
        if (hash.size == USER_HASH_SIZE && opens_by_hash(link, hash.data, key))
            return true;
    return users_password_is_of(users, user->name) && opens_by_hash(link, users->password_hash, key);
}

static bool proves_secret(const struct link *link, uint8_t key[crypto_secretbox_KEYBYTES])
{
    const struct secret_claim *claim = &link->proof.received.claim;
    uint8_t nothing[1];
    derive_key(link, claim, span_of(own_secret(link), PEER_SECRET_SIZE), key);
    return crypto_secretbox_open_easy(nothing, claim->by_secret, sizeof claim->by_secret, claim_nonce, key) == 0;
}

/* It can prove its password only on a connection of its own. False: it has none, or cannot dial that node. */
static bool dial_back(struct link *link)
{
    struct transport *transport = link->transport;
    struct peer *peer = peer_find(transport, link->proof.greeting.node);
    if (peer == NULL || peer->address == NULL ||
        !(is_usable(transport->password) || is_usable(getenv("REDISCLI_AUTH"))))
        return false;
    peer->dial_at_ns = 0;
    transport_schedule(transport);
    return true;
}

static enum proof_step hear_claim(struct link *link, const char **why)
{
    struct secret_verdict verdict = {.kind = VERDICT_WRONG};
    uint8_t key[crypto_secretbox_KEYBYTES];
    if (own_secret(link) == NULL) {
        verdict.kind = dial_back(link) ? VERDICT_TURN : VERDICT_UNKNOWN;
        *why = "its cluster has a login, and this node lacks the peer secret; start this node " HOW_TO_LOG_IN;
    } else if (proves_secret(link, key) || proves_password(link, key)) {
        verdict.kind = VERDICT_RIGHT;
        crypto_secretbox_easy(verdict.secret, own_secret(link), PEER_SECRET_SIZE, verdict_nonce, key);
        front_take_peer_secret(link->transport->front, own_secret(link));
    } else {
        *why = "it does not know the cluster's peer secret; start it " HOW_TO_LOG_IN;
    }
    append(link, &verdict, sizeof verdict);
    return verdict.kind == VERDICT_RIGHT ? PROOF_DONE : verdict.kind == VERDICT_TURN ? PROOF_TURNED : PROOF_REFUSED;
}

/* ---- both ---- */

enum proof_step link_begin_proof(struct link *link, const struct greeting *heard, size_t size, const char **why)
{
    bool dials = link->peer != NULL;
    struct span own = span_of(link->greeting, link->greeting_size), other = span_of(link->received, size);
    bool is_agreed = link->tls == NULL && is_marked(dials ? other.data : own.data);
    if (!is_agreed && !link_demands_secret(link))
        return PROOF_DONE;
    if (!is_agreed || heard->card.level < LEVEL_PEER_SECRET) {
        *why = heard->card.level < LEVEL_PEER_SECRET
                   ? "this cluster has a login, and that build cannot prove the peer secret; upgrade it"
                   : "it was not asked for the peer secret, which this node now demands";
        return PROOF_REFUSED;
    }
    struct sha256 sha;
    sha256_begin(&sha);
    sha256_add(&sha, (dials ? own : other).data, (dials ? own : other).size);
    sha256_add(&sha, (dials ? other : own).data, (dials ? other : own).size);
    sha256_end(&sha, link->proof.greetings_digest);
    link->proof.greeting = *heard;
    link->proof.greeting_size = size;
    link->proof.is_awaited = true;
    if (dials)
        send_claim(link);
    return PROOF_AWAITED;
}

enum proof_step link_hear_proof(struct link *link, const char **why)
{
    enum proof_step step = link->peer != NULL ? hear_verdict(link, why) : hear_claim(link, why);
    link->proof.is_awaited = false;
    link->proof.is_given = step == PROOF_DONE;
    sodium_memzero(link->proof.keys, sizeof link->proof.keys);
    return step;
}

void transport_guard(struct transport *transport, struct front *front, const char *password)
{
    transport->front = front;
    transport->password = password;
}
