/* A stream of bytes, and the messages in it (sockets.h). */
#include "lessons/shape/sockets.h"

#include "base/hash.h"
#include "contract/settings_values.h"

/* The last three have the same meaning, and are named after their news. */
enum { SYN, ACCEPT, DATA, FIN, RESET, ACK, DELIVERED, PROCESSED };
enum { WINDOW_SEGMENTS = 8, WORK_MS_MAX = 500 };

uint64_t sockets_digest(const char message[CLERK_TEXT_SIZE])
{
    return hash_keyed((const uint64_t[2]){0}, message, strlen(message));
}

/* Drops the first bytes of a buffer. The rest stays zero, since the explorer compares whole buffers. */
static void consume(uint8_t bytes[SOCKETS_BUFFER_SIZE], size_t count)
{
    memmove(bytes, bytes + count, SOCKETS_BUFFER_SIZE - count);
    memset(bytes + SOCKETS_BUFFER_SIZE - count, 0, count);
}

/* ---- the client ---- */

static void send_segment(struct sockets *self, uint16_t type, uint64_t size)
{
    struct sending_socket *out = &self->plain.out;
    struct sockets_message message = {
        .size = (uint8_t)size, .client = out->client, .server = out->server, .offset = out->sent};
    for (uint64_t i = 0; i < size; i++)
        message.text |= (uint64_t)out->bytes[out->sent - out->acknowledged + i] << 8 * i;
    out->sent += size;
    clerk_send(&self->clerk, 1u << out->place, type, &message);
}

static void serve_connect(struct sockets *self, bool due)
{
    struct clerk *clerk = &self->clerk;
    struct sending_socket *out = &self->plain.out;
    uint32_t place;
    if (shape_begins(clerk, due) && out->server != 0) {
        clerk_refuse(clerk, "ERR this member's socket is connected already; CLOSE it first");
        return;
    }
    if (shape_begins(clerk, due)) {
        if (!clerk_read_member(clerk, clerk->command.words[0], &place))
            return;
        *out = (struct sending_socket){.client = clerk->ticket, .place = place};
    }
    if (out->server != 0)
        clerk_answer_ok(clerk);
    else if (out->client == 0)
        clerk_refuse(clerk, "REFUSED that member does not listen; send LISTEN to it");
    else if (due)
        send_segment(self, SYN, 0);
}

/* False: the buffer has no room yet. */
static bool submit(struct sockets *self, uint64_t point)
{
    struct sending_socket *out = &self->plain.out;
    const char *text = self->clerk.command.words[0];
    size_t size = strlen(text) + 1, used = out->written - out->acknowledged;
    if (used + size > SOCKETS_BUFFER_SIZE)
        return false;
    memcpy(out->bytes + used, text, size);
    out->written += size;
    out->digest = sockets_digest(text);
    out->reached[SOCKETS_SUBMISSION]++;
    self->plain.awaited = (struct sockets_release){shape_name(out->server, out->place),
                                                   out->reached[SOCKETS_SUBMISSION], point};
    self->clerk.exposed = true;
    return true;
}

static void serve_send(struct sockets *self, bool due)
{
    struct clerk *clerk = &self->clerk;
    const struct sending_socket *out = &self->plain.out;
    int point = shape_choose(clerk->command.words[1],
                             (const char *const[]){"submission", "delivery", "processing", NULL});
    if (point < 0) {
        clerk_refuse(clerk, "ERR the point at which SEND returns is submission, delivery or processing");
    } else if (!clerk->exposed && out->server == 0) {
        clerk_refuse(clerk, "ERR this member's socket is not connected; CONNECT it first");
    } else if (!clerk->exposed && !submit(self, (uint64_t)point)) {
        return;
    } else if (out->server == 0 && !clerk_lack(clerk, SOCKETS_CLOSE_IS_SUCCESS)) {
        clerk_refuse(clerk, "INDETERMINATE the connection was reset; the message may have been processed, or not");
    } else if (out->reached[point] == out->reached[SOCKETS_SUBMISSION]) {
        self->plain.released = self->plain.awaited;
        clerk_answer_ok(clerk);
    } else if (due && out->acknowledged == out->written) {
        send_segment(self, DATA, 0); /* asks for the news again, which may have been lost */
    }
}

static void serve_close(struct sockets *self)
{
    struct sending_socket *out = &self->plain.out;
    if (out->acknowledged < out->written)
        return;
    if (out->server != 0)
        send_segment(self, FIN, 0);
    *out = (struct sending_socket){0};
    clerk_answer_ok(&self->clerk);
}

static void serve(struct clerk *clerk, bool due)
{
    struct sockets *self = (struct sockets *)clerk;
    if (clerk->command.op == SHAPE_OP_LISTEN) {
        self->plain.listens = true;
        effect_note(clerk->out, "socket, bind, listen", 0);
        clerk_answer_ok(clerk);
    } else if (clerk->command.op == SHAPE_OP_RECEIVED) {
        clerk_answer_text(clerk, self->plain.processed[0] != '\0' ? self->plain.processed : NULL);
    } else if (clerk->command.op == SHAPE_OP_CONNECT) {
        serve_connect(self, due);
    } else if (clerk->command.op == SHAPE_OP_SEND) {
        serve_send(self, due);
    } else {
        serve_close(self);
    }
}

static void on_news(struct sockets *self, const struct sockets_message *message)
{
    struct sending_socket *out = &self->plain.out;
    if (message->offset > out->written || message->offset < out->acknowledged)
        return;
    consume(out->bytes, message->offset - out->acknowledged);
    out->acknowledged = message->offset;
    out->sent = out->sent > out->acknowledged ? out->sent : out->acknowledged;
    if (message->delivered > out->reached[SOCKETS_DELIVERY])
        out->reached[SOCKETS_DELIVERY] = message->delivered;
    if (message->processed > out->reached[SOCKETS_PROCESSING])
        out->reached[SOCKETS_PROCESSING] = message->processed;
    if (out->acknowledged == out->written && clerk_lack(&self->clerk, SOCKETS_ACK_IS_PROCESSING))
        out->reached[SOCKETS_PROCESSING] = out->reached[SOCKETS_SUBMISSION];
}

static void on_answer(struct sockets *self, uint32_t from, uint16_t type, const struct sockets_message *message)
{
    struct sending_socket *out = &self->plain.out;
    if (from != out->place || message->client != out->client)
        return;
    if (type == ACCEPT && shape_awaits(&self->clerk, message->client))
        out->server = message->server;
    else if (type == RESET && message->server == out->server)
        *out = (struct sending_socket){0};
    else if (type >= ACK && message->server == out->server)
        on_news(self, message);
}

/* At a tick it goes back to the first byte that is not acknowledged. */
static bool advance(struct clerk *clerk, bool tick)
{
    struct sockets *self = (struct sockets *)clerk;
    struct sending_socket *out = &self->plain.out;
    uint64_t segment = (uint64_t)self->segment;
    if (tick)
        out->sent = out->acknowledged;
    while (out->sent < out->written && out->sent - out->acknowledged < WINDOW_SEGMENTS * segment)
        send_segment(self, DATA, out->written - out->sent < segment ? out->written - out->sent : segment);
    return out->acknowledged < out->written;
}

/* ---- the server ---- */

static void tell(struct sockets *self, uint32_t client, uint16_t type)
{
    const struct receiving_socket *in = &self->plain.in[client];
    clerk_send(&self->clerk, 1u << client, type,
               &(struct sockets_message){.delivered = in->delivered,
                                         .processed = in->processed,
                                         .client = in->client,
                                         .server = in->server,
                                         .offset = in->received});
}

/* An idle application takes the next message, if all of it is there. */
static bool deliver(struct sockets *self, uint32_t client)
{
    struct receiving_socket *in = &self->plain.in[client];
    const uint8_t *end = memchr(in->bytes, 0, in->unread);
    size_t size = end != NULL ? (size_t)(end - in->bytes) + 1 : 0;
    if (end == NULL && clerk_lack(&self->clerk, SOCKETS_READ_IS_MESSAGE))
        size = in->unread;
    if (size == 0 || in->delivered > in->processed)
        return false;
    memset(in->message, 0, sizeof in->message);
    memcpy(in->message, in->bytes, size < sizeof in->message ? size : sizeof in->message - 1);
    consume(in->bytes, size);
    in->unread -= size;
    effect_note(self->clerk.out, "receives", ++in->delivered);
    clerk_work(&self->clerk, client, self->work_ms);
    return true;
}

static void worked(struct clerk *clerk, uint32_t client)
{
    struct sockets *self = (struct sockets *)clerk;
    struct receiving_socket *in = &self->plain.in[client];
    memcpy(self->plain.processed, in->message, sizeof in->message);
    in->processed++;
    (void)deliver(self, client);
    if (!in->closed)
        tell(self, client, PROCESSED);
}

/* A client's next connection waits until the application is done with its last. */
static void on_syn(struct sockets *self, uint32_t from, const struct sockets_message *message)
{
    struct receiving_socket *in = &self->plain.in[from];
    if (message->client > in->client && in->delivered == in->processed)
        *in = (struct receiving_socket){.client = message->client, .server = clerk_ticket(&self->clerk)};
    if (message->client == in->client && !in->closed)
        tell(self, from, ACCEPT);
}

/* A repeated segment may be cut differently, and overlap what is here. */
static void on_data(struct sockets *self, uint32_t from, const struct sockets_message *message)
{
    struct receiving_socket *in = &self->plain.in[from];
    for (uint64_t i = 0; i < message->size; i++) {
        if (message->offset + i != in->received || in->unread == SOCKETS_BUFFER_SIZE)
            continue;
        in->bytes[in->unread++] = shape_byte(message->text, i);
        in->received++;
    }
    tell(self, from, deliver(self, from) ? DELIVERED : ACK);
}

static void hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body)
{
    struct sockets *self = (struct sockets *)clerk;
    const struct sockets_message *message = body;
    struct receiving_socket *in = &self->plain.in[from];
    bool known = message->client == in->client && message->server == in->server && in->server != 0 && !in->closed;
    if (type == ACCEPT || type >= RESET)
        on_answer(self, from, type, message);
    else if (type == SYN && self->plain.listens)
        on_syn(self, from, message);
    else if (type == FIN)
        in->closed |= known;
    else if (type == DATA && known)
        on_data(self, from, message);
    else
        clerk_send(clerk, 1u << from, RESET, message);
}

/* ---- the table ---- */

static const char *check(void *state)
{
    const struct sending_socket *out = &((const struct sockets *)state)->plain.out;
    return out->acknowledged <= out->sent && out->sent <= out->written
               ? NULL
               : "SK-1 the sender has lost its place in the stream";
}

static void print(const void *state, struct text *out)
{
    const struct sockets *self = state;
    uint64_t processed = 0;
    for (uint32_t client = 0; client < self->clerk.count; client++)
        processed += self->plain.in[client].processed;
    text_add(out, self->plain.out.server != 0 ? "connected=yes" : "connected=no");
    text_add(out, self->plain.listens ? " listens=yes" : " listens=no");
    shape_print_number(" written=", self->plain.out.written, out);
    shape_print_number(" acknowledged=", self->plain.out.acknowledged, out);
    shape_print_number(" processed=", processed, out);
}

static bool read_settings(const struct group_spec *spec, int64_t *segment, int64_t *work_ms, struct text *why)
{
    *segment = SHAPE_WORD_SIZE;
    *work_ms = 5;
    return setting_within(spec->settings, "segment", 1, SHAPE_WORD_SIZE, segment, why) &&
           setting_within(spec->settings, "work", 1, WORK_MS_MAX, work_ms, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(int64_t){0}, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct clerk_lesson lesson = {
        .size = sizeof(struct sockets),
        .plain_at = offsetof(struct sockets, plain),
        .plain_size = sizeof((struct sockets *)NULL)->plain,
        .op_first = SHAPE_OP_LISTEN,
        .ops = SHAPE_OP(LISTEN) | SHAPE_OP(CONNECT) | SHAPE_OP(SEND) | SHAPE_OP(RECEIVED) | SHAPE_OP(CLOSE),
        .usage = "ERR this lesson takes only LISTEN, CONNECT member, SEND text [point], RECEIVED, CLOSE",
        .serve = serve,
        .hear = hear,
        .advance = advance,
        .worked = worked};
    struct sockets *self = (struct sockets *)clerk_create(heap, spec, &lesson);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->segment, &self->work_ms, &(struct text){0}) ? self : NULL;
}

static const struct field fields[] = {MESSAGE_FIELDS(sockets_message, SOCKETS_FIELDS)};
#define TYPE(name) [name] = MESSAGE_TYPE(#name, sockets_message, fields)
static const struct message_type message_types[] = {TYPE(SYN),   TYPE(ACCEPT), TYPE(DATA),      TYPE(FIN),
                                                    TYPE(RESET), TYPE(ACK),    TYPE(DELIVERED), TYPE(PROCESSED)};

const struct protocol sockets_protocol = {
    SHAPE_PROTOCOL(message_types),
    .name = "sockets",
    .summary = "Messages travel in a stream of bytes, and a sender waits for submission, delivery or processing.",
    .timers = clerk_working_timers,
    .ablations = (const char *const[]){"read-is-message", "ack-is-processing", "close-is-success", NULL},
    .settings = (const char *const[]){"segment", "work", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = print,
};
