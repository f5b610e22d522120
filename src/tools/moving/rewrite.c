/* Turns the commands that Redis propagates into those of a client (rewrite.h). */
#include "tools/moving/rewrite.h"

#include <stdckdint.h>

static const int64_t HELD_MS_MAX = INT64_MAX / 2; /* what is later stays as it is */

int64_t rewrite_held_ms(int64_t ms)
{
    return ms > HELD_MS_MAX - REWRITE_HOLD_MS ? ms : REWRITE_HOLD_MS + (ms > 0 ? ms : 0);
}

bool rewrite_is_held(int64_t ms)
{
    return ms >= REWRITE_HOLD_MS && ms <= HELD_MS_MAX;
}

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
static void rewrite_stream_options(struct request_words *words, struct rewriting *out)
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
        return;
    out->dropped = request_says(words, at, "*");
    insert_word(words, at, span_string("REPLICATED"));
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

/* --- deadlines --- */

/* What Redis sends to replicas; before version 7 that is also what its clients said. */
static const struct timed {
    const char *name;
    size_t place;    /* of the time, or of the first option */
    int64_t unit_ms; /* 0: an option says it */
    bool of_fields;
} TIMED[] = {
    {"SET", 3, 0, false},       {"PEXPIREAT", 2, 1, false}, {"EXPIREAT", 2, 1000, false}, {"PEXPIRE", 2, 1, false},
    {"EXPIRE", 2, 1000, false}, {"PSETEX", 2, 1, false},    {"SETEX", 2, 1000, false},    {"MSETEX", 0, 0, false},
    {"HPEXPIREAT", 2, 1, true}, {"HSETEX", 2, 0, true},
};

/* Moves on to the time among the options; its unit stays 0 if there is none. */
static void find_option(const struct request_words *words, struct timed *timed)
{
    if (request_says(words, 0, "MSETEX"))
        timed->place = end_of_list(words, 1, 2);
    while (timed->unit_ms == 0 && timed->place < words->count && !request_says(words, timed->place, "FIELDS")) {
        size_t at = timed->place++;
        if (request_says(words, at, "PXAT") || request_says(words, at, "PX"))
            timed->unit_ms = 1;
        else if (request_says(words, at, "EXAT") || request_says(words, at, "EX"))
            timed->unit_ms = 1000;
        else if (request_says(words, at, "IFEQ") || request_says(words, at, "IFNE"))
            timed->place++;
    }
}

static void hold(struct request_words *words, struct timed timed, struct rewriting *out)
{
    int64_t time, ms;
    find_option(words, &timed);
    if (timed.unit_ms == 0 || timed.place >= words->count || !number_parse_i64(words->at[timed.place], &time) ||
        ckd_mul(&ms, time, timed.unit_ms))
        return;
    words->at[timed.place] = span_of(out->digits, number_print_i64(out->digits, rewrite_held_ms(ms) / timed.unit_ms));
    *(timed.of_fields ? &out->fields_held : &out->key_held) = true;
}

void rewrite_command(struct request_words *words, struct rewriting *out)
{
    *out = (struct rewriting){0};
    if (request_says(words, 0, "XADD") || request_says(words, 0, "XTRIM"))
        rewrite_stream_options(words, out);
    else if (request_says(words, 0, "HSETEX") || request_says(words, 0, "HPEXPIREAT"))
        move_options_before_fields(words, request_says(words, 0, "HSETEX") ? 2 : 1);
    for (size_t i = 0; i < sizeof TIMED / sizeof TIMED[0]; i++)
        if (request_says(words, 0, TIMED[i].name))
            hold(words, TIMED[i], out);
}
