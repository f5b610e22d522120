/* COMMAND and its subcommands: the command table as Redis 7.0 prints it. */
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"

typedef const char *bit_text(unsigned place);

static void reply_bits(struct buffer *reply, unsigned bits, bit_text *text, const char *prefix)
{
    uint64_t count = 0;
    for (unsigned place = 0; text(place) != NULL; place++)
        count += bits >> place & 1;
    (void)reply_set(reply, count);
    for (unsigned place = 0; text(place) != NULL; place++) {
        if ((bits >> place & 1) == 0)
            continue;
        char line[64];
        size_t prefix_size = strlen(prefix), size = strlen(text(place));
        if (prefix_size + size >= sizeof line)
            size = sizeof line - prefix_size - 1;
        memcpy(line, prefix, prefix_size);
        memcpy(line + prefix_size, text(place), size);
        line[prefix_size + size] = '\0';
        (void)reply_simple(reply, line);
    }
}

static void reply_text(struct buffer *reply, const char *text)
{
    (void)reply_bulk(reply, span_string(text));
}

/* Tips are bulks, where flags are simple strings. */
static void reply_tips(struct buffer *reply, unsigned bits)
{
    uint64_t count = 0;
    for (unsigned place = 0; command_tip_text(place) != NULL; place++)
        count += bits >> place & 1;
    (void)reply_set(reply, count);
    for (unsigned place = 0; command_tip_text(place) != NULL; place++)
        if ((bits >> place & 1) != 0)
            reply_text(reply, command_tip_text(place));
}

static void reply_field(struct buffer *reply, const char *name, int64_t value)
{
    reply_text(reply, name);
    (void)reply_integer(reply, value);
}

/* One of the two steps of a key specification; so many fields must follow. */
static void reply_step(struct buffer *reply, const char *step, const char *type, uint64_t fields)
{
    reply_text(reply, step);
    (void)reply_map(reply, 2);
    reply_text(reply, "type");
    reply_text(reply, type);
    reply_text(reply, "spec");
    (void)reply_map(reply, fields);
}

/* Begins a key specification: at a place, or behind a keyword that is looked for from there on. */
static void reply_search(struct buffer *reply, uint32_t use, const char *keyword, int64_t place)
{
    (void)reply_map(reply, 3);
    reply_text(reply, "flags");
    reply_bits(reply, use, command_key_text, "");
    if (keyword == NULL) {
        reply_step(reply, "begin_search", "index", 1);
        reply_field(reply, "index", place);
        return;
    }
    reply_step(reply, "begin_search", "keyword", 2);
    reply_text(reply, "keyword");
    reply_text(reply, keyword);
    reply_field(reply, "startfrom", place);
}

static void reply_range(struct buffer *reply, int last, int step, int limit)
{
    reply_step(reply, "find_keys", "range", 3);
    reply_field(reply, "lastkey", last);
    reply_field(reply, "keystep", step);
    reply_field(reply, "limit", limit);
}

static void reply_fixed_keys(struct buffer *reply, const struct command_spec *spec, int first, int last)
{
    reply_search(reply, command_key_use(spec, first == spec->first_key), NULL, first);
    reply_range(reply, last < 0 ? last : last - first, spec->key_step, 0);
}

static void reply_keys_after(struct buffer *reply, const struct command_spec *spec, const char *keyword, bool half)
{
    reply_search(reply, command_key_use(spec, false), keyword, command_option_place(spec));
    reply_range(reply, half ? -1 : 0, 1, half ? 2 : 0);
}

static void reply_key_specs(struct buffer *reply, const struct command_spec *spec)
{
    uint32_t more = spec->key_flags & KEYS_MOVABLE;
    bool split = spec->first_key != spec->last_key && command_key_use(spec, true) != command_key_use(spec, false);
    bool distances = more == KEYS_AFTER_STORE && spec->group == GROUP_GEO;
    (void)reply_set(reply, (uint64_t)(spec->first_key != 0) + split + (more != 0) + distances);
    if (spec->first_key != 0)
        reply_fixed_keys(reply, spec, spec->first_key, split ? spec->first_key : spec->last_key);
    if (split)
        reply_fixed_keys(reply, spec, spec->first_key + 1, spec->last_key);
    if (more == KEYS_AFTER_STREAMS) {
        reply_keys_after(reply, spec, "STREAMS", true);
    } else if (more == KEYS_AFTER_STORE) {
        reply_keys_after(reply, spec, "STORE", false);
    } else if (more != 0) {
        reply_search(reply, command_key_use(spec, false), NULL, more == KEYS_COUNTED_AT_1 ? 1 : 2);
        reply_step(reply, "find_keys", "keynum", 3);
        reply_field(reply, "keynumidx", 0);
        reply_field(reply, "firstkey", 1);
        reply_field(reply, "keystep", command_counted_step(spec));
    }
    if (distances)
        reply_keys_after(reply, spec, "STOREDIST", false);
}

static uint64_t subcommand_count(const struct command_spec *parent)
{
    uint64_t count = 0;
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;)
        count += spec->parent == parent->op;
    return count;
}

/* All but the last of the ten elements, the subcommands. */
static void reply_own_info(struct buffer *reply, const struct command_spec *spec)
{
    (void)reply_array(reply, 10);
    reply_text(reply, spec->name);
    (void)reply_integer(reply, spec->arity);
    reply_bits(reply, spec->flags, command_flag_text, "");
    (void)reply_integer(reply, spec->first_key);
    (void)reply_integer(reply, spec->last_key);
    (void)reply_integer(reply, spec->key_step);
    reply_bits(reply, spec->acl, command_acl_text, "@");
    reply_tips(reply, spec->tips);
    reply_key_specs(reply, spec);
}

static void reply_info(struct buffer *reply, const struct command_spec *spec)
{
    reply_own_info(reply, spec);
    uint64_t subcommands = subcommand_count(spec);
    if (subcommands == 0)
        (void)reply_set(reply, 0); /* an array only when there are some, as in Redis */
    else
        (void)reply_array(reply, subcommands);
    for (const struct command_spec *sub = NULL; (sub = command_following(sub)) != NULL;) {
        if (sub->parent != spec->op)
            continue;
        reply_own_info(reply, sub);
        (void)reply_set(reply, 0);
    }
}

static uint64_t command_count(void)
{
    uint64_t count = 0;
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;)
        count += spec->parent == 0;
    return count;
}

static void reply_all_info(struct buffer *reply)
{
    (void)reply_array(reply, command_count());
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;)
        if (spec->parent == 0)
            reply_info(reply, spec);
}

void front_command(struct front_call *call, struct buffer *reply)
{
    (void)call;
    reply_all_info(reply);
}

void front_command_count(struct front_call *call, struct buffer *reply)
{
    (void)call;
    (void)reply_integer(reply, (int64_t)command_count());
}

void front_command_info(struct front_call *call, struct buffer *reply)
{
    if (call->words.count == 2) {
        reply_all_info(reply);
        return;
    }
    (void)reply_array(reply, call->words.count - 2);
    for (uint32_t i = 2; i < call->words.count; i++) {
        const struct command_spec *spec = front_command_named(call_argument(call, i));
        if (spec == NULL)
            (void)reply_null(reply);
        else
            reply_info(reply, spec);
    }
}

/* ---- DOCS ---- */

static void reply_own_docs(struct buffer *reply, const struct command_spec *spec, bool with_subcommands)
{
    (void)reply_map(reply, with_subcommands ? 5 : 4);
    reply_text(reply, "summary");
    reply_text(reply, spec->summary);
    reply_text(reply, "since");
    reply_text(reply, spec->since);
    reply_text(reply, "group");
    reply_text(reply, command_group_text((enum command_group)spec->group));
    reply_text(reply, "complexity");
    reply_text(reply, spec->complexity);
}

static void reply_docs(struct buffer *reply, const struct command_spec *spec)
{
    uint64_t subcommands = subcommand_count(spec);
    reply_text(reply, spec->name);
    reply_own_docs(reply, spec, subcommands > 0);
    if (subcommands == 0)
        return;
    reply_text(reply, "subcommands");
    (void)reply_map(reply, subcommands);
    for (const struct command_spec *sub = NULL; (sub = command_following(sub)) != NULL;) {
        if (sub->parent != spec->op)
            continue;
        reply_text(reply, sub->name);
        reply_own_docs(reply, sub, false);
    }
}

void front_command_docs(struct front_call *call, struct buffer *reply)
{
    if (call->words.count == 2) {
        (void)reply_map(reply, command_count());
        for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;)
            if (spec->parent == 0)
                reply_docs(reply, spec);
        return;
    }
    uint64_t known = 0;
    for (uint32_t i = 2; i < call->words.count; i++)
        known += front_command_named(call_argument(call, i)) != NULL;
    (void)reply_map(reply, known);
    for (uint32_t i = 2; i < call->words.count; i++) {
        const struct command_spec *spec = front_command_named(call_argument(call, i));
        if (spec != NULL)
            reply_docs(reply, spec);
    }
}

/* ---- LIST ---- */

enum filter_kind { FILTER_NONE, FILTER_PATTERN, FILTER_CATEGORY, FILTER_MODULE };

static bool passes(const struct command_spec *spec, enum filter_kind kind, struct span text)
{
    switch (kind) {
    case FILTER_NONE:
        return true;
    case FILTER_PATTERN:
        return front_glob(text, span_string(spec->name));
    case FILTER_CATEGORY:
        for (unsigned place = 0; command_acl_text(place) != NULL; place++)
            if (front_same(text, command_acl_text(place)))
                return (spec->acl >> place & 1) != 0;
        return false;
    case FILTER_MODULE:
        return false; /* there are no modules */
    }
    return false;
}

static void reply_names(struct buffer *reply, enum filter_kind kind, struct span text)
{
    uint64_t count = 0;
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;)
        count += passes(spec, kind, text);
    (void)reply_array(reply, count);
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;)
        if (passes(spec, kind, text))
            reply_text(reply, spec->name);
}

void front_reply_category(struct buffer *reply, struct span category)
{
    reply_names(reply, FILTER_CATEGORY, category);
}

/* COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern] */
void front_command_list(struct front_call *call, struct buffer *reply)
{
    enum filter_kind kind = FILTER_NONE;
    struct span text = {0};
    if (call->words.count == 5 && front_same(call_argument(call, 2), "FILTERBY")) {
        struct span word = call_argument(call, 3);
        text = call_argument(call, 4);
        kind = front_same(word, "PATTERN")  ? FILTER_PATTERN
               : front_same(word, "ACLCAT") ? FILTER_CATEGORY
               : front_same(word, "MODULE") ? FILTER_MODULE
                                            : FILTER_NONE;
    }
    if (call->words.count != 2 && kind == FILTER_NONE) {
        (void)reply_error(reply, "ERR syntax error");
        return;
    }
    reply_names(reply, kind, text);
}

/* ---- GETKEYS ---- */

/* Of the whole command that is asked about. NULL: `reply` has the error. */
static const struct command_spec *spec_of(const struct resp_command *inner, struct buffer *reply)
{
    const struct command_spec *spec = command_find(resp_argument(inner, 0));
    if (spec != NULL && inner->count > 1 && command_is_container(spec))
        spec = command_find_sub(spec, resp_argument(inner, 1));
    if (spec == NULL)
        (void)reply_error(reply, "ERR Invalid command specified");
    else if (!(command_has_keys(spec) || command_wraps(spec->op)) || (spec->key_flags & KEY_NOT_KEY) != 0)
        (void)reply_error(reply, "ERR The command has no key arguments");
    else if (!command_arity_suits(spec, inner->count))
        (void)reply_error(reply, "ERR Invalid number of arguments specified for command");
    else
        return spec;
    return NULL;
}

static bool is_comparison(struct span word)
{
    return front_same(word, "ifeq") || front_same(word, "ifne") || front_same(word, "ifdeq") ||
           front_same(word, "ifdne");
}

/* What SET and DELEX do with their key depends on their options. */
static uint32_t use_of(const struct command_spec *spec, const struct resp_command *inner, bool first)
{
    if (spec->op == OP_DELEX && inner->count == 2)
        return KEY_RM | KEY_DELETE;
    bool reads = spec->op != OP_SET, compares = false;
    for (uint32_t i = 3; !reads && i < inner->count; i++) {
        reads = front_same(resp_argument(inner, i), "get");
        compares |= is_comparison(resp_argument(inner, i));
    }
    if (reads)
        return command_key_use(spec, first) & ~(uint32_t)KEY_VARIABLE_FLAGS;
    return (compares ? KEY_RW : KEY_OW) | KEY_UPDATE;
}

/* Appends the keys of one command, without those that it wraps, and returns how many; -1: it is malformed. */
static int64_t keys_append(const struct command_spec *spec, const struct resp_command *inner, bool with_use,
                           struct buffer *found)
{
    struct command_keys keys = command_keys_begin(spec, inner->count - 1);
    size_t last_begin = 0;
    int64_t count = 0;
    for (uint32_t place = 1; place < inner->count && (spec->key_flags & KEY_NOT_KEY) == 0; place++) {
        if (!command_keys_take(&keys, resp_argument(inner, place)))
            continue;
        if (count == 2 && (spec->key_flags & KEYS_AFTER_STORE) != 0)
            found->size = last_begin; /* the last STORE counts */
        else
            count++;
        last_begin = found->size;
        if (with_use)
            (void)reply_array(found, 2);
        (void)reply_bulk(found, resp_argument(inner, place));
        if (with_use)
            reply_bits(found, use_of(spec, inner, count == 1), command_key_text, "");
    }
    return keys.malformed && (spec->flags & CMD_NO_MANDATORY_KEYS) == 0 ? -1 : count;
}

void front_command_getkeys(struct front_call *call, struct buffer *reply)
{
    struct resp_command inner = {call->words.base, call->words.pieces + 2, call->words.count - 2, 0};
    const struct command_spec *spec = spec_of(&inner, reply);
    if (spec == NULL)
        return;
    struct buffer *found = &call->front->text;
    int64_t count = 0, more;
    buffer_clear(found);
    do {
        more = keys_append(spec, &inner, call->spec->op == OP_COMMAND_GETKEYSANDFLAGS, found);
        count += more;
    } while (front_unwrap(&spec, &inner));
    if (more < 0 || command_wraps(spec->op) || (count == 0 && (spec->flags & CMD_NO_MANDATORY_KEYS) == 0)) {
        (void)reply_error(reply, "ERR Invalid arguments specified for command");
        return;
    }
    (void)reply_array(reply, (uint64_t)count);
    (void)reply_append(reply, buffer_span(found));
}

void front_command_help(struct front_call *call, struct buffer *reply)
{
    static const char *const lines[] = {
        "COMMAND <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        "(no subcommand)",
        "    Describes all commands.",
        "COUNT",
        "    How many commands there are.",
        "DOCS [<command-name> ...]",
        "    Documents the named commands, or all.",
        "GETKEYS <full-command>",
        "    Keys among the arguments of a whole command.",
        "GETKEYSANDFLAGS <full-command>",
        "    The same, and what is done with each.",
        "INFO [<command-name> ...]",
        "    Describes the named commands, or all.",
        "LIST [FILTERBY (MODULE <name> | ACLCAT <category> | PATTERN <pattern>)]",
        "    Names of all commands, or of those that the filter lets through.",
        "HELP",
        "    Prints this help.",
    };
    (void)call;
    front_reply_lines(reply, lines, sizeof lines / sizeof lines[0]);
}
