/* Commands that may be repeated, and execute once (docs/using/once.md).
 *
 *     ONCE      token, user, the command encoded whole. Answers as that command did when the token was first seen
 *     ONCE.ACK  key, user, tokens. Forgets those that are the user's, and answers how many that were
 *
 * A transaction over several groups keeps its record in its home (service/kv/tx/tx.h). The step that commits it also
 * makes the record, so one exists exactly if the transaction has committed. These commands come with LEVEL_BOUNDS:
 *
 *     TX_ONCE       token, user, identity, known answers, the TX_STEP that decides.
 *                   If the token has a record, the answer is that record as a bulk string, and the step does not run.
 *                   Otherwise it is the step's answer, or null if the step is empty, which only looks for the record.
 *                   The identity is either the transaction's commands or the 8 bytes of their once_fingerprint.
 *                   From LEVEL_SHARDS on, a command that is no MULTI stands behind an ONCE without arguments.
 *                   Once the cluster has LEVEL_ONE_KEYSPACE, an ONCE_KNOWS with two arguments may stand for the
 *                   commands: their first key that this group owns, and their fingerprint.
 *                   A new record holds the known answers followed by those of the step's commands. If the known
 *                   answers are empty, they were too large to send, and the record says so.
 *     ONCE_ACK_FOR  u32 group, user, tokens. Like ONCE.ACK, for transactions in which that other group took part.
 *                   Once there are shards, an empty group means all records, which is how `default` is asked
 *     ONCE_KNOWS    (read) token. Answers 1 if it has a record, else 0.
 *                   From LEVEL_SHARDS on, a u32 group and a u64 position may stand for the token. It then looks for
 *                   any record of a transaction between that group and others. It begins at position 0, and after a
 *                   piece without such a record it answers with the next position, as a bulk string */
#ifndef LOCKSTEP_SERVICE_KV_ONCE_H
#define LOCKSTEP_SERVICE_KV_ONCE_H

#include <stdbool.h>

#include "base/buffer.h"
#include "base/bytes.h"

enum {
    ONCE_TOKEN_SIZE_MAX = 256,
    ONCE_SEARCH_PIECE = 1024,           /* records */
    ONCE_KEPT_MS = 24 * 60 * 60 * 1000, /* logs are executed again with it, so it changes only with a level */
};

#define ONCE_RECORD_PREFIX "once " /* of a record's key in the service's own database; the token follows */
/* Among the known answers it stands for one of the step's. It is an empty push, which no command answers with. */
#define ONCE_PLACEHOLDER ">0\r\n"
#define ONCE_ERROR_TOKEN "ERR a token of ONCE has 1 to 256 bytes; nothing was executed"

static inline bool once_token_suits(struct span token)
{
    return token.size > 0 && token.size <= ONCE_TOKEN_SIZE_MAX;
}

/* A digest of whole commands, one behind the other, which ignores what fronts add to the words of their client. */
uint64_t once_fingerprint(const uint64_t hash_key[2], struct span commands);
/* Appends the reply to a MULTI, from its record: the step's answers take the places of the placeholders. False: `out`
 * is full. */
bool once_arrange_answers(struct span record, struct buffer *out);
/* Whether the reply is an error that asks the client to try again with the same token. */
bool once_reply_asks_again(struct span reply);

#endif
