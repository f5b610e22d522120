/* Erasure codes under every pattern of lost pieces (RED-3), beside theory.
 *
 * RS-1 and RS-2: any k pieces give the data. RS-3: fewer give an error, and never data.
 *
 * Any k rows of a Vandermonde matrix can be inverted, but that no longer holds when the identity is put on top of some
 * of them: Plank and Ding, "Note: correction to the 1997 tutorial on Reed-Solomon coding" (2005). The sizes at which
 * ISA-L's matrix is sound all the same are listed at gf_gen_rs_matrix in its erasure_code.h. */
#include <inttypes.h>
#include <math.h>

#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "lab/redundancy/erasures.h"
#include "lab/redundancy/subsets.h"

struct shape {
    uint32_t k, m;
    const char *name;
};

struct losses {
    uint64_t outcomes[DECODED_WRONG + 1];
    struct subset first_refused;
};

static uint64_t mask_of(const struct subset *subset)
{
    uint64_t mask = 0;
    for (uint32_t i = 0; i < subset->size; i++)
        mask |= UINT64_C(1) << subset->members[i];
    return mask;
}

static struct losses lose_all_ways(const struct coded *coded, uint32_t count)
{
    struct losses losses = {0};
    struct subset lost = subset_first(count, coded->k + coded->m);
    do {
        enum decoding decoding = coded_decode(coded, mask_of(&lost), 0, false);
        if (losses.outcomes[decoding]++ == 0 && decoding == DECODING_REFUSED)
            losses.first_refused = lost;
    } while (subset_next(&lost));
    return losses;
}

/* ---- the two matrices ---- */

static bool vandermonde_is_sound(uint32_t k, uint32_t m)
{
    return k <= 3 || m <= 3 || (k == 4 && k + m <= 25) || (k == 5 && k + m <= 10) || (k <= 21 && m == 4);
}

static bool add_matrices(struct table *table, const struct shape *shape, struct random *random)
{
    struct coded cauchy, vandermonde;
    char example[4 * SUBSET_SIZE_MAX + 1] = "";
    coded_init(&cauchy, CODE_CAUCHY, shape->k, shape->m, random);
    coded_init(&vandermonde, CODE_VANDERMONDE, shape->k, shape->m, random);
    const struct losses good = lose_all_ways(&cauchy, shape->m), bad = lose_all_ways(&vandermonde, shape->m);
    const struct losses beyond = lose_all_ways(&cauchy, shape->m + 1);
    uint64_t ways = subset_count(shape->m, shape->k + shape->m);
    bool sound = vandermonde_is_sound(shape->k, shape->m);
    for (uint32_t i = 0, size = 0; i < bad.first_refused.size; i++)
        size += (uint32_t)snprintf(example + size, sizeof example - size, i > 0 ? " %u" : "%u",
                                   bad.first_refused.members[i]);
    table_row(table, "%s\t%" PRIu64 "\t%" PRIu64 " (0)\t%" PRIu64 " (%s)\t%s", shape->name, ways,
              ways - good.outcomes[DECODED_RIGHT], ways - bad.outcomes[DECODED_RIGHT], sound ? "0" : "some", example);
    return good.outcomes[DECODED_RIGHT] == ways && (bad.outcomes[DECODED_RIGHT] == ways) == sound &&
           bad.outcomes[DECODED_WRONG] + beyond.outcomes[DECODED_RIGHT] + beyond.outcomes[DECODED_WRONG] == 0;
}

static bool show_matrices(const struct measure_options *options, struct random *random)
{
    static const struct shape SHAPES[] = {{4, 2, "4+2"}, {10, 4, "10+4"}, {5, 5, "5+5"},   {6, 5, "6+5"},
                                          {5, 6, "5+6"}, {12, 6, "12+6"}, {21, 4, "21+4"}, {22, 4, "22+4"}};
    struct table table = {0};
    bool agrees = true;
    table_row(&table, "k+m\tways to lose m\tCauchy fails\tVandermonde fails\tas when these are lost");
    for (size_t i = 0; i < (options->quick ? 5 : sizeof SHAPES / sizeof *SHAPES); i++)
        agrees &= add_matrices(&table, &SHAPES[i], random);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    return agrees;
}

/* ---- what the space buys ---- */

static double chance_of_more_than_m(const struct shape *shape, double chance)
{
    double survives = 0;
    for (uint32_t lost = 0; lost <= shape->m; lost++)
        survives += (double)subset_count(lost, shape->k + shape->m) * pow(chance, lost) *
                    pow(1 - chance, shape->k + shape->m - lost);
    return 1 - survives;
}

static double lose_at_random(const struct coded *coded, uint32_t percent, uint32_t trials, struct random *random)
{
    uint32_t failures = 0;
    for (uint32_t trial = 0; trial < trials; trial++) {
        uint64_t lost = 0;
        for (uint32_t piece = 0; piece < coded->k + coded->m; piece++)
            lost |= (uint64_t)random_chance(random, percent, 100) << piece;
        failures += coded_decode(coded, lost, 0, false) != DECODED_RIGHT;
    }
    return (double)failures / trials;
}

static bool show_durability(const struct measure_options *options, struct random *random)
{
    static const struct shape SHAPES[] = {
        {1, 1, "2 copies"}, {1, 2, "3 copies"}, {4, 2, "4+2"}, {4, 4, "4+4"}, {10, 4, "10+4"}};
    static const uint32_t PERCENTS[] = {5, 10, 20, 30};
    uint32_t trials = options->quick ? 2000 : 20000;
    struct plot plot = {.title = "Copies and erasure codes",
                        .x = {"chance that a piece is lost, in %", false},
                        .y = {"chance that the data is lost, in %", true}};
    struct table table = {0};
    bool agrees = true;
    fprintf(options->tables, "\nThe chance in %% that the data is lost, over %u trials.\n\n", trials);
    table_row(&table, "code\tspace\teach piece lost with 5 %%\t10 %%\t20 %%\t30 %%");
    for (const struct shape *shape = SHAPES; shape < SHAPES + sizeof SHAPES / sizeof *SHAPES; shape++) {
        struct coded coded;
        char cells[4][40];
        coded_init(&coded, CODE_CAUCHY, shape->k, shape->m, random);
        for (size_t i = 0; i < 4; i++) {
            double found = lose_at_random(&coded, PERCENTS[i], trials, random);
            double expected = chance_of_more_than_m(shape, PERCENTS[i] / 100.0);
            agrees &= measure_share_fits(found, expected, trials);
            snprintf(cells[i], sizeof cells[i], "%.3f (%.3f)", 100 * found, 100 * expected);
            plot_point(&plot, shape->name, PLOT_MEASURED, PERCENTS[i], 100 * found);
            plot_point(&plot, shape->name, PLOT_THEORY, PERCENTS[i], 100 * expected);
        }
        table_row(&table, "%s\t%.1f\t%s\t%s\t%s\t%s", shape->name, (double)(shape->k + shape->m) / shape->k, cells[0],
                  cells[1], cells[2], cells[3]);
    }
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    if (options->plot != NULL)
        plot_write(&plot, 1, options->plot);
    return agrees;
}

/* ---- damage that nobody announces ---- */

static bool show_damage(const struct measure_options *options, struct random *random)
{
    static const char *const words[] = {[DECODED_RIGHT] = "the right data",
                                        [DECODING_REFUSED] = "an error",
                                        [DECODED_WRONG] = "wrong data and no error"};
    struct coded coded;
    coded_init(&coded, CODE_CAUCHY, 4, 2, random);
    enum decoding trusting = coded_decode(&coded, 1u << 0, 1u << 4, false);
    enum decoding checking = coded_decode(&coded, 1u << 0, 1u << 4, true);
    fprintf(options->tables,
            "\nOf 4+2 pieces, piece 0 is lost and piece 4 has a flipped bit. Decoding gives %s.\n"
            "With a checksum on each piece it gives %s.\n",
            words[trusting], words[checking]);
    return trusting == DECODED_WRONG && checking == DECODED_RIGHT;
}

static const char *run(const struct measure_options *options)
{
    struct random random;
    random_seed(&random, options->seed);
    bool agrees = show_matrices(options, &random);
    agrees &= show_durability(options, &random);
    agrees &= show_damage(options, &random);
    return agrees ? NULL : "an erasure code does not do what theory says (RS-1, RS-2, RS-3)";
}

const struct measurement erasure_measurement = {
    "erasure", "erasure codes under every pattern of losses, and the Vandermonde matrix that fails", run};
