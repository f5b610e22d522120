/* Fetching the keys of the next commands into the processor's cache before they are executed.
 *
 * A look-up in a large table misses the cache twice in a row: at its slot, and at its entry. When a run of commands is
 * announced, all their slots are fetched, and then the first line of each entry. The other lines are fetched just ahead
 * of each command, because a processor follows only about twenty misses at a time, and stands still when it is asked
 * for more.
 *
 * All of this is guesswork, and no part of the state. A wrong guess costs only time. */
#include "service/commands.h"
#include "service/kv/kv_state.h"

enum { CACHED_KEYS = 8192 }; /* a table with no more keys stays in the cache */
enum { KEY_SIZE_MAX = 128 };

struct guesses {
    const struct database *database;
    uint32_t count;
    uint64_t hashes[KV_FORESEEN_KEYS_MAX];
};

/* Most commands begin with their key. */
static void guess_key(struct guesses *guesses, struct span arguments)
{
    struct span key;
    if (guesses->count < KV_FORESEEN_KEYS_MAX && argument_next(&arguments, &key) && key.size <= KEY_SIZE_MAX)
        guesses->hashes[guesses->count++] = kv_table_hash(guesses->database->table, key);
}

static void guess_keys_of_exec(struct guesses *guesses, struct span arguments)
{
    struct span bytes;
    struct command command;
    (void)argument_next(&arguments, &bytes); /* what is watched */
    while (guesses->count < KV_FORESEEN_KEYS_MAX && argument_next(&arguments, &bytes) && command_next(&bytes, &command))
        guess_key(guesses, command.arguments);
}

/* A shard shares the processor's cache with the other shards, which probably have as many keys in each slot. */
static bool is_cached(const struct kv *kv, const struct database *database)
{
    uint64_t own_slots = kv->shard.has_range ? kv->shard.end_slot - kv->shard.first_slot : SLOT_COUNT;
    return database->table->count * SLOT_COUNT <= CACHED_KEYS * own_slots;
}

/* The first write to a key since the base of increments sets a mark. */
static void fetch_marks(const struct guesses *guesses)
{
    const struct changes *changes = &guesses->database->changes;
    for (uint32_t i = 0; changes->pages != NULL && i < guesses->count; i++)
        changes_fetch(changes, changes_range_of(changes, guesses->hashes[i]));
}

/* Neighbouring commands are mostly in the same database, and all write or all read. */
void kv_foresee(const void *self, struct span commands)
{
    struct kv *kv = (struct kv *)(uintptr_t)self;
    struct command command;
    struct guesses guesses;
    if (!command_next(&commands, &command))
        return;
    guesses.database = kv->databases[command.flags & KV_FLAG_DATABASE];
    guesses.count = 0;
    if (is_cached(kv, guesses.database))
        return;
    const struct command_spec *spec = command_of_service(command.op);
    uint32_t seen = 0;
    do {
        if (command.op == OP_EXEC)
            guess_keys_of_exec(&guesses, command.arguments);
        else
            guess_key(&guesses, command.arguments);
    } while (++seen < SERVICE_FORESEEN && command_next(&commands, &command));
    if (spec != NULL && spec->kind != COMMAND_READ)
        fetch_marks(&guesses);
    struct kv_foreseen *foreseen = &kv->foreseen;
    kv_table_foresee(guesses.database->table, guesses.hashes, guesses.count, foreseen->blocks);
    foreseen->count = guesses.count;
    foreseen->fetched = 0;
    foreseen->step = (guesses.count + seen - 1) / seen;
    kv_foresee_step(foreseen);
}
