/* What a login rests on (proof.h). */
#include "access/proof.h"

#include "base/hash.h"
#include "service/users/user_since.h"
#include "service/users/user_trace.h"

static const uint8_t no_hash[USER_HASH_SIZE];

/* The broker stores these, so this must never change. */
static uint64_t means_of(const uint8_t hash[USER_HASH_SIZE])
{
    return hash[0] == 0 ? PROOF_NOTHING : hash_keyed((const uint64_t[2]){0}, hash, USER_HASH_SIZE) | UINT64_C(1) << 63;
}

struct proof proof_by_password(const struct users *users, const uint8_t hash[USER_HASH_SIZE])
{
    return (struct proof){users->version, means_of(hash)};
}

/* `since` is the version before a change. The users of version 0 are a node's own, and have no history. */
static bool is_older(uint64_t since, struct proof proof)
{
    return proof.version == 0 || since < proof.version;
}

bool proof_is_of(const struct known_user *user, struct proof proof)
{
    return user != NULL && is_older(users_birth(user->text), proof);
}

static bool takes_certificate(const struct known_user *user)
{
    return user_has_flag(user->text, "nopass") ||
           !(user_has_passwords(user->text) || user_has_changed_kind(user->text));
}

static bool is_password_of(const struct known_user *user, const uint8_t *hash, struct proof proof)
{
    return means_of(hash) == proof.means && is_older(user_since(user->text, hash), proof);
}

bool proof_holds(const struct known_user *user, struct proof proof)
{
    if (!proof_is_of(user, proof) || !user_has_flag(user->text, "on") || !is_older(user_on_since(user->text), proof))
        return false;
    if (proof.means == PROOF_UNKNOWN || users_admit(user->all, user, no_hash))
        return true;
    if (proof.means == PROOF_CERTIFICATE)
        return takes_certificate(user);
    for (struct span line = user_line(user->text, USER_PASSWORDS), hash; user_next_word(&line, &hash);)
        if (hash.size == USER_HASH_SIZE && is_password_of(user, hash.data, proof))
            return true;
    return users_password_is_of(user->all, user->name) && is_password_of(user, user->all->password_hash, proof) &&
           is_older(user->all->password_here_since, proof);
}

struct known_user *users_find_trace(const struct users *users, struct span name)
{
    uint8_t room[USER_NAME_SIZE_MAX];
    return users_find(users, users_trace_name(name, room));
}

struct known_user *certified_user(const struct users *users, struct span name, struct known_user *anybody)
{
    if (span_equal(name, span_string(USER_DEFAULT)))
        return anybody;
    struct known_user *user = users_find(users, name);
    if (user == NULL)
        return users_find_trace(users, name) == NULL ? anybody : NULL;
    if (takes_certificate(user))
        return user_has_flag(user->text, "on") ? user : NULL;
    return user_has_changed_kind(user->text) ? NULL : anybody;
}
