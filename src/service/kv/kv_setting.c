/* Replicated settings (kv_setting.h). Those that were set are items of the own row "settings": name, decimal value. */
#include "service/kv/call/kv_value.h"
#include "service/kv/kv_import.h"
#include "service/kv/limits/kv_eviction_mark.h"
#include "service/kv/store/kv_row.h"
#include "service/users/kv_secrets.h"

#define RECORD_ROW "settings-record"
enum { RECORD_SIZE_MAX = 1024 };

#define SPEC(constant, ...) [constant] = {__VA_ARGS__},
const struct kv_setting_spec kv_setting_specs[KV_SETTING_COUNT] = {KV_SETTING_LIST(SPEC)};

void kv_settings_load(struct kv *kv)
{
    kv->has_peer_secret = kv_row_count(kv, PEER_SECRET_ROW) > 0;
    kv_import_load(kv);
    struct kv_value row = kv_value_own(kv, "settings");
    for (size_t i = 0; i < KV_SETTING_COUNT; i++) {
        uint64_t rank;
        struct item item;
        /* Older builds do not look for the newer settings, and members must count the same work. */
        if (i == KV_SETTING_REDIS_8_FIRST)
            row.items.pool = NULL;
        if (!items_find(&row.items, span_string(kv_setting_specs[i].name), &rank, &item) ||
            !number_parse_i64(item.value, &kv->settings[i]))
            kv->settings[i] = kv_setting_specs[i].usual;
    }
    kv_set_watcher(kv, WATCHER_EVICTION, kv->settings[KV_POLICY] != POLICY_NOEVICTION);
    kv_set_watcher(kv, WATCHER_EVENTS, kv->settings[KV_EVENTS] != 0);
}

static size_t known_count(const struct kv *kv)
{
    return kv_has_redis_8(kv) ? KV_SETTING_COUNT : KV_SETTING_REDIS_8_FIRST;
}

static bool pair_read(struct kv_call *call)
{
    struct span name = kv_call_next(call), text = kv_call_next(call);
    int64_t value;
    const struct kv_setting_spec *end = kv_setting_specs + known_count(call->kv);
    for (const struct kv_setting_spec *spec = kv_setting_specs; spec < end; spec++)
        if (span_equal(name, span_string(spec->name)))
            return kv_call_between(call, text, spec->min, spec->max, NULL, &value);
    kv_call_error_with(call, "ERR there is no setting '", name, "'");
    return false;
}

static void store(struct kv_value *row, struct span name, struct span value)
{
    const struct item_key key = {.tail = name};
    uint64_t rank;
    if (items_search(&row->items, &key, &rank, NULL))
        items_assign(kv_value_edit(row), rank, value);
    else
        items_insert(kv_value_edit(row), rank, &key, value);
}

static bool marks_policy(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_EVICTION;
}

void kv_configure(struct kv_call *call)
{
    struct span pairs = call->rest;
    while (kv_call_more(call))
        if (!pair_read(call))
            return;
    struct kv_value row = kv_value_own(call->kv, "settings");
    for (call->rest = pairs; kv_call_more(call);) {
        struct span name = kv_call_next(call);
        store(&row, name, kv_call_next(call));
        if (marks_policy(call->kv) && span_equal(name, span_string(kv_setting_specs[KV_POLICY].name)))
            store(&row, span_string(KV_EVICTION_MARK), span_string("1"));
    }
    kv_value_done(&row, NULL);
    kv_settings_load(call->kv);
    kv_call_ok(call);
}

void kv_settings(struct kv_call *call)
{
    struct span mark;
    bool is_marked = marks_policy(call->kv) &&
                     kv_row_get(call->kv, "settings", (struct item_key){.tail = span_string(KV_EVICTION_MARK)}, &mark);
    (void)reply_map(call->reply, known_count(call->kv) + is_marked);
    for (size_t i = 0; i < known_count(call->kv); i++) {
        kv_call_bulk(call, span_string(kv_setting_specs[i].name));
        kv_call_count(call, call->kv->settings[i]);
    }
    if (is_marked) {
        kv_call_bulk(call, span_string(KV_EVICTION_MARK));
        kv_call_count(call, 1);
    }
}

static struct span record_of(const struct kv *kv)
{
    struct span bytes;
    return kv_row_get(kv, RECORD_ROW, (struct item_key){0}, &bytes) ? bytes : span_string("");
}

void kv_settings_record(struct kv_call *call)
{
    kv_call_bulk(call, record_of(call->kv));
}

void kv_settings_replace(struct kv_call *call)
{
    struct span before = kv_call_next(call), after = kv_call_next(call);
    if (after.size > RECORD_SIZE_MAX) {
        kv_call_error(call, "ERR the record of settings has at most 1024 bytes");
        return;
    }
    if (span_equal(before, record_of(call->kv)))
        kv_row_put(call->kv, RECORD_ROW, (struct item_key){0}, after);
    kv_call_bulk(call, record_of(call->kv));
}
