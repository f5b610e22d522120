/* The writes of an import, each executed exactly once, whatever becomes of nodes and connections.
 *
 * They go in numbered transactions, one at a time. Each watches the key BATCH_MARK and leaves its number there. So the
 * key says whether one without an answer has happened, and of two copies on their way only one can. While the
 * cluster executes one, the next is put together. */
#ifndef LOCKSTEP_CLI_MOVING_BATCH_H
#define LOCKSTEP_CLI_MOVING_BATCH_H

#include "service/kv/kv_import.h"
#include "tools/common/remote.h"

#define BATCH_MARK KV_IMPORT_KEY

struct batch {
    struct remote *remote;
    struct requests writes; /* of the next transaction; batch_select comes first */
    bool indivisible;       /* batch_divide does nothing */
    size_t piece_size;      /* that a command should not exceed by much */
    int64_t number;         /* in the mark; 0: there is none */

    int64_t db, word_size_max, request_size_max;
    struct buffer divisions;      /* where batch_divide could have committed, each a struct division (batch.c) */
    struct buffer errors_allowed; /* the places of such commands among the writes, each a size_t */

    struct batch *sent;  /* the transaction that the cluster is working on, if it has writes */
    int64_t next_number; /* that this transaction leaves in the mark */
};

/* Writes nothing. */
void batch_open(struct batch *batch, struct remote *remote);
/* Tells the cluster that an import is under way, and sets the mark; with `flush`, in a cluster that it has emptied. */
void batch_begin(struct batch *batch, bool flush);
void batch_select(struct batch *batch, int64_t db);
/* The next command that is added may get an ERR. */
void batch_allow_error(struct batch *batch);
/* Fail if the cluster does not take that command; or, in a write to that key, an argument of that size, or so many
 * words of that size together. */
void batch_refuse_oversized(const struct batch *batch, const struct request_words *words);
void batch_refuse_size(const struct batch *batch, struct span key, size_t size);
void batch_refuse_sum(const struct batch *batch, struct span key, size_t words, size_t size);
/* Between two commands: sends the writes if enough have gathered. Nobody else may use the remote until batch_commit. */
void batch_divide(struct batch *batch);
/* If the cluster refuses the writes as one transaction, they go one by one, as far as batch_divide has allowed. */
void batch_commit(struct batch *batch);
/* Commits. Then it ends the import in the cluster and takes the mark away, both in one transaction. */
void batch_close(struct batch *batch);
/* Takes as long as batch_close does after its commit, and changes nothing. */
void batch_rehearse_close(struct batch *batch);
/* Deletes all keys, the mark too, and all functions. */
void batch_flush(struct batch *batch);

#endif
