/* Sockets: what a connection carries, and how far a message has come when its SEND succeeds (shapes.h). */
#include "lessons/shape/sockets.h"

#include "lessons/shape/shapes_exhibit.h"

/* The number of each is a connection, and the part one of its messages. */
enum {
    CARRIES,  /* the value is a digest */
    REACHES,  /* the part also has the point */
    RELEASES, /* the same */
};

static void tell_sockets(const void *member, struct fact_rows *rows)
{
    const struct sockets *self = member;
    const struct sending_socket *out = &self->plain.out;
    const struct sockets_release *released = &self->plain.released;
    if (out->reached[SOCKETS_SUBMISSION] > 0)
        fact_state(rows, CARRIES, shape_name(out->server, out->place), out->reached[SOCKETS_SUBMISSION], out->digest);
    for (const struct receiving_socket *in = self->plain.in; in < self->plain.in + self->clerk.count; in++) {
        uint64_t connection = shape_name(in->server, self->clerk.place);
        if (in->delivered == 0)
            continue;
        fact_state(rows, CARRIES, connection, in->delivered, sockets_digest(in->message));
        fact_state(rows, REACHES, connection, in->delivered * SOCKETS_POINTS + SOCKETS_DELIVERY, 0);
        fact_state(rows, REACHES, connection, in->processed * SOCKETS_POINTS + SOCKETS_PROCESSING, 0);
    }
    if (released->point != SOCKETS_SUBMISSION)
        fact_state(rows, RELEASES, released->connection, released->message * SOCKETS_POINTS + released->point, 0);
}

static const char *was_reached(struct facts *facts, struct fact fact)
{
    return facts_are_all(facts, REACHES) && facts_find(facts, REACHES, fact.number, fact.part) == NULL
               ? "SK-2 a SEND has succeeded, and its message has not reached the point that it waited for"
               : NULL;
}

static struct explore_command sockets_command(uint32_t request)
{
    if (request < 2)
        return (struct explore_command){request == 0 ? SHAPE_OP_LISTEN : SHAPE_OP_CONNECT, request, {'2'}};
    return (struct explore_command){SHAPE_OP_SEND, 2, {(uint8_t)('a' + request), request % 2 == 0 ? 'p' : 'd'}};
}

static const struct explore_property sockets_property = {
    .name = "sockets",
    .kinds =
        (const struct fact_kind[]){
            [CARRIES] = {.name = "carries", .differ = "SK-1 a message was delivered otherwise than it was sent"},
            [REACHES] = {.name = "reaches"},
            [RELEASES] = {.name = "releases", .rule = was_reached},
            {0}},
    .tell = tell_sockets,
    .command = sockets_command,
    .by_place = true,
};

const struct exhibit sockets_exhibit = {
    SHAPE_EXHIBIT,
    .protocol = &sockets_protocol,
    .nodes = 3,
    .needs = (const struct exhibit_need[]){{"read-is-message", "SK-1", MISSED_IN_RUNS},
                                           {"ack-is-processing", "SK-2", MISSED_IN_RUNS},
                                           {"close-is-success", "SK-2", MISSED_IN_RUNS},
                                           {0}},
    .spares = shape_volatile_spares,
    .property = &sockets_property,
    .usual = {.nodes = 2, .requests = 3, .timers = {0, 1, 1}, .settings = "segment=1", .synchronous = true},
};
