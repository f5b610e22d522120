/* Ending all transactions for a new cluster (tx_settle.h). */
#include "service/kv/tx/tx_settle.h"

#include "service/kv/tx/tx_internal.h"

bool tx_list_commits(struct kv *kv, struct buffer *ids)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_LETTERS, (struct item_key){0});
    bool whole = true;
    for (struct item letter; kv_row_next(&walk, &letter);)
        if (letter.value.data[0] == TX_COMMIT)
            whole &= buffer_append(ids, letter.key.data + 4, TX_ID_SIZE);
    return whole;
}

bool tx_awaits_younger_home(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_PARTS, (struct item_key){0});
    bool awaits = false;
    for (struct item item; kv_row_next(&walk, &item);) {
        struct tx_part part = part_in(item);
        awaits |= part.state == TX_PREPARED && part.home > kv->shard.group;
    }
    return awaits;
}

static bool is_listed(struct span ids, struct span id)
{
    for (const uint8_t *listed; (listed = span_take(&ids, TX_ID_SIZE)) != NULL;)
        if (memcmp(listed, id.data, TX_ID_SIZE) == 0)
            return true;
    return false;
}

static bool changes_whole_group(const struct kv *kv)
{
    for (uint32_t db = 0; kv->tx.exclusive.held && db < KV_DATABASES; db++)
        if (exclusive_changes(kv, db))
            return true;
    return kv->tx.exclusive.held && exclusive_has_postponed(kv);
}

bool tx_list_writes(struct kv *kv, struct span commits, tx_write_visitor *visit, void *context)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_PARTS, (struct item_key){0});
    bool are_all = true;
    for (struct item item; kv_row_next(&walk, &item);) {
        struct tx_part part = part_in(item);
        if (part.state != TX_PREPARED || !is_listed(commits, item.key))
            continue;
        are_all &= !changes_whole_group(kv);
        if (part.blind)
            blind_list_writes(kv, &part, visit, context);
        else
            drafts_list_writes(kv, part.id, visit, context);
    }
    return are_all;
}

/* Letters to outside participants go too. They would name the new cluster, under which nothing was prepared. */
struct tx_settled tx_settle(struct kv *kv, struct span commits)
{
    static const char *const rows[] = {TX_LETTERS, TX_CALLS, TX_FENCES, TX_DEFERRING, TX_DETAINED, TX_MARKS};
    struct tx_settled settled = {0};
    struct kv_row_walk walk = kv_row_walk(kv, TX_PARTS, (struct item_key){0});
    kv->voice = NULL;
    for (struct item item; kv_row_next(&walk, &item);) {
        struct tx_part part = part_in(item);
        bool committed = part.state == TX_PREPARED && is_listed(commits, item.key);
        settled.committed += committed;
        settled.aborted += part.state == TX_PREPARED && !committed;
        part_end(kv, &part, committed);
    }
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        kv_row_clear(kv, rows[i]);
    tx_load(kv);
    return settled;
}

void tx_abort_open_parts(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_PARTS, (struct item_key){0});
    kv->voice = NULL;
    for (struct item item; kv_row_next(&walk, &item);) {
        struct tx_part part = part_in(item);
        if (part.state != TX_PREPARED)
            part_end(kv, &part, false);
    }
}

void tx_abort_parts(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_PARTS, (struct item_key){0});
    for (struct item item; kv_row_next(&walk, &item);) {
        struct tx_part part = part_in(item);
        part_end(kv, &part, false);
    }
    kv->tx.released = true; /* commands that wait may have to be refused */
}
