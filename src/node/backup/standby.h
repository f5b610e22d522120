/* A *standby* is a replica of all groups. Its disk always has a point (marker_internal.h), once it has had one, so that
 * `lockstep recover --promote` tears no transaction. Private to backup/.
 *
 * A group's stream reaches back to its last checkpoint. So the point is lost when a group finishes a later checkpoint,
 * adopts one, or is dropped, and each of these waits for one of two things:
 *
 *   - A later round is whole in all groups, and durable here. That is the usual case, and costs no write.
 *   - All streams have been copied into one file (standby_copy.c). That is done if no such round comes soon, as when a
 *     group is down, and before an adoption, since a group that needs one sees no more rounds. Nothing waits while the
 *     file is there, so the log stays as short as ever. It is removed when the streams have a point again, and no
 *     group is about to adopt a checkpoint.
 *
 * A standby that has no room for the file, or cannot read its own streams, says so and goes on without a point.
 *
 * The replicas of a site may *share* the shards. Then the point is the site's: a round that is whole, for each shard,
 * at one of them at least. They tell each other which rounds they have (standby_site.c), and each *promises* to keep
 * those until it knows of a later point, in its streams or in its file. A node counts only rounds that were promised.
 * So the latest round that any node has counted as a point is on the site's disks.
 *
 * A node that has the file, or no point yet, promises nothing, since it has no second file to fall back on. Only when
 * the reports show a round that could be a point does it promise, and its streams wait. If that comes to nothing, it
 * stops promising, and goes on once the others must have heard of that. */
#ifndef LOCKSTEP_NODE_BACKUP_STANDBY_H
#define LOCKSTEP_NODE_BACKUP_STANDBY_H

#include "node/backup/node_backup.h"
#include "node/part.h"

/* The latest rounds that were whole in one group's stream here. */
struct whole_rounds {
    uint64_t newest, bits; /* bit i stands for round newest - i */
    uint64_t position;     /* of the record that has ended the newest */
    /* All of them found these in the state. */
    uint64_t directory_version;
    uint32_t slots_end;
    uint32_t next_group; /* in the first group: the newest had no group with this or a higher number */

    uint64_t lost;       /* the rounds up to this one have begun before the checkpoint */
    uint64_t saving;     /* the same for the checkpoint that is being written */
    uint64_t alone_from; /* in the first group: it has been seen alone before this position; 0: it has not */
    uint64_t stuck_at;   /* the index that the group lacked when it last needed an adoption; 0: it never did */
    int64_t waits_ns;    /* since when the group waits for a round; 0: it does not */
    bool leaves;         /* another node of the site takes the shard over, so this copy offers no more rounds */
    uint64_t offered;    /* the newest round before that */
};

enum { STANDBY_SITE_REPORT = 44 }; /* of HEADER_NODE */

struct standby_site {
    struct site_node {
        uint32_t id;
        int64_t heard_ns;
        bool promises;
        uint64_t capacity_bytes;
        struct buffer rows;
    } * nodes; /* the last report of each, this one included */
    uint32_t count, capacity;
    uint32_t sent_digest;
    int64_t repeat_ns;
};

enum point_place { POINT_UNKNOWN, POINT_IN_STREAMS, POINT_BEING_COPIED, POINT_IN_FILE, POINT_NOWHERE };

struct standby {
    enum point_place place;
    int64_t look_ns, ask_ns; /* it looks for a point, and asks for a round, no earlier */
    uint64_t filed_round;    /* the newest that may be in the file and nowhere else, or that could not be copied */
    /* These three are for a node that shares the shards. */
    struct standby_site site;
    int64_t promised_ns; /* when it last promised without a point in its streams; 0: it is bound by no such promise */
    int64_t silent_until_ns; /* it makes no such promise before then */
    struct point_copy {
        struct checkpoint_writer *writer;
        int result; /* as of checkpoint_complete */
        bool finishing;
        int64_t piece_ns;
        uint32_t group;             /* that is being copied, or the lowest that may be next */
        bool in_group;              /* its ARCHIVE_GROUP has been written, and these are known: */
        uint64_t base, size, last;  /* the checkpoint's index, the size of its state, the stream's last index */
        uint64_t offset, delivered; /* how far the state and the deliveries have been copied */
    } copy;
};

/* standby.c */
/* A round ends whole, and the state is still that of its marker. */
void member_note_whole_round(struct member *member);
void member_standby_save_begun(struct member *member);
/* For node_part.keeps_stream. */
bool member_keeps_point(struct member *member, enum stream_loss loss);
void node_standby_turn(struct node *node);
int64_t node_standby_next_ns(const struct node *node);
/* The rounds that are whole and durable in its stream: bit i stands for round whole_rounds.newest - i. */
uint64_t member_kept_rounds(const struct member *member);

/* standby_site.c, beside standby_site.h */
void node_site_report(struct node *node, bool promises);
void node_site_receive(struct node *node, struct peer *from, const struct header *header, struct span body);
bool node_site_hears_all(const struct node *node);
/* The rounds that the other nodes have, or have promised, of that shard with these slots. Bit i: `round` - i. */
uint64_t node_site_rounds(const struct node *node, uint32_t group, uint32_t slots_end, uint64_t round, bool promised);

/* standby_copy.c */
/* 0 or a negative error. */
int point_copy_begin(struct node *node);
/* Copies a piece, if one is due. 1: the file is durable; 0: it goes on; negative: it has failed, and left nothing. */
int point_copy_turn(struct node *node);
int64_t point_copy_next_ns(const struct node *node);
void point_copy_complete(struct node *node, uint64_t token, int status);
void point_copy_close(struct node *node);

#endif
