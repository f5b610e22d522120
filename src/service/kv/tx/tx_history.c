/* Noting clues while a recovery executes a log (tx_history.h). */
#include "service/kv/tx/tx_history.h"

#include "service/kv/tx/tx_internal.h"

static bool note(struct kv *kv, struct tx_id id, struct span key, struct tx_clue clue)
{
    tx_id_store(clue.id, id);
    clue.group = kv->shard.group;
    for (; clue.key_size < key.size && clue.key_size < TX_CLUE_KEY_MAX; clue.key_size++)
        clue.key[clue.key_size] = key.data[clue.key_size];
    return buffer_append(&kv->tx.history->clues, &clue, sizeof clue);
}

static void note_commit(struct kv *kv, struct tx_id id, struct span key, uint32_t other, int64_t from_ms, int64_t to_ms)
{
    if (note(kv, id, key,
             (struct tx_clue){.kind = TX_CLUE_COMMITTED, .other = other, .from_ms = from_ms, .to_ms = to_ms}))
        return;
    buffer_clear(&kv->tx.history->clues);
    kv->tx.history->began_ms = kv->now_ms;
}

/* What the deciding step itself changes never becomes a draft, so its commands have to tell a key. */
static struct span key_of_step(const struct kv *kv, const struct tx_step *step)
{
    struct span key = drafts_first_key(kv, step->head.id), bytes;
    struct command command;
    for (struct span rest = step->commands;
         key.size == 0 && argument_next(&rest, &bytes) && command_next(&bytes, &command);) {
        while (command_unwrap(&command, &command))
            ;
        const struct command_spec *spec = command_by_op(command.op);
        if (spec == NULL)
            continue;
        struct command_keys keys = command_keys_of(spec, &command);
        if (!command_keys_next(&keys, &key))
            key = (struct span){0};
    }
    return key;
}

void history_note_decision(struct kv *kv, const struct tx_step *step, uint32_t other)
{
    if (kv->tx.history != NULL)
        note_commit(kv, step->head.id, key_of_step(kv, step), other, kv->now_ms, kv->now_ms);
}

void history_note_commit(struct kv *kv, const struct tx_part *part)
{
    if (kv->tx.history != NULL)
        note_commit(kv, part->id, drafts_first_key(kv, part->id), part->home, part->began_ms, kv->now_ms);
}

/* The letters that are not confirmed yet tell of some decisions before the checkpoint. */
void tx_history_begin(struct kv *kv, struct tx_history *history, struct heap *heap)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_LETTERS, (struct item_key){0});
    *history = (struct tx_history){.clues.heap = heap, .began_ms = kv->now_ms};
    kv->tx.history = history;
    for (struct item letter; kv_row_next(&walk, &letter);) {
        uint32_t to = (uint32_t)item_key_number(letter.key, 0, 4);
        int64_t written_ms = (int64_t)load_u64(letter.value.data + 1);
        if (letter.value.data[0] == TX_COMMIT && (to & SPEECH_CONNECTOR) == 0)
            note_commit(kv, tx_id_load(letter.key.data + 4), (struct span){0}, to, written_ms, written_ms);
    }
}

bool tx_history_end(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_PARTS, (struct item_key){0});
    bool whole = true;
    for (struct item item; kv_row_next(&walk, &item);) {
        struct tx_part part = part_in(item);
        whole &= note(kv, part.id, drafts_first_key(kv, part.id),
                      (struct tx_clue){.kind = part.state == TX_PREPARED ? TX_CLUE_PREPARED : TX_CLUE_OPEN,
                                       .other = part.home,
                                       .from_ms = part.began_ms,
                                       .to_ms = INT64_MAX});
    }
    kv->tx.history->ended_ms = kv->now_ms;
    kv->tx.history = NULL;
    return whole;
}
