/* The queues in which requests of the RESP front wait (core/park.h). A reason to wait needs one if it has a deadline,
 * or if its part must find those who wait.
 *
 * A turn resumes requests in this order, and those of one queue in the order in which they were parked. */
#ifndef LOCKSTEP_FRONT_RESP_WAIT_LIST_H
#define LOCKSTEP_FRONT_RESP_WAIT_LIST_H

enum park_queue_name {
    PARK_NOWHERE,
    PARK_USERS,     /* a command waits until the cluster has told its users (rights/rights_learn.c) */
    PARK_TIME,      /* a command is postponed (front_postpone) */
    PARK_COLD,      /* a command waits for a value from the disk (cold/cold_front.c) */
    PARK_ROOM,      /* a command waits until the node takes it; resume_with_room in core/front.c serves these */
    PARK_WAIT,      /* WAIT counts the copies of a write */
    PARK_TRIALS,    /* writes that were tried as reads must go through the log (core/front_trial.h) */
    PARK_SPAN_WAIT, /* a blocking command waits for keys of several shards (tx/span_wait.h) */
    PARK_DEFERRED,  /* requests are to be submitted again (tx/defer.c) */
    PARK_BATCH,     /* a pipeline over several shards waits for the next batch (tx/batch.c) */
    PARK_ERRAND,    /* a change of several groups goes on although its client has left (core/front_errand.h) */
    PARK_SNAPSHOT,  /* SYNC makes and sends its file (sync/sync_part.c) */
    PARK_QUEUES,
};

#endif
