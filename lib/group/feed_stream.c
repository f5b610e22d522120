/* One stream of a feed, as the host of one member of a reliable multicast (feed_internal.h).
 *
 * A message travels as a bundle of one command with one argument. Stations share no clock, so the member is given
 * none, and SRM takes every distance for the least that it allows. */
#include "base/hash.h"
#include "base/panic.h"
#include "lib/group/feed_internal.h"
#include "lib/protocol/cast/nak_multicast.h"
#include "lib/protocol/cast/reliable_member.h"
#include "lib/protocol/cast/srm.h"

enum { SENDER = 1, RECEIVER, OTHER };
enum { WRAPPING_SIZE = BUNDLE_HEADER_SIZE + COMMAND_HEADER_SIZE + ARGUMENT_HEADER_SIZE };

static const struct field label_fields[] = {MESSAGE_FIELDS(feed_label, FEED_LABEL_FIELDS)};
const struct message_type feed_label_type = MESSAGE_TYPE("FEED", feed_label, label_fields);

static bool is_own(const struct feed_stream *stream)
{
    return stream->spec.self == SENDER;
}

static struct lockstep_stream shown(const struct feed_stream *stream)
{
    return (struct lockstep_stream){stream->feed, stream->label.sender, stream->label.life};
}

/* Before the member has heard of the stream, it is at the beginning. */
static struct reliable_position position(const struct feed_stream *stream)
{
    const struct reliable_position *at = reliable_position(stream->runner.core, SENDER - 1);
    return at != NULL ? *at : (struct reliable_position){0};
}

/* ---- effects ---- */

static void send(struct feed_stream *stream, const struct effect_send *send)
{
    struct lockstep_feed *feed = stream->feed;
    uint8_t head[FEED_LABEL_SIZE + MESSAGE_HEAD_SIZE_MAX];
    struct span none;
    message_encode(&feed_label_type, &stream->label, head, &none);
    memcpy(head + FEED_LABEL_SIZE, send->head.data, send->head.size);
    uint32_t to = send->to_count > 1 ? 0 : send->to[0] == SENDER ? stream->label.sender : stream->other;
    station_post(feed->station, to, feed->group, send->type, span_of(head, FEED_LABEL_SIZE + send->head.size),
                 send->tail);
    feed->counts.repairs_sent += send->type == RELIABLE_REPAIR;
    feed->counts.requests_sent += send->type >= RELIABLE_NAK;
}

static void lose(struct feed_stream *stream, uint64_t count)
{
    struct lockstep_feed *feed = stream->feed;
    const struct lockstep_stream its = shown(stream);
    stream->count += count;
    feed->counts.lost += count;
    feed->options.lost(feed->options.context, &its, stream->count - count + 1, count);
    station_called_back(feed->station);
}

static void deliver(struct feed_stream *stream, struct span bytes)
{
    struct lockstep_feed *feed = stream->feed;
    const struct lockstep_stream its = shown(stream);
    struct bundle bundle;
    struct command command;
    struct span message;
    if (!bundle_open(bytes, &bundle) || !command_next(&bundle.commands, &command) ||
        !argument_next(&command.arguments, &message)) {
        feed->station->counts.refused_damaged++;
        lose(stream, 1);
        return;
    }
    feed->counts.delivered++;
    feed->options.deliver(feed->options.context, &its, ++stream->count, message.data, message.size);
    station_called_back(feed->station);
}

static bool interpret(void *owner, const struct effect *effect)
{
    struct feed_stream *stream = owner;
    if (stream->feed->station->failure != NULL)
        return false;
    invariant(effect->kind != EFFECT_REPLY, "a sender that never waits takes each message");
    if (effect->kind == EFFECT_SEND)
        send(stream, &effect->send);
    else if (effect->kind == EFFECT_DELIVER && !is_own(stream))
        deliver(stream, effect->deliver.bundle);
    else if (effect->kind == EFFECT_NOTE && strcmp(effect->note.text, RELIABLE_LOST) == 0)
        lose(stream, effect->note.value);
    return true;
}

/* The own stream calls nothing of the program, and the program steps no other. So no step is within another of the
 * same member. */
static void step(struct feed_stream *stream, struct event *event)
{
    struct lockstep_station *station = stream->feed->station;
    if (station->failure != NULL)
        return;
    runner_stamp(event, station->now_ns, 0, 0, 0);
    runner_step(&stream->runner, event, 1, 0);
    if (!runner_dispatch(&stream->runner, interpret, stream))
        station_out_of_memory(station);
}

/* ---- making ---- */

static void specify(struct feed_stream *stream)
{
    const struct lockstep_station *station = stream->feed->station;
    uint32_t count = station_all(station, stream->members);
    stream->spec = (struct group_spec){
        .name = "feed",
        .self = stream->label.sender == station->spec.self ? SENDER : RECEIVER,
        .members = stream->members,
        .member_count = count > OTHER ? count : OTHER,
        .protocol = stream->label.repair == LOCKSTEP_BY_SRM ? &srm_protocol : &nak_multicast_protocol,
    };
    for (uint32_t place = 0; place < stream->spec.member_count; place++)
        stream->members[place] = place + 1;
    spec_defaults(&stream->spec.tuning);
    stream->spec.tuning.heartbeat_ns = station_heartbeat_ns(station);
    stream->spec.tuning.append_inflight_max = stream->label.window / 2;
    stream->spec.tuning.command_bytes_max = WRAPPING_SIZE + lockstep_feed_bytes_max(stream->feed);
}

struct feed_stream *feed_stream_make(struct lockstep_feed *feed, const struct feed_label *label)
{
    struct lockstep_station *station = feed->station;
    struct feed_stream *stream = heap_alloc(station->heap, sizeof *stream);
    if (stream == NULL)
        return NULL;
    *stream = (struct feed_stream){
        .feed = feed, .label = *label, .runner.timers = {.order = TIMERS_MOVE_LAST, .heap = station->heap}};
    specify(stream);
    struct group_spec one_sender = stream->spec;
    one_sender.member_count = 1;
    size_t size = stream->spec.protocol->heap_size(&one_sender);
    if (!runner_allocate_effects(&stream->runner, &stream->spec, station->heap) ||
        (stream->region = heap_alloc(station->heap, size)) == NULL) {
        feed_stream_free(stream);
        return NULL;
    }
    uint64_t seed = hash_mix(hash_mix(hash_mix(station->incarnation, station->spec.self), label->sender), feed->group);
    runner_create(&stream->runner, &stream->spec, heap_init(stream->region, size), seed);
    step(stream,
         &(struct event){.kind = EVENT_START, .start = {.kind = START_FIRST, .incarnation = station->incarnation}});
    return stream;
}

void feed_stream_free(struct feed_stream *stream)
{
    if (stream == NULL)
        return;
    struct heap *heap = stream->feed->station->heap;
    runner_free_effects(&stream->runner, heap);
    heap_free(heap, stream->runner.timers.list);
    heap_free(heap, stream->region);
    heap_free(heap, stream);
}

/* ---- events ---- */

bool feed_stream_send(struct feed_stream *stream, struct span message)
{
    struct buffer *bundle = &stream->feed->bundle;
    buffer_clear(bundle);
    if (!buffer_reserve(bundle, WRAPPING_SIZE + message.size + 1) || !bundle_begin(bundle))
        return false;
    size_t command = command_begin(bundle, 0, 0, 1);
    command_argument(bundle, message);
    command_end(bundle, command);
    uint64_t number = ++stream->count;
    bundle_header_write(bundle->data, &(struct bundle){.node = SENDER,
                                                       .count = 1,
                                                       .incarnation = stream->label.life,
                                                       .first_number = number,
                                                       .first_incomplete = number,
                                                       .level = LEVEL_SERVED_MIN});
    const struct event_request request = {
        .kind = REQUEST_UPDATE, .first_number = number, .count = 1, .bytes = buffer_span(bundle)};
    step(stream, &(struct event){.kind = EVENT_REQUEST, .request = request});
    return true;
}

bool feed_stream_hear(struct feed_stream *stream, uint32_t from, uint16_t type, struct span message)
{
    _Alignas(max_align_t) uint8_t body[MESSAGE_STRUCT_SIZE_MAX];
    const struct message_type *layout = protocol_message(stream->spec.protocol, 0, type);
    struct reliable_about about;
    if (layout == NULL || !message_decode(layout, message, body))
        return false;
    memcpy(&about, body, sizeof about);
    if (about.origin != SENDER || about.life != stream->label.life)
        return false;
    bool of_sender = from == stream->label.sender;
    if (!of_sender)
        stream->other = from;
    struct reliable_position before = position(stream);
    const struct event_message heard = {.from = {.node = of_sender ? SENDER : OTHER}, .type = type, .body = body};
    step(stream, &(struct event){.kind = EVENT_MESSAGE, .message = heard});
    if (of_sender || position(stream).known > before.known || position(stream).done > before.done) {
        stream->quiet_ticks = 0;
        stream->silent = false;
    }
    return true;
}

void feed_stream_turn(struct feed_stream *stream)
{
    struct runner *runner = &stream->runner;
    for (uint32_t most = runner->timers.count; most > 0 && runner_next_ns(runner) <= stream->feed->station->now_ns;
         most--) {
        struct event event = runner_take_earliest(runner);
        step(stream, &event);
    }
    step(stream, &(struct event){.kind = EVENT_TURN});
}

void feed_stream_silence(struct feed_stream *stream)
{
    struct lockstep_feed *feed = stream->feed;
    const struct lockstep_stream its = shown(stream);
    if (stream->silent)
        return;
    stream->silent = true;
    reliable_give_up(stream->runner.core, SENDER - 1);
    step(stream, &(struct event){.kind = EVENT_TURN});
    if (feed->options.silent == NULL || feed->station->failure != NULL)
        return;
    feed->options.silent(feed->options.context, &its, stream->count);
    station_called_back(feed->station);
}

bool feed_stream_misses(const struct feed_stream *stream)
{
    return position(stream).done < position(stream).known;
}
