/* A feed: its streams, datagrams and turns, and what the program asks of it (feed_internal.h).
 *
 * Patience is counted in ticks, so a station that was paused takes no sender for silent on waking. */
#include "base/compare.h"
#include "base/hash.h"
#include "base/time.h"
#include "contract/text.h"
#include "lib/group/feed_internal.h"
#include "lib/group/later_options.h"

/* The fields up to `patience_ms` are in every version of the options. */
#define OPTIONS_SIZE_MIN (offsetof(struct lockstep_feed_options, patience_ms) + sizeof(uint32_t))

enum { WINDOW = 1024, PATIENCE_TICKS = 30, PATIENCE_TICKS_MIN = 4 };
enum { TICKS_A_WINDOW = 4 }; /* so each message is kept for three ticks at least */
enum { OVERHEAD = 200, BYTES_MAX = 16000 };

static bool is_window(uint32_t window)
{
    return window > 0 && window % TICKS_A_WINDOW == 0 && window <= LOCKSTEP_FEED_WINDOW_MAX;
}

/* ---- in ---- */

/* The stream that the label names, begun if it is its sender's latest. NULL: it is of no use here. */
static struct feed_stream *stream_of(struct lockstep_feed *feed, const struct feed_label *label)
{
    if (label->sender == feed->station->spec.self)
        return feed->own != NULL && feed->own->label.life == label->life ? feed->own : NULL;
    struct feed_stream **link = &feed->streams;
    while (*link != NULL && (*link)->label.sender != label->sender)
        link = &(*link)->next;
    struct feed_stream *former = *link;
    if (former != NULL && label->life <= former->label.life)
        return label->life == former->label.life ? former : NULL;
    if (feed->options.deliver == NULL || spec_member_place(&feed->station->spec, label->sender) < 0)
        return NULL;
    if (former != NULL) {
        feed_stream_silence(former);
        *link = former->next;
        feed_stream_free(former);
    }
    struct feed_stream *stream = feed_stream_make(feed, label);
    if (stream == NULL) {
        station_out_of_memory(feed->station);
        return NULL;
    }
    stream->next = *link;
    return *link = stream;
}

bool feeds_receive(struct lockstep_station *station, const struct header *header, const uint8_t *body)
{
    struct lockstep_feed *feed = station->feeds;
    while (feed != NULL && feed->group != header->position)
        feed = feed->next;
    if (feed == NULL || station->failure != NULL)
        return true;
    struct span message = span_of(body, header->length);
    const uint8_t *head = span_take(&message, FEED_LABEL_SIZE);
    struct feed_label label;
    if (head == NULL || !message_decode(&feed_label_type, span_of(head, FEED_LABEL_SIZE), &label) ||
        label.repair > LOCKSTEP_BY_SRM || !is_window(label.window))
        return false;
    struct feed_stream *stream = stream_of(feed, &label);
    return stream == NULL || feed_stream_hear(stream, header->sender, header->type, message);
}

/* ---- turns ---- */

static void tick(struct lockstep_feed *feed)
{
    for (struct feed_stream *stream = feed->streams; stream != NULL; stream = stream->next)
        if (++stream->quiet_ticks > feed->patience_ticks)
            feed_stream_silence(stream);
    bool refused = feed->refused;
    feed->sent_in_tick = 0;
    feed->refused = false;
    if (!refused || feed->station->failure != NULL)
        return;
    if (feed->options.room != NULL)
        feed->options.room(feed->options.context, feed);
    station_called_back(feed->station);
}

/* The others hear only the present life of a station that was renewed. */
static void drop_outdated(struct lockstep_feed *feed)
{
    if (feed->own == NULL || feed->own->label.life == feed->station->incarnation)
        return;
    feed_stream_free(feed->own);
    feed->own = NULL;
}

void feeds_turn(struct lockstep_station *station)
{
    for (struct lockstep_feed *feed = station->feeds; feed != NULL; feed = feed->next) {
        drop_outdated(feed);
        if (feed->tick_ns <= station->now_ns) {
            feed->tick_ns = INT64_MAX;
            tick(feed);
        }
        if (feed->own != NULL)
            feed_stream_turn(feed->own);
        for (struct feed_stream *stream = feed->streams; stream != NULL; stream = stream->next)
            feed_stream_turn(stream);
        if (feed->tick_ns == INT64_MAX && (feed->streams != NULL || feed->sent_in_tick > 0))
            feed->tick_ns = station->now_ns + station_heartbeat_ns(station);
    }
}

/* A callback may have sent to a feed whose turn was over. */
int64_t feeds_next_ns(const struct lockstep_station *station)
{
    int64_t next_ns = INT64_MAX;
    for (const struct lockstep_feed *feed = station->feeds; feed != NULL; feed = feed->next) {
        next_ns = earlier(next_ns,
                          feed->tick_ns == INT64_MAX && feed->sent_in_tick > 0 ? station->now_ns : feed->tick_ns);
        if (feed->own != NULL)
            next_ns = earlier(next_ns, runner_next_ns(&feed->own->runner));
        for (const struct feed_stream *stream = feed->streams; stream != NULL; stream = stream->next)
            next_ns = earlier(next_ns, runner_next_ns(&stream->runner));
    }
    return next_ns;
}

bool feeds_are_idle(const struct lockstep_station *station)
{
    for (const struct lockstep_feed *feed = station->feeds; feed != NULL; feed = feed->next)
        for (const struct feed_stream *stream = feed->streams; stream != NULL; stream = stream->next)
            if (feed_stream_misses(stream) || (!stream->silent && stream->quiet_ticks >= PATIENCE_TICKS_MIN))
                return false;
    return true;
}

/* ---- the program's ---- */

static int refuse(int error, struct text *why, const char *sentence)
{
    text_add(why, sentence);
    return error;
}

static const char *objection(const struct lockstep_station *station, const struct lockstep_feed_options *options)
{
    if (later_options_are_set(options, sizeof *options))
        return LATER_OPTIONS_ADVICE;
    if ((options->deliver == NULL) != (options->lost == NULL))
        return "give options.deliver and options.lost together, since a receiver of a feed can lose messages";
    if ((unsigned)options->repair > LOCKSTEP_BY_SRM)
        return "options.repair must be LOCKSTEP_BY_NAK or LOCKSTEP_BY_SRM";
    if (options->window != 0 && !is_window(options->window))
        return "options.window must be a multiple of 4, and at most 16384 (LOCKSTEP_FEED_WINDOW_MAX)";
    if (options->patience_ms != 0 &&
        options->patience_ms * NS_PER_MS < PATIENCE_TICKS_MIN * station_heartbeat_ns(station))
        return "options.patience_ms must be at least 4 times the station's heartbeat_ms";
    return NULL;
}

static int open_feed(struct lockstep_station *station, uint64_t group, const struct lockstep_feed_options *options,
                     struct lockstep_feed **out, struct text *why)
{
    if (station->failure != NULL)
        return refuse(LOCKSTEP_ERROR_CLOSED, why, station->failure);
    for (const struct lockstep_feed *other = station->feeds; other != NULL; other = other->next)
        if (other->group == group)
            return refuse(LOCKSTEP_ERROR_INVALID, why, "the station has opened the feed of that name before; use that");
    struct lockstep_feed *feed = heap_alloc(station->heap, sizeof *feed);
    if (feed == NULL)
        return refuse(LOCKSTEP_ERROR_MEMORY, why, "the station has no memory left for a feed; raise memory_bytes_max");
    *feed = (struct lockstep_feed){.station = station, .next = station->feeds, .group = group, .tick_ns = INT64_MAX};
    memcpy(&feed->options, options, options->size < sizeof *options ? options->size : sizeof *options);
    feed->options.window = options->window != 0 ? options->window : WINDOW;
    feed->patience_ticks = options->patience_ms != 0
                               ? (uint64_t)(options->patience_ms * NS_PER_MS / station_heartbeat_ns(station))
                               : PATIENCE_TICKS;
    buffer_init(&feed->bundle, station->heap);
    *out = station->feeds = feed;
    return LOCKSTEP_OK;
}

int lockstep_feed_open(struct lockstep_station *station, const char *name, const struct lockstep_feed_options *options,
                       struct lockstep_feed **feed, char *why_text, size_t why_size)
{
    struct text why = text_begin(why_text, why_text != NULL ? why_size : 0);
    if (station == NULL || name == NULL || name[0] == '\0' || options == NULL || options->size < OPTIONS_SIZE_MIN ||
        feed == NULL)
        return refuse(LOCKSTEP_ERROR_INVALID, &why,
                      "lockstep_feed_open needs a station, a name, options with their size, and a place for the feed");
    const char *wrong = objection(station, options);
    if (wrong != NULL)
        return refuse(LOCKSTEP_ERROR_INVALID, &why, wrong);
    station_enter(station);
    int error = open_feed(station, hash_keyed((const uint64_t[2]){2}, name, strlen(name)), options, feed, &why);
    station_exit(station);
    return error;
}

size_t lockstep_feed_bytes_max(const struct lockstep_feed *feed)
{
    size_t fitting = feed->station->datagram_bytes_max - OVERHEAD;
    return fitting < BYTES_MAX ? fitting : BYTES_MAX;
}

static int send(struct lockstep_feed *feed, struct span message)
{
    struct lockstep_station *station = feed->station;
    if (station->failure != NULL)
        return LOCKSTEP_ERROR_CLOSED;
    if (feed->sent_in_tick == feed->options.window / TICKS_A_WINDOW) {
        feed->refused = true;
        return LOCKSTEP_ERROR_BUSY;
    }
    drop_outdated(feed);
    if (feed->own == NULL)
        feed->own = feed_stream_make(feed, &(struct feed_label){station->spec.self, station->incarnation,
                                                                (uint8_t)feed->options.repair, feed->options.window});
    if (feed->own == NULL || !feed_stream_send(feed->own, message))
        return LOCKSTEP_ERROR_MEMORY;
    feed->sent_in_tick++;
    feed->counts.sent++;
    station_wake(station);
    return LOCKSTEP_OK;
}

int lockstep_feed_send(struct lockstep_feed *feed, const void *data, size_t size)
{
    if (size > lockstep_feed_bytes_max(feed))
        return LOCKSTEP_ERROR_TOO_LARGE;
    if (size > 0 && data == NULL)
        return LOCKSTEP_ERROR_INVALID;
    station_enter(feed->station);
    int error = send(feed, span_of(size > 0 ? data : "", size));
    station_exit(feed->station);
    return error;
}

void lockstep_feed_status(struct lockstep_feed *feed, struct lockstep_feed_status *out)
{
    station_enter(feed->station);
    *out = feed->counts;
    station_exit(feed->station);
}
