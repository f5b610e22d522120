/* A group with a client. Nodes 1 and 2 are members, node 3 is a client whose core, "asker", asks the members that a
 * test names and keeps what they answer. Test-only. */
#ifndef LOCKSTEP_NODE_GATEWAY_NODE_CLIENT_TESTING_H
#define LOCKSTEP_NODE_GATEWAY_NODE_CLIENT_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/hash.h"
#include "base/number.h"
#include "base/time.h"
#include "contract/client.h"
#include "testing/node_testing.h"
#include "service/none/none.h"

enum { MEMBERS = 2, CLIENT = 3, CLIENT_WINDOW = 1024, HEARD_MAX = 1024, ASKER_EFFECTS = 64 };

/* ---- the client's core ---- */

struct heard {
    uint32_t from;
    bool looks, lost;
    uint64_t number, index, session;
    uint32_t orderer;
    char text[24];
};

struct asker {
    const struct group_spec *spec;
    bool orders_reads, first_only; /* reads ask for a place in the order; the first member alone is asked */
    struct heard heard[HEARD_MAX];
    uint32_t heard_count, messages;
    size_t largest; /* list of answers */
    void (*script)(struct asker *asker, const struct event *event, struct effects *out);
};

static inline void ask(struct asker *asker, enum client_message type, struct span bundle, struct effects *out)
{
    const struct client_bundle message = {.bundle = bundle};
    effect_send(out, &client_messages, 0, (uint16_t)type, &message, asker->spec->members,
                asker->first_only ? 1 : asker->spec->member_count);
}

static inline void hear(struct asker *asker, const struct event_message *message)
{
    const struct client_answers *answers = message->body;
    struct span rest = answers->answers;
    struct client_answer answer;
    assert_int_equal(message->type, CLIENT_ANSWERS);
    asker->messages++;
    if (rest.size > asker->largest)
        asker->largest = rest.size;
    while (client_answer_next(&rest, &answer)) {
        assert_true(asker->heard_count < HEARD_MAX);
        struct heard *heard = &asker->heard[asker->heard_count++];
        *heard = (struct heard){.from = message->from.node,
                                .looks = answers->looks != 0,
                                .lost = answer.lost,
                                .number = answer.number,
                                .index = answer.index,
                                .session = answers->session,
                                .orderer = answers->orderer};
        size_t size = answer.bytes.size < sizeof heard->text - 1 ? answer.bytes.size : sizeof heard->text - 1;
        if (size > 0)
            memcpy(heard->text, answer.bytes.data, size);
    }
    assert_int_equal(rest.size, 0);
}

static inline void asker_step(void *self, const struct event *event, struct effects *out)
{
    struct asker *asker = self;
    const struct event_request *request = &event->request;
    if (event->kind == EVENT_START)
        effect_view(out, 1, asker->spec->self);
    if (event->kind == EVENT_MESSAGE)
        hear(asker, &event->message);
    if (asker->script != NULL)
        asker->script(asker, event, out);
    else if (event->kind == EVENT_REQUEST && request->kind == REQUEST_UPDATE)
        ask(asker, CLIENT_REQUEST, request->bytes, out);
    else if (event->kind == EVENT_REQUEST && request->kind == REQUEST_READ && asker->orders_reads)
        effect_reply(out, REPLY_ORDER, true, request->first_number, request->count, (struct span){0});
    else if (event->kind == EVENT_REQUEST && request->kind == REQUEST_READ)
        ask(asker, CLIENT_LOOK, request->bytes, out);
}

static inline void *asker_create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed;
    struct asker *asker = heap_alloc_zero(heap, sizeof *asker);
    asker->spec = spec;
    return asker;
}

static inline size_t asker_heap_size(const struct group_spec *spec)
{
    (void)spec;
    return sizeof(struct asker) + 65536;
}

static inline uint32_t asker_effects_max(const struct group_spec *spec)
{
    (void)spec;
    return ASKER_EFFECTS;
}

static inline size_t asker_scratch_max(const struct group_spec *spec)
{
    (void)spec;
    return (size_t)ASKER_EFFECTS * EFFECT_SCRATCH_SIZE_MAX;
}

static inline void asker_status(const void *self, struct member_status *out)
{
    (void)self;
    *out = (struct member_status){.role = "asker"};
}

static struct protocol asker_protocol = {
    .name = "asker",
    .question = "replica",
    .summary = "asks members",
    .order = ORDER_TOTAL,
    .traits = TRAITS_OF_LOG(NULL),
    .atomic = true,
    .durable = true,
    .masks = MASKS_ARBITRARY,
    .members_for_k = MEMBERS_ANY,
    .maturity = MATURITY_LAB,
    .heap_size = asker_heap_size,
    .effects_max = asker_effects_max,
    .scratch_max = asker_scratch_max,
    .create = asker_create,
    .step = asker_step,
    .status = asker_status,
};

/* ---- proofs: the key of a pair is its two nodes ---- */

static inline void hash_out(uint64_t first, uint64_t second, struct span head, struct span body, uint8_t *out,
                            size_t size)
{
    const uint64_t key[2] = {first, hash_keyed((const uint64_t[2]){first, second}, head.data, head.size)};
    for (size_t at = 0; at < size; at += 8)
        store_u64(out + at, hash_mix(at, hash_keyed(key, body.data, body.size)));
}

static inline void mac(void *context, uint32_t peer, struct span head, struct span body, uint8_t *out)
{
    uint32_t own = *(const uint32_t *)context;
    hash_out(own < peer ? own : peer, own < peer ? peer : own, head, body, out, PROOF_MAC_SIZE);
}

static inline void sign(void *context, struct span head, struct span body, uint8_t *out)
{
    hash_out(*(const uint32_t *)context, 99, head, body, out, PROOF_SIGNATURE_SIZE);
}

static uint32_t signatures_checked[CLIENT + 1]; /* by who checked */

static inline bool signed_by(void *context, uint32_t node, struct span head, struct span body, const uint8_t *signature)
{
    uint8_t expected[PROOF_SIGNATURE_SIZE];
    signatures_checked[*(const uint32_t *)context]++;
    hash_out(node, 99, head, body, expected, sizeof expected);
    return memcmp(expected, signature, sizeof expected) == 0;
}

/* ---- the bench ---- */

static const uint32_t clients[] = {CLIENT};
static struct protocol proven_puppet;

/* All are down. */
static inline struct bench *prepare_bench(const struct protocol *protocol, const struct service *service,
                                          uint32_t signatures)
{
    struct bench *bench = bench_create(CLIENT, protocol, service);
    asker_protocol.messages = client_messages;
    for (uint32_t id = 1; id <= CLIENT; id++) {
        struct machine *machine = bench_machine(bench, id);
        machine->spec.member_count = MEMBERS;
        machine->spec.tuning.signatures = signatures;
        machine->options.allow_ablations = true;
        machine->options.proofs =
            (struct proof_door){.context = &machine->id, .mac = mac, .sign = sign, .signed_by = signed_by};
        if (id == CLIENT) {
            machine->options.window = CLIENT_WINDOW;
            machine->spec.served_by = protocol;
            machine->spec.protocol = &asker_protocol;
            machine->spec.service = &none_service;
            machine->spec.tuning.service_heap_bytes = NONE_HEAP_SIZE;
        } else {
            machine->peers[0] = MEMBERS + 1 - id;
            machine->options.peer_count = MEMBERS - 1;
            machine->options.clients = clients;
            machine->options.client_count = 1;
        }
    }
    return bench;
}

static inline void start_bench(struct bench *bench)
{
    for (uint32_t id = 1; id <= CLIENT; id++)
        assert_int_equal(machine_start(bench_machine(bench, id), true), 0);
    bench_connect(bench, 1, 2);
    bench_connect(bench, 1, CLIENT);
    bench_connect(bench, 2, CLIENT);
}

static inline struct bench *make_bench(const struct protocol *protocol, uint32_t signatures)
{
    struct bench *bench = prepare_bench(protocol, &tally_service, signatures);
    start_bench(bench);
    bench_settle(bench);
    return bench;
}

static inline int set_up(void **state)
{
    proven_puppet = puppet_protocol;
    proven_puppet.masks = MASKS_ARBITRARY;
    *state = make_bench(&proven_puppet, 0);
    return 0;
}

static inline int tear_down(void **state)
{
    bench_free(*state);
    return 0;
}

static inline struct machine *client_of(struct bench *bench)
{
    return bench_machine(bench, CLIENT);
}
static inline struct asker *asker_of(struct bench *bench)
{
    return node_member(client_of(bench)->node, BENCH_GROUP);
}

static inline uint64_t rejected(struct bench *bench, uint32_t id, enum reject reason)
{
    return node_counters(bench_machine(bench, id)->node)->rejected[reason];
}

static inline int64_t total(struct bench *bench, uint32_t id)
{
    return machine_tally(bench_machine(bench, id))->total;
}

/* The only answer of that member to that number. */
static inline const struct heard *heard_from(struct bench *bench, uint32_t from, bool looks, uint64_t number)
{
    const struct asker *asker = asker_of(bench);
    const struct heard *found = NULL;
    for (uint32_t i = 0; i < asker->heard_count; i++) {
        const struct heard *heard = &asker->heard[i];
        if (heard->from != from || heard->looks != looks || heard->number != number)
            continue;
        assert_null(found);
        found = heard;
    }
    return found;
}

static inline void check_answer(struct bench *bench, uint32_t from, bool looks, uint64_t number, uint64_t index,
                                const char *text)
{
    const struct heard *heard = heard_from(bench, from, looks, number);
    assert_non_null(heard);
    assert_int_equal(heard->index, index);
    assert_false(heard->lost);
    assert_string_equal(heard->text, text);
    assert_int_equal(heard->session, node_incarnation(client_of(bench)->node));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
