/* The subcommands of ACL that only tell (rights/rights.h has the others). */
#include "base/hex.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"
#include "service/users/user_since.h"
#include "service/users/user_trace.h"

void front_acl_whoami(struct front_call *call, struct buffer *reply)
{
    (void)reply_bulk(reply, connection_user(call->connection));
}

static uint32_t shown_count(const struct users *users)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < users->count; i++)
        count += !users_is_trace(users->list[i]->name);
    return count;
}

void front_acl_users(struct front_call *call, struct buffer *reply)
{
    const struct rights *rights = &call->front->rights;
    (void)reply_array(reply, shown_count(&rights->users));
    for (uint32_t i = 0; i < rights->users.count; i++)
        if (!users_is_trace(rights->users.list[i]->name))
            (void)reply_bulk(reply, rights->users.list[i]->name);
}

/* With requirepass, where that is one of the user's. */
static struct span text_here(const struct front *front, const struct known_user *user, struct user_draft *draft)
{
    if (!users_password_is_of(&front->rights.users, user->name))
        return user_rules(user->text);
    user_draft_begin(draft, user->text);
    (void)user_apply(draft, span_of(front->rights.users.password_hash, USER_HASH_SIZE));
    return span_of(draft->bytes, draft->size);
}

void front_acl_list(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    struct user_draft draft = {0};
    (void)reply_array(reply, shown_count(&front->rights.users));
    for (uint32_t i = 0; i < front->rights.users.count; i++) {
        const struct known_user *user = front->rights.users.list[i];
        if (users_is_trace(user->name))
            continue;
        buffer_clear(&front->text);
        rights_print_user(&front->text, user->name, text_here(front, user, &draft));
        (void)reply_bulk(reply, buffer_span(&front->text));
    }
}

/* ---- GETUSER ---- */

static uint64_t word_count(struct span line)
{
    uint64_t count = 0;
    for (struct span word; user_next_word(&line, &word);)
        count++;
    return count;
}

static void reply_words(struct buffer *reply, struct span line, size_t sign_size)
{
    for (struct span word; user_next_word(&line, &word);)
        (void)reply_bulk(reply, span_from(word, sign_size));
}

static void reply_line(struct buffer *reply, const char *name, struct span line)
{
    (void)reply_bulk(reply, span_string(name));
    (void)reply_bulk(reply, span_from(line, 1));
}

static void reply_next_selector(struct buffer *reply, struct span *selectors)
{
    struct selector selector;
    (void)user_next_selector(selectors, &selector);
    reply_line(reply, "commands", selector.commands);
    reply_line(reply, "keys", selector.keys);
    reply_line(reply, "channels", selector.channels);
}

static void reply_selectors(struct buffer *reply, struct span selectors)
{
    reply_next_selector(reply, &selectors);
    uint64_t count = 0;
    struct span rest = selectors;
    for (struct selector selector; user_next_selector(&rest, &selector);)
        count++;
    (void)reply_bulk(reply, span_string("selectors"));
    for ((void)reply_array(reply, count); count > 0; count--) {
        (void)reply_map(reply, 3);
        reply_next_selector(reply, &selectors);
    }
}

void front_acl_getuser(struct front_call *call, struct buffer *reply)
{
    const struct known_user *user = users_find(&call->front->rights.users, call_argument(call, 2));
    if (user == NULL) {
        (void)reply_null(reply);
        return;
    }
    struct user_draft draft = {0};
    struct span text = text_here(call->front, user, &draft), limits = user_line(text, USER_LIMITS);
    (void)reply_map(reply, limits.size > 0 ? 7 : 6);
    (void)reply_bulk(reply, span_string("flags"));
    (void)reply_set(reply, word_count(user_line(text, USER_FLAGS)));
    reply_words(reply, user_line(text, USER_FLAGS), 0);
    (void)reply_bulk(reply, span_string("passwords"));
    (void)reply_array(reply, word_count(user_line(text, USER_PASSWORDS)));
    reply_words(reply, user_line(text, USER_PASSWORDS), 1);
    reply_selectors(reply, user->selectors);
    if (limits.size > 0)
        reply_line(reply, "limits", limits);
}

/* ---- the rest ---- */

static void reply_error_about(struct buffer *reply, const char *head, struct span word, const char *tail)
{
    char error[USER_ERROR_SIZE];
    struct text line = text_begin(error, sizeof error);
    text_add(&line, head);
    user_quote(&line, word);
    text_add(&line, tail);
    (void)reply_error(reply, error);
}

static void reply_verdict(struct buffer *reply, const struct known_user *user, const struct command_spec *spec,
                          struct resp_command words)
{
    struct denial denial;
    do {
        struct user_request request = rights_request_of(spec, &words);
        denial = user_judge(user->selectors, &request);
    } while (denial.kind == DENIED_NOTHING && front_unwrap(&spec, &words));
    if (denial.kind == DENIED_NOTHING) {
        (void)reply_simple(reply, "OK");
        return;
    }
    char sentence[USER_ERROR_SIZE];
    struct text line = text_begin(sentence, sizeof sentence);
    user_explain(&line, user->name, &denial, true);
    (void)reply_bulk(reply, span_string(sentence));
}

void front_acl_dryrun(struct front_call *call, struct buffer *reply)
{
    const struct known_user *user = users_find(&call->front->rights.users, call_argument(call, 2));
    struct resp_command tried = {call->words.base, call->words.pieces + 3, call->words.count - 3, 0};
    const struct command_spec *spec = command_find(resp_argument(&tried, 0));
    if (spec != NULL && tried.count > 1 && command_is_container(spec))
        spec = command_find_sub(spec, resp_argument(&tried, 1));
    if (user == NULL)
        reply_error_about(reply, "ERR User '", call_argument(call, 2), "' not found");
    else if (spec == NULL)
        reply_error_about(reply, "ERR Command '", call_argument(call, 3), "' not found");
    else if (!command_arity_suits(spec, tried.count))
        reply_error_about(reply, "ERR wrong number of arguments for '", span_string(spec->name), "' command");
    else
        reply_verdict(reply, user, spec, tried);
}

void front_acl_genpass(struct front_call *call, struct buffer *reply)
{
    enum { BITS_USUAL = 256, BITS_MAX = 4096 };
    const struct front_users_host *host = call->front->options.host.users;
    int64_t bits = BITS_USUAL;
    uint8_t digits[BITS_MAX / 4];
    if (call->words.count > 3) {
        front_wrong_subcommand(call, reply);
    } else if (call->words.count == 3 && !number_parse_i64(call_argument(call, 2), &bits)) {
        (void)reply_error(reply, "ERR value is not an integer or out of range");
    } else if (bits <= 0 || bits > BITS_MAX) {
        (void)reply_error(reply, "ERR ACL GENPASS argument must be the number of bits for the output password, a "
                                 "positive number up to 4096");
    } else if (host == NULL || !host->draw(digits, sizeof digits)) {
        (void)reply_error(reply, "ERR this node has no source of secret random numbers");
    } else {
        for (size_t i = 0; i < sizeof digits; i++)
            digits[i] = (uint8_t)hex_digit(digits[i]);
        (void)reply_bulk(reply, span_of(digits, (size_t)(bits + 3) / 4));
    }
}

void front_acl_cat(struct front_call *call, struct buffer *reply)
{
    unsigned count = 0;
    bool known = false;
    for (; command_acl_text(count) != NULL; count++)
        known = known || front_same(call_argument(call, call->words.count - 1), command_acl_text(count));
    if (call->words.count > 3) {
        front_wrong_subcommand(call, reply);
    } else if (known) {
        front_reply_category(reply, call_argument(call, 2));
    } else if (call->words.count == 3) {
        reply_error_about(reply, "ERR Unknown category '", call_argument(call, 2), "'");
    } else {
        (void)reply_array(reply, count);
        for (unsigned place = 0; place < count; place++)
            (void)reply_bulk(reply, span_string(command_acl_text(place)));
    }
}
