/* The lead of the agreed time (kv_lead.h). */
#include "service/kv/call/kv_value.h"
#include "service/kv/store/kv_row.h"

static const char ROW[] = "lead";

/* While the clocks advance by ten, the agreed time advances by nine, and the lead shrinks by one. */
enum { CLOCK_STEP = 10, AGREED_STEP = 9 };

static int64_t left_ms(int64_t lead_ms, int64_t since_ms, int64_t until_ms, int64_t step)
{
    int64_t lost_ms = until_ms > since_ms ? (until_ms - since_ms) / step : 0;
    return lost_ms < lead_ms ? lead_ms - lost_ms : 0;
}

int64_t kv_lead_left_ms(struct kv_lead lead, int64_t agreed_ms)
{
    return left_ms(lead.ms, lead.at_ms, agreed_ms, AGREED_STEP);
}

int64_t kv_lead_to_clock_ms(struct kv_lead lead, int64_t agreed_ms)
{
    return agreed_ms - kv_lead_left_ms(lead, agreed_ms);
}

int64_t kv_lead_to_agreed_ms(struct kv_lead lead, int64_t clock_ms)
{
    return clock_ms + left_ms(lead.ms, lead.at_ms - lead.ms, clock_ms, CLOCK_STEP);
}

static struct item_key item_name(void)
{
    return (struct item_key){.tail = span_string("last")};
}

void kv_lead_load(struct kv *kv)
{
    struct span stored;
    kv->lead = (struct kv_lead){0};
    if (kv_row_get(kv, ROW, item_name(), &stored) && stored.size == 16)
        kv->lead = (struct kv_lead){(int64_t)load_u64(stored.data), (int64_t)load_u64(stored.data + 8)};
}

bool kv_lead_propose(int64_t lead_ms, struct buffer *out)
{
    uint8_t lead[8];
    store_u64(lead, (uint64_t)lead_ms);
    size_t at = command_begin(out, OP_CLOCK_LEAD, 0, 1);
    if (at == SIZE_MAX || !command_argument(out, span_of(lead, sizeof lead)))
        return false;
    command_end(out, at);
    return true;
}

void kv_clock_lead(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct span lead = kv_call_next(call);
    bool is_sound = !call->nested && lead.size == 8 && load_u64(lead.data) <= (uint64_t)kv->now_ms;
    if (kv_call_failed(call, kv->level != 0 && kv->level < LEVEL_DEADLINES ? KV_ERROR_UNKNOWN : NULL) ||
        kv_call_failed(call, is_sound ? NULL : "ERR malformed command"))
        return;
    uint8_t stored[16];
    store_u64(stored, (uint64_t)kv->now_ms);
    memcpy(stored + 8, lead.data, 8);
    if (load_u64(lead.data) > 0)
        kv_row_put(kv, ROW, item_name(), span_of(stored, sizeof stored));
    else
        kv_row_clear(kv, ROW);
    kv_lead_load(kv);
    kv_call_ok(call);
}
