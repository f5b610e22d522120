/* Fetching the keys of the next commands into the processor's cache before they are executed.
 *
 * A look-up in a large table misses the cache twice in a row: at its slot, and at its entry. When a run of commands is
 * announced, their keys are hashed. Each command then fetches the entry of a key that is a few places ahead, and the
 * slot of one that is further ahead. Fetching all at once would be slower, because a processor translates only a few
 * addresses at a time, and stands still when it is asked for more.
 *
 * All of this is guesswork, and no part of the state. A wrong guess costs only time. */
#include "service/commands.h"
#include "service/kv/kv_state.h"
#include "service/kv/tx/tx_words.h"

enum {
    CACHED_KEYS = 1024, /* a table with no more keys stays in the cache */
    KEY_SIZE_MAX = 128,
    ENTRIES_AHEAD = 3, /* of the command */
    SLOTS_AHEAD = 5,   /* of the entries */
};

/* Most commands begin with their key. */
static void guess_key(struct kv_foreseen *foreseen, const struct table *table, struct span arguments)
{
    struct span key;
    if (foreseen->count < KV_FORESEEN_KEYS_MAX && argument_next(&arguments, &key) && key.size <= KEY_SIZE_MAX)
        foreseen->hashes[foreseen->count++] = kv_table_hash(table, key);
}

/* The arguments of EXEC and of a transaction's step are commands, except for the first few. */
static void guess_inner_keys(struct kv_foreseen *foreseen, const struct table *table, struct command command)
{
    struct span arguments = command.arguments, bytes;
    for (uint32_t others = command.op == OP_EXEC ? 1 : TX_STEP_ARGUMENTS; others > 0; others--)
        (void)argument_next(&arguments, &bytes);
    while (foreseen->count < KV_FORESEEN_KEYS_MAX && argument_next(&arguments, &bytes) &&
           command_next(&bytes, &command))
        guess_key(foreseen, table, command.arguments);
}

/* A shard shares the processor's cache with the other shards, which probably have as many keys in each slot. */
static bool is_cached(const struct kv *kv, const struct table *table)
{
    uint64_t own_slots = kv->shard.has_range ? kv->shard.end_slot - kv->shard.first_slot : SLOT_COUNT;
    return table->count * SLOT_COUNT <= CACHED_KEYS * own_slots;
}

void kv_fetch_foreseen(struct kv *kv, uint32_t more)
{
    struct kv_foreseen *foreseen = &kv->foreseen;
    const struct database *database = kv->databases[foreseen->db];
    const struct changes *changes = &database->changes;
    uint32_t end = foreseen->entries + more;
    for (; foreseen->slots < foreseen->count && foreseen->slots < end + SLOTS_AHEAD; foreseen->slots++) {
        uint64_t hash = foreseen->hashes[foreseen->slots];
        const uint64_t *slot = kv_table_slot_of(database->table, hash);
        __builtin_prefetch(slot);
        __builtin_prefetch(slot + 4);
        if (foreseen->writes && changes->pages != NULL) /* the first write since the base of increments sets a mark */
            changes_fetch(changes, changes_range_of(changes, hash));
    }
    for (; foreseen->entries < foreseen->count && foreseen->entries < end; foreseen->entries++)
        kv_table_fetch(kv_table_block_of(database->table, foreseen->hashes[foreseen->entries]));
}

/* A stub leads to a third miss. The next command's entry has arrived by now. */
void kv_fetch_foreseen_stubs(struct kv *kv)
{
    struct kv_foreseen *foreseen = &kv->foreseen;
    kv_fetch_foreseen(kv, foreseen->step);
    if (foreseen->entries < ENTRIES_AHEAD)
        return;
    const struct entry *entry = kv_table_guess(kv->databases[foreseen->db]->table,
                                               foreseen->hashes[foreseen->entries - ENTRIES_AHEAD]);
    if (entry != NULL && entry->type == TYPE_STRING)
        __builtin_prefetch(entry_cold_value(entry));
}

/* Neighbouring commands are mostly in the same database, and all write or all read. */
void kv_foresee(const void *self, struct span commands)
{
    struct kv *kv = (struct kv *)(uintptr_t)self;
    struct kv_foreseen *foreseen = &kv->foreseen;
    struct command command;
    if (!command_next(&commands, &command))
        return;
    const struct table *table = kv->databases[command.flags & KV_FLAG_DATABASE]->table;
    if (is_cached(kv, table))
        return;
    const struct command_spec *spec = command_of_service(command.op);
    foreseen->db = command.flags & KV_FLAG_DATABASE;
    foreseen->writes = spec != NULL && spec->kind != COMMAND_READ;
    foreseen->count = foreseen->slots = foreseen->entries = 0;
    uint32_t seen = 0;
    do {
        if (command.op == OP_EXEC || command.op == OP_TX_STEP)
            guess_inner_keys(foreseen, table, command);
        else
            guess_key(foreseen, table, command.arguments);
    } while (++seen < SERVICE_FORESEEN && command_next(&commands, &command));
    foreseen->step = (foreseen->count + seen - 1) / seen;
    kv_fetch_foreseen(kv, ENTRIES_AHEAD);
}
