/* etcd's roles, as rules of users (user.h). They give rights on etcd's keys alone.
 *
 *     etcd-role=NAME          the user has that role. The role `root` may do all, and need not exist
 *     etcd-keys=KEY:END:RW    it may read (R) or write (W) that range. KEY and END are percent-encoded
 *     etcd-login              of "default": etcd's keys are *locked*. Its clients must log in, even if those of other
 *                             ports need not, and no other port leads to its keys (access/range_rights.h)
 *
 * The *subject* of a rule is the rule without its rights, and no-SUBJECT removes it. A role is a user named
 * etcd-role:NAME that is switched off. So roles are stored, copied, listed and saved like all users. */
#ifndef LOCKSTEP_SERVICE_USERS_USER_ROLES_H
#define LOCKSTEP_SERVICE_USERS_USER_ROLES_H

#include "service/users/user.h"

#define ROLES_GRANT "etcd-role="
#define ROLES_KEYS "etcd-keys="
#define ROLES_LOGIN "etcd-login"
#define ROLES_REMOVAL "no-"
#define ROLES_USER "etcd-role:"
#define ROLES_ROOT "root"

/* ---- user_roles.c ---- */

bool roles_is_rule(struct span word);
/* NULL, or what is wrong with a rule, or with a subject. */
const char *roles_rule_check(struct span rule, bool is_subject);
struct span roles_rule_subject(struct span rule);
/* Those of a user, as a line. */
struct span roles_rules(struct span text);
/* Does it have the rule that consists of these two? */
bool roles_have(struct span text, const char *head, struct span tail);
bool roles_user_has_commands(struct span text);
/* Is it a user of etcd's API? Such a one has a role, or no right on any command. */
bool roles_is_of_etcd(struct span text);
/* The name of the user that stands for a role. Empty: no role can have that name. */
struct span roles_user_name(struct span role, uint8_t out[USER_NAME_SIZE_MAX]);

/* Key and end are encoded, and mean what they do in service/names/names.h. */
struct role_range {
    struct span key, end;
    unsigned rights; /* enum key_right */
};
/* Takes the next one off the rules. */
bool roles_next_range(struct span *rules, struct role_range *out);
/* Takes the next byte off a key or an end that is not empty. */
uint8_t roles_take_byte(struct span *encoded);
/* Appends the rule for plain bytes; without rights, its subject. */
void roles_print_range(struct text *out, struct span key, struct span end, unsigned rights);

/* ---- kv_roles.c ----
 *
 * OP_USERS_ROLES makes the changes of etcd's service Auth, with its checks. Its arguments are two bytes, a user's name
 * and a word. The first byte is the action. The second is 1 if users with rights on commands must not be changed. The
 * answer is an outcome, or an error. */

struct kv_call;
struct kv_value;
/* `role` is the name of a deleted user. If that stood for a role, this takes the role from its users. */
void kv_roles_withdraw(struct kv_call *call, struct kv_value *users, struct span role);

/* The comments say what the word is. */
enum roles_action {
    ROLES_ADD,      /* a user with the hash of its password, or with none; or a role */
    ROLES_DELETE,   /* a user or a role */
    ROLES_PASSWORD, /* the hash */
    ROLES_APPLY,    /* a rule of this file, or its removal */
};

enum roles_outcome {
    ROLES_DONE,
    ROLES_EXISTS,
    ROLES_MISSING,
    ROLES_NO_ROLE,
    ROLES_NOT_GRANTED,
    ROLES_NO_ROOT,
    ROLES_ROOT_LACKS_ROLE,
    ROLES_ROOT_NEEDED,
    ROLES_DENIED,
    ROLES_OUTCOME_COUNT
};

#endif
