/* The rules of ACL SETUSER, as edits of a user's text (user.h). Errors are those that clients of Redis 7.2 expect. */
#include "service/users/user_roles.h"
#include "service/users/user_since.h"

enum { KEYS_LINE, CHANNELS_LINE, COMMANDS_LINE, SELECTOR_LINES };

static const char syntax_error[] = "Syntax error";
static const struct span nothing = {0};

/* ---- editing ---- */

static struct span text_of(const struct user_draft *draft)
{
    return span_of(draft->bytes, draft->size);
}

static struct span end_of(struct span part)
{
    return span_of(part.data + part.size, 0);
}

static struct span line_of(const struct user_draft *draft, unsigned place)
{
    struct span line = user_line(text_of(draft), place);
    return line.data != NULL ? line : end_of(text_of(draft));
}

/* Puts head and tail in the place of a part of the draft. */
static void replace(struct user_draft *draft, struct span part, const char *head, struct span tail)
{
    size_t at = (size_t)(part.data - draft->bytes), head_size = strlen(head), size = head_size + tail.size;
    draft->overflows |= draft->size - part.size + size > USER_SIZE_MAX;
    if (draft->overflows)
        return;
    memmove(draft->bytes + at + size, part.data + part.size, draft->size - at - part.size);
    memcpy(draft->bytes + at, head, head_size);
    if (tail.size > 0)
        memcpy(draft->bytes + at + head_size, tail.data, tail.size);
    draft->size = draft->size - part.size + size;
}

static const char *set_line(struct user_draft *draft, unsigned place, const char *words)
{
    replace(draft, line_of(draft, place), words, nothing);
    return NULL;
}

static struct span with_space(struct span word)
{
    return span_of(word.data - 1, word.size + 1);
}

/* The word that is this behind its sign, with its space; else the empty end of the line. */
static struct span find_signed(const struct user_draft *draft, unsigned place, struct span wanted)
{
    for (struct span line = line_of(draft, place), word; user_next_word(&line, &word);)
        if (span_equal(span_from(word, 1), wanted))
            return with_space(word);
    return end_of(line_of(draft, place));
}

static bool is_space(uint8_t byte)
{
    return byte == ' ' || byte == '\0' || (byte >= '\t' && byte <= '\r');
}

static size_t word_size(struct span text)
{
    size_t size = 0;
    while (size < text.size && !is_space(text.data[size]))
        size++;
    return size;
}

/* ---- selectors ---- */

static const char *add_keys(struct user_draft *draft, unsigned place, struct span pattern)
{
    static const char *const heads[] = {[MAY_READ] = " %R~", [MAY_WRITE] = " %W~", [MAY_READ | MAY_WRITE] = " ~"};
    struct span line = line_of(draft, place), old = end_of(line);
    if (span_equal(line, span_string(" ~*")))
        return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. "
               "Try 'resetkeys' to start with an empty list of patterns";
    unsigned rights = user_take_key_rights(&pattern);
    if (rights == 0)
        return syntax_error;
    for (struct span word; user_next_word(&line, &word);) {
        struct span other = word;
        unsigned had = user_take_key_rights(&other);
        if (span_equal(other, pattern)) {
            rights |= had;
            old = with_space(word);
        }
    }
    bool all = rights == (MAY_READ | MAY_WRITE) && span_equal(pattern, span_string("*"));
    replace(draft, all ? line_of(draft, place) : old, heads[rights], pattern);
    return NULL;
}

static const char *add_channels(struct user_draft *draft, unsigned place, struct span pattern)
{
    if (span_equal(line_of(draft, place), span_string(" &*")))
        return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any "
               "effect. Try 'resetchannels' to start with an empty list of channels";
    replace(draft, find_signed(draft, place, pattern), " &", pattern);
    return NULL;
}

/* Earlier rules for the same name, or for its subcommands, decide nothing any more. */
static void drop_outdated(struct user_draft *draft, unsigned place, struct span name)
{
    for (struct span line = line_of(draft, place), word; user_next_word(&line, &word);) {
        struct span old = span_from(word, 1);
        if (old.size > name.size && old.data[name.size] == '|')
            old.size = name.size;
        if (span_equal(old, name)) {
            replace(draft, with_space(word), "", nothing);
            line.data = word.data - 1;
        }
    }
}

static const char *add_commands(struct user_draft *draft, unsigned place, struct span rule)
{
    uint8_t lower[USER_NAME_SIZE_MAX];
    const char *why = draft->check_command != NULL ? draft->check_command(rule) : NULL;
    if (why != NULL || rule.size > sizeof lower)
        return why != NULL ? why : syntax_error;
    for (size_t i = 0; i < rule.size; i++)
        lower[i] = (uint8_t)(rule.data[i] + (rule.data[i] >= 'A' && rule.data[i] <= 'Z' ? 'a' - 'A' : 0));
    rule.data = lower;
    drop_outdated(draft, place, span_from(rule, 1));
    replace(draft, end_of(line_of(draft, place)), " ", rule);
    return NULL;
}

/* Valkey writes "alldbs" into the rules of every user that it does not keep to some databases. */
static const char *apply_databases(struct span rule)
{
    if (command_word_is(rule, "alldbs"))
        return NULL;
    if (command_word_is(rule, "resetdbs") || (rule.size >= 3 && command_word_is(span_of(rule.data, 3), "db=")))
        return "Permissions for single databases are not supported. Use key patterns, or -select and +select|N";
    return syntax_error;
}

/* `first` is the place of the selector's first line. */
static const char *apply_to_selector(struct user_draft *draft, unsigned first, struct span rule)
{
    static const struct {
        const char *rule, *words;
        unsigned line;
    } whole[] = {
        {"allkeys", " ~*", KEYS_LINE},
        {"~*", " ~*", KEYS_LINE},
        {"allchannels", " &*", CHANNELS_LINE},
        {"&*", " &*", CHANNELS_LINE},
        {"allcommands", " +@all", COMMANDS_LINE},
        {"+@all", " +@all", COMMANDS_LINE},
        {"nocommands", " -@all", COMMANDS_LINE},
        {"-@all", " -@all", COMMANDS_LINE},
        {"resetkeys", "", KEYS_LINE},
        {"resetchannels", "", CHANNELS_LINE},
    };
    for (size_t i = 0; i < sizeof whole / sizeof whole[0]; i++)
        if (command_word_is(rule, whole[i].rule))
            return set_line(draft, first + whole[i].line, whole[i].words);
    uint8_t sign = word_size(rule) == rule.size ? rule.data[0] : 0;
    if (sign == '~' || sign == '%')
        return add_keys(draft, first + KEYS_LINE, rule);
    if (sign == '&')
        return add_channels(draft, first + CHANNELS_LINE, span_from(rule, 1));
    if (sign == '+' || sign == '-')
        return add_commands(draft, first + COMMANDS_LINE, rule);
    return draft->before_redis_8 ? syntax_error : apply_databases(rule);
}

static const char *add_selector(struct user_draft *draft, struct span rules)
{
    unsigned first = 0;
    for (struct span rest = text_of(draft); rest.size > 0; first++)
        (void)user_take_line(&rest);
    replace(draft, end_of(text_of(draft)), draft->all_channels ? "\n &*\n -@all\n" : "\n\n -@all\n", nothing);
    const char *why = NULL;
    while (rules.size > 0 && why == NULL && !draft->overflows) {
        struct span rule = {rules.data, word_size(rules)};
        rules = span_from(rules, rule.size + 1);
        why = rule.size > 0 ? apply_to_selector(draft, first, rule) : NULL;
    }
    return why;
}

/* ---- the user itself ---- */

/* Flags come in pairs, of which a user has one at most. "" stands for having a password. False: it is no flag. */
static bool set_flag(struct user_draft *draft, struct span flag)
{
    static const char *const flags[] = {"on", "off", "nopass", "", "sanitize-payload", "skip-sanitize-payload"};
    enum { COUNT = sizeof flags / sizeof flags[0] };
    unsigned chosen = 0;
    while (chosen < COUNT && !command_word_is(flag, flags[chosen]))
        chosen++;
    if (chosen == COUNT)
        return false;
    char words[64];
    struct text line = text_begin(words, sizeof words);
    for (unsigned i = 0; i < COUNT; i++) {
        if (flags[i][0] != '\0' && (i / 2 == chosen / 2 ? i == chosen : user_has_flag(text_of(draft), flags[i]))) {
            text_add(&line, " ");
            text_add(&line, flags[i]);
        }
    }
    (void)set_line(draft, USER_FLAGS, words);
    return true;
}

static const char *change_hash(struct user_draft *draft, struct span rule)
{
    struct span digits = span_from(rule, 1), old = find_signed(draft, USER_PASSWORDS, digits);
    bool good = rule.size == USER_HASH_SIZE;
    for (size_t i = 0; good && i < digits.size; i++)
        good = memchr("0123456789abcdef", digits.data[i], 16) != NULL;
    if (!good)
        return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters";
    if (rule.data[0] == '!') {
        replace(draft, old, "", nothing);
        return old.size > 0 ? NULL : "The password you are trying to remove from the user does not exist";
    }
    replace(draft, old, " ", rule);
    (void)set_flag(draft, span_string(""));
    return NULL;
}

/* Writes the line of limits anew. The limit `chosen` gets that value, unless it is USER_LIMIT_COUNT. */
static const char *write_limits(struct user_draft *draft, enum user_limit chosen, uint64_t wanted,
                                struct consistency level)
{
    char words[(USER_LIMIT_COUNT + 1) * 48];
    struct text line = text_begin(words, sizeof words);
    for (enum user_limit limit = 0; limit < USER_LIMIT_COUNT; limit++) {
        uint64_t value = limit == chosen ? wanted : user_limit(text_of(draft), limit);
        if (value == 0)
            continue;
        text_add(&line, " ");
        text_add(&line, user_limit_name(limit));
        text_add(&line, "=");
        text_add_u64(&line, value);
    }
    /* ACL LOAD can bring a level to an older group. Members of an older build drop it here, so all must. */
    if (level.kind != CONSISTENCY_DEFAULT && !draft->before_consistency) {
        text_add(&line, " " USER_CONSISTENCY);
        consistency_print(&line, level, ":");
    }
    struct span old = line_of(draft, USER_LIMITS);
    old.size -= draft->before_roles ? 0 : roles_rules(text_of(draft)).size;
    replace(draft, old, words, nothing);
    return NULL;
}

static const char *set_limit(struct user_draft *draft, enum user_limit chosen, struct span digits)
{
    int64_t wanted;
    if (!number_parse_i64(digits, &wanted) || wanted < 0)
        return "A limit is a number such as 100 or 16mb, or 0 for none";
    if ((chosen == USER_REQUEST || chosen == USER_OUTPUT) && wanted > 0 && wanted < 1024)
        return "This limit is at least 1024 bytes, or 0 for none";
    return write_limits(draft, chosen, (uint64_t)wanted, user_consistency(text_of(draft)));
}

static const char *set_consistency(struct user_draft *draft, struct span name)
{
    struct consistency level;
    return consistency_parse(name, &level) ? write_limits(draft, USER_LIMIT_COUNT, 0, level)
                                           : "A consistency level is default, " CONSISTENCY_EXPECTED;
}

/* The rules stand in the order of their subjects, and each subject has one. */
static const char *change_etcd_rule(struct user_draft *draft, struct span rule, bool removes)
{
    const char *why = roles_rule_check(rule, removes);
    if (why != NULL)
        return why;
    struct span subject = removes ? rule : roles_rule_subject(rule), part = end_of(line_of(draft, USER_LIMITS));
    for (struct span rules = roles_rules(text_of(draft)), word; user_next_word(&rules, &word);) {
        int order = span_compare(roles_rule_subject(word), subject);
        if (order >= 0) {
            part = span_of(word.data - 1, order == 0 ? word.size + 1 : 0);
            break;
        }
    }
    replace(draft, part, removes ? "" : " ", removes ? nothing : rule);
    return NULL;
}

static const char *reset(struct user_draft *draft)
{
    replace(draft, text_of(draft), " off sanitize-payload\n\n\n", nothing);
    return add_selector(draft, nothing);
}

static const char *apply(struct user_draft *draft, struct span rule)
{
    if (command_word_is(rule, "nopass") || command_word_is(rule, "resetpass")) {
        (void)set_flag(draft, command_word_is(rule, "nopass") ? rule : span_string(""));
        return set_line(draft, USER_PASSWORDS, "");
    }
    if (set_flag(draft, rule))
        return NULL;
    if (command_word_is(rule, "reset"))
        return reset(draft);
    if (command_word_is(rule, "clearselectors")) {
        draft->size = (size_t)(line_of(draft, USER_SELECTORS + SELECTOR_LINES).data - draft->bytes);
        return NULL;
    }
    if (rule.data[0] == '#' || rule.data[0] == '!')
        return change_hash(draft, rule);
    if (rule.data[0] == '(' && rule.data[rule.size - 1] == ')')
        return add_selector(draft, span_of(rule.data + 1, rule.size - 2));
    for (enum user_limit limit = 0; limit < USER_LIMIT_COUNT; limit++) {
        struct span name = {rule.data, strlen(user_limit_name(limit))};
        if (rule.size > name.size && rule.data[name.size] == '=' && command_word_is(name, user_limit_name(limit)))
            return set_limit(draft, limit, span_from(rule, name.size + 1));
    }
    struct span head = {rule.data, sizeof USER_CONSISTENCY - 1};
    if (!draft->before_consistency && rule.size >= head.size && command_word_is(head, USER_CONSISTENCY))
        return set_consistency(draft, span_from(rule, head.size));
    struct span rest = rule;
    bool removes = user_take_prefix(&rest, ROLES_REMOVAL);
    if (!draft->before_roles && roles_is_rule(rest))
        return change_etcd_rule(draft, rest, removes);
    return apply_to_selector(draft, USER_SELECTORS, rule);
}

const char *user_apply(struct user_draft *draft, struct span rule)
{
    draft->overflows |= rule.size > USER_SIZE_MAX;
    const char *why = rule.size > 0 && !draft->overflows ? apply(draft, rule) : NULL;
    return draft->overflows ? "The rules of this user would be over the limit of 16 KiB" : why;
}

void user_draft_begin(struct user_draft *draft, struct span text)
{
    draft->size = 0;
    draft->overflows = false;
    if (text.size == 0)
        (void)reset(draft);
    else
        replace(draft, text_of(draft), "", user_rules(text));
}

const char *user_name_check(struct span name)
{
    if (name.size == 0 || name.size > USER_NAME_SIZE_MAX)
        return "Usernames have 1 to 256 bytes";
    return word_size(name) < name.size ? "Usernames can't contain spaces or null characters" : NULL;
}

void user_rule_error(struct text *out, struct span rule, const char *why)
{
    text_add(out, "ERR Error in ACL SETUSER modifier '");
    user_quote(out, rule);
    text_add(out, "': ");
    text_add(out, why);
}
