/* The etcd front at node 3 of a cluster with shards, which has no copy of the group `names` at first. */
#include "access/front_kind.h"
#include "access/service_group.h"
#include "node/succession/succession_internal.h"
#include "testing/front_nodes_testing.h"

extern const struct front_kind etcd_front_kind;

static const struct front_kind *const kind = &etcd_front_kind;
static struct heap *etcd_heap;
static void *etcd;
static struct connection *admin; /* at node 1 */
static void *client;

static void pass_with_etcd(int64_t ms)
{
    for (; ms > 0; ms -= 10) {
        (void)kind->turn(etcd, bench->now_ns, bench->now_ns);
        pass(10);
    }
}

static void post(const char *path, const char *body)
{
    char text[256];
    snprintf(text, sizeof text, "POST /v3/%s HTTP/1.1\r\nContent-Length: %zu\r\n\r\n%s", path, strlen(body), body);
    kind->receive(client, span_string(text));
}

static void assert_response(const char *pattern)
{
    while (kind->next_ready(etcd) != NULL)
        continue;
    struct span output = kind->output(client);
    if (!front_glob(span_string(pattern), output))
        fail_msg("heard '%.*s'", (int)output.size, (const char *)output.data);
    kind->output_sent(client, output.size);
}

static bool has_copy(void)
{
    uint64_t index;
    uint32_t group = service_group_find(&names_group_kind, node_at(3));
    return node_copy_index(node_at(3), group, &index) && index != NODE_INDEX_UNKNOWN;
}

static bool is_for_new_copy(struct bench *network, const struct header *header)
{
    (void)header;
    return network->receiver == 3 && has_copy();
}

static int set_up(void **state)
{
    (void)state;
    static const char *values[FRONT_OPTIONS_MAX];
    for (size_t i = 0; i < FRONT_OPTIONS_MAX; i++)
        values[i] = kind->options[i].usual;
    found_with_seeds();
    admin = connect_to(1);
    split_first();
    pass(3000);
    ask(admin, "GROUP.CREATE names PROTOCOL raft SERVICE names K 0 MEMBERS 1", "+OK");
    pass(3000);
    etcd_heap = heap_create_system(16 << 20);
    const struct access_setup access = {
        .heap = etcd_heap, .node = node_at(3), .door = 2, .users = front_users(fronts[3]), .now_ns = bench->now_ns};
    etcd = kind->create(&(struct front_setup){.access = access, .values = values});
    pass_with_etcd(100);
    client = kind->accept(etcd, "127.0.0.1:1", "127.0.0.1:2", NULL);
    return 0;
}

/* A node must take no turn after the end of its front. */
static int tear_down_with_etcd(void **state)
{
    kind->disconnected(client);
    kind->destroy(etcd);
    for (uint32_t id = 1; id <= NODES; id++)
        stop(id);
    heap_destroy_system(etcd_heap);
    start_and_join(false);
    return tear_down(state);
}

static void the_status_names_the_leader(void **state)
{
    (void)state;
    post("maintenance/status", "{}");
    pass_with_etcd(100);
    assert_response("*\"leader\":\"1\"*");
}

/* The front has no turn between the answer and the arrival of the copy, as when one turn of the node brings both. */
static void a_forwarded_read_does_not_vouch_for_a_new_copy(void **state)
{
    (void)state;
    ask(admin, "NAME.PUT /skydns/k {}", "+OK");
    post("kv/range", "{\"key\":\"L3NreWRucy9r\"}");
    pass(100);
    assert_response("*\"revision\":\"2\"*");
    bench->lose = is_for_new_copy;
    ask(admin, "MEMBER.PLAN names 1,2,3", "+OK");
    for (int waits = 0; waits < 300 && !has_copy(); waits++)
        pass(10);
    assert_true(has_copy());
    ask(admin, "NAME.PUT /skydns/k {}", "+OK");
    pass_with_etcd(10);
    post("watch", "{\"create_request\":{\"key\":\"L3NreWRucy9r\"}}");
    bench->lose = NULL;
    pass_with_etcd(3000);
    assert_response("*\"revision\":\"3\"*\"created\":true*");
}

static int fillings_allowed;

static bool is_further_filling(struct bench *network, const struct header *header)
{
    return network->receiver == 3 && header->kind == HEADER_NODE && header->type == FILL_BATCH &&
           fillings_allowed-- <= 0;
}

/* What that node sends to node 3 stays on its way. */
static void pass_with_slow_link(uint32_t slow, int hops)
{
    for (; hops > 0; hops--) {
        (void)kind->turn(etcd, bench->now_ns, bench->now_ns);
        bench->now_ns += 5 * NS_PER_MS;
        for (uint32_t id = 1; id <= NODES; id++)
            turn_at(id);
        for (uint32_t from = 1; from <= NODES; from++)
            for (uint32_t to = 1; to <= NODES; to++)
                if (from != to && (from != slow || to != 3))
                    (void)bench_carry(bench, from, to);
    }
}

/* One member fills the copy over a slow link, while the other answers a read that sees a later update. */
static void a_serializable_read_does_not_go_back_to_a_new_copy(void **state)
{
    (void)state;
    static const char range[] = "{\"key\":\"L3NreWRucy9r\",\"serializable\":true}";
    post("kv/range", range);
    pass_with_etcd(100);
    assert_response("*\"revision\":\"1\"*");
    ask(admin, "MEMBER.PLAN names 1,2", "+OK");
    pass_with_etcd(3000);
    bench->lose = is_further_filling;
    send_to(admin, "MEMBER.PLAN names 1,2,3");
    pass_with_slow_link(2, 60);
    send_to(admin, "NAME.PUT /skydns/k {}");
    pass_with_slow_link(2, 10);
    hears(admin, "+OK +OK");
    post("kv/range", range);
    pass_with_slow_link(2, 10);
    assert_response("*\"revision\":\"2\"*");
    fillings_allowed = 1;
    (void)bench_carry(bench, 2, 3);
    pass_with_etcd(20);
    assert_true(has_copy());
    post("kv/range", range);
    pass_with_etcd(20);
    bench->lose = NULL;
    pass_with_etcd(3000);
    assert_response("*\"revision\":\"2\"*");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down_with_etcd)
    const struct CMUnitTest tests[] = {
        TEST(the_status_names_the_leader),
        TEST(a_forwarded_read_does_not_vouch_for_a_new_copy),
        TEST(a_serializable_read_does_not_go_back_to_a_new_copy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
