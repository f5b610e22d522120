/* Turns the commands that Redis propagates into those of a client (rewrite.h). */
#include "tools/moving/rewrite.h"

#include "base/number.h"

/* --- words --- */

static void remove_words(struct request_words *words, size_t place, size_t count)
{
    words->count -= count;
    words->memory.size = words->count * sizeof *words->at;
    memmove(words->at + place, words->at + place + count, (words->count - place) * sizeof *words->at);
}

static void insert_word(struct request_words *words, size_t place, struct span word)
{
    moving_append(&words->memory, span_of(&word, sizeof word));
    words->at = (void *)words->memory.data;
    memmove(words->at + place + 1, words->at + place, (words->count++ - place) * sizeof *words->at);
    words->at[place] = word;
}

/* The place behind a list whose length stands at `place`, and whose items have so many words each. */
static size_t end_of_list(const struct request_words *words, size_t place, size_t item_words)
{
    int64_t length;
    if (place >= words->count || !number_parse_i64(words->at[place], &length) || (uint64_t)length > words->count)
        return words->count;
    size_t end = place + 1 + (size_t)length * item_words;
    return end < words->count ? end : words->count;
}

/* --- forms --- */

/* Redis makes an approximate trim exact, and leaves its LIMIT, which no client may say then. It also fills in the id of
 * an idempotent producer's entry, unless the entry was a duplicate. */
static bool rewrite_stream_options(struct request_words *words)
{
    bool idempotent = false;
    size_t at = 2;
    while (at + 1 < words->count) {
        if (request_says(words, at, "LIMIT")) {
            remove_words(words, at, 2);
        } else if (request_says(words, at, "MAXLEN") || request_says(words, at, "MINID")) {
            at += request_says(words, at + 1, "=") || request_says(words, at + 1, "~") ? 3 : 2;
        } else if (request_says(words, at, "IDMP") || request_says(words, at, "IDMPAUTO")) {
            at += request_says(words, at, "IDMP") ? 3 : 2;
            idempotent = true;
        } else if (request_says(words, at, "NOMKSTREAM") || request_says(words, at, "KEEPREF") ||
                   request_says(words, at, "DELREF") || request_says(words, at, "ACKED")) {
            at++;
        } else {
            break;
        }
    }
    if (!idempotent || at >= words->count)
        return true;
    bool is_duplicate = request_says(words, at, "*");
    insert_word(words, at, span_string("REPLICATED"));
    return !is_duplicate;
}

/* Redis 8 takes options after the fields too, and propagates them where they stood. */
static void move_options_before_fields(struct request_words *words, size_t item_words)
{
    enum { OPTION_WORDS_MAX = 8 };
    size_t at = 2;
    while (at < words->count && !request_says(words, at, "FIELDS"))
        at++;
    size_t options = words->count - end_of_list(words, at + 1, item_words);
    for (size_t i = 0; i < options && options <= OPTION_WORDS_MAX; i++) {
        struct span last = words->at[words->count - 1];
        remove_words(words, words->count - 1, 1);
        insert_word(words, at, last);
    }
}

bool rewrite_command(struct request_words *words)
{
    if (request_says(words, 0, "XADD") || request_says(words, 0, "XTRIM"))
        return rewrite_stream_options(words);
    if (request_says(words, 0, "HSETEX") || request_says(words, 0, "HPEXPIREAT"))
        move_options_before_fields(words, request_says(words, 0, "HSETEX") ? 2 : 1);
    return true;
}
