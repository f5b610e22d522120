/* Reading the text of a user (user.h). */
#include "base/hex.h"
#include "base/sha256.h"
#include "service/users/user.h"

static size_t size_before(struct span text, char end)
{
    const uint8_t *found = text.size > 0 ? memchr(text.data, end, text.size) : NULL;
    return found != NULL ? (size_t)(found - text.data) : text.size;
}

struct span user_take_line(struct span *text)
{
    struct span line = {text->data, size_before(*text, '\n')};
    *text = span_from(*text, line.size + 1);
    return line;
}

static struct span lines_from(struct span text, unsigned place)
{
    while (place-- > 0)
        (void)user_take_line(&text);
    return text;
}

struct span user_line(struct span text, unsigned place)
{
    text = lines_from(text, place);
    return user_take_line(&text);
}

struct span user_selectors(struct span text)
{
    return lines_from(text, USER_SELECTORS);
}

bool user_next_selector(struct span *selectors, struct selector *out)
{
    bool any = selectors->size > 0;
    out->keys = user_take_line(selectors);
    out->channels = user_take_line(selectors);
    out->commands = user_take_line(selectors);
    return any;
}

bool user_next_word(struct span *line, struct span *out)
{
    *out = span_from(*line, 1);
    out->size = size_before(*out, ' ');
    *line = span_from(*line, 1 + out->size);
    return out->size > 0;
}

bool user_take_prefix(struct span *text, const char *prefix)
{
    size_t size = strlen(prefix);
    return text->size >= size && memcmp(text->data, prefix, size) == 0 && span_take(text, size) != NULL;
}

bool user_has_flag(struct span text, const char *flag)
{
    for (struct span line = user_line(text, USER_FLAGS), word; user_next_word(&line, &word);)
        if (span_equal(word, span_string(flag)))
            return true;
    return false;
}

const char *user_limit_name(enum user_limit limit)
{
    static const char *const names[USER_LIMIT_COUNT] = {"maxconnections", "maxrate", "maxrequest", "maxoutput"};
    return names[limit];
}

uint64_t user_limit(struct span text, enum user_limit limit)
{
    for (struct span line = user_line(text, USER_LIMITS), word; user_next_word(&line, &word);) {
        struct span name = {word.data, size_before(word, '=')};
        int64_t value;
        if (command_word_is(name, user_limit_name(limit)) && number_parse_i64(span_from(word, name.size + 1), &value))
            return value > 0 ? (uint64_t)value : 0;
    }
    return 0;
}

struct consistency user_consistency(struct span text)
{
    struct consistency level = {0};
    for (struct span line = user_line(text, USER_LIMITS), word; user_next_word(&line, &word);) {
        struct span name = {word.data, size_before(word, '=') + 1};
        if (name.size <= word.size && command_word_is(name, USER_CONSISTENCY))
            (void)consistency_parse(span_from(word, name.size), &level);
    }
    return level;
}

void user_hash(struct span password, uint8_t out[USER_HASH_SIZE])
{
    uint8_t digest[SHA256_SIZE];
    sha256(password.data, password.size, digest);
    *out++ = '#';
    hex_write(out, span_of(digest, sizeof digest));
}

bool user_hashes_equal(const uint8_t *one, const uint8_t *other)
{
    volatile uint8_t differs = 0;
    for (size_t i = 0; i < USER_HASH_SIZE; i++)
        differs = (uint8_t)(differs | (one[i] ^ other[i]));
    return differs == 0;
}

bool user_has_hash(struct span text, const uint8_t hash[USER_HASH_SIZE])
{
    for (struct span line = user_line(text, USER_PASSWORDS), word; user_next_word(&line, &word);)
        if (word.size == USER_HASH_SIZE && user_hashes_equal(word.data, hash))
            return true;
    return false;
}

unsigned user_take_key_rights(struct span *rule)
{
    size_t head_size = size_before(*rule, '~');
    if (head_size == rule->size || (head_size > 0 && rule->data[0] != '%'))
        return 0;
    unsigned rights = head_size == 0 ? MAY_READ | MAY_WRITE : 0;
    for (size_t i = 1; i < head_size; i++) {
        int letter = rule->data[i] | ('a' - 'A');
        if (letter != 'r' && letter != 'w')
            return 0;
        rights |= letter == 'r' ? MAY_READ : MAY_WRITE;
    }
    *rule = span_from(*rule, head_size + 1);
    return rights;
}

void user_quote(struct text *out, struct span word)
{
    for (size_t i = 0; i < word.size && i < USER_NAME_SIZE_MAX; i++)
        text_add_bytes(out, word.data[i] < ' ' ? " " : (const char *)word.data + i, 1);
}
