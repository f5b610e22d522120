/* Arguments, keys and answers of a command (kv_call.h). */
#include "service/kv/call/kv_call.h"

#include "contract/text.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_evict.h"
#include "service/kv/limits/kv_meter.h"

struct kv_call kv_call_own(struct kv *kv, uint32_t db)
{
    return (struct kv_call){.kv = kv,
                            .admitted = true,
                            .typed = kv->typed,
                            .time_ms = kv->now_ms,
                            .random = kv->index,
                            .reply_max = SIZE_MAX,
                            .built_max = SIZE_MAX,
                            .room_end = SIZE_MAX,
                            .db = db,
                            .bytes_max = UINT64_MAX};
}

struct span kv_call_next(struct kv_call *call)
{
    struct span argument = {0};
    argument_next(&call->rest, &argument);
    return argument;
}

struct spot kv_call_look(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    kv_call_looked(call, &spot);
    return spot;
}

/* Asking whether a key is there, of which type, or until when, is no use of it. */
static bool uses_keys(const struct kv_call *call)
{
    bool asks_about = call->spec->group == GROUP_GENERIC &&
                      ((call->spec->flags & CMD_FAST) != 0 || call->spec->parent != 0);
    return call->spec->op == OP_TOUCH || (!asks_about && (call->command->flags & KV_FLAG_NO_TOUCH) == 0);
}

void kv_call_looked(struct kv_call *call, const struct spot *spot)
{
    struct service_figures *figures = &call->kv->figures;
    figures->hits += call->kv->asked_here && spot->entry != NULL;
    figures->misses += call->kv->asked_here && spot->entry == NULL;
    if (spot->entry == NULL)
        kv_notify(call->kv, spot, NOTIFY_MISS, "keymiss");
    else if ((!call->read || call->kv->settings[KV_POLICY] != POLICY_NOEVICTION) && uses_keys(call))
        kv_evict_note_use(call, spot);
}

bool kv_call_holds(struct kv_call *call, const struct spot *spot, enum kv_type type)
{
    return spot->entry == NULL || spot->entry->type == type || !kv_call_failed(call, KV_ERROR_TYPE);
}

const char *kv_type_name(enum kv_type type)
{
    static const char *const names[TYPE_COUNT] = {"string", "list", "set", "zset", "hash", "stream", "queue"};
    return names[type];
}

const char *kv_call_patch(struct kv_call *call, struct spot *spot, uint64_t value_size, uint64_t offset, uint64_t size)
{
    size_t old_size = spot->entry != NULL ? entry_value_size(spot->entry) : 0;
    /* What the service does by itself must not be stopped. */
    bool pads = value_size > old_size && value_size <= ENTRY_VALUE_SIZE_MAX && call->bytes_max != UINT64_MAX;
    uint64_t padding_steps = pads ? (value_size - old_size) / (KV_BYTES_A_STEP / 4) : 0;
    if (pads && !kv_meter_allows_work(call, padding_steps))
        return call->kv->meter.error;
    const char *error = kv_store_resize(call->kv, spot, value_size, offset, size, call->bytes_max);
    if (error != NULL)
        call->kv->pool.usage.work -= padding_steps; /* nothing was padded */
    return error;
}

bool kv_call_delete(struct kv_call *call, struct spot *spot)
{
    if (spot->entry == NULL)
        return true;
    if (kv_call_failed(call, kv_store_drop(call->kv, spot)))
        return false;
    kv_notify(call->kv, spot, NOTIFY_GENERIC, "del");
    return true;
}

static uint8_t upper_of(uint8_t c)
{
    return c >= 'a' && c <= 'z' ? (uint8_t)(c - ('a' - 'A')) : c;
}

bool kv_argument_is(struct span argument, const char *word)
{
    size_t i = 0;
    for (; i < argument.size && word[i] != '\0'; i++)
        if (upper_of(argument.data[i]) != upper_of((uint8_t)word[i]))
            return false;
    return i == argument.size && word[i] == '\0';
}

unsigned kv_argument_place(struct span argument, const char *const *words, unsigned count)
{
    unsigned place = 0;
    while (place < count && !kv_argument_is(argument, words[place]))
        place++;
    return place;
}

bool kv_argument_digits(struct span text, uint64_t *out)
{
    *out = 0;
    for (size_t at = 0; at < text.size; at++) {
        unsigned digit = text.data[at] - (unsigned)'0';
        if (digit > 9 || *out > (UINT64_MAX - digit) / 10)
            return false;
        *out = *out * 10 + digit;
    }
    return text.size > 0;
}

uint32_t kv_call_left(const struct kv_call *call)
{
    uint32_t count = 0;
    for (struct span rest = call->rest, argument; argument_next(&rest, &argument);)
        count++;
    return count;
}

void kv_call_ok(struct kv_call *call)
{
    (void)reply_simple(call->reply, "OK");
}

void kv_call_error(struct kv_call *call, const char *text)
{
    (void)reply_error(call->reply, text);
}

bool kv_call_failed(struct kv_call *call, const char *error)
{
    if (error == NULL)
        return false;
    if (call->kv->overlay != NULL)
        call->kv->overlay->failed(call, error);
    kv_answer_cut(call, call->reply_begin);
    kv_call_error(call, error);
    return true;
}

void kv_call_value(struct kv_call *call, const struct entry *entry)
{
    if (entry == NULL)
        (void)reply_null(call->reply);
    else
        kv_call_bulk(call, entry_string(call->kv, entry));
}

void kv_call_count(struct kv_call *call, int64_t value)
{
    (void)reply_integer(call->reply, value);
}

static size_t bulk_size(size_t size)
{
    size_t digits = 1;
    for (size_t rest = size; rest >= 10; rest /= 10)
        digits++;
    return strlen("$\r\n\r\n") + digits + size;
}

void kv_call_bulk(struct kv_call *call, struct span bytes)
{
    enum { FRAMING_MAX = 32 };
    kv_work(call->kv, 4 + bytes.size / KV_BYTES_A_STEP);
    if (kv_answer_position(call) + bytes.size + FRAMING_MAX <= call->built_max ||
        !kv_answer_skips(call, bulk_size(bytes.size)))
        (void)reply_bulk(call->reply, bytes);
}

void kv_call_array(struct kv_call *call, uint64_t count)
{
    (void)reply_array(call->reply, count);
}

void kv_call_null(struct kv_call *call)
{
    (void)reply_null(call->reply);
}

void kv_call_null_array(struct kv_call *call)
{
    (void)reply_append(call->reply, span_string(call->resp3 ? "_\r\n" : "*-1\r\n"));
}

bool kv_call_integer(struct kv_call *call, struct span text, int64_t *out)
{
    if (number_parse_i64(text, out))
        return true;
    kv_call_error(call, KV_ERROR_INTEGER);
    return false;
}

bool kv_call_between(struct kv_call *call, struct span text, int64_t min, int64_t max, const char *error, int64_t *out)
{
    bool number = number_parse_i64(text, out);
    if (number && *out >= min && *out <= max)
        return true;
    char range[128];
    struct text line = text_begin(range, sizeof range);
    text_add(&line, "ERR value is out of range, value must between ");
    text_add_i64(&line, min);
    text_add(&line, " and ");
    text_add_i64(&line, max);
    kv_call_error(call, error != NULL ? error : number ? range : KV_ERROR_INTEGER);
    return false;
}

bool kv_call_double(struct kv_call *call, struct span text, double *out)
{
    if (number_parse_double(text, out))
        return true;
    kv_call_error(call, KV_ERROR_FLOAT);
    return false;
}

uint64_t kv_call_random(struct kv_call *call, uint64_t bound)
{
    call->random = hash_mix(call->random, call->kv->spec->hash_key[0]);
    return call->random % bound;
}

bool kv_call_room(struct kv_call *call, uint64_t bytes)
{
    bool room = bytes <= call->kv->admitted_max && kv_meter_allows_items(call, bytes) &&
                kv_store_has_room(call->kv, bytes + KV_ROOM_MIN);
    return room ||
           !kv_call_failed(call, call->kv->meter.end != METER_GOES_ON ? call->kv->meter.error : KV_ERROR_MEMORY);
}

bool kv_call_scratch(struct kv_call *call, uint64_t bytes)
{
    return kv_meter_allows(call->kv, call->kv->bytes, 0, bytes) || !kv_call_failed(call, KV_ERROR_MEMORY);
}

bool kv_call_may_grow(const struct kv_call *call, uint64_t bytes)
{
    return kv_meter_allows(call->kv, call->kv->bytes, bytes + 1, 0) && call->kv->bytes + bytes <= call->bytes_max;
}

void kv_call_error_with(struct kv_call *call, const char *head, struct span word, const char *tail)
{
    enum { WORD_SIZE_MAX = 128 };
    char error[512];
    struct text line = text_begin(error, sizeof error);
    text_add(&line, head);
    for (size_t i = 0; i < word.size && i < WORD_SIZE_MAX && word.data[i] != '\0'; i++)
        text_add_bytes(&line, (const char *)word.data + i, 1);
    text_add(&line, tail);
    kv_call_error(call, error);
}

void kv_call_error_named(struct kv_call *call, const char *head, const char *tail)
{
    kv_call_error_with(call, head, span_string(call->spec->name), tail);
}

void kv_call_error_arity(struct kv_call *call)
{
    kv_call_error_named(call, "ERR wrong number of arguments for '", "' command");
}

void kv_call_array_insert(struct kv_call *call, size_t begin, uint64_t count)
{
    size_t end = kv_answer_position(call);
    kv_call_array(call, count);
    kv_answer_insert_head(call, begin, end);
}
