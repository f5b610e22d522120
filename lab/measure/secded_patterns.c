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
#include "lab/sketch/sketch.h"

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

/* ---- the picture ---- */

enum { DRAWN_BITS_MAX = 26, DRAWN_FLIPS_MAX = 4 };

struct example {
    struct sketch *sketch;
    uint32_t length, data_bits;
    struct secded_word sound;
};

static bool bit_of(const struct secded_word *word, uint32_t bit)
{
    return (word->bits[bit / 64] >> bit % 64 & 1) != 0;
}

static bool is_check(uint32_t bit)
{
    return (bit & (bit - 1)) == 0;
}

static void draw_word(const struct example *example, const char *name, const struct secded_word *word)
{
    sketch_row(example->sketch);
    sketch_cell(example->sketch, SKETCH_BOLD, "%s", name);
    for (uint32_t bit = 0; bit < example->length; bit++)
        sketch_cell(example->sketch,
                    bit_of(word, bit) != bit_of(&example->sound, bit) ? SKETCH_RED
                    : is_check(bit)                                   ? SKETCH_AMBER
                                                                      : SKETCH_BLUE,
                    "%d", bit_of(word, bit));
}

static void draw_checks(const struct example *example)
{
    sketch_row(example->sketch);
    sketch_cell(example->sketch, SKETCH_BOLD, "bit");
    for (uint32_t bit = 0; bit < example->length; bit++)
        sketch_cell(example->sketch, SKETCH_BOLD, "%u", bit);
    for (uint32_t check = 0; check < example->length; check = check == 0 ? 1 : 2 * check) {
        sketch_row(example->sketch);
        sketch_cell(example->sketch, SKETCH_PLAIN, "bit %u checks", check);
        for (uint32_t bit = 0; bit < example->length; bit++)
            sketch_cell(example->sketch, SKETCH_PLAIN, "%s", (bit & check) == check ? "•" : "");
    }
}

static void draw_decoding(const struct example *example, const char *name, struct secded_word word, FILE *tables)
{
    char data[DRAWN_BITS_MAX + 1] = "", outcome[2 * DRAWN_BITS_MAX];
    uint32_t syndrome = secded_syndrome(&word);
    bool odd = __builtin_parityll(word.bits[0] ^ word.bits[1]) != 0;
    draw_word(example, name, &word);
    sketch_cell(example->sketch, SKETCH_PLAIN, "syndrome %u, parity %s", syndrome, odd ? "odd" : "even");
    bool reported = secded_correct(example->length, &word) == SECDED_REPORTED;
    uint64_t found = secded_data(example->length, &word);
    bool right = found == secded_data(example->length, &example->sound);
    for (uint32_t i = 0; i < example->data_bits; i++)
        data[i] = (char)('0' + (found >> i & 1));
    snprintf(outcome, sizeof outcome, "%s%s",
             reported ? "reported"
             : right  ? "right: "
                      : "wrong: ",
             reported ? "" : data);
    sketch_cell(example->sketch, reported ? SKETCH_AMBER : right ? SKETCH_GREEN : SKETCH_RED, "%s", outcome);
    fprintf(tables, "  %s: syndrome %u, %s\n", name, syndrome, outcome);
}

static const char *draw(const struct measure_options *options, struct sketch *sketch)
{
    static const struct measure_list usual = {3, {3, 2, 1}};
    const struct measure_list *flips = options->flip.count > 0 ? &options->flip : &usual;
    const char *bits = options->word != NULL ? options->word : "1011";
    struct example example = {.sketch = sketch, .data_bits = (uint32_t)strspn(bits, "01")};
    uint64_t data = 0;
    if (bits[example.data_bits] != '\0' || example.data_bits == 0 || example.data_bits > DRAWN_BITS_MAX)
        return "--word takes 1 to 26 bits, such as 1011";
    example.length = secded_length(example.data_bits);
    if (flips->count > DRAWN_FLIPS_MAX || !measure_list_within(flips, 0, example.length - 1))
        return "--flip takes up to 4 bits of the encoded word, counted from 0";
    for (uint32_t i = 0; i < example.data_bits; i++)
        data |= (uint64_t)(bits[i] == '1') << i;
    struct secded_word word = example.sound = secded_encode(example.length, data);
    fprintf(options->tables, "\nThe data %s in a (%u,%u) word:\n", bits, example.length, example.data_bits);
    sketch_add(sketch, (struct sketch_item){.kind = SKETCH_TABLE}, "the data %s in a (%u,%u) word", bits,
               example.length, example.data_bits);
    draw_checks(&example);
    draw_decoding(&example, "as written", word, options->tables);
    for (uint32_t i = 0; i < flips->count; i++) {
        char name[32];
        snprintf(name, sizeof name, "%sbit %u flips", i > 0 ? "and " : "", flips->values[i]);
        secded_flip(&word, flips->values[i]);
        draw_decoding(&example, name, word, options->tables);
    }
    sketch_remark(sketch, "blue: data; amber: a check bit, which makes the ones among its dots even; red: flipped");
    sketch_remark(sketch,
                  "The syndrome is the sum of the check bits whose checks fail. If the parity of all bits is odd, "
                  "the decoder flips the bit with that number.");
    return NULL;
}

static const char *run(const struct measure_options *options)
{
    static const uint32_t DATA_BITS[] = {4, 32, 64};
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
    return agrees ? measure_sketch(options, "a Hamming word, as one bit after another flips", draw)
                  : "the decoder does not do what theory says (HAM-1, HAM-2)";
}

const struct measurement secded_measurement = {"secded",
                                               "Hamming's code under every pattern of up to four flipped bits", run};
