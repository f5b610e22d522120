/* Joining the answers to a command for all groups (join.h). */
#include "front/resp/shards/join.h"

#include "base/hash.h"
#include "base/number.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"

struct span join_scan_keys(struct span answer, uint64_t *cursor)
{
    struct span rest = resp_elements(answer);
    if (!front_number(resp_content(resp_next(&rest)), cursor))
        *cursor = 0;
    return resp_elements(rest);
}

static void join_sizes(const struct span *answers, uint32_t count, struct buffer *out)
{
    uint64_t sum = 0, size;
    for (uint32_t i = 0; i < count; i++)
        if (front_number(resp_content(answers[i]), &size))
            sum += size;
    (void)reply_integer(out, (int64_t)sum);
}

static struct span keys_in(uint16_t op, struct span answer)
{
    return op == OP_SCAN ? join_scan_keys(answer, &(uint64_t){0}) : resp_elements(answer);
}

static void join_keys(uint16_t op, const struct span *answers, uint32_t count, struct buffer *out)
{
    uint64_t total = 0;
    for (uint32_t i = 0; i < count; i++)
        for (struct span keys = keys_in(op, answers[i]); resp_next(&keys).size > 0;)
            total++;
    (void)reply_array(out, total);
    for (uint32_t i = 0; i < count; i++)
        (void)reply_append(out, keys_in(op, answers[i]));
}

static void join_scans(const struct span *answers, uint32_t count, struct buffer *out)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    uint64_t least = 0, cursor;
    for (uint32_t i = 0; i < count; i++) {
        (void)join_scan_keys(answers[i], &cursor);
        if (cursor != 0 && (least == 0 || cursor < least))
            least = cursor;
    }
    (void)reply_array(out, 2);
    (void)reply_bulk(out, span_of(digits, number_print_u64(digits, least)));
    join_keys(OP_SCAN, answers, count, out);
}

static struct span choose_key(const struct span *answers, uint32_t count, uint64_t random)
{
    uint32_t chosen = 0, found = 0;
    for (uint32_t i = 0; i < count; i++)
        if (answers[i].data[0] == '$' && hash_mix(random, i) % ++found == 0)
            chosen = i;
    return answers[chosen];
}

/* Of arrays of 0 and 1. A place has 1 only if all answers have it there. */
static void join_truths(const struct span *answers, uint32_t count, struct buffer *out)
{
    size_t begin = out->size;
    (void)reply_append(out, answers[0]);
    for (uint32_t i = 1; i < count; i++)
        for (size_t at = 0; begin + at < out->size && at < answers[i].size; at++)
            if (answers[i].data[at] == '0')
                out->data[begin + at] = '0';
}

bool join_is_failure(uint16_t op, struct span answer)
{
    if (op == OP_FUNCTION_DELETE && span_equal(answer, span_string("-ERR Library not found\r\n")))
        return false;
    return answer.size == 0 || answer.data[0] == '-';
}

static struct span first_success(const struct span *answers, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (answers[i].data[0] != '-')
            return answers[i];
    return answers[0];
}

void join_from_groups(uint16_t op, const struct span *answers, uint32_t count, uint64_t random, struct buffer *out)
{
    for (uint32_t i = 0; i < count; i++) {
        if (join_is_failure(op, answers[i])) {
            (void)reply_append(out, answers[i]);
            return;
        }
    }
    if (op == OP_DBSIZE)
        join_sizes(answers, count, out);
    else if (op == OP_KEYS)
        join_keys(op, answers, count, out);
    else if (op == OP_SCRIPT_EXISTS)
        join_truths(answers, count, out);
    else if (op == OP_SCAN)
        join_scans(answers, count, out);
    else
        (void)reply_append(out,
                           op == OP_RANDOMKEY ? choose_key(answers, count, random) : first_success(answers, count));
}
