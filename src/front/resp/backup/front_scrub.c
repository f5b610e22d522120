/* LOCKSTEP SCRUB: begins a pass of scrubbing at this node. LOCKSTEP STATUS tells what comes of it. */
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "node/capabilities.h"
#include "node/node_scrub.h"

void front_lockstep_scrub(struct front_call *call, struct buffer *reply)
{
    uint64_t rate = 0;
    bool has_rate = call->words.count == 3 && front_number(call_argument(call, 2), &rate) &&
                    rate >= SCRUB_RATE_BYTES_MIN && rate <= SCRUB_RATE_BYTES_MAX;
    if (!node_can(call->front->node)->keep_data) {
        (void)reply_error(reply, "ERR this is a gateway, which has no data to scrub: ask a node");
    } else if (call->words.count > 2 && !has_rate) {
        front_print(reply, "-ERR LOCKSTEP SCRUB takes a rate of %d to %d bytes a second, or none\r\n",
                    SCRUB_RATE_BYTES_MIN, SCRUB_RATE_BYTES_MAX);
    } else {
        node_scrub_ask(call->front->node, rate);
        front_print(reply, "+OK\r\n");
    }
}
