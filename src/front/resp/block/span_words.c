/* Taking a blocking command apart, and putting it together for some of its keys (span_words.h). */
#include "front/resp/block/span_words.h"

#include "base/number.h"
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"

enum { BLMOVEM_TIMEOUT_PLACE = 4 };

static int64_t timeout_of(struct span text, int64_t unit_ns)
{
    const double endless_ns = 1e18;
    double units;
    if (!number_parse_double(text, &units) || !(units > 0) || units * (double)unit_ns >= endless_ns)
        return INT64_MAX;
    return (int64_t)(units * (double)unit_ns);
}

static void read_stream_options(struct span_words *words)
{
    words->timeout_ns = 0;
    for (struct span rest = words->before, word; argument_next(&rest, &word);) {
        if (front_same(word, "group") && argument_next(&rest, &words->group))
            (void)argument_next(&rest, &words->consumer);
        else if (front_same(word, "block") && argument_next(&rest, &word))
            words->timeout_ns = timeout_of(word, NS_PER_MS);
        else
            words->claims |= front_same(word, "claim");
    }
}

static void read_timeout(struct span_words *words)
{
    struct span rest = words->counts_keys ? words->before : words->after, last = {0};
    uint32_t left = words->op == OP_BLMOVEM ? BLMOVEM_TIMEOUT_PLACE : UINT32_MAX;
    struct span word;
    while (left-- > 0 && argument_next(&rest, &word))
        last = word;
    if (argument_next(&rest, &word) && front_same(word, "exactly"))
        (void)argument_next(&rest, &words->group);
    words->timeout_ns = timeout_of(last, NS_PER_S);
    words->is_sound = !words->counts_keys && !words->moves &&
                      (words->timeout_ns != INT64_MAX || span_equal(last, span_string("0")));
}

/* BLMOVE waits only for its source. */
static void read_keys(struct span_words *words, const struct command *command)
{
    struct command_keys keys = command_keys_of(command_by_op(command->op), command);
    for (struct span key; !(words->moves && words->key_count > 0) && command_keys_next(&keys, &key);)
        words->keys[words->key_count++].name = key;
    words->malformed = keys.malformed || words->key_count == 0;
    if (words->malformed)
        return;
    struct span all = command->arguments, last = words->keys[words->key_count - 1].name, timeout = {0};
    words->before = span_of(all.data, (size_t)(words->keys[0].name.data - all.data) - ARGUMENT_HEADER_SIZE);
    words->after = span_from(all, (size_t)(last.data + last.size - all.data));
    if (words->counts_keys && argument_next(&all, &timeout))
        words->before.size = ARGUMENT_HEADER_SIZE + timeout.size;
    for (uint32_t i = 0; words->reads_streams && i < words->key_count; i++)
        words->malformed |= !argument_next(&words->after, &words->keys[i].id);
    words->malformed |= words->reads_streams && words->after.size > 0;
}

bool span_words_read(struct span_words *words, struct heap *heap, struct span encoded)
{
    struct command command;
    *words = (struct span_words){.bytes.heap = heap, .group = span_string(""), .consumer = span_string("")};
    if (!buffer_append(&words->bytes, encoded.data, encoded.size) ||
        !command_open(buffer_span(&words->bytes), &command) ||
        (words->keys = heap_alloc_zero(heap, command.argc * sizeof *words->keys)) == NULL)
        return false;
    uint16_t op = words->op = command.op;
    words->flags = command.flags & (uint16_t)~KV_FLAG_FOLLOWS;
    words->counts_keys = op == OP_BLMPOP || op == OP_BZMPOP;
    words->moves = op == OP_BLMOVE || op == OP_BLMOVEM || op == OP_BRPOPLPUSH;
    words->reads_streams = op == OP_XREAD || op == OP_XREADGROUP;
    words->kind = op == OP_XREAD                                              ? READY_KIND_STREAM
                  : op == OP_XREADGROUP                                       ? READY_KIND_GROUP
                  : op == OP_BZPOPMIN || op == OP_BZPOPMAX || op == OP_BZMPOP ? READY_KIND_ZSET
                                                                              : READY_KIND_LIST;
    read_keys(words, &command);
    (words->reads_streams ? read_stream_options : read_timeout)(words);
    return true;
}

void span_words_free(struct span_words *words)
{
    heap_free(words->bytes.heap, words->keys);
    buffer_free(&words->bytes);
}

static uint32_t count_of(struct span arguments)
{
    uint32_t count = 0;
    for (struct span word; argument_next(&arguments, &word);)
        count++;
    return count;
}

bool span_words_encode(const struct span_words *words, bool all, struct buffer *out)
{
    if (words->malformed)
        return buffer_append(out, words->bytes.data, words->bytes.size);
    char digits[NUMBER_INTEGER_SIZE_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < words->key_count; i++)
        count += all || words->keys[i].ready;
    uint32_t argc = count_of(words->before) + words->counts_keys + (words->reads_streams ? 2 * count : count) +
                    count_of(words->after);
    size_t at = command_begin(out, words->op, words->flags, argc);
    bool whole = at != SIZE_MAX && buffer_append(out, words->before.data, words->before.size) &&
                 (!words->counts_keys || command_argument(out, span_of(digits, number_print_i64(digits, count))));
    for (uint32_t i = 0; whole && i < words->key_count; i++)
        whole = !(all || words->keys[i].ready) || command_argument(out, words->keys[i].name);
    for (uint32_t i = 0; whole && words->reads_streams && i < words->key_count; i++)
        whole = !(all || words->keys[i].ready) || command_argument(out, words->keys[i].id);
    if (!whole || !buffer_append(out, words->after.data, words->after.size))
        return false;
    command_end(out, at);
    return true;
}

bool span_words_ask(const struct span_words *words, const struct awaited_key *key, struct span timeout,
                    struct buffer *out)
{
    bool for_many = timeout.size > 0 && words->group.size == 0;
    struct span id = words->reads_streams ? key->id : span_string(for_many ? READY_FOR_MANY : "");
    const struct span arguments[READY_ARGUMENTS] = {key->name, span_string(words->kind), timeout,
                                                    id,        words->group,             words->consumer};
    size_t at = out->size;
    if (!access_compose(out, OP_KEY_READY, arguments, READY_ARGUMENTS))
        return false;
    store_u16(out->data + at + COMMAND_FLAGS_AT, (words->flags & KV_FLAG_DATABASE) | KV_FLAG_NO_TOUCH);
    return true;
}

/* ---- the rest of a timeout ---- */

/* The place of the timeout among the arguments, or their number if there is none. A name or a value may look like an
 * option, and the last of several timeouts counts. */
static uint32_t place_of_timeout(struct command command, bool by_option, bool reads_streams)
{
    if (command.op == OP_BLMOVEM)
        return BLMOVEM_TIMEOUT_PLACE;
    if (!by_option && !reads_streams)
        return command.op == OP_BLMPOP || command.op == OP_BZMPOP ? 0 : command.argc - 1;
    uint32_t found = command.argc, next_option = reads_streams ? 0 : 1;
    struct span word;
    for (uint32_t place = 0; argument_next(&command.arguments, &word); place++) {
        if (place < next_option)
            continue;
        if (reads_streams && front_same(word, "streams"))
            break;
        if (front_same(word, reads_streams ? "block" : "wait"))
            found = place + 1;
        else if (front_same(word, reads_streams ? "group" : "value"))
            next_option = place + (reads_streams ? 3 : 2);
    }
    return found;
}

/* At least a millisecond is left, since 0 means for ever. */
static struct span time_left(struct span timeout, bool in_ms, int64_t waited_ns, char digits[NUMBER_DOUBLE_SIZE_MAX])
{
    int64_t timeout_ns = timeout_of(timeout, in_ms ? NS_PER_MS : NS_PER_S);
    if (timeout_ns == INT64_MAX)
        return timeout;
    int64_t left_ms = timeout_ns > waited_ns ? (timeout_ns - waited_ns + NS_PER_MS - 1) / NS_PER_MS : 1;
    return span_of(digits,
                   in_ms ? number_print_i64(digits, left_ms) : number_print_fixed(digits, (double)left_ms / 1000, 3));
}

void span_words_shorten(struct buffer *encoded, int64_t waited_ns)
{
    struct buffer out = {.heap = encoded->heap};
    struct command command;
    struct span word;
    char digits[NUMBER_DOUBLE_SIZE_MAX];
    if (!command_open(buffer_span(encoded), &command))
        return;
    const struct command_spec *spec = command_by_op(command.op);
    bool by_option = command_waits_by_option(spec), reads_streams = (spec->key_flags & KEYS_AFTER_STREAMS) != 0;
    uint32_t timeout_place = place_of_timeout(command, by_option, reads_streams);
    bool whole = command_begin(&out, command.op, command.flags, command.argc) == 0;
    for (uint32_t place = 0; whole && argument_next(&command.arguments, &word); place++) {
        if (place == timeout_place)
            word = time_left(word, by_option || reads_streams, waited_ns, digits);
        whole = command_argument(&out, word);
    }
    if (whole)
        command_end(&out, 0);
    buffer_free(whole ? encoded : &out);
    if (whole)
        *encoded = out;
}
