/* For tests that are clients themselves: each process of a world gets one more front, its *site*, with a few *lines*.
 *
 * A site is hosted as on a real node. It keeps the users in a file, and now and then its process is restarted: the
 * front comes to rest, and the next one takes the lines over. Bytes travel in pieces, so that this meets half a request
 * and unread answers. */
#ifndef LOCKSTEP_HOST_WORLD_WORLD_SITES_TESTING_H
#define LOCKSTEP_HOST_WORLD_WORLD_SITES_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include <sys/mman.h>

#include "base/time.h"
#include "front/front_internal.h"
#include "front/handover/handover.h"
#include "front/resp_writer.h"
#include "host/world/world_state.h"
#include "node/node_members.h"
#include "protocol/registry.h"
#include "service/registry.h"

#ifndef SITES_MAX /* the most nodes of a world */
#define SITES_MAX 5
#endif
enum { SITE_LINES = 3, SITE_FRONT_BYTES = 4 << 20, SITE_ANSWER_SIZE = 256 };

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
    struct line lines[SITE_LINES];
    int64_t started_ns;
    int64_t stop_by_ns; /* 0: it does not stop */
    uint32_t losses;    /* of its disk */
    struct site_bytes users, parcel;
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
    bool brisk;    /* fronts and clients get a moment every 4 ms on average, and not every 20 */
    bool is_alone; /* the world has no clients of its own */
    uint32_t gap;  /* so many nodes without a site follow each that has one */
};

static struct {
    struct sites_plot plot;
    struct random random;
    struct site list[SITES_MAX];
    uint32_t instance; /* the latest that a node has known of */
} sites;

/* Of all runs: lines that were taken over; that their site closed, or lost by a crash. */
static uint64_t lines_taken, lines_closed;
static uint64_t first_seed = 1, last_seed = 4;

static inline void site_bytes_add(struct site_bytes *bytes, struct span more)
{
    assert_true(more.size <= sizeof bytes->data - bytes->size);
    memcpy(bytes->data + bytes->size, more.data, more.size);
    bytes->size += more.size;
}

static inline void site_bytes_drop(struct site_bytes *bytes, size_t size)
{
    bytes->size -= size;
    memmove(bytes->data, bytes->data + size, bytes->size);
}

/* ---- lines ---- */

static inline size_t line_piece(size_t size)
{
    return sites.plot.whole || random_chance(&sites.random, 3, 4) ? size : random_below(&sites.random, size + 1);
}

static inline void line_close(struct line *line)
{
    if (line->connection != NULL)
        front_disconnected(line->site->front, line->connection);
    line->connection = NULL;
    line->parked = false;
}

static inline void line_carry(struct line *line)
{
    struct connection *connection = line->connection;
    if (connection == NULL)
        return;
    size_t size = line->site->stop_by_ns == 0 && connection_wants_read(connection) ? line_piece(line->sent.size) : 0;
    if (size > 0)
        front_receive(line->site->front, connection, line->sent.data, size);
    site_bytes_drop(&line->sent, size);
    struct span output = connection_output(connection);
    if ((size = line_piece(output.size)) > 0) {
        site_bytes_add(&line->received, span_of(output.data, size));
        connection_output_sent(connection, size);
    }
    line->ending = connection->ending;
    if (size == output.size && connection_closing(connection)) {
        line_close(line);
        lines_closed++;
    }
}

/* Takes the next whole answer or push, which is cut to the size of the text. */
static inline bool line_hear(struct line *line, char text[SITE_ANSWER_SIZE])
{
    size_t size = line->received.size > 0 ? resp_value_size(span_of(line->received.data, line->received.size)) : 0;
    snprintf(text, SITE_ANSWER_SIZE, "%.*s", (int)size, (const char *)line->received.data);
    site_bytes_drop(&line->received, size);
    return size > 0;
}

static inline bool line_is_open(const struct line *line)
{
    return line->connection != NULL || line->parked;
}

/* For a client that has heard all. True: it was closed, and is a new connection now. */
static inline bool line_connects(struct line *line)
{
    if (line_is_open(line) || line->site->stop_by_ns != 0)
        return false;
    line->connection = front_accept(line->site->front, "10.2.0.1:1", "10.0.0.1:6379", line);
    line->sent.size = line->received.size = 0;
    line->ending = false;
    return true;
}

__attribute__((format(printf, 2, 3))) static inline void line_say(struct line *line, const char *format, ...)
{
    char text[1280];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    site_bytes_add(&line->sent, span_string(text));
    line_carry(line);
}

/* ---- the host ---- */

static inline bool site_keep_users(void *context, struct span table)
{
    struct site *site = context;
    site->users.size = 0;
    if (load_u64(table.data) > 0 && sites.plot.flaw != SITE_KEEPS_NO_USERS)
        site_bytes_add(&site->users, table);
    return true;
}

static inline uint64_t site_name(void *context, struct connection *connection)
{
    struct line *line = connection_host_data(connection);
    (void)context;
    line->parked = true;
    return line->number + 1;
}

static inline struct connection *site_accept(void *context, uint64_t name)
{
    struct line *line = &((struct site *)context)->lines[name - 1];
    if (!line->parked)
        return NULL;
    lines_taken++;
    line->parked = false;
    return line->connection = front_accept(line->site->front, "10.2.0.1:1", "10.0.0.1:6379", line);
}

static inline void site_start(struct site *site, struct process *process)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t memory[SITES_MAX][SITE_FRONT_BYTES];
    static const struct front_users_host users = {.keep = site_keep_users};
    struct front_options options;
    front_options_default(&options);
    options.number = WORLD_FRONTS_MAX;
    options.lab = true;
    options.now_ns = options.wall_ns = site->started_ns = process->world->now_ns;
    options.host = (struct front_host){.context = site, .users = &users};
    options.users_patience_ns = sites.plot.flaw == SITE_TRUSTS_ITS_USERS ? 0 : process->options.request_timeout_ns;
    site->process = process;
    site->stop_by_ns = 0;
    if (sites.plot.equip != NULL)
        sites.plot.equip(site, &options);
    site->front = front_create(heap_init(memory[process->place], SITE_FRONT_BYTES), process->node, &options);
    front_users_recall(site->front, span_of(site->users.data, site->users.size));
    if (site->parcel.size > 0)
        (void)handover_unpack(site->front, &(struct handover_host){site, .accept = site_accept},
                              span_of(site->parcel.data, site->parcel.size));
    if (sites.plot.flaw == SITE_FORGETS_MARKS)
        (void)node_notices_behind(process->node, WORLD_GROUP, 0);
    site->parcel.size = 0;
    for (uint32_t number = 0; number < SITE_LINES; number++) {
        struct line *line = &site->lines[number];
        lines_closed += line->parked;
        line->site = site;
        line->number = number;
        line->parked = false;
    }
}

static inline void site_pack(struct site *site)
{
    struct buffer state = {.heap = site->front->heap};
    assert_true(handover_pack(site->front, &(struct handover_host){.name = site_name}, &state));
    site_bytes_add(&site->parcel, buffer_span(&state));
    buffer_free(&state);
}

/* The steps of host/real/host_stop.c. The process ends as by a crash, which takes more than an exit. */
static inline void site_stop_turn(struct world *world, struct site *site)
{
    bool early = sites.plot.flaw == SITE_PACKS_EARLY;
    if (site->stop_by_ns == 0) {
        if (!sites.plot.restarts || world->healed || !random_chance(&sites.random, 1, 100))
            return;
        site->stop_by_ns = world->now_ns + NS_PER_S + site->process->options.request_timeout_ns;
        if (early)
            site_pack(site);
        handover_leave(site->front);
    } else if ((handover_rests(site->front) && random_chance(&sites.random, 1, 2)) ||
               world->now_ns >= site->stop_by_ns) {
        if (!early)
            site_pack(site);
        int64_t delay_ns = random_between(&sites.random, 1, 300) * NS_PER_MS;
        process_crash(site->process, delay_ns, random_u64(&sites.random));
    }
}

static inline void sites_mark(void *context, int64_t at_ns, uint32_t place, enum world_mark mark, const char *text)
{
    (void)at_ns, (void)text;
    if (place == WORLD_NOWHERE || place % (sites.plot.gap + 1) != 0)
        return;
    struct process *process = &(*(struct world **)context)->processes[place];
    struct site *site = &sites.list[place];
    if (mark == WORLD_MARK_UP)
        site_start(site, process);
    for (struct line *line = site->lines; mark == WORLD_MARK_DOWN && line < site->lines + SITE_LINES; line++) {
        lines_closed += line->connection != NULL && !line->parked;
        line->connection = NULL;
    }
    if (mark == WORLD_MARK_FAULT && process->forgot) {
        site->users.size = 0;
        site->losses++;
    }
}

static inline void sites_ring(void *context, struct world *world, uint64_t number)
{
    (void)context;
    if (number == 0 && sites.plot.item != NULL)
        world_do(world, sites.plot.item);
    for (struct site *site = sites.list; site < sites.list + world->node_count; site++) {
        struct process *process = site->process;
        if (process == NULL || !process->up || process->past.unnoticed)
            continue;
        struct roster roster;
        if (sites.plot.successions && node_roster(process->node, WORLD_GROUP, &roster) &&
            roster.instance > sites.instance)
            sites.instance = roster.instance;
        (void)front_turn(site->front, world->now_ns, world->now_ns);
        for (struct line *line = site->lines; line < site->lines + SITE_LINES; line++) {
            line_carry(line);
            sites.plot.serve(world, line);
            if (!world->options.calm && random_chance(&sites.random, 1, 1000))
                line_close(line);
        }
        process_wake(process, world->now_ns);
        site_stop_turn(world, site);
    }
    if (sites.plot.attend != NULL)
        sites.plot.attend(world);
    int64_t next_ns = world->now_ns + random_between(&sites.random, 0, (sites.plot.brisk ? 8 : 40) * NS_PER_MS);
    if (next_ns < world->quiet_at_ns)
        world_alarm(world, next_ns, 1);
}

/* ---- runs ---- */

/* Under all faults that the seed's protocol masks. */
static inline struct world_options sites_stormy(uint64_t seed)
{
    static const char *const protocols[] = {"raft", "raft", "paxos", "pbft"};
    const struct protocol *protocol = protocol_find(protocols[seed % 4]);
    return (struct world_options){.seed = seed,
                                  .protocol = protocol,
                                  .time_ns = 20 * NS_PER_S,
                                  .faults = WORLD_ALL_FAULTS & world_faults_claimed(protocol)};
}

static inline struct world_options sites_calm(void)
{
    return (struct world_options){.seed = 1,
                                  .protocol = protocol_find("raft"),
                                  .time_ns = 8 * NS_PER_S,
                                  .heal_at_ns = PLAN_FOREVER,
                                  .calm = true};
}

static inline uint32_t sites_fewest(const struct protocol *protocol)
{
    return protocol->masks > MASKS_TIMING ? 4 : 3;
}

static inline struct world_result sites_run(struct world_options options, struct sites_plot plot)
{
    struct world_result result;
    struct world *world;
    options.service = options.service != NULL ? options.service : service_find("kv");
    options.node_count = options.node_count != 0 ? options.node_count : sites_fewest(options.protocol);
    if (plot.successions)
        options.founders = options.node_count++;
    options.client_count = plot.is_alone ? 0 : 2;
    options.alarm.rings = sites_ring;
    options.tracer = (struct world_tracer){.context = &world, .mark = sites_mark};
    memset(&sites, 0, sizeof sites);
    sites.plot = plot;
    sites.random = world_dice(options.seed, KEY_OUTSIDE, 0, 0);
    size_t size = world_region_size(&options);
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(region != MAP_FAILED);
    world_run(region, size, &options, &result, &world);
    munmap(region, size);
    return result;
}

/* `PROGRAM FIRST LAST` runs those seeds. */
static inline void sites_take_seeds(int argc, char **argv)
{
    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        last_seed = strtoull(argv[2], NULL, 10);
    }
}

/* Prints a violation, and returns whether there is one. */
static inline bool sites_report(const char *program, unsigned long long seed, struct world_result result)
{
    if (result.violated)
        print_error("%s %s; again: %s %llu %llu\n", result.property, result.sentence, program, seed, seed);
    return result.violated;
}

static inline void sites_expect_sound(const char *program, unsigned long long seed, struct world_result result)
{
    assert_false(sites_report(program, seed, result));
}

#endif
