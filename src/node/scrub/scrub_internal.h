/* The part that scrubs (node/node_scrub.h).
 *     scrub_part.c     where the kernel calls it; status and reports
 *     scrub_read.c     reading the files back
 *     scrub_missing.c  noticing between passes that one is gone
 *     scrub_repair.c   replacing those that are damaged
 *     scrub_slices.c   the commands at which members take digests
 *     scrub_verdict.c  comparing these, and what a member does that differs */
#ifndef LOCKSTEP_NODE_SCRUB_SCRUB_INTERNAL_H
#define LOCKSTEP_NODE_SCRUB_SCRUB_INTERNAL_H

#include "node/kernel/node_parts.h"
#include "node/node_scrub.h"
#include "node/scrub/scrub_rules.h"
#include "storage/file_check.h"

/* Of HEADER_NODE. */
enum scrub_message { SCRUB_DIGEST = 60, SCRUB_MAY_I_GO, SCRUB_YOU_MAY, SCRUB_MESSAGES_END };

/* A voter has few marks unsettled. But it keeps those of a whole pass, up to MARKS_KEPT_MAX, because no pass waits for
 * a replica, and one that lags must still find the voters' digests. */
enum { MARKS_KEPT_MIN = 64, MARKS_KEPT_MAX = 1024, VOTER_MARKS_OPEN_MAX = 8, MARK_VARIANTS_MAX = 3 };

/* ---- files ---- */

/* The small ones come first. A standby's point has the format of a checkpoint (storage/checkpoint_point.h). */
enum file_kind {
    FILE_IDENTITY,
    FILE_INVENTORY,
    FILE_GROUPS,
    FILE_JOINED,
    FILE_CHECKPOINT,
    FILE_SEGMENT,
    FILE_POINT,
    FILE_VALUES
};

struct scrub_file {
    enum file_kind kind;
    uint32_t group;  /* of a checkpoint or a value file */
    uint64_t number; /* the index of a checkpoint, the number of a segment, or the serial of a value file */
    uint64_t start;  /* of a value file */
};

struct reading {
    int64_t due_ns;  /* of the next pass */
    int64_t next_ns; /* of the next piece */
    int64_t piece_began_ns;
    uint64_t rate_bytes;      /* that was asked for; 0: that of the options */
    uint64_t mended_blocks;   /* by the mirror, when the pass began */
    struct scrub_file *files; /* that this pass has yet to read, the next one last; an array of base/array.h */
    uint32_t file_count, file_capacity;
    bool is_asked; /* the pass that is due or under way was asked for */
    bool is_open, is_fetching, has_fetched;
    uint32_t handle;
    struct file_check check;
    uint8_t *piece; /* FILE_CHECK_PIECE_BYTES, while a pass runs */
    void *piece_block;
};

struct repair {
    struct scrub_file file;
    int64_t found_ns;
};

/* ---- states ---- */

/* The digests of one slice. Masks have a bit for each place in the group's specification. */
struct mark {
    uint64_t index, digest;
    uint64_t comparison; /* as in struct member_scrub */
    int64_t settles_ns;  /* when it is judged although digests are missing */
    uint32_t instance;
    uint32_t heard, agree; /* this member is in both, if it has a place */
    struct variant {
        uint64_t digest;
        uint32_t holders;
    } variants[MARK_VARIANTS_MAX];
    bool is_first, is_last; /* of a pass */
};

struct member_scrub {
    /* The pass, as the last slice has left it. */
    int64_t due_ns;
    bool is_asked; /* by node_scrub_ask, since the last pass began */
    bool was_led;  /* it was a voter under another leader when it was asked */
    bool is_open;
    struct service_place next;
    uint64_t comparison; /* its number (scrub_counters.comparisons); 0: this member has missed some of it */

    struct mark *marks;           /* a ring, by their number; NULL until the first. An unused one has the index 0. */
    uint32_t mark_capacity;       /* of that ring */
    uint64_t mark_count, settled; /* all, and those that have been judged */
    uint64_t asked_marks;         /* mark_count after the pass that was asked for; UINT64_MAX until its last slice */
    uint64_t compared;            /* the `comparison` of the last pass that has been judged to its end */
    uint32_t late;                /* members that the last mark has waited for in vain */
    uint32_t reported;            /* members that have been reported as differing in this pass */
    bool is_sound;                /* a majority has agreed with all slices of this pass */
    bool is_disputed, is_outvoted;

    /* While it is outvoted: */
    uint64_t plea; /* the number of the last question */
    uint32_t spared_by;
    int64_t plead_ns;
    int64_t ask_ns; /* when a learner asks again for the digests that it lacks */

    /* While one of its checkpoints is damaged: */
    enum { SAVE_NONE, SAVE_WANTED, SAVE_BEGUN } save;

    /* From when to when records could not be read, while the member has stayed at this index. */
    struct {
        uint64_t index;
        int64_t since_ns, last_ns;
    } unreadable;
};

/* A follower keeps the rate that it was asked for, in case it comes to lead during the pass. If its leader was not
 * asked, it may owe that pass for hours, so the rate is forgotten after this long without progress. */
enum { ASKED_RATE_KEPT_S = 600 };

struct scrub {
    struct scrub_counters counters;
    struct reading reading;
    struct repair *repairs; /* an array of base/array.h */
    uint32_t repair_count, repair_capacity;
    int64_t repair_ns;
    int64_t missing_ns;   /* the directory is not listed again before */
    struct buffer joined; /* the host's note of how this node joined, which never changes; empty: there is none */

    /* A node has one of the groups that it leads compared at a time. */
    bool drives;
    uint32_t driven;   /* that group, or the last one */
    int64_t look_ns;   /* when another may be due */
    int64_t slice_ns;  /* no slice is proposed before */
    int64_t awaits_ns; /* until when the one that was proposed is waited for; 0: none is */
    uint64_t asked_rate_bytes;
    int64_t asked_moved_ns; /* when a pass was last asked for, or that pass last made progress */

    bool has_stopped;
    uint64_t report_count, last_report_seen;
    struct scrub_report reports[SCRUB_REPORTS_KEPT];
};

static inline struct scrub *scrub_of(const struct node *node)
{
    return node->parts[PART_scrub];
}

static inline struct member_scrub *member_scrub_of(const struct member *member)
{
    return member->parts[PART_scrub];
}

static inline struct mark *mark_at(const struct member_scrub *state, uint64_t number)
{
    return &state->marks[number % state->mark_capacity];
}

static inline bool member_is_led(const struct member *member)
{
    return member->orderer != 0 && member->orderer != member->spec->self;
}

/* Is the pass of the last node_scrub_ask yet to be judged? */
static inline bool member_owes_pass(const struct member *member)
{
    return member_scrub_of(member)->settled < member_scrub_of(member)->asked_marks;
}

static inline struct value_name scrub_values_name(const struct scrub_file *file)
{
    return (struct value_name){file->group, (uint32_t)file->number, file->start};
}

/* Would a start read the member's checkpoint file of that index? */
static inline bool member_starts_from(const struct member *member, uint64_t index)
{
    return index != 0 && (index == member->checkpoint_index || index == member->checkpoint_head.base.index);
}

/* scrub_part.c */
__attribute__((format(printf, 4, 5))) void scrub_report(struct node *node, enum scrub_news news, uint32_t about,
                                                        const char *format, ...);
/* When the next pass is due if one ends now. */
int64_t scrub_due_ns(const struct node *node);
/* How long so many bytes take at that rate, or with 0 at that of the options. */
int64_t scrub_pause_ns(const struct node *node, uint64_t bytes, uint64_t rate_bytes);

/* scrub_read.c */
void scrub_file_name(const struct scrub_file *file, char out[DISK_NAME_SIZE_MAX]);
/* Does the node depend on that file, or hold it ready? An older checkpoint counts as long as its group is here. */
bool scrub_file_is_in_use(const struct node *node, const struct scrub_file *file);
/* Is that checkpoint missed if it is gone? The member may be NULL. */
bool scrub_needs_checkpoint(const struct member *member, uint64_t index);
void scrub_read_turn(struct node *node);
int64_t scrub_read_next_ns(const struct node *node);
void scrub_read_complete(struct node *node, uint64_t token, int status);
void scrub_read_close(struct node *node);

/* scrub_missing.c */
wal_unreadable_fn scrub_note_unreadable; /* its context is the node */

/* scrub_repair.c */
/* `error` says what is wrong with it. */
void scrub_repair_begin(struct node *node, const struct scrub_file *file, int error);
void scrub_repair_turn(struct node *node);
void scrub_save_begun(struct member *member);
void scrub_saved(struct member *member);

/* scrub_slices.c */
/* Are there other members that should have the same state? */
bool member_has_equals(const struct member *member);
/* Proposes a command that changes nothing but the index. */
void member_nudge(struct member *member);
void scrub_drive_turn(struct node *node);
void scrub_propose(struct member *member);
int64_t scrub_propose_next_ns(const struct member *member);
bool scrub_execute(struct member *member, const struct delivery *delivery);

/* scrub_verdict.c */
/* The member has taken the digest of a slice at that index. */
void scrub_mark(struct member *member, uint64_t index, const struct service_slice *slice, bool is_first);
void scrub_receive(struct node *node, struct peer *from, const struct header *header, struct span body);
void scrub_verdict_turn(struct member *member);
int64_t scrub_verdict_next_ns(const struct member *member);

#endif
