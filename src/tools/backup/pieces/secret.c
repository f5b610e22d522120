/* The keys of backups, and the seals of stripes (secret.h). */
#include "tools/backup/pieces/secret.h"

#include <sodium.h>

#include "tools/backup/pieces/pieces_internal.h"

/* RFC 9106, section 4, recommends this much where memory is scarce. The limits bound what a forged head can cost. */
enum { PASSES = 3, MEMORY_KIB = 64 << 10, PASSES_MAX = 16, MEMORY_KIB_MAX = 1 << 20 };

/* The key, and then the bytes that check it. */
struct derived {
    uint8_t key[SECRET_KEY_SIZE], check[sizeof((struct pieces_label *)0)->key_check];
};

static struct derived derive(const struct secret *secret, const struct pieces_label *label)
{
    uint8_t root[SECRET_KEY_SIZE], head[PIECE_HEAD_SIZE];
    struct derived out;
    if (secret->kind == SECRET_KEY)
        memcpy(root, secret->bytes, sizeof root);
    else
        moving_require_memory(crypto_pwhash(root, sizeof root, (const char *)secret->bytes, secret->size, label->id,
                                            label->passes, (size_t)label->memory_kib << 10,
                                            crypto_pwhash_ALG_ARGON2ID13) == 0);
    piece_head_encode(label, 0, head);
    crypto_generichash((uint8_t *)&out, sizeof out, head, HEAD_KEY_CHECK, root, sizeof root);
    sodium_memzero(root, sizeof root);
    return out;
}

struct pieces_label secret_label(const struct secret *secret, struct pieces_label shape, uint8_t key[SECRET_KEY_SIZE])
{
    struct pieces_label label = {shape.k, shape.m, .secret = (uint8_t)secret->kind, .compressed = shape.compressed};
    randombytes_buf(label.id, sizeof label.id);
    if (secret->kind == SECRET_PASSPHRASE) {
        label.passes = PASSES;
        label.memory_kib = MEMORY_KIB;
    }
    if (secret->kind != SECRET_NONE) {
        struct derived derived = derive(secret, &label);
        memcpy(key, derived.key, sizeof derived.key);
        memcpy(label.key_check, derived.check, sizeof derived.check);
    }
    return label;
}

static bool is_ascii(const struct secret *secret)
{
    for (size_t i = 0; i < secret->size; i++)
        if (secret->bytes[i] > 127)
            return false;
    return true;
}

static void refuse_other_kind(const struct secret *secret, const struct pieces *pieces)
{
    const struct pieces_label *label = &pieces->label;
    bool costs_fit = label->passes >= 1 && label->passes <= PASSES_MAX && label->memory_kib >= 8 &&
                     label->memory_kib <= MEMORY_KIB_MAX;
    if (label->secret > SECRET_PASSPHRASE || (label->secret == SECRET_PASSPHRASE && !costs_fit))
        moving_fail("%s has an encryption that this build does not know; use the one that wrote it", pieces->name);
    if (label->secret == secret->kind)
        return;
    if (label->secret == SECRET_NONE)
        moving_fail("%s is not encrypted; leave out --%s-file", pieces->name,
                    secret->kind == SECRET_KEY ? "key" : "passphrase");
    const char *needed = label->secret == SECRET_KEY ? "key" : "passphrase";
    moving_fail("%s is encrypted with a %s; give it with --%s-file", pieces->name, needed, needed);
}

void secret_unlock(const struct secret *secret, const struct pieces *pieces, uint8_t key[SECRET_KEY_SIZE])
{
    refuse_other_kind(secret, pieces);
    if (secret->kind == SECRET_NONE)
        return;
    struct derived derived = derive(secret, &pieces->label);
    memcpy(key, derived.key, sizeof derived.key);
    if (sodium_memcmp(derived.check, pieces->label.key_check, sizeof derived.check) == 0)
        return;
    if (secret->kind == SECRET_KEY)
        moving_fail("%s is encrypted with another key than the one in %s", pieces->name, secret->key_file);
    moving_fail("%s is encrypted with another passphrase than the one in %s%s", pieces->name, secret->passphrase_file,
                is_ascii(secret) ? ""
                                 : ". Letters with accents must be the same Unicode characters: some systems write the "
                                   "accent as a character of its own");
}

struct nonce {
    uint8_t bytes[crypto_aead_xchacha20poly1305_ietf_NPUBBYTES], goes_on;
};

static struct nonce nonce_of(const struct stripe *stripe)
{
    struct nonce out = {.goes_on = stripe->goes_on};
    store_u64(out.bytes, stripe->place.offset);
    store_u64(out.bytes + 8, stripe->tag);
    store_u64(out.bytes + 16, stripe->place.previous);
    return out;
}

void secret_seal(const uint8_t key[SECRET_KEY_SIZE], const struct stripe *stripe, uint8_t *bytes)
{
    const struct nonce nonce = nonce_of(stripe);
    crypto_aead_xchacha20poly1305_ietf_encrypt(bytes, NULL, bytes, stripe->size - SEAL_SIZE, &nonce.goes_on, 1, NULL,
                                               nonce.bytes, key);
}

bool secret_unseal(const uint8_t key[SECRET_KEY_SIZE], const struct stripe *stripe, const uint8_t *bytes, uint8_t *out)
{
    const struct nonce nonce = nonce_of(stripe);
    return crypto_aead_xchacha20poly1305_ietf_decrypt(out, NULL, NULL, bytes, stripe->size, &nonce.goes_on, 1,
                                                      nonce.bytes, key) == 0;
}
