/* Commands as text without secrets (audit_words.h). */
#include "front/resp/log/audit_words.h"

#include "base/escape.h"
#include "contract/text.h"
#include "front/resp/core/front_text.h"
#include "front/resp/log/audit.h"

enum { WORD_SIZE = 140, END_SIZE = 64 }; /* of one escaped word, and of what follows the last */

static bool is_secret_parameter(struct span name)
{
    return front_glob(span_string("*pass*"), name) || front_glob(span_string("*auth"), name) ||
           front_glob(span_string("*secret*"), name);
}

/* How many bytes of that argument may be shown. Of a rule with a password or a hash, that is the sign before it. */
static size_t shown_size(const struct front_call *call, uint32_t place)
{
    struct span word = call_argument(call, place);
    if (call->spec->op == OP_ACL_SETUSER && word.size > 0 && memchr("<>#!", word.data[0], 4) != NULL)
        return 1;
    if (call->spec->op == OP_CONFIG_SET && place % 2 == 1 && is_secret_parameter(call_argument(call, place - 1)))
        return 0;
    return word.size;
}

static void add_word(struct text *text, struct span word, size_t shown)
{
    char escaped[WORD_SIZE];
    bool whole = escape_text(escaped, sizeof escaped, span_of(word.data, shown), "\"\\") == shown;
    const char *quote = word.size == 0 || strchr(escaped, ' ') != NULL ? "\"" : "";
    text_add(text, " ");
    text_add(text, quote);
    text_add(text, escaped);
    text_add(text, shown < word.size ? "(redacted)" : whole ? "" : "...");
    text_add(text, quote);
}

static struct text begin_with_name(const struct command_spec *spec, char out[AUDIT_COMMAND_SIZE])
{
    struct text text = text_begin(out, AUDIT_COMMAND_SIZE);
    for (const char *at = spec->name; *at != '\0'; at++) {
        char letter = (char)(*at == '|' ? ' ' : *at >= 'a' && *at <= 'z' ? *at - 'a' + 'A' : *at);
        text_add_bytes(&text, &letter, 1);
    }
    return text;
}

void audit_print_name(uint16_t op, char out[AUDIT_COMMAND_SIZE])
{
    (void)begin_with_name(command_by_op(op), out);
}

void audit_print_command(const struct front_call *call, char out[AUDIT_COMMAND_SIZE])
{
    struct text text = begin_with_name(call->spec, out);
    uint32_t place = call->spec->parent != 0 ? 2 : 1;
    for (; place < call->words.count && text.length + WORD_SIZE + END_SIZE < text.size; place++)
        add_word(&text, call_argument(call, place), shown_size(call, place));
    if (place < call->words.count) {
        text_add(&text, " (and ");
        text_add_u64(&text, call->words.count - place);
        text_add(&text, " more arguments)");
    }
    if (call->spec->op == OP_FLUSHDB) {
        text_add(&text, " (database ");
        text_add_u64(&text, front_database(call->connection));
        text_add(&text, ")");
    }
}

void audit_print_user(struct span user, char out[AUDIT_USER_SIZE])
{
    (void)escape_text(out, AUDIT_USER_SIZE, user, "\"\\");
}
