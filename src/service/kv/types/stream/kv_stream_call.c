/* What the commands of streams share (kv_stream_call.h). */
#include "service/kv/types/stream/kv_stream_call.h"

#include "contract/text.h"

/* ---- arguments ---- */

bool kv_stream_id_parse(struct span text, uint64_t sequence, struct stream_id *out)
{
    size_t dash = 0;
    while (dash < text.size && text.data[dash] != '-')
        dash++;
    out->sequence = sequence;
    return kv_argument_digits(span_of(text.data, dash), &out->ms) &&
           (dash == text.size ||
            kv_argument_digits(span_of(text.data + dash + 1, text.size - dash - 1), &out->sequence));
}

bool kv_stream_id_read(struct kv_call *call, struct span text, struct stream_id *out)
{
    return kv_stream_id_parse(text, 0, out) || !kv_call_failed(call, STREAM_ERROR_ID);
}

bool kv_stream_ids_check(struct kv_call *call)
{
    struct stream_id id;
    for (struct span rest = call->rest, text; argument_next(&rest, &text);)
        if (!kv_stream_id_read(call, text, &id))
            return false;
    return true;
}

bool kv_stream_ids_take(struct kv_call *call, int64_t count_max, const char *if_no_count, const char *if_too_few,
                        struct stream_ids *out)
{
    int64_t count;
    if (!kv_call_between(call, kv_call_next(call), 1, count_max, if_no_count, &count))
        return false;
    struct span words = call->rest, word;
    for (int64_t i = 0; i < count; i++)
        if (!argument_next(&call->rest, &word))
            return !kv_call_failed(call, if_too_few);
    *out = (struct stream_ids){span_of(words.data, words.size - call->rest.size), (uint64_t)count};
    return true;
}

static const char *end_parse(struct span text, bool last, struct stream_id *out)
{
    if (kv_argument_is(text, "-") || kv_argument_is(text, "+")) {
        *out = text.data[0] == '-' ? STREAM_ID_MIN : STREAM_ID_MAX;
        return NULL;
    }
    bool open = text.size > 0 && text.data[0] == '(';
    if (!kv_stream_id_parse(open ? span_of(text.data + 1, text.size - 1) : text, last ? UINT64_MAX : 0, out))
        return STREAM_ERROR_ID;
    if (!open || (last ? stream_id_lower(out) : stream_id_raise(out)))
        return NULL;
    return last ? "ERR invalid end ID for the interval" : "ERR invalid start ID for the interval";
}

bool kv_stream_first_read(struct kv_call *call, struct span text, struct stream_id *out)
{
    return !kv_call_failed(call, end_parse(text, false, out));
}

bool kv_stream_last_read(struct kv_call *call, struct span text, struct stream_id *out)
{
    return !kv_call_failed(call, end_parse(text, true, out));
}

/* ---- answers ---- */

struct span kv_stream_id_print(char text[STREAM_ID_SIZE_MAX], struct stream_id id)
{
    size_t size = number_print_u64(text, id.ms);
    text[size++] = '-';
    size += number_print_u64(text + size, id.sequence);
    return span_of(text, size);
}

void kv_stream_answer_id(struct kv_call *call, struct stream_id id)
{
    char text[STREAM_ID_SIZE_MAX];
    kv_call_bulk(call, kv_stream_id_print(text, id));
}

/* The first two of the `size` values of an array. */
static uint64_t answer_id_and_fields(struct kv_call *call, struct stream_entry entry, uint64_t size)
{
    enum { ENTRY_BYTES = 32, PAIR_BYTES = 10 }; /* beside the words */
    uint64_t count = kv_stream_field_count(entry), bytes = entry.names.size + entry.words.size;
    kv_call_array(call, size);
    kv_stream_answer_id(call, entry.id);
    kv_call_array(call, 2 * count);
    for (struct span name, value; kv_stream_next_field(&entry, &name, &value);) {
        kv_call_bulk(call, name);
        kv_call_bulk(call, value);
    }
    return ENTRY_BYTES + count * PAIR_BYTES + bytes;
}

uint64_t kv_stream_answer_entry(struct kv_call *call, struct stream_entry entry)
{
    return answer_id_and_fields(call, entry, 2);
}

uint64_t kv_stream_answer_claimed(struct kv_call *call, struct stream_entry entry, int64_t idle_ms, uint64_t deliveries)
{
    uint64_t bytes = answer_id_and_fields(call, entry, 4);
    kv_call_count(call, idle_ms);
    kv_call_count(call, (int64_t)deliveries);
    return bytes + 2 * NUMBER_INTEGER_SIZE_MAX;
}

void kv_stream_answer_entries(struct kv_call *call, struct stream_walk entries)
{
    kv_call_array(call, entries.count);
    for (struct stream_entry entry; kv_stream_next_entry(&entries, &entry);)
        (void)kv_stream_answer_entry(call, entry);
}

bool kv_stream_fail_subcommand(struct kv_call *call, const char *tail)
{
    call->rest = call->command->arguments;
    kv_call_error_with(call, "ERR unknown subcommand or wrong number of arguments for '", kv_call_next(call), tail);
    return false;
}

static void error_with_two(struct kv_call *call, const char *head, struct span first, const char *middle,
                           struct span second, const char *tail)
{
    enum { WORD_SIZE_MAX = 128 };
    char before[2 * WORD_SIZE_MAX];
    struct text line = text_begin(before, sizeof before);
    text_add(&line, head);
    for (size_t at = 0; at < first.size && at < WORD_SIZE_MAX && first.data[at] != '\0'; at++)
        text_add_bytes(&line, (const char *)first.data + at, 1);
    text_add(&line, middle);
    kv_call_error_with(call, before, second, tail);
}

/* ---- groups ---- */

bool kv_stream_group_need(struct kv_call *call, const struct kv_value *stream, struct span name,
                          struct stream_group *out)
{
    if (kv_stream_group_find(&stream->items, name, out)) {
        kv_stream_group_renew(call, &stream->items, out);
        return true;
    }
    if (call->spec->parent != 0)
        error_with_two(call, "NOGROUP No such consumer group '", name, "' for key name '", stream->spot.key, "'");
    else
        error_with_two(call, "NOGROUP No such key '", stream->spot.key, "' or consumer group '", name,
                       call->spec->op == OP_XREADGROUP ? "' in XREADGROUP with GROUP option" : "'");
    return false;
}

struct stream_consumer kv_stream_consumer_meet(struct kv_value *stream, uint64_t group, struct span name)
{
    struct stream_consumer consumer;
    bool known = kv_stream_consumer_find(&stream->items, group, name, &consumer);
    consumer.seen_ms = stream->kv->now_ms;
    if (!known) {
        kv_stream_consumer_put(kv_value_edit(stream), group, &consumer);
        kv_notify(stream->kv, &stream->spot, NOTIFY_STREAM, "xgroup-createconsumer");
    }
    return consumer;
}

uint64_t kv_stream_step(const struct kv_value *stream)
{
    enum { NODE_BYTES = 4096, ENTRY_BYTES = 10 }; /* the latter beside its words */
    struct stream_walk entries = kv_stream_entries(&stream->items, STREAM_ID_MIN, STREAM_ID_MAX);
    struct stream_entry first = {0};
    (void)kv_stream_next_entry(&entries, &first);
    uint64_t fitting = NODE_BYTES / (ENTRY_BYTES + first.words.size);
    uint64_t most = (uint64_t)stream->kv->settings[KV_STREAM_ENTRIES];
    return fitting == 0 ? 1 : most > 0 && most < fitting ? most : fitting;
}
