/* For runs that bring their own clients: each process of a world gets one more front, its *site*, with a few *lines*.
 *
 * A site is hosted as on a real node. It keeps the users in a file, and now and then its process is restarted: the
 * front comes to rest, and the next one takes the lines over. Bytes travel in pieces, so that this meets half a request
 * and unread answers.
 *
 * The sites, and the clients in this folder, keep their state in globals. So a process has one such run at a time. */
#ifndef LOCKSTEP_HOST_WORLD_SITES_SITES_H
#define LOCKSTEP_HOST_WORLD_SITES_SITES_H

#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "lab/world/world_state.h"

enum { SITE_LINES = 3, SITE_MORE_LINES_MAX = 16, SITE_FRONT_BYTES = 4 << 20, SITE_ANSWER_SIZE = 256 };

struct site_bytes {
    uint8_t data[1 << 16];
    size_t size;
};

struct line {
    struct site *site;
    uint32_t number;               /* among those of its site */
    struct connection *connection; /* NULL: it is closed, or in the parcel */
    bool parked;                   /* in the parcel */
    bool ending;                   /* it gets the answers that it is owed, and no more */
    struct site_bytes sent, received;
};

struct site {
    struct process *process;
    struct front *front;
    struct line lines[SITE_LINES + SITE_MORE_LINES_MAX];
    int64_t started_ns;
    int64_t stop_by_ns; /* 0: it does not stop */
    uint32_t losses;    /* of its disk */
    struct site_bytes users;
    struct {
        uint8_t data[1 << 19]; /* it may hold half of a large request */
        size_t size;
    } parcel;
};

/* A rule that a site's host breaks. */
enum site_flaw {
    SITE_SOUND,
    SITE_TRUSTS_ITS_USERS, /* it does not ask the cluster for them */
    SITE_KEEPS_NO_USERS,
    SITE_PACKS_EARLY,   /* and its front goes on executing */
    SITE_FORGETS_MARKS, /* listeners hear whatever the next node delivers */
};

struct sites_plot {
    void (*serve)(struct world *world, struct line *line); /* a moment of its client */
    void (*attend)(struct world *world);                   /* NULL, or what follows one of each */
    const struct plan_item *item;                          /* NULL, or one to be done */
    bool whole;                                            /* bytes travel at once */
    bool restarts;
    bool successions; /* there is one more node, and an operator keeps changing the members */
    void (*equip)(struct site *site, struct front_options *options); /* NULL, or before each front is made */
    enum site_flaw flaw;
    bool brisk;          /* fronts and clients get a moment every 4 ms on average, and not every 20 */
    bool is_alone;       /* the world has no clients of its own */
    uint32_t gap;        /* so many nodes without a site follow each that has one */
    uint32_t more_lines; /* each site has so many lines beyond SITE_LINES */
};

extern struct sites_state {
    struct sites_plot plot;
    struct random random;
    struct site *list; /* by place; valid until the next run begins */
    uint32_t instance; /* the latest that a node has known of */
    bool keeps_lines;  /* a run may set this: no line is closed at random any more */
} sites;

/* Of all runs: lines that were taken over; that their site closed, or lost by a crash. */
extern uint64_t lines_taken, lines_closed;

void site_bytes_add(struct site_bytes *bytes, struct span more);
void site_bytes_drop(struct site_bytes *bytes, size_t size);
void line_close(struct line *line);
void line_carry(struct line *line);
/* Takes the next whole answer or push, which is cut to the size of the text. */
bool line_hear(struct line *line, char text[SITE_ANSWER_SIZE]);
bool line_is_open(const struct line *line);
/* For a client that has heard all. True: it was closed, and is a new connection now. */
bool line_connects(struct line *line);
__attribute__((format(printf, 2, 3))) void line_say(struct line *line, const char *format, ...);
/* Gives back `former`, which is NULL or has `former_size`, and maps zeros. Only the pages that are touched take memory.
 */
void *sites_map(void *former, size_t former_size, size_t size);
/* Before world_run, which is to get these options and `made`. It takes their alarm, and their tracer hears what it did.
 */
void sites_begin(struct world_options *options, struct sites_plot plot, struct world *const *made);

#endif
