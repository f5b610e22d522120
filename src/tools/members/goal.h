/* Bringing groups to the members and leaders that were asked for.
 *
 * A goal says how a group is to be, not what is to be done, and each step follows from what the nodes say now. So
 * nothing is kept here, and a command that was cut short can be given again. */
#ifndef LOCKSTEP_CLI_MEMBERS_GOAL_H
#define LOCKSTEP_CLI_MEMBERS_GOAL_H

#include "admin/reach.h"
#include "tools/members/census.h"
#include "tools/subcommand.h"

struct swap {
    uint32_t old, new;
};

struct goal {
    uint32_t group;
    struct node_set come, go;
    uint32_t k;      /* PLAN_K_KEPT: as the group has it */
    uint32_t leader; /* 0: any */
    bool cancels;    /* a plan for something else; otherwise that is an error */
    bool stays;      /* those that go from `default` become its followers */
    /* Members whose places are passed on. The goal fails if one of them leaves without that. */
    uint32_t swap_count;
    struct swap swaps[ROSTER_MEMBERS_MAX];
};

struct pursuit {
    const struct subcommand *command;
    const char *group; /* NULL: all */
    int64_t timeout_ns;
    const char *k;
    bool json;
    bool has_drained; /* so a refusal cannot say that nothing was changed */
    struct census census;
    uint32_t goal_count;
    struct goal goals[DIRECTORY_GROUPS_MAX + 2];
};

/* Of `member` and `leader`. */
extern const struct option pursuit_options[];

/* The one pursuit of this process, zeroed. It is too large to be static, since every subcommand would then need its
 * address space. Ends the process if there is no memory. */
struct pursuit *pursuit_make(const struct subcommand *command);
/* Reads the options; returns the number of other arguments. */
int pursuit_read(struct pursuit *pursuit, const struct subcommand *command, int argc, char **argv);
/* An argument that is a node's number; another ends the process. */
uint32_t pursuit_node(const struct pursuit *pursuit, const char *word);

/* The others return false when they have said on standard error what failed. */
__attribute__((format(printf, 2, 3))) bool pursuit_fail(const struct pursuit *pursuit, const char *format, ...);
/* The first census. */
bool pursuit_begin(struct pursuit *pursuit);
/* The place-th group that the command is about; NULL behind the last. */
const struct listed_group *pursuit_group(const struct pursuit *pursuit, uint32_t place);
/* Asks whether all goals would be accepted, and changes nothing. */
bool pursuit_check(struct pursuit *pursuit);
/* Reaches one goal after the other, or of many some at a time, and prints how far each is. */
bool pursuit_run(struct pursuit *pursuit);

#endif
