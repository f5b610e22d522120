/* Names of scripts and functions, and the words of a line with #!. */
#include "base/hex.h"
#include "base/sha1.h"
#include "service/kv/script/script.h"

const char *const script_flag_names[SCRIPT_FLAG_COUNT] = {"no-writes", "allow-oom", "allow-stale", "no-cluster",
                                                          "allow-cross-slot-keys"};

void script_sha(struct span bytes, uint8_t out[SCRIPT_SHA_SIZE])
{
    uint8_t digest[SHA1_SIZE];
    sha1(bytes, digest);
    hex_write(out, span_of(digest, sizeof digest));
}

static uint8_t lower_of(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c;
}

struct span script_lower(struct span name, uint8_t out[SCRIPT_NAME_SIZE_MAX])
{
    size_t size = name.size <= SCRIPT_NAME_SIZE_MAX ? name.size : 0;
    for (size_t i = 0; i < size; i++)
        out[i] = lower_of(name.data[i]);
    return span_of(out, size);
}

bool script_is_name(struct span name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = lower_of(name.data[i]);
        if (c != '_' && (c < 'a' || c > 'z') && (c < '0' || c > '9'))
            return false;
    }
    return name.size > 0;
}

bool script_take_prefix(struct span *text, const char *prefix)
{
    size_t size = strlen(prefix);
    if (text->size < size || !kv_argument_is(span_of(text->data, size), prefix))
        return false;
    *text = span_of(text->data + size, text->size - size);
    return true;
}

struct span script_take_word(struct span *text, const char *separators)
{
    size_t at = 0, count = strlen(separators);
    while (at < text->size && memchr(separators, text->data[at], count) == NULL)
        at++;
    struct span word = span_of(text->data, at);
    while (at < text->size && memchr(separators, text->data[at], count) != NULL)
        at++;
    *text = span_of(text->data + at, text->size - at);
    return word;
}

struct span script_unquote(struct span word)
{
    if (word.size < 2 || (word.data[0] != '"' && word.data[0] != '\'') || word.data[word.size - 1] != word.data[0])
        return word;
    return span_of(word.data + 1, word.size - 2);
}

bool script_first_line(struct span source, struct span *out)
{
    size_t size = source.size;
    *out = script_take_word(&source, "\n");
    return out->size < size;
}

unsigned script_flag_named(struct span name)
{
    for (unsigned i = 0; i < SCRIPT_FLAG_COUNT; i++)
        if (kv_argument_is(name, script_flag_names[i]))
            return 1u << i;
    return 0;
}
