/* The goals as items of an own row (kv_goals.h). */
#include "service/goals/kv_goals.h"

#include "service/kv/call/kv_value.h"
#include "service/kv/store/kv_row.h"

enum { HEAD_SIZE = 6 };
static const char row[] = "goals";

bool goal_append(struct buffer *list, struct goal_entry goal)
{
    uint8_t head[HEAD_SIZE] = {goal.kind, [5] = (uint8_t)goal.value.size};
    store_u32(head + 1, goal.number);
    return buffer_append(list, head, sizeof head) && (head[5] == 0 || buffer_append(list, goal.value.data, head[5]));
}

bool goal_append_condition(struct buffer *list, uint64_t version)
{
    uint8_t bytes[8];
    store_u64(bytes, version);
    return goal_append(list, (struct goal_entry){GOAL_CONDITION, 0, span_of(bytes, sizeof bytes)});
}

bool goal_take(struct span *list, struct goal_entry *out)
{
    const uint8_t *head = span_take(list, HEAD_SIZE);
    if (head == NULL || span_take(list, head[5]) == NULL)
        return false;
    *out = (struct goal_entry){head[0], load_u32(head + 1), span_of(head + HEAD_SIZE, head[5])};
    return true;
}

uint64_t kv_goals_version(const struct kv *kv)
{
    return kv_store_version(kv, KV_OWN, span_string(row));
}

static struct item_key goal_key(uint8_t kind, uint32_t number)
{
    struct item_key key = {0};
    item_key_add(&key, kind, 1);
    item_key_add(&key, number, 4);
    return key;
}

bool kv_goal_find(const struct kv *kv, uint8_t kind, uint32_t number, struct span *value)
{
    return kv_has_own_rows(kv) && kv_row_get(kv, row, goal_key(kind, number), value);
}

bool kv_goal_at(struct kv *kv, uint64_t place, struct goal_entry *out)
{
    const struct items items = kv_has_own_rows(kv) ? kv_row_items(kv, row) : (struct items){0};
    if (place >= items_count(&items))
        return false;
    struct item item = items_at(&items, place);
    *out = (struct goal_entry){(uint8_t)item_key_number(item.key, 0, 1), (uint32_t)item_key_number(item.key, 1, 4),
                               item.value};
    return true;
}

void kv_goals_set(struct kv_call *call)
{
    struct span list = kv_call_next(call);
    for (const uint8_t *head; (head = span_take(&list, HEAD_SIZE)) != NULL && span_take(&list, head[5]) != NULL;) {
        struct item_key key = goal_key(head[0], load_u32(head + 1));
        if (head[0] == GOAL_CONDITION) {
            if (head[5] != 8 || load_u64(head + HEAD_SIZE) != kv_goals_version(call->kv))
                break;
        } else if (head[5] > 0) {
            kv_row_put(call->kv, row, key, span_of(head + HEAD_SIZE, head[5]));
        } else {
            (void)kv_row_remove(call->kv, row, key);
        }
    }
    kv_call_ok(call);
}
