/* What callers and callees say to each other, and what they store (rpc.h).
 *
 * A call is named by its caller's node and `life`, and by `number`, which rises within that life. `slot` is its place
 * among the caller's open calls. `bound` is the life of the callee that it is meant for. */
#ifndef LOCKSTEP_PROTOCOL_CALL_RPC_MESSAGES_H
#define LOCKSTEP_PROTOCOL_CALL_RPC_MESSAGES_H

#include "contract/message.h"

/* Every message and record that is about a call begins so. */
#define RPC_ABOUT_FIELDS(FIELD, S) FIELD(S, U64, life) FIELD(S, U64, number) FIELD(S, U32, slot)
MESSAGE_STRUCT(rpc_about, RPC_ABOUT_FIELDS)

#define RPC_PROBE_FIELDS(FIELD, S) RPC_ABOUT_FIELDS(FIELD, S) FIELD(S, U64, bound) FIELD(S, U8, semantics)
MESSAGE_STRUCT(rpc_probe, RPC_PROBE_FIELDS)

/* A `bound` of 0 is any life. */
#define RPC_LOCATE_FIELDS(FIELD, S) RPC_PROBE_FIELDS(FIELD, S) FIELD(S, BYTES, name)
MESSAGE_STRUCT(rpc_locate, RPC_LOCATE_FIELDS)

/* `bytes` are the name of the procedure, and then the arguments. */
#define RPC_REQUEST_FIELDS(FIELD, S)                                                                                   \
    RPC_PROBE_FIELDS(FIELD, S) FIELD(S, NODE, caller) FIELD(S, U64, object) FIELD(S, U64, owner)                       \
    FIELD(S, I64, quantum_ns) FIELD(S, U8, mode) FIELD(S, U8, orphans)                         \
    FIELD(S, U8, name_size) FIELD(S, BYTES, bytes)
MESSAGE_STRUCT(rpc_request, RPC_REQUEST_FIELDS)

#define RPC_RESULT_FIELDS(FIELD, S) RPC_ABOUT_FIELDS(FIELD, S) FIELD(S, BYTES, bytes)
MESSAGE_STRUCT(rpc_result, RPC_RESULT_FIELDS)

/* `life` is that of who began the epoch. */
#define RPC_EPOCH_FIELDS(FIELD, S) FIELD(S, U64, life)
MESSAGE_STRUCT(rpc_epoch, RPC_EPOCH_FIELDS)

/* `life` and `ticket` are those of who seeks. */
#define RPC_SEEK_FIELDS(FIELD, S) FIELD(S, U64, life) FIELD(S, U64, ticket) FIELD(S, U64, owner)
MESSAGE_STRUCT(rpc_seek, RPC_SEEK_FIELDS)

/* X(name, structure). Their order is their number on the wire. */
#define RPC_MESSAGE_LIST(X)                                                                                            \
    X(LOCATE, locate)     /* who offers this procedure? */                                                             \
    X(HERE, about)                                                                                                     \
    X(ABSENT, about)                                                                                                   \
    X(REQUEST, request)                                                                                                \
    X(POLL, probe)        /* the caller still waits */                                                                 \
    X(ACCEPTED, about)                                                                                                 \
    X(RESULT, result)                                                                                                  \
    X(ABORTED, about)     /* it was taken for an orphan, and has changed nothing */                                    \
    X(FORGOTTEN, about)   /* this life of the callee knows nothing of it */                                            \
    X(REFUSED, about)     /* this life cannot execute it */                                                            \
    X(KILL, probe)                                                                                                     \
    X(KILLED, about)                                                                                                   \
    X(EPOCH, epoch)                                                                                                    \
    X(EPOCH_HEARD, epoch)                                                                                              \
    X(SEEK, seek)         /* does anybody own this computation? */                                                     \
    X(CLAIM, seek)

enum rpc_message {
#define RPC_MESSAGE_ENUM(name, structure) RPC_##name,
    RPC_MESSAGE_LIST(RPC_MESSAGE_ENUM) RPC_MESSAGES
#undef RPC_MESSAGE_ENUM
};

#define RPC_LOGGED_FIELDS(FIELD, S) RPC_ABOUT_FIELDS(FIELD, S) FIELD(S, NODE, callee)
MESSAGE_STRUCT(rpc_logged, RPC_LOGGED_FIELDS)

/* `kept` is what the caller's slot holds from now on (enum rpc_kept); RPC_KEPT_NOTHING leaves it as it is. `bytes` are
 * the result, and then the change to the program's state. */
#define RPC_COMPLETED_FIELDS(FIELD, S)                                                                                 \
    RPC_ABOUT_FIELDS(FIELD, S) FIELD(S, NODE, caller) FIELD(S, U8, kept) FIELD(S, U32, result_size)                    \
    FIELD(S, BYTES, bytes)
MESSAGE_STRUCT(rpc_completed, RPC_COMPLETED_FIELDS)

enum rpc_record {
    RPC_RECORD_CALLING,    /* rpc_logged: for extermination, before the request leaves */
    RPC_RECORD_SETTLED,    /* rpc_logged: nothing is left to be killed */
    RPC_RECORD_PROMISED,   /* rpc_request: asynchronous and exactly once, before ACCEPTED leaves */
    RPC_RECORD_COMPLETED,  /* rpc_completed */
    RPC_RECORD_REMEMBERED, /* rpc_completed: a slot in a checkpoint, whose call may still be running */
    RPC_RECORDS,
};

/* A reference, as it is passed on: these fields in RPC_REFERENCE_SIZE bytes. `group` is a digest of its name. */
#define RPC_REFERENCE_FIELDS(FIELD, S)                                                                                 \
    FIELD(S, U64, group) FIELD(S, NODE, node) FIELD(S, U64, object) FIELD(S, U64, life)
MESSAGE_STRUCT(rpc_reference, RPC_REFERENCE_FIELDS)

enum {
    RPC_REFERENCE_SIZE = 28,
    RPC_HEAD_SIZE_MAX = 64, /* of a message, before name, arguments or result */
};

extern const struct message_type rpc_message_types[RPC_MESSAGES], rpc_record_types[RPC_RECORDS];

void rpc_reference_write(const struct rpc_reference *reference, uint8_t out[RPC_REFERENCE_SIZE]);
/* False: the bytes are no reference. */
bool rpc_reference_read(struct span bytes, struct rpc_reference *out);

static inline struct span rpc_name(const struct rpc_request *request)
{
    return span_of(request->bytes.data, request->name_size);
}

static inline struct span rpc_arguments(const struct rpc_request *request)
{
    return span_of(request->bytes.data + request->name_size, request->bytes.size - request->name_size);
}

#endif
