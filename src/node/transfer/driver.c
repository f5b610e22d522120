/* Saying the steps of a transfer, and hearing their answers (transfer_internal.h). */
#include <stdio.h>

#include "base/number.h"
#include "contract/reply_read.h"
#include "node/transfer/transfer_internal.h"
#include "service/directory/kv_groups.h"
#include "service/kv/transfer/transfer_outflow.h"

bool transfer_say(struct node *node, uint32_t group, uint16_t op, const struct transfer_words *words, struct span bytes,
                  uint64_t cookie)
{
    if (!node_reach_group(node, group) || !node_request_room(node, group, false))
        return false;
    if (!transfer_command_encode(node_request_begin(node, group, false), op, words, bytes)) {
        node_request_abandon(node, group, false);
        return false;
    }
    node_request_commit(node, group, false, cookie);
    return true;
}

void driver_fail(struct driver *driver, struct span why)
{
    if (!driver->has_failed) /* the pieces behind a refused one fail too, and say less */
        snprintf(driver->trouble, sizeof driver->trouble, "%.*s",
                 (int)(why.size < TROUBLE_SIZE ? why.size : TROUBLE_SIZE), (const char *)why.data);
    driver->has_failed = true;
}

void driver_say(struct node *node, struct driver *driver, uint32_t group, uint16_t op, struct transfer_words words,
                struct span bytes)
{
    words.number = driver->number;
    if (transfer_say(node, group, op, &words, bytes, (uint64_t)TRANSFER_DOOR << NODE_DOOR_SHIFT | driver->round))
        driver->awaited++;
    else
        driver_fail(driver, span_string("TRYAGAIN the node cannot send a request to the group now"));
}

void driver_reset(struct node *node, struct driver *driver)
{
    const struct member *member = node_member_of(node, driver->group);
    struct kv *kv = member != NULL ? kv_groups_keyspace(member->service, member->service_self) : NULL;
    if (kv != NULL)
        outflow_end(kv);
    driver->round = ++transfers_of(node)->rounds;
    driver->awaited = 0;
    driver->stage = DRIVER_LOOKS;
    driver->next_ns = node->now_ns;
    driver->has_failed = driver->is_to_repeat = false;
}

void driver_hear_answer(void *context, uint64_t cookie, const struct answer *answer)
{
    struct node *node = context;
    const struct transfers *transfers = transfers_of(node);
    struct driver *driver = transfers->drivers, *end = driver + transfers->count;
    while (driver != end && driver->round != (uint32_t)cookie)
        driver++;
    if (driver == end)
        return;
    struct span bytes = answer->bytes;
    int64_t value;
    if (answer->kind != ANSWER_VALUE)
        driver_fail(driver, bytes);
    else if (span_equal(bytes, span_string(TRANSFER_AGAIN)))
        driver->is_to_repeat = true;
    else if (bytes.size > 0 && bytes.data[0] == ':' && number_parse_i64(resp_content(bytes), &value))
        driver->generation = (uint64_t)value > driver->generation ? (uint64_t)value : driver->generation;
    else
        driver_fail(driver, bytes.size > 0 && bytes.data[0] == '-' ? resp_content(bytes)
                                                                   : span_string("TRYAGAIN the group is busy"));
    int64_t took_ns = answer->now_ns - answer->taken_ns - node_travel_ns(node);
    driver->step_ns += ((took_ns > 0 ? took_ns : 0) - driver->step_ns) / 4;
    driver->awaited--;
    driver->next_ns = node->now_ns;
}
