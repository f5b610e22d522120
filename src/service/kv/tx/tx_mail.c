/* What groups and outsiders tell each other of transactions without any front, and the sweep that sets it going.
 *
 * A letter stays until it is answered. All to one addressee travel in one call, and one call is under way at a time. So
 * a home pays three entries of logs for each sweep and group, however many transactions it has committed. */
#include "contract/reply_read.h"
#include "service/kv/tx/tx_ablation.h"
#include "service/kv/tx/tx_internal.h"

static const char CLOSED[] = "closed";
enum {
    LETTERS_MAX = (SPEECH_BYTES_MAX - 64) / TX_LETTER_SIZE, /* of a call */
    CLOSED_MS = 10000,
    DOOR_SHIFT = 58,
};

static bool is_outsider(uint32_t addressee)
{
    return (addressee & SPEECH_CONNECTOR) != 0;
}

static struct item_key letter_key(uint32_t to, struct tx_id id)
{
    struct item_key key = tx_number_key(to, 4);
    item_key_add_id(&key, id);
    return key;
}

/* 0: there is none. */
static enum tx_word word_to(const struct kv *kv, uint32_t to, struct tx_id id)
{
    struct span value;
    return kv_row_get(kv, TX_LETTERS, letter_key(to, id), &value) ? (enum tx_word)value.data[0] : 0;
}

/* ---- sending ---- */

static void note_call(struct kv *kv, uint32_t to, uint8_t more)
{
    kv_row_put(kv, TX_CALLS, tx_number_key(to, 4), span_of(&more, 1));
}

/* Returns whether there are more. */
static bool gather(struct kv *kv, uint32_t to, struct buffer *letters)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_LETTERS, tx_number_key(to, 4));
    for (struct item item; kv_row_next(&walk, &item);) {
        uint8_t *at = letters->size < LETTERS_MAX * TX_LETTER_SIZE ? buffer_grow(letters, TX_LETTER_SIZE) : NULL;
        if (at == NULL) {
            kv_row_stop(&walk);
            return true;
        }
        tx_letter_store(at, (struct tx_letter){tx_id_load(item.key.data + 4), (enum tx_word)item.value.data[0]});
    }
    return false;
}

static void send_to(struct kv *kv, uint32_t to)
{
    struct buffer letters = {.heap = kv->heap}, command = {.heap = kv->heap};
    struct span under_way;
    if (kv->voice == NULL || kv_row_get(kv, TX_CALLS, tx_number_key(to, 4), &under_way))
        return;
    bool more = gather(kv, to, &letters);
    if (letters.size > 0 && tx_mail_encode(&command, kv->shard.group, buffer_span(&letters)) &&
        kv->voice->call(kv->voice->context, to, buffer_span(&command)) != 0)
        note_call(kv, to, more);
    buffer_free(&letters);
    buffer_free(&command);
}

void mail_write(struct kv *kv, uint32_t to, struct tx_letter letter)
{
    uint8_t value[9] = {(uint8_t)letter.word};
    struct span under_way;
    if (word_to(kv, to, letter.id) == letter.word)
        return;
    store_u64(value + 1, (uint64_t)kv->now_ms);
    kv_row_put(kv, TX_LETTERS, letter_key(to, letter.id), span_of(value, sizeof value));
    kv->tx.busy = true;
    if (is_outsider(to) && kv_row_get(kv, TX_CALLS, tx_number_key(to, 4), &under_way))
        note_call(kv, to, true);
    else if (is_outsider(to))
        send_to(kv, to);
}

void mail_withdraw(struct kv *kv, uint32_t to, struct tx_id id)
{
    (void)kv_row_remove(kv, TX_LETTERS, letter_key(to, id));
}

/* ---- receiving ---- */

static struct item_key fence_key(struct tx_id id)
{
    struct item_key key = tx_number_key(id.node, 4);
    item_key_add(&key, id.number >> DOOR_SHIFT, 1);
    return key;
}

bool mail_is_fenced(const struct kv *kv, struct tx_id id)
{
    struct span fence;
    return kv_row_get(kv, TX_FENCES, fence_key(id), &fence) && memcmp(tx_key(id).head, fence.data, TX_ID_SIZE) <= 0;
}

/* A fence also stops earlier ones of that front that have not reached their home yet. They are overdue as well. */
static enum tx_word answer_group(struct kv *kv, uint32_t from, struct tx_id id)
{
    struct tx_part part;
    if (word_to(kv, from, id) == TX_COMMIT)
        return TX_COMMIT;
    if (part_find(kv, id, &part) && part.home == kv->shard.group)
        part_end(kv, &part, false);
    else if (!mail_is_fenced(kv, id) && !rule_is_off(kv->spec, TX_NO_FENCE))
        kv_row_put(kv, TX_FENCES, fence_key(id), span_of(tx_key(id).head, TX_ID_SIZE));
    return TX_ABORT;
}

/* It has found that transaction prepared. Nobody knows the id before the home has its part, so none is yet to come. */
static void answer_outsider(struct kv *kv, uint32_t from, struct tx_id id)
{
    struct tx_part part;
    if (word_to(kv, from, id) == 0 && !part_find(kv, id, &part))
        mail_write(kv, from, (struct tx_letter){id, TX_ABORT});
}

static void finish(struct kv *kv, struct tx_letter outcome)
{
    struct tx_part part;
    if (part_find(kv, outcome.id, &part) && (outcome.word == TX_ABORT || part.state == TX_PREPARED))
        part_end(kv, &part, outcome.word == TX_COMMIT);
}

void kv_tx_mail(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct span from = kv_call_next(call), letters = kv_call_next(call);
    struct buffer answers = {.heap = kv->heap};
    if (kv_call_failed(call, from.size != 4 || call->nested ? TX_ERROR_MALFORMED : NULL) ||
        kv_call_failed(call, buffer_reserve(&answers, letters.size + 1) ? NULL : KV_ERROR_MEMORY))
        return;
    for (struct tx_letter letter; tx_letter_next(&letters, &letter);) {
        enum tx_word answer = TX_DONE;
        if (letter.word == TX_COMMIT || letter.word == TX_ABORT)
            finish(kv, letter);
        else if (letter.word == TX_ASK && is_outsider(load_u32(from.data)))
            answer_outsider(kv, load_u32(from.data), letter.id);
        else if (letter.word == TX_ASK)
            answer = answer_group(kv, load_u32(from.data), letter.id);
        tx_letter_store(buffer_grow(&answers, TX_LETTER_SIZE), (struct tx_letter){letter.id, answer});
    }
    kv_call_bulk(call, buffer_span(&answers));
    buffer_free(&answers);
}

/* ---- answers ---- */

static void count_vote(struct kv *kv, uint32_t from, struct tx_letter vote)
{
    struct tx_part part;
    if (!part_find(kv, vote.id, &part))
        return;
    for (uint32_t i = 0; i < part.outsider_count; i++)
        if (part.outsiders[i] == from)
            *(vote.word == TX_YES ? &part.yes : &part.no) |= (uint8_t)(1u << i);
    part_store(kv, &part);
}

static void take_answer(struct kv *kv, uint32_t from, struct tx_letter answer)
{
    enum tx_word said = word_to(kv, from, answer.id);
    if (said == TX_ASK && (answer.word == TX_COMMIT || answer.word == TX_ABORT))
        finish(kv, answer);
    else if (said == TX_VOTE && (answer.word == TX_YES || answer.word == TX_NO))
        count_vote(kv, from, answer);
    else if ((said != TX_COMMIT && said != TX_ABORT) || answer.word != TX_DONE)
        return;
    mail_withdraw(kv, from, answer.id);
}

/* A group is closed before it is dropped, so as a home it has committed nothing that is still asked for. */
static void give_up_dropped(struct kv *kv, uint32_t group)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_LETTERS, tx_number_key(group, 4));
    for (struct item item; kv_row_next(&walk, &item);)
        take_answer(
            kv, group,
            (struct tx_letter){tx_id_load(item.key.data + 4), item.value.data[0] == TX_ASK ? TX_ABORT : TX_DONE});
}

static void hear_answer(struct kv *kv, uint32_t from, struct span value)
{
    struct span call, letters = resp_bulk(value);
    bool more = kv_row_get(kv, TX_CALLS, tx_number_key(from, 4), &call) && call.data[0] != 0 && letters.data != NULL;
    for (struct tx_letter answer; tx_letter_next(&letters, &answer);)
        take_answer(kv, from, answer);
    if (!is_outsider(from) && span_equal(value, span_string(SPEECH_DROPPED)))
        give_up_dropped(kv, from);
    (void)kv_row_remove(kv, TX_CALLS, tx_number_key(from, 4));
    if (more)
        send_to(kv, from);
}

/* ---- leases ---- */

static void expire(struct kv *kv, const struct tx_part *part)
{
    if (part->state == TX_PREPARED)
        mail_write(kv, part->home, (struct tx_letter){part->id, TX_ASK});
    else
        part_end(kv, part, false);
}

static void send_all(struct kv *kv)
{
    struct item letter;
    for (uint64_t to = 0; to <= UINT32_MAX && kv_row_from(kv, TX_LETTERS, tx_number_key(to, 4), &letter); to++) {
        to = item_key_number(letter.key, 0, 4);
        send_to(kv, (uint32_t)to);
    }
}

static bool is_there(const struct news *view, struct tx_id id)
{
    for (uint32_t i = 0; i < view->view.count; i++)
        if (view->view.members[i].node == id.node)
            return view->view.members[i].incarnation == id.incarnation;
    return false;
}

/* Those whose leases are over, or, with a view, whose nodes are not in it. */
static void expire_all(struct kv *kv, const struct news *view)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_PARTS, (struct item_key){0});
    for (struct item item; kv_row_next(&walk, &item);) {
        struct tx_part part = part_in(item);
        if (view != NULL && part.awaits_view && !part.in_view && is_there(view, part.id)) {
            part.in_view = true;
            part_store(kv, &part);
        }
        if (view != NULL ? part.in_view && !is_there(view, part.id) : part.due_ms <= kv->now_ms)
            expire(kv, &part);
    }
    send_all(kv);
}

void tx_hear(struct kv *kv, const struct news *news)
{
    if (news->kind == NEWS_LEFT || (news->kind == NEWS_VIEW && !kv->tx.busy))
        return;
    if (news->kind == NEWS_VIEW)
        expire_all(kv, news);
    else
        hear_answer(kv, news->answer.from, news->answer.value);
    kv->tx.released = true;
    tx_count(kv);
}

void tx_after_update(struct kv *kv)
{
    if (kv->tx.sweeps) {
        expire_all(kv, NULL);
        kv->tx.released = true;
    }
    if (kv->tx.released && kv->voice != NULL)
        detained_serve(kv);
}

/* ---- waiting for letters ---- */

void kv_tx_told(struct kv_call *call)
{
    struct span id = kv_call_next(call), outsiders = kv_call_next(call);
    if (kv_call_failed(call, id.size != TX_ID_SIZE || call->nested ? TX_ERROR_MALFORMED : NULL))
        return;
    for (const uint8_t *outsider; (outsider = span_take(&outsiders, 4)) != NULL;)
        if (word_to(call->kv, load_u32(outsider), tx_id_load(id.data)) != 0)
            call->kv->tx.hindrance = (struct tx_hindrance){HINDERED_OUTSIDER, tx_id_load(id.data)};
    kv_call_ok(call);
}

bool mail_is_closed(const struct kv *kv)
{
    struct span until;
    return kv_row_get(kv, TX_MARKS, tx_name_key(span_string(CLOSED)), &until) &&
           (int64_t)load_u64(until.data) > kv->now_ms;
}

void kv_tx_close(struct kv_call *call)
{
    struct kv *kv = call->kv;
    uint8_t until[8];
    if (kv_call_failed(call, call->nested ? TX_ERROR_MALFORMED : NULL))
        return;
    if (kv->tx.parts > 0 || kv_row_count(kv, TX_LETTERS) > 0) {
        kv->tx.hindrance = (struct tx_hindrance){.kind = HINDERED_ANY};
        return;
    }
    store_u64(until, (uint64_t)(kv->now_ms + CLOSED_MS));
    kv_row_put(kv, TX_MARKS, tx_name_key(span_string(CLOSED)), span_of(until, sizeof until));
    kv_call_ok(call);
}
