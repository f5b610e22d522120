/* A table at which members of a protocol in rounds sit, for unit tests: the driver's members, in lockstep.
 *
 * Everybody's timer runs out at the same time, and between two of those every message arrives, unless the test's hand
 * takes it away or changes it: a traitor is a real member with somebody else's hand on its messages. So a test can try
 * everything that a traitor may say, one instance after the other, some 100,000 a second. Only tests use this file. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_ROUNDS_TESTING_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_ROUNDS_TESTING_H

#include <stdio.h>
#include <stdlib.h>

#include "base/panic.h"
#include "lessons/rounds/cells.h"
#include "lessons/rounds/rounds.h"
#include "testing/protocol_driver.h"

enum {
    TABLE_MEMBERS_MAX = DRIVER_MEMBERS_MAX,
    TABLE_MESSAGE_MAX = 8192,
    TABLE_ANSWER_MAX = 256,
};

struct table_message {
    uint32_t from, to; /* places */
    uint16_t type;
    size_t size;
    uint8_t bytes[TABLE_MESSAGE_MAX]; /* the encoded body */
};

struct table {
    struct driver *driver;
    uint32_t count, last_round;
    uint64_t numbers[TABLE_MEMBERS_MAX]; /* requests so far */
    char answers[TABLE_MEMBERS_MAX][TABLE_ANSWER_MAX]; /* to the last one; empty: none yet */
    uint32_t round;    /* whose messages are under way */
    uint64_t crashed;  /* places that do nothing any more */
    uint64_t messages_sent; /* ever */
    /* The hand: may change the message's bytes; false takes it away. NULL: nobody's. */
    bool (*hand)(struct table *table, struct table_message *message);
    void *context;
};

static inline void table_watch(struct driver *driver, struct driver_member *member, const struct effect *effect)
{
    struct table *table = driver->context;
    driver->answer_count = 0; /* only each member's last one is kept */
    if (effect->kind == EFFECT_REPLY)
        snprintf(table->answers[member->spec.self - 1], TABLE_ANSWER_MAX, "%.*s", (int)effect->reply.bytes.size,
                 (const char *)effect->reply.bytes.data);
    if (effect->kind == EFFECT_SEND)
        table->messages_sent += effect->send.to_count;
}

static inline void table_step(struct table *table, uint32_t place, struct event *event)
{
    if ((table->crashed >> place & 1) == 0)
        driver_event(table->driver, place + 1, *event);
}

static inline void table_timeout(struct table *table)
{
    table->driver->now_ns += table->driver->members[0].spec.tuning.heartbeat_ns;
    for (uint32_t i = 0; i < table->count; i++)
        table_step(table, i, &(struct event){.kind = EVENT_TIMEOUT, .timeout = {.name = ROUNDS_TIMER}});
}

/* Seats `count` members and lets them start. */
static inline void table_init(struct table *table, const struct protocol *protocol, uint32_t count,
                              uint32_t last_round, uint32_t ablations)
{
    static struct driver only;
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[8 << 20];
    struct driver *driver = &only;
    invariant(driver->context == NULL, "there is one table at a time");
    struct heap *heap = heap_init(region, sizeof region);
    *table = (struct table){.driver = driver, .count = count, .last_round = last_round};
    driver_open(driver, (struct driver_memory){heap, malloc, free}, protocol, count,
                ablations * (uint32_t)ABLATION_PROTOCOL_FIRST, 1);
    driver->memory = (struct driver_memory){.heap = heap}; /* for the messages, which are millions */
    driver->context = table;
    driver->watch = table_watch;
    for (uint32_t i = 0; i < count; i++) {
        driver->members[i].spec.hash_key[0] = 3;
        driver->members[i].spec.hash_key[1] = 4;
        driver_restart(driver, i + 1, START_FIRST);
    }
    table_timeout(table);
    table_timeout(table);
}

static inline void table_free(struct table *table)
{
    driver_close(table->driver);
    table->driver->context = NULL;
}

/* One member is asked to propose the value. */
static inline void table_propose(struct table *table, uint32_t place, uint64_t value)
{
    uint8_t bytes[128];
    char digits[24];
    snprintf(digits, sizeof digits, "%llu", (unsigned long long)value);
    const struct span argument = span_string(digits);
    struct event event = driver_update(bytes, sizeof bytes, place + 1, 1, ++table->numbers[place], 230, &argument, 1);
    event.request.origin = place + 1;
    table->answers[place][0] = '\0';
    table_step(table, place, &event);
}

/* Every message that is under way arrives, or what the hand makes of it. */
static inline void table_deliver(struct table *table)
{
    static struct table_message message;
    for (uint32_t i = 0; i < table->driver->message_count; i++) {
        struct driver_message sent = table->driver->messages[i];
        invariant(sent.bytes.size <= TABLE_MESSAGE_MAX, "the table's messages are large enough");
        message.from = sent.from - 1;
        message.to = sent.to - 1;
        message.type = sent.type;
        message.size = sent.bytes.size;
        memcpy(message.bytes, sent.bytes.data, message.size);
        if ((table->crashed >> message.to & 1) != 0 || (table->hand != NULL && !table->hand(table, &message)))
            continue;
        sent.bytes = span_of(message.bytes, message.size);
        driver_hear(table->driver, &sent);
    }
    driver_drop_all(table->driver);
}

/* The rounds of the instance that the proposals have begun, and the rest after it. */
static inline void table_run(struct table *table)
{
    for (table->round = 1; table->round <= table->last_round; table->round++) {
        table_deliver(table);
        table_timeout(table);
    }
    driver_drop_all(table->driver);
    table_timeout(table);
}

/* An instance in which member i proposes values[i]. */
static inline void table_instance(struct table *table, const uint64_t *values)
{
    for (uint32_t i = 0; i < table->count; i++)
        table_propose(table, i, values[i]);
    table_run(table);
}

#endif
