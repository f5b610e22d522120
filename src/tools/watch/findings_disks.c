/* Findings about a node's disk (findings.h). */
#include <errno.h>
#include <math.h>
#include <string.h>

#include "base/error.h"
#include "tools/watch/remedies.h"
#include "tools/watch/survey.h"
#include "tools/watch/tally.h"

enum {
    DISK_SLOW_US = 25000,
    DISK_STALLED_US = 1000000,
    DISK_REMEMBERED_MS = 600000, /* an idle disk is judged by its last writes for so long */
    ROOM_LITTLE_PERCENT = 10,
    ROOM_AMPLE_GIB = 4,
    LOG_ROOM_MIN = 1 << 20,
    SEGMENT_BYTES = 8 << 20,
};

bool disk_is_stalled(const json_t *node)
{
    return figure(node, .disk.waiting_us) > DISK_STALLED_US;
}

/* The figures of the directory whose disk has the least room. */
static const json_t *fullest_of(const json_t *node)
{
    const json_t *fullest = figure_at(node, .disk);
    FOR_EACH (side, figure_list(node, .mirror))
        if (figure_holds(side, .current) && figure(side, .free_bytes) < figure(fullest, .free_bytes))
            fullest = side;
    return fullest;
}

/* A log that refuses what does not fit keeps its last bytes for ever. */
bool disk_is_full(const json_t *node)
{
    return figure_holds(node, .disk.full) ||
           (figure(node, .disk.log_room_bytes) < LOG_ROOM_MIN && figure(fullest_of(node), .free_bytes) < SEGMENT_BYTES);
}

static void look_at_writes(const struct exam *exam, const json_t *node, uint32_t id)
{
    static const char advice[] = "See what else uses that device (iostat -x 1) and whether it fails (dmesg); give the "
                                 "directory an SSD of its own.";
    const char *directory = figure_text(node, .disk.path);
    const char *awaited = figure_text(node, .disk.waiting_directory); /* only if it is the other side of a mirror */
    double usual_us = figure(node, .disk.writes.usual_us), worst_us = figure(node, .disk.writes.worst_us);
    json_t *finding;
    if (disk_is_stalled(node))
        finding = finding_add(
            exam, FINDING_STALLED_DISK, id, "node %u has been waiting for %s for a write to %.300s\n%s", id,
            amount_of_us(figure(node, .disk.waiting_us)).text, awaited[0] != '\0' ? awaited : directory, advice);
    else if (usual_us > DISK_SLOW_US && figure(node, .disk.writes.age_ms) < DISK_REMEMBERED_MS)
        finding = finding_add(exam, FINDING_SLOW_DISK, id, "node %u takes %s for a durable write to %.300s\n%s", id,
                              amount_of_us(usual_us).text, directory, advice);
    else if (worst_us > DISK_STALLED_US)
        finding = finding_add(exam, FINDING_SLOW_DISK, id,
                              "node %u took %s for one write to %.300s within the last minute\n%s", id,
                              amount_of_us(worst_us).text, directory, advice);
    else
        return;
    if (disk_is_stalled(node) && others_can_refill_all(exam, id))
        remedy_rebuild((struct advice){exam, finding}, node, "If the disk does not recover");
    else
        remedy_move((struct advice){exam, finding}, node, "If the disk stays slow");
}

/* Of the three findings about space, a node gets only the most serious. */
static json_t *finding_of_room(const struct exam *exam, const json_t *node, uint32_t id, const json_t *unsaved)
{
    const json_t *disk = fullest_of(node);
    const char *directory = figure_text(disk, .path);
    double free_bytes = figure(disk, .free_bytes), bytes = figure(disk, .bytes);
    double little_bytes = fmin(bytes * ROOM_LITTLE_PERCENT / 100, ROOM_AMPLE_GIB * 0x1p30);
    double checkpoint_bytes = data_exceeds_memory(node) ? figure(node, .data.in_memory_bytes) /* no cold values */
                                                        : figure(node, .info.used_memory_dataset);
    bool for_checkpoint = !(free_bytes < checkpoint_bytes);
    if (disk_is_full(node))
        return finding_add(exam, FINDING_FULL_DIRECTORY, id,
                           "node %u refuses writes: there is no room in %.300s (%s free)\n"
                           "Make room on that file system, or lift its quota or ulimit -f; the node goes on by itself. "
                           "Delete none of its files.",
                           id, directory, amount_of_bytes(free_bytes).text);
    if (json_array_size(unsaved) > 0)
        return finding_add(exam, FINDING_CHECKPOINT_FAILED, id,
                           "node %u could not write its last checkpoint of %s to %.300s (%s free), so its log keeps "
                           "growing\nMake room on that file system. The node's log gives the error.",
                           id, tally_groups(unsaved).text, directory, amount_of_bytes(free_bytes).text);
    if (!(bytes > 0 && (free_bytes < little_bytes || !for_checkpoint)))
        return NULL;
    return finding_add(
        exam, FINDING_LITTLE_ROOM, id,
        "node %u has %s of %s left for %.300s%s\n"
        "Make room on that file system, enlarge it, or lower --log-size. Delete none of the node's files.",
        id, amount_of_bytes(free_bytes).text, amount_of_bytes(bytes).text, directory,
        for_checkpoint ? "" : ", less than a checkpoint of its data may take");
}

static void look_at_room(const struct exam *exam, const json_t *node, uint32_t id)
{
    json_t *unsaved = json_array();
    FOR_EACH (group, figure_list(node, .groups))
        if (figure_holds(group, .checkpoint_failed))
            json_array_append(unsaved, group);
    json_t *finding = finding_of_room(exam, node, id, unsaved);
    if (finding != NULL && figure_at(node, .mirror) == NULL)
        remedy_move((struct advice){exam, finding}, node, "If no room can be made");
    json_decref(unsaved);
}

static void look_at_medium(const struct exam *exam, const json_t *node, uint32_t id)
{
    if (!figure_holds(node, .disk.in_memory) || figure_holds(node, .gateway))
        return;
    json_t *finding =
        finding_add(exam, FINDING_TMPFS, id,
                    "data of node %u is %.300s, on tmpfs: a reboot loses it\nMove the directory to a disk.", id,
                    figure_text(node, .disk.path));
    remedy_move((struct advice){exam, finding}, node, "If the data matters");
}

/* The node's files and those of the host have their own words for it. */
static bool lacks_room(const json_t *side)
{
    const char *reason = figure_text(side, .reason);
    return strstr(reason, error_text(ERROR_NO_SPACE)) != NULL || strstr(reason, strerror(ENOSPC)) != NULL ||
           strstr(reason, strerror(EDQUOT)) != NULL;
}

/* Nothing is wrong with such a side's disk. */
static bool awaits_scrubbing(const json_t *side)
{
    return strstr(figure_text(side, .reason), " scrubbing") != NULL;
}

static void look_at_side(const struct exam *exam, uint32_t id, const json_t *side, const json_t *other)
{
    const char *path = figure_text(side, .path), *other_path = figure_text(other, .path);
    if (strcmp(figure_text(side, .state), "filling") == 0) {
        finding_add(exam, FINDING_MIRROR, id,
                    "node %u is filling %.300s, with %s of %s to go; until then its only copy is %.300s\n"
                    "Wait, and leave both disks in place.",
                    id, path, amount_of_bytes(figure(side, .left_bytes)).text,
                    amount_of_bytes(figure(side, .total_bytes)).text, other_path);
    } else if (!figure_holds(side, .current) && lacks_room(side)) {
        finding_add(exam, FINDING_MIRROR, id,
                    "node %u has its only copy in %.300s, because %.300s is away: %.300s\n"
                    "Make room on the full file system, enlarge it, or lift its quota: each side must hold all of the "
                    "node's files. The node tries again by itself within about a minute.",
                    id, other_path, path, figure_text(side, .reason));
    } else if (!figure_holds(side, .current) && awaits_scrubbing(side)) {
        finding_add(exam, FINDING_MIRROR, id,
                    "node %u has its only copy in %.300s, because %.300s is away: %.300s\n"
                    "Wait, and leave both disks in place. If a file stays damaged, save a backup, and do not restart "
                    "the node: a repair needs free space and a quorum.",
                    id, other_path, path, figure_text(side, .reason));
    } else if (!figure_holds(side, .current)) {
        struct advice advice = {
            exam, finding_add(exam, FINDING_MIRROR, id,
                              "node %u has its only copy in %.300s, because %.300s is away: %.300s\n"
                              "Repair or replace that disk (dmesg). The node fills the directory by itself, once it is "
                              "empty or has its former contents.",
                              id, other_path, path, figure_text(side, .reason))};
        remedy_begin(advice, "If a sound disk is mounted, and the directory is missing");
        remedy_step(advice, id, "mkdir -p -m 0750 %s", shell_word(path).text);
        remedy_step(advice, id, "chown --reference=%s %s", shell_word(other_path).text, shell_word(path).text);
    } else if (figure_holds(side, .in_memory) && strcmp(figure_text(side, .side), "mirror") == 0) {
        finding_add(
            exam, FINDING_TMPFS, id,
            "the mirror of node %u is %.300s, on tmpfs: after a reboot the node cannot tell whether its data is "
            "current\nPut the mirror on a disk.",
            id, path);
    }
}

void findings_of_disks(const struct exam *exam)
{
    FOR_EACH (node, exam->nodes) {
        look_at_writes(exam, node, figure_id(node, .node));
        look_at_room(exam, node, figure_id(node, .node));
        look_at_medium(exam, node, figure_id(node, .node));
        const json_t *sides = figure_at(node, .mirror);
        for (size_t i = 0; i < 2 && json_array_size(sides) == 2; i++)
            look_at_side(exam, figure_id(node, .node), json_array_get(sides, i), json_array_get(sides, 1 - i));
    }
}
