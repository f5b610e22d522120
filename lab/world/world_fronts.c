/* Fronts beside RESP in the simulator (world_fronts.h). */
#include "lab/world/world_fronts.h"

#include <string.h>

#include "base/panic.h"
#include "lab/world/clients/front_client.h"
#include "lab/world/workload/workload.h"

/* The simulator's own clients speak RESP. */
static const struct front_client resp_front_client;

#define FRONT(name, folder) extern const struct front_client name##_front_client;
#include "host/fronts/front_list.h"
#undef FRONT

static const struct front_client *const clients[] = {
#define FRONT(name, folder) &name##_front_client,
#include "host/fronts/front_list.h"
#undef FRONT
};

/* ---- which fronts a run has ---- */

struct world_fronts {
    uint32_t count;
    struct world_front {
        const struct front_kind *kind;
        uint32_t place; /* in the list of kinds */
        const char *values[FRONT_OPTIONS_MAX];
    } list[FRONT_KINDS_MAX];
    char texts[(FRONT_KINDS_MAX + 1) * WORLD_FRONTS_TEXT_SIZE]; /* which the values point into */
    size_t texts_size;
};

static bool set_option(struct world_front *front, const char *item)
{
    size_t size = strcspn(item, "=");
    for (uint32_t i = 0; i < front_kind_option_count(front->kind); i++) {
        if (item[size] == '=' && span_equal(span_of(item, size), span_string(front->kind->options[i].name))) {
            front->values[i] = item + size + 1;
            return true;
        }
    }
    return false;
}

/* Copies a list, and puts a zero behind each item. Returns the first; the last ends at fronts->texts_size. */
static const char *split(struct world_fronts *fronts, const char *list)
{
    char *copy = fronts->texts + fronts->texts_size;
    size_t size = strnlen(list, WORLD_FRONTS_TEXT_SIZE - 1);
    for (size_t i = 0; i < size; i++)
        copy[i] = (char)(list[i] == ',' ? '\0' : list[i]);
    copy[size] = '\0';
    fronts->texts_size += size + 1;
    return copy;
}

static bool add_front(struct world_fronts *fronts, const char *name)
{
    uint32_t place = 1;
    while (front_kind_at(place) != NULL && strcmp(front_kind_at(place)->name, name) != 0)
        place++;
    const struct front_kind *kind = front_kind_at(place);
    if (kind == NULL)
        return false;
    for (uint32_t i = 0; i < fronts->count; i++)
        if (fronts->list[i].kind == kind)
            return false;
    struct world_front *front = &fronts->list[fronts->count++];
    *front = (struct world_front){.kind = kind, .place = place};
    for (uint32_t i = 0; i < FRONT_OPTIONS_MAX; i++)
        front->values[i] = kind->options[i].usual;
    if (clients[place]->options != NULL)
        for (const char *item = split(fronts, clients[place]->options); item < fronts->texts + fronts->texts_size;
             item += strlen(item) + 1)
            invariant(set_option(front, item), "a front's client names options of that front");
    return true;
}

/* Returns the first item that is neither a new front nor an option of the front before it, or NULL. */
static const char *read_list(struct world_fronts *fronts, const char *list)
{
    const char *item = split(fronts, list), *end = fronts->texts + fronts->texts_size;
    for (; item < end; item += strlen(item) + 1)
        if (!add_front(fronts, item) && (fronts->count == 0 || !set_option(&fronts->list[fronts->count - 1], item)))
            return item;
    return NULL;
}

static void explain_item(const char *item, char *why, size_t why_size)
{
    struct text text = text_begin(why, why_size);
    text_add(&text, "among the fronts, '");
    text_add(&text, item);
    text_add(&text, "' is neither a new front nor OPTION=VALUE for the one before it; the fronts are:");
    for (uint32_t place = 1; front_kind_at(place) != NULL; place++) {
        text_add(&text, " ");
        text_add(&text, front_kind_at(place)->name);
    }
}

bool world_fronts_fit(const struct world_options *options, char *why, size_t why_size)
{
    if (options->fronts[0] == '\0')
        return true;
    struct world_fronts fronts = {0};
    const char *item = read_list(&fronts, options->fronts), *fault = NULL;
    if (item != NULL) {
        explain_item(item, why, why_size);
        return false;
    }
    if (!workload_is_served(workload_of(options)) && options->groups_max == 0)
        fault = "fronts are for protocols that replicate the keyspace, such as raft, paxos and pbft";
    for (const struct world_front *front = fronts.list; fault == NULL && front < fronts.list + fronts.count; front++)
        fault = front->kind->check(front->values);
    if (fault != NULL)
        snprintf(why, why_size, "%s", fault);
    return fault == NULL;
}

/* The front through which clients reach a service that is not the keyspace; else NULL. */
static const char *own_front(const struct world *world)
{
    return world->conversations != NULL ? world->workload->conversation->front : world->names != NULL ? "etcd" : NULL;
}

void fronts_begin(struct world *world)
{
    if (world->options.fronts[0] == '\0' && own_front(world) == NULL)
        return;
    world->fronts = heap_alloc_zero(world->heap, sizeof *world->fronts);
    invariant(world->fronts != NULL, "the world's region has room for the list of its fronts");
    invariant(world->options.fronts[0] == '\0' || read_list(world->fronts, world->options.fronts) == NULL,
              "the fronts of a run have been checked");
    if (own_front(world) != NULL) /* unless it is listed */
        (void)add_front(world->fronts, own_front(world));
}

void fronts_boot(struct process *process)
{
    const struct world_fronts *fronts = process->world->fronts;
    for (uint32_t i = 0; fronts != NULL && i < fronts->count; i++) {
        const struct world_front *front = &fronts->list[i];
        const struct front_setup setup = {.access = {.heap = process->heap,
                                                     .node = process->node,
                                                     .door = front_kind_door(front->place),
                                                     .users = front_users(process->fronts[0].state),
                                                     .now_ns = process->options.now_ns},
                                          .values = front->values,
                                          .secret = {process->options.seed, front->place}};
        void *state = front->kind->create(&setup);
        invariant(state != NULL, "the node's region has room for its fronts");
        process->fronts[process->front_count++] = (struct open_front){front->kind, state};
    }
}

/* ---- asking ---- */

static bool names(struct span word, const struct front_kind *kind, const char *transport)
{
    char name[64];
    snprintf(name, sizeof name, "%s/%s", kind->name, transport);
    return span_equal(word, span_string(name));
}

bool exchange_begin(const struct world *world, struct words *words, struct exchange *out)
{
    for (uint32_t i = 0; world->fronts != NULL && words->count > 1 && i < world->fronts->count; i++) {
        const struct front_kind *kind = world->fronts->list[i].kind;
        bool datagram = kind->datagram != NULL && names(words->list[0], kind, "udp");
        if (!datagram && (kind->accept == NULL || !names(words->list[0], kind, "tcp")))
            continue;
        *out = (struct exchange){.front = i, .datagram = datagram};
        memmove(words->list, words->list + 1, --words->count * sizeof words->list[0]);
        return true;
    }
    return false;
}

bool exchange_converses(const struct world *world, const struct exchange *exchange)
{
    return world->conversations != NULL &&
           strcmp(world->fronts->list[exchange->front].kind->name, world->workload->conversation->front) == 0;
}

static struct front_request request_of(const struct world *world, const struct exchange *exchange, struct words *words)
{
    (void)words_split(exchange->text, words);
    return (struct front_request){.words = words->list + 1,
                                  .word_count = words->count - 1,
                                  .datagram = exchange->datagram,
                                  .number = exchange->number,
                                  .values = world->fronts->list[exchange->front].values};
}

static const struct front_client *client_of(const struct world *world, const struct exchange *exchange)
{
    return clients[world->fronts->list[exchange->front].place];
}

bool exchange_encode(const struct world *world, const struct exchange *exchange, struct buffer *out)
{
    struct words words;
    const struct front_request request = request_of(world, exchange, &words);
    return client_of(world, exchange)->encode(&request, out);
}

bool exchange_decode(struct world *world, const struct exchange *exchange, struct buffer *in)
{
    struct words words;
    const struct front_request request = request_of(world, exchange, &words);
    struct buffer value = {.heap = world->heap};
    if (!client_of(world, exchange)->decode(&request, buffer_span(in), &value)) {
        buffer_free(&value);
        return false;
    }
    buffer_free(in);
    *in = value;
    return true;
}
