/* Holds deadlines during an import, and releases them (import.h). */
#include "cli/moving/import.h"

enum { RELEASE_COUNT = 2000 };

static const int64_t HOLD_MS = INT64_C(16000000000000);
static const int64_t HELD_MS_MAX = INT64_MAX / 2; /* what is later stays as it is */

int64_t import_held_ms(int64_t ms)
{
    return ms > HELD_MS_MAX - HOLD_MS ? ms : HOLD_MS + (ms > 0 ? ms : 0);
}

static bool is_held(int64_t ms)
{
    return ms >= HOLD_MS && ms <= HELD_MS_MAX;
}

/* What Redis sends to replicas; before version 7 that is also what its clients said. */
static const struct timed {
    const char *name;
    size_t place;    /* of the time, or of the first option */
    int64_t unit_ms; /* 0: an option says it */
    bool of_fields;
} TIMED[] = {
    {"SET", 3, 0, false},       {"PEXPIREAT", 2, 1, false}, {"EXPIREAT", 2, 1000, false}, {"PEXPIRE", 2, 1, false},
    {"EXPIRE", 2, 1000, false}, {"PSETEX", 2, 1, false},    {"SETEX", 2, 1000, false},
    {"HPEXPIREAT", 2, 1, true}, {"HSETEX", 2, 0, true},
};

/* Moves on to the time among the options; its unit stays 0 if there is none. */
static void find_option(const struct request_words *words, struct timed *timed)
{
    while (timed->unit_ms == 0 && timed->place < words->count && !request_says(words, timed->place, "FIELDS")) {
        size_t at = timed->place++;
        if (request_says(words, at, "PXAT") || request_says(words, at, "PX"))
            timed->unit_ms = 1;
        else if (request_says(words, at, "EXAT") || request_says(words, at, "EX"))
            timed->unit_ms = 1000;
        else if (request_says(words, at, "IFEQ"))
            timed->place++;
    }
}

void import_hold(struct import *import, struct request_words *words, char digits[NUMBER_INTEGER_SIZE_MAX])
{
    for (size_t i = 0; i < sizeof TIMED / sizeof TIMED[0] && words->count > 2; i++) {
        struct timed timed = TIMED[i];
        int64_t time, ms;
        if (!request_says(words, 0, timed.name))
            continue;
        find_option(words, &timed);
        if (timed.unit_ms == 0 || timed.place >= words->count || !number_parse_i64(words->at[timed.place], &time) ||
            __builtin_mul_overflow(time, timed.unit_ms, &ms))
            return;
        words->at[timed.place] = span_of(digits, number_print_i64(digits, import_held_ms(ms) / timed.unit_ms));
        *(timed.of_fields ? &import->fields_held : &import->keys_held) = true;
    }
}

/* Of the fields of a hash, or for NULL of the keys. */
static void release(struct batch *batch, int64_t db, const struct span *hash)
{
    struct requests *questions = &batch->remote->requests;
    struct remote_scan scan = {.db = db, .count = RELEASE_COUNT, .hash = hash};
    for (const struct resp_value *names; (names = remote_scan(batch->remote, &scan)) != NULL;) {
        requests_add(questions, "SELECT %d", db);
        for (size_t i = 0; i < names->count; i++) {
            if (hash != NULL)
                requests_add(questions, "HPEXPIRETIME %b FIELDS 1 %b", *hash, answer_text(&names->items[i]));
            else
                requests_add(questions, "PEXPIRETIME %b", answer_text(&names->items[i]));
        }
        struct resp_value answers = remote_ask(batch->remote);
        batch_select(batch, db);
        for (size_t i = 0; i < names->count; i++) {
            struct span name = answer_text(&names->items[i]);
            const struct resp_value *answer = answer_at(&answers, 1 + i);
            int64_t ms = (hash != NULL ? answer_at(answer, 0) : answer)->integer;
            if (is_held(ms) && hash != NULL)
                requests_add(&batch->writes, "HPEXPIREAT %b %d FIELDS 1 %b", *hash, ms - HOLD_MS, name);
            else if (is_held(ms))
                requests_add(&batch->writes, "PEXPIREAT %b %d", name, ms - HOLD_MS);
            batch_divide(batch);
        }
        resp_value_free(&answers);
        if (moving_progress_due())
            moving_say("setting deadlines in database %" PRId64, db);
    }
}

static void release_fields(struct batch *batch, int64_t db)
{
    struct remote_scan scan = {.db = db, .count = RELEASE_COUNT, .type = "hash"};
    for (const struct resp_value *keys; (keys = remote_scan(batch->remote, &scan)) != NULL;)
        for (size_t i = 0; i < keys->count; i++) {
            struct span key = answer_text(&keys->items[i]);
            release(batch, db, &key);
        }
}

void import_release(struct import *import)
{
    for (int64_t db = 0; db < KV_DATABASES; db++) {
        if (import->fields_held)
            release_fields(&import->batch, db);
        if (import->keys_held)
            release(&import->batch, db, NULL);
    }
}
