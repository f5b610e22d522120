/* Counting prefixes (prefix_table.h). */
#include "front/resp/shards/prefix_table.h"

#include "base/escape.h"
#include "base/time.h"

enum {
    ID_DIGITS_MIN = 3, /* fewer are usual in names, as in v2 */
    BARE_SIZE_MIN = 3, /* of a prefix without punctuation; unrelated keys often share fewer bytes */
};

/* ---- which prefix ---- */

static bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

static bool is_letter(uint8_t byte)
{
    return byte >= 0x80 || ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z');
}

static bool is_of_word(uint8_t byte)
{
    return is_letter(byte) || is_digit(byte);
}

/* An operator must be able to read and type the prefix, and SHARD.TOGETHER refuses a brace. */
static struct span text_part(struct span bytes)
{
    size_t size = 0;
    while (size < bytes.size && bytes.data[size] >= ' ' && bytes.data[size] != 0x7f && bytes.data[size] != '{') {
        size_t step = 1;
        if (bytes.data[size] >= 0x80) {
            char shown[ESCAPED_SIZE(4)];
            step = utf8_size(span_of(bytes.data + size, bytes.size - size));
            if (step == 0 || escape_text(shown, sizeof shown, span_of(bytes.data + size, step), "") == 0 ||
                shown[0] == '\\')
                break;
        }
        size += step;
    }
    return span_of(bytes.data, size);
}

/* Of a word such as job123, the letters stay. */
static struct span before_id(struct span text)
{
    for (size_t begin = 0, end; begin < text.size; begin = end + 1) {
        size_t digits = 0, first_digit = 0;
        for (end = begin; end < text.size && is_of_word(text.data[end]); end++)
            if (is_digit(text.data[end]) && digits++ == 0)
                first_digit = end;
        if (digits >= ID_DIGITS_MIN || (digits > 0 && digits == end - begin))
            return span_of(text.data, first_digit + digits == end ? first_digit : begin);
    }
    return text;
}

/* Up to the last colon, or else up to the last other punctuation; empty if there is neither. */
static struct span through_separator(struct span text)
{
    size_t other = 0;
    for (size_t size = text.size; size > 0; size--) {
        if (text.data[size - 1] == ':')
            return span_of(text.data, size);
        if (other == 0 && !is_of_word(text.data[size - 1]))
            other = size;
    }
    return span_of(text.data, other);
}

static struct span cut_back(struct span text)
{
    struct span prefix = through_separator(text);
    if (prefix.size == 0 && text.size >= BARE_SIZE_MIN)
        prefix = text;
    for (size_t i = 0; i < prefix.size; i++)
        if (is_letter(prefix.data[i]))
            return prefix;
    return span_of(text.data, 0);
}

struct span prefix_of_common(struct span common)
{
    common.size = common.size < KEY_PREFIX_SIZE_MAX ? common.size : KEY_PREFIX_SIZE_MAX;
    return cut_back(before_id(text_part(common)));
}

/* The prefix without its last part: a: for a:b:, and job for job7:. It may be empty. */
static struct span parent_of(struct span prefix)
{
    size_t size = prefix.size;
    while (size > 0 && !is_of_word(prefix.data[size - 1]))
        size--;
    size_t word_end = size;
    while (size > 0 && is_digit(prefix.data[size - 1]))
        size--;
    struct span rest = span_of(prefix.data, size);
    return size < word_end || through_separator(rest).size > 0 ? cut_back(rest) : span_of(prefix.data, 0);
}

/* ---- counting ---- */

static bool begins_with(struct span text, struct span beginning)
{
    return text.size >= beginning.size && memcmp(text.data, beginning.data, beginning.size) == 0;
}

static int64_t period_of(int64_t now_ns)
{
    return now_ns / (PREFIX_PERIOD_S * NS_PER_S);
}

static void advance(struct prefix_count *count, int64_t period)
{
    for (int64_t at = period; at > count->last_period && at > period - PREFIX_PERIODS; at--)
        count->period_uses[at % PREFIX_PERIODS] = 0;
    count->last_period = period;
}

uint64_t prefix_recent_uses(const struct prefix_count *count, int64_t now_ns)
{
    struct prefix_count copy = *count;
    uint64_t sum = 0;
    advance(&copy, period_of(now_ns));
    for (size_t i = 0; i < PREFIX_PERIODS; i++)
        sum += copy.period_uses[i];
    return sum;
}

static struct prefix_count *find(struct prefix_table *table, struct span prefix)
{
    for (struct prefix_count *at = table->counts; at < table->counts + table->count; at++)
        if ((at->is_wide || at->prefix.size == prefix.size) && begins_with(prefix, key_prefix_span(&at->prefix)))
            return at;
    return NULL;
}

static uint32_t count_children(const struct prefix_table *table, struct span parent)
{
    uint32_t children = 0;
    for (const struct prefix_count *at = table->counts; at < table->counts + table->count; at++)
        children += begins_with(key_prefix_span(&at->prefix), parent) &&
                    parent_of(key_prefix_span(&at->prefix)).size == parent.size;
    return children;
}

/* Takes all prefixes that begin with the wide one out of the table, and gives it their uses. */
static void absorb(struct prefix_table *table, struct prefix_count *wide)
{
    uint32_t kept = 0;
    for (struct prefix_count *at = table->counts; at < table->counts + table->count; at++) {
        if (!begins_with(key_prefix_span(&at->prefix), key_prefix_span(&wide->prefix))) {
            table->counts[kept++] = *at;
            continue;
        }
        advance(at, wide->last_period);
        wide->uses += at->uses;
        wide->weight += at->weight;
        for (size_t i = 0; i < PREFIX_PERIODS; i++)
            wide->period_uses[i] += at->period_uses[i];
    }
    table->count = kept;
}

static void evict(struct prefix_table *table)
{
    struct prefix_count *lightest = table->counts;
    bool halves = ++table->evictions % PREFIX_TABLE_SIZE == 0;
    for (struct prefix_count *at = table->counts; at < table->counts + table->count; at++) {
        at->weight >>= halves;
        lightest = at->weight < lightest->weight ? at : lightest;
    }
    *lightest = table->counts[--table->count];
}

static struct prefix_count *enter(struct prefix_table *table, struct span prefix, int64_t period)
{
    struct span parent = parent_of(prefix);
    bool widens = parent.size > 0 && count_children(table, parent) >= PREFIX_SIBLINGS_MAX;
    struct prefix_count count = {key_prefix_of(widens ? parent : prefix), widens, .last_period = period};
    if (widens)
        absorb(table, &count);
    if (table->count == PREFIX_TABLE_SIZE)
        evict(table);
    table->counts[table->count] = count;
    return &table->counts[table->count++];
}

const struct key_prefix *prefix_table_note(struct prefix_table *table, struct span common, int64_t now_ns)
{
    struct span prefix = prefix_of_common(common);
    if (prefix.size == 0)
        return NULL;
    int64_t period = period_of(now_ns);
    struct prefix_count *count = find(table, prefix);
    if (count == NULL)
        count = enter(table, prefix, period);
    advance(count, period);
    count->uses++;
    count->weight++;
    count->period_uses[period % PREFIX_PERIODS]++;
    return &count->prefix;
}
