/* Finding the slots that may be too large to move (large_slots.h). */
#include "tools/shards/large_slots.h"

#include <stdlib.h>

#include "admin/addresses.h"
#include "base/key_slot.h"
#include "tools/shards/key_scan.h"

enum { KEY_SHOWN_MAX = 128 };

struct slot_size {
    int64_t bytes, key_bytes;
    size_t key_size;
    char key[KEY_SHOWN_MAX]; /* the beginning of the largest */
};

static void forget_keys(void *slots)
{
    for (struct slot_size *at = slots; at < (struct slot_size *)slots + SLOT_COUNT; at++)
        at->bytes = at->key_bytes = 0;
}

static void add_key(void *slots, struct span key, int64_t bytes)
{
    struct slot_size *slot = (struct slot_size *)slots + slot_of_key(key);
    slot->bytes += bytes;
    if (bytes <= slot->key_bytes)
        return;
    slot->key_bytes = bytes;
    slot->key_size = key.size < KEY_SHOWN_MAX ? key.size : KEY_SHOWN_MAX;
    memcpy(slot->key, key.data, slot->key_size);
}

static bool measure(const struct shard_client *client, struct slot_size *slots)
{
    const struct key_scan scan = {.purpose = "looking for keys that are too large to move",
                                  .context = slots,
                                  .begin = forget_keys,
                                  .add = add_key};
    char address[CLUSTER_ADDRESS_SIZE], why[CLUSTER_WHY_SIZE] = "there is no memory for it";
    for (const char *rest = client->addresses; slots != NULL && addresses_next(&rest, address, sizeof address);)
        if (key_scan_run(address, &scan, why))
            return true;
    fprintf(stderr, "lockstep %s: it is not known whether a key is too large to move: %s\n", client->command, why);
    return false;
}

/* Then no node gains room while the first split goes on. */
static bool all_nodes_get_all_shards(const json_t *status)
{
    long long voters = 0, shards = 0;
    FOR_EACH (node, figure_list(status, .nodes)) {
        voters += !figure_holds(node, .replica);
        shards += figure_integer(node, .shard_status->shards);
    }
    return shards == 0 && voters <= figure_integer(status, .copies);
}

json_t *large_slots_find(const struct shard_client *client)
{
    json_t *found = json_array(), *status = shard_ask(client, (const char *const[]){"SHARD.STATUS", NULL});
    long long room = figure_integer(status, .slot_room);
    struct slot_size *slots = NULL;
    bool is_measured = figure_integer(status, .fullest_bytes) > room &&
                       measure(client, slots = calloc(SLOT_COUNT, sizeof *slots));
    for (int slot = 0; is_measured && slot < SLOT_COUNT; slot++) {
        const struct slot_size *at = &slots[slot];
        if (at->bytes > room)
            json_array_append_new(found, json_pack("{s:i, s:I, s:o, s:I, s:I, s:b}", FIGURE_NAME(.slot), slot,
                                                   FIGURE_NAME(.bytes), (json_int_t)at->bytes, FIGURE_NAME(.key),
                                                   printable(at->key, at->key_size), FIGURE_NAME(.key_bytes),
                                                   (json_int_t)at->key_bytes, FIGURE_NAME(.room), (json_int_t)room,
                                                   FIGURE_NAME(.stops_split), all_nodes_get_all_shards(status)));
    }
    free(slots);
    json_decref(status);
    return found;
}

bool large_slots_stop_split(const json_t *slots)
{
    return figure_holds(json_array_get(slots, 0), .stops_split);
}

void large_slots_print(FILE *out, const json_t *slots)
{
    enum { LINES_MAX = 10 };
    size_t count = json_array_size(slots);
    for (size_t i = 0; i < count && i < LINES_MAX; i++) {
        const json_t *slot = json_array_get(slots, i);
        fprintf(out, "The key %s takes %s, and its slot %lld takes %s. The fullest node has room for %s more.\n",
                figure_text(slot, .key), amount_of_bytes(figure(slot, .key_bytes)).text, figure_integer(slot, .slot),
                amount_of_bytes(figure(slot, .bytes)).text, amount_of_bytes(figure(slot, .room)).text);
    }
    if (count > LINES_MAX)
        fprintf(out, "Further slots that are too large: %zu\n", count - LINES_MAX);
    if (count > 0)
        fprintf(out,
                "A slot is in both shards while it moves, so %s. Delete keys, give the nodes more memory or disk "
                "space, or let more nodes join.\n",
                large_slots_stop_split(slots) ? "the first split is refused"
                                              : "such a one stays where it is unless its new nodes have room");
}
