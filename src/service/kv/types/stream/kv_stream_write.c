/* Commands that add and remove entries: XADD, XTRIM, XDEL, XSETID. */
#include "base/compare.h"
#include "service/kv/route/kv_route.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/types/stream/kv_stream_call.h"

enum trim_rule { TRIM_NONE, TRIM_MAXLEN, TRIM_MINID };
enum { NOT_GIVEN = -1 };

/* Of XADD and XTRIM. */
struct options {
    enum trim_rule rule;
    bool roughly;
    int64_t length_max;
    struct stream_id id_min;
    int64_t limit; /* 0: none */
    enum stream_policy policy;
    bool must_exist;
    struct span producer, iid; /* empty: not given; IDMPAUTO gives no iid */
    bool replicated; /* the entry comes from a Redis that has chosen its id, and found it to be no duplicate */
    struct stream_id id;
    bool ms_given, sequence_given;
};

static bool amount_read(struct kv_call *call, const char *if_negative, int64_t *out)
{
    return kv_call_integer(call, kv_call_next(call), out) && (*out >= 0 || !kv_call_failed(call, if_negative));
}

static bool rule_read(struct kv_call *call, enum trim_rule rule, struct options *options)
{
    if (options->rule != TRIM_NONE)
        return !kv_call_failed(call, "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    struct span before = call->rest, word = kv_call_next(call);
    options->rule = rule;
    options->roughly = stream_option_is(call, word, "~");
    if (!options->roughly && !stream_option_is(call, word, "="))
        call->rest = before;
    if (rule == TRIM_MINID)
        return kv_stream_id_read(call, kv_call_next(call), &options->id_min);
    return amount_read(call, "ERR The MAXLEN argument must be >= 0.", &options->length_max);
}

/* "5-*", or an id. */
static bool new_id_read(struct kv_call *call, struct span text, struct options *options)
{
    bool open = text.size > 2 && text.data[text.size - 1] == '*' &&
                memchr(text.data, '-', text.size) == text.data + text.size - 2;
    options->ms_given = true;
    options->sequence_given = !open;
    if (!kv_stream_id_read(call, open ? span_of(text.data, text.size - 2) : text, &options->id))
        return false;
    return options->producer.size == 0 || options->replicated ||
           !kv_call_failed(call, "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
}

/* True when the word is IDMP or IDMPAUTO, and its arguments follow. */
static bool names_producer(const struct kv_call *call, struct span word)
{
    struct span rest = call->rest, producer;
    return kv_has_redis_8(call->kv) && argument_next(&rest, &producer) &&
           (kv_argument_is(word, "IDMPAUTO") || (kv_argument_is(word, "IDMP") && rest.size > 0));
}

static const char *producer_read(struct kv_call *call, bool automatic, struct options *options)
{
    if (options->producer.size > 0)
        return "ERR syntax error, IDMP/IDMPAUTO specified multiple times";
    options->producer = kv_call_next(call);
    if (options->producer.size == 0)
        return automatic ? "ERR syntax error, IDMPAUTO requires a non-empty producer ID"
                         : "ERR syntax error, IDMP requires a non-empty producer ID";
    if (automatic)
        return NULL;
    options->iid = kv_call_next(call);
    return options->iid.size == 0 ? "ERR syntax error, IDMP requires a non-empty idempotent ID" : NULL;
}

static const char *options_error(const struct options *options, bool adds)
{
    if (options->rule == TRIM_NONE && options->limit > 0)
        return "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy";
    if (options->rule == TRIM_NONE && !adds)
        return "ERR syntax error, XTRIM must be called with a trimming strategy";
    if (options->limit != NOT_GIVEN && !options->roughly)
        return "ERR syntax error, LIMIT cannot be used without the special ~ option";
    return NULL;
}

/* Those of XADD end with the id. */
static bool options_read(struct kv_call *call, bool adds, struct options *out)
{
    bool good = true;
    *out = (struct options){.limit = NOT_GIVEN};
    while (good && kv_call_more(call)) {
        struct span word = kv_call_next(call);
        if (adds && kv_argument_is(word, "*")) {
            break;
        } else if (stream_option_is(call, word, "MAXLEN")) {
            good = rule_read(call, TRIM_MAXLEN, out);
        } else if (stream_option_is(call, word, "MINID")) {
            good = rule_read(call, TRIM_MINID, out);
        } else if (stream_option_is(call, word, "LIMIT")) {
            good = amount_read(call, "ERR The LIMIT argument must be >= 0.", &out->limit);
        } else if (adds && kv_argument_is(word, "NOMKSTREAM")) {
            out->must_exist = true;
        } else if (adds && names_producer(call, word)) {
            good = !kv_call_failed(call, producer_read(call, kv_argument_is(word, "IDMPAUTO"), out));
        } else if (out->producer.size > 0 && kv_argument_is(word, "REPLICATED")) {
            out->replicated = true;
        } else if (!kv_stream_policy_take(call, word, &out->policy)) {
            good = adds ? new_id_read(call, word, out) : !kv_call_failed(call, KV_ERROR_SYNTAX);
            break;
        }
    }
    return good && !kv_call_failed(call, options_error(out, adds));
}

/* How many of the `excess` entries the LIMIT of `~` lets go. */
static uint64_t within_limit(const struct kv *kv, int64_t limit, uint64_t excess)
{
    enum { USUAL_STEPS = 100, STEP_MAX = 10000 };
    int64_t setting = kv->settings[KV_STREAM_ENTRIES];
    if (limit == NOT_GIVEN)
        limit = USUAL_STEPS * (setting > 0 && setting < STEP_MAX ? setting : STEP_MAX);
    return limit > 0 && excess > (uint64_t)limit ? (uint64_t)limit : excess;
}

/* How many of the `excess` entries `~` removes: all of the stream, or whole steps, counted from its first entry ever.
 */
static uint64_t rough_count(const struct kv_value *stream, uint64_t excess, uint64_t length)
{
    if (excess == 0 || excess == length)
        return excess;
    uint64_t odd = (kv_stream_head(&stream->items).added - length + excess) % kv_stream_step(stream);
    return excess > odd ? excess - odd : 0;
}

/* How many entries are too many, if the stream has that length. */
static uint64_t excess_of(const struct kv_value *stream, const struct options *options, uint64_t length)
{
    uint64_t kept = options->rule == TRIM_MAXLEN
                        ? (uint64_t)options->length_max
                        : kv_stream_entries(&stream->items, options->id_min, STREAM_ID_MAX).count;
    uint64_t excess = length > kept ? length - kept : 0;
    return options->roughly ? within_limit(stream->kv, options->limit, excess) : excess;
}

/* Only a trim that looks at references reads what it removes. False after an answered error. */
static bool may_hold_trim(struct kv_call *call, const struct kv_value *stream, const struct options *options)
{
    if (!kv_hold_counts(call->kv) || options->rule == TRIM_NONE ||
        (options->policy != STREAM_ACKED && options->policy != STREAM_DELREF))
        return true;
    uint64_t excess = excess_of(stream, options, kv_stream_length(&stream->items));
    uint64_t pending = excess > 0 ? kv_stream_pending_count(&stream->items) : 0;
    struct stream_walk passed = kv_stream_read_by_all(&stream->items);
    passed.count = options->policy == STREAM_ACKED ? smaller(passed.count, excess + pending) : 0;
    return stream_may_hold(call, stream, passed) &&
           stream_may_hold_pending(call, stream, options->policy == STREAM_ACKED ? pending : smaller(pending, excess));
}

/* Asks the meter before the stream is edited, and so before it gets `added` entries. False after an answered error. */
static bool may_trim(struct kv_call *call, const struct kv_value *stream, const struct options *options, uint64_t added)
{
    if (!may_hold_trim(call, stream, options))
        return false;
    if (options->rule == TRIM_NONE || options->policy != STREAM_DELREF || !kv_meter_counts_rewrites(call->kv))
        return true;
    uint64_t length = kv_stream_length(&stream->items) + (options->rule == TRIM_MAXLEN ? added : 0);
    uint64_t places = kv_stream_referenced_places(&stream->items, excess_of(stream, options, length));
    return kv_meter_allows_scattered(call, stream->spot.entry, places);
}

/* Returns how many entries went. */
static uint64_t trim(struct kv_value *stream, const struct options *options)
{
    struct stream_walk old = kv_stream_entries(&stream->items, STREAM_ID_MIN, STREAM_ID_MAX);
    uint64_t excess = excess_of(stream, options, old.count);
    /* These two policies look at each entry anyway, so they gain nothing by whole steps. */
    if (options->policy == STREAM_ACKED) {
        struct stream_id last = options->id_min; /* for MAXLEN it is 0-0, and becomes the greatest id */
        (void)stream_id_lower(&last);
        return excess > 0 ? kv_stream_trim_acked(stream, last, excess) : 0;
    }
    if (options->policy == STREAM_DELREF) {
        kv_stream_trim_referenced(stream, excess);
        return excess;
    }
    old.count = options->roughly ? rough_count(stream, excess, old.count) : excess;
    if (old.count > 0)
        kv_stream_erase(kv_value_edit(stream), old);
    return old.count;
}

static bool new_entry_check(struct kv_call *call, const struct options *options)
{
    uint32_t count = kv_call_left(call);
    if (count == 0 || count % 2 != 0) {
        kv_call_error_arity(call);
        return false;
    }
    return !options->sequence_given || stream_id_less(STREAM_ID_MIN, options->id) ||
           !kv_call_failed(call, "ERR The ID specified in XADD must be greater than 0-0");
}

/* Makes the last id that of a new entry. */
static const char *id_advance(struct stream_id *last, const struct options *options, int64_t now_ms)
{
    struct stream_id wanted = options->ms_given ? options->id : (struct stream_id){(uint64_t)now_ms, 0};
    if (!stream_id_raise(last))
        return "ERR The stream has exhausted the last possible ID, unable to add more items";
    if (!stream_id_less(wanted, *last))
        *last = wanted;
    else if (options->sequence_given || (options->ms_given && wanted.ms != last->ms))
        return "ERR The ID specified in XADD is equal or smaller than the target stream top item";
    return NULL;
}

void kv_xadd(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct options options;
    struct kv_value stream;
    if (!options_read(call, true, &options) || !new_entry_check(call, &options) ||
        kv_call_failed(call, kv_route_entry_error(call->kv, key, call->rest)) ||
        !kv_value_find(call, key, TYPE_STREAM, &stream))
        return;
    if (options.must_exist && stream.spot.entry == NULL) {
        kv_call_null(call);
        return;
    }
    uint8_t hash[STREAM_AUTO_IID_SIZE];
    bool idempotent = options.producer.size > 0;
    if (idempotent && options.iid.size == 0)
        options.iid = kv_stream_iid_of_fields(hash, call->rest);
    if (idempotent && !options.replicated && kv_stream_answer_duplicate(call, &stream, options.producer, options.iid))
        return;
    struct stream_head head = stream.spot.entry != NULL ? kv_stream_head(&stream.items) : kv_stream_head_new(call->kv);
    if (kv_call_failed(call, id_advance(&head.last, &options, call->kv->now_ms)) ||
        !may_trim(call, &stream, &options, 1))
        return;
    head.added++;
    kv_stream_head_set(kv_value_edit(&stream), &head);
    kv_stream_append(kv_value_edit(&stream), head.last, call->rest);
    if (idempotent)
        kv_stream_remember(&stream, options.producer, (struct stream_iid){options.iid, head.last});
    if (head.idmp.newest_ms != 0)
        kv_stream_forget_expired(&stream);
    bool trimmed = options.rule != TRIM_NONE && trim(&stream, &options) > 0;
    kv_value_done(&stream, "xadd");
    if (trimmed)
        kv_notify(call->kv, &stream.spot, NOTIFY_STREAM, "xtrim");
    kv_stream_answer_id(call, head.last);
}

void kv_xtrim(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct options options;
    struct kv_value stream;
    if (!options_read(call, false, &options) || !kv_value_find(call, key, TYPE_STREAM, &stream) ||
        !may_trim(call, &stream, &options, 0))
        return;
    kv_call_count(call, (int64_t)trim(&stream, &options));
    if (stream.edited && kv_has_redis_8(call->kv))
        kv_stream_forget_expired(&stream);
    kv_value_done_quietly(&stream, "xtrim");
}

void kv_xdel(struct kv_call *call)
{
    struct kv_value stream;
    if (!kv_value_find(call, kv_call_next(call), TYPE_STREAM, &stream) ||
        (stream.spot.entry != NULL && !kv_stream_ids_check(call)))
        return;
    struct stream_head head = kv_stream_head(&stream.items);
    int64_t count = 0;
    for (struct stream_id id; kv_stream_id_parse(kv_call_next(call), 0, &id);) {
        struct stream_walk entry = kv_stream_entries(&stream.items, id, id);
        if (entry.count == 0)
            continue;
        kv_stream_erase(kv_value_edit(&stream), entry);
        if (stream_id_less(head.deleted_max, id))
            head.deleted_max = id;
        count++;
    }
    if (count > 0)
        kv_stream_head_set(kv_value_edit(&stream), &head);
    kv_value_done_quietly(&stream, "xdel");
    kv_call_count(call, count);
}

/* ---- XSETID ---- */

struct head_change {
    struct stream_id last, deleted_max; /* the latter stays for 0-0 */
    int64_t added;
};

static bool head_change_read(struct kv_call *call, struct head_change *out)
{
    static const char below[] = "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id";
    *out = (struct head_change){.added = NOT_GIVEN};
    bool good = kv_stream_id_read(call, kv_call_next(call), &out->last);
    while (good && kv_call_more(call)) {
        struct span word = kv_call_next(call);
        if (stream_option_is(call, word, "ENTRIESADDED"))
            good = amount_read(call, "ERR entries_added must be positive", &out->added);
        else if (stream_option_is(call, word, "MAXDELETEDID"))
            good = kv_stream_id_read(call, kv_call_next(call), &out->deleted_max) &&
                   !kv_call_failed(call, stream_id_less(out->last, out->deleted_max) ? below : NULL);
        else
            good = !kv_call_failed(call, KV_ERROR_SYNTAX);
    }
    return good;
}

static const char *head_change_error(const struct items *row, const struct head_change *change)
{
    uint64_t length = kv_stream_length(row);
    if (items_count(row) == 0)
        return KV_ERROR_NO_KEY;
    if (stream_id_less(change->last, kv_stream_head(row).deleted_max))
        return "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id";
    if (kv_stream_entries(row, STREAM_ID_MIN, change->last).count < length)
        return "ERR The ID specified in XSETID is smaller than the target stream top item";
    if (change->added != NOT_GIVEN && (uint64_t)change->added < length)
        return "ERR The entries_added specified in XSETID is smaller than the target stream length";
    return NULL;
}

void kv_xsetid(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct head_change change;
    struct kv_value stream;
    if (!head_change_read(call, &change) || !kv_value_find(call, key, TYPE_STREAM, &stream) ||
        kv_call_failed(call, head_change_error(&stream.items, &change)))
        return;
    struct stream_head head = kv_stream_head(&stream.items);
    bool goes_back = kv_has_redis_8(call->kv) && stream_id_less(change.last, head.last);
    if (goes_back)
        kv_stream_idle_reset(&stream);
    head.last = change.last;
    if (change.added != NOT_GIVEN)
        head.added = (uint64_t)change.added;
    if (stream_id_less(STREAM_ID_MIN, change.deleted_max))
        head.deleted_max = change.deleted_max;
    kv_stream_head_set(kv_value_edit(&stream), &head);
    (goes_back ? kv_value_done : kv_value_done_quietly)(&stream, "xsetid");
    kv_call_ok(call);
}
