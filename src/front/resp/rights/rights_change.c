/* ACL SETUSER, DELUSER and LOAD (rights.h): ordered in `default`, and in force at this front before they are answered.
 *
 * The service applies rules to the user as it is then, so changes at several nodes lose nothing of each other. */
#include "access/range_rights.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_text.h"
#include "service/users/user_roles.h"

#define NO_MEMORY "OOM no memory left to hold the request"

static bool fail(struct text *error, const char *sentence)
{
    text_add(error, sentence);
    return false;
}

/* What is wrong whoever the user is. A word that is no rule may be a password, so it must not reach the log. */
static const char *rule_check(struct user_draft *draft, struct span rule)
{
    user_draft_begin(draft, (struct span){0});
    if (rule.size != USER_HASH_SIZE || rule.data[0] != '!')
        return user_apply(draft, rule);
    uint8_t added[USER_HASH_SIZE] = {'#'};
    memcpy(added + 1, rule.data + 1, sizeof added - 1);
    return user_apply(draft, span_of(added, sizeof added));
}

/* Counts them, too. */
static bool rules_check(struct span words, uint32_t *count, struct text *error)
{
    struct rule_reader reader = {.words = words};
    struct user_draft draft = {.check_command = rule_check_command};
    for (struct span rule; rule_next(&reader, &rule); ++*count) {
        if (reader.unmatched) {
            text_add(error, "ERR Unmatched parenthesis in acl selector starting at '");
            user_quote(error, rule);
            return fail(error, "'.");
        }
        const char *why = rule_check(&draft, rule);
        if (why != NULL) {
            user_rule_error(error, rule, why);
            return false;
        }
    }
    return true;
}

static bool set_encode(const struct front_call *call, struct buffer *words, struct buffer *out, struct text *error)
{
    struct span name = call_argument(call, 2);
    if (user_name_check(name) != NULL) {
        text_add(error, "ERR ");
        return fail(error, user_name_check(name));
    }
    if (call->words.count - 3 > USER_RULES_MAX || call->words.size > 8 * USER_SIZE_MAX)
        return fail(error, "ERR ACL SETUSER is over the limit of 4096 rules or 128 KiB");
    if (!front_encode(words, 0, 0, &call->words, 3))
        return fail(error, NO_MEMORY);
    struct rule_reader reader = {.words = span_from(buffer_span(words), COMMAND_HEADER_SIZE)};
    uint32_t argc = 2;
    if (!rules_check(reader.words, &argc, error))
        return false;
    struct span channels = span_string(call->front->rights.all_channels ? "allchannels" : "resetchannels");
    size_t at = command_begin(out, OP_USERS_SET, 0, argc);
    bool whole = at != SIZE_MAX && command_argument(out, channels) && command_argument(out, name);
    for (struct span rule; whole && rule_next(&reader, &rule);)
        whole = command_argument(out, rule);
    if (whole)
        command_end(out, at);
    return whole || fail(error, NO_MEMORY);
}

/* NULL, or what a line or a rule that is missing in the list would open. Only a "default" that has no line has the
 * usual text letter by letter. */
static const char *opened_by(const struct users *users, struct span list)
{
    const struct known_user *present = users_find(users, span_string(USER_DEFAULT));
    struct span name, text = {0};
    while (users_next(&list, &name, &text) && !span_equal(name, present->name))
        continue;
    if (range_is_locked(users) && !roles_have(text, ROLES_LOGIN, (struct span){0}))
        return "its user default lacks the rule etcd-login, so etcd's keys would be unlocked. Add that rule, or run "
               "`etcdctl auth disable` first. No user was changed";
    bool is_open = !present->restricted && user_has_flag(present->text, "on") && user_has_flag(present->text, "nopass");
    if (!is_open && span_equal(text, span_string(USER_DEFAULT_TEXT)))
        return "it has no line for the user default, and would open the cluster to everybody. Add `user default off`, "
               "or the rules that default is to have. No user was changed";
    return NULL;
}

static bool load_encode(struct front *front, struct buffer *read, struct buffer *out, struct text *error)
{
    bool has_file = front->options.acl_file != NULL;
    if (!has_file && front->rights.named.size == 0)
        return fail(error, RIGHTS_NO_FILE);
    text_add(error, "ERR ");
    if (has_file && !rights_file_read(front, read, error))
        return fail(error, ". No user was changed");
    struct span list = buffer_span(has_file ? read : &front->rights.named);
    if (list.size == 0)
        return fail(error, "it names no user, and would open the cluster to everybody. No user was changed");
    const char *opened = opened_by(&front->rights.users, list);
    if (opened != NULL)
        return fail(error, opened);
    return access_compose(out, OP_USERS_LOAD, &list, 1) || fail(error, NO_MEMORY);
}

bool rights_change_encode(const struct front_call *call, struct buffer *out, char error[USER_ERROR_SIZE])
{
    struct text line = text_begin(error, USER_ERROR_SIZE);
    if (call->spec->op == OP_ACL_DELUSER)
        return front_encode(out, OP_USERS_DELETE, 0, &call->words, 2) || fail(&line, NO_MEMORY);
    struct buffer scratch;
    size_t before = out->size;
    buffer_init(&scratch, call->front->heap);
    bool done = call->spec->op == OP_ACL_SETUSER ? set_encode(call, &scratch, out, &line)
                                                 : load_encode(call->front, &scratch, out, &line);
    buffer_free(&scratch);
    if (!done)
        out->size = before;
    return done;
}

/* ---- the errand ---- */

static enum front_outcome finish(struct front_call *call, const struct buffer *answer)
{
    connection_answer_new(call->connection, buffer_span(answer));
    if (!call->connection->broken && !rights_review(call->connection))
        connection_end(call->connection);
    return FRONT_DONE;
}

static enum front_outcome fetched(struct front_call *call)
{
    const struct errand_part *part = &call->connection->errand->parts[0];
    (void)rights_heard(call->front, buffer_span(&part->answer));
    return finish(call, &part->kept);
}

static enum front_outcome changed(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    struct errand_part *part = &errand->parts[0];
    buffer_clear(&errand->command);
    if (errand_failure(errand) != NULL || rights_look_here(call->front) ||
        !reply_append(&part->kept, buffer_span(&part->answer)) || !rights_question(call->front, &errand->command))
        return finish(call, &part->answer);
    return errand_ask(call, true, fetched);
}

enum front_outcome front_acl_change(struct front_call *call)
{
    uint32_t group = 0;
    char error[USER_ERROR_SIZE];
    if (!errand_begin(call->connection, &group, 1))
        return FRONT_STALL;
    if (!rights_change_encode(call, &call->connection->errand->command, error))
        return front_refuse(call, error);
    return errand_ask(call, false, changed);
}
