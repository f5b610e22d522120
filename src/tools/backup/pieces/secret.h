/* Encryption of stripes, by libsodium.
 *
 * The secret is 32 bytes from a key file, or what Argon2id makes of a passphrase with the backup's id as salt. BLAKE2b
 * of the label under that secret gives the backup's key, and the bytes by which a wrong secret is told from damage.
 *
 * Each stripe is sealed with XChaCha20-Poly1305. Its offset, its tag and the previous tag are the nonce, so no stripe
 * can be changed, moved, left out or taken from another backup. The last saves can be cut off unnoticed. */
#ifndef LOCKSTEP_CLI_BACKUP_PIECES_SECRET_H
#define LOCKSTEP_CLI_BACKUP_PIECES_SECRET_H

#include "tools/backup/pieces/pieces.h"
#include "tools/option.h"

enum secret_kind { SECRET_NONE, SECRET_KEY, SECRET_PASSPHRASE }; /* these numbers are stored */
enum { SECRET_SIZE_MAX = 1024, SECRET_KEY_SIZE = 32, SEAL_SIZE = 16 };

struct secret {
    const char *key_file, *passphrase_file; /* from the options */
    enum secret_kind kind;
    size_t size;
    uint8_t bytes[SECRET_SIZE_MAX];
};

/* For a struct with a `struct secret secret`. */
#define SECRET_OPTIONS(type)                                                                                           \
    {"key-file", 0, OPTION_TEXT, "FILE", OPTION_AT(type, secret.key_file), 1,                                          \
     .help = "the backup is encrypted with the key in FILE, which `lockstep backup key` makes"},                       \
    {"passphrase-file", 0, OPTION_TEXT, "FILE", OPTION_AT(type, secret.passphrase_file), 1,                            \
     .help = "the backup is encrypted with the passphrase in FILE, which may be a pipe"}

/* Reads the file that the options name, if any. It comes before all else in this folder. */
void secret_read(struct secret *secret);
/* Would --key-file take a file with those bytes? */
bool secret_is_key(struct span bytes);
/* Writes a new key file. It overwrites nothing. */
void secret_write_key(const char *path);

/* The label of a new backup, and its key. `shape` has k, m and `compressed`. */
struct pieces_label secret_label(const struct secret *secret, struct pieces_label shape, uint8_t key[SECRET_KEY_SIZE]);
/* The key of that backup. Fails if the secret is wrong or missing, and also if the backup has none: whoever can write
 * its files could otherwise put one of their own in its place. */
void secret_unlock(const struct secret *secret, const struct pieces *pieces, uint8_t key[SECRET_KEY_SIZE]);

/* In place. The last SEAL_SIZE of the stripe's bytes are the seal. */
void secret_seal(const uint8_t key[SECRET_KEY_SIZE], const struct stripe *stripe, uint8_t *bytes);
/* Into `out`, which gets SEAL_SIZE fewer bytes. False: the stripe was not sealed there with that key. */
bool secret_unseal(const uint8_t key[SECRET_KEY_SIZE], const struct stripe *stripe, const uint8_t *bytes, uint8_t *out);

#endif
