/* Any bytes as a request of HTTP/1.1, and as a Txn or a Watch in JSON. For all of them: no sanitizer complains; what is
 * taken is valid protobuf; and writing it as JSON and reading that again changes nothing. */
#include "base/heap_system.h"
#include "base/panic.h"
#include "front/etcd/json/json.h"
#include "proto/http/http_request.h"
#include "proto/rpc.pb-c.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* False: the text is refused. */
static bool rewrite(struct span text, const ProtobufCMessageDescriptor *descriptor, struct buffer *out)
{
    struct buffer encoded = {.heap = out->heap};
    char why[JSON_WHY_SIZE] = "";
    bool taken = json_take_message(&text, descriptor, &encoded, why) == JSON_TAKEN;
    invariant(taken || why[0] != '\0', "a refusal says why");
    if (taken) {
        ProtobufCMessage *message = protobuf_c_message_unpack(descriptor, NULL, encoded.size, encoded.data);
        invariant(message != NULL, "what is taken is valid protobuf");
        buffer_clear(&encoded); /* packing leaves the defaults out, and sorts the fields */
        size_t size = protobuf_c_message_get_packed_size(message);
        uint8_t *packed = buffer_grow(&encoded, size + 1);
        invariant(packed != NULL, "the heap has room");
        json_write_message(&(struct json_writer){.out = out}, descriptor,
                           span_of(packed, protobuf_c_message_pack(message, packed)));
        protobuf_c_message_free_unpacked(message, NULL);
    }
    buffer_free(&encoded);
    return taken;
}

static void try_json(struct heap *heap, const char *head, struct span bytes, const char *tail,
                     const ProtobufCMessageDescriptor *descriptor)
{
    struct buffer text = {.heap = heap}, once = {.heap = heap}, twice = {.heap = heap};
    invariant(buffer_append(&text, head, strlen(head)) && buffer_append(&text, bytes.data, bytes.size) &&
                  buffer_append(&text, tail, strlen(tail)),
              "the heap has room");
    if (rewrite(buffer_span(&text), descriptor, &once))
        invariant(rewrite(buffer_span(&once), descriptor, &twice) &&
                      span_equal(buffer_span(&once), buffer_span(&twice)),
                  "what is written reads as the same message");
    buffer_free(&text);
    buffer_free(&once);
    buffer_free(&twice);
}

static void try_http(struct heap *heap, const char *head, struct span bytes)
{
    struct http_request request;
    http_request_init(&request, heap, 16 << 10);
    (void)http_request_read(&request, span_string(head));
    while (bytes.size > 0 && request.failure == 0) {
        struct span piece = span_of(bytes.data, 1 + bytes.data[0] % bytes.size);
        size_t taken = http_request_read(&request, piece);
        invariant(request.failure != 0 || (taken > 0 && (taken == piece.size || request.whole)), "it takes all it can");
        (void)span_take(&bytes, taken);
        if (request.whole)
            http_request_clear(&request);
    }
    http_request_clear(&request);
}

/* The input is also tried within beginnings that the fuzzer would take long to find. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct heap *heap;
    if (heap == NULL)
        heap = heap_create_system(64 << 20);
    struct span bytes = span_of(data, size);
    const ProtobufCMessageDescriptor *txn = &etcdserverpb__txn_request__descriptor;
    try_json(heap, "", bytes, "", txn);
    try_json(heap, "{\"success\":[{\"request_put\":{\"value\":\"", bytes, "\"}}]}", txn);
    try_json(heap, "{\"compare\":[{\"target\":\"MOD\",\"modRevision\":", bytes, "}]}", txn);
    try_json(heap, "{\"create_request\":{\"filters\":[", bytes, "]}}", &etcdserverpb__watch_request__descriptor);
    try_http(heap, "", bytes);
    try_http(heap, "POST /v3/kv/put HTTP/1.1\r\nAuthorization:", bytes);
    try_http(heap, "POST /v3/watch HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", bytes);
    return 0;
}
