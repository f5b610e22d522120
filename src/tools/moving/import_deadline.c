/* Releases the deadlines that were held during an import (rewrite.h), and tells what has expired since. */
#include "tools/moving/import.h"
#include "tools/moving/rewrite.h"

enum { RELEASE_COUNT = 2000 };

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
            if (rewrite_is_held(ms) && hash != NULL)
                requests_add(&batch->writes, "HPEXPIREAT %b %d FIELDS 1 %b", *hash, ms - REWRITE_HOLD_MS, name);
            else if (rewrite_is_held(ms))
                requests_add(&batch->writes, "PEXPIREAT %b %d", name, ms - REWRITE_HOLD_MS);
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

/* An answer of PEXPIRETIME, or of HPEXPIRETIME for one field. */
static bool has_expired(const struct resp_value *answer, int64_t now_ms)
{
    enum { GONE = -2 };
    const struct resp_value *deadline = answer->count > 0 ? &answer->items[0] : answer;
    return deadline->type == ':' &&
           (deadline->integer == GONE || (deadline->integer >= 0 && deadline->integer <= now_ms));
}

bool import_deletes_expired(const struct shard *shard, const struct request_words *words, int64_t now_ms)
{
    struct remote *remote = shard->import->batch.remote;
    struct resp_value answers;
    bool of_fields = request_says(words, 0, "HDEL");
    if (shard->db >= KV_DATABASES || !(of_fields || request_says(words, 0, "DEL") || request_says(words, 0, "UNLINK")))
        return false;
    for (uint64_t since_ns = 0;; remote_pause(remote, &since_ns)) {
        requests_add(&remote->requests, "SELECT %d", shard->db);
        for (size_t i = 1 + of_fields; i < words->count; i++) {
            if (of_fields)
                requests_add(&remote->requests, "HPEXPIRETIME %b FIELDS 1 %b", words->at[1], words->at[i]);
            else
                requests_add(&remote->requests, "PEXPIRETIME %b", words->at[i]);
        }
        if (remote_try(remote, &answers)) /* WRONGTYPE is an answer too: a client has replaced the key */
            break;
    }
    bool expired = !resp_value_is_error(answer_at(&answers, 0));
    for (size_t i = 1; i < answers.count; i++)
        expired = expired && has_expired(&answers.items[i], now_ms);
    resp_value_free(&answers);
    return expired;
}
