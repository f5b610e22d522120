/* SECDED under every pattern of up to four flipped bits (RED-1), beside theory.
 *
 * HAM-1: every single error is corrected. HAM-2: every double error is reported, and the word is left as it is.
 *
 * Beyond that, theory needs the number A of sound words with four set bits. Four flips go unnoticed if they are such a
 * word, and three are miscorrected if they are part of one, which makes 4 A. A is computed without the decoder, from
 * the weights of the dual code: MacWilliams, "A theorem on the distribution of weights in a systematic code" (1963). */
#include <inttypes.h>
#include <string.h>

#include "base/crc32c.h"
#include "base/random.h"
#include "lab/measure/measure.h"
#include "admin/table.h"
#include "lab/redundancy/secded.h"
#include "lab/redundancy/subsets.h"

enum { FLIPS_MAX = 4 };

struct counts {
    uint64_t patterns, corrected, reported, wrong, past_crc;
};

static uint64_t count_words_of_four(uint32_t length)
{
    uint32_t span = 1;
    int64_t sum = 0;
    while (span < length)
        span *= 2;
    for (uint32_t dual = 0; dual < 2 * span; dual++) {
        uint32_t weight = 0;
        for (uint32_t bit = 0; bit < length; bit++)
            weight += (uint32_t)__builtin_parity(dual & (span | bit));
        for (uint32_t j = 0; j <= 4; j++) /* Krawtchouk's polynomial of degree 4 */
            sum += (j % 2 == 0 ? 1 : -1) * (int64_t)(subset_count(j, weight) * subset_count(4 - j, length - weight));
    }
    return (uint64_t)sum / (2 * span);
}

static struct counts try_all(uint32_t data_bits, uint32_t flips, struct random *random)
{
    struct counts counts = {0};
    uint32_t length = secded_length(data_bits);
    uint64_t data = random_u64(random) >> (64 - data_bits);
    const struct secded_word sound = secded_encode(length, data);
    struct subset pattern = subset_first(flips, length);
    do {
        struct secded_word word = sound;
        for (uint32_t i = 0; i < flips; i++)
            secded_flip(&word, pattern.members[i]);
        const struct secded_word damaged = word;
        counts.patterns++;
        if (secded_correct(length, &word) == SECDED_REPORTED) {
            counts.reported += memcmp(&word, &damaged, sizeof word) == 0;
            continue;
        }
        uint64_t found = secded_data(length, &word);
        counts.corrected += found == data;
        counts.wrong += found != data;
        counts.past_crc += found != data && crc32c(0, &found, sizeof found) == crc32c(0, &data, sizeof data);
    } while (subset_next(&pattern));
    return counts;
}

static bool add_row(struct table *table, uint32_t data_bits, uint32_t flips, struct random *random)
{
    uint32_t length = secded_length(data_bits);
    const struct counts counts = try_all(data_bits, flips, random);
    uint64_t all = subset_count(flips, length);
    uint64_t wrong = flips < 3 ? 0 : (flips == 3 ? 4 : 1) * count_words_of_four(length);
    table_row(table, "(%u,%u)\t%u\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 " (%" PRIu64 ")\t%" PRIu64, length,
              data_bits, flips, counts.patterns, counts.corrected, counts.reported, counts.wrong, wrong,
              counts.past_crc);
    return counts.patterns == all && counts.wrong == wrong && counts.past_crc == 0 &&
           (flips == 1 ? counts.corrected : counts.reported) == all - wrong;
}

static bool show_triple_error(FILE *out)
{
    const uint64_t data = 100;
    uint32_t length = secded_length(64);
    struct secded_word word = secded_encode(length, data);
    secded_flip(&word, 3);
    secded_flip(&word, 5);
    secded_flip(&word, 9);
    uint32_t syndrome = secded_syndrome(&word);
    bool content = secded_correct(length, &word) == SECDED_CORRECTED;
    fprintf(out,
            "\nA (72,64) word holds %" PRIu64 ", and its bits 3, 5 and 9 flip. The syndrome is %u, so the decoder flips"
            "\nthat bit too, reports %s, and returns %" PRIu64 ".\n",
            data, syndrome, content ? "one corrected error" : "the damage", secded_data(length, &word));
    return content && secded_data(length, &word) != data;
}

static const char *run(const struct measure_options *options)
{
    static const uint32_t DATA_BITS[] = {4, 32, 64};
    if (options->plot != NULL)
        return "secded has nothing to draw; leave out --plot";
    struct table table = {0};
    struct random random;
    bool agrees = true;
    random_seed(&random, options->seed);
    table_row(&table, "code\tflipped bits\tpatterns\tcorrected\treported\twrong data (theory)\tof those, past a CRC");
    for (size_t i = 0; i < sizeof DATA_BITS / sizeof *DATA_BITS; i++)
        for (uint32_t flips = 1; flips <= FLIPS_MAX; flips++)
            agrees &= add_row(&table, DATA_BITS[i], flips, &random);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    agrees &= show_triple_error(options->tables);
    return agrees ? NULL : "the decoder does not do what theory says (HAM-1, HAM-2)";
}

const struct measurement secded_measurement = {"secded",
                                               "Hamming's code under every pattern of up to four flipped bits", run};
