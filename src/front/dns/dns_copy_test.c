/* The copy's age and its history, against a node whose revisions the test sets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/time.h"
#include "contract/reply.h"
#include "front/dns/dns_copy.h"
#include "node/node_copy.h"
#include "node/node_members.h"
#include "node/node_ports.h"
#include "service/names/names_request.h"
#include "service/names/names_wire.h"

enum { AGE_S = 20 };

static struct {
    struct access access;
    struct dns_copy copy;
    int64_t revision; /* of the node's copy */
    bool has_etcd_port;
    struct ask read;      /* the last one */
    int64_t compacted_at; /* by the last update */
} the;

/* An answer to a read of the status, or of no events. */
static bool answer_with(int64_t revision, struct buffer *out)
{
    uint8_t bytes[1 + 8 + 8 + 24] = {0};
    wire_put_i64(wire_put_i64(wire_put_i64(bytes + 1, revision), 0), revision + 1);
    return reply_bulk(out, span_of(bytes, sizeof bytes));
}

/* ---- the node, and the access to it ---- */

bool node_copy_index(const struct node *node, uint32_t group, uint64_t *index)
{
    (void)node, (void)group;
    *index = (uint64_t)the.revision;
    return true;
}

bool node_read_local(struct node *node, uint32_t group, struct span command, struct buffer *reply)
{
    (void)node, (void)group, (void)command;
    return answer_with(the.revision, reply);
}

bool node_hosts(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return true;
}

uint32_t node_cluster_nodes(const struct node *node, uint32_t out[ROSTER_NODES_MAX])
{
    (void)node;
    out[0] = 1;
    out[1] = 2;
    return 2;
}

uint32_t node_id(const struct node *node)
{
    (void)node;
    return 1;
}

bool node_is_replica(const struct node *node, uint32_t id)
{
    (void)node;
    (void)id;
    return false;
}

bool node_only_copies(const struct node *node)
{
    (void)node;
    return false;
}

bool node_front_address(struct node *node, uint32_t id, const char *front, bool tls, char out[NODE_FRONT_ADDRESS_SIZE])
{
    (void)node;
    out[0] = '\0';
    return the.has_etcd_port && id == 2 && tls && strcmp(front, "etcd") == 0;
}

bool ask_begin(struct access *access, const struct ask *ask)
{
    (void)access;
    if (ask->read)
        the.read = *ask;
    else
        the.compacted_at = (int64_t)load_u64(names_argument(ask->command).data);
    return true;
}

const struct service_group_kind names_group_kind = {.name = NAMES_GROUP};

void service_group_init(struct service_group *group, const struct service_group_kind *kind, const char *protocol)
{
    (void)kind, (void)protocol;
    *group = (struct service_group){.exists = true, .number = 1};
}

void service_group_turn(struct service_group *group, struct access *access)
{
    (void)group, (void)access;
}

int64_t service_group_next_ns(const struct service_group *group)
{
    (void)group;
    return INT64_MAX;
}

const char *service_group_unreachable(const struct service_group *group, struct access *access)
{
    (void)group, (void)access;
    return NULL;
}

/* ---- tests ---- */

static int set_up(void **state)
{
    (void)state;
    memset(&the, 0, sizeof the);
    the.access.heap = heap_create_system(1 << 20);
    dns_copy_init(&the.copy, &the.access, NULL, AGE_S * NS_PER_S);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    heap_destroy_system(the.access.heap);
    return 0;
}

/* The next linearizable read finds that revision. Returns whether queries are answered afterwards. */
static bool serves_after_read(int64_t own, int64_t agreed)
{
    struct buffer bytes = {.heap = the.access.heap};
    the.revision = own;
    the.access.now_ns += AGE_S * NS_PER_S / 4;
    dns_copy_turn(&the.copy);
    assert_true(the.copy.asking && answer_with(agreed, &bytes));
    the.read.done(&the.read, &(struct answer){.kind = ANSWER_VALUE, .bytes = buffer_span(&bytes)});
    buffer_free(&bytes);
    dns_copy_turn(&the.copy);
    return dns_copy_fault(&the.copy, the.access.now_ns) == NULL;
}

static void a_copy_that_always_lags_a_little_serves_and_one_that_stands_still_does_not(void **state)
{
    (void)state;
    assert_false(serves_after_read(1, 2));
    for (int64_t own = 2; own < 20; own++)
        assert_true(serves_after_read(own, own + 1));
    for (int reads = 1; reads < 10; reads++)
        assert_int_equal(serves_after_read(19, 30), reads < 4);
}

/* As after the answer of a node that lies. */
static void a_revision_that_never_comes_is_not_awaited_for_ever(void **state)
{
    (void)state;
    assert_false(serves_after_read(5, 900));
    assert_true(serves_after_read(5, 5));
}

static void a_copy_that_goes_back_voids_the_cache_and_is_confirmed_anew(void **state)
{
    (void)state;
    assert_true(serves_after_read(50, 50));
    uint64_t changes = the.copy.changes;
    assert_true(serves_after_read(51, 51) && the.copy.changes == changes);
    the.revision = 3;
    assert_true(dns_copy_fault(&the.copy, the.access.now_ns) != NULL && the.copy.changes != changes);
    assert_true(serves_after_read(3, 3));
}

static void a_long_history_is_compacted_unless_an_etcd_port_does_that(void **state)
{
    (void)state;
    assert_true(serves_after_read(1100000, 1100000) && the.compacted_at == 0);
    the.has_etcd_port = true;
    assert_true(serves_after_read(1100001, 1100001) && the.compacted_at == 0);
    the.has_etcd_port = false;
    assert_true(serves_after_read(1100002, 1100002) && the.compacted_at == 100002);
}

/* A gateway's etcd port cannot be seen from here, but its clients rely on the same setting. */
static void the_history_is_kept_as_long_as_the_cluster_says(void **state)
{
    (void)state;
    int64_t kept = 0;
    the.copy.cluster_history = &kept;
    assert_true(serves_after_read(2000000, 2000000) && the.compacted_at == 0);
    kept = 3000000;
    assert_true(serves_after_read(3000000, 3000000) && the.compacted_at == 0);
    assert_true(serves_after_read(4000000, 4000000) && the.compacted_at == 1000000);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_copy_that_always_lags_a_little_serves_and_one_that_stands_still_does_not),
                                       TEST(a_revision_that_never_comes_is_not_awaited_for_ever),
                                       TEST(a_copy_that_goes_back_voids_the_cache_and_is_confirmed_anew),
                                       TEST(the_history_is_kept_as_long_as_the_cluster_says),
                                       TEST(a_long_history_is_compacted_unless_an_etcd_port_does_that)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
