/* The etcd client of the simulator (front_client.h). It speaks gRPC by nghttp2's client, and reads responses with
 * protobuf-c, so it checks what the front writes by hand.
 *
 * It takes the requests of lib/check/revisions/revisions.h, and gives the words of their answers as an array. A WATCH
 * ends when it has caught up with its node, or with `count` after at least so many events. A status that is none of the
 * errors named there becomes TRYAGAIN or INDETERMINATE if the group was unavailable, and else ETCD and its text. */
#include <inttypes.h>
#include <stdio.h>

#include "base/number.h"
#include "contract/reply.h"
#include "front/etcd/grpc.h"
#include "lab/world/clients/front_client.h"

enum { RESPONSE_WINDOW_BYTES = 1 << 30 };

/* ---- requests ---- */

static struct span word(const struct front_request *request, uint32_t place)
{
    return place < request->word_count ? request->words[place] : (struct span){0};
}

static struct span end_word(const struct front_request *request, uint32_t place)
{
    return span_equal(word(request, place), span_string("-")) ? (struct span){0} : word(request, place);
}

static int64_t number_word(const struct front_request *request, uint32_t place)
{
    int64_t number;
    return place < request->word_count && number_parse_i64(request->words[place], &number) ? number : 0;
}

static void write_delete(struct pb_writer *writer, const struct front_request *request)
{
    pb_bytes(writer, 1, word(request, 1));
    pb_bytes(writer, 2, end_word(request, 2));
    pb_number(writer, 3, true);
}

static void write_range(struct pb_writer *writer, const struct front_request *request)
{
    pb_bytes(writer, 1, word(request, 1));
    pb_bytes(writer, 2, end_word(request, 2));
    pb_number(writer, 3, number_word(request, 4));
    pb_number(writer, 4, number_word(request, 3));
}

static void write_put(struct pb_writer *writer, const struct front_request *request)
{
    pb_bytes(writer, 1, word(request, 1));
    pb_bytes(writer, 2, word(request, 2));
    pb_number(writer, 3, number_word(request, 3));
    pb_number(writer, 4, true);
}

/* The names end with NULL. A word that is none of them fails the request. */
static uint32_t choose(struct pb_writer *writer, struct span chosen, const char *const *names)
{
    for (uint32_t i = 0; names[i] != NULL; i++)
        if (span_equal(chosen, span_string(names[i])))
            return i;
    writer->failed = true;
    return 0;
}

static void write_compare(struct pb_writer *writer, const struct front_request *part)
{
    uint32_t target = choose(writer, word(part, 0),
                             (const char *const[]){"VERSION", "CREATE", "MOD", "VALUE", "LEASE", NULL});
    pb_number(writer, 1, choose(writer, word(part, 2), (const char *const[]){"=", ">", "<", "!=", NULL}));
    pb_number(writer, 2, target);
    pb_bytes(writer, 3, word(part, 1));
    if (target == NAMES_VALUE)
        pb_bytes(writer, 4 + target, word(part, 3));
    else
        pb_number(writer, 4 + target, number_word(part, 3));
}

static void write_operation(struct pb_writer *writer, const struct front_request *part)
{
    uint32_t kind = choose(writer, word(part, 0), (const char *const[]){"RANGE", "PUT", "DELETE", NULL});
    size_t begun = pb_begin(writer, 1 + kind);
    writer->failed |= part->word_count > 3;
    (kind == 0 ? write_range : kind == 1 ? write_put : write_delete)(writer, part);
    pb_end(writer, begun);
}

/* The last of the parts has all that is left. */
static struct front_request split_at_commas(struct span rest, struct span parts[4])
{
    uint32_t count = 0;
    for (const uint8_t *comma; count < 3 && rest.size > 0 && (comma = memchr(rest.data, ',', rest.size)) != NULL;) {
        parts[count] = span_of(rest.data, (size_t)(comma - rest.data));
        (void)span_take(&rest, parts[count++].size + 1);
    }
    parts[count] = rest;
    return (struct front_request){.words = parts, .word_count = count + 1};
}

static void write_txn(struct pb_writer *writer, const struct front_request *request)
{
    for (uint32_t place = 1, field = 1; place < request->word_count; place++) {
        if (field < 3 && span_equal(word(request, place), span_string(field == 1 ? "THEN" : "ELSE"))) {
            field++;
            continue;
        }
        struct span parts[4];
        const struct front_request part = split_at_commas(word(request, place), parts);
        size_t begun = pb_begin(writer, field);
        (field == 1 ? write_compare : write_operation)(writer, &part);
        pb_end(writer, begun);
    }
}

static void write_number(struct pb_writer *writer, const struct front_request *request)
{
    pb_number(writer, 1, number_word(request, 1));
}

static void write_grant(struct pb_writer *writer, const struct front_request *request)
{
    pb_number(writer, 1, number_word(request, 2));
    pb_number(writer, 2, number_word(request, 1));
}

static void write_watch(struct pb_writer *writer, const struct front_request *request)
{
    size_t create = pb_begin(writer, 1);
    pb_bytes(writer, 1, word(request, 1));
    pb_bytes(writer, 2, end_word(request, 2));
    pb_number(writer, 3, number_word(request, 3));
    pb_number(writer, 6, true);
    pb_end(writer, create);
}

static void write_progress(struct pb_writer *writer, const struct front_request *request)
{
    (void)request;
    pb_end(writer, pb_begin(writer, 3));
}

/* ---- responses ---- */

/* What the responses so far amount to. */
struct reading {
    const struct front_request *request;
    struct buffer values; /* of RESP: all words of the answer but the first */
    uint64_t count;       /* of them */
    int64_t revision;     /* the first word; 0: no response has come */
    const char *error;    /* in the place of all words */
    bool whole;
};

static bool add_number(struct reading *reading, int64_t number)
{
    reading->count++;
    return reply_integer(&reading->values, number);
}

static bool append(struct buffer *text, ProtobufCBinaryData bytes, const char *behind)
{
    return buffer_append(text, bytes.data, bytes.len) && buffer_append(text, behind, strlen(behind));
}

static bool append_kv(struct buffer *text, const Mvccpb__KeyValue *kv, bool deleted)
{
    char numbers[96];
    if (deleted) {
        snprintf(numbers, sizeof numbers, ",%" PRId64, kv->mod_revision);
        return append(text, kv->key, numbers);
    }
    snprintf(numbers, sizeof numbers, ",%" PRId64 ",%" PRId64 ",%" PRId64 ",%" PRId64, kv->mod_revision,
             kv->create_revision, kv->version, kv->lease);
    return append(text, kv->key, "=") && append(text, kv->value, numbers);
}

static bool add_event(struct reading *reading, const Mvccpb__KeyValue *kv, bool deleted, const Mvccpb__KeyValue *old)
{
    struct buffer text = {.heap = reading->values.heap};
    bool added = kv != NULL && append_kv(&text, kv, deleted) &&
                 (old == NULL || (buffer_append(&text, "<", 1) && append_kv(&text, old, false))) &&
                 reply_bulk(&reading->values, buffer_span(&text));
    buffer_free(&text);
    reading->count++;
    return added;
}

static bool add_kvs(struct reading *reading, Mvccpb__KeyValue *const *kvs, size_t count)
{
    bool added = true;
    for (size_t i = 0; added && i < count; i++)
        added = add_event(reading, kvs[i], false, NULL);
    return added;
}

static const Etcdserverpb__ResponseHeader *header_of(const ProtobufCMessage *message)
{
    const uint8_t *field = (const uint8_t *)message + message->descriptor->fields[0].offset;
    return *(Etcdserverpb__ResponseHeader *const *)(const void *)field;
}

static bool read_nothing(struct reading *reading, const ProtobufCMessage *message)
{
    (void)reading, (void)message;
    return true;
}

static bool read_range(struct reading *reading, const ProtobufCMessage *message)
{
    const Etcdserverpb__RangeResponse *response = (const Etcdserverpb__RangeResponse *)message;
    return (response->more != 0) == (response->count > (int64_t)response->n_kvs) &&
           add_number(reading, response->count) && add_kvs(reading, response->kvs, response->n_kvs);
}

static bool read_put(struct reading *reading, const ProtobufCMessage *message)
{
    const Etcdserverpb__PutResponse *response = (const Etcdserverpb__PutResponse *)message;
    return add_kvs(reading, &response->prev_kv, response->prev_kv != NULL);
}

static bool read_deleted(struct reading *reading, const ProtobufCMessage *message)
{
    const Etcdserverpb__DeleteRangeResponse *response = (const Etcdserverpb__DeleteRangeResponse *)message;
    return add_number(reading, response->deleted) && add_kvs(reading, response->prev_kvs, response->n_prev_kvs);
}

static bool read_operation(struct reading *reading, const Etcdserverpb__ResponseOp *op)
{
    if (op->response_case == ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE)
        return read_range(reading, &op->response_range->base);
    if (op->response_case == ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT)
        return read_put(reading, &op->response_put->base);
    return op->response_case == ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE &&
           read_deleted(reading, &op->response_delete_range->base);
}

static bool read_txn(struct reading *reading, const ProtobufCMessage *message)
{
    const Etcdserverpb__TxnResponse *response = (const Etcdserverpb__TxnResponse *)message;
    bool read = reply_bulk(&reading->values, span_string(response->succeeded ? "THEN" : "ELSE"));
    reading->count++;
    for (size_t i = 0; read && i < response->n_responses; i++)
        read = read_operation(reading, response->responses[i]);
    return read;
}

static bool read_granted(struct reading *reading, const ProtobufCMessage *message)
{
    return add_number(reading, ((const Etcdserverpb__LeaseGrantResponse *)message)->ttl);
}

static bool read_renewed(struct reading *reading, const ProtobufCMessage *message)
{
    return add_number(reading, ((const Etcdserverpb__LeaseKeepAliveResponse *)message)->ttl);
}

/* A watch has covered the revision in the header of its last response. */
static bool read_events(struct reading *reading, const ProtobufCMessage *message)
{
    const Etcdserverpb__WatchResponse *response = (const Etcdserverpb__WatchResponse *)message;
    int64_t from = number_word(reading->request, 3), wanted = number_word(reading->request, 4);
    bool read = !response->created || add_number(reading, from != 0 ? from : reading->revision + 1);
    for (size_t i = 0; read && i < response->n_events; i++) {
        const Mvccpb__Event *event = response->events[i];
        read = add_event(reading, event->kv, event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE, event->prev_kv);
    }
    if (response->canceled)
        reading->error = response->compact_revision > 0 ? "COMPACTED" : "ETCD the watch was refused";
    reading->whole = response->canceled || (wanted > 0 ? (int64_t)reading->count > wanted : response->watch_id == -1);
    return read;
}

/* ---- verbs ---- */

typedef void request_writer(struct pb_writer *writer, const struct front_request *request);

static const struct verb {
    const char *name, *path;
    uint32_t words_min, words_max;
    request_writer *writers[2]; /* one for each message that is sent */
    bool (*read)(struct reading *reading, const ProtobufCMessage *message);
} verbs[] = {
    {"PUT", "/etcdserverpb.KV/Put", 3, 4, {write_put}, read_put},
    {"DELETE", "/etcdserverpb.KV/DeleteRange", 2, 3, {write_delete}, read_deleted},
    {"RANGE", "/etcdserverpb.KV/Range", 2, 5, {write_range}, read_range},
    {"TXN", "/etcdserverpb.KV/Txn", 2, UINT32_MAX, {write_txn}, read_txn},
    {"COMPACT", "/etcdserverpb.KV/Compact", 2, 2, {write_number}, read_nothing},
    {"GRANT", "/etcdserverpb.Lease/LeaseGrant", 3, 3, {write_grant}, read_granted},
    {"RENEW", "/etcdserverpb.Lease/LeaseKeepAlive", 2, 2, {write_number}, read_renewed},
    {"REVOKE", "/etcdserverpb.Lease/LeaseRevoke", 2, 2, {write_number}, read_nothing},
    {"WATCH", "/etcdserverpb.Watch/Watch", 4, 5, {write_watch, write_progress}, read_events},
};

static const struct verb *verb_of(const struct front_request *request)
{
    for (const struct verb *verb = verbs; verb < verbs + sizeof verbs / sizeof verbs[0]; verb++)
        if (span_equal(word(request, 0), span_string(verb->name)) && request->word_count >= verb->words_min &&
            request->word_count <= verb->words_max)
            return verb;
    return NULL;
}

/* ---- one call over HTTP/2 ---- */

struct exchange {
    nghttp2_session *http2;
    struct buffer request, responses;
    size_t request_sent;
    int64_t code; /* -1: no status has come */
    char text[256];
    bool closed;
};

static ssize_t give_request(nghttp2_session *http2, int32_t id, uint8_t *out, size_t room, uint32_t *flags,
                            nghttp2_data_source *source, void *context)
{
    (void)http2, (void)id, (void)source;
    struct exchange *exchange = context;
    size_t left = exchange->request.size - exchange->request_sent, size = left < room ? left : room;
    memcpy(out, exchange->request.data + exchange->request_sent, size);
    exchange->request_sent += size;
    *flags |= size == left ? NGHTTP2_DATA_FLAG_EOF : 0;
    return (ssize_t)size;
}

static int take_header(nghttp2_session *http2, const nghttp2_frame *frame, const uint8_t *name, size_t name_size,
                       const uint8_t *value, size_t size, uint8_t flags, void *context)
{
    (void)http2, (void)frame, (void)flags;
    struct exchange *exchange = context;
    if (span_equal(span_of(name, name_size), span_string("grpc-status")))
        (void)number_parse_i64(span_of(value, size), &exchange->code);
    if (span_equal(span_of(name, name_size), span_string("grpc-message")))
        snprintf(exchange->text, sizeof exchange->text, "%.*s", (int)size, (const char *)value);
    return 0;
}

static int take_data(nghttp2_session *http2, uint8_t flags, int32_t id, const uint8_t *data, size_t size, void *context)
{
    (void)http2, (void)flags, (void)id;
    return buffer_append(&((struct exchange *)context)->responses, data, size) ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int take_close(nghttp2_session *http2, int32_t id, uint32_t error, void *context)
{
    (void)http2, (void)id, (void)error;
    ((struct exchange *)context)->closed = true;
    return 0;
}

static bool write_messages(struct buffer *out, const struct verb *verb, const struct front_request *request)
{
    struct pb_writer writer = {.out = out};
    for (size_t i = 0; i < 2 && verb->writers[i] != NULL; i++) {
        size_t at = out->size;
        if (buffer_grow(out, GRPC_PREFIX_SIZE) == NULL)
            return false;
        verb->writers[i](&writer, request);
        grpc_prefix_write(out->data + at, out->size - at - GRPC_PREFIX_SIZE);
    }
    return !writer.failed;
}

static bool open_http2(struct exchange *exchange, struct heap *heap)
{
    nghttp2_session_callbacks *callbacks;
    nghttp2_mem memory = grpc_memory(heap);
    if (nghttp2_session_callbacks_new(&callbacks) != 0)
        return false;
    nghttp2_session_callbacks_set_on_header_callback(callbacks, take_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, take_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, take_close);
    if (nghttp2_session_client_new3(&exchange->http2, callbacks, exchange, NULL, &memory) != 0)
        exchange->http2 = NULL;
    nghttp2_session_callbacks_del(callbacks);
    return exchange->http2 != NULL;
}

/* Appends all that the client ever sends, so its windows are wide from the start. end_exchange is due in any case. */
static bool begin_exchange(struct exchange *exchange, const struct verb *verb, const struct front_request *request,
                           struct buffer *out)
{
    *exchange = (struct exchange){.request.heap = out->heap, .responses.heap = out->heap, .code = -1};
    const nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, RESPONSE_WINDOW_BYTES};
    const nghttp2_nv headers[] = {grpc_fixed_header(":method", "POST"), grpc_fixed_header(":scheme", "http"),
                                  grpc_fixed_header(":path", verb->path), grpc_fixed_header(":authority", "lockstep"),
                                  grpc_fixed_header("content-type", "application/grpc")};
    const nghttp2_data_provider body = {.read_callback = give_request};
    if (!write_messages(&exchange->request, verb, request) || !open_http2(exchange, out->heap) ||
        nghttp2_submit_settings(exchange->http2, 0, &window, 1) != 0 ||
        nghttp2_session_set_local_window_size(exchange->http2, 0, 0, RESPONSE_WINDOW_BYTES) != 0 ||
        nghttp2_submit_request(exchange->http2, NULL, headers, sizeof headers / sizeof headers[0], &body, NULL) < 0)
        return false;
    const uint8_t *bytes;
    for (ssize_t size; (size = nghttp2_session_mem_send(exchange->http2, &bytes)) != 0;)
        if (size < 0 || !buffer_append(out, bytes, (size_t)size))
            return false;
    return exchange->request_sent == exchange->request.size;
}

static void end_exchange(struct exchange *exchange)
{
    nghttp2_session_del(exchange->http2);
    buffer_free(&exchange->request);
    buffer_free(&exchange->responses);
}

static bool encode(const struct front_request *request, struct buffer *out)
{
    const struct verb *verb = verb_of(request);
    if (verb == NULL)
        return false;
    struct exchange exchange;
    bool encoded = begin_exchange(&exchange, verb, request, out);
    end_exchange(&exchange);
    return encoded;
}

/* False: one of them is malformed. */
static bool read_responses(struct reading *reading, const struct verb *verb, struct span rest)
{
    const ProtobufCMessageDescriptor *descriptor = etcd_method_find(span_string(verb->path))->response;
    bool read = true;
    while (read && !reading->whole && rest.size >= GRPC_PREFIX_SIZE &&
           rest.size - GRPC_PREFIX_SIZE >= grpc_prefix_size(rest.data)) {
        size_t size = grpc_prefix_size(span_take(&rest, GRPC_PREFIX_SIZE));
        struct pb_message response;
        read = pb_read(&response, reading->values.heap, descriptor, span_of(span_take(&rest, size), size)) == PB_READ &&
               header_of(response.message) != NULL;
        reading->revision = read ? header_of(response.message)->revision : 0;
        read = read && verb->read(reading, response.message);
        pb_free(&response);
    }
    return read;
}

static bool reply_status(const struct exchange *exchange, struct buffer *value)
{
    /* A part of the text, and the error that it stands for. */
    static const char *const known[][2] = {{"has been compacted", "COMPACTED"}, {"future revision", "FUTURE"},
                                           {"lease not found", "NOLEASE"},      {"timed out", "INDETERMINATE"},
                                           {"INDETERMINATE", "INDETERMINATE"},  {"DISAGREE", "INDETERMINATE"}};
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (strstr(exchange->text, known[i][0]) != NULL)
            return reply_error(value, known[i][1]);
    char text[sizeof exchange->text + 16];
    snprintf(text, sizeof text, "%s %s", exchange->code == GRPC_UNAVAILABLE ? "TRYAGAIN" : "ETCD", exchange->text);
    return reply_error(value, text);
}

/* The client has no state, so it makes the call again, and gives that all the bytes. */
static bool decode(const struct front_request *request, struct span bytes, struct buffer *value)
{
    const struct verb *verb = verb_of(request);
    struct exchange exchange;
    struct buffer sent = {.heap = value->heap};
    struct reading reading = {.request = request, .values.heap = value->heap};
    bool sound = begin_exchange(&exchange, verb, request, &sent) &&
                 nghttp2_session_mem_recv(exchange.http2, bytes.data, bytes.size) == (ssize_t)bytes.size &&
                 read_responses(&reading, verb, buffer_span(&exchange.responses));
    bool whole = true;
    if (sound && reading.error != NULL)
        whole = reply_error(value, reading.error);
    else if (sound && (reading.whole || (exchange.code == GRPC_OK && reading.revision != 0)))
        whole = reply_array(value, 1 + reading.count) && reply_integer(value, reading.revision) &&
                (reading.count == 0 || reply_append(value, buffer_span(&reading.values)));
    else if (sound && exchange.code > 0)
        whole = reply_status(&exchange, value);
    else
        whole = (!sound || exchange.closed) && reply_error(value, "MALFORMED");
    end_exchange(&exchange);
    buffer_free(&sent);
    buffer_free(&reading.values);
    return whole;
}

const struct front_client etcd_front_client = {.encode = encode, .decode = decode};
