/* What a request does to the keys, what it answers, and which events lie between two states. */
#include <inttypes.h>

#include "lib/check/revisions/revisions_internal.h"

/* ---- answers ---- */

static void add(struct checker *checker, const char *before, struct span text)
{
    checker->lacks_memory |= !buffer_append(&checker->answer, before, strlen(before)) ||
                             !buffer_append(&checker->answer, text.data, text.size);
}

static void add_number(struct checker *checker, const char *before, int64_t number)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    add(checker, before, span_of(digits, number_print_i64(digits, number)));
}

static void add_kv(struct checker *checker, const char *before, const struct revisions_kv *kv)
{
    add(checker, before, kv->key);
    add(checker, "=", kv->value);
    add_number(checker, ",", kv->mod);
    add_number(checker, ",", kv->create);
    add_number(checker, ",", kv->version);
    add_number(checker, ",", kv->lease);
}

/* ---- keys ---- */

static bool range_has(struct span key, struct span end, struct span candidate)
{
    if (end.size == 0 || says(end, "-"))
        return span_equal(key, candidate);
    return span_compare(key, candidate) <= 0 && span_compare(candidate, end) < 0;
}

static const struct revisions_kv *find(const struct revisions_state *state, struct span key)
{
    for (uint32_t i = 0; i < state->count; i++)
        if (span_equal(state->kvs[i].key, key))
            return &state->kvs[i];
    return NULL;
}

static bool same_kv(const struct revisions_kv *a, const struct revisions_kv *b)
{
    return span_equal(a->key, b->key) && span_equal(a->value, b->value) && a->mod == b->mod && a->create == b->create &&
           a->version == b->version && a->lease == b->lease;
}

static bool has_keys(const struct revisions_state *state, const struct revisions_kv *kvs, uint32_t count)
{
    uint32_t same = 0;
    while (same < count && same < state->count && same_kv(&kvs[same], &state->kvs[same]))
        same++;
    return same == count && same == state->count;
}

bool revisions_reached(const struct checker *checker, const struct revisions_state *state)
{
    return has_keys(state, checker->kvs, checker->kv_count);
}

bool revisions_same_keys(const struct revisions_state *one, const struct revisions_state *other)
{
    return has_keys(one, other->kvs, other->count);
}

static void begin_at(struct checker *checker, int64_t revision)
{
    const struct revisions_state *state = state_at(checker->history, revision);
    for (checker->kv_count = 0; checker->kv_count < state->count; checker->kv_count++)
        checker->kvs[checker->kv_count] = state->kvs[checker->kv_count];
    checker->changed = false;
    buffer_clear(&checker->answer);
}

static void erase(struct checker *checker, uint32_t place)
{
    memmove(&checker->kvs[place], &checker->kvs[place + 1], (--checker->kv_count - place) * sizeof checker->kvs[0]);
    checker->changed = true;
}

/* ---- operations ---- */

static void put(struct checker *checker, struct span key, struct span value, int64_t lease, int64_t revision)
{
    struct revisions_kv *kv = checker->kvs, *end = kv + checker->kv_count;
    while (kv < end && span_compare(kv->key, key) < 0)
        kv++;
    if (kv < end && span_equal(kv->key, key)) {
        add_kv(checker, " ", kv);
    } else if (checker->kv_count == REVISIONS_KEYS_MAX) {
        checker->lacks_memory = true;
        return;
    } else {
        memmove(kv + 1, kv, (size_t)(end - kv) * sizeof *kv);
        *kv = (struct revisions_kv){.key = key, .create = revision};
        checker->kv_count++;
    }
    kv->value = value;
    kv->mod = revision;
    kv->version++;
    kv->lease = lease;
    checker->changed = true;
}

static void list(struct checker *checker, struct span key, struct span end, int64_t limit)
{
    int64_t count = 0, listed = 0;
    for (uint32_t i = 0; i < checker->kv_count; i++)
        count += range_has(key, end, checker->kvs[i].key);
    add_number(checker, " ", count);
    for (uint32_t i = 0; i < checker->kv_count; i++)
        if (range_has(key, end, checker->kvs[i].key) && (limit <= 0 || listed++ < limit))
            add_kv(checker, " ", &checker->kvs[i]);
}

/* `revision` is the one that a change gets. */
static void operate(struct checker *checker, struct span words, char separator, int64_t revision)
{
    struct span verb = take_word(&words, separator), key = take_word(&words, separator);
    struct span second = take_word(&words, separator);
    int64_t third = number_of(take_word(&words, separator)), fourth = number_of(take_word(&words, separator));
    if (says(verb, "PUT")) {
        put(checker, key, second, third, revision);
        return;
    }
    list(checker, key, second, fourth);
    for (uint32_t i = checker->kv_count; says(verb, "DELETE") && i-- > 0;)
        if (range_has(key, second, checker->kvs[i].key))
            erase(checker, i);
}

/* A key that does not exist has 0 for every number, and fails every comparison of its value. */
static bool holds(const struct revisions_state *state, struct span words)
{
    static const struct revisions_kv absent;
    struct span target = take_word(&words, ',');
    const struct revisions_kv *found = find(state, take_word(&words, ',')), *kv = found != NULL ? found : &absent;
    struct span relation = take_word(&words, ',');
    int64_t number = says(target, "VERSION")  ? kv->version
                     : says(target, "CREATE") ? kv->create
                     : says(target, "MOD")    ? kv->mod
                                              : kv->lease;
    int order = says(target, "VALUE") ? span_compare(kv->value, words)
                                      : (number > number_of(words)) - (number < number_of(words));
    if (says(target, "VALUE") && found == NULL)
        return false;
    return says(relation, "=") ? order == 0 : says(relation, ">") ? order > 0 : says(relation, "<") ? order < 0 : order;
}

static void transact(struct checker *checker, struct span words, int64_t revision)
{
    struct span word;
    bool succeeded = true, in_then = true;
    (void)take_word(&words, ' ');
    while (word = take_word(&words, ' '), word.size > 0 && !says(word, "THEN"))
        succeeded &= holds(state_at(checker->history, revision), word);
    add(checker, " ", span_string(succeeded ? "THEN" : "ELSE"));
    while (word = take_word(&words, ' '), word.size > 0) {
        if (says(word, "ELSE"))
            in_then = false;
        else if (in_then == succeeded)
            operate(checker, word, ',', revision + 1);
    }
}

void revisions_revoke(struct checker *checker, int64_t lease, int64_t revision)
{
    begin_at(checker, revision);
    for (uint32_t i = checker->kv_count; lease != 0 && i-- > 0;)
        if (checker->kvs[i].lease == lease)
            erase(checker, i);
}

void revisions_execute(struct checker *checker, const struct checked_call *call, int64_t revision)
{
    begin_at(checker, revision);
    if (call->verb == VERB_REVOKE)
        revisions_revoke(checker, argument_of(call, 1), revision);
    else if (call->verb == VERB_TXN)
        transact(checker, call->call->request, revision);
    else
        operate(checker, call->call->request, ' ', revision + 1);
}

/* ---- watches ---- */

/* Looks for the event of one key among those of its revision, which may come in any order. A previous version is left
 * out once it is compacted. */
static bool has_event(struct checker *checker, const struct checked_call *call, struct span events, int64_t revision,
                      const struct revisions_kv *old, const struct revisions_kv *new)
{
    buffer_clear(&checker->answer);
    if (new != NULL) {
        add_kv(checker, "", new);
    } else {
        add(checker, "", old->key);
        add_number(checker, ",", revision);
    }
    size_t bare_size = checker->answer.size;
    if (old != NULL)
        add_kv(checker, "<", old);
    for (struct span event; event = take_word(&events, ' '), event.size > 0;)
        if (span_equal(event, buffer_span(&checker->answer)) ||
            (call->compacted_most >= revision && span_equal(event, span_of(checker->answer.data, bare_size))))
            return true;
    return revisions_fail(checker, "WATCH", call, "a watch has missed the event %.*s", (int)checker->answer.size,
                          (const char *)checker->answer.data);
}

static int64_t revision_of_event(struct span event)
{
    event = take_word(&event, '<');
    (void)take_word(&event, ',');
    return number_of(take_word(&event, ','));
}

static bool check_events(struct checker *checker, const struct checked_call *call, struct span *rest, int64_t revision)
{
    const struct revisions_state *before = state_at(checker->history, revision - 1), *after = before + 1;
    struct span key = word_at(call->call->request, 1), end = word_at(call->call->request, 2), events = *rest;
    uint32_t count = 0, due = 0;
    for (; rest->size > 0 && revision_of_event(word_at(*rest, 0)) == revision; count++)
        (void)take_word(rest, ' ');
    events.size -= rest->size;
    for (uint32_t i = 0; i < before->count + after->count; i++) {
        const struct revisions_kv *kv = i < before->count ? &before->kvs[i] : &after->kvs[i - before->count];
        bool changed = i < before->count ? find(after, kv->key) == NULL : kv->mod == revision;
        if (!changed || !range_has(key, end, kv->key))
            continue;
        due++;
        if (!has_event(checker, call, events, revision, find(before, kv->key), find(after, kv->key)))
            return false;
    }
    return count == due ||
           revisions_fail(checker, "WATCH", call, "a watch has had %u events of revision %" PRId64 " instead of %u",
                          count, revision, due);
}

bool revisions_check_watch(struct checker *checker, const struct checked_call *call)
{
    const struct revisions_history *history = checker->history;
    struct span rest = call->call->answer;
    (void)take_word(&rest, ' ');
    int64_t from = number_of(take_word(&rest, ' '));
    if (history->former != NULL && from < history->first_revision)
        return revisions_fail(checker, "RESTORE", call, "a watch from before a restore has gone on unawares");
    for (int64_t at = from > history->first_revision ? from : history->first_revision + 1; at <= call->revision; at++)
        if (!check_events(checker, call, &rest, at))
            return false;
    struct span event = word_at(rest, 0);
    return event.size == 0 || revisions_fail(checker, "WATCH", call, "a watch has had the event %.*s out of its order",
                                             (int)event.size, (const char *)event.data);
}
