/* The little programs that the members of the protocol mpi run, read from its settings.
 *
 *     program=ssend,recv.recv,ssend      calls between commas; programs between dots go to the members in turn
 *     buffering=yes                      a standard send returns without waiting for its receive
 *
 * A call is NAME, NAME:PEER or NAME:PEER:TAG. The members form a ring. PEER is `left`, `right`, a member's number from
 * 1, or for a receive `any`; by default sends go right, and receives come from the left. TAG is 0 to 9, by default 0,
 * or for a receive `any`. A sendrecv sends to PEER, and receives from the opposite side, or from that same number. */
#ifndef LOCKSTEP_PROTOCOL_PASS_MPI_PROGRAM_H
#define LOCKSTEP_PROTOCOL_PASS_MPI_PROGRAM_H

#include "contract/protocol.h"

enum { MPI_MEMBERS_MAX = 8, MPI_CALLS_MAX = 12, MPI_ANY = 255 };

enum mpi_trait {
    MPI_SENDS = 1,
    MPI_RECEIVES = 2,
    MPI_SYNCHRONOUS = 4, /* its send is complete when the receive has begun; without this, at once */
    MPI_STANDARD = 8,    /* the setting `buffering` decides that */
    MPI_BLOCKS = 16,     /* it returns when it is complete; without this, at once */
    MPI_WAITS = 32,      /* it returns when all earlier calls are complete, as MPI_Waitall does */
    MPI_PROBES = 64,
    MPI_COMPUTES = 128, /* it lets time pass */
};

struct mpi_primitive {
    const char *name;
    unsigned traits;
    const char *blocks, *resumes, *returns; /* notes */
};

struct mpi_call {
    const struct mpi_primitive *primitive;
    unsigned traits;       /* without MPI_STANDARD, which is resolved */
    uint8_t to, from, tag; /* places; `from` and `tag` may be MPI_ANY */
};

struct mpi_program {
    uint32_t count;
    struct mpi_call calls[MPI_CALLS_MAX + 1]; /* the last one is a wait that every program ends with */
};

/* The program of the member at that place. False: a sentence has been added to `why`. */
bool mpi_program_read(struct mpi_program *out, const struct group_spec *spec, uint32_t place, struct text *why);

#endif
