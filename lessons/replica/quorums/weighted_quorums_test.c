/* The quorum register among three members, with a network and disks that move only when the test says so. */
#include "lessons/replica/quorums/weighted_quorums.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "testing/protocol_driver.h"

enum { NODES = 3, GIVE_UP_MS = 1100 };

static _Alignas(HEAP_ALIGNMENT) uint8_t region[8 << 20];
static struct driver driver;
static uint64_t numbers[NODES + 1][2];
static char answers[NODES + 1][QUORUMS_PAIR_SIZE_MAX + 32]; /* the last one of each node; empty while it waits */
static uint32_t installs;

static void watch(struct driver *unused, struct driver_member *member, const struct effect *effect)
{
    (void)unused;
    installs += effect->kind == EFFECT_SEND && effect->send.type == QUORUMS_INSTALL;
    if (effect->kind == EFFECT_REPLY)
        snprintf(answers[member->spec.self], sizeof answers[0], "%.*s", (int)effect->reply.bytes.size,
                 (const char *)effect->reply.bytes.data);
}

static void begin(const char *settings, uint32_t ablations)
{
    const struct driver_memory memory = {heap_init(region, sizeof region), malloc, free};
    driver_open(&driver, memory, &weighted_quorums_protocol, NODES, ablations, 1);
    driver.by_hand = true;
    driver.watch = watch;
    memset(numbers, 0, sizeof numbers);
    for (uint32_t node = 1; node <= NODES; node++) {
        driver_member(&driver, node)->spec.settings = settings;
        driver_member(&driver, node)->spec.k = 0;
        driver_member(&driver, node)->auto_store = true;
        driver_restart(&driver, node, START_FIRST);
    }
}

static void end(void)
{
    assert_null(driver.failed);
    driver_close(&driver);
}

static uint32_t without(enum quorums_ablation rule)
{
    return (uint32_t)ABLATION_PROTOCOL_FIRST << rule;
}

/* GET if there is no value. Returns the answer after all messages have arrived. */
static const char *hand_in(uint32_t node, uint64_t number, uint16_t op, const char *key, const char *value)
{
    uint8_t bytes[2 * QUORUMS_PAIR_SIZE_MAX];
    const struct span arguments[] = {span_string(key), span_string(value != NULL ? value : "")};
    struct event event = driver_update(bytes, sizeof bytes, node, driver_member(&driver, node)->incarnation, number, op,
                                       arguments, value != NULL ? 2 : 1);
    event.request.kind = value != NULL ? REQUEST_UPDATE : REQUEST_READ;
    event.request.first_incomplete = 1;
    answers[node][0] = '\0';
    driver_step(&driver, node, event);
    driver_pump(&driver);
    return answers[node];
}

static const char *set(uint32_t node, const char *key, const char *value)
{
    return hand_in(node, ++numbers[node][0], QUORUMS_OP_SET, key, value);
}

static const char *get(uint32_t node, const char *key)
{
    return hand_in(node, ++numbers[node][1], QUORUMS_OP_GET, key, NULL);
}

/* Only that node is cut off from the others; 0: none is. */
static void isolate(uint32_t node)
{
    for (uint32_t from = 1; from <= NODES; from++)
        for (uint32_t to = 1; to <= NODES; to++)
            driver.cut[from - 1][to - 1] = from != to && (from == node || to == node);
}

static void restart(uint32_t node)
{
    driver_crash(&driver, node);
    driver_member(&driver, node)->auto_store = true;
    driver_restart(&driver, node, START_RESTARTED);
}

#define assert_begins(answer, word) assert_memory_equal(answer, word, sizeof word - 1)

static void votes_count_and_not_members(void **state)
{
    (void)state;
    begin("votes=3,1,1", 0);
    isolate(1);
    assert_string_equal(get(1, "x"), "_\r\n");
    assert_string_equal(set(1, "x", "a"), "+OK\r\n");
    assert_string_equal(set(2, "x", "b"), "");
    driver_run(&driver, GIVE_UP_MS);
    assert_begins(answers[2], "CLUSTERDOWN");
    isolate(0);
    assert_string_equal(get(3, "x"), "$1\r\na\r\n");
    end();
}

static void read_one_write_all_reads_alone_and_cannot_write(void **state)
{
    (void)state;
    begin("R=1 W=3 write-back=no", 0);
    assert_string_equal(set(1, "x", "a"), "+OK\r\n");
    isolate(3);
    assert_string_equal(set(3, "y", "b"), "");
    assert_string_equal(get(3, "x"), "$1\r\na\r\n");
    driver_run(&driver, GIVE_UP_MS);
    assert_begins(answers[3], "INDETERMINATE");
    end();
}

static bool lose_installs_of_first(struct driver *unused, const struct driver_message *message)
{
    (void)unused;
    return message->from == 1 && message->type == QUORUMS_INSTALL;
}

/* What a read at node 3 returns after one at node 2 has returned a value that only its writer had. */
static const char *read_after_newer_read(const char *settings)
{
    begin(settings, 0);
    assert_string_equal(set(1, "x", "old"), "+OK\r\n");
    installs = 0;
    assert_string_equal(get(2, "x"), "$3\r\nold\r\n");
    assert_int_equal(installs, 0); /* a write quorum has it already */
    driver.lose = lose_installs_of_first;
    assert_string_equal(set(1, "x", "new"), "");
    isolate(3);
    assert_string_equal(get(2, "x"), "$3\r\nnew\r\n");
    isolate(1);
    (void)get(3, "x");
    end();
    return answers[3];
}

static void write_back_prevents_the_inversion(void **state)
{
    (void)state;
    assert_string_equal(read_after_newer_read("write-back=yes"), "$3\r\nnew\r\n");
    assert_string_equal(read_after_newer_read("write-back=no"), "$3\r\nold\r\n");
}

static void a_write_is_acknowledged_once_it_is_on_disk(void **state)
{
    (void)state;
    for (int broken = 0; broken < 2; broken++) {
        begin(NULL, broken ? without(QUORUMS_ACK_BEFORE_STORED) : 0);
        driver_member(&driver, 2)->auto_store = driver_member(&driver, 3)->auto_store = false;
        assert_string_equal(set(1, "x", "a"), broken ? "+OK\r\n" : "");
        restart(2);
        restart(3);
        isolate(1);
        assert_string_equal(get(2, "x"), "_\r\n");
        end();
    }
}

static struct version version_at(uint32_t node)
{
    const struct quorums *self = driver_member(&driver, node)->self;
    return self->copy_count > 0 ? self->copies[0].held.version : (struct version){0};
}

/* The writer crashes before its disk has the first value, and then writes a second one. */
static void a_version_is_not_used_twice(void **state)
{
    (void)state;
    for (int broken = 0; broken < 2; broken++) {
        begin(NULL, broken ? without(QUORUMS_VERSION_REUSED) : 0);
        driver_member(&driver, 1)->auto_store = false;
        isolate(3);
        assert_string_equal(set(1, "x", "a"), "");
        restart(1);
        isolate(2);
        assert_string_equal(set(1, "x", "b"), "+OK\r\n");
        assert_int_equal(version_is_older(version_at(2), version_at(3)), !broken);
        end();
    }
}

static void a_request_that_is_handed_in_again_executes_once(void **state)
{
    (void)state;
    begin(NULL, 0);
    assert_string_equal(set(1, "x", "a"), "+OK\r\n");
    assert_string_equal(set(2, "x", "b"), "+OK\r\n");
    assert_string_equal(hand_in(1, 1, QUORUMS_OP_SET, "x", "a"), "");
    assert_string_equal(get(1, "x"), "$1\r\nb\r\n");
    end();
}

static void cut_log(uint32_t node)
{
    uint64_t last = driver_member(&driver, node)->last_position;
    const struct event_stored stored = {.position = last, .room_bytes = 1 << 20, .cut = last + 1};
    driver_step(&driver, node, (struct event){.kind = EVENT_STORED, .stored = stored});
    driver_pump(&driver);
}

static void limits_are_named_and_all_keys_survive_a_cut_of_the_log(void **state)
{
    (void)state;
    char key[16], large[QUORUMS_PAIR_SIZE_MAX + 1] = "";
    begin("votes=1,0,0", 0);
    memset(large, 'v', QUORUMS_PAIR_SIZE_MAX);
    assert_non_null(strstr(set(1, "x", large), "at most 1024 bytes"));
    assert_string_equal(set(1, "x", large + 1), "+OK\r\n");
    assert_non_null(
        strstr(hand_in(1, ++numbers[1][0], QUORUMS_OP_SET + 1, "x", "1"), "only GET key and SET key value"));
    for (uint32_t i = 1; i < QUORUMS_KEYS_MAX; i++) {
        snprintf(key, sizeof key, "k%u", i);
        assert_string_equal(set(1, key, key), "+OK\r\n");
    }
    assert_non_null(strstr(set(1, "another", "1"), "at most 1024 keys"));
    assert_string_equal(set(1, "k1", "again"), "+OK\r\n");
    cut_log(1);
    assert_int_equal(driver_member(&driver, 1)->keep_from, QUORUMS_KEYS_MAX + 2);
    restart(1);
    isolate(1);
    assert_string_equal(get(1, "k1"), "$5\r\nagain\r\n");
    assert_string_equal(get(1, "k1023"), "$5\r\nk1023\r\n");
    assert_begins(get(1, "x"), "$1023\r\nvvv");
    end();
}

static void a_full_queue_refuses_and_empties_when_there_is_no_quorum(void **state)
{
    (void)state;
    char value[1001] = "";
    uint32_t taken = 0;
    begin(NULL, 0);
    isolate(1);
    memset(value, 'v', 1000);
    while (set(1, "x", value)[0] == '\0')
        taken++;
    assert_begins(answers[1], "BUSY 256 KiB");
    assert_in_range(taken, 250, 262);
    driver_run(&driver, GIVE_UP_MS);
    isolate(0);
    assert_string_equal(set(1, "y", "a"), "+OK\r\n");
    assert_string_equal(get(1, "x"), "_\r\n");
    end();
}

/* Node 2 was one of the two that had the value. With its empty disk it must not make a quorum with node 3. */
static void a_member_that_lost_its_disk_never_votes_again(void **state)
{
    (void)state;
    begin(NULL, 0);
    isolate(3);
    assert_string_equal(set(1, "x", "a"), "+OK\r\n");
    driver_crash(&driver, 2);
    driver_lose_disk(&driver, 2);
    driver_restart(&driver, 2, START_AMNESIAC);
    driver_pump(&driver);
    isolate(1);
    for (int round = 0; round < 3; round++) { /* at once, after a restart, and after one from a checkpoint */
        assert_begins(get(2, "x"), "CLUSTERDOWN this member has lost its disk");
        (void)get(3, "x");
        driver_run(&driver, GIVE_UP_MS);
        assert_begins(answers[3], "CLUSTERDOWN");
        if (round == 1)
            cut_log(2);
        restart(2);
    }
    isolate(0);
    assert_string_equal(get(3, "x"), "$1\r\na\r\n");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(votes_count_and_not_members),
        cmocka_unit_test(read_one_write_all_reads_alone_and_cannot_write),
        cmocka_unit_test(write_back_prevents_the_inversion),
        cmocka_unit_test(a_write_is_acknowledged_once_it_is_on_disk),
        cmocka_unit_test(a_version_is_not_used_twice),
        cmocka_unit_test(a_request_that_is_handed_in_again_executes_once),
        cmocka_unit_test(limits_are_named_and_all_keys_survive_a_cut_of_the_log),
        cmocka_unit_test(a_full_queue_refuses_and_empties_when_there_is_no_quorum),
        cmocka_unit_test(a_member_that_lost_its_disk_never_votes_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
