/* lockstep: multicast to many receivers, none of which can hold up a sender.
 *
 * A process opens a *feed* by name on its station (lockstep_group.h). What it sends there goes to all other stations
 * that have opened that feed. Receivers acknowledge nothing, and ask only for what they miss. A sender keeps its last
 * messages for that, so a receiver that falls too far behind loses some, and is told which. A cluster has at most
 * LOCKSTEP_STATIONS_MAX stations, so a feed has at most 31 receivers for each sender.
 *
 *     struct lockstep_feed_options options = {sizeof options, .deliver = show, .lost = fetch_elsewhere};
 *     lockstep_feed_open(station, "prices", &options, &feed, why, sizeof why);
 *     lockstep_feed_send(feed, "ACME 42", 7);
 *     while (lockstep_station_dispatch(station, -1) >= 0) {}
 *
 * The messages of one start of a sender are a *stream*, and are numbered from 1. A receiver is given each number once
 * and in order, either in `deliver` or in `lost`. Streams are not ordered with each other, and a sender does not get
 * its own. Feeds need no view and no majority, and store nothing. Callbacks and threads are the station's; callbacks
 * may use every function here. What they are given is valid during the call, and at any alignment.
 *
 * Link with `pkg-config --libs lockstep`. */
#ifndef LOCKSTEP_FEED_H
#define LOCKSTEP_FEED_H

#include "lockstep_group.h"

#ifdef __cplusplus
extern "C" {
#endif

#define LOCKSTEP_FEED_WINDOW_MAX 16384

struct lockstep_feed;

enum lockstep_repair {
    LOCKSTEP_BY_NAK = 0, /* each receiver asks the sender, which answers each */
    LOCKSTEP_BY_SRM = 1  /* a receiver asks all, unless another does first; whoever has the message answers all */
};

struct lockstep_stream {
    struct lockstep_feed *feed;
    uint32_t sender;      /* its station */
    uint64_t incarnation; /* rises with each start of that station */
};

/* Zero is the default of every field but `size`. */
struct lockstep_feed_options {
    size_t size; /* sizeof (struct lockstep_feed_options) */
    void *context;
    /* Both or neither; without them the process only sends. `lost`: these messages will never be delivered here. */
    void (*deliver)(void *context, const struct lockstep_stream *stream, uint64_t number, const void *data,
                    size_t size);
    void (*lost)(void *context, const struct lockstep_stream *stream, uint64_t first, uint64_t count);
    /* The sender has restarted, or was not heard for patience_ms. All messages up to `last` were delivered or lost, and
     * nobody can say whether it has sent more. If it was only cut off, the stream goes on later. */
    void (*silent)(void *context, const struct lockstep_stream *stream, uint64_t last);
    /* A message was refused as busy, and there is room again. */
    void (*room)(void *context, struct lockstep_feed *feed);
    /* These two are for what this process sends. Its receivers follow them, whatever they have chosen themselves. */
    enum lockstep_repair repair;
    uint32_t window; /* messages that are kept for repairs: a multiple of 4, up to LOCKSTEP_FEED_WINDOW_MAX (1024) */
    uint32_t patience_ms; /* with a silent sender; at least 4 of the station's heartbeats (30 heartbeats) */
};

/* Opens the feed until the station is closed. The name is apart from those of groups and calls. LOCKSTEP_OK; or an
 * error, and in `why` (which may be NULL) a sentence that says what to do. */
int lockstep_feed_open(struct lockstep_station *station, const char *name, const struct lockstep_feed_options *options,
                       struct lockstep_feed **feed, char *why, size_t why_size);

/* Of a message: the station's datagram_bytes_max less 200, and at most 16,000. */
size_t lockstep_feed_bytes_max(const struct lockstep_feed *feed);

/* Copies a message and sends it. LOCKSTEP_OK; LOCKSTEP_ERROR_BUSY: a quarter of the window was sent in this heartbeat,
 * and `room` will be called in the next; LOCKSTEP_ERROR_TOO_LARGE: beyond lockstep_feed_bytes_max;
 * LOCKSTEP_ERROR_INVALID: a size without data; LOCKSTEP_ERROR_MEMORY: the station has no room for the window;
 * LOCKSTEP_ERROR_CLOSED: it has failed. */
int lockstep_feed_send(struct lockstep_feed *feed, const void *data, size_t size);

/* Counts of this process since it opened the feed. What goes to all counts once. */
struct lockstep_feed_status {
    uint64_t sent, delivered, lost;
    uint64_t requests_sent; /* for missing messages */
    uint64_t repairs_sent;
};

void lockstep_feed_status(struct lockstep_feed *feed, struct lockstep_feed_status *out);

#ifdef __cplusplus
}
#endif

#endif
