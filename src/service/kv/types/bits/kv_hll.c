/* PFADD, PFCOUNT and PFMERGE, over strings of hll.h. PFCOUNT is a read, so it never stores the count in its string. */
#include "service/kv/types/bits/hll.h"
#include "service/kv/types/bits/kv_bits.h"

/* True when the key is absent or a HyperLogLog; sets `dense` if it is a dense one. */
static bool holds_hll(struct kv_call *call, const struct spot *spot, bool *dense)
{
    if (!kv_call_holds(call, spot, TYPE_STRING))
        return false;
    enum hll_form form = spot->entry == NULL ? HLL_SPARSE : hll_form(spot_string(call->kv, spot));
    bool walks = form != HLL_DENSE || call->spec->op != OP_PFADD;
    kv_work(call->kv, walks ? spot_string(call->kv, spot).size / 2 : 0);
    *dense |= form == HLL_DENSE;
    return !kv_call_failed(call, form == HLL_FOREIGN   ? "WRONGTYPE Key is not a valid HyperLogLog string value."
                                 : form == HLL_DAMAGED ? "INVALIDOBJ Corrupted HLL object detected"
                                                       : NULL);
}

static uint64_t sparse_size_max(const struct kv_call *call)
{
    return (uint64_t)call->kv->settings[KV_HLL_SPARSE_BYTES];
}

static const char *store(struct kv_call *call, struct spot *spot, const struct hll *hll)
{
    return kv_call_put(call, spot, span_of(hll->bytes, hll->size), spot_deadline_ms(spot));
}

static const char *add_in_place(struct kv_call *call, struct spot *spot, bool *changed)
{
    while (kv_call_more(call)) {
        struct hll_mark mark = hll_mark_of(kv_call_next(call));
        if (hll_dense_has(spot_string(call->kv, spot).data, mark))
            continue;
        const char *error = *changed ? NULL : kv_call_patch(call, spot, HLL_DENSE_SIZE, 0, HLL_DENSE_SIZE);
        if (error != NULL)
            return error;
        hll_dense_put(entry_string_bytes(call->kv, spot->entry), mark);
        *changed = true;
    }
    return NULL;
}

/* Each element would walk the runs; here they are unpacked once. */
static void add_many(struct kv_call *call, struct hll *hll, bool *changed)
{
    uint8_t registers[HLL_REGISTERS] = {0};
    hll_merge(registers, span_of(hll->bytes, hll->size));
    while (kv_call_more(call)) {
        struct hll_mark mark = hll_mark_of(kv_call_next(call));
        if (registers[mark.place] < mark.value) {
            registers[mark.place] = (uint8_t)mark.value;
            *changed = true;
        }
    }
    hll_assign(hll, registers);
}

static const char *add_to_copy(struct kv_call *call, struct spot *spot, bool *changed)
{
    enum { MANY = 64 };
    struct hll hll;
    hll_open(&hll, spot_string(call->kv, spot), sparse_size_max(call));
    if (call->argc > MANY)
        add_many(call, &hll, changed);
    while (kv_call_more(call))
        *changed |= hll_add(&hll, hll_mark_of(kv_call_next(call)));
    return *changed ? store(call, spot, &hll) : NULL;
}

void kv_pfadd(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    bool dense = false, changed = spot.entry == NULL;
    if (!holds_hll(call, &spot, &dense) ||
        kv_call_failed(call, dense ? add_in_place(call, &spot, &changed) : add_to_copy(call, &spot, &changed)))
        return;
    if (changed)
        kv_notify(call->kv, &spot, NOTIFY_STRING, "pfadd");
    kv_call_count(call, changed);
}

/* The union of all keys of the command. */
static bool merge_keys(struct kv_call *call, uint8_t registers[HLL_REGISTERS], bool *dense)
{
    memset(registers, 0, HLL_REGISTERS);
    kv_work(call->kv, HLL_REGISTERS / 4);
    while (kv_call_more(call)) {
        struct spot spot = kv_call_look(call);
        if (!holds_hll(call, &spot, dense))
            return false;
        if (spot.entry != NULL)
            hll_merge(registers, spot_string(call->kv, &spot));
    }
    return true;
}

void kv_pfcount(struct kv_call *call)
{
    uint8_t registers[HLL_REGISTERS];
    bool dense = false;
    if (call->argc == 1) {
        struct spot spot = kv_call_look(call);
        if (holds_hll(call, &spot, &dense))
            kv_call_count(call, spot.entry == NULL ? 0 : hll_count(spot_string(call->kv, &spot)));
    } else if (merge_keys(call, registers, &dense)) {
        kv_call_count(call, hll_count_registers(registers));
    }
}

void kv_pfmerge(struct kv_call *call)
{
    struct span keys = call->rest;
    uint8_t registers[HLL_REGISTERS];
    bool dense = false;
    if (!merge_keys(call, registers, &dense))
        return;
    call->rest = keys;
    struct spot target = kv_call_find(call, kv_call_next(call));
    struct hll hll;
    hll_open(&hll, spot_string(call->kv, &target), dense ? 0 : sparse_size_max(call));
    hll_assign(&hll, registers);
    if (kv_call_failed(call, store(call, &target, &hll)))
        return;
    kv_notify(call->kv, &target, NOTIFY_STRING, "pfadd");
    kv_call_ok(call);
}
