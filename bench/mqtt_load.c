/* A load of MQTT 3.1.1: mqtt_load PORT QOS PUBLISHERS IN_FLIGHT SUBSCRIBERS SECONDS
 *
 * Every subscriber gets every message. It prints how many messages arrive at all subscribers together, and in a second.
 * Publishers stay at most AHEAD_MAX messages ahead of the slowest subscriber, so no broker gains by queueing or
 * dropping, and a lost message stops the load with an error. Sessions are lasting ones where the quality of service
 * is not 0. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "proto/mqtt/mqtt_wire.h"

enum { CLIENTS_MAX = 1000, BUFFER_SIZE = 1 << 17, PAYLOAD_SIZE = 100, AHEAD_MAX = 4000, PATIENCE_MS = 30000 };

struct client {
    int fd;
    unsigned in_flight, last_id, greetings;
    uint64_t received;
    size_t in_size;
    struct wire_pen out;
    uint8_t in[BUFFER_SIZE], room[BUFFER_SIZE];
};

static unsigned qos;

static void fail(const char *what)
{
    fprintf(stderr, "mqtt_load: %s (%s)\n", what, strerror(errno));
    exit(1);
}

static double now_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static struct wire_pen *begin(struct client *client, unsigned type, unsigned flags, size_t size)
{
    wire_put_fixed(&client->out, 1, type << 4 | flags);
    wire_put_variable(&client->out, size);
    return &client->out;
}

static void flush(struct client *client)
{
    if (client->out.size > 0 &&
        send(client->fd, client->room, client->out.size, MSG_NOSIGNAL) != (ssize_t)client->out.size)
        fail("cannot send");
    client->out.size = 0;
}

static void take(struct client *client, uint8_t first, struct span body)
{
    struct span topic;
    uint32_t id;
    if (first >> 4 == MQTT_PUBLISH) {
        client->received++;
        if ((first & 6) != 0 && wire_take_binary(&body, &topic) && wire_take_fixed(&body, 2, &id))
            wire_put_fixed(begin(client, (first & 4) != 0 ? MQTT_PUBREC : MQTT_PUBACK, 0, 2), 2, id);
    } else if (first >> 4 == MQTT_PUBREC) {
        wire_put_bytes(begin(client, MQTT_PUBREL, 2, 2), body);
    } else if (first >> 4 == MQTT_PUBREL) {
        wire_put_bytes(begin(client, MQTT_PUBCOMP, 0, 2), body);
    } else if (first >> 4 == MQTT_PUBACK || first >> 4 == MQTT_PUBCOMP) {
        client->in_flight--;
    } else if (body.size >= 2 && body.data[body.size - 1] == (first >> 4 == MQTT_SUBACK ? qos : 0)) {
        client->greetings++;
    } else {
        fail("the broker has refused a connection or a subscription");
    }
}

static void receive(struct client *client)
{
    ssize_t count = recv(client->fd, client->in + client->in_size, BUFFER_SIZE - client->in_size, 0);
    if (count <= 0)
        fail("the broker has closed a connection");
    struct span rest = span_of(client->in, client->in_size + (size_t)count), next = rest, body;
    for (uint32_t first, size;
         wire_take_fixed(&next, 1, &first) && wire_take_variable(&next, &size) && wire_take_bytes(&next, size, &body);
         rest = next)
        take(client, (uint8_t)first, body);
    memmove(client->in, rest.data, client->in_size = rest.size);
    flush(client);
}

static void await_greetings(struct client *client, unsigned count)
{
    for (flush(client); client->greetings < count;)
        receive(client);
}

static void join(struct client *client, int port, unsigned place, struct span topic, bool subscribes)
{
    char name[32];
    snprintf(name, sizeof name, "load-%d-%u", (int)getpid(), place);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    client->out.at = client->room;
    client->fd = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(client->fd, (struct sockaddr *)&address, sizeof address) != 0 ||
        setsockopt(client->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) != 0)
        fail("cannot connect");
    wire_put_binary(begin(client, MQTT_CONNECT, 0, 12 + strlen(name)), span_string("MQTT"));
    wire_put_fixed(&client->out, 4, MQTT_311 << 24 | (subscribes && qos > 0 ? 0 : 2) << 16);
    wire_put_binary(&client->out, span_string(name));
    await_greetings(client, 1);
    if (!subscribes)
        return;
    wire_put_fixed(begin(client, MQTT_SUBSCRIBE, 2, 5 + topic.size), 2, 1);
    wire_put_binary(&client->out, topic);
    wire_put_fixed(&client->out, 1, qos);
    await_greetings(client, 2);
}

static void publish(struct client *client, struct span topic)
{
    static const uint8_t payload[PAYLOAD_SIZE];
    wire_put_binary(begin(client, MQTT_PUBLISH, qos << 1, 2 + topic.size + 2 * (qos > 0) + PAYLOAD_SIZE), topic);
    wire_put_fixed(&client->out, 2 * (qos > 0), client->last_id = client->last_id % UINT16_MAX + 1);
    wire_put_bytes(&client->out, span_of(payload, PAYLOAD_SIZE));
    client->in_flight += qos > 0;
}

int main(int argc, char **argv)
{
    static struct pollfd polls[CLIENTS_MAX];
    unsigned publishers = argc == 7 ? atoi(argv[3]) : 0, in_flight = argc == 7 ? atoi(argv[4]) : 0;
    unsigned count = publishers + (argc == 7 ? atoi(argv[5]) : 0);
    struct client *clients = calloc(CLIENTS_MAX, sizeof *clients);
    if (publishers == 0 || count <= publishers || count > CLIENTS_MAX || in_flight > 500 || (qos = atoi(argv[2])) > 2)
        fail("usage: mqtt_load PORT QOS PUBLISHERS IN_FLIGHT SUBSCRIBERS SECONDS");
    char name[32];
    snprintf(name, sizeof name, "load/%d", (int)getpid());
    for (unsigned i = 0; i < count; i++) {
        join(&clients[i], atoi(argv[1]), i, span_string(name), i >= publishers);
        polls[i] = (struct pollfd){.fd = clients[i].fd, .events = POLLIN};
    }
    uint64_t sent = 0, slowest = 0;
    double began_s = now_s(), end_s = began_s + atof(argv[6]);
    for (bool sends = true; sends || slowest < sent; sends = now_s() < end_s) {
        uint64_t before = sent;
        for (struct client *client = clients; sends && client < clients + publishers; flush(client++))
            for (unsigned i = client->in_flight; i < in_flight && sent - slowest < AHEAD_MAX; i++, sent++)
                publish(client, span_string(name));
        bool may_send_more = qos == 0 && sent > before;
        if (poll(polls, count, may_send_more ? 0 : PATIENCE_MS) <= 0 && !may_send_more)
            fail("messages are lost, or the broker has stopped");
        slowest = sent;
        for (unsigned i = 0; i < count; i++) {
            if (polls[i].revents != 0)
                receive(&clients[i]);
            slowest = i >= publishers && clients[i].received < slowest ? clients[i].received : slowest;
        }
    }
    double arrived = (double)(sent * (count - publishers));
    printf("arrived=%.0f ops=%.0f\n", arrived, arrived / (now_s() - began_s));
    return 0;
}
