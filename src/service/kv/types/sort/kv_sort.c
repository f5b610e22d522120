/* SORT and SORT_RO: the elements are laid into an array, weighed, merged, and a window of them is answered or stored.
 *
 * ALPHA compares bytes, as Redis does in the locale "C": members must agree whatever theirs is. Patterns find the keys
 * of one group, and those that a transaction has borrowed from other shards. */
#include "service/kv/types/hash/kv_hash.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/store/items_extent.h"
#include "service/kv/types/list/kv_list.h"
#include "service/kv/types/set/kv_set.h"
#include "service/kv/tx/tx.h"
#include "service/kv/types/zset/kv_zset.h"

/* What GET fetches is a product of elements, patterns and sizes, and so needs a limit of its own. */
enum { FETCHED_BYTES_MAX = 512 << 20, FETCH_CHARGE = 16 };
#define ERROR_FETCHED "ERR SORT fetches at most 512 MiB with GET"

struct element {
    struct span bytes;
    union {
        double score;
        struct span text; /* with ALPHA; .data is NULL where BY finds nothing */
    };
};

struct sort {
    struct kv_call *call;
    bool descending, alpha, unsorted, stores;
    struct span by, destination;
    int64_t offset, limit;
    struct span *gets;
    size_t get_count;

    struct element *elements; /* with as many again behind them, for merging */
    size_t count;
    size_t begin, end;    /* of those that LIMIT leaves */
    struct buffer digits; /* of the members of a set of integers */
    struct buffer key;    /* that a pattern has made */
    const char *error;
    bool stopped; /* by the meter */
};

static bool is_metered(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_SHARDS;
}

/* Every element may lead to the same long value or through the same long pattern, so the data do not bound the work.
 * Below LEVEL_SHARDS only `steps` are counted, and nothing is stopped. */
static bool may_work(struct sort *sort, uint64_t steps, uint64_t bytes_parsed)
{
    enum { PARSED_BYTES_A_STEP = 8 };
    struct kv *kv = sort->call->kv;
    if (!is_metered(kv)) {
        kv_work(kv, steps);
    } else if (!sort->stopped && !kv_meter_allows_work(sort->call, steps + bytes_parsed / PARSED_BYTES_A_STEP)) {
        sort->stopped = true;
        sort->error = kv->meter.error;
    }
    return !sort->stopped;
}

/* Asks for what has been counted (kv_hold.h). */
static bool may_hold(struct sort *sort)
{
    if (!sort->stopped && !kv_hold_allows(sort->call->kv, 0)) {
        sort->stopped = true;
        sort->error = sort->call->kv->meter.error;
    }
    return !sort->stopped;
}

static bool may_fetch(struct sort *sort, const struct spot *spot)
{
    struct kv *kv = sort->call->kv;
    if (!kv_hold_counts(kv))
        return true;
    if (spot->entry->type == TYPE_STRING)
        kv_hold_count_whole(kv, spot);
    else
        kv_hold_count_places(kv, spot, 1, 1);
    return may_hold(sort);
}

/* ---- options and patterns ---- */

/* Of the first `word` from a place on; without one, the size. */
static size_t place_of(struct span pattern, size_t from, const char *word)
{
    size_t size = strlen(word);
    for (size_t at = from; at + size <= pattern.size && pattern.data[at] != '\0'; at++)
        if (memcmp(pattern.data + at, word, size) == 0)
            return at;
    return pattern.size;
}

/* False after an answered error. */
static bool option_read(struct sort *sort)
{
    struct kv_call *call = sort->call;
    struct span word = kv_call_next(call), value;
    if (kv_argument_is(word, "ASC") || kv_argument_is(word, "DESC")) {
        sort->descending = kv_argument_is(word, "DESC");
    } else if (kv_argument_is(word, "ALPHA")) {
        sort->alpha = true;
    } else if (!argument_next(&call->rest, &value)) {
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    } else if (kv_argument_is(word, "LIMIT") && kv_call_more(call)) {
        return kv_call_integer(call, value, &sort->offset) && kv_call_integer(call, kv_call_next(call), &sort->limit);
    } else if (kv_argument_is(word, "STORE") && call->spec->kind == COMMAND_UPDATE) {
        sort->stores = true;
        sort->destination = value;
    } else if (kv_argument_is(word, "BY")) {
        sort->by = value;
        sort->unsorted |= place_of(value, 0, "*") == value.size;
    } else if (kv_argument_is(word, "GET")) {
        sort->gets[sort->get_count++] = value;
    } else {
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    }
    return true;
}

/* What "#", "head*tail" or "head*tail->field" names for an element; .data is NULL for nothing. */
static struct span fetch(struct sort *sort, struct span pattern, struct span element)
{
    if (kv_argument_is(pattern, "#"))
        return element;
    if (!may_work(sort, 0, pattern.size + element.size))
        return (struct span){0};
    size_t star = place_of(pattern, 0, "*"), arrow = place_of(pattern, star, "->");
    if (star == pattern.size)
        return (struct span){0};
    bool in_hash = arrow + 2 < pattern.size;
    buffer_clear(&sort->key);
    if (!buffer_append(&sort->key, pattern.data, star) || !buffer_append(&sort->key, element.data, element.size) ||
        !buffer_append(&sort->key, pattern.data + star + 1, (in_hash ? arrow : pattern.size) - star - 1))
        sort->error = KV_ERROR_MEMORY;
    struct kv *kv = sort->call->kv;
    bool is_claimed = kv_has_one_keyspace(kv) && kv_key_is_claimed(kv, buffer_span(&sort->key));
    if ((is_claimed || !kv_shard_owns(&kv->shard, buffer_span(&sort->key))) &&
        !tx_is_guest(kv, buffer_span(&sort->key))) {
        if (!tx_step_wants(kv, sort->call->db, buffer_span(&sort->key)))
            sort->error = "CROSSGROUP a pattern of SORT names a key of another shard; nothing was executed: give all "
                          "its keys the same hash tag";
        return (struct span){0};
    }
    struct spot spot = kv_call_find(sort->call, buffer_span(&sort->key));
    kv_call_looked(sort->call, &spot);
    if (spot.entry == NULL || spot.entry->type != (in_hash ? TYPE_HASH : TYPE_STRING) || !may_fetch(sort, &spot))
        return (struct span){0};
    if (!in_hash)
        return entry_string(sort->call->kv, spot.entry);
    struct kv_value hash = kv_value_at(sort->call->kv, &spot, TYPE_HASH);
    struct kv_field field;
    return kv_hash_get(&hash, kv_key_name(pattern, arrow + 2), &field) ? field.value : (struct span){0};
}

/* ---- the elements ---- */

static uint64_t count_of(const struct kv_value *value)
{
    return value->type == TYPE_SET    ? kv_set_count(value)
           : value->type == TYPE_ZSET ? kv_zset_count(value)
                                      : items_count(&value->items);
}

static struct span element_at(struct sort *sort, const struct kv_value *value, uint64_t rank)
{
    if (value->type == TYPE_LIST)
        return items_at(&value->items, rank).value;
    if (value->type == TYPE_ZSET)
        return kv_zset_at(value, rank).member;
    struct kv_set_cursor cursor = kv_set_from(value, rank);
    struct span member = {0};
    if (kv_set_next(&cursor, &member) && value->encoding == ENCODING_INTEGERS)
        member.data = memcpy(buffer_grow(&sort->digits, member.size), member.data, member.size);
    return member;
}

static size_t clamp(int64_t number, size_t max)
{
    return number < 0 ? 0 : (uint64_t)number < max ? (size_t)number : max;
}

/* What need not be sorted is cut to its window at once. */
static void load(struct sort *sort, const struct kv_value *value)
{
    size_t total = count_of(value), offset = clamp(sort->offset, total);
    size_t window = sort->limit < 0 ? total - offset : clamp(sort->limit, total - offset);
    size_t first = sort->unsorted ? offset : 0;
    bool backwards = sort->unsorted && sort->descending && value->type != TYPE_SET;
    sort->count = sort->unsorted ? window : total;
    sort->begin = offset - first;
    sort->end = sort->begin + window;
    if (kv_hold_counts(value->kv) && value->encoding != ENCODING_INTEGERS) {
        size_t lowest = backwards ? total - first - sort->count : first;
        kv_hold_count_bytes(value->kv, &value->spot, items_bytes_from(&value->items, lowest, sort->count));
        if (!may_hold(sort))
            return;
    }
    size_t size = 2 * sort->count * sizeof *sort->elements;
    sort->elements = kv_meter_allows(value->kv, value->kv->bytes, 0, size) ? heap_alloc(value->kv->heap, size) : NULL;
    if (sort->elements == NULL ||
        (value->encoding == ENCODING_INTEGERS && !buffer_reserve(&sort->digits, total * NUMBER_INTEGER_SIZE_MAX))) {
        sort->error = KV_ERROR_MEMORY;
        return;
    }
    for (size_t i = 0; i < sort->count; i++)
        sort->elements[i].bytes = element_at(sort, value, backwards ? total - 1 - first - i : first + i);
}

/* As strtod reads it: up to a zero byte, behind white space, and nothing at all is 0. */
static bool score_read(struct span text, double *out)
{
    size_t begin = 0, end = 0;
    while (end < text.size && text.data[end] != '\0')
        end++;
    while (begin < end && (text.data[begin] == ' ' || (text.data[begin] >= '\t' && text.data[begin] <= '\r')))
        begin++;
    *out = 0;
    return end == 0 || number_parse_double(span_of(text.data + begin, end - begin), out);
}

static void weigh(struct sort *sort)
{
    for (size_t i = 0; i < sort->count && !sort->stopped; i++) {
        struct element *element = &sort->elements[i];
        element->text = sort->by.size > 0 ? fetch(sort, sort->by, element->bytes) : element->bytes;
        if (!sort->alpha && may_work(sort, 0, element->text.size) && !score_read(element->text, &element->score))
            sort->error = "ERR One or more scores can't be converted into double";
    }
}

static bool is_less(bool alpha, const struct element *a, const struct element *b)
{
    if (!alpha)
        return a->score != b->score ? a->score < b->score : span_compare(a->bytes, b->bytes) < 0;
    return b->text.data != NULL && (a->text.data == NULL || span_compare(a->text, b->text) < 0);
}

/* Of the sorted runs before and from `middle`. Equal elements keep their order. */
static void merge(const struct sort *sort, struct element *run, size_t middle, size_t count)
{
    const struct element *low = memcpy(sort->elements + sort->count, run, middle * sizeof *run), *high = run + middle;
    const struct element *low_end = low + middle, *high_end = run + count;
    while (low < low_end) {
        bool overtakes = high < high_end &&
                         (sort->descending ? is_less(sort->alpha, low, high) : is_less(sort->alpha, high, low));
        *run++ = overtakes ? *high++ : *low++;
    }
}

static void order(struct sort *sort)
{
    uint64_t steps_a_pass = 0;
    for (size_t i = 0; i < sort->count; i++)
        steps_a_pass += 3 + sort->elements[i].text.size / (4 * KV_BYTES_A_STEP);
    for (size_t width = 1; width < sort->count && may_work(sort, steps_a_pass, 0); width *= 2)
        for (size_t at = 0; at + width < sort->count; at += 2 * width)
            merge(sort, sort->elements + at, width, sort->count - at < 2 * width ? sort->count - at : 2 * width);
}

/* ---- the result ---- */

static void emit(struct sort *sort, struct kv_value *list, struct span bytes)
{
    const struct kv *kv = sort->call->kv;
    if (!sort->stores && bytes.data == NULL)
        kv_call_null(sort->call);
    else if (!sort->stores)
        kv_call_bulk(sort->call, bytes);
    else if (kv_call_room(sort->call, bytes.size))
        kv_list_append(list, bytes);
    else
        sort->error = is_metered(kv) && kv->meter.end != METER_GOES_ON ? kv->meter.error : KV_ERROR_MEMORY;
}

static void emit_all(struct sort *sort)
{
    struct kv_value list = kv_value_fresh(sort->call->kv, TYPE_LIST);
    uint64_t count = (sort->end - sort->begin) * (sort->get_count > 0 ? sort->get_count : 1);
    uint64_t fetched = count * FETCH_CHARGE;
    if (sort->stores)
        kv_call_count(sort->call, (int64_t)count);
    else
        kv_call_array(sort->call, count);
    for (size_t i = sort->begin; i < sort->end && sort->error == NULL; i++) {
        if (sort->get_count == 0)
            emit(sort, &list, sort->elements[i].bytes);
        for (size_t get = 0; get < sort->get_count && sort->error == NULL; get++) {
            struct span bytes = fetch(sort, sort->gets[get], sort->elements[i].bytes);
            if (sort->stopped)
                break;
            if ((fetched += bytes.size) > FETCHED_BYTES_MAX)
                sort->error = ERROR_FETCHED;
            else
                emit(sort, &list, bytes);
        }
    }
    if (sort->stores && sort->error == NULL)
        kv_value_store(sort->call, sort->destination, &list, KV_NEVER, "sortstore");
    else
        kv_value_free(&list);
}

static void run(struct sort *sort)
{
    struct kv_call *call = sort->call;
    struct spot spot = kv_call_find(call, kv_call_next(call));
    while (kv_call_more(call))
        if (!option_read(sort))
            return;
    kv_call_looked(call, &spot);
    enum kv_type type = spot.entry == NULL ? TYPE_LIST : (enum kv_type)spot.entry->type;
    if (type != TYPE_SET && type != TYPE_ZSET && !kv_call_holds(call, &spot, TYPE_LIST))
        return;
    /* Redis keeps the order of a set from stored lists and from scripts. */
    if (sort->unsorted && type == TYPE_SET && (sort->stores || call->nested)) {
        sort->unsorted = false;
        sort->alpha = true;
        sort->by.size = 0;
    }
    struct kv_value value = kv_value_at(call->kv, &spot, type);
    load(sort, &value);
    if (sort->error == NULL && !sort->unsorted) {
        weigh(sort);
        if (!sort->stopped)
            order(sort);
    }
    if (sort->error == NULL)
        emit_all(sort);
}

void kv_sort(struct kv_call *call)
{
    struct heap *heap = call->kv->heap;
    struct sort sort = {.call = call, .limit = -1, .gets = heap_alloc(heap, call->argc / 2 * sizeof(struct span))};
    buffer_init(&sort.digits, heap);
    buffer_init(&sort.key, heap);
    if (sort.gets == NULL)
        sort.error = KV_ERROR_MEMORY;
    else
        run(&sort);
    (void)kv_call_failed(call, sort.error);
    buffer_free(&sort.key);
    buffer_free(&sort.digits);
    heap_free(heap, sort.elements);
    heap_free(heap, sort.gets);
}

void kv_sort_ro(struct kv_call *call)
{
    kv_sort(call);
}
