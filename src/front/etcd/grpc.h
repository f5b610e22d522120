/* The transport gRPC: each call is a stream of HTTP/2, which nghttp2 frames without doing any I/O.
 *
 *     grpc_session.c   a connection, and nghttp2's callbacks
 *     grpc_stream.c    a stream: its headers, messages and status
 *
 * A stream's window opens only while its call wants requests, so a client that sends too fast is slowed down. The
 * connection's window is always open, so one such stream does not hold up the others. */
#ifndef LOCKSTEP_ETCD_GRPC_H
#define LOCKSTEP_ETCD_GRPC_H

#include <nghttp2/nghttp2.h>

#include "front/etcd/etcd_front.h"

enum { GRPC_HEADER_BYTES_MAX = 16 << 10 };

struct grpc_session {
    struct etcd_connection *connection;
    nghttp2_session *http2;
    struct link streams;
    size_t input_bytes;     /* that its streams hold */
    int64_t resets_paid_ns; /* each stream that ends without its status moves this time on */
};

struct grpc_stream {
    struct grpc_session *session;
    struct link link;
    int32_t id;

    /* From the headers. */
    const struct etcd_method *method;
    struct buffer token, unknown_path;
    size_t header_bytes;
    int64_t timeout_ns; /* negative: none */
    bool is_post, is_grpc, needs_leader;

    struct etcd_call *call; /* NULL: the headers are not whole yet, or were refused */
    struct buffer input, output;
    struct chain long_output; /* follows `output` */
    size_t input_taken, output_taken;
    size_t unacknowledged; /* bytes by which its window has not been opened again */
    size_t unfinished;     /* its share of the connection's */
    size_t lasting;        /* likewise */
    bool input_over, responding, deferred, finished;
    bool status_sent, awaits_room;
    enum grpc_code code;
    struct buffer message; /* the status' text, percent-encoded */
};

/* NULL: the heap is full. */
struct grpc_stream *grpc_stream_open(struct grpc_session *session, int32_t id);
/* False: the heap is full. */
bool grpc_stream_header(struct grpc_stream *stream, struct span name, struct span value);
void grpc_stream_begin(struct grpc_stream *stream);
void grpc_stream_data(struct grpc_stream *stream, struct span bytes);
void grpc_stream_input_over(struct grpc_stream *stream);
void grpc_stream_free(struct grpc_stream *stream);

/* Makes nghttp2 allocate from a heap. */
nghttp2_mem grpc_memory(struct heap *heap);

static inline nghttp2_nv grpc_header(const char *name, struct span value, uint8_t flags)
{
    return (nghttp2_nv){(uint8_t *)name, (uint8_t *)value.data, strlen(name), value.size,
                        flags | NGHTTP2_NV_FLAG_NO_COPY_NAME};
}

static inline nghttp2_nv grpc_fixed_header(const char *name, const char *value)
{
    return grpc_header(name, span_string(value), NGHTTP2_NV_FLAG_NO_COPY_VALUE);
}

#endif
