/* A closed loop: each connection sends a batch of requests, waits for all its replies, and sends the next. One thread
 * over epoll, so the load costs the machine little: requests are laid out once and only the digits of their keys change.
 *
 * A request's latency runs from the moment its batch was handed to the kernel to the one its reply was read. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/random.h"
#include "base/time.h"
#include "tools/bench/bench_internal.h"

enum {
    FRAME_SIZE = 256,   /* all of a request but its values, for each key of an MSET or MGET */
    MULTI_PRELUDES = 3, /* OK, QUEUED, QUEUED */
    EVENTS_MAX = 128,
    READ_SIZE = 256 << 10,
    WAIT_MS = 100,
};

/* A request's bytes, with the places of the digits of its keys. */
struct template {
    char *bytes;
    size_t size, digits_at[BENCH_SPREAD_MAX], key_count;
};

struct connection {
    struct bench_wire wire;
    struct bench_master *master; /* NULL without --cluster */
    char *out;
    size_t out_size, out_sent;
    uint32_t waiting; /* replies */
    uint64_t sent_ns;
    bool wants_out; /* epoll tells when it can be written */
    struct bench_reader reader;
};

struct load {
    const struct bench_options *options;
    struct bench_result *result;
    struct template templates[2];
    uint32_t template_count; /* 2: one of them at random for each request */
    struct random random;
    struct bench_cluster cluster;
    struct connection *connections;
    uint32_t open_count;
    int epoll;
    uint64_t issued, filled;
    uint64_t begin_ns, warm_ns, end_ns;
    char *in;
};

/* Without a value if its size is 0. */
static void template_add_key(struct template *out, const char *prefix, uint32_t value_size)
{
    char *at = out->bytes + out->size;
    at += sprintf(at, "$%zu\r\n%s", strlen(prefix) + BENCH_KEY_DIGITS, prefix);
    out->digits_at[out->key_count++] = (size_t)(at - out->bytes);
    at += sprintf(at, "%012d\r\n", 0);
    if (value_size > 0) {
        at += sprintf(at, "$%u\r\n", (unsigned)value_size);
        for (uint32_t i = 0; i < value_size; i++)
            *at++ = (char)('a' + i % 26);
        at += sprintf(at, "\r\n");
    }
    out->size = (size_t)(at - out->bytes);
}

static void template_add_name(struct template *out, const char *command, uint32_t keys, uint32_t value_size)
{
    out->size += (size_t)sprintf(out->bytes + out->size, "*%u\r\n$%zu\r\n%s\r\n", 1 + keys * (value_size > 0 ? 2 : 1),
                                 strlen(command), command);
}

static void template_add_word(struct template *out, const char *word)
{
    template_add_name(out, word, 0, 0);
}

static void template_add(struct template *out, const char *command, const char *prefix, uint32_t value_size)
{
    template_add_name(out, command, 1, value_size);
    template_add_key(out, prefix, value_size);
}

static void template_add_spread(struct template *out, const char *command, uint32_t keys, uint32_t value_size)
{
    template_add_name(out, command, keys, value_size);
    for (uint32_t place = 0; place < keys; place++) {
        char prefix[BENCH_PREFIX_SIZE_MAX];
        bench_spread_prefix(place, keys, prefix);
        template_add_key(out, prefix, value_size);
    }
}

static const char *prefix_of(const struct bench_options *options)
{
    return options->load == BENCH_INCR ? "ctr:" : "key:";
}

static bool templates_make(struct load *load)
{
    const struct bench_options *options = load->options;
    struct template *first = &load->templates[0];
    load->template_count = options->load == BENCH_MIXED ? 2 : 1;
    const char *prefix = prefix_of(options);
    size_t keys = options->load == BENCH_MSET || options->load == BENCH_MGET ? options->spread : 1;
    for (uint32_t i = 0; i < load->template_count; i++)
        if ((load->templates[i].bytes = malloc(keys * (FRAME_SIZE + (size_t)options->value_size))) == NULL)
            return false;
    if (options->load == BENCH_INCR) {
        template_add(first, "INCR", prefix, 0);
    } else if (options->load == BENCH_GET) {
        template_add(first, "GET", prefix, 0);
    } else if (options->load == BENCH_MSET) {
        template_add_spread(first, "MSET", options->spread, options->value_size);
    } else if (options->load == BENCH_MGET) {
        template_add_spread(first, "MGET", options->spread, 0);
    } else if (options->load == BENCH_MULTI) {
        template_add_word(first, "MULTI");
        template_add(first, "SET", prefix, (options->value_size + 1) / 2);
        template_add(first, "SET", options->prefix, (options->value_size + 1) / 2);
        template_add_word(first, "EXEC");
    } else {
        template_add(first, "SET", prefix, options->value_size);
    }
    if (options->load == BENCH_MIXED)
        template_add(&load->templates[1], "GET", prefix, 0);
    return true;
}

/* Appends one request; returns its size. */
static size_t request_put(struct load *load, struct bench_master *master, char *to)
{
    const struct template *template = &load->templates[0];
    uint64_t key, keys = master != NULL ? master->key_count : load->options->keys;
    if (load->options->load == BENCH_FILL) {
        key = master != NULL ? master->filled++ : load->filled++ % keys;
    } else {
        uint64_t draw = random_u64(&load->random);
        /* The low bits choose the request, the high ones the key: a multiplication takes the place of a division. */
        if (load->template_count == 2)
            template = &load->templates[draw & 1];
        key = (uint64_t)(((draw >> 32) * (keys & UINT32_MAX)) >> 32);
    }
    memcpy(to, template->bytes, template->size);
    char *digits = to + template->digits_at[0];
    bench_put_digits(digits, master != NULL ? master->keys[key] : key);
    for (size_t i = 1; i < template->key_count; i++)
        memcpy(to + template->digits_at[i], digits, BENCH_KEY_DIGITS);
    return template->size;
}

static void want_out(struct load *load, struct connection *connection, bool wants)
{
    if (connection->wants_out == wants)
        return;
    connection->wants_out = wants;
    struct epoll_event event = {.events = EPOLLIN | (wants ? (uint32_t)EPOLLOUT : 0), .data.ptr = connection};
    epoll_ctl(load->epoll, EPOLL_CTL_MOD, connection->wire.fd, &event);
}

static void drop(struct load *load, struct connection *connection, const char *why)
{
    bench_close(&connection->wire);
    load->open_count--;
    load->result->lost++;
    if (load->result->error[0] == '\0')
        snprintf(load->result->error, BENCH_ERROR_SIZE, "%s", why);
}

static void flush(struct load *load, struct connection *connection)
{
    while (connection->out_sent < connection->out_size) {
        ssize_t sent = wire_send(connection->wire.fd, connection->wire.tls, connection->out + connection->out_sent,
                                 connection->out_size - connection->out_sent);
        if (sent < 0 && (errno == EAGAIN || errno == ENOTCONN)) {
            want_out(load, connection, true);
            return;
        }
        if (sent < 0) {
            drop(load, connection, strerror(errno));
            return;
        }
        connection->out_sent += (size_t)sent;
    }
    want_out(load, connection, false);
}

/* Sends the next batch, unless all requests were issued. */
static void issue(struct load *load, struct connection *connection, uint64_t now_ns)
{
    uint64_t count = load->options->pipeline;
    if (load->options->requests > 0 && count > load->options->requests - load->issued)
        count = load->options->requests - load->issued;
    const struct bench_master *master = connection->master;
    if (master != NULL && load->options->load == BENCH_FILL && count > master->key_count - master->filled)
        count = master->key_count - master->filled;
    if (count == 0)
        return;
    size_t size = 0;
    for (uint64_t at = 0; at < count; at++)
        size += request_put(load, connection->master, connection->out + size);
    load->issued += count;
    connection->out_size = size;
    connection->out_sent = 0;
    connection->waiting = (uint32_t)count;
    connection->sent_ns = now_ns;
    flush(load, connection);
}

static void take(struct load *load, struct connection *connection, const struct bench_replies *replies,
                 uint64_t now_ns)
{
    struct bench_result *result = load->result;
    if (replies->damaged || replies->count > connection->waiting) {
        drop(load, connection, "a reply is no RESP, or was not asked for");
        return;
    }
    connection->waiting -= (uint32_t)replies->count;
    if (now_ns >= load->warm_ns) {
        for (uint64_t at = 0; at < replies->count; at++)
            bench_histogram_add(&result->latencies, now_ns - connection->sent_ns);
        result->replies += replies->count;
        result->errors += replies->errors;
    }
    if (replies->error != NULL && result->error[0] == '\0')
        memcpy(result->error, replies->error, BENCH_ERROR_SIZE);
    if (connection->waiting == 0)
        issue(load, connection, now_ns);
}

static void read_ready(struct load *load, struct connection *connection)
{
    ssize_t size = wire_receive(connection->wire.fd, connection->wire.tls, load->in, READ_SIZE);
    if (size < 0 && errno == EAGAIN)
        return;
    if (size <= 0) {
        drop(load, connection, size == 0 ? "the server closed a connection" : strerror(errno));
        return;
    }
    struct bench_replies replies = bench_read(&connection->reader, load->in, (size_t)size);
    take(load, connection, &replies, bench_now_ns());
}

static bool connections_open(struct load *load)
{
    const struct bench_options *options = load->options;
    load->connections = calloc(options->connections, sizeof *load->connections);
    load->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (load->connections == NULL || load->epoll < 0)
        return false;
    size_t request_size = load->templates[0].size;
    if (load->template_count == 2 && load->templates[1].size > request_size)
        request_size = load->templates[1].size;
    for (uint32_t at = 0; at < options->connections; at++) {
        struct connection *connection = &load->connections[at];
        connection->master = options->cluster ? bench_cluster_master(&load->cluster, at) : NULL;
        const char *address = options->cluster ? connection->master->address
                                               : options->addresses[at % options->address_count];
        if (!bench_connect(options, address, &connection->wire, load->result->error))
            return false;
        connection->reader.preludes = options->load == BENCH_MULTI ? MULTI_PRELUDES : 0;
        connection->out = malloc(request_size * options->pipeline);
        struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};
        if (connection->out == NULL || epoll_ctl(load->epoll, EPOLL_CTL_ADD, connection->wire.fd, &event) != 0)
            return false;
        load->open_count++;
    }
    return true;
}

static bool finished(const struct load *load, uint64_t now_ns)
{
    bool all = load->options->requests > 0 && load->issued == load->options->requests;
    if (!all)
        return load->open_count == 0 || now_ns >= load->end_ns;
    for (uint32_t at = 0; at < load->options->connections; at++)
        if (load->connections[at].wire.fd >= 0 && load->connections[at].waiting > 0)
            return now_ns >= load->end_ns;
    return true;
}

static void loop(struct load *load)
{
    struct epoll_event events[EVENTS_MAX];
    uint64_t now_ns = load->begin_ns;
    for (uint32_t at = 0; at < load->options->connections; at++)
        issue(load, &load->connections[at], now_ns);
    while (!bench_interrupted && !finished(load, now_ns)) {
        int count = epoll_wait(load->epoll, events, EVENTS_MAX, WAIT_MS);
        for (int at = 0; at < count; at++) {
            struct connection *connection = events[at].data.ptr;
            if (connection->wire.fd >= 0 && events[at].events & EPOLLOUT)
                flush(load, connection);
            if (connection->wire.fd >= 0 && events[at].events & ~(uint32_t)EPOLLOUT)
                read_ready(load, connection);
        }
        now_ns = bench_now_ns();
    }
    uint64_t counted_from = load->warm_ns < now_ns ? load->warm_ns : load->begin_ns;
    load->result->seconds = (double)(now_ns - counted_from) / (double)NS_PER_S;
}

static void load_free(struct load *load)
{
    for (uint32_t at = 0; load->connections != NULL && at < load->options->connections; at++) {
        free(load->connections[at].out);
        if (load->connections[at].wire.fd > 0)
            bench_close(&load->connections[at].wire);
    }
    if (load->epoll > 0)
        close(load->epoll);
    free(load->connections);
    free(load->templates[0].bytes);
    free(load->templates[1].bytes);
    free(load->in);
    bench_cluster_free(&load->cluster);
}

bool bench_load_run(const struct bench_options *options, struct bench_result *result)
{
    struct load load = {.options = options, .result = result, .in = malloc(READ_SIZE)};
    random_seed(&load.random, options->seed);
    bool ready = load.in != NULL && templates_make(&load) &&
                 (!options->cluster || bench_cluster_read(options, prefix_of(options), &load.cluster, result->error)) &&
                 connections_open(&load);
    if (ready) {
        load.begin_ns = bench_now_ns();
        load.warm_ns = load.begin_ns + (uint64_t)(options->warm_seconds * (double)NS_PER_S);
        load.end_ns = load.warm_ns + (uint64_t)(options->seconds * (double)NS_PER_S);
        loop(&load);
    } else if (result->error[0] == '\0') {
        snprintf(result->error, BENCH_ERROR_SIZE, "connecting failed: %s", strerror(errno));
    }
    bool any = ready && load.open_count > 0 && (result->errors == 0 || result->errors < result->replies);
    load_free(&load);
    return any;
}
