/* `lockstep measure stable`: a crash at every step of a write and of its recovery, and then decay (REC-1). */
#include "lab/redundancy/stable.h"

#include "lab/measure/measure.h"
#include "lab/sketch/sketch.h"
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

/* ---- the picture ---- */

static void draw_disks(struct sketch *sketch, const struct stable *block)
{
    static const char *const names[] = {[STABLE_OLD] = "old", [STABLE_NEW] = "new", [STABLE_BAD] = "bad"};
    static const enum sketch_tone tones[] = {
        [STABLE_OLD] = SKETCH_BLUE, [STABLE_NEW] = SKETCH_GREEN, [STABLE_BAD] = SKETCH_RED};
    for (unsigned disk = 0; disk < 2; disk++)
        sketch_cell(sketch, tones[block->copies[disk]], "%s", names[block->copies[disk]]);
}

static void draw_recovery(struct sketch *sketch, const char *when, struct stable block)
{
    const struct stable before = block;
    stable_recover(&block, STABLE_RECOVERY_STEPS);
    sketch_row(sketch);
    sketch_cell(sketch, SKETCH_PLAIN, "%s", when);
    draw_disks(sketch, &before);
    sketch_cell(sketch, SKETCH_PLAIN, "%s",
                block.copies[0] != before.copies[0]   ? "copies 2 to 1"
                : block.copies[1] != before.copies[1] ? "copies 1 to 2"
                : block.copies[0] == STABLE_BAD       ? "has no good copy"
                                                      : "does nothing");
    draw_disks(sketch, &block);
}

static struct stable after_crash(unsigned steps, bool at_once)
{
    struct stable block = {{STABLE_OLD, STABLE_OLD}};
    stable_write(&block, steps, at_once);
    return block;
}

static const char *draw(const struct measure_options *options, struct sketch *sketch)
{
    static const char *const heads[] = {"what happens", "disk 1", "disk 2", "recovery", "disk 1", "disk 2"};
    static const char *const crashes[STABLE_WRITE_STEPS + 1] = {
        "a crash before the write", "a crash while disk 1 is written", "a crash between the two writes",
        "a crash while disk 2 is written", "a crash after both"};
    (void)options;
    sketch_add(sketch, (struct sketch_item){.kind = SKETCH_TABLE}, "%s", "");
    sketch_row(sketch);
    for (size_t i = 0; i < sizeof heads / sizeof heads[0]; i++)
        sketch_cell(sketch, SKETCH_BOLD, "%s", heads[i]);
    for (unsigned steps = 0; steps <= STABLE_WRITE_STEPS; steps++)
        draw_recovery(sketch, crashes[steps], after_crash(steps, false));
    draw_recovery(sketch, "disk 1 decays", (struct stable){{STABLE_BAD, STABLE_NEW}});
    sketch_row(sketch);
    sketch_cell(sketch, SKETCH_BOLD, "against the rules");
    draw_recovery(sketch, "a crash while both are written", after_crash(2, true));
    draw_recovery(sketch, "both decay, with no scrubbing between", (struct stable){{STABLE_BAD, STABLE_BAD}});
    sketch_remark(sketch, "bad: the copy's checksum is wrong");
    return NULL;
}

static const char *run(const struct measure_options *options)
{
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
    return wrong != NULL ? wrong : measure_sketch(options, "stable storage: a block on two disks", draw);
}

const struct measurement stable_measurement = {"stable", "stable storage, with a crash at every step", run};
