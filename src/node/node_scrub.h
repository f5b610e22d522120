/* Scrubbing: a node looks for damage that nothing else would notice in time, and repairs it (node/scrub/).
 *
 * A pass has two halves, which run side by side, each at the rate of the options. The node reads all its files back
 * from the disk. And it has the members of each group that it leads compare their state. */
#ifndef LOCKSTEP_NODE_NODE_SCRUB_H
#define LOCKSTEP_NODE_NODE_SCRUB_H

#include "node/node.h"

enum {
    SCRUB_RATE_BYTES = 16 << 20,  /* the default of node_options.scrub_rate_bytes, */
    SCRUB_SLICE_BYTES = 64 << 10, /* and of scrub_slice_bytes */
    SCRUB_RATE_BYTES_MIN = 64 << 10,
    SCRUB_RATE_BYTES_MAX = 1 << 30,
    SCRUB_REPORTS_KEPT = 16,
    SCRUB_REPORT_SIZE = 240,
};

/* Since the node began. */
struct scrub_counters {
    uint64_t passes;           /* over the files, that have ended */
    int64_t last_pass_wall_ns; /* when the last one did; 0: none has */
    uint64_t read_files, read_bytes;
    uint64_t asked_bytes; /* the bytes read or compared that brought a requested pass closer to its end */
    uint64_t comparisons; /* the passes over a group that have begun here, which are numbered from 1 in that order */
    uint64_t damaged_files, repaired_files;
    uint64_t compared_groups, compared_bytes; /* of this node's members; a group counts at the end of its pass */
    uint64_t slices, slices_partial;          /* all, and those for which not every member's digest has come */
    uint64_t differences;                     /* slices in which a member differed from this node's */
    uint64_t refills;                         /* groups whose state this start has given up, because it differed */
};

struct scrub_status {
    struct scrub_counters counters;
    bool reads;                /* a pass over the files is due or under way, */
    uint32_t files_left;       /* and has so many to go */
    uint32_t groups_left;      /* that are being compared, or are due and not led by another node */
    bool asked_left;           /* some of these files or groups belong to a pass that was asked for */
    uint32_t unrepaired;       /* files that are known to be damaged */
    uint32_t groups_outvoted;  /* in which this node's member differs from a majority, and cannot be spared yet */
    uint32_t groups_disputed;  /* in which members differ, and no majority agrees */
    uint64_t last_report_seen; /* the latest report when a pass was asked for last */
    /* If all that is left of the request are groups that other nodes lead, each of them has ended a whole comparison
     * with at least this number. Otherwise it is 0. */
    uint64_t left_compared;
};
struct scrub_status node_scrub_status(const struct node *node);
/* That one counter, without a look at every member. */
uint64_t node_scrub_passes(const struct node *node);

/* Begins a pass now, at that rate in bytes a second, or with 0 at that of the options. One that is under way begins
 * again. A door may call this. */
void node_scrub_ask(struct node *node, uint64_t rate_bytes);
/* The same for the half that reads the files. */
void node_scrub_ask_files(struct node *node, uint64_t rate_bytes);
/* Looks whether a file has been deleted, or the end of the log truncated, and begins its repair. It reads no file, so a
 * host may call it once a second, between turns. */
void node_scrub_find_missing(struct node *node);

enum scrub_news { SCRUB_DAMAGED, SCRUB_REPAIRED, SCRUB_DIFFERS, SCRUB_OUTVOTED, SCRUB_DISPUTED, SCRUB_REFILLED };

/* What was found or done, as a sentence without its end. */
struct scrub_report {
    enum scrub_news news;
    uint32_t node; /* whose file or state it is about */
    int64_t wall_ns;
    char text[SCRUB_REPORT_SIZE];
};
/* How many there have been. */
uint64_t node_scrub_reports(const struct node *node);
/* They are numbered from 1. NULL: that one is yet to come, or is not among the last SCRUB_REPORTS_KEPT. */
const struct scrub_report *node_scrub_report(const struct node *node, uint64_t number);

/* The node has stopped in order to be refilled, because the state of a group here differs from the majority's. */
bool node_scrub_has_stopped(const struct node *node);

#endif
