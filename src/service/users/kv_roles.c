/* OP_USERS_ROLES (user_roles.h). */
#include "service/kv/call/kv_value.h"
#include "service/users/kv_users.h"
#include "service/users/user_roles.h"

struct change {
    struct kv_call *call;
    struct kv_value users;
    enum roles_action action;
    struct span name, word, text; /* the last is that user's, as it was */
};

static const struct span no_tail = {0};

static bool is(struct span text, const char *word)
{
    return span_equal(text, span_string(word));
}

/* While a login is needed, somebody must be able to manage the users. */
static bool takes_root_away(const struct change *change)
{
    if (!roles_have(kv_users_text(&change->users, span_string(USER_DEFAULT)), ROLES_LOGIN, no_tail))
        return false;
    if (change->action == ROLES_DELETE)
        return is(change->name, ROLES_ROOT) || is(change->name, ROLES_USER ROLES_ROOT);
    return is(change->name, ROLES_ROOT) && is(change->word, ROLES_REMOVAL ROLES_GRANT ROLES_ROOT);
}

static enum roles_outcome judge_rule(const struct change *change)
{
    struct span role = change->word, root = kv_users_text(&change->users, span_string(ROLES_ROOT));
    uint8_t name[USER_NAME_SIZE_MAX];
    if (is(change->word, ROLES_LOGIN))
        return root.size == 0                                            ? ROLES_NO_ROOT
               : !roles_have(root, ROLES_GRANT, span_string(ROLES_ROOT)) ? ROLES_ROOT_LACKS_ROLE
                                                                         : ROLES_DONE;
    bool is_missing = user_take_prefix(&role, ROLES_GRANT) && !is(role, ROLES_ROOT) &&
                      kv_users_text(&change->users, roles_user_name(role, name)).size == 0;
    return is_missing ? ROLES_NO_ROLE : ROLES_DONE;
}

static enum roles_outcome judge(const struct change *change, bool is_confined)
{
    if (change->action == ROLES_ADD)
        return change->text.size > 0 ? ROLES_EXISTS : ROLES_DONE;
    if (takes_root_away(change))
        return ROLES_ROOT_NEEDED;
    if (change->text.size == 0)
        return ROLES_MISSING;
    if (change->action == ROLES_APPLY)
        return judge_rule(change);
    return is_confined && roles_user_has_commands(change->text) ? ROLES_DENIED : ROLES_DONE;
}

/* Users only shrink, so there is room. */
void kv_roles_withdraw(struct kv_call *call, struct kv_value *users, struct span role)
{
    if (!user_take_prefix(&role, ROLES_USER))
        return;
    char rule[sizeof ROLES_REMOVAL ROLES_GRANT + USER_NAME_SIZE_MAX];
    struct text removal = text_begin(rule, sizeof rule);
    struct user_draft draft = {0};
    text_add(&removal, ROLES_REMOVAL ROLES_GRANT);
    text_add_bytes(&removal, (const char *)role.data, role.size);
    for (uint64_t rank = 0; rank < items_count(&users->items); rank++) {
        const struct item user = items_at(&users->items, rank);
        struct span text = span_from(user.value, USERS_VERSION_SIZE);
        uint8_t name[USER_NAME_SIZE_MAX];
        if (user.key.size > sizeof name || !roles_have(text, ROLES_GRANT, role))
            continue;
        memcpy(name, user.key.data, user.key.size);
        user_draft_begin(&draft, text);
        (void)user_apply(&draft, span_string(rule));
        (void)kv_users_store(call, users, span_of(name, user.key.size), span_of(draft.bytes, draft.size));
    }
}

static void delete (struct change *change)
{
    (void)kv_users_remove(&change->users, change->name);
    kv_roles_withdraw(change->call, &change->users, change->name);
    kv_users_changed(&change->users);
    kv_call_count(change->call, ROLES_DONE);
}

static void edit(struct change *change)
{
    struct user_draft draft = {0};
    struct span rest = change->name;
    user_draft_begin(&draft, change->text);
    if (change->action == ROLES_PASSWORD)
        (void)user_apply(&draft, span_string("resetpass"));
    else if (change->action == ROLES_ADD && !user_take_prefix(&rest, ROLES_USER))
        (void)user_apply(&draft, span_string("on"));
    if (user_apply(&draft, change->word) != NULL) {
        kv_call_error(change->call, draft.overflows
                                        ? "ERR the rules of this user or role would be over the limit of 16 KiB"
                                        : KV_ERROR_SYNTAX);
        return;
    }
    rest = change->word;
    struct span text = span_of(draft.bytes, draft.size);
    if (span_equal(text, change->text)) {
        bool revokes = user_take_prefix(&rest, ROLES_REMOVAL) && !is(rest, ROLES_LOGIN);
        kv_call_count(change->call, revokes ? ROLES_NOT_GRANTED : ROLES_DONE);
    } else if (kv_users_store(change->call, &change->users, change->name, text)) {
        kv_users_changed(&change->users);
        kv_call_count(change->call, ROLES_DONE);
    }
}

void kv_users_roles(struct kv_call *call)
{
    struct span head = kv_call_next(call);
    struct change change = {.call = call, .users = kv_value_own(call->kv, "users"), .name = kv_call_next(call)};
    change.word = kv_call_next(call);
    bool is_sound = head.size == 2 && head.data[0] <= ROLES_APPLY && user_name_check(change.name) == NULL &&
                    (head.data[0] == ROLES_APPLY || !is(change.name, USER_DEFAULT));
    if (kv_call_failed(call, is_sound ? NULL : KV_ERROR_SYNTAX))
        return;
    change.action = (enum roles_action)head.data[0];
    change.text = kv_users_text(&change.users, change.name);
    enum roles_outcome outcome = judge(&change, head.data[1] != 0);
    if (outcome != ROLES_DONE)
        kv_call_count(call, outcome);
    else if (change.action == ROLES_DELETE)
        delete (&change);
    else
        edit(&change);
}
