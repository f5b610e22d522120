/* What the front that serves etcd's API, and the import that calls it, must both know beside its messages. */
#ifndef LOCKSTEP_PROTO_ETCD_API_H
#define LOCKSTEP_PROTO_ETCD_API_H

#include "base/buffer.h"
#include "proto/rpc.pb-c.h"

enum grpc_code {
    GRPC_OK,
    GRPC_CANCELLED,
    GRPC_UNKNOWN,
    GRPC_INVALID_ARGUMENT,
    GRPC_DEADLINE_EXCEEDED,
    GRPC_NOT_FOUND,
    GRPC_ALREADY_EXISTS,
    GRPC_PERMISSION_DENIED,
    GRPC_RESOURCE_EXHAUSTED,
    GRPC_FAILED_PRECONDITION,
    GRPC_ABORTED,
    GRPC_OUT_OF_RANGE,
    GRPC_UNIMPLEMENTED,
    GRPC_INTERNAL,
    GRPC_UNAVAILABLE,
    GRPC_DATA_LOSS,
    GRPC_UNAUTHENTICATED,
};

enum { ETCD_REQUEST_BYTES_MAX = 3 << 19 }; /* 1.5 MiB, unless an option says otherwise, as in etcd */

static inline struct span etcd_span(ProtobufCBinaryData bytes)
{
    return span_of(bytes.data, bytes.len);
}

enum { GRPC_PREFIX_SIZE = 5 }; /* of a message: a flag for compression, and the size */

static inline size_t grpc_prefix_size(const uint8_t *prefix)
{
    return __builtin_bswap32(load_u32(prefix + 1));
}

static inline void grpc_prefix_write(uint8_t *prefix, size_t size)
{
    prefix[0] = 0;
    store_u32(prefix + 1, __builtin_bswap32((uint32_t)size));
}

#endif
