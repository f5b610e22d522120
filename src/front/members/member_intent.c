/* MEMBER.INTEND (member_intent.h). */
#include "front/front_group.h"
#include "front/front_text.h"
#include "front/members/membership.h"

static bool read_intent(const struct front_call *call, struct member_intent *out)
{
    static const char *const verbs[] = {"add", "remove", "replace"};
    uint32_t end = call->words.count;
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++)
        if (front_same(call_argument(call, 1), verbs[i]))
            out->verb = verbs[i];
    if (out->verb == NULL)
        return end == 2 && front_same(call_argument(call, 1), "none");
    if (end > 3 && front_same(call_argument(call, end - 2), "k")) {
        uint64_t k;
        if (!front_number(call_argument(call, end - 1), &k) || k >= ROSTER_MEMBERS_MAX)
            return false;
        out->has_k = true;
        out->k = (uint32_t)k;
        end -= 2;
    }
    for (uint32_t i = 2; i < end; i++)
        if (out->count == 2 * ROSTER_MEMBERS_MAX ||
            !front_group_node(call_argument(call, i), &out->nodes[out->count++]))
            return false;
    return out->count > 0 && (out->count % 2 == 0 || strcmp(out->verb, "replace") != 0);
}

enum front_outcome front_member_intend(struct front_call *call)
{
    struct member_intent intent = {0};
    if (!read_intent(call, &intent))
        return front_group_error(call, "ERR syntax error; it is MEMBER.INTEND ADD|REMOVE|REPLACE node... [K k], with "
                                       "at most 32 nodes, or MEMBER.INTEND NONE");
    call->front->intent = intent;
    connection_answer_new(call->connection, span_string("+OK\r\n"));
    return FRONT_DONE;
}

void member_intent_print(const struct member_intent *intent, struct buffer *out)
{
    if (intent->verb == NULL)
        return;
    front_print(out, ",\"intent\":{\"verb\":\"%s\",\"nodes\":[", intent->verb);
    for (uint32_t i = 0; i < intent->count; i++)
        front_print(out, "%s%u", i > 0 ? "," : "", intent->nodes[i]);
    front_print(out, "]");
    if (intent->has_k)
        front_print(out, ",\"k\":%u", intent->k);
    front_print(out, "}");
}
