/* `lockstep measure raid`: every set of lost disks, and every part of a write that a crash can leave (RED-4). */
#include "lab/redundancy/raid.h"

#include "base/random.h"
#include "lab/measure/measure.h"
#include "lab/sketch/sketch.h"
#include "admin/table.h"

enum { BLOCKS_MAX = RAID_DISKS * RAID_STRIPES };

/* Theory: how many of the sets of 1, 2 and 3 disks may be lost. RAID 10 bears those that spare one disk of each pair.
 */
static const struct level {
    unsigned number, survived[3];
} levels[] = {{0, {0, 0, 0}}, {1, {6, 15, 20}}, {5, {6, 0, 0}}, {6, {6, 15, 0}}, {10, {6, 12, 8}}};

struct volume {
    struct raid raid;
    unsigned count;
    uint8_t blocks[BLOCKS_MAX]; /* as they were acknowledged */
};

static struct volume filled(unsigned level, struct random *random)
{
    struct volume volume = {.raid.level = level, .count = raid_width(level) * RAID_STRIPES};
    for (unsigned i = 0; i < 2 * volume.count; i++) {
        unsigned block = i % volume.count;
        volume.blocks[block] = (uint8_t)random_below(random, 256);
        struct raid_write write = raid_prepare(&volume.raid, block, volume.blocks[block]);
        raid_apply(&volume.raid, &write, ~0u);
    }
    return volume;
}

/* Returns how many blocks, other than `spared`, read wrongly. */
static unsigned wrong_blocks(const struct volume *volume, unsigned lost, unsigned spared, bool *all_read)
{
    unsigned wrong = 0;
    *all_read = true;
    for (unsigned block = 0; block < volume->count; block++) {
        uint8_t value;
        if (!raid_read(&volume->raid, block, lost, &value))
            *all_read = false;
        else
            wrong += block != spared && value != volume->blocks[block];
    }
    return wrong;
}

/* The power fails in the write of each block, with each part of it done, and then each disk is lost. Counts the cases
 * in which a block that nobody was writing has changed. */
static unsigned holes(const struct volume *volume, bool journal, unsigned *cases)
{
    unsigned found = 0;
    *cases = 0;
    for (unsigned block = 0; block < volume->count; block++) {
        struct raid_write write = raid_prepare(&volume->raid, block, (uint8_t)(volume->blocks[block] + 1));
        for (unsigned done = 0; done < 1u << write.count; done++) {
            struct volume crashed = *volume;
            bool all_read;
            raid_apply(&crashed.raid, &write, done);
            if (journal) /* its record is replayed before anything is read */
                raid_apply(&crashed.raid, &write, ~0u);
            for (unsigned disk = 0; disk < RAID_DISKS; disk++, ++*cases)
                found += wrong_blocks(&crashed, 1u << disk, block, &all_read) > 0;
        }
    }
    return found;
}

static const char *add_level(struct table *table, const struct level *level, struct random *random)
{
    const struct volume volume = filled(level->number, random);
    unsigned survived[RAID_DISKS + 1] = {0}, wrong = 0, cases;
    for (unsigned lost = 0; lost < 1u << RAID_DISKS; lost++) {
        bool all_read;
        wrong += wrong_blocks(&volume, lost, BLOCKS_MAX, &all_read);
        survived[__builtin_popcount(lost)] += all_read;
    }
    const struct raid_write write = raid_prepare(&volume.raid, 0, 0);
    unsigned bare = holes(&volume, false, &cases), journalled = holes(&volume, true, &cases);
    table_row(table, "%u\t%u\t%u + %u\t%u (%u)\t%u (%u)\t%u (%u)\t%u of %u\t%u", level->number,
              raid_width(level->number), write.reads, write.count, survived[1], level->survived[0], survived[2],
              level->survived[1], survived[3], level->survived[2], bare, cases, journalled);
    if (wrong > 0)
        return "RAID-3: a read has returned wrong data";
    for (unsigned i = 0; i < 3; i++)
        if (survived[i + 1] != level->survived[i])
            return "RAID-1: a level survives other losses than theory says";
    if (journalled > 0 || (bare > 0) != (level->number == 5 || level->number == 6))
        return "RAID-2: the write hole is not exactly where parity has no journal";
    return NULL;
}

/* ---- the picture ---- */

enum { DRAWN_STRIPES = 4 };

/* Writes of the stripe's blocks tell what the disk holds of it: after the copies of a block come the parities. */
static void draw_block(const struct raid *raid, unsigned stripe, unsigned disk, unsigned lost, struct sketch *sketch)
{
    unsigned width = raid_width(raid->level);
    bool gone = (lost >> disk & 1) != 0;
    for (unsigned block = stripe * width; block < (stripe + 1) * width; block++) {
        const struct raid_write write = raid_prepare(raid, block, 0);
        uint8_t value;
        for (unsigned i = 0; i < write.count; i++) {
            if (write.disks[i] != disk)
                continue;
            if (write.reads > 0 && i > 0)
                sketch_cell(sketch, gone ? SKETCH_GREY : SKETCH_AMBER, "%c", i == 1 ? 'P' : 'Q');
            else
                sketch_cell(sketch,
                            !gone                                  ? SKETCH_BLUE
                            : raid_read(raid, block, lost, &value) ? SKETCH_GREEN
                                                                   : SKETCH_RED,
                            "%u", block + 1);
            return;
        }
    }
}

static void draw_level(const struct measure_options *options, unsigned level, unsigned lost, struct sketch *sketch)
{
    const struct raid raid = {.level = level};
    unsigned blocks = raid_width(level) * DRAWN_STRIPES, missing = 0;
    uint8_t value;
    for (unsigned block = 0; block < blocks; block++)
        missing += !raid_read(&raid, block, lost, &value);
    fprintf(options->tables, "  RAID %u loses %u of its first %u blocks\n", level, missing, blocks);
    sketch_add(sketch, (struct sketch_item){.kind = SKETCH_TABLE}, "RAID %u loses %u of %u blocks", level, missing,
               blocks);
    sketch_row(sketch);
    for (unsigned disk = 0; disk < RAID_DISKS; disk++)
        sketch_cell(sketch, SKETCH_BOLD, "%s%u", (lost >> disk & 1) != 0 ? "✗" : "D", disk + 1);
    for (unsigned stripe = 0; stripe < DRAWN_STRIPES; stripe++) {
        sketch_row(sketch);
        for (unsigned disk = 0; disk < RAID_DISKS; disk++)
            draw_block(&raid, stripe, disk, lost, sketch);
    }
}

static const char *draw(const struct measure_options *options, struct sketch *sketch)
{
    static const struct measure_list usual = {2, {2, 5}};
    static const struct {
        enum sketch_tone tone;
        const char *sign, *meaning;
    } legend[] = {{SKETCH_BLUE, "1", "a block of data"},
                  {SKETCH_AMBER, "P", "a parity of its row"},
                  {SKETCH_GREEN, "1", "lost, and recovered"},
                  {SKETCH_RED, "1", "lost for good"},
                  {SKETCH_GREY, "P", "a lost parity"}};
    const struct measure_list *lose = options->lose.count > 0 ? &options->lose : &usual;
    unsigned lost = 0;
    if (!measure_list_within(lose, 1, RAID_DISKS))
        return "--lose takes disks from 1 to 6";
    fputs("\nWithout disk", options->tables);
    for (uint32_t i = 0; i < lose->count; i++) {
        lost |= 1u << (lose->values[i] - 1);
        fprintf(options->tables, "%s%u", i > 0 ? " and " : " ", lose->values[i]);
    }
    fputs(":\n", options->tables);
    for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++)
        draw_level(options, levels[i].number, lost, sketch);
    sketch_add(sketch, (struct sketch_item){.kind = SKETCH_TABLE}, "D: a disk; ✗: it has failed");
    for (size_t i = 0; i < sizeof legend / sizeof legend[0]; i++) {
        sketch_row(sketch);
        sketch_cell(sketch, legend[i].tone, "%s", legend[i].sign);
        sketch_cell(sketch, SKETCH_PLAIN, "%s", legend[i].meaning);
    }
    return NULL;
}

static const char *run(const struct measure_options *options)
{
    struct table table = {0};
    struct random random;
    const char *wrong = NULL;
    random_seed(&random, options->seed);
    fputs("Six disks. Of the 6, 15 and 20 ways to lose one, two and three of them, so many lose no data (theory).\n\n",
          options->tables);
    table_row(&table, "level\tdisks of data\treads + writes\t1 lost\t2 lost\t3 lost\twrite holes\twith a journal");
    for (size_t i = 0; i < sizeof levels / sizeof levels[0] && wrong == NULL; i++)
        wrong = add_level(&table, &levels[i], &random);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    return wrong != NULL ? wrong
                         : measure_sketch(options, "RAID: where the blocks are, and what a loss of disks costs", draw);
}

const struct measurement raid_measurement = {"raid", "RAID levels, the write hole and its journal", run};
