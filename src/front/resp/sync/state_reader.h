/* Reads the service's bytes of a checkpoint of `default`, and the cold values whose places they have.
 *
 * Such a checkpoint is wrapped, and its value files follow it as frames (node/kernel/node_annex.h). They stay readable
 * for as long as the checkpoint does, whatever becomes of the keys meanwhile. */
#ifndef LOCKSTEP_FRONT_RESP_SYNC_STATE_READER_H
#define LOCKSTEP_FRONT_RESP_SYNC_STATE_READER_H

#include "contract/cold.h"

struct node;
struct state_reader;

/* At index 0 there is no checkpoint, and so there are no bytes. NULL: the heap is full. */
struct state_reader *state_reader_create(struct node *node, struct heap *heap, uint64_t index);
/* NULL is ignored. */
void state_reader_free(struct state_reader *reader);

/* Replaces the content of `out` by the next bytes, which may be none for now. They complete at most one record that has
 * the place of a cold value. False: all have been read, or there is an error. */
bool state_reader_next(struct state_reader *reader, struct buffer *out);
void state_reader_rewind(struct state_reader *reader);
/* It only claims, reads and releases places, and lives as long as the reader. */
const struct cold_door *state_reader_door(const struct state_reader *reader);

/* 0, or the first error of any read, also through the door. */
int state_reader_error(const struct state_reader *reader);
/* How many pieces it has had the node read. */
uint64_t state_reader_reads(const struct state_reader *reader);
/* The node keeps a checkpoint that was replaced only while somebody reads it. */
void state_reader_hold(struct state_reader *reader);

#endif
