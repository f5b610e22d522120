/* What the schemes of message logging cost, with and without a crash (lib/protocol/logging/logger.h).
 *
 * Processes pass one message round a ring, so each delivery depends on the last, and no write can serve two hops unless
 * the scheme lets the message go on. The light host has no disks that take time, so this file is the host. */
#include <math.h>
#include <stdlib.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "base/random.h"
#include "base/time.h"
#include "lib/stations/world_schedule.h"
#include "lab/measure/measure.h"
#include "admin/table.h"
#include "lib/protocol/logging/logger.h"

enum {
    PROCESSES = 4,
    MESSAGE_SIZE = 1000,
    CHECKPOINT_MESSAGES = 250,
    OUTPUT_HOPS = 13,
    HOPS = 4000,
    HEAP_SIZE = 256 << 20
};
static const int64_t NETWORK_NS = 100 * NS_PER_US, DISK_NS = 2 * NS_PER_MS, TICK_NS = 10 * NS_PER_MS;

enum due { DUE_PACKET, DUE_WRITTEN, DUE_TICK };

struct flying {
    uint32_t from;
    struct logger_packet packet;
    uint8_t bytes[];
};

struct process {
    struct ring *ring;
    uint32_t place;
    struct logger logger;
    struct buffer disk; /* frames, each behind its size */
    int64_t written_ns; /* when the write ends; one that a crash has lost ends at another time */
};

struct ring {
    struct heap *heap;
    struct schedule schedule;
    struct logger_options options;
    int64_t now_ns;
    uint64_t hops; /* the highest so far */
    uint64_t packets, piggybacked, memory, outputs;
    int64_t output_delay_ns, handled_ns[2 * HOPS / OUTPUT_HOPS];
    struct process processes[PROCESSES];
};

/* ---- the door ---- */

static void send(void *context, uint32_t to, enum logger_packet_type type, const struct logger_packet *packet,
                 struct span data)
{
    struct process *self = context;
    struct ring *ring = self->ring;
    struct flying *flying = heap_alloc(ring->heap, sizeof *flying + packet->bytes.size);
    invariant(flying != NULL, "the ring has room");
    *flying = (struct flying){self->place, *packet};
    flying->packet.bytes.data = flying->bytes;
    if (packet->bytes.size > 0)
        memcpy(flying->bytes, packet->bytes.data, packet->bytes.size);
    ring->packets++;
    ring->piggybacked += type == LOGGER_MESSAGE ? packet->bytes.size - data.size : 0;
    schedule_push(&ring->schedule, ring->now_ns + NETWORK_NS, DUE_PACKET, to, flying);
}

static void begin_write(void *context, struct buffer *frame, bool anew)
{
    struct process *self = context;
    (void)frame, (void)anew; /* the logger keeps both */
    self->written_ns = self->ring->now_ns + DISK_NS;
    schedule_push(&self->ring->schedule, self->written_ns, DUE_WRITTEN, self->place, NULL);
}

static void handle(void *context, uint32_t from, struct span message)
{
    struct process *self = context;
    struct ring *ring = self->ring;
    uint8_t next[MESSAGE_SIZE] = {0};
    uint64_t hop = load_u64(message.data) + 1;
    (void)from;
    store_u64(next, hop);
    logger_send(&self->logger, (self->place + 1) % PROCESSES, span_of(next, sizeof next));
    if (hop % OUTPUT_HOPS == 0) {
        ring->handled_ns[hop / OUTPUT_HOPS] = ring->now_ns;
        logger_output(&self->logger, span_of(next, 8));
    }
    ring->hops = hop > ring->hops ? hop : ring->hops;
}

static bool save(void *context, struct buffer *state)
{
    (void)context, (void)state; /* the message is all the state there is */
    return true;
}

static void restore(void *context, struct span state)
{
    (void)context, (void)state;
}

static bool emit(void *context, uint64_t number, struct span output)
{
    struct ring *ring = ((struct process *)context)->ring;
    (void)number;
    ring->outputs++;
    ring->output_delay_ns += ring->now_ns - ring->handled_ns[load_u64(output.data) / OUTPUT_HOPS];
    return true;
}

/* ---- the ring ---- */

static void start(struct process *self)
{
    struct logger_options options = self->ring->options;
    options.self = self->place;
    const struct logger_door door = {self, send, begin_write, handle, save, restore, emit, NULL, NULL};
    invariant(logger_init(&self->logger, self->ring->heap, &options, &door), "the ring has room");
    for (struct span rest = buffer_span(&self->disk); rest.size > 0;) {
        size_t size = load_u64(span_take(&rest, 8));
        invariant(logger_restore(&self->logger, span_of(span_take(&rest, size), size)) == OK, "a frame reads back");
    }
    logger_start(&self->logger, 0, 0);
}

static void end_write(struct process *self)
{
    const struct buffer *frame = &self->logger.frame;
    if (self->logger.writing_anew)
        buffer_clear(&self->disk);
    uint8_t *room = buffer_grow(&self->disk, 8 + frame->size);
    invariant(room != NULL, "the ring has room");
    store_u64(room, frame->size);
    memcpy(room + 8, frame->data, frame->size);
    logger_written(&self->logger);
}

/* False: the message has stopped. */
static bool run_until(struct ring *ring, uint64_t hops)
{
    struct schedule_entry entry;
    for (int64_t end_ns = ring->now_ns + 60 * NS_PER_S;
         ring->hops < hops && ring->now_ns < end_ns && schedule_pop(&ring->schedule, &entry);) {
        struct process *process = &ring->processes[entry.target];
        const struct flying *flying = entry.object;
        ring->now_ns = entry.at_ns;
        if (entry.kind == DUE_PACKET) {
            logger_receive(&process->logger, flying->from, &flying->packet);
            heap_free(ring->heap, entry.object);
        } else if (entry.kind == DUE_TICK) {
            logger_tick(&process->logger);
            schedule_push(&ring->schedule, ring->now_ns + TICK_NS, DUE_TICK, entry.target, NULL);
        } else if (process->logger.writing && process->written_ns == ring->now_ns) {
            end_write(process);
        }
        while (logger_turn(&process->logger))
            continue;
        ring->memory = logger_bytes(&process->logger) > ring->memory ? logger_bytes(&process->logger) : ring->memory;
    }
    return ring->hops >= hops;
}

static struct ring *make_ring(struct heap *heap, enum logger_scheme scheme, bool at_receiver)
{
    struct ring *ring = heap_alloc_zero(heap, sizeof *ring);
    invariant(ring != NULL, "the ring has room");
    ring->heap = heap;
    ring->options = (struct logger_options){.count = PROCESSES,
                                            .scheme = scheme,
                                            .at_receiver = at_receiver,
                                            .packet_bytes_max = 1 << 16,
                                            .data_bytes_max = 1 << 16,
                                            .packets_max = 32,
                                            .turn_bytes_max = 1 << 18,
                                            .window_bytes = 1 << 20,
                                            .checkpoint_bytes = CHECKPOINT_MESSAGES * MESSAGE_SIZE};
    schedule_init(&ring->schedule, heap);
    for (uint32_t place = 0; place < PROCESSES; place++) {
        ring->processes[place] = (struct process){ring, place, .disk.heap = heap};
        start(&ring->processes[place]);
        schedule_push(&ring->schedule, TICK_NS, DUE_TICK, place, NULL);
    }
    logger_input(&ring->processes[0].logger, span_of((const uint8_t[8]){0}, 8));
    return ring;
}

/* ---- the table ---- */

struct crashes {
    struct mean back, replayed, pause_ms;
};

/* A process is killed, and starts again at once. The pause lasts until the message has gone once round the ring. */
static bool crash_one(struct ring *ring, struct random *random, struct crashes *out)
{
    if (!run_until(ring, ring->hops + 20 + random_below(random, 100)))
        return false;
    struct process *victim = &ring->processes[random_below(random, PROCESSES)];
    logger_free(&victim->logger);
    start(victim);
    for (uint32_t place = 0; place < PROCESSES; place++)
        memset(&ring->processes[place].logger.counts, 0, sizeof ring->processes[place].logger.counts);
    int64_t from_ns = ring->now_ns;
    bool goes_on = run_until(ring, ring->hops + PROCESSES + 1);
    double back = 1, replayed = 0;
    for (const struct process *each = ring->processes; each < ring->processes + PROCESSES; each++) {
        back += each != victim && each->logger.counts.rollbacks > 0;
        replayed += (double)each->logger.counts.replayed;
    }
    mean_add(&out->back, back);
    mean_add(&out->replayed, replayed);
    mean_add(&out->pause_ms, (double)(ring->now_ns - from_ns) / NS_PER_MS);
    return goes_on;
}

static const char *add_row(struct table *table, struct ring *ring, const struct measure_options *options)
{
    enum logger_scheme scheme = ring->options.scheme;
    bool goes_on = run_until(ring, 1);
    int64_t from_ns = ring->now_ns;
    if (!goes_on || !run_until(ring, HOPS + 1))
        return "the message has stopped without a crash";
    double writes = 0, written = 0, hop_ms = (double)(ring->now_ns - from_ns) / HOPS / NS_PER_MS;
    int64_t waits_ns = scheme == LOGGER_PESSIMISTIC ? DISK_NS : scheme == LOGGER_SENDER_BASED ? 2 * NETWORK_NS : 0;
    double theory_ms = (double)(NETWORK_NS + waits_ns) / NS_PER_MS;
    for (const struct process *each = ring->processes; each < ring->processes + PROCESSES; each++) {
        writes += (double)each->logger.counts.writes;
        written += (double)each->logger.counts.written_bytes;
    }
    char quiet[128], after[64] = "-\t-\t-";
    snprintf(quiet, sizeof quiet, "%.2f\t%.2f\t%.1f\t%.2f\t%.0f\t%.2f\t%.0f\t%.0f", hop_ms, theory_ms,
             (double)ring->output_delay_ns / (double)ring->outputs / NS_PER_MS, (double)ring->packets / HOPS,
             (double)ring->piggybacked / HOPS, writes / HOPS, written / HOPS, (double)ring->memory / 1024);
    struct random random;
    struct crashes crashes = {0};
    random_seed(&random, options->seed);
    for (int i = options->quick ? 8 : 30; i > 0 && scheme != LOGGER_NONE; i--) {
        if (!crash_one(ring, &random, &crashes))
            return "the message has stopped after a crash";
        snprintf(after, sizeof after, "%.1f\t%.0f\t%.1f", crashes.back.value, crashes.replayed.value,
                 crashes.pause_ms.value);
    }
    const char *place = ring->options.at_receiver ? "receiver" : "sender";
    table_row(table, "%s\t%s\t%s\t%s", logger_scheme_names[scheme], scheme == LOGGER_NONE ? "-" : place, quiet, after);
    if (fabs(hop_ms / theory_ms - 1) > 0.05)
        return "a hop takes another time than theory says";
    return (crashes.back.value > 1) != (scheme == LOGGER_OPTIMISTIC) ? "others went back than theory says" : NULL;
}

static const char *run(const struct measure_options *options)
{
    if (options->plot != NULL)
        return "logging has nothing to draw; leave out --plot";
    struct table table = {0};
    const char *wrong = NULL;
    table_row(&table, "scheme\tlogged at\thop ms\ttheory\toutput ms\tpackets\tpiggyback B\twrites\tdisk B\tmemory KiB\t"
                      "go back\treplayed\tpause ms");
    for (unsigned row = 0; row <= 2 * LOGGER_NONE + 1 && wrong == NULL; row++) {
        enum logger_scheme scheme = row == 0 ? LOGGER_SENDER_BASED : (enum logger_scheme)((row - 1) / 2);
        struct heap *heap = heap_create_system(HEAP_SIZE);
        wrong = heap == NULL ? "the system has no memory for the ring"
                             : add_row(&table, make_ring(heap, scheme, row > 0 && row % 2 == 0), options);
        heap_destroy_system(heap);
    }
    fprintf(options->tables,
            "One message of %d bytes goes round %d processes. The network takes %.1f ms, and a write %.0f ms.\n"
            "Packets, piggyback, writes and disk are for each hop. The last three columns are for each crash.\n\n",
            MESSAGE_SIZE, PROCESSES, (double)NETWORK_NS / NS_PER_MS, (double)DISK_NS / NS_PER_MS);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    return wrong;
}

const struct measurement logging_measurement = {
    "logging", "the schemes of message logging: time, traffic, disk and recovery", run};
