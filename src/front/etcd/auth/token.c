/* Tokens (token.h), by libsodium's Ed25519 and BLAKE2b.
 *
 *     token  =  base64 of: head, signature of the head, the password's hash and the u64 version since which it admits
 *     head   =  u16 SIGNED, the signer's name, i64 wall time of its end, u64 serial number, the user's name
 *
 * A signer's name is the first eight bytes of its public key. No client learns the rest, without which a guess of the
 * password cannot be tried against the signature.
 *
 * If any password will do, the hash of all zeros stands for its hash. Nothing
 * here asks the system for randomness, so a simulation repeats its tokens. */
#include "front/etcd/auth/token.h"

#include <sodium.h>

#include "access/proof.h"
#include "base/panic.h"
#include "service/users/user_since.h"

enum {
    SIGNED = 0xffff, /* the kind of token */
    SIGNER_AT = 2,
    END_AT = SIGNER_AT + 8,
    SERIAL_AT = END_AT + 8,
    NAME_AT = SERIAL_AT + 8,
    SIGNATURE_SIZE = crypto_sign_BYTES,
    UNSHOWN_SIZE = USER_HASH_SIZE + USERS_VERSION_SIZE,
    SIGNED_SIZE_MAX = NAME_AT + USER_NAME_SIZE_MAX + SIGNATURE_SIZE,
};
_Static_assert(sizeof((struct tokens *)NULL)->secret_key == crypto_sign_SECRETKEYBYTES &&
                   NAMES_SIGNER_SIZE == crypto_sign_PUBLICKEYBYTES && (int)SIGNED_SIZE_MAX == (int)TOKEN_BYTES_MAX,
               "keys and tokens have room");

static const uint8_t no_hash[USER_HASH_SIZE];

/* ---- signers ---- */

static const uint8_t *find_signer(const struct tokens *tokens, const uint8_t *name)
{
    for (uint32_t i = tokens->signer_count; i-- > 0;)
        if (load_u64(tokens->signers[i]) == load_u64(name))
            return tokens->signers[i];
    return NULL;
}

/* A node takes its own tokens also before the name service has listed its key. */
static const uint8_t *find_key(const struct tokens *tokens, const uint8_t *name)
{
    bool is_own = tokens->has_key && load_u64(tokens->public_key) == load_u64(name);
    return is_own ? tokens->public_key : find_signer(tokens, name);
}

struct span token_signer(struct tokens *tokens)
{
    static const uint8_t purpose[] = "the key that signs tokens for etcd's API";
    uint8_t secret[16], seed[crypto_sign_SEEDBYTES];
    if (!tokens->has_key) {
        store_u64(secret, tokens->secret[0]);
        store_u64(secret + 8, tokens->secret[1]);
        tokens->has_key = crypto_generichash(seed, sizeof seed, purpose, sizeof purpose - 1, secret, sizeof secret) ==
                              0 &&
                          crypto_sign_seed_keypair(tokens->public_key, tokens->secret_key, seed) == 0;
        invariant(tokens->has_key, "libsodium makes a key from any secret");
    }
    return span_of(tokens->public_key, sizeof tokens->public_key);
}

/* A list may come from a copy that lags, so it only adds to what is known. */
void token_take_signers(struct tokens *tokens, struct span signers)
{
    for (const uint8_t *key; (key = span_take(&signers, NAMES_SIGNER_SIZE)) != NULL;) {
        if (find_signer(tokens, key) != NULL)
            continue;
        if (tokens->signer_count == TOKEN_SIGNERS_MAX)
            memmove(tokens->signers, tokens->signers + 1, --tokens->signer_count * sizeof tokens->signers[0]);
        memcpy(tokens->signers[tokens->signer_count++], key, NAMES_SIGNER_SIZE);
    }
}

bool token_signer_is_listed(struct tokens *tokens)
{
    return find_signer(tokens, token_signer(tokens).data) != NULL;
}

/* ---- tokens ---- */

/* What is signed with the head, but is not in the token. */
static void store_unshown(uint8_t out[UNSHOWN_SIZE], const struct known_user *user, const uint8_t *hash)
{
    memcpy(out, hash, USER_HASH_SIZE);
    uint64_t since = user_since(user->text, hash);
    if (hash[0] != 0 && !user_has_hash(user->text, hash) && user->all->password_since > since)
        since = user->all->password_since;
    store_u64(out + USER_HASH_SIZE, since != 0 ? since : users_birth(user->text));
}

bool token_make(struct tokens *tokens, const struct users *users, struct span name, struct span password,
                int64_t wall_ns, char out[TOKEN_SIZE_MAX + 1])
{
    const struct known_user *user = users_find(users, name);
    uint8_t hash[USER_HASH_SIZE], bytes[SIGNED_SIZE_MAX + UNSHOWN_SIZE], signature[SIGNATURE_SIZE];
    user_hash(password, hash);
    if (!users_admit(users, user, hash) || name.size > USER_NAME_SIZE_MAX)
        return false;
    size_t head_size = NAME_AT + name.size;
    store_u16(bytes, SIGNED);
    memcpy(bytes + SIGNER_AT, token_signer(tokens).data, END_AT - SIGNER_AT);
    store_u64(bytes + END_AT, (uint64_t)(wall_ns + tokens->life_ns));
    store_u64(bytes + SERIAL_AT, ++tokens->made);
    memcpy(bytes + NAME_AT, user->name.data, name.size);
    store_unshown(bytes + head_size, user, users_admit(users, user, no_hash) ? no_hash : hash);
    (void)crypto_sign_detached(signature, NULL, bytes, head_size + UNSHOWN_SIZE, tokens->secret_key);
    memcpy(bytes + head_size, signature, SIGNATURE_SIZE);
    base64_encode(span_of(bytes, head_size + SIGNATURE_SIZE), out);
    return true;
}

/* Was it signed for this user and hash? Unless it `checks`, it only looks whether it has found that before. */
static bool is_signed_for(struct tokens *tokens, struct span token, const struct known_user *user, const uint8_t *hash,
                          bool checks)
{
    uint8_t digest[sizeof tokens->genuine[0]], message[SIGNED_SIZE_MAX + UNSHOWN_SIZE];
    size_t head_size = token.size - SIGNATURE_SIZE;
    memcpy(message, token.data, token.size);
    store_unshown(message + token.size, user, hash);
    int status = crypto_generichash(digest, sizeof digest, message, token.size + UNSHOWN_SIZE, NULL, 0);
    invariant(status == 0, "libsodium makes a digest of any bytes");
    uint8_t *remembered = tokens->genuine[load_u32(digest) % TOKENS_REMEMBERED];
    if (!checks)
        return sodium_memcmp(remembered, digest, sizeof digest) == 0;
    const uint8_t *signer = find_key(tokens, token.data + SIGNER_AT);
    store_unshown(message + head_size, user, hash);
    if (signer == NULL ||
        crypto_sign_verify_detached(token.data + head_size, message, head_size + UNSHOWN_SIZE, signer) != 0)
        return false;
    memcpy(remembered, digest, sizeof digest);
    return true;
}

static bool is_genuine(struct tokens *tokens, const struct users *users, const struct known_user *user,
                       struct span token, bool checks)
{
    for (struct span line = user_line(user->text, USER_PASSWORDS), hash; user_next_word(&line, &hash);)
        if (hash.size == USER_HASH_SIZE && is_signed_for(tokens, token, user, hash.data, checks))
            return users_admit(users, user, hash.data);
    if (users_password_is_of(users, user->name) && is_signed_for(tokens, token, user, users->password_hash, checks))
        return users_admit(users, user, users->password_hash);
    return users_admit(users, user, no_hash) && is_signed_for(tokens, token, user, no_hash, checks);
}

/* Empty: it is no base64. */
static struct span decode(struct span token, uint8_t out[TOKEN_SIZE_MAX])
{
    size_t size;
    return span_of(out, token.size <= TOKEN_SIZE_MAX && base64_decode(token, out, &size) ? size : 0);
}

static bool is_signed(struct span bytes)
{
    return bytes.size > NAME_AT + SIGNATURE_SIZE && bytes.size <= SIGNED_SIZE_MAX && load_u16(bytes.data) == SIGNED;
}

/* ---- uses ---- */

static uint64_t id_of(struct span bytes)
{
    return load_u64(bytes.data + bytes.size - SIGNATURE_SIZE);
}

/* What is known of its uses. `place` gets where that is kept, or what it would displace. */
static struct token_use find_use(struct tokens *tokens, struct span bytes, int64_t wall_ns, struct token_use **place)
{
    uint64_t id = id_of(bytes);
    int64_t signed_ns = (int64_t)load_u64(bytes.data + END_AT);
    struct token_use *set = tokens->uses[id % TOKEN_USE_SETS], *best = set;
    for (struct token_use *at = set; at < set + TOKEN_USE_WAYS && best->id != id; at++)
        if (at->id == id || (best->end_ns > wall_ns && (at->end_ns <= wall_ns || at->gain_ns < best->gain_ns)))
            best = at;
    *place = best;
    return best->id == id && best->end_ns > signed_ns
               ? *best
               : (struct token_use){.id = id, .end_ns = signed_ns, .shared_ns = signed_ns};
}

static bool is_news(const struct tokens *tokens, const struct token_use *use)
{
    return use->end_ns - use->shared_ns > tokens->life_ns / 4;
}

/* For a genuine one. False: it has ended. */
static bool use(struct tokens *tokens, struct span bytes, int64_t wall_ns)
{
    struct token_use *place, known = find_use(tokens, bytes, wall_ns, &place);
    if (wall_ns < known.end_ns && wall_ns + tokens->life_ns > known.end_ns) {
        *place = known;
        place->end_ns = wall_ns + tokens->life_ns;
        place->gain_ns += place->end_ns - known.end_ns;
        tokens->has_news |= is_news(tokens, place);
    }
    return wall_ns < known.end_ns;
}

bool token_seems_ended(struct tokens *tokens, struct span token, int64_t wall_ns, uint64_t *id)
{
    uint8_t room[TOKEN_SIZE_MAX];
    struct span bytes = decode(token, room);
    struct token_use *place;
    if (!is_signed(bytes))
        return false;
    *id = id_of(bytes);
    return find_use(tokens, bytes, wall_ns, &place).end_ns <= wall_ns;
}

/* The token may be false. One whose end was changed must not leave that end, or a gain from it, to the genuine one. */
void token_take_end(struct tokens *tokens, struct span token, int64_t end_ns, int64_t wall_ns)
{
    uint8_t room[TOKEN_SIZE_MAX];
    struct span bytes = decode(token, room);
    if (!is_signed(bytes) || end_ns <= wall_ns)
        return;
    struct token_use *place, known = find_use(tokens, bytes, wall_ns, &place);
    if (place->id != known.id || place->end_ns < end_ns)
        *place =
            (struct token_use){.id = known.id, .end_ns = end_ns, .gain_ns = tokens->life_ns / 4, .shared_ns = end_ns};
}

bool token_offer_uses(struct tokens *tokens, struct buffer *out)
{
    for (size_t i = 0; i < TOKEN_USE_SETS * TOKEN_USE_WAYS; i++) {
        struct token_use *use = &tokens->uses[i / TOKEN_USE_WAYS][i % TOKEN_USE_WAYS];
        if (!is_news(tokens, use))
            continue;
        uint8_t *to = buffer_grow(out, 16);
        if (to == NULL)
            return false;
        store_u64(to, use->id);
        store_u64(to + 8, (uint64_t)(use->offered_ns = use->end_ns));
    }
    return true;
}

void token_offer_was_heard(struct tokens *tokens)
{
    tokens->has_news = false;
    for (size_t i = 0; i < TOKEN_USE_SETS * TOKEN_USE_WAYS; i++) {
        struct token_use *use = &tokens->uses[i / TOKEN_USE_WAYS][i % TOKEN_USE_WAYS];
        use->shared_ns = use->offered_ns > use->shared_ns ? use->offered_ns : use->shared_ns;
        tokens->has_news |= is_news(tokens, use);
    }
}

/* ---- verdicts ---- */

enum token_verdict token_judge(struct tokens *tokens, const struct users *users, struct span token, int64_t wall_ns,
                               struct known_user **named)
{
    uint8_t room[TOKEN_SIZE_MAX];
    struct span bytes = decode(token, room);
    *named = NULL;
    if (!is_signed(bytes))
        return TOKEN_FALSE;
    struct span name = span_of(bytes.data + NAME_AT, bytes.size - NAME_AT - SIGNATURE_SIZE);
    if ((*named = users_find(users, name)) == NULL) {
        *named = users_find_trace(users, name);
        return TOKEN_FALSE;
    }
    if (!(is_genuine(tokens, users, *named, bytes, false) || is_genuine(tokens, users, *named, bytes, true)))
        return TOKEN_FALSE;
    return use(tokens, bytes, wall_ns) ? TOKEN_VALID : TOKEN_EXPIRED;
}

bool token_lacks_signer(const struct tokens *tokens, struct span token)
{
    uint8_t room[TOKEN_SIZE_MAX];
    struct span bytes = decode(token, room);
    return is_signed(bytes) && find_key(tokens, bytes.data + SIGNER_AT) == NULL;
}
