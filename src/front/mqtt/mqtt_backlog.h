/* Bytes that wait to be sent to a client, of which the large ones are kept once for all their receivers.
 *
 * A *parcel* has the topic, the properties and the payload of one message, for as long as something names it. A
 * *backlog* is a sequence of pieces, and each piece is either bytes of its own or a part of a parcel. */
#ifndef LOCKSTEP_MQTT_MQTT_BACKLOG_H
#define LOCKSTEP_MQTT_MQTT_BACKLOG_H

#include "service/broker/broker.h"

enum {
    MQTT_SHARED_BYTES_MIN = 128, /* for less, a copy is as cheap as a piece */
    MQTT_PARCEL_CHAINS = 4096,
};

struct mqtt_parcels {
    struct heap *heap;
    uint64_t bytes;                                 /* of all together */
    struct mqtt_parcel *last;                       /* of the last message that the broker has sent, or NULL */
    struct mqtt_parcel *chains[MQTT_PARCEL_CHAINS]; /* of those whose message has a number */
};

struct mqtt_parcel {
    struct mqtt_parcels *all;
    struct mqtt_parcel *next;
    uint64_t number;
    size_t uses, size;
    struct span topic, properties, payload;
    uint8_t bytes[];
};

/* Must see every SEND_PUBLISH of the link. Returns the parcel that has its message, or NULL; that is only borrowed. */
struct mqtt_parcel *mqtt_parcel_find(struct mqtt_parcels *all, const struct broker_event *event);
/* For an event whose parcel was not found. The caller releases it. NULL: the heap is full. */
struct mqtt_parcel *mqtt_parcel_make(struct mqtt_parcels *all, const struct broker_event *event);
/* Takes NULL too. */
void mqtt_parcel_release(struct mqtt_parcel *parcel);
/* After the link is lost, since the numbers of the next one may mean other messages. */
void mqtt_parcels_forget(struct mqtt_parcels *all);

/* It begins as zeros, but for the heap of `pieces`. */
struct mqtt_backlog {
    struct buffer pieces;
    size_t done;   /* the pieces before this offset have left */
    size_t bytes;  /* that are to be sent */
    size_t shared; /* of these, in parcels */
};

/* Appends the parts. It copies those that do not lie in the parcel, which may be NULL. False: the heap is full, and
 * nothing has changed. */
bool mqtt_backlog_add(struct mqtt_backlog *backlog, const struct span *parts, size_t count, struct mqtt_parcel *parcel);
/* Moves all of `from` to the end of `to`. False as above. */
bool mqtt_backlog_move(struct mqtt_backlog *to, struct mqtt_backlog *from);
/* What is left of the first piece, valid until the backlog changes; empty if there is none. */
struct span mqtt_backlog_first(const struct mqtt_backlog *backlog);
/* So many bytes of the first piece have left. */
void mqtt_backlog_take(struct mqtt_backlog *backlog, size_t size);
void mqtt_backlog_clear(struct mqtt_backlog *backlog);

#endif
