/* The commands that lead to etcd's keys (rights_etcd.h). */
#include "front/resp/rights/rights_etcd.h"

#include "access/range_rights.h"
#include "access/service_group.h"
#include "front/resp/core/front_text.h"
#include "service/users/user_since.h"

enum door {
    DOOR_NONE,
    DOOR_ALWAYS,
    DOOR_SETTING, /* if it sets something that decides who gets in */
    DOOR_USER,    /* if it shows the hash of a password */
    DOOR_NAMES,   /* if it names the group of etcd's keys */
};

static enum door door_of(const struct command_spec *spec)
{
    switch (spec->op) {
    case OP_BACKUP_OFFER:
    case OP_BACKUP_STATE:
    case OP_BACKUP_LOG:
    case OP_BACKUP_MARK:
    case OP_REPAIR_LOOK:
    case OP_REPAIR_TAIL:
    case OP_REPAIR_BEGIN:
    case OP_REPAIR_PUT:
    case OP_LOCKSTEP_JOURNAL:
    case OP_MEMBER_ADMIT:
    case OP_MEMBER_DISMISS:
    case OP_MEMBER_PLAN:
    case OP_MEMBER_CANCEL:
    case OP_MEMBER_INTEND:
    case OP_GROUP_ENROL:
    case OP_ACL_SETUSER:
    case OP_ACL_DELUSER:
    case OP_ACL_LOAD:
    case OP_ACL_LIST:
    case OP_ACL_LOG:
        return DOOR_ALWAYS;
    case OP_CONFIG_SET:
        return DOOR_SETTING;
    case OP_ACL_GETUSER:
        return DOOR_USER;
    case OP_GROUP_DROP:
    case OP_GROUP_ASK:
        return DOOR_NAMES;
    default:
        return DOOR_NONE;
    }
}

bool rights_etcd_may_close(const struct command_spec *spec)
{
    return door_of(spec) != DOOR_NONE;
}

/* Empty: it has none there. */
static struct span argument_at(const struct user_request *request, uint32_t place)
{
    struct span rest = request->encoded, word = span_string("");
    if (place > request->argc)
        return word;
    if (request->argument != NULL)
        return request->argument(request->context, place);
    while (place-- > 0)
        (void)argument_next(&rest, &word);
    return word;
}

static bool sets_a_lock(const struct user_request *request)
{
    static const char *const patterns[] = {"*pass*", "*secret*", "tls-*", "*port", "etcd-*", "acl*", "protected-mode"};
    for (uint32_t place = 2; place <= request->argc; place += 2)
        for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
            if (front_glob(span_string(patterns[i]), argument_at(request, place)))
                return true;
    return false;
}

static bool shows_a_hash(const struct users *users, const struct user_request *request)
{
    const struct known_user *shown = users_find(users, argument_at(request, 2));
    return shown != NULL && user_has_passwords(shown->text);
}

static bool has_given_password(const struct users *users, const struct connection *connection)
{
    static const uint8_t no_hash[USER_HASH_SIZE];
    const struct known_user *user = connection->caller.user;
    return users_admit(users, user, connection_password_hash(connection).data) && !users_admit(users, user, no_hash);
}

const char *rights_etcd_refusal(const struct connection *connection, const struct user_request *request)
{
    const struct rights *rights = &connection->front->rights;
    const struct known_user *user = connection->caller.user;
    enum door door = door_of(request->spec);
    if (door == DOOR_NONE || !range_is_locked(&rights->users) || user == &rights->owner || range_is_root(user))
        return NULL;
    if (door == DOOR_NAMES)
        return span_equal(argument_at(request, 1), span_string(NAMES_GROUP))
                   ? "NOPERM that group has etcd's keys, which `auth enable` has locked; log in as a user with etcd's "
                     "role root"
                   : NULL;
    if (has_given_password(&rights->users, connection) || (door == DOOR_SETTING && !sets_a_lock(request)) ||
        (door == DOOR_USER && !shows_a_hash(&rights->users, request)))
        return NULL;
    return "NOPERM this command leads to etcd's keys, which `auth enable` has locked; log in with a password, for "
           "example as etcd's root";
}
