/* Sites and their lines (sites.h). */
#include "lab/world/sites/sites.h"

#include <stdarg.h>
#include <sys/mman.h>

#include "base/panic.h"
#include "front/resp/core/front_check.h"
#include "front/resp/handover/handover.h"
#include "front/resp/core/resp_writer.h"
#include "lab/world/sites/clock_log.h"
#include "node/node_members.h"

struct sites_state sites;

uint64_t lines_taken, lines_closed;

void site_bytes_add(struct site_bytes *bytes, struct span more)
{
    invariant(more.size <= sizeof bytes->data - bytes->size, "a site has room for the bytes on their way");
    memcpy(bytes->data + bytes->size, more.data, more.size);
    bytes->size += more.size;
}

void site_bytes_drop(struct site_bytes *bytes, size_t size)
{
    bytes->size -= size;
    memmove(bytes->data, bytes->data + size, bytes->size);
}

/* ---- lines ---- */

static uint32_t line_count(void)
{
    return SITE_LINES + sites.plot.more_lines;
}

static size_t line_piece(size_t size)
{
    return sites.plot.whole || random_chance(&sites.random, 3, 4) ? size : random_below(&sites.random, size + 1);
}

void line_close(struct line *line)
{
    if (line->connection != NULL)
        front_disconnected(line->site->front, line->connection);
    line->connection = NULL;
    line->parked = false;
}

void line_carry(struct line *line)
{
    struct connection *connection = line->connection;
    if (connection == NULL)
        return;
    size_t size = line->site->stop_by_ns == 0 && connection_wants_read(connection) ? line_piece(line->sent.size) : 0;
    if (size > 0)
        front_receive(line->site->front, connection, line->sent.data, size);
    site_bytes_drop(&line->sent, size);
    struct span output = connection_output(connection);
    size_t room = sizeof line->received.data - line->received.size;
    if ((size = line_piece(output.size < room ? output.size : room)) > 0) {
        site_bytes_add(&line->received, span_of(output.data, size));
        connection_output_sent(connection, size);
    }
    line->ending = connection->ending;
    if (size == output.size && connection_closing(connection)) {
        line_close(line);
        lines_closed++;
    }
}

bool line_hear(struct line *line, char text[SITE_ANSWER_SIZE])
{
    size_t size = line->received.size > 0 ? resp_value_size(span_of(line->received.data, line->received.size)) : 0;
    snprintf(text, SITE_ANSWER_SIZE, "%.*s", (int)size, (const char *)line->received.data);
    site_bytes_drop(&line->received, size);
    return size > 0;
}

bool line_is_open(const struct line *line)
{
    return line->connection != NULL || line->parked;
}

bool line_connects(struct line *line)
{
    if (line_is_open(line) || line->site->stop_by_ns != 0)
        return false;
    line->connection = front_accept(line->site->front, "10.2.0.1:1", line->site->process->address, line);
    line->sent.size = line->received.size = 0;
    line->ending = false;
    return true;
}

void line_say(struct line *line, const char *format, ...)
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

static struct {
    struct world *const *world;
    struct world_tracer tracer; /* that the run had by itself */
    uint8_t *front_memory;
    size_t front_bytes;
} host;

static bool site_keep_users(void *context, struct span table)
{
    struct site *site = context;
    site->users.size = 0;
    if (load_u64(table.data) > 0 && sites.plot.flaw != SITE_KEEPS_NO_USERS)
        site_bytes_add(&site->users, table);
    return true;
}

static uint64_t site_name(void *context, struct connection *connection)
{
    struct line *line = connection_host_data(connection);
    (void)context;
    line->parked = true;
    return line->number + 1;
}

static struct connection *site_accept(void *context, uint64_t name)
{
    struct line *line = &((struct site *)context)->lines[name - 1];
    if (!line->parked)
        return NULL;
    lines_taken++;
    line->parked = false;
    return line->connection = front_accept(line->site->front, "10.2.0.1:1", line->site->process->address, line);
}

/* A front compares its monotone time with its node's, such as when a peer was last heard, so both need one clock. */
static int64_t site_now_ns(const struct site *site)
{
    return process_mono_ns(site->process, site->process->world->now_ns);
}

static void site_start(struct site *site, struct process *process)
{
    static const struct front_users_host users = {.keep = site_keep_users};
    struct front_options options;
    site->process = process;
    front_options_default(&options);
    options.number = WORLD_FRONTS_MAX;
    options.lab = true;
    options.now_ns = site_now_ns(site);
    options.wall_ns = site->started_ns = process->world->now_ns;
    options.host = (struct front_host){.context = site, .users = &users};
    options.users_patience_ns = sites.plot.flaw == SITE_TRUSTS_ITS_USERS ? 0 : process->options.request_timeout_ns;
    site->stop_by_ns = 0;
    if (sites.plot.equip != NULL)
        sites.plot.equip(site, &options);
    uint8_t *memory = host.front_memory + (size_t)process->place * SITE_FRONT_BYTES;
    site->front = front_create(heap_init(memory, SITE_FRONT_BYTES), process->node, &options);
    front_users_recall(site->front, span_of(site->users.data, site->users.size));
    if (site->parcel.size > 0)
        (void)handover_unpack(site->front, &(struct handover_host){site, .accept = site_accept},
                              span_of(site->parcel.data, site->parcel.size));
    if (sites.plot.flaw == SITE_FORGETS_MARKS)
        (void)node_notices_behind(process->node, WORLD_GROUP, 0);
    site->parcel.size = 0;
    for (uint32_t number = 0; number < line_count(); number++) {
        struct line *line = &site->lines[number];
        lines_closed += line->parked;
        line->site = site;
        line->number = number;
        line->parked = false;
    }
}

static void site_pack(struct site *site)
{
    struct buffer state = {.heap = site->front->heap};
    invariant(handover_pack(site->front, &(struct handover_host){.name = site_name}, &state),
              "a site's front has room to pack its connections");
    invariant(state.size <= sizeof site->parcel.data, "a site has room for its parcel");
    memcpy(site->parcel.data, state.data, site->parcel.size = state.size);
    buffer_free(&state);
}

/* The steps of host/real/host_stop.c. The process ends as by a crash, which takes more than an exit. */
static void site_stop_turn(struct world *world, struct site *site)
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

static void sites_mark(void *context, int64_t at_ns, uint32_t place, enum world_mark mark, const char *text)
{
    if (host.tracer.mark != NULL)
        host.tracer.mark(context, at_ns, place, mark, text);
    clock_log_mark(*host.world, place, mark);
    if (place == WORLD_NOWHERE || place % (sites.plot.gap + 1) != 0)
        return;
    struct process *process = &(*host.world)->processes[place];
    struct site *site = &sites.list[place];
    if (mark == WORLD_MARK_UP)
        site_start(site, process);
    for (struct line *line = site->lines; mark == WORLD_MARK_DOWN && line < site->lines + line_count(); line++) {
        lines_closed += line->connection != NULL && !line->parked;
        line->connection = NULL;
    }
    if (mark == WORLD_MARK_FAULT && process->forgot) {
        site->users.size = 0;
        site->losses++;
    }
}

static void sites_ring(void *context, struct world *world, uint64_t number)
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
        (void)front_turn(site->front, site_now_ns(site), world->now_ns);
        const char *broken = front_check(site->front);
        if (broken != NULL)
            world_fail_tagged(world, process, broken);
        for (struct line *line = site->lines; line < site->lines + line_count(); line++) {
            line_carry(line);
            sites.plot.serve(world, line);
            if (!world->options.calm && !sites.keeps_lines && random_chance(&sites.random, 1, 1000))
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

void *sites_map(void *former, size_t former_size, size_t size)
{
    if (former != NULL)
        munmap(former, former_size);
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    invariant(memory != MAP_FAILED, "there is address space for the sites and their clients (see ulimit -v)");
    return memory;
}

void sites_begin(struct world_options *options, struct sites_plot plot, struct world *const *made)
{
    size_t list_bytes = WORLD_NODES_MAX * sizeof *sites.list;
    size_t front_bytes = (size_t)world_process_count(options) * SITE_FRONT_BYTES;
    invariant(plot.more_lines <= SITE_MORE_LINES_MAX, "a site has room for its lines");
    sites = (struct sites_state){.plot = plot,
                                 .random = world_dice(options->seed, KEY_OUTSIDE, 0, 0),
                                 .list = sites_map(sites.list, list_bytes, list_bytes)};
    if (front_bytes > host.front_bytes) {
        host.front_memory = sites_map(host.front_memory, host.front_bytes, front_bytes);
        host.front_bytes = front_bytes;
    }
    clock_log_clear();
    host.world = made;
    host.tracer = options->tracer;
    options->tracer.mark = sites_mark;
    options->alarm.rings = sites_ring;
}
