/* The state of the part `directory`, and what its files call of each other. Private to directory/. */
#ifndef LOCKSTEP_NODE_DIRECTORY_HOSTING_H
#define LOCKSTEP_NODE_DIRECTORY_HOSTING_H

#include "node/directory/directory.h"
#include "node/part.h"

enum { RETRY_S = 1 };

struct hosting {
    bool groups_undone; /* the note could not be written, or not all of it be done */
    int64_t groups_again_ns;
    int64_t lazy_ns;         /* when changes are noted that concern other nodes alone; 0: there are none */
    int64_t suspended_ns;    /* when the suspended members are looked at again */
    uint64_t resumed_count;  /* in this start */
    uint64_t replay_end;     /* with undecided groups: the last index of the first group's log when that started */
    struct member **leaving; /* dropped, but the disk still reads their memory */
    uint32_t leaving_count, leaving_capacity;
};

static inline struct hosting *hosting_of(const struct node *node)
{
    return node->parts[PART_directory];
}

static inline uint64_t last_index_of(const struct member *member)
{
    struct member_status status;
    member_status(member, &status);
    return status.last_index;
}

static inline bool disk_holds(const struct member *member)
{
    return (member->checkpointing.writer != NULL && checkpoint_busy(member->checkpointing.writer)) ||
           (member->adopting.writer != NULL && checkpoint_busy(member->adopting.writer));
}

/* groups_note.c. Once the note is written, `directory` is the node's. */
int node_groups_write_note(struct node *node, const struct directory *directory, uint64_t first_from);

/* groups_members.c */
void member_prepare_start(struct member *member, enum start_kind kind);
bool node_add_group(struct node *node, const struct directory_group *group);
void node_drop_member(struct node *node, uint32_t place);
void node_forget_group_files(struct node *node, uint32_t group);
bool node_group_is_leaving(const struct node *node, uint32_t group);
void node_end_leaving(struct node *node);
void node_leaving_complete(struct node *node, uint64_t token, int status);

/* groups_lost.c */
bool node_directory_is_news(const struct node *node, const struct directory *directory);
const struct directory *node_directory_kept(struct node *node, const struct directory *directory);

/* groups_suspend.c */
void node_drop_suspended(struct node *node, uint32_t place);
void node_suspend_turn(struct node *node);

#endif
