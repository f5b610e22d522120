/* Between nodes: connections, packets on their way in and out, and what waits for a process that is busy.
 *
 * A connection is a pair of beliefs. After a crash the other side hears of the loss within milliseconds, or, now and
 * then, only when the next connection comes up; in a partition nobody is told anything. What is on its way to a
 * process is lost when that ends. But what is sent after the restart, by a node that has not heard of it, may reach the
 * new process; that is harsher than TCP. A pair whose link is cut cannot connect and tries again.
 *
 * With followers, a pair connects only while one of its nodes wants that (node/node_links.h). */
#include <string.h>

#include "base/array.h"
#include "base/panic.h"
#include "base/sorted.h"
#include "base/time.h"
#include "contract/header.h"
#include "lab/world/workload/workload.h"
#include "lab/world/world_adversary.h"
#include "lab/world/world_attack.h"
#include "lab/world/world_mirror.h"
#include "lab/world/world_state.h"
#include "node/node_links.h"
#include "node/node_members.h"

enum {
    NEWS_A_RUN_MAX = 128,     /* inputs of a turn are bounded */
    NEWS_WAITING_MAX = 20000, /* what a paused process's sockets hold; more is lost */
    RECONNECT_MS = 50,
};

static void *take(struct world *world, size_t size)
{
    void *block = heap_alloc(world->heap, size);
    invariant(block != NULL, "the world's region has room for what waits for a process");
    return block;
}

static void news_add(struct process *process, struct peer_news news)
{
    bool room = array_append(process->world->heap, &process->news, &process->news_count, &process->news_capacity, news);
    invariant(room, "the world's region has room for what waits for a process");
    process_wake(process, process->world->now_ns);
}

static void news_add_packet(struct process *process, struct packet *packet)
{
    news_add(process, (struct peer_news){.kind = PEER_NEWS_PACKET, .place = packet->from, .packet = packet});
}

static void news_add_greeting(struct process *process, const struct process *other)
{
    struct greeting *greeting = take(process->world, sizeof *greeting);
    *greeting = (struct greeting){0};
    node_greeting_of(other->node, greeting);
    news_add(process, (struct peer_news){.kind = PEER_NEWS_CONNECTED, .place = other->place, .greeting = greeting});
}

/* ---- connections ---- */

/* When the first hears of the second, which it has not heard of as often before. */
static int64_t soon(struct process *first, uint32_t second)
{
    struct world *world = first->world;
    if (world->options.calm)
        return world->now_ns + NS_PER_MS;
    struct random dice =
        world_dice(world->options.seed, KEY_CONNECT, world_pair(first->place, second), ++first->connects);
    return world->now_ns + random_between(&dice, NS_PER_MS, 5 * NS_PER_MS);
}

/* Gateways have nothing to say to one another. */
static bool may_talk(const struct process *process, uint32_t place)
{
    return !process_is_gateway(process) || !process_is_gateway(&process->world->processes[place]);
}

/* The other node first learns that the former life has ended, if it does not know yet. */
static void connect_at_once(struct process *process, uint32_t place)
{
    struct world *world = process->world;
    link_gone(world, place, process->place, world->processes[place].peer_life[process->place]);
    link_connect(world, process->place, place);
}

void link_boot(struct process *process)
{
    struct world *world = process->world;
    process->connected = process->dialling = process->links_seen = 0;
    if (process->twin_of != NULL)
        return; /* it believes in those of the other */
    for (uint32_t place = 0; place < world->node_count; place++) {
        if (place == process->place || !world->processes[place].up || !may_talk(process, place))
            continue;
        if ((world->options.reconnects_at_once && process->life > 1) || world->workload->connects_at_once)
            connect_at_once(process, place);
        else
            schedule_push(&world->schedule, soon(process, place), WORLD_CONNECT, world_pair(process->place, place),
                          NULL);
    }
}

static bool wants(const struct process *from, const struct process *to)
{
    return node_has_peer(from->node, to->id) && node_peer_is_wanted(from->node, to->id);
}

/* One that knows the other dials, and is not refused. */
static bool dials(struct process *from, struct process *to)
{
    struct node_peer_status peer = {0};
    struct greeting greeting;
    uint8_t bytes[NODE_GREETING_SIZE_MAX];
    char why[8];
    if (from->world->options.followers && !wants(from, to))
        return false;
    for (uint32_t place = 0; !from->world->options.followers && (peer.node != to->id || peer.client); place++)
        if (!node_peer_status(from->node, place, &peer))
            return false;
    return node_greeting_read(to->node, span_of(bytes, node_greeting(from->node, to->id, bytes)), &greeting, why,
                              sizeof why) > 0 ||
           greeting.refusal == REFUSAL_FORMER;
}

/* In a write to a stalled disk. Its node has the time of that write's end already, and would greet with it. */
static bool hangs(const struct process *process)
{
    return process->busy_until_ns - process->world->now_ns > NS_PER_S;
}

void link_connect(struct world *world, uint32_t first, uint32_t second)
{
    struct process *a = &world->processes[first], *b = &world->processes[second];
    a->dialling &= ~place_set_of(second);
    if (!a->up || !b->up)
        return; /* whoever comes up later connects */
    if ((a->connected & place_set_of(second)) != 0 && (b->connected & place_set_of(first)) != 0)
        return;
    if (world->options.followers && !wants(a, b) && !wants(b, a)) {
        link_gone(world, first, second, a->peer_life[second]); /* the other end answers its next bytes with a reset */
        link_gone(world, second, first, b->peer_life[first]);
        return;
    }
    if (network_is_cut(&world->network, first, second) || network_is_cut(&world->network, second, first) || hangs(a) ||
        hangs(b) || (world->options.founders > 0 && !dials(a, b) && !dials(b, a))) {
        a->dialling |= place_set_of(second);
        schedule_push(&world->schedule, world->now_ns + RECONNECT_MS * NS_PER_MS, WORLD_CONNECT,
                      world_pair(first, second), NULL);
        return;
    }
    network_connect(&world->network, first, second);
    network_connect(&world->network, second, first);
    a->connected |= place_set_of(second);
    a->peer_life[second] = b->life;
    b->connected |= place_set_of(first);
    b->peer_life[first] = a->life;
    news_add_greeting(a, b);
    news_add_greeting(b, a);
}

void link_gone(struct world *world, uint32_t first, uint32_t second, uint64_t life)
{
    struct process *process = &world->processes[first];
    if (!process->up || (process->connected & place_set_of(second)) == 0 || process->peer_life[second] != life)
        return;
    process->connected &= ~place_set_of(second);
    process->links_seen = 0;
    news_add(process, (struct peer_news){.kind = PEER_NEWS_LOST, .place = second});
}

void link_crash(struct process *process)
{
    struct world *world = process->world;
    if (process->twin_of != NULL)
        return; /* nobody was connected to it */
    for (uint32_t place = 0; place < world->node_count; place++) {
        struct process *other = &world->processes[place];
        if (place == process->place || !other->up || (other->connected & place_set_of(process->place)) == 0)
            continue;
        if (network_is_cut(&world->network, process->place, place))
            continue;
        struct random dice = world_dice(world->options.seed, KEY_NEWS_OF_CRASH, world_pair(place, process->place),
                                        process->life);
        if (!world->options.calm && random_chance(&dice, 1, 10))
            continue;
        schedule_push(&world->schedule, soon(other, process->place), WORLD_PEER_GONE, world_pair(place, process->place),
                      (void *)(uintptr_t)process->life);
    }
    process->connected = 0;
}

/* Both ends lose the connection, and make a new one. */
void link_reset(struct world *world, uint32_t first, uint32_t second)
{
    link_gone(world, first, second, world->processes[second].life);
    link_gone(world, second, first, world->processes[first].life);
    schedule_push(&world->schedule, soon(&world->processes[first], second), WORLD_CONNECT, world_pair(first, second),
                  NULL);
}

static void dial_wanted(struct process *process)
{
    struct world *world = process->world;
    for (uint32_t place = 0; place < world->node_count; place++) {
        if (((process->connected | process->dialling) & place_set_of(place)) != 0 || !world->processes[place].up ||
            !wants(process, &world->processes[place]))
            continue;
        process->dialling |= place_set_of(place);
        schedule_push(&world->schedule, soon(process, place), WORLD_CONNECT, world_pair(process->place, place), NULL);
    }
}

void link_follow(struct process *process)
{
    struct world *world = process->world;
    if (world->options.followers) {
        uint64_t changes = 1 + node_link_changes(process->node) + node_roster_changes(process->node);
        if (process->links_seen == changes || process->news_count > 0)
            return;
        process->links_seen = changes;
        dial_wanted(process);
    }
    for (uint32_t place = 0; place < world->node_count && process->news_count == 0; place++)
        if ((process->connected & place_set_of(place)) != 0 && !node_peer_welcome(process->node, place + 1))
            link_reset(world, process->place, place);
}

/* ---- packets ---- */

/* Which life of the receiver a packet is sent to: it does not outlive that. */
static void arrive(void *context, struct packet *packet, int64_t arrival_ns)
{
    struct world *world = context;
    packet->connection = world->processes[packet->to].life << 32 | world->processes[packet->from].life;
    schedule_push(&world->schedule, arrival_ns, WORLD_PACKET, packet->to, packet);
}

void link_packet(struct world *world, struct packet *packet)
{
    struct process *process = &world->processes[packet->to];
    uint64_t life = packet->connection >> 32;
    bool lost = !process->up || process->life != life || process->news_count >= NEWS_WAITING_MAX ||
                network_is_cut(&world->network, packet->from, packet->to);
    if (!lost && process->twin != NULL && twin_packet(process, packet))
        lost = true; /* to the other instance */
    if (lost)
        packet_free(&world->network, packet);
    else
        news_add_packet(process, packet);
}

void link_give(struct process *process, struct packet *packet)
{
    if (process->news_count < NEWS_WAITING_MAX)
        news_add_packet(process, packet);
    else
        packet_free(&process->world->network, packet);
}

/* Tells the watcher of each message of which the first `count_max` leave. */
static void tell_sent(struct process *process, uint32_t to, struct span bytes, uint32_t count_max)
{
    const struct world_watch *watch = &process->world->options.watch;
    const struct world_tracer *tracer = &process->world->options.tracer;
    for (size_t at = 0; at < bytes.size && count_max > 0; count_max--) {
        size_t size = HEADER_SIZE + (size_t)load_u32(bytes.data + at + 4);
        struct span message = span_of(bytes.data + at, size);
        bool shown = load_u32(message.data + 16) == WORLD_GROUP || process->options.group_count == 1;
        if (shown && watch->sent != NULL && process_is_believed(process))
            watch->sent(watch->context, process->place, to, message);
        if (shown && tracer->sent != NULL)
            tracer->sent(tracer->context, process->world->now_ns, process->place, to, message);
        at += size;
    }
}

void link_put(struct process *process, uint32_t to, struct span bytes, uint32_t count_max, int64_t at_ns)
{
    struct world *world = process->world;
    if (world->options.watch.sent != NULL || world->options.tracer.sent != NULL)
        tell_sent(process, to + 1, bytes, count_max);
    moments_leave(process, to, bytes, count_max);
    network_send(&world->network, process->place, to, bytes, count_max, at_ns, arrive, world);
}

void link_put_late(struct process *process, uint32_t to, struct span message, int64_t arrival_ns)
{
    struct world *world = process->world;
    if (world->options.watch.sent != NULL || world->options.tracer.sent != NULL)
        tell_sent(process, to + 1, message, 1);
    network_send_late(&world->network, process->place, to, message, arrival_ns, arrive, world);
}

void link_pass(struct process *process, uint32_t to, struct span bytes, uint32_t count_max, int64_t at_ns)
{
    if (process->twin_of != NULL)
        twin_send(process, to, bytes, count_max, at_ns);
    else if (process->adversary != NULL)
        adversary_send(process, to, bytes, count_max, at_ns);
    else
        link_put(process, to, bytes, count_max, at_ns);
}

static void send_to(struct process *process, uint32_t peer, int64_t at_ns, struct cut *cut)
{
    if (process->world->options.followers && (process->connected & place_set_of(peer - 1)) == 0)
        return;
    struct span bytes = node_output(process->node, peer);
    if (bytes.size == 0)
        return;
    uint32_t count_max = UINT32_MAX;
    if (cut != NULL)
        count_max = (uint32_t)random_below(&cut->random, (uint64_t)network_message_count(bytes) + 1);
    if (cut != NULL && cut->nothing)
        count_max = 0;
    if (attack_of(process) != NULL)
        attack_filter(process, peer - 1, bytes, count_max, at_ns);
    else
        link_pass(process, peer - 1, bytes, count_max, at_ns);
    node_output_sent(process->node, peer, bytes.size);
}

/* In the order of the ids, whatever order the node keeps its peers in. */
void link_send(struct process *process, int64_t at_ns, struct cut *cut)
{
    uint32_t ids[WORLD_NODES_MAX], count = 0;
    for (uint32_t place = 0, id; (id = node_next_with_output(process->node, &place)) != 0;) {
        if (id > process->world->node_count || !may_talk(process, id - 1))
            continue;
        sorted_insert(ids, count++, id, listed > added);
    }
    for (uint32_t i = 0; i < count; i++)
        send_to(process, ids[i], at_ns, cut);
}

/* ---- feeding ---- */

static void feed_disk(struct process *process)
{
    while (process->disk_first != NULL) {
        struct disk_done *done = process->disk_first;
        process->disk_first = done->next;
        if (process->mirror != NULL)
            mirrored_complete(process, done->side, done->token, done->status);
        else
            node_disk_complete(process->node, done->token, done->status);
        heap_free(process->world->heap, done);
    }
    process->disk_last = &process->disk_first;
}

static void feed_packet(struct process *process, const struct packet *packet)
{
    struct world *world = process->world;
    if ((process->connected & place_set_of(packet->from)) == 0)
        return;
    struct span bytes = span_of(packet->parcel->bytes + packet->offset, packet->size);
    int64_t taken = process->attack != NULL
                        ? attack_receive(process, packet->from, bytes)
                        : node_receive(process->node, packet->from + 1, bytes.data, bytes.size);
    if (taken < 0 && process->twin_of == NULL)
        link_reset(world, process->place, packet->from);
}

/* By value: it may add to the news, which then move. */
static void feed_news(struct process *process, struct peer_news news)
{
    switch (news.kind) {
    case PEER_NEWS_PACKET:
        feed_packet(process, news.packet);
        break;
    case PEER_NEWS_CONNECTED:
        node_peer_connected(process->node, news.greeting);
        past_note(process, news.place, news.greeting->incarnation);
        break;
    case PEER_NEWS_LOST:
        node_peer_lost(process->node, process->world->processes[news.place].id);
        break;
    }
}

/* The first so many, among them all that were fed. */
static void news_drop(struct process *process, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (process->news[i].kind == PEER_NEWS_PACKET)
            packet_free(&process->world->network, process->news[i].packet);
        else if (process->news[i].kind == PEER_NEWS_CONNECTED)
            heap_free(process->world->heap, process->news[i].greeting);
    }
    process->news_count -= count;
    process->news_fed = 0;
    if (process->news_count > 0)
        memmove(process->news, process->news + count, process->news_count * sizeof *process->news);
}

void link_feed(struct process *process)
{
    feed_disk(process);
    if (process->twin_of != NULL)
        twin_feed(process);
    process->news_fed = 0;
    while (process->news_fed < process->news_count && process->news_fed < NEWS_A_RUN_MAX)
        feed_news(process, process->news[process->news_fed++]);
}

/* The turn is over: the bytes that went in may go. */
void link_fed(struct process *process)
{
    news_drop(process, process->news_fed);
}

void link_disk_done(struct process *process, struct world_disk_operation *operation)
{
    uint64_t token;
    int status;
    process->disk.now_ns = process->world->now_ns;
    unsigned side = 0;
    struct world_disk *disk = process->mirror != NULL ? mirrored_disk_of(process, operation, &side) : &process->disk;
    if (!world_disk_finish(disk, operation, &token, &status))
        return;
    if (process->disk.medium.failure_kept)
        world_fail(process->world, "DURABLE", "node %u keeps a checkpoint of which its disk has failed a write",
                   process->id);
    struct disk_done *done = take(process->world, sizeof *done);
    *done = (struct disk_done){.token = token, .status = status, .side = side};
    *process->disk_last = done;
    process->disk_last = &done->next;
    process_wake(process, process->world->now_ns);
}

void link_drop_inputs(struct process *process)
{
    struct world *world = process->world;
    while (process->disk_first != NULL) {
        struct disk_done *done = process->disk_first;
        process->disk_first = done->next;
        heap_free(world->heap, done);
    }
    news_drop(process, process->news_count);
    while (process->letters_first != NULL) {
        struct letter *letter = process->letters_first;
        process->letters_first = letter->next;
        letter_free(world, letter);
    }
}
