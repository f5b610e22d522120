/* What the tests of this folder share: eight machines on a bench, some of which found a group of real cores. */
#ifndef LOCKSTEP_NODE_SUCCESSION_SUCCESSION_TESTING_H
#define LOCKSTEP_NODE_SUCCESSION_SUCCESSION_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/crc32c.h"
#include "base/error.h"
#include "testing/node_testing.h"
#include "node/succession/succession_internal.h"
#include "protocol/registry.h"

enum { FOUNDERS = 4, NODES = 8, COOKIE_OF_PLANS = 1 << 20 };
#define PLAN(...) (&(struct member_plan){.group = BENCH_GROUP, .k = PLAN_K_KEPT, __VA_ARGS__})
#define MEMBERS(...) .members = {__VA_ARGS__}, .member_count = sizeof((uint32_t[]){__VA_ARGS__}) / 4

static const char *protocol_name;
static struct bench *bench;
static uint64_t total;
static char why[NODE_WHY_SIZE];

static inline void stamp(uint32_t key, struct span head, struct span body, uint8_t *out, size_t size)
{
    memset(out, 0, size);
    store_u32(out, crc32c(crc32c(key, head.data, head.size), body.data, body.size));
}

static inline void mac(void *machine, uint32_t node, struct span head, struct span body, uint8_t *out)
{
    stamp(1u << node | 1u << ((struct machine *)machine)->id, head, body, out, PROOF_MAC_SIZE);
}

static inline void sign(void *machine, struct span head, struct span body, uint8_t *out)
{
    stamp(((struct machine *)machine)->id, head, body, out, PROOF_SIGNATURE_SIZE);
}

static inline bool signed_by(void *machine, uint32_t node, struct span head, struct span body, const uint8_t *signature)
{
    uint8_t right[PROOF_SIGNATURE_SIZE];
    (void)machine;
    stamp(node, head, body, right, sizeof right);
    return memcmp(right, signature, sizeof right) == 0;
}

static inline struct node *node_at(uint32_t id)
{
    return bench_machine(bench, id)->node;
}

static inline struct member *member_at(uint32_t id)
{
    return node_member_of(node_at(id), BENCH_GROUP);
}

/* As hosts do, each dials the peers that it knows. */
static inline void pass(int64_t ms)
{
    for (; ms > 0; ms -= 100) {
        for (uint32_t a = 1; a <= NODES; a++)
            for (uint32_t b = 1; b <= NODES && node_at(a) != NULL; b++) {
                const struct peer *peer = node_peer_of(node_at(a), b);
                if (peer == NULL || peer->connected || node_at(b) == NULL)
                    continue;
                struct greeting greeting;
                node_greeting_of(node_at(a), &greeting);
                if (node_peer_of(node_at(b), a) != NULL || node_takes_stranger(node_at(b), &greeting))
                    bench_connect(bench, a, b);
            }
        bench_advance(bench, 100 * NS_PER_MS);
    }
}

static inline void start(uint32_t id, bool init)
{
    if (machine_start(bench_machine(bench, id), init) < 0)
        fail_msg("node %u: %s", id, bench_machine(bench, id)->why);
}

/* All are down. */
static inline void prepare(uint32_t founders)
{
    bench = bench_create(NODES, protocol_find(protocol_name), &tally_service);
    total = 0;
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++) {
        machine->spec.member_count = founders;
        machine->spec.k = masked_among(founders, spec_proven(&machine->spec));
        machine->options.seed = 100 * machine->id;
        machine->spec.tuning.log_entries_max = 64;
        machine->spec.tuning.checkpoint_interval = 32;
        machine->options.wal_segment_bytes = 256 << 10;
        machine->options.peer_count = founders - (machine->id <= founders);
        machine->options.proofs = (struct proof_door){machine, mac, sign, signed_by, NULL};
    }
}

static inline void found(void)
{
    for (uint32_t id = 1; id <= bench->machines[0].spec.member_count; id++)
        start(id, true);
    pass(1000);
}

static inline int set_up(void **state)
{
    (void)state;
    prepare(FOUNDERS);
    found();
    return 0;
}

static inline int tear_down(void **state)
{
    (void)state;
    bench_free(bench);
    return 0;
}

/* Each is answered without any timer, with the sum of all so far. */
static inline void add(uint32_t id, uint32_t count)
{
    while (count-- > 0) {
        machine_request(bench_machine(bench, id), false, TALLY_ADD, 1, ++total);
        bench_settle(bench);
        const struct bench_answer *answer = machine_answer(bench_machine(bench, id), total);
        assert_non_null(answer);
        assert_int_equal(answer->kind, ANSWER_VALUE);
        assert_int_equal(machine_tally(bench_machine(bench, id))->total, total);
        bench_advance(bench, NS_PER_MS);
    }
}

static inline void join(uint32_t id)
{
    for (uint32_t at = 1; at <= 2 && node_at(at) != NULL; at++)
        assert_true(node_admit(node_at(at), &(struct seat){.node = id}, COOKIE_OF_PLANS, why));
    start(id, false);
    pass(600);
}

static inline void ask(uint32_t one, uint32_t other, const struct member_plan *plan)
{
    if (!node_plan(node_at(one), plan, COOKIE_OF_PLANS, why) || !node_plan(node_at(other), plan, COOKIE_OF_PLANS, why))
        fail_msg("%s", why);
}

static inline void assert_votes(uint32_t id, uint32_t instance)
{
    struct member_status status;
    member_status(member_at(id), &status);
    assert_int_equal(member_at(id)->spec->instance, instance);
    assert_true(status.voter);
    assert_int_equal(machine_tally(bench_machine(bench, id))->total, total);
}

static inline void restart_all(void)
{
    for (uint32_t id = 1; id <= NODES; id++) {
        if (node_at(id) == NULL)
            continue;
        machine_stop(bench_machine(bench, id));
        start(id, false);
        assert_null(node_finding(node_at(id), 0));
    }
    pass(2000);
}

/* Of a node that is down, those whose names begin so. */
static inline void lose_files(uint32_t id, const char *prefix)
{
    struct disk_testing_file *files = bench_machine(bench, id)->disk.files;
    for (struct disk_testing_file *file = files; file < files + DISK_TESTING_FILES_MAX; file++)
        if (strncmp(file->name, prefix, strlen(prefix)) == 0)
            file->name[0] = '\0';
}

/* Starts a cluster of one that refuses to, with the word that it names. */
static inline void start_with_word_of_loss(struct machine *machine)
{
    assert_int_equal(machine_start(machine, false), ERROR_CORRUPT);
    const char *option = strstr(machine->why, "--accept-loss ");
    assert_non_null(option);
    machine->options.accept_loss = (uint32_t)strtoul(strchr(option, ' '), NULL, 16);
    start(machine->id, false);
}

static inline void accept_loss(struct machine *machine)
{
    start_with_word_of_loss(machine);
    pass(1000);
}

#endif
