/* Updates that wait for their transactions (commit_queue.h). */
#include "lessons/commit/commit_queue.h"

#include "contract/command.h"
#include "contract/text.h"

static const char *enqueue(struct commit_queue *queue, struct bundle header, uint64_t number, struct span command)
{
    size_t size = BUNDLE_HEADER_SIZE + command.size;
    if (size > COMMIT_BYTES_MAX)
        return "TOOLARGE the command is larger than a transaction may be";
    if (queue->count == COMMIT_QUEUE_MAX || queue->bytes + command.size > COMMIT_QUEUE_BYTES)
        return "BUSY too many transactions wait at this member";
    struct commit_request *request = heap_alloc(queue->heap, sizeof *request + size);
    if (request == NULL)
        return "BUSY out of memory";
    *request = (struct commit_request){.number = number, .size = size};
    header.count = 1;
    header.first_number = number;
    /* All before it will have ended when it commits. Saying so keeps the session going past those that were aborted. */
    if (header.first_incomplete < number)
        header.first_incomplete = number;
    bundle_header_write(request->bundle, &header);
    memcpy(request->bundle + BUNDLE_HEADER_SIZE, command.data, command.size);
    *(queue->last != NULL ? &queue->last->next : &queue->first) = request;
    queue->last = request;
    queue->count++;
    queue->bytes += size;
    return NULL;
}

/* A host that is not answered for a while hands the same numbers in again. Taking one twice, or refusing what is
 * queued, would break "a refusal means: certainly never". */
void commit_queue_take(struct commit_queue *queue, const struct event_request *request, const char *why_not,
                       struct effects *out)
{
    uint64_t number = request->first_number, end = number + request->count;
    struct bundle bundle = {0};
    if (why_not == NULL && (!bundle_open(request->bytes, &bundle) || bundle.level > COMMAND_LEVEL))
        why_not = "ERR malformed bundle";
    struct span rest = bundle.commands;
    struct command command;
    while (why_not == NULL && command_next(&rest, &command)) {
        if (number > queue->highest_number)
            why_not = enqueue(queue, bundle, number, command.whole);
        number += why_not == NULL;
    }
    if (number <= queue->highest_number)
        number = queue->highest_number + 1;
    if (why_not != NULL && number < end)
        effect_reply(out, REPLY_REFUSED, false, number, (uint32_t)(end - number), span_string(why_not));
    if (end > queue->highest_number + 1)
        queue->highest_number = end - 1;
}

void commit_queue_pop(struct commit_queue *queue)
{
    struct commit_request *request = queue->first;
    queue->first = request->next;
    if (queue->first == NULL)
        queue->last = NULL;
    queue->count--;
    queue->bytes -= request->size;
    heap_free(queue->heap, request);
}

void commit_queue_canonical(const struct commit_queue *queue, struct canon *out)
{
    canon_u64(out, queue->count);
    for (const struct commit_request *each = queue->first; each != NULL; each = each->next) {
        canon_u64(out, each->number);
        canon_bundle(out, span_of(each->bundle, each->size));
    }
    canon_u64(out, queue->highest_number);
}

const char *commit_bundle_flaw(struct span bytes)
{
    struct bundle bundle;
    if (!bundle_open(bytes, &bundle) || bundle.count != 1)
        return "the command is malformed";
    if (bytes.size > COMMIT_BYTES_MAX || bundle.level > COMMAND_LEVEL)
        return "the command is too large or too new";
    return NULL;
}

bool commit_answer_refuses(struct span answer, struct span *reason)
{
    *reason = answer.size > 3 ? span_of(answer.data + 1, answer.size - 3) : answer; /* without type and line end */
    if (reason->size > COMMIT_REASON_MAX)
        reason->size = COMMIT_REASON_MAX;
    return answer.size == 0 || answer.data[0] == '-';
}

void commit_reason_print(struct span reason, struct text *out)
{
    for (size_t i = 0; i < reason.size && i < COMMIT_REASON_MAX; i++) {
        char byte = (char)reason.data[i];
        text_add_bytes(out, byte >= ' ' ? &byte : " ", 1); /* a line end would forge a reply */
    }
}
