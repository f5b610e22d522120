/* Lines "user NAME rule…": of the aclfile, of the configuration, of ACL LIST (rights.h). */
#include <stdlib.h>

#include "base/array.h"
#include "base/utf8.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/rights/front_users.h"
#include "service/users/user_since.h"
#include "service/users/user_trace.h"

/* ---- writing ---- */

static void print(struct buffer *out, struct span bytes)
{
    if (bytes.size > 0)
        (void)buffer_append(out, bytes.data, bytes.size);
}

void rights_print_user(struct buffer *out, struct span name, struct span text)
{
    front_print(out, "user ");
    print(out, name);
    for (unsigned place = 0; place < USER_SELECTORS; place++)
        print(out, user_take_line(&text));
    bool own = true;
    for (struct selector selector; user_next_selector(&text, &selector); own = false) {
        print(out, span_string(own ? "" : " "));
        size_t begin = out->size;
        print(out, selector.keys);
        print(out, span_string(span_equal(selector.channels, span_string(" &*")) ? "" : " resetchannels"));
        print(out, selector.channels);
        print(out, selector.commands);
        if (!own && buffer_append(out, ")", 1))
            out->data[begin] = '(';
    }
}

static bool lines_read(struct front *front, struct span text, struct buffer *list, struct text *why);

/* A node would not start with a file that it cannot read. That can happen to a user at the limits for one line, or to
 * one whose rules name a command of a newer build. */
static bool can_be_read(struct front *front, struct span file, struct buffer *reply)
{
    char error[USER_ERROR_SIZE];
    struct text why = text_begin(error, sizeof error);
    struct buffer list;
    buffer_init(&list, front->heap);
    text_add(&why, "ERR nothing was saved, since this node could not load the file again; simplify the user of line");
    bool good = lines_read(front, file, &list, &why);
    buffer_free(&list);
    if (!good)
        (void)reply_error(reply, error);
    return good;
}

void front_acl_save(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    const struct rights *rights = &front->rights;
    char error[USER_ERROR_SIZE] = "ERR ";
    buffer_clear(&front->text);
    /* With room for all, no rule can be missing. */
    if (front->options.acl_file == NULL || !buffer_reserve(&front->text, 4 * rights->users.bytes)) {
        (void)reply_error(reply, front->options.acl_file == NULL ? RIGHTS_NO_FILE : "OOM no memory left for the file");
        return;
    }
    for (uint32_t i = 0; i < rights->users.count; i++) {
        if (users_is_trace(rights->users.list[i]->name))
            continue;
        rights_print_user(&front->text, rights->users.list[i]->name, user_rules(rights->users.list[i]->text));
        front_print(&front->text, "\n");
    }
    if (!can_be_read(front, buffer_span(&front->text), reply))
        return;
    const char *why = front->options.host.users->write(front->options.acl_file, buffer_span(&front->text));
    if (why == NULL) {
        (void)reply_simple(reply, "OK");
        return;
    }
    struct text line = text_begin(error, sizeof error);
    text_add(&line, "ERR cannot write the aclfile ");
    user_quote(&line, span_string(front->options.acl_file));
    text_add(&line, ": ");
    text_add(&line, why);
    (void)reply_error(reply, error);
}

/* ---- reading. False: `why` has got a sentence. ---- */

static bool fail(struct text *why, const char *sentence)
{
    text_add(why, sentence);
    return false;
}

/* In any order, until list_finish. */
static bool list_add(struct buffer *list, struct span name, struct span text, struct text *why)
{
    if (list->size + users_listed_size(name, text) > USERS_BYTES_MAX)
        return fail(why, USERS_TOO_LARGE);
    return users_append(list, name, text) || fail(why, "no memory is left");
}

static int by_name(const void *one, const void *other)
{
    return span_compare(((const struct item *)one)->key, ((const struct item *)other)->key);
}

static bool add_sorted(struct buffer *list, struct item *users, size_t count, struct text *why)
{
    qsort(users, count, sizeof *users, by_name);
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && span_equal(users[i - 1].key, users[i].key)) {
            text_add(why, "Duplicate user '");
            user_quote(why, users[i].key);
            return fail(why, "': all its rules belong on one line");
        }
        if (!list_add(list, users[i].key, users[i].value, why))
            return false;
    }
    return true;
}

/* Sorts it, and adds "default" if that is missing. */
static bool list_finish(struct buffer *list, struct text *why)
{
    struct buffer unsorted = *list;
    struct item usual = {span_string(USER_DEFAULT), span_string(USER_DEFAULT_TEXT)}, *users = NULL, user;
    uint32_t count = 0, capacity = 0;
    bool good = true, has_default = false;
    for (struct span rest = buffer_span(list); good && users_next(&rest, &user.key, &user.value);) {
        has_default |= span_equal(user.key, usual.key);
        good = array_append(list->heap, &users, &count, &capacity, user);
    }
    good = good && (has_default || array_append(list->heap, &users, &count, &capacity, usual));
    buffer_init(list, unsorted.heap);
    good = good ? add_sorted(list, users, count, why) : fail(why, "no memory is left");
    heap_free(list->heap, users);
    buffer_free(&unsorted);
    return good;
}

/* A wrong word may be a password, so only one that names commands is repeated. */
static bool refuse_rule(uint32_t number, struct span rule, const char *wrong, struct text *why)
{
    text_add(why, "rule ");
    text_add_u64(why, number);
    if (rule.size > 0 && (rule.data[0] == '+' || rule.data[0] == '-')) {
        text_add(why, ", ");
        user_quote(why, rule);
    }
    text_add(why, ": ");
    return fail(why, span_equal(rule, span_string("#")) ? "a comment has a line of its own" : wrong);
}

/* `words` are a name and rules, laid out as arguments. */
static bool user_read(const struct front *front, struct span words, struct buffer *list, struct text *why)
{
    struct rule_reader reader = {.words = words};
    struct user_draft draft = {.all_channels = front->rights.all_channels, .check_command = rule_check_command};
    struct span name = {0};
    (void)argument_next(&reader.words, &name);
    if (user_name_check(name) != NULL)
        return fail(why, user_name_check(name));
    user_draft_begin(&draft, (struct span){0});
    uint32_t number = 1;
    for (struct span rule; rule_next(&reader, &rule); number = reader.count + 1) {
        const char *wrong = reader.unmatched          ? "Unmatched parenthesis in acl selector"
                            : number > USER_RULES_MAX ? "over the limit of 4096 rules"
                                                      : user_apply(&draft, rule);
        if (wrong != NULL)
            return refuse_rule(number, rule, wrong, why);
    }
    return list_add(list, name, span_of(draft.bytes, draft.size), why);
}

static struct span take_word(struct span *line, const char *spaces)
{
    size_t begin = 0;
    while (begin < line->size && memchr(spaces, line->data[begin], strlen(spaces)) != NULL)
        begin++;
    struct span rest = span_from(*line, begin), word = {rest.data, 0};
    while (word.size < rest.size && memchr(spaces, rest.data[word.size], strlen(spaces)) == NULL)
        word.size++;
    *line = span_from(rest, word.size);
    return word;
}

/* Takes a word, or a whole selector. As in Redis, a selector ends with its first word that ends in a parenthesis, but a
 * pattern such as ~report(final) may be inside it. The selectors that ACL SAVE writes end with a rule about commands,
 * so such a rule decides where there is one before the next selector. */
static struct span take_rule(struct span *line, const char *spaces)
{
    struct span rule = take_word(line, spaces), rest = *line;
    if (rule.size == 0 || rule.data[0] != '(')
        return rule;
    bool closed = rule.data[rule.size - 1] == ')';
    for (struct span word; (word = take_word(&rest, spaces)).size > 0 && word.data[0] != '(';) {
        bool closes = word.data[word.size - 1] == ')';
        if (closes && closed && (word.data[0] == '+' || word.data[0] == '-')) {
            rule.size = (size_t)(word.data + word.size - rule.data);
            *line = rest;
        }
        closed |= closes;
    }
    return rule;
}

static bool line_read(struct front *front, struct span line, const char *spaces, struct buffer *list, struct text *why)
{
    struct buffer words;
    bool good = true;
    buffer_init(&words, front->heap);
    for (struct span word = take_word(&line, spaces); good && word.size > 0; word = take_rule(&line, spaces))
        good = command_argument(&words, word) || fail(why, "no memory is left");
    good = good && user_read(front, buffer_span(&words), list, why);
    buffer_free(&words);
    return good;
}

static bool lines_read(struct front *front, struct span text, struct buffer *list, struct text *why)
{
    static const char spaces[] = " \t\r";
    text = span_from(text, utf8_mark_size(text));
    if (text.size > 0 && memchr(text.data, 0, text.size) != NULL)
        return fail(why, ": it has zero bytes; save it as UTF-8");
    size_t begin = why->length;
    for (uint64_t number = 1; text.size > 0; number++) {
        struct span line = user_take_line(&text), first = take_word(&line, spaces);
        why->length = begin;
        text_add(why, ":");
        text_add_u64(why, number);
        text_add(why, ": ");
        if (line.size > 1 && memchr(line.data, '\r', line.size - 1) != NULL)
            return fail(why, "lines must end in LF or CRLF");
        if (first.size == 0 || first.data[0] == '#')
            continue;
        if (!front_same(first, "user"))
            return fail(why, "a line is `user NAME RULE ...`, or a comment behind #");
        if (!line_read(front, line, spaces, list, why))
            return false;
    }
    why->length = begin;
    text_add(why, ": ");
    return list->size == 0 || list_finish(list, why);
}

bool rights_file_read(struct front *front, struct buffer *list, struct text *why)
{
    struct buffer text;
    buffer_init(&text, front->heap);
    user_quote(why, span_string(front->options.acl_file));
    const char *trouble = front->options.host.users->read(front->options.acl_file, &text);
    if (trouble != NULL)
        text_add(why, ": the aclfile cannot be read: ");
    bool good = trouble != NULL ? fail(why, trouble) : lines_read(front, buffer_span(&text), list, why);
    buffer_free(&text);
    return good;
}

/* ---- at the start ---- */

bool front_users_name(struct front *front, const char *words, char *why, size_t why_size)
{
    struct text line = text_begin(why, why_size);
    if (front->options.acl_file != NULL)
        return fail(&line, "users stand either in `user` lines or in the aclfile; move this one there");
    return line_read(front, span_string(words), "\n", &front->rights.named, &line);
}

bool front_users_check(struct front *front, bool overwrite, char *why, size_t why_size)
{
    struct rights *rights = &front->rights;
    struct text line = text_begin(why, why_size);
    if (front->options.acl_file != NULL && !rights_file_read(front, &rights->named, &line))
        return false;
    if (rights->named.size == 0)
        return !overwrite || fail(&line, "--acl-overwrite needs `user` lines, in the aclfile or the configuration");
    return list_finish(&rights->named, &line);
}

bool front_users_begin(struct front *front, bool overwrite, char *why, size_t why_size)
{
    if (!front_users_check(front, overwrite, why, why_size))
        return false;
    if (front->rights.named.size == 0)
        return true;
    struct text line = text_begin(why, why_size);
    front->rights.overwrites = overwrite;
    return rights_adopt(front, 0, (struct span){0}) || fail(&line, "no memory is left for the users");
}

bool front_users_are_named(const struct front *front)
{
    return front->rights.named.size > 0;
}
