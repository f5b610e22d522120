/* SCAN in a driven script (drive.h). All groups are asked with the script's cursor, and the least of their cursors is
 * the next. The others have gone further. So a second round asks from that cursor on, and each group's first answer is
 * cut at the first key of its second. */
#include "base/number.h"
#include "front/resp/shards/join.h"
#include "front/resp/tx/coordinator.h"

static struct span answer_of(const struct coordinator *coordinator, uint32_t party)
{
    return buffer_span(&coordinator->parties[party].answers);
}

/* 0: all have finished, or one has failed. */
static uint64_t least_cursor(struct span answers)
{
    uint64_t least = 0, cursor;
    for (struct span answer; (answer = resp_next(&answers)).size > 0;) {
        if (answer.data[0] != '*')
            return 0;
        (void)join_scan_keys(answer, &cursor);
        least = cursor != 0 && (least == 0 || cursor < least) ? cursor : least;
    }
    return least;
}

static bool has_keys_beyond(struct span answers, uint64_t least)
{
    uint64_t cursor;
    for (struct span answer; (answer = resp_next(&answers)).size > 0;)
        if (join_scan_keys(answer, &cursor).size > 0 && cursor != least)
            return true;
    return false;
}

static void encode_second_round(struct command scan, struct span cursor, struct buffer *out)
{
    (void)argument_next(&scan.arguments, &(struct span){0});
    if (command_begin(out, OP_SCAN, scan.flags, scan.argc) == 0 && command_argument(out, cursor) &&
        buffer_append(out, scan.arguments.data, scan.arguments.size))
        command_end(out, 0);
    else
        buffer_clear(out);
}

static void join_rounds(const struct coordinator *coordinator, struct span cursor, struct buffer *out)
{
    struct span firsts = buffer_span(&coordinator->drive.scanned);
    struct buffer keys = {.heap = out->heap};
    uint64_t count = 0;
    for (uint32_t i = 0; i < coordinator->party_count; i++) {
        if (answer_of(coordinator, i).size == 0)
            continue;
        struct span rest = join_scan_keys(resp_next(&firsts), &(uint64_t){0});
        struct span beyond = join_scan_keys(answer_of(coordinator, i), &(uint64_t){0}), end = resp_next(&beyond);
        for (struct span key; (key = resp_next(&rest)).size > 0 && !span_equal(key, end); count++)
            (void)reply_append(&keys, key);
    }
    if (!reply_array(out, 2) || !reply_bulk(out, cursor) || !reply_array(out, count) ||
        !reply_append(out, buffer_span(&keys)))
        buffer_clear(out);
    buffer_free(&keys);
}

void drive_scan_take(struct coordinator *coordinator, struct command scan, struct buffer *answer, struct buffer *again)
{
    struct buffer *scanned = &coordinator->drive.scanned;
    bool is_first_round = scanned->size == 0;
    for (uint32_t i = 0; is_first_round && i < coordinator->party_count; i++)
        if (!reply_append(scanned, answer_of(coordinator, i)))
            return;
    char digits[NUMBER_INTEGER_SIZE_MAX];
    uint64_t least = least_cursor(buffer_span(scanned));
    struct span cursor = span_of(digits, number_print_u64(digits, least));
    if (is_first_round && least != 0 && has_keys_beyond(buffer_span(scanned), least)) {
        encode_second_round(scan, cursor, again);
        return;
    }
    if (is_first_round)
        whole_join(coordinator, scan.whole, answer);
    else
        join_rounds(coordinator, cursor, answer);
    buffer_clear(scanned);
}
