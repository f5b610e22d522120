/* A handshake of WebSocket and the frames behind it. Whether they come at once or byte by byte, they mean the same. */
#include "base/heap_system.h"
#include "base/panic.h"
#include "proto/http/websocket.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void keep(struct buffer *story, struct span bytes)
{
    invariant(buffer_append(story, bytes.data, bytes.size), "the fuzzer has memory");
}

static struct span next_piece(struct span *input, size_t size)
{
    size = size < input->size ? size : input->size;
    return span_of(span_take(input, size), size);
}

static void read_frames(struct span input, size_t piece_size, struct buffer *story)
{
    struct websocket_reader reader = {0};
    uint8_t room[50];
    while (input.size > 0) {
        for (struct span piece = next_piece(&input, piece_size); piece.size > 0;) {
            struct websocket_news news = websocket_read(&reader, &piece, room, sizeof room);
            keep(story, news.fault != NULL ? span_string(news.fault) : news.bytes);
            if (news.fault != NULL)
                return;
            if (news.kind == WEBSOCKET_PING)
                invariant(websocket_write(story, WEBSOCKET_PONG, news.bytes), "the fuzzer has memory");
        }
    }
}

/* What follows a refused handshake is read too. */
static void read_all(struct span input, size_t piece_size, struct buffer *story)
{
    static const char *const protocols[] = {"mqtt", NULL};
    struct websocket_handshake handshake;
    struct span rest = input;
    websocket_handshake_init(&handshake, story->heap, protocols);
    while (rest.size > 0 && !handshake.request.whole && handshake.request.failure == 0)
        (void)span_take(&rest, http_request_read(&handshake.request,
                                                 span_of(rest.data, piece_size < rest.size ? piece_size : rest.size)));
    bool is_over = handshake.request.whole || handshake.request.failure != 0;
    bool is_accepted = is_over && websocket_refusal(&handshake) == NULL;
    invariant(!is_over || websocket_respond(&handshake, story), "the fuzzer has memory");
    if (!is_accepted)
        buffer_clear(story);
    http_request_clear(&handshake.request);
    read_frames(is_accepted ? rest : input, piece_size, story);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct heap *heap = heap_create_system(16 << 20);
    struct buffer at_once = {.heap = heap}, one_by_one = {.heap = heap};
    read_all(span_of(data, size), size, &at_once);
    read_all(span_of(data, size), 1, &one_by_one);
    invariant(span_equal(buffer_span(&at_once), buffer_span(&one_by_one)), "it does not matter how the bytes arrive");
    heap_destroy_system(heap);
    return 0;
}
