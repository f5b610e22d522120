/* The rights of a caller (caller.h). */
#include "access/caller.h"

#include "access/range_rights.h"
#include "contract/command.h"

bool caller_assume_user(const struct access *access, struct caller *caller, const char *name)
{
    const struct users *users = access->users;
    struct known_user *user = users_find(users, span_string(name != NULL ? name : USER_DEFAULT));
    if (user == NULL || !user_has_flag(user->text, "on") || (name == NULL && users_demand_etcd_login(users)))
        return false;
    caller->user = user;
    return true;
}

struct denial caller_judge(const struct caller *caller, const struct user_request *request)
{
    const struct users *users = caller->user->all;
    struct denial denial = user_judge(caller->user->selectors, request);
    /* Somebody must be able to give the commands that the lock on etcd's keys closes to "default". */
    if (denial.kind != DENIED_NOTHING && range_is_root(caller->user) && range_is_locked(users) &&
        !users_demand_login(users))
        return user_judge(users_find(users, span_string(USER_DEFAULT))->selectors, request);
    return denial;
}

bool caller_may_give(const struct caller *caller, const struct command *command)
{
    struct user_request request = {
        .spec = command_by_op(command->op), .argc = command->argc, .encoded = command->arguments};
    return caller_judge(caller, &request).kind == DENIED_NOTHING;
}
