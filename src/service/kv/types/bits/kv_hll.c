/* PFADD, PFCOUNT and PFMERGE, over strings of hll.h. PFCOUNT is a read, so it never stores the count in its string. */
#include "service/kv/types/bits/hll.h"
#include "service/kv/types/bits/kv_bits.h"

enum { BYTES_A_STEP = 2 };

/* True when the key is absent or a HyperLogLog; sets `dense` if it is a dense one. */
static bool holds_hll(struct kv_call *call, const struct spot *spot, bool *dense)
{
    if (!kv_call_holds(call, spot, TYPE_STRING))
        return false;
    enum hll_form form = spot->entry == NULL ? HLL_SPARSE : hll_form(spot_string(call->kv, spot));
    bool walks = form != HLL_DENSE || call->spec->op != OP_PFADD;
    kv_work(call->kv, walks ? spot_string(call->kv, spot).size / BYTES_A_STEP : 0);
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

/* A member remembers the last counts that it has computed. A key's version names its value, as for WATCH. */
struct known_count {
    const struct entry *entry;
    uint64_t version, stamp;
    int64_t count;
};

/* The place of that key's count, which has `entry` if it is known. NULL: the value may change under its version. */
static struct known_count *known_count_of(struct kv_call *call, const struct spot *spot)
{
    enum { KNOWN_COUNTS = 4096 };
    struct kv *kv = call->kv;
    if (spot->entry == NULL || kv->overlay != NULL || (spot->entry->version >= kv->index && !call->read))
        return NULL;
    if (kv->known_counts == NULL)
        kv->known_counts = heap_alloc_zero(kv->heap, KNOWN_COUNTS * sizeof *kv->known_counts);
    if (kv->known_counts == NULL)
        return NULL;
    struct known_count *known = &kv->known_counts[(spot->hash + spot->db) % KNOWN_COUNTS];
    uint64_t stamp = hash_mix(hash_mix(spot->hash + spot->db, kv->swapped[spot->db]),
                              (uint64_t)kv->shard.epoch << 32 ^ kv->shard.transfer.number);
    if (known->entry != spot->entry || known->version != spot->entry->version || known->stamp != stamp)
        *known = (struct known_count){.version = spot->entry->version, .stamp = stamp};
    return known;
}

static void count_one(struct kv_call *call)
{
    struct spot spot = kv_call_look(call);
    struct known_count unkept = {0}, *known = known_count_of(call, &spot);
    bool dense = false;
    if (known != NULL && known->entry != NULL) {
        kv_work(call->kv, entry_value_size(spot.entry) / BYTES_A_STEP);
    } else if (holds_hll(call, &spot, &dense)) {
        known = known != NULL ? known : &unkept;
        known->count = spot.entry == NULL ? 0 : hll_count(spot_string(call->kv, &spot));
        known->entry = spot.entry;
    } else {
        return;
    }
    kv_call_count(call, known->count);
}

void kv_pfcount(struct kv_call *call)
{
    uint8_t registers[HLL_REGISTERS];
    bool dense = false;
    if (call->argc == 1) {
        count_one(call);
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
