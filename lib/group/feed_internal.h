/* A feed (include/lockstep_feed.h): the station as the host of lib/protocol/cast/nak_multicast.h and srm.h.
 *
 *   feed.c         its streams, datagrams and turns, and what the program asks of it
 *   feed_stream.c  one stream, as the host of one member of the protocol
 *
 * Those protocols have a fixed group, of which only some may send, while any station may send here. So each stream has
 * a member of its own, in a group that is made up: 1 is the sender, 2 is this station unless it is the sender, and 3 is
 * whichever other station was heard last. The rest is only there because SRM spreads its timers by the group's size.
 *
 * Datagrams go past the heavy group like those of calls, and name their stream and how it is repaired. */
#ifndef LOCKSTEP_GROUP_FEED_INTERNAL_H
#define LOCKSTEP_GROUP_FEED_INTERNAL_H

#include "lib/group/station_internal.h"
#include "lockstep_feed.h"

/* What a datagram has before the protocol's message. */
#define FEED_LABEL_FIELDS(FIELD, S)                                                                                    \
    FIELD(S, NODE, sender) FIELD(S, U64, life) FIELD(S, U8, repair) FIELD(S, U32, window)
MESSAGE_STRUCT(feed_label, FEED_LABEL_FIELDS)

enum { FEED_LABEL_SIZE = 17 };

extern const struct message_type feed_label_type;

struct feed_stream {
    struct feed_stream *next;
    struct lockstep_feed *feed;
    struct feed_label label;
    uint32_t members[LOCKSTEP_STATIONS_MAX];
    struct group_spec spec;
    struct runner runner;
    void *region;         /* which holds the member's heap */
    uint32_t other;       /* the station that member 3 stands for */
    uint64_t count;       /* of messages that were sent; or delivered or lost */
    uint64_t quiet_ticks; /* since its sender was heard, or news of the stream came from another station */
    bool silent;          /* the program was told so, and nothing has come since */
};

struct lockstep_feed {
    struct lockstep_station *station;
    struct lockstep_feed *next;
    uint64_t group;
    struct lockstep_feed_options options;
    struct lockstep_feed_status counts;
    struct feed_stream *own;     /* NULL: it has sent nothing */
    struct feed_stream *streams; /* a list: the latest of each other sender */
    struct buffer bundle;
    uint32_t sent_in_tick;
    bool refused;
    uint64_t patience_ticks;
    int64_t tick_ns; /* of the next; INT64_MAX: none is wanted */
};

/* ---- feed_stream.c ---- */

/* NULL: there is no memory. */
struct feed_stream *feed_stream_make(struct lockstep_feed *feed, const struct feed_label *label);
/* NULL is ignored. */
void feed_stream_free(struct feed_stream *stream);
/* Of the own stream. False: there is no memory. */
bool feed_stream_send(struct feed_stream *stream, struct span message);
/* False: it cannot be decoded. */
bool feed_stream_hear(struct feed_stream *stream, uint32_t from, uint16_t type, struct span message);
void feed_stream_turn(struct feed_stream *stream);
/* Gives up what is missing, and tells the program that the sender is silent, unless it was told so last. */
void feed_stream_silence(struct feed_stream *stream);
bool feed_stream_misses(const struct feed_stream *stream);

#endif
