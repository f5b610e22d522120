/* The commands that mend a finding (findings.h).
 *
 * A finding has "remedies", of which the operator picks one. A remedy is {when, steps}: a condition that only the
 * operator can decide, and shell commands in order. A step is {node, command}, to be run on the machine of that node,
 * or anywhere if the node is 0. What the cluster cannot know stands in the commands as a shell variable, and the
 * finding's "variables" explain each.
 *
 * The commands fit the way in which the nodes run: with systemctl and a file in conf.d under the packaged service, and
 * otherwise with the options of `lockstep server`. */
#ifndef LOCKSTEP_CLI_WATCH_REMEDIES_H
#define LOCKSTEP_CLI_WATCH_REMEDIES_H

#include "tools/watch/findings.h"

/* A finding to which remedies are being added, and its cluster. */
struct advice {
    const struct exam *exam;
    json_t *finding;
};

/* Options of a node, as names and values in turn. */
#define SETTINGS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Begins a remedy. The steps that follow belong to it. */
__attribute__((format(printf, 2, 3))) void remedy_begin(struct advice advice, const char *when, ...);
__attribute__((format(printf, 3, 4))) void remedy_step(struct advice advice, uint32_t node, const char *command, ...);

/* Quotes a text, if that is needed, so that the shell takes it as one word. */
struct phrase shell_word(const char *text);

/* ---- steps ---- */

/* Runs `lockstep WORDS` on the cluster. */
void step_lockstep(struct advice advice, const char *words);
/* The same with a last argument that is a user's text, and may begin with a dash. */
void step_lockstep_on(struct advice advice, const char *words, const char *text);
/* Gives up the reconfigurations of these groups, and no others. */
void step_cancel(struct advice advice, const json_t *groups);
/* Sends a command to one node with redis-cli. */
void step_redis(struct advice advice, const json_t *node, const char *words);
/* Changes a setting of a running node. */
void step_set(struct advice advice, const json_t *node, const char *name, const char *value);
/* Ends the process of a node that answers, and waits for that. */
void step_stop(struct advice advice, const json_t *node);
/* Ends a process that may not react. */
void step_kill(struct advice advice, const json_t *node);
/* `settings` may be NULL in the next two. */
void step_start(struct advice advice, uint32_t node, const char *const *settings);
void step_restart(struct advice advice, const json_t *node, const char *const *settings);
/* Starts a node with an empty directory in such a way that it cannot found another cluster. */
void step_rejoin(struct advice advice, uint32_t node);

/* ---- whole remedies ---- */

/* Starts those of the nodes that are down, if there are any. */
void remedy_start_down(struct advice advice, const json_t *ids);
/* Gives the node's place to a new machine. Without a quorum that cannot be done, and nothing is added. */
void remedy_replace(struct advice advice, uint32_t node, const char *when);
/* Copies the node's data to another disk. */
void remedy_move(struct advice advice, const json_t *node, const char *when);
/* Lets the node fetch its data from the others, onto another disk. */
void remedy_rebuild(struct advice advice, const json_t *node, const char *when);
/* Makes a new cluster from the nodes that are left. `lost` has the ids of those that `when` gives up. */
void remedy_recover(struct advice advice, const json_t *lost, const char *when);

/* Do the members of `default` other than this node form a quorum, so that it can come back with an empty directory? */
bool others_can_refill(const struct exam *exam, uint32_t node);
/* Does that hold in each of its other groups too? Only then may it give up a directory that it still has. */
bool others_can_refill_all(const struct exam *exam, uint32_t node);

#endif
