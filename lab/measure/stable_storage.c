/* `lockstep measure stable`: a crash at every step of a write and of its recovery, and then decay (REC-1). */
#include "lab/redundancy/stable.h"

#include "lab/measure/measure.h"
#include "admin/table.h"

static const struct variant {
    const char *name;
    bool at_once, scrubs, loses; /* the last is theory */
} variants[] = {
    {"stable storage", false, true, false},
    {"both copies at once", true, true, true},
    {"without scrubbing", false, false, true},
};

/* One disk decays, and later the other. Scrubbing is recovery between the two. */
static enum stable_copy outcome(const struct variant *variant, unsigned written, unsigned recovered, unsigned decayed)
{
    struct stable block = {{STABLE_OLD, STABLE_OLD}};
    stable_write(&block, written, variant->at_once);
    stable_recover(&block, recovered);
    stable_recover(&block, STABLE_RECOVERY_STEPS);
    block.copies[decayed] = STABLE_BAD;
    if (variant->scrubs)
        stable_recover(&block, STABLE_RECOVERY_STEPS);
    block.copies[1 - decayed] = STABLE_BAD;
    stable_recover(&block, STABLE_RECOVERY_STEPS);
    return block.copies[0] == block.copies[1] ? block.copies[0] : STABLE_BAD;
}

static const char *run(const struct measure_options *options)
{
    if (options->plot != NULL)
        return "stable has nothing to draw; leave out --plot";
    struct table table = {0};
    const char *wrong = NULL;
    table_row(&table, "variant\tcases\told value\tnew value\tlost\ttheory");
    for (const struct variant *variant = variants; variant < variants + sizeof variants / sizeof *variants; variant++) {
        unsigned counts[STABLE_BAD + 1] = {0}, cases = 0;
        for (unsigned written = 0; written <= STABLE_WRITE_STEPS; written++) {
            for (unsigned later = 0; later < 2 * (STABLE_RECOVERY_STEPS + 1); later++, cases++) {
                enum stable_copy left = outcome(variant, written, later / 2, later % 2);
                counts[left]++;
                if (written == STABLE_WRITE_STEPS && left == STABLE_OLD)
                    wrong = "SS-2: an acknowledged write was undone";
            }
        }
        table_row(&table, "%s\t%u\t%u\t%u\t%u\t%s", variant->name, cases, counts[STABLE_OLD], counts[STABLE_NEW],
                  counts[STABLE_BAD], variant->loses ? "loses the block" : "never loses it");
        if ((counts[STABLE_BAD] > 0) != variant->loses)
            wrong = "SS-1: the block is not lost exactly where a rule is broken";
    }
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    return wrong;
}

const struct measurement stable_measurement = {"stable", "stable storage, with a crash at every step", run};
