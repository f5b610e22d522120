/* SCAN over several groups (all_shards.h).
 *
 * All groups are asked with the client's cursor, which is a position in the order of hashes, and the least of their
 * cursors is the next. So cursors mean the same whichever groups come and go. Some groups have gone further, so a
 * second round cuts them back. The shards are asked for all keys between the two cursors, which names each key once
 * even if it has moved meanwhile. A group that takes no scope is asked from the new cursor on, and is cut at the first
 * key that it names then. */
#include "base/number.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/all_shards.h"
#include "front/resp/shards/join.h"

/* Appends the values that stand before `end`, and counts them. */
static uint64_t gather(struct buffer *out, struct span values, struct span end)
{
    uint64_t count = 0;
    for (struct span value; (value = resp_next(&values)).size > 0 && !span_equal(value, end); count++)
        (void)reply_append(out, value);
    return count;
}

static struct span keys_in(const struct buffer *answer)
{
    return join_scan_keys(buffer_span(answer), &(uint64_t){0});
}

/* Where a part is to be cut but its second answer is an error, some keys come twice. */
static enum front_outcome finish(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    struct buffer *keys = &call->front->text, *value = &call->front->value;
    uint64_t count = 0;
    buffer_clear(keys);
    for (struct errand_part *part = errand->parts; part < errand->parts + errand->count; part++) {
        struct span last = keys_in(&part->answer);
        if (part->kept.size == 0 && part->answer.data[0] == '-')
            return front_refuse_with(call, buffer_span(&part->answer));
        count += part->kept.size > 0 ? gather(keys, keys_in(&part->kept), resp_next(&last))
                                     : gather(keys, last, (struct span){0});
        buffer_clear(&part->kept);
        buffer_clear(&part->command);
        part->settled = false;
    }
    char digits[NUMBER_INTEGER_SIZE_MAX];
    buffer_clear(value);
    (void)reply_array(value, 2);
    (void)reply_bulk(value, span_of(digits, number_print_u64(digits, errand->scope.end_position)));
    (void)reply_array(value, count);
    (void)reply_append(value, buffer_span(keys));
    errand->scope.end_position = 0;
    if (resp_value_size(buffer_span(value)) != value->size)
        return front_refuse(call, "OOM no memory left for the answer");
    return errand->at_last(call);
}

/* Makes the part ask for the errand's SCAN from the new cursor on. */
static bool ask_from_end(const struct errand *errand, struct errand_part *part)
{
    struct command scan = {0};
    char digits[NUMBER_INTEGER_SIZE_MAX];
    struct buffer unused = part->kept;
    part->kept = part->answer;
    part->answer = unused;
    buffer_clear(&part->command);
    bool whole =
        command_open(buffer_span(&errand->command), &scan) && argument_next(&scan.arguments, &(struct span){0}) &&
        command_begin(&part->command, OP_SCAN, scan.flags, scan.argc) == 0 &&
        command_argument(&part->command, span_of(digits, number_print_u64(digits, errand->scope.end_position))) &&
        buffer_append(&part->command, scan.arguments.data, scan.arguments.size);
    if (whole)
        command_end(&part->command, 0);
    return whole;
}

static enum front_outcome cut_back(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    uint64_t least = 0, cursor;
    bool is_uneven = false;
    if (errand_failure(errand) != NULL)
        return front_refuse_with(call, buffer_span(&errand_failure(errand)->answer));
    for (uint32_t i = 0; i < errand->count; i++) {
        (void)join_scan_keys(buffer_span(&errand->parts[i].answer), &cursor);
        least = cursor != 0 && (least == 0 || cursor < least) ? cursor : least;
    }
    for (uint32_t i = 0; i < errand->count; i++)
        is_uneven |= join_scan_keys(buffer_span(&errand->parts[i].answer), &cursor).size > 0 && cursor != least;
    errand->scope.end_position = least;
    if (!is_uneven)
        return finish(call);
    for (struct errand_part *part = errand->parts; part < errand->parts + errand->count; part++)
        if (!(errand->sharded && part->is_wrapped) && !ask_from_end(errand, part))
            return front_refuse(call, "OOM no memory left to hold the request");
    return errand->sharded ? all_shards_ask(call, true, finish) : errand_ask(call, true, finish);
}

enum front_outcome all_shards_scan(struct front_call *call, front_control *then)
{
    call->connection->errand->at_last = then;
    return all_shards_ask(call, true, cut_back);
}
