/* May a user give a command (user.h)? One selector must allow all of it: the command, each key, each channel. */
#include "service/kv/call/kv_glob.h"
#include "service/users/user.h"

struct walk {
    struct user_request request;
    uint32_t place; /* of `word` */
    struct span word;
};

static bool walk_on(struct walk *walk)
{
    if (walk->place == walk->request.argc)
        return false;
    walk->place++;
    if (walk->request.argument == NULL)
        return argument_next(&walk->request.encoded, &walk->word);
    walk->word = walk->request.argument(walk->request.context, walk->place);
    return true;
}

/* ---- commands ---- */

static bool is_in_category(const struct command_spec *spec, struct span category)
{
    for (uint32_t bits = spec->acl; bits != 0; bits &= bits - 1)
        if (command_word_is(category, command_acl_text((unsigned)__builtin_ctz(bits))))
            return true;
    return command_word_is(category, "all");
}

/* `name` is "@category", "command", or "command|word" with its subcommand or other first argument. */
static bool covers(struct span name, const struct user_request *request)
{
    const struct command_spec *spec = request->spec;
    if (name.size > 0 && name.data[0] == '@')
        return is_in_category(spec, span_from(name, 1));
    struct span own = span_string(spec->parent != 0 ? command_by_op(spec->parent)->name : spec->name);
    if (name.size < own.size || memcmp(name.data, own.data, own.size) != 0)
        return false;
    if (name.size == own.size || name.data[own.size] != '|')
        return name.size == own.size;
    char first[USER_NAME_SIZE_MAX];
    struct text text = text_begin(first, sizeof first);
    text_add_bytes(&text, (const char *)name.data + own.size + 1, name.size - own.size - 1);
    struct walk walk = {.request = *request};
    return walk_on(&walk) && command_word_is(walk.word, first);
}

static bool allows_command(struct span rules, const struct user_request *request)
{
    bool allowed = false;
    for (struct span rule; user_next_word(&rules, &rule);)
        if ((rule.data[0] == '+') != allowed && covers(span_from(rule, 1), request))
            allowed = !allowed;
    return allowed || (request->spec->flags & CMD_NO_AUTH) != 0;
}

/* ---- keys ---- */

static bool is_all(struct span pattern)
{
    return pattern.size == 1 && pattern.data[0] == '*';
}

/* A key that is NULL stands for every key. */
static bool allows_key(struct span rules, const struct span *key, unsigned needed)
{
    for (struct span rule; user_next_word(&rules, &rule);)
        if ((user_take_key_rights(&rule) & needed) == needed &&
            (is_all(rule) || (key != NULL && kv_glob_match(rule, *key))))
            return true;
    return false;
}

static bool has_option(const struct user_request *request, uint32_t first_place, const char *option)
{
    for (struct walk walk = {.request = *request}; walk_on(&walk);)
        if (walk.place >= first_place && command_word_is(walk.word, option))
            return true;
    return false;
}

static unsigned rights_needed(const struct user_request *request, bool first)
{
    if (request->spec->op == OP_SET)
        return MAY_WRITE | (has_option(request, 3, "get") ? MAY_READ : 0);
    if (request->spec->op == OP_BITFIELD)
        return MAY_READ | (has_option(request, 2, "set") || has_option(request, 2, "incrby") ? MAY_WRITE : 0);
    uint32_t use = command_key_use(request->spec, first);
    return ((use & KEY_ACCESS) != 0 ? MAY_READ : 0u) |
           ((use & (KEY_UPDATE | KEY_INSERT | KEY_DELETE)) != 0 ? MAY_WRITE : 0u);
}

/* Which keys its patterns name depends on the data. */
static struct denial judge_sort(const struct user_request *request)
{
    struct walk walk = {.request = *request};
    for ((void)walk_on(&walk); walk_on(&walk);) {
        bool by = command_word_is(walk.word, "by"), get = command_word_is(walk.word, "get");
        if (!(by || get || command_word_is(walk.word, "store")) || !walk_on(&walk))
            continue;
        if (get || (by && walk.word.size > 0 && memchr(walk.word.data, '*', walk.word.size) != NULL))
            return (struct denial){DENIED_SORT, walk.place, span_string(by ? "BY" : "GET")};
    }
    return (struct denial){0};
}

static struct denial judge_keys(struct span rules, const struct user_request *request)
{
    const struct command_spec *spec = request->spec;
    if (spec->op == OP_GROUP_ASK && !allows_key(rules, NULL, MAY_READ | MAY_WRITE))
        return (struct denial){DENIED_KEY, 0, span_string("*")}; /* a service may call on any key */
    if (!command_has_keys(spec) || (spec->key_flags & KEY_NOT_KEY) != 0)
        return (struct denial){0};
    struct command_keys keys = command_keys_begin(spec, request->argc);
    uint32_t count = 0;
    for (struct walk walk = {.request = *request}; walk_on(&walk);)
        if (command_keys_take(&keys, walk.word) && !allows_key(rules, &walk.word, rights_needed(request, count++ == 0)))
            return (struct denial){DENIED_KEY, walk.place, walk.word};
    bool sorts = spec->op == OP_SORT || spec->op == OP_SORT_RO;
    return sorts && !allows_key(rules, NULL, MAY_READ) ? judge_sort(request) : (struct denial){0};
}

/* ---- channels ---- */

/* A name stands for one level of a topic, and only for itself. */
static bool add_name(struct text *pattern, struct span name)
{
    for (size_t i = 0; i < name.size; i++) {
        if (memchr("/+#", name.data[i], 3) != NULL)
            return false;
        text_add(pattern, memchr("*?[]\\^-", name.data[i], 7) != NULL ? "\\" : "");
        text_add_bytes(pattern, (const char *)name.data + i, 1);
    }
    return name.size > 0;
}

static bool matches_with_names(struct span pattern, struct span channel, const struct user_names *names)
{
    char room[2 * USER_SIZE_MAX];
    struct text filled = text_begin(room, sizeof room);
    for (bool good = true; pattern.size > 0;) {
        if (user_take_prefix(&pattern, "${username}"))
            good = add_name(&filled, names->user);
        else if (user_take_prefix(&pattern, "${clientid}"))
            good = add_name(&filled, names->client);
        else
            text_add_bytes(&filled, (const char *)span_take(&pattern, 1), 1);
        if (!good || filled.length + 1 == sizeof room)
            return false;
    }
    return kv_glob_match(span_of(room, filled.length), channel);
}

static bool allows_channel(struct span rules, struct span channel, bool is_pattern, const struct user_names *names)
{
    for (struct span rule; user_next_word(&rules, &rule);) {
        struct span pattern = span_from(rule, 1);
        if (names != NULL && memchr(rule.data, '{', rule.size) != NULL
                ? matches_with_names(pattern, channel, names)
                : is_all(pattern) || (is_pattern ? span_equal(pattern, channel) : kv_glob_match(pattern, channel)))
            return true;
    }
    return false;
}

static struct denial judge_channels(struct span rules, const struct user_request *request)
{
    uint16_t op = request->spec->op;
    bool subscribes = op == OP_SUBSCRIBE || op == OP_PSUBSCRIBE || op == OP_SSUBSCRIBE;
    uint32_t count = subscribes ? request->argc : op == OP_PUBLISH || op == OP_SPUBLISH;
    for (struct walk walk = {.request = *request}; walk.place < count && walk_on(&walk);)
        if (!allows_channel(rules, walk.word, op == OP_PSUBSCRIBE, request->names))
            return (struct denial){DENIED_CHANNEL, walk.place, walk.word};
    return (struct denial){0};
}

/* ---- all selectors ---- */

struct denial user_judge(struct span selectors, const struct user_request *request)
{
    struct denial told = {DENIED_COMMAND, 0, span_string(request->spec->name)};
    for (struct selector selector; user_next_selector(&selectors, &selector);) {
        if (!allows_command(selector.commands, request))
            continue;
        struct denial denial = request->spec->group == GROUP_PUBSUB ? judge_channels(selector.channels, request)
                                                                    : judge_keys(selector.keys, request);
        if (denial.kind == DENIED_NOTHING)
            return denial;
        if (denial.kind > told.kind || (denial.kind == told.kind && denial.place > told.place))
            told = denial;
    }
    return told;
}

bool user_may_do_all(struct span selectors)
{
    return span_equal(selectors, user_selectors(span_string(USER_DEFAULT_TEXT)));
}

bool user_may_read(struct span selectors, struct span key)
{
    for (struct selector selector; user_next_selector(&selectors, &selector);)
        if (allows_key(selector.keys, &key, MAY_READ))
            return true;
    return false;
}

bool user_may_use_key(struct span selectors, const struct command_spec *spec, unsigned right, struct span key)
{
    for (struct selector selector; user_next_selector(&selectors, &selector);)
        if (allows_command(selector.commands, &(struct user_request){.spec = spec}) &&
            allows_key(selector.keys, &key, right))
            return true;
    return false;
}

bool user_may_hear(struct span selectors, struct span channel, bool is_pattern)
{
    for (struct selector selector; user_next_selector(&selectors, &selector);)
        if (allows_channel(selector.channels, channel, is_pattern, NULL))
            return true;
    return false;
}

void user_explain(struct text *out, struct span name, const struct denial *denial, bool verbose)
{
    bool command = denial->kind == DENIED_COMMAND;
    if (denial->kind == DENIED_SORT) {
        user_quote(out, denial->object);
        text_add(out, " option of SORT denied due to insufficient ACL permissions.");
        return;
    }
    if (command || verbose) {
        text_add(out, "User ");
        user_quote(out, name);
        text_add(out, command ? " has no permissions to run the '" : " has no permissions to access the '");
        user_quote(out, denial->object);
        text_add(out, "' ");
    } else {
        text_add(out, "No permissions to access a ");
    }
    text_add(out, command ? "command" : denial->kind == DENIED_KEY ? "key" : "channel");
}
