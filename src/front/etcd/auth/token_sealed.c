/* Sealed tokens (token_sealed.h), by libsodium's XChaCha20-Poly1305 and BLAKE2b.
 *
 *     token  =  base64 of: head, nonce, sealed password
 *     head   =  u16 size, name, i64 wall time of its end; this is the associated data
 *
 * The password is padded, so that a token does not tell its length. If any password will do, the token has an empty
 * one, and the hash of all zeros stands for its hash. Nothing here asks the system for randomness, so a simulation
 * repeats its tokens. */
#include "front/etcd/auth/token_sealed.h"

#include <sodium.h>

#include "service/users/user_since.h"

enum {
    KEY_SIZE = crypto_aead_xchacha20poly1305_ietf_KEYBYTES,
    NONCE_SIZE = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES,
    TAG_SIZE = crypto_aead_xchacha20poly1305_ietf_ABYTES,
    PADDING = 32,
    PADDED_SIZE_MAX = (TOKEN_PASSWORD_SIZE_MAX / PADDING + 1) * PADDING,
};
_Static_assert(2 + USER_NAME_SIZE_MAX + 8 + NONCE_SIZE + PADDED_SIZE_MAX + TAG_SIZE == TOKEN_BYTES_MAX,
               "the longest token has room");

static const uint8_t no_hash[USER_HASH_SIZE];

/* Older nodes derive it from the hash alone. While there are such nodes, no login has a version. */
static void derive_key(const struct known_user *user, const uint8_t hash[USER_HASH_SIZE], uint8_t out[KEY_SIZE])
{
    static const uint8_t purpose[] = "the key of a token for etcd's API";
    uint8_t login[USER_HASH_SIZE + USERS_VERSION_SIZE];
    uint64_t since = user_since(user->text, hash);
    memcpy(login, hash, USER_HASH_SIZE);
    store_u64(login + USER_HASH_SIZE, since);
    (void)crypto_generichash(out, KEY_SIZE, login, since != 0 ? sizeof login : USER_HASH_SIZE, purpose,
                             sizeof purpose - 1);
}

static void next_nonce(struct tokens *tokens, uint8_t out[NONCE_SIZE])
{
    uint8_t secret[16], count[8];
    store_u64(secret, tokens->secret[0]);
    store_u64(secret + 8, tokens->secret[1]);
    store_u64(count, ++tokens->made);
    (void)crypto_generichash(out, NONCE_SIZE, count, sizeof count, secret, sizeof secret);
}

bool token_seal(struct tokens *tokens, const struct users *users, struct span name, struct span password,
                int64_t wall_ns, char out[TOKEN_SIZE_MAX + 1])
{
    const struct known_user *user = users_find(users, name);
    uint8_t hash[USER_HASH_SIZE], key[KEY_SIZE], bytes[TOKEN_BYTES_MAX] = {0};
    user_hash(password, hash);
    if (!users_admit(users, user, hash) || name.size > USER_NAME_SIZE_MAX || password.size > TOKEN_PASSWORD_SIZE_MAX)
        return false;
    bool any_will_do = users_admit(users, user, no_hash);
    size_t head_size = 2 + name.size + 8, size = any_will_do ? 0 : password.size;
    uint8_t *nonce = bytes + head_size, *sealed = nonce + NONCE_SIZE;
    store_u16(bytes, (uint16_t)name.size);
    memcpy(bytes + 2, user->name.data, name.size);
    store_u64(nonce - 8, (uint64_t)(wall_ns + tokens->life_ns));
    next_nonce(tokens, nonce);
    if (size > 0)
        memcpy(sealed, password.data, size);
    (void)sodium_pad(&size, sealed, size, PADDING, PADDED_SIZE_MAX);
    derive_key(user, any_will_do ? no_hash : hash, key);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(sealed, NULL, sealed, size, bytes, head_size, NULL, nonce, key);
    base64_encode(span_of(bytes, head_size + NONCE_SIZE + size + TAG_SIZE), out);
    return true;
}

struct parts {
    struct span head, sealed; /* the nonce lies between the two */
};

/* Was it sealed for this hash, by someone who knew the password? */
static bool opens(const struct users *users, const struct known_user *user, const uint8_t *known,
                  const struct parts *token)
{
    uint8_t key[KEY_SIZE], plain[PADDED_SIZE_MAX], hash[USER_HASH_SIZE] = {0};
    size_t size;
    derive_key(user, known, key);
    if (crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL, token->sealed.data, token->sealed.size,
                                                   token->head.data, token->head.size,
                                                   token->head.data + token->head.size, key) != 0 ||
        sodium_unpad(&size, plain, token->sealed.size - TAG_SIZE, PADDING) != 0)
        return false;
    if (known != no_hash)
        user_hash(span_of(plain, size), hash);
    sodium_memzero(plain, sizeof plain);
    return user_hashes_equal(hash, known) && users_admit(users, user, hash);
}

static bool is_genuine(const struct users *users, const struct known_user *user, const struct parts *token)
{
    for (struct span line = user_line(user->text, USER_PASSWORDS), hash; user_next_word(&line, &hash);)
        if (hash.size == USER_HASH_SIZE && opens(users, user, hash.data, token))
            return true;
    return (users_password_is_of(users, user->name) && opens(users, user, users->password_hash, token)) ||
           opens(users, user, no_hash, token);
}

enum token_verdict token_judge_sealed(const struct users *users, struct span token, int64_t wall_ns,
                                      struct known_user **named)
{
    const uint8_t *bytes = token.data;
    size_t size = token.size;
    *named = NULL;
    if (size < 2 || load_u16(bytes) > size - 2)
        return TOKEN_FALSE;
    size_t head_size = 2 + (size_t)load_u16(bytes) + 8, sealed_at = head_size + NONCE_SIZE;
    *named = users_find(users, span_of(bytes + 2, load_u16(bytes)));
    if (*named == NULL || size < sealed_at + PADDING + TAG_SIZE || size > sealed_at + PADDED_SIZE_MAX + TAG_SIZE ||
        !is_genuine(users, *named,
                    &(struct parts){span_of(bytes, head_size), span_of(bytes + sealed_at, size - sealed_at)}))
        return TOKEN_FALSE;
    return wall_ns < (int64_t)load_u64(bytes + head_size - 8) ? TOKEN_VALID : TOKEN_EXPIRED;
}
