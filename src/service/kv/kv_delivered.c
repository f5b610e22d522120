/* A command that is no part of another: it is metered, and a write pays for itself by eviction. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_evict.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/tx/tx_driven.h"

static void settle(struct kv_call *call, const struct command *command)
{
    struct kv *kv = call->kv;
    struct kv_meter *meter = &kv->meter;
    kv_meter_count_busy(call);
    meter->running = false;
    if (meter->end > METER_FAILED && kv->tx.hindrance.kind == HINDERED_NOT) {
        kv_answer_cut(call, call->reply_begin);
        kv->answer.needed = 0;
        if (!driven_defers(call, command))
            kv_meter_turn_away(call, command);
    }
    meter->end = METER_GOES_ON;
    meter->on_trial = meter->may_cut = meter->over_budget = false;
}

void kv_execute_delivered(struct kv_call *call, const struct command *command)
{
    kv_answer_take_room(call, command->flags);
    kv_meter_begin(call, command);
    if (call->kv->settings[KV_POLICY] != POLICY_NOEVICTION && !call->read)
        kv_execute_evicting(call, command);
    else
        kv_execute(call, command);
    struct kv_meter *meter = &call->kv->meter;
    if (meter->hold.bytes_max != 0 && meter->end == METER_GOES_ON && !call->read)
        kv_meter_count_made(call);
    if (meter->end != METER_GOES_ON || meter->on_trial || meter->over_budget ||
        call->kv->pool.usage.work > METER_CHEAP_STEPS)
        settle(call, command);
    meter->running = false;
}
