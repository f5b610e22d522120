/* lockstep bench --cluster: which keys each master of a Redis Cluster has. They are sorted once, before the load, so
 * that a request costs the generator no more than without slots. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/key_slot.h"
#include "tools/bench/bench_internal.h"

enum { ASK_MS = 10000, NO_MASTER = UINT8_MAX };
enum { RANGE_FIRST, RANGE_LAST, RANGE_MASTER }; /* the elements of a range in CLUSTER SLOTS */
_Static_assert((int)CLUSTER_NODES_MAX < (int)NO_MASTER, "a master's place fits into a byte");

static bool is_range(const struct resp_value *range)
{
    return range->count > RANGE_MASTER && range->items[RANGE_FIRST].integer >= 0 &&
           range->items[RANGE_LAST].integer < SLOT_COUNT && range->items[RANGE_MASTER].count >= 2;
}

/* Adds the master if it is new. NO_MASTER: there are too many. */
static uint8_t place_of(struct bench_cluster *cluster, const char *address)
{
    uint32_t place = 0;
    while (place < cluster->count && strcmp(cluster->masters[place].address, address) != 0)
        place++;
    if (place == CLUSTER_NODES_MAX)
        return NO_MASTER;
    if (place == cluster->count)
        snprintf(cluster->masters[cluster->count++].address, CLUSTER_ADDRESS_SIZE, "%s", address);
    return (uint8_t)place;
}

static bool read_map(const char *asked, struct bench_cluster *cluster, uint8_t owners[SLOT_COUNT],
                     char why[BENCH_ERROR_SIZE])
{
    struct cluster_link link;
    struct resp_value ranges;
    cluster_link_init(&link, cluster_login_of_process(ASK_MS), asked);
    enum cluster_outcome outcome = cluster_ask(&link, (const char *const[]){"CLUSTER", "SLOTS", NULL}, &ranges);
    cluster_close(&link);
    if (outcome != CLUSTER_OK) {
        snprintf(why, BENCH_ERROR_SIZE, "%.*s", BENCH_ERROR_SIZE - 1, link.why);
        return false;
    }
    memset(owners, NO_MASTER, SLOT_COUNT);
    for (size_t i = 0; i < ranges.count && is_range(&ranges.items[i]); i++) {
        const struct resp_value *range = ranges.items[i].items;
        char address[CLUSTER_ADDRESS_SIZE];
        cluster_slots_address(asked, &range[RANGE_MASTER], address, sizeof address);
        uint8_t place = place_of(cluster, address);
        for (int64_t slot = range[RANGE_FIRST].integer; slot <= range[RANGE_LAST].integer; slot++)
            owners[slot] = place;
    }
    resp_value_free(&ranges);
    const uint8_t *lost = memchr(owners, NO_MASTER, SLOT_COUNT);
    if (lost != NULL)
        snprintf(why, BENCH_ERROR_SIZE, "CLUSTER SLOTS names no master for slot %d", (int)(lost - owners));
    return lost == NULL;
}

static uint32_t slot_of_number(const char *prefix, uint64_t number)
{
    char key[BENCH_PREFIX_SIZE_MAX + BENCH_KEY_DIGITS];
    size_t size = strlen(prefix);
    memcpy(key, prefix, size + 1);
    memset(key + size, '0', BENCH_KEY_DIGITS);
    bench_put_digits(key + size, number);
    return slot_of_key(span_of(key, size + BENCH_KEY_DIGITS));
}

static bool sort_keys(const struct bench_options *options, const char *prefix, const uint8_t owners[SLOT_COUNT],
                      struct bench_cluster *cluster)
{
    cluster->keys = malloc(options->keys * sizeof *cluster->keys);
    if (cluster->keys == NULL)
        return false;
    for (uint64_t key = 0; key < options->keys; key++)
        cluster->masters[owners[slot_of_number(prefix, key)]].key_count++;
    uint32_t *next = cluster->keys;
    for (struct bench_master *master = cluster->masters; master < cluster->masters + cluster->count; master++) {
        master->keys = next;
        next += master->key_count;
        master->key_count = 0;
    }
    for (uint64_t key = 0; key < options->keys; key++) {
        struct bench_master *master = &cluster->masters[owners[slot_of_number(prefix, key)]];
        master->keys[master->key_count++] = (uint32_t)key;
    }
    return true;
}

/* Each master that has keys gets one, and each further one goes to the master with the most keys for a connection. */
static bool deal_connections(const struct bench_options *options, struct bench_cluster *cluster,
                             char why[BENCH_ERROR_SIZE])
{
    struct bench_master *end = cluster->masters + cluster->count;
    uint32_t dealt = 0;
    for (struct bench_master *master = cluster->masters; master < end; master++)
        dealt += master->connections = master->key_count > 0;
    if (dealt > options->connections) {
        snprintf(why, BENCH_ERROR_SIZE, "%u masters have keys, so -c must be at least %u", dealt, dealt);
        return false;
    }
    for (; dealt < options->connections; dealt++) {
        struct bench_master *most = cluster->masters;
        for (struct bench_master *master = cluster->masters; master < end; master++)
            if (most->key_count == 0 || master->key_count * most->connections > most->key_count * master->connections)
                most = master;
        most->connections++;
    }
    return true;
}

bool bench_cluster_read(const struct bench_options *options, const char *prefix, struct bench_cluster *out,
                        char why[BENCH_ERROR_SIZE])
{
    uint8_t owners[SLOT_COUNT];
    out->masters = calloc(CLUSTER_NODES_MAX, sizeof *out->masters);
    if (out->masters == NULL || !read_map(options->addresses[0], out, owners, why))
        return false;
    if (sort_keys(options, prefix, owners, out))
        return deal_connections(options, out, why);
    snprintf(why, BENCH_ERROR_SIZE, "there is no memory to sort the keys by master; give a smaller -k");
    return false;
}

struct bench_master *bench_cluster_master(const struct bench_cluster *cluster, uint32_t connection)
{
    struct bench_master *master = cluster->masters;
    for (; connection >= master->connections; master++)
        connection -= master->connections;
    return master;
}

void bench_cluster_free(struct bench_cluster *cluster)
{
    free(cluster->masters);
    free(cluster->keys);
}

/* Every slot is that of some number below 110,000. */
void bench_spread_prefix(uint32_t place, uint32_t count, char out[BENCH_PREFIX_SIZE_MAX])
{
    uint32_t slot = (2 * place + 1) * SLOT_COUNT / (2 * count), tag = 0;
    do
        snprintf(out, BENCH_PREFIX_SIZE_MAX, "{%u}:", tag++);
    while (slot_of_key(span_string(out)) != slot);
}
