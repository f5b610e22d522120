/* Who hears of the store's changes, and what is taken back with them. */
#include "service/kv/kv_watchers.h"

#include "service/kv/lock/kv_lock.h"
#include "service/kv/transfer/transfer.h"
#include "service/kv/wait/kv_wait.h"

void kv_tell_watchers(struct kv *kv, const struct spot *spot, enum store_change change)
{
    switch (change) {
    case STORE_EXPIRED:
        kv->figures.expired += spot->db != KV_OWN && !kv_shard_hides(&kv->shard, spot->key);
        kv_notify(kv, spot, NOTIFY_EXPIRED, "expired");
        break;
    case STORE_CREATED:
        kv_notify(kv, spot, NOTIFY_NEW, "new");
        break;
    case STORE_CHANGED:
        if ((kv->telling.wanted & WANTS_KEYS) != 0)
            kv_notice_change(kv, spot);
        transfer_note_change(kv, spot);
        if (kv->waiting.count > 0)
            kv_wait_stir(kv, spot);
        if ((kv->watchers & WATCHER_TOOL) != 0 && spot->db != KV_OWN)
            kv->tool.changed(kv->tool.context, spot->db, spot->key);
        break;
    case STORE_REPLACED:
        if (kv->waiting.count > 0)
            kv_wait_stir_database(kv, spot->db);
        if ((kv->watchers & WATCHER_TOOL) != 0 && spot->db != KV_OWN)
            kv->tool.replaced(kv->tool.context, spot->db);
        break;
    case STORE_FLUSHED:
        if ((kv->telling.wanted & WANTS_KEYS) != 0)
            kv_notice_database(kv, spot->db);
        break;
    }
}

void kv_undo_begin(struct kv *kv)
{
    kv_store_undo_begin(kv);
    kv->told[kv->undo.depth - 1] = (struct kv_told){kv->notices.size, kv->audit.digest};
}

/* It counts as the same work as the look-up of a command. */
static struct spot find_to_undo(struct kv *kv, uint32_t db, struct span key)
{
    return kv_call_find(&(struct kv_call){.kv = kv, .db = db}, key);
}

void kv_undo_end(struct kv *kv, bool keep)
{
    kv_store_undo_end(kv, keep, find_to_undo);
    if (keep)
        return;
    kv->notices.size = kv->told[kv->undo.depth].notices_size;
    kv->audit.digest = kv->told[kv->undo.depth].audit_digest;
    kv_settings_load(kv);
    kv_leases_load(kv);
}
