/* CRC32C against accidents and against forgers (RED-2), beside theory.
 *
 * CRC-1: every burst of up to 32 bits is detected. There are too many to try, so each window of 32 bits is checked by
 * the rank of its syndromes. In a window of 33 bits exactly one error passes, which is the polynomial itself. Random
 * damage passes a check of b bits once in 2^b times; that can be seen only if most of the CRC is left out. */
#include <inttypes.h>
#include <math.h>

#include "base/crc32c.h"
#include "base/random.h"
#include "lab/measure/measure.h"
#include "admin/table.h"
#include "lab/redundancy/forgery.h"
#include "lab/redundancy/subsets.h"

enum { FORGERIES = 1000 };

static bool add_flips(struct table *table, uint32_t flips)
{
    uint32_t syndromes[REPLY_BITS];
    uint64_t patterns = 0, unnoticed = 0;
    struct subset pattern = subset_first(flips, REPLY_BITS);
    for (uint32_t bit = 0; bit < REPLY_BITS; bit++)
        syndromes[bit] = reply_syndrome(bit);
    do {
        uint32_t sum = 0;
        for (uint32_t i = 0; i < flips; i++)
            sum ^= syndromes[pattern.members[i]];
        patterns++;
        unnoticed += sum == 0;
    } while (subset_next(&pattern));
    table_row(table, "any %u of the %d bits\t%" PRIu64 "\t%" PRIu64 "\t0", flips, REPLY_BITS, patterns, unnoticed);
    return unnoticed == 0;
}

static bool add_bursts(struct table *table, uint32_t width)
{
    uint64_t windows = REPLY_BITS - width + 1, unnoticed = 0, expected = windows * ((1u << (width - 32)) - 1);
    for (uint32_t first = 0; first < windows; first++)
        unnoticed += (UINT64_C(1) << (width - reply_rank(first, width))) - 1;
    table_row(table, "any within %u bits in a row\t%" PRIu64 " x (2^%u - 1)\t%" PRIu64 "\t%" PRIu64, width, windows,
              width, unnoticed, expected);
    return unnoticed == expected;
}

static bool add_random(struct table *table, uint32_t kept_bits, uint64_t trials, struct random *random)
{
    uint64_t reply[REPLY_SIZE / 8] = {0}, unnoticed = 0;
    uint32_t sound = crc32c(0, reply, sizeof reply);
    for (uint64_t trial = 0; trial < trials; trial++) {
        for (size_t i = 0; i < REPLY_SIZE / 8; i++)
            reply[i] = random_u64(random);
        unnoticed += (crc32c(0, reply, sizeof reply) ^ sound) >> (32 - kept_bits) == 0;
    }
    double expected = ldexp((double)trials, -(int)kept_bits);
    table_row(table, "random bytes, %u bits of the CRC checked\t%" PRIu64 "\t%" PRIu64 "\t%.*f", kept_bits, trials,
              unnoticed, expected < 1 ? 4 : 0, expected);
    return fabs((double)unnoticed - expected) <= 6 * sqrt(expected) + 2;
}

static bool show_accidents(const struct measure_options *options, struct random *random)
{
    struct table table = {0};
    bool agrees = crc32c(0, "123456789", 9) == UINT32_C(0xe3069283);
    table_row(&table, "accident\tpatterns\tunnoticed\ttheory");
    for (uint32_t flips = 1; flips <= (options->quick ? 3u : 4u); flips++)
        agrees &= add_flips(&table, flips);
    agrees &= add_bursts(&table, 32);
    agrees &= add_bursts(&table, 33);
    for (uint32_t kept_bits = 8; kept_bits <= 32; kept_bits *= 2)
        agrees &= add_random(&table, kept_bits, options->quick ? 1u << 20 : 1u << 24, random);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    return agrees;
}

static const struct {
    const char *name;
    bool falls_to[FORGER_COUNT]; /* by theory */
} GUARDS[GUARD_COUNT] = {
    [GUARD_CRC] = {"a CRC", {false, true, true, true}},
    [GUARD_CRC_KEPT_APART] = {"a CRC out of the forger's reach", {false, false, false, true}},
    [GUARD_CRC_OF_SECRET] = {"a CRC over a secret and the reply", {false, false, true, true}},
    [GUARD_CRC_ENCRYPTED] = {"a CRC under a stream cipher", {false, false, true, true}},
    [GUARD_MAC] = {"a MAC", {false, false, false, false}},
};

static bool add_guard(struct table *table, enum reply_guard guard, struct random *random)
{
    uint32_t honest = 0, forged[FORGER_COUNT] = {0};
    bool agrees = true;
    for (uint32_t trial = 0; trial < FORGERIES; trial++) {
        uint64_t key[2], id = random_u64(random);
        key[0] = random_u64(random);
        key[1] = random_u64(random);
        honest += honest_reply_arrives(guard, key, id);
        for (enum reply_forger forger = 0; forger < FORGER_COUNT; forger++)
            forged[forger] += forgery_succeeds(guard, forger, key, id);
    }
    table_row(table, "%s\t%u\t%u\t%u\t%u\t%u", GUARDS[guard].name, honest, forged[FORGER_CARELESS],
              forged[FORGER_RECOMPUTES], forged[FORGER_PATCHES], forged[FORGER_BALANCES]);
    for (enum reply_forger forger = 0; forger < FORGER_COUNT; forger++)
        agrees &= forged[forger] == (GUARDS[guard].falls_to[forger] ? (uint32_t)FORGERIES : 0);
    return agrees && honest == FORGERIES;
}

static const char *run(const struct measure_options *options)
{
    if (options->plot != NULL)
        return "crc has nothing to draw; leave out --plot";
    struct table table = {0};
    struct random random;
    random_seed(&random, options->seed);
    bool agrees = show_accidents(options, &random);
    fprintf(options->tables, "\nOf %d replies, those that the client accepts. The forgers turn 0100 into 9900.\n\n",
            FORGERIES);
    table_row(&table, "guard\tno forger\tcareless\trecomputes\tpatches the check\tbalances with spare bytes");
    for (enum reply_guard guard = 0; guard < GUARD_COUNT; guard++)
        agrees &= add_guard(&table, guard, &random);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    return agrees ? NULL : "the CRC does not do what theory says (CRC-1)";
}

const struct measurement crc_measurement = {"crc", "what a CRC detects, and how a forger gets past it", run};
