/* MPI's point-to-point primitives, and what it means for each that it has returned (CM-2).
 *
 * Every member is a rank, and runs the program of the group's settings (mpi_program.h). A request at the first member
 * starts a *job*, and is answered when every member has come to the end of its program.
 *
 * A send puts a MESSAGE on its way at once. The receiver considers a sender's messages in the order sent, and gives
 * each to the earliest posted receive that fits its source and tag. If the send is synchronous, the receiver then says
 * MATCHED, and only that completes the send. A standard send is synchronous or not, by the setting `buffering`.
 *
 * MPI-1: of two messages of one sender that fit a receive, it does not get the later while the earlier is pending.
 * MPI-2: of two receives that a message fits, the later does not get it while the earlier is pending.
 * MPI-3: the job does not deadlock. That is a property of the program, and the laboratory finds those that lack it.
 * MPI-4: a synchronous send is complete only after its receive has begun.
 *
 * Deviations: messages have no contents, there is one communicator, and the buffer of bsend is never full. While a job
 * lasts, the first member asks now and then for everything to be sent again, which stands in for a reliable transport.
 * Crashes are not masked. */
#ifndef LOCKSTEP_PROTOCOL_PASS_MPI_H
#define LOCKSTEP_PROTOCOL_PASS_MPI_H

#include "contract/lesson_ops.h"
#include "lessons/pass/mpi_program.h"

extern const struct protocol mpi_protocol;

/* ---- what the laboratory looks at ---- */

enum mpi_activity { MPI_BUSY, MPI_BLOCKED, MPI_FINISHED };

/* A set of messages between two members has a bit for each, in the order sent. */
struct mpi_standing {
    uint64_t job; /* 0: there was none yet */
    enum mpi_activity activity;
    uint32_t awaited;     /* bits by place: those whose receive a blocked member needs for one of its sends */
    uint32_t said, heard; /* different MESSAGEs and MATCHEDs of this job */
    uint32_t synchronised[MPI_MEMBERS_MAX]; /* by receiver: the synchronous sends that are complete */
    uint32_t taken[MPI_MEMBERS_MAX];        /* by sender: the messages that have found their receive */
};

void mpi_standing(const void *self, struct mpi_standing *out);

#endif
