/* Connections of clients: letters between a client and the front of a process, in order in each direction, as TCP
 * keeps them.
 *
 * A wire belongs to one life of a process. When the process dies, most clients are told within milliseconds; the others
 * find out by their own patience. Once everything has healed all are told, since the loss of that news is a fault.
 *
 * A wire may also stand for one datagram and its answer. Then nobody is told of its end, and while faults are drawn,
 * each of its letters may get lost or arrive twice. */
#include <string.h>

#include "base/panic.h"
#include "base/time.h"
#include "lab/world/world_state.h"

enum { DATAGRAM_FAULT_ONE_IN = 16 };

/* What the simulator keeps in a return_address. */
struct sender {
    uint64_t client, number;
};

struct wire *wire_open(struct world *world, struct client *client, uint32_t place, const struct exchange *exchange)
{
    struct wire *wire = heap_alloc(world->heap, sizeof *wire + (exchange != NULL ? exchange->text.size : 0));
    invariant(wire != NULL, "the world's region has room for a client's connection");
    *wire = (struct wire){.references = 1, .client = client->number, .place = place};
    if (exchange != NULL) {
        wire->exchange = *exchange;
        wire->exchange.text.data = memcpy(wire + 1, exchange->text.data, exchange->text.size);
    }
    wire->life = world->processes[place].life;
    return wire;
}

void wire_release(struct world *world, struct wire *wire)
{
    if (--wire->references == 0)
        heap_free(world->heap, wire);
}

void letter_free(struct world *world, struct letter *letter)
{
    if (letter->parcel != NULL)
        parcel_release(world->heap, letter->parcel);
    wire_release(world, letter->wire);
    heap_free(world->heap, letter);
}

static void post_once(struct world *world, struct wire *wire, bool to_server, enum letter_kind kind, struct span bytes,
                      int64_t from_ns)
{
    struct letter *letter = heap_alloc(world->heap, sizeof *letter);
    invariant(letter != NULL, "the world's region has room for a client's bytes");
    *letter = (struct letter){.kind = kind, .wire = wire};
    wire->references++;
    if (kind == LETTER_BYTES)
        letter->parcel = parcel_create(world->heap, bytes);
    int64_t *last_ns = to_server ? &wire->last_to_server_ns : &wire->last_to_client_ns;
    struct client *client = &world->clients[wire->client];
    uint64_t key = world_key(world->options.seed, KEY_LETTER, (uint64_t)wire->client << 1 | to_server,
                             ++client->letters[to_server ? 0 : 1]);
    int64_t at_ns = from_ns + network_latency(&world->network, key);
    if (at_ns < *last_ns)
        at_ns = *last_ns;
    *last_ns = at_ns;
    schedule_push(&world->schedule, at_ns, to_server ? WORLD_TO_SERVER : WORLD_TO_CLIENT, 0, letter);
}

static uint32_t datagram_copies(const struct world *world, const struct wire *wire, bool to_server)
{
    if (world->options.calm || world->healed)
        return 1;
    uint64_t owner = (uint64_t)wire->client << 1 | to_server;
    uint64_t drawn = world_key(world->options.seed, KEY_DATAGRAM, owner, wire->exchange.number) % DATAGRAM_FAULT_ONE_IN;
    return drawn == 0 ? 0 : drawn == 1 ? 2 : 1;
}

static void post(struct world *world, struct wire *wire, bool to_server, enum letter_kind kind, struct span bytes,
                 int64_t from_ns)
{
    uint32_t copies = !wire->exchange.datagram ? 1 : kind == LETTER_BYTES ? datagram_copies(world, wire, to_server) : 0;
    for (; copies > 0; copies--)
        post_once(world, wire, to_server, kind, bytes, from_ns);
}

void wire_send(struct world *world, struct wire *wire, bool to_server, enum letter_kind kind, struct span bytes)
{
    post(world, wire, to_server, kind, bytes, world->now_ns);
}

/* A letter reaches the machine of a process. */
void wire_arrive(struct world *world, struct letter *letter)
{
    struct wire *wire = letter->wire;
    struct process *process = &world->processes[wire->place];
    letter->next = NULL;
    if (!process->up || process->life != wire->life || wire->server_gone) {
        if (!wire->server_gone && letter->kind != LETTER_CLOSE)
            wire_send(world, wire, false, LETTER_CLOSE, (struct span){0});
        wire->server_gone = true;
        letter_free(world, letter);
        return;
    }
    *process->letters_last = letter;
    process->letters_last = &letter->next;
    process_wake(process, world->now_ns);
}

static const struct open_front *front_of(const struct process *process, const struct wire *wire)
{
    bool resp = wire->exchange.text.size == 0;
    return &process->fronts[resp ? wire->client % process->resp_count : process->resp_count + wire->exchange.front];
}

static void accept_wire(struct process *process, struct wire *wire)
{
    char peer[32];
    snprintf(peer, sizeof peer, "10.1.0.%u:%u", wire->client + 1, 40000 + wire->client);
    const struct open_front *front = front_of(process, wire);
    wire->connection = front->kind->accept(front->state, peer, process->address, wire);
    if (wire->connection != NULL) {
        wire->references++;
        return;
    }
    wire->server_gone = true;
    wire_send(process->world, wire, false, LETTER_CLOSE, (struct span){0});
}

/* The front has no more to do with it. */
static void forget(struct process *process, struct wire *wire)
{
    front_of(process, wire)->kind->disconnected(wire->connection);
    wire->connection = NULL;
    wire->server_gone = true;
    wire_release(process->world, wire);
}

/* False: the front does not want to read it now. */
static bool feed_letter(struct process *process, struct letter *letter)
{
    struct wire *wire = letter->wire;
    const struct open_front *front = front_of(process, wire);
    if (wire->exchange.datagram) {
        struct datagram datagram = {.bytes = span_of(letter->parcel->bytes, letter->parcel->size),
                                    .machine = wire->client};
        memcpy(datagram.address.bytes, &(struct sender){wire->client, wire->exchange.number}, sizeof(struct sender));
        front->kind->datagram(front->state, &datagram);
    } else if (letter->kind == LETTER_OPEN) {
        accept_wire(process, wire);
    } else if (wire->connection != NULL) {
        if (letter->kind == LETTER_CLOSE)
            forget(process, wire);
        else if (!front->kind->wants_read(wire->connection))
            return false;
        else
            front->kind->receive(wire->connection, span_of(letter->parcel->bytes, letter->parcel->size));
    }
    return true;
}

/* Gives what clients sent to the front. True: something was given. What it does not want to read stays; a closing then
 * overtakes it, as a reset does. */
bool wire_feed(struct process *process)
{
    bool fed = false;
    for (const struct open_front *front = process->fronts; front < process->fronts + process->front_count; front++)
        while (front->kind->accept != NULL && front->kind->next_resumed(front->state) != NULL)
            continue;
    struct letter **link = &process->letters_first;
    while (*link != NULL) {
        struct letter *letter = *link;
        if (!feed_letter(process, letter)) {
            link = &letter->next;
            continue;
        }
        fed = true;
        *link = letter->next;
        letter_free(process->world, letter);
    }
    process->letters_last = link;
    return fed;
}

static bool is_cut_off(struct cut *cut)
{
    return cut != NULL && (random_chance(&cut->random, 1, 2) || cut->nothing);
}

static void collect_streams(struct process *process, const struct open_front *front, struct cut *cut, int64_t at_ns)
{
    const struct front_kind *kind = front->kind;
    for (void *connection; (connection = kind->next_ready(front->state)) != NULL;) {
        struct wire *wire = kind->host_data(connection);
        struct span bytes = kind->output(connection);
        if (!is_cut_off(cut) && bytes.size > 0)
            post(process->world, wire, false, LETTER_BYTES, bytes, at_ns);
        kind->output_sent(connection, bytes.size);
        if (!kind->closing(connection))
            continue;
        post(process->world, wire, false, LETTER_CLOSE, (struct span){0}, at_ns);
        forget(process, wire);
    }
}

/* A client that has gone on to another request no longer listens for the answer. */
static void collect_datagrams(struct process *process, const struct open_front *front, struct cut *cut, int64_t at_ns)
{
    for (struct datagram datagram; front->kind->next_datagram(front->state, &datagram);) {
        struct sender sender;
        memcpy(&sender, datagram.address.bytes, sizeof sender);
        struct wire *wire = process->world->clients[sender.client].wire;
        if (!is_cut_off(cut) && wire != NULL && wire->exchange.number == sender.number)
            post(process->world, wire, false, LETTER_BYTES, datagram.bytes, at_ns);
    }
}

/* The simulated network has no servers outside the cluster. It says so at once for one half of all addresses, the odd
 * ones, and loses what is sent to the others. */
static void collect_inquiries(const struct open_front *front)
{
    for (struct inquiry inquiry; front->kind->next_inquiry(front->state, &inquiry);)
        if (inquiry.bytes.size > 0 && inquiry.to.bytes[inquiry.to.size - 1] % 2 == 1)
            front->kind->inquiry_reply(front->state, inquiry.place, (struct span){0});
}

/* Sends what the fronts have for their clients; a crash cuts that off for any of them. */
void wire_collect(struct process *process, struct cut *cut)
{
    int64_t at_ns = process->world->now_ns + process->disk.spent_ns;
    for (const struct open_front *front = process->fronts; front < process->fronts + process->front_count; front++) {
        if (front->kind->next_inquiry != NULL)
            collect_inquiries(front);
        if (front->kind->accept != NULL)
            collect_streams(process, front, cut, at_ns);
        if (front->kind->datagram != NULL)
            collect_datagrams(process, front, cut, at_ns);
    }
}

void wire_crash(struct process *process)
{
    struct world *world = process->world;
    for (uint32_t i = 0; i < world->client_count; i++) {
        struct wire *wire = world->clients[i].wire;
        if (wire == NULL || wire->place != process->place || wire->life != process->life || wire->server_gone)
            continue;
        wire->server_gone = true;
        struct random dice =
            world_dice(world->options.seed, KEY_NEWS_OF_CRASH, world_pair(process->place, 128 + i), process->life);
        if (world->options.calm || random_chance(&dice, 4, 5) || world->healed)
            post(world, wire, false, LETTER_CLOSE, (struct span){0},
                 world->now_ns + random_between(&dice, NS_PER_MS, 5 * NS_PER_MS));
    }
}
