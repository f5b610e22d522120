/* OBJECT and MEMORY: how keys are kept. Sizes are those that maxmemory counts, which are the same on all members. */
#include "contract/text.h"
#include "service/kv/call/kv_call.h"
#include "service/kv/limits/kv_evict.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/store/kv_use.h"

/* NULL after the answer that there is none. */
static const struct entry *entry_asked(struct kv_call *call)
{
    const struct entry *entry = kv_call_look(call).entry;
    if (entry == NULL)
        kv_call_null(call);
    return entry;
}

static const char *encoding_name(const struct kv *kv, const struct entry *entry)
{
    enum { EMBEDDED_SIZE_MAX = 44 };
    int64_t number;
    if (entry->type == TYPE_STRING && entry_value_size(entry) > EMBEDDED_SIZE_MAX)
        return "raw";
    if (entry->type == TYPE_STRING)
        return number_parse_i64(entry_string(kv, entry), &number) ? "int" : "embstr";
    if (entry->type == TYPE_STREAM || entry->type == TYPE_QUEUE)
        return kv_type_name((enum kv_type)entry->type);
    if (entry->encoding != ENCODING_INDEXED)
        return entry->encoding == ENCODING_INTEGERS ? "intset" : "listpack";
    return entry->type == TYPE_LIST ? "quicklist" : entry->type == TYPE_ZSET ? "skiplist" : "hashtable";
}

void kv_object_encoding(struct kv_call *call)
{
    const struct entry *entry = entry_asked(call);
    if (entry != NULL)
        kv_call_bulk(call, span_string(encoding_name(call->kv, entry)));
}

void kv_object_refcount(struct kv_call *call)
{
    if (entry_asked(call) != NULL)
        kv_call_count(call, 1);
}

void kv_object_idletime(struct kv_call *call)
{
    const struct entry *entry = entry_asked(call);
    if (entry != NULL)
        kv_call_count(call, kv_use_idle_s(entry->use, call->time_ms));
}

void kv_object_freq(struct kv_call *call)
{
    const struct entry *entry = entry_asked(call);
    if (entry != NULL && kv_use_is_counted(call->kv))
        kv_call_count(call, kv_use_count(call->kv, entry->use));
    else if (entry != NULL)
        kv_call_error(call, "ERR An LFU maxmemory policy is not selected, access frequency not tracked.");
}

/* SAMPLES is read and not needed: the size is known. */
void kv_memory_usage(struct kv_call *call)
{
    const struct entry *entry = kv_call_find(call, kv_call_next(call)).entry;
    while (kv_call_more(call)) {
        int64_t samples = -1;
        if (kv_argument_is(kv_call_next(call), "SAMPLES") && kv_call_more(call) &&
            !kv_call_integer(call, kv_call_next(call), &samples))
            return;
        if (kv_call_failed(call, samples < 0 ? KV_ERROR_SYNTAX : NULL))
            return;
    }
    if (entry == NULL)
        kv_call_null(call);
    else
        kv_call_count(call, (int64_t)kv_store_charge(call->kv, entry));
}

void kv_memory_stats(struct kv_call *call)
{
    uint64_t keys = kv_item_count(call->kv), own = call->kv->databases[KV_OWN]->bytes;
    const struct {
        const char *name;
        uint64_t value;
    } figures[] = {
        {"total.allocated", call->kv->bytes},
        {"overhead.total", own},
        {"keys.count", keys},
        {"keys.bytes-per-key", keys == 0 ? 0 : (call->kv->bytes - own) / keys},
        {"dataset.bytes", call->kv->bytes - own},
    };
    (void)reply_map(call->reply, sizeof figures / sizeof figures[0]);
    for (size_t i = 0; i < sizeof figures / sizeof figures[0]; i++) {
        kv_call_bulk(call, span_string(figures[i].name));
        kv_call_count(call, (int64_t)figures[i].value);
    }
}

void kv_memory_doctor(struct kv_call *call)
{
    char report[256];
    struct text text = text_begin(report, sizeof report);
    text_add(&text, "The group default holds ");
    text_add_u64(&text, call->kv->bytes);
    text_add(&text, kv_evicts(call->kv) ? " bytes. At maxmemory it evicts."
                                        : " bytes. At maxmemory it has nothing to evict, and refuses more.");
    text_add(&text, " INFO memory tells what this node takes, MEMORY USAGE what a key does.\n");
    (void)reply_verbatim(call->reply, span_string(report));
}

void kv_memory_purge(struct kv_call *call)
{
    while (call->kv->garbage != NULL || call->kv->pool.garbage != NULL)
        kv_collect(call->kv, UINT64_MAX);
    heap_trim(call->kv->heap);
    kv_call_ok(call);
}
