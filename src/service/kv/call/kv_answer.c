/* Measuring and building answers (kv_answer.h).
 *
 * The answer is reply[0, gap_at), then `gap` bytes that were only counted, then the rest of the reply. Whatever lies
 * behind the gap joins it when the gap grows, so the buffer stays near `built_max`. */
#include "service/kv/call/kv_answer.h"

#include "base/compare.h"
#include "base/panic.h"
#include "contract/text.h"
#include "service/kv/limits/kv_room.h"
#include "service/kv/kv_rules.h"

#define ERROR_ANSWER "ERR the command was executed, but its answer is over the limit of 1 GiB, and was dropped"

/* ---- positions ---- */

static bool is_built_from(const struct kv_answer *answer, size_t position)
{
    return answer->gap == 0 || position >= answer->gap_at + answer->gap;
}

void kv_answer_cut(struct kv_call *call, size_t position)
{
    struct kv_answer *answer = &call->kv->answer;
    if (!is_built_from(answer, position))
        answer->gap = position > answer->gap_at ? position - answer->gap_at : 0;
    call->reply->size = position - answer->gap;
}

struct span kv_answer_since(const struct kv_call *call, size_t position)
{
    const struct kv_answer *answer = &call->kv->answer;
    size_t size = kv_answer_position(call) - position;
    if (size == 0 || !is_built_from(answer, position))
        return (struct span){.size = size};
    return span_of(call->reply->data + position - answer->gap, size);
}

bool kv_answer_skips(struct kv_call *call, size_t size)
{
    struct kv_answer *answer = &call->kv->answer;
    if (kv_answer_position(call) + size <= call->built_max)
        return false;
    if (answer->gap == 0)
        answer->gap_at = smaller(call->reply->size, call->built_max);
    answer->gap += call->reply->size - answer->gap_at + size;
    call->reply->size = answer->gap_at;
    return true;
}

void kv_answer_append(struct kv_call *call, struct span bytes)
{
    if (!kv_answer_skips(call, bytes.size))
        (void)reply_append(call->reply, bytes);
}

void kv_answer_insert_head(struct kv_call *call, size_t begin, size_t end)
{
    const struct kv_answer *answer = &call->kv->answer;
    uint8_t head[96];
    size_t head_size = kv_answer_position(call) - end;
    if (head_size == 0 || !is_built_from(answer, begin))
        return; /* the order of bytes does not matter where some are missing */
    invariant(head_size <= sizeof head, "KV-CALL a head is short");
    uint8_t *at = call->reply->data + begin - answer->gap;
    memcpy(head, at + (end - begin), head_size);
    memmove(at + head_size, at, end - begin);
    memcpy(at, head, head_size);
}

/* ---- the room ---- */

void kv_answer_take_room(struct kv_call *call, unsigned flags)
{
    struct kv_answer *answer = &call->kv->answer;
    size_t room = answer->rooms_count ? (size_t)kv_room_bytes(kv_room_of(flags)) : 0;
    if (room == 0)
        return;
    /* A gateway or a forwarding node is sent no answer that is larger than a command may be. All members must decide
     * alike, and they cannot know whether a node without a vote builds the answer from a copy of its own. */
    if (room > call->kv->command_max && !call->read && spec_member_place(call->kv->spec, call->kv->audit.origin) < 0)
        room = (size_t)call->kv->command_max;
    call->room_end = smaller(answer->begin + room, call->reply_max);
    /* The client's node has set this much aside, and counts on getting the answer. */
    if (answer->awaited && call->built_max < call->room_end)
        call->built_max = call->room_end;
}

void kv_answer_refuse(struct kv_call *call)
{
    struct kv_answer *answer = &call->kv->answer;
    char error[256];
    struct text line = text_begin(error, sizeof error);
    answer->needed = kv_answer_position(call) - answer->begin;
    text_add(&line, "ERR nothing was executed: the answer would have ");
    text_add_u64(&line, answer->needed);
    text_add(&line, " bytes, and this connection has room for ");
    text_add_u64(&line, call->room_end - answer->begin);
    text_add(&line, " (see client-output-buffer-max and the node's memory); ask for less at once");
    (void)kv_call_failed(call, error);
}

bool kv_answer_will_fit(struct kv_call *call, void (*rehearse)(struct kv_call *call, const void *context),
                        const void *context)
{
    if (call->room_end == SIZE_MAX)
        return true;
    size_t position = kv_answer_position(call);
    struct kv_call rehearsal = *call;
    rehearsal.built_max = position;
    rehearse(&rehearsal, context);
    if (!kv_answer_fits(call))
        return false;
    kv_answer_cut(call, position);
    return true;
}

bool kv_answer_defer(struct kv_call *call)
{
    struct kv_answer *answer = &call->kv->answer;
    char digits[NUMBER_INTEGER_SIZE_MAX];
    if (answer->needed == 0)
        return false;
    kv_answer_cut(call, answer->begin);
    (void)reply_append(call->reply, span_string(SERVICE_DEFERRED));
    (void)reply_append(call->reply, span_of(digits, number_print_u64(digits, answer->needed)));
    answer->needed = 0;
    return true;
}

/* ---- beginning and end ---- */

void kv_answer_begin(struct kv_call *call, bool awaited)
{
    struct kv *kv = call->kv;
    struct kv_answer *answer = &kv->answer;
    size_t wanted = awaited && answer->bytes_left > SERVICE_ANSWER_KEPT_MAX ? answer->bytes_left
                                                                            : SERVICE_ANSWER_KEPT_MAX;
    if (!awaited && rule_is_off(kv->spec, SAFEGUARD_ANSWER_AT_CLIENT))
        wanted = kv->answer_max;
    answer->begin = call->reply->size;
    answer->gap = answer->needed = 0;
    answer->awaited = awaited;
    call->room_end = SIZE_MAX;
    call->built_max = smaller(answer->begin + wanted, call->reply_max);
}

void kv_answer_build_everywhere(struct kv_call *call)
{
    call->built_max = smaller(call->room_end, call->reply_max);
}

void kv_answer_end(struct kv_call *call)
{
    const struct kv_answer *answer = &call->kv->answer;
    bool too_long = kv_answer_position(call) > call->reply_max;
    if (!too_long && answer->gap == 0)
        return;
    kv_answer_cut(call, answer->begin);
    if (too_long)
        kv_call_error(call, ERROR_ANSWER);
    else
        (void)reply_append(call->reply, span_string(SERVICE_UNBUILT));
}

/* Any member may have to answer a node that has no copy. In a shard even a member has none while its twin is late. */
void kv_answer_begin_held(struct kv_call *call, const struct ticket *ticket)
{
    const struct group_spec *spec = call->kv->spec;
    uint32_t node = ticket->asker.node;
    kv_answer_begin(call, node == spec->self || spec->is_shard || spec_member_place(spec, node) < 0);
}

/* One write can answer any number of held requests, so they share what this node lets a delivery build. */
void kv_answer_end_held(struct kv_call *call, const struct ticket *ticket)
{
    struct kv *kv = call->kv;
    kv_answer_end(call);
    if (kv->answer.awaited)
        kv->answer.bytes_left -= smaller(kv->answer.bytes_left, call->reply->size);
    if (call->reply->size > 0)
        (void)kv->voice->reply(kv->voice->context, ticket, buffer_span(call->reply));
}
