/* For tests: clients that can wait, numbered from 1.
 *
 *     struct kv_waiters clients;
 *     kv_waiters_join(&clients, test);
 *     kv_waiters_ask(&clients, 1, "BLPOP list 0");
 *     expect(test, "RPUSH list a", ":1|");
 *     expect_later(&clients, 1, "*2|$4|list|$1|a|"); */
#ifndef LOCKSTEP_SERVICE_KV_WAIT_TEST_H
#define LOCKSTEP_SERVICE_KV_WAIT_TEST_H

#include "service/kv/kv_test.h"

enum { KV_WAITERS_MAX = 16, KV_WAITERS_ANSWER_SIZE = 512 };

struct kv_waiters {
    struct kv_test *test;
    struct voice voice;
    uint64_t asking, doubted; /* clients; 0: none */
    uint64_t tries;           /* of the service to serve one */
    char answers[KV_WAITERS_MAX][KV_WAITERS_ANSWER_SIZE];
};

static inline bool kv_waiters_hold(void *context, struct ticket *out)
{
    struct kv_waiters *clients = context;
    *out = (struct ticket){{1, clients->asking}, clients->test->index};
    return clients->asking != 0;
}

static inline bool kv_waiters_reaches(void *context, const struct ticket *ticket)
{
    struct kv_waiters *clients = context;
    clients->tries++;
    return ticket->asker.connection != clients->doubted;
}

static inline bool kv_waiters_watches(void *context, uint32_t node)
{
    return spec_member_place(&((struct kv_waiters *)context)->test->spec, node) >= 0;
}

static inline bool kv_waiters_reply(void *context, const struct ticket *ticket, struct span value)
{
    char *answer = ((struct kv_waiters *)context)->answers[ticket->asker.connection];
    assert_string_equal(answer, "");
    assert_true(value.size < KV_WAITERS_ANSWER_SIZE);
    for (size_t at = 0; at < value.size; at++)
        if (value.data[at] != '\r')
            *answer++ = (char)(value.data[at] == '\n' ? '|' : value.data[at]);
    *answer = '\0';
    return true;
}

static inline void kv_waiters_join(struct kv_waiters *clients, struct kv_test *test)
{
    *clients = (struct kv_waiters){
        .test = test,
        .voice = {.context = clients,
                  .hold = kv_waiters_hold,
                  .reply = kv_waiters_reply,
                  .reaches = kv_waiters_reaches,
                  .watches = kv_waiters_watches},
    };
    test->voice = &clients->voice;
}

/* Executes a line in the order. Its answer, whenever that comes, is for expect_later. */
static inline void kv_waiters_ask(struct kv_waiters *clients, uint64_t client, const char *line)
{
    struct kv_test *test = clients->test;
    clients->answers[client][0] = '\0';
    clients->asking = client;
    buffer_clear(&test->command);
    kv_test_encode(&test->command, line);
    kv_test_deliver(test, false);
    clients->asking = 0;
    kv_waiters_reply(clients, &(struct ticket){.asker = {1, client}}, buffer_span(&test->reply));
}

static inline void kv_waiters_hear(struct kv_waiters *clients, struct news news)
{
    struct service_out out = {.voice = &clients->voice};
    news.index = ++clients->test->index;
    news.time_ns = clients->test->now_ns;
    kv_service.hear(clients->test->kv, &news, &out);
    clients->test->tick_at_ns = out.tick_at_ns;
}

/* "" while it waits. */
#define expect_later(clients, client, answer) assert_string_equal((clients)->answers[client], answer)

#endif
