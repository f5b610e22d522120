/* The inside of a station's real host.
 *
 *   station_host.c       its work, its lock and its threads
 *   station_envelopes.c  what it sends and receives
 *   station_log.c        what its log says of waits, for which no callback is called
 *   station_open.c       opening and closing */
#ifndef LOCKSTEP_HOST_REAL_GROUP_STATION_HOST_INTERNAL_H
#define LOCKSTEP_HOST_REAL_GROUP_STATION_HOST_INTERNAL_H

#include <pthread.h>
#include <sys/queue.h>

#include "host/real/descriptor.h"
#include "lib/host/stand_in.h"
#include "lib/host/station_host.h"
#include "lib/host/station_setup.h"
#include "host/real/report.h"

enum { LATE_LINES_MAX = 4, LINE_SIZE = 512 };

struct peer {
    uint64_t incarnation; /* the highest that was heard; after its goodbye, the next */
    bool heard;           /* since it was last lost */
    struct freshness freshness;
};

struct station_host {
    struct station_setup setup;
    struct life self;
    struct heap *heap;
    struct lockstep_station *station;
    struct wire *wire; /* NULL: it is alone */
    struct wire_door door;
    struct peer peers[LOCKSTEP_STATIONS_MAX];
    LIST_HEAD(, journal_file) journals; /* that are open */
    uv_loop_t loop;
    uv_timer_t timer;
    uv_async_t roused;
    struct descriptor descriptor;
    pthread_mutex_t lock;
    pthread_t thread;
    bool threaded, working, closing, failed;
    unsigned thread_generation; /* of the process that started the thread; 0: there is none */
    struct stand_in stand_in;
    struct report report;
    struct late_line {
        enum report_level level;
        char text[LINE_SIZE];
    } late_lines[LATE_LINES_MAX]; /* of the stand-in, which must not call the program's log */
    uint32_t late_line_count;
    struct awaited {
        uint32_t places;
        int64_t since_ns;
        bool told;
    } awaited;
    uint32_t in_the_way; /* as last told */
    int64_t complain_from_ns;
    int64_t awake_ns; /* when it last began to work, or gave a sign of life in between */
    struct {
        int64_t since_ns; /* 0: multicasts go out */
        uint32_t heard;   /* places, since then */
        bool told;
    } stuck;
    struct sealer sealer;
};

/* Functions with a `context`, which is the host, are those of struct station_door unless they say otherwise. */

/* ---- station_host.c ---- */

void station_host_wake(void *context);
void station_host_lock(void *context);
void station_host_unlock(void *context);
void station_host_hold(void *context);
void station_host_release(void *context);
void station_host_delivered(void *context);
void station_host_slow_call(void *context, enum slow_call which);
/* The `work` of struct stand_in. */
bool station_host_stand_in(void *context);
/* The station's thread has stayed behind in the parent of a fork, and may have held the lock. */
bool station_host_is_orphaned(const struct station_host *host);

/* ---- station_envelopes.c ---- */

void station_host_send(void *context, const uint32_t *to, uint32_t to_count,
                       const struct span parts[STATION_DATAGRAM_PARTS]);
void station_host_answer(void *context, const struct span body[STATION_DATAGRAM_PARTS]);
void station_host_locate(void *context, uint32_t node, const struct station_address *address);
struct wire_door station_host_wire_door(struct station_host *host);
/* Tells all whom it has heard that this life ends. */
void station_host_say_goodbye(struct station_host *host);

/* ---- station_log.c ---- */

/* The `write` of struct report, for a program that has a log of its own. */
void station_host_log(void *context, enum report_level level, const char *sentence);
/* The host works now, or gives a sign of life. */
void station_host_note_awake(struct station_host *host, int64_t now_ns);
/* After each turn. */
void station_host_note_waits(struct station_host *host);

#endif
