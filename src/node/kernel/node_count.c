/* The requests behind WAIT, which ask how many members have stored an index. They have no place in a lane. */
#include "base/array.h"
#include "base/panic.h"
#include "base/time.h"
#include "node/kernel/node_lane.h"

enum { COUNT_DEADLINE_S = 2 };

void node_request_count(struct node *node, uint32_t group, uint64_t index, uint64_t cookie)
{
    struct member *member = node_asker_of(node, group);
    if (member == NULL || member->counts.count == COUNTS_MAX) {
        const char *text = member == NULL ? "ERR the group of the last write is no longer on this node"
                                          : "BUSY 1024 WAITs are under way on this node";
        struct answer answer = {.kind = ANSWER_REFUSED, .bytes = span_string(text)};
        node_answer(node, cookie, &answer);
        return;
    }
    invariant(array_reserve(node->heap, &member->counts.list, &member->counts.capacity, member->counts.count + 1),
              "a WAIT has room in the node's heap");
    member->counts.list[member->counts.count++] = (struct count_request){
        .id = ++member->counts.last_id, .cookie = cookie, .index = index, .deadline_ns = INT64_MAX};
    member->counts.due = true;
    member_wake(member);
}

void member_counts_hand_in(struct member *member)
{
    if (!member->counts.due)
        return;
    member->counts.due = false;
    /* From the back: an answer that comes at once puts the last one, which was handed in, into its place. */
    for (uint32_t i = member->counts.count; i > 0; i--) {
        struct count_request *count = &member->counts.list[i - 1];
        if (count->sent)
            continue;
        count->sent = true;
        count->deadline_ns = member->node->now_ns + COUNT_DEADLINE_S * NS_PER_S;
        /* Who has stored the first entry of an instance has all before it. */
        uint64_t before = member->spec->before, index = count->index > before ? count->index - before : before > 0;
        struct event event = {.kind = EVENT_REQUEST};
        event.request =
            (struct event_request){.kind = REQUEST_COUNT, .first_number = count->id, .count = 1, .index = index};
        member_step(member, &event);
    }
}

void member_count_answer(struct member *member, const struct effect_reply *reply)
{
    for (uint32_t i = 0; i < member->counts.count; i++) {
        struct count_request *count = &member->counts.list[i];
        if (count->id != reply->first_number)
            continue;
        struct answer answer = {.kind = ANSWER_COUNT, .count = reply->count_stored};
        uint64_t cookie = count->cookie;
        member->counts.list[i] = member->counts.list[--member->counts.count];
        node_answer(member->node, cookie, &answer);
        return;
    }
}

void member_counts_drop(struct member *member)
{
    struct node *node = member->node;
    for (uint32_t i = 0; i < member->counts.count; i++) {
        struct answer answer = {.kind = ANSWER_REFUSED, .bytes = span_string(lane_dropped_refused)};
        node_answer(node, member->counts.list[i].cookie, &answer);
    }
    member->counts.count = 0;
}

void member_counts_expire(struct member *member)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < member->counts.count; i++) {
        struct count_request *count = &member->counts.list[i];
        if (count->deadline_ns <= member->node->now_ns) {
            struct answer answer = {.kind = ANSWER_REFUSED, .bytes = span_string(member_why_unread(member))};
            node_answer(member->node, count->cookie, &answer);
        } else {
            member->counts.list[kept++] = *count;
        }
    }
    member->counts.count = kept;
}

int64_t member_counts_next_ns(const struct member *member)
{
    int64_t next = INT64_MAX;
    for (uint32_t i = 0; i < member->counts.count; i++)
        if (member->counts.list[i].deadline_ns < next)
            next = member->counts.list[i].deadline_ns;
    return next;
}
