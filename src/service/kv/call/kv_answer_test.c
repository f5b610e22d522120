/* A member that does not build an answer stays equal to one that does, and a command whose answer does not fit its room
 * changes nothing. */
#include "base/test_seed.h"
#include "service/kv/kv_families_test.h"
#include "contract/level.h"
#include "service/kv/limits/kv_room.h"
#include "service/kv/wait/kv_wait_test.h"

enum { LARGE = SERVICE_ANSWER_KEPT_MAX + 1000 };

/* The line with a word of LARGE bytes in the place of each "@". */
static const char *with_large_words(const char *pattern)
{
    static char line[3 * LARGE];
    char *at = line;
    for (; *pattern != '\0'; pattern++) {
        size_t size = *pattern == '@' ? LARGE : 1;
        memset(at, *pattern, size);
        at += size;
    }
    *at = '\0';
    return line;
}

static void order(struct kv_test *t, const char *line)
{
    buffer_clear(&t->command);
    kv_test_encode(&t->command, line);
    kv_test_deliver(t, false);
}

static void add_to_transaction(struct kv_test *t, const char *line)
{
    struct buffer inner = {.heap = t->other};
    kv_test_encode(&inner, line);
    assert_true(command_argument(&t->command, buffer_span(&inner)));
    buffer_free(&inner);
}

static void begin_transaction(struct kv_test *t, uint32_t count)
{
    buffer_clear(&t->command);
    assert_int_equal(command_begin(&t->command, OP_EXEC, 0, count + 1), 0);
    assert_true(command_argument(&t->command, (struct span){0}));
}

static void end_transaction(struct kv_test *t)
{
    command_end(&t->command, 0);
    kv_test_deliver(t, false);
}

/* The size that a deferral names; 0 for any other answer. */
static uint64_t size_needed(const struct kv_test *t)
{
    uint64_t size = 0;
    size_t word = strlen(SERVICE_DEFERRED);
    if (t->reply.size > word && t->reply.data[0] == SERVICE_DEFERRED[0])
        assert_true(kv_argument_digits(span_of(t->reply.data + word, t->reply.size - word), &size));
    return size;
}

static void test_rooms_are_ordered_and_fit_their_flags(void **state)
{
    (void)state;
    for (unsigned room = KV_ROOM_SMALLEST; room <= KV_ROOM_LARGEST; room++) {
        assert_int_equal(kv_room_flags(room) & ~KV_FLAG_ROOM, 0);
        assert_int_equal(kv_room_of(kv_room_flags(room) | (UINT16_MAX & ~KV_FLAG_ROOM)), room);
        assert_int_equal(kv_room_within(kv_room_bytes(room)), room);
        assert_int_equal(kv_room_holding(kv_room_bytes(room)), room);
        assert_int_equal(kv_room_holding(kv_room_bytes(room - 1) + 1), room);
    }
}

/* Transactions of random commands, some of whose answers are long, with rooms of which some are too small. */
static void test_members_agree_whether_or_not_they_build(void **state)
{
    enum { COMMANDS = 12 };
    (void)state;
    struct random random;
    struct kv_test *members[2] = {kv_test_start(), kv_test_start()};
    unsigned unbuilt = 0, deferred = 0;
    random_seed(&random, test_seed("kv_answer_test"));
    members[1]->unawaited = true;
    for (int round = 0; round < 1500; round++) {
        uint16_t flags = kv_room_flags((unsigned)random_below(&random, 5));
        for (int i = 0; i < 2; i++) {
            struct kv_test *t = members[i];
            struct random lines = random;
            t->flags = flags;
            kv_test_pass(t, 100);
            order(t, with_large_words("SET large @"));
            begin_transaction(t, COMMANDS);
            for (int place = 0; place < COMMANDS; place++)
                add_to_transaction(t, random_chance(&lines, 1, 20)   ? "GET large"
                                      : random_chance(&lines, 1, 20) ? "EVAL return(redis.call('DBSIZE')) 0"
                                                                     : draw_line(&lines));
            end_transaction(t);
            if (i == 1)
                random = lines;
        }
        struct span built = buffer_span(&members[0]->reply), other = buffer_span(&members[1]->reply);
        unbuilt += service_left_unbuilt(other);
        deferred += size_needed(members[0]) > 0;
        assert_true(service_left_unbuilt(other) ? built.size > SERVICE_ANSWER_KEPT_MAX : span_equal(built, other));
    }
    assert_true(unbuilt > 50 && deferred > 50);
    assert_int_equal(kv_service.digest(members[0]->kv), kv_service.digest(members[1]->kv));
    assert_true(members[1]->reply.capacity <= 4 * SERVICE_ANSWER_KEPT_MAX);
    kv_test_free(members[0]);
    kv_test_free(members[1]);
}

// clang-format off
static const char *const TAKERS[] = {
    "LPOP list", "RPOP list 2", "LMPOP 1 list LEFT", "BLPOP list 0", "BLMPOP 0 1 list RIGHT COUNT 2",
    "LMOVE list other LEFT LEFT", "BRPOPLPUSH list other 0", "SPOP set", "SPOP set 2", "SPOP set 3", "ZPOPMIN zset",
    "ZPOPMAX zset 2", "ZMPOP 1 zset MIN", "BZPOPMAX zset 0", "GETDEL string", "GETSET string new", "SET string new GET",
    "GETEX string PXAT 1", "HGETDEL hash FIELDS 1 field", "HGETEX hash PXAT 1 FIELDS 1 field",
    "XREADGROUP GROUP group one NOACK STREAMS stream >", "XREADGROUP GROUP old one STREAMS stream 0",
    "EVAL return(redis.call('LPOP',KEYS[1])) 1 list", NULL, /* a transaction */
};
static const char *const VALUES[] = {
    "FLUSHALL", "RPUSH list a@ b@", "SADD set a@ b@", "SADD set c@", "ZADD zset 1 a@ 2 b@", "SET string @",
    "HSET hash field @", "XADD stream 1 field @", "XGROUP CREATE stream group 0", "XGROUP CREATE stream old 0",
    "XREADGROUP GROUP old one STREAMS stream >",
};
// clang-format on

static void take(struct kv_test *t, const char *taker, unsigned room)
{
    t->flags = kv_room_flags(room);
    kv_test_pass(t, 1000);
    if (taker != NULL) {
        order(t, taker);
    } else {
        begin_transaction(t, 2);
        add_to_transaction(t, "DEL set");
        add_to_transaction(t, "LPOP list");
        end_transaction(t);
    }
    t->flags = 0;
}

static void test_nothing_is_taken_without_room(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    for (size_t i = 0; i < sizeof TAKERS / sizeof TAKERS[0]; i++) {
        for (size_t value = 0; value < sizeof VALUES / sizeof VALUES[0]; value++)
            order(t, with_large_words(VALUES[value]));
        uint64_t before = contents(t->kv, KV_DATABASES);
        take(t, TAKERS[i], KV_ROOM_SMALLEST);
        uint64_t needed = size_needed(t);
        if (needed < LARGE || contents(t->kv, KV_DATABASES) != before)
            fail_msg("taker %zu was not deferred, or has changed the data", i);
        take(t, TAKERS[i], kv_room_holding(needed));
        assert_in_range(t->reply.size, LARGE, needed);
        assert_int_not_equal(contents(t->kv, KV_DATABASES), before);
    }
    kv_test_free(t);
}

static void test_nothing_is_taken_that_cannot_be_sent_to_a_gateway(void **state)
{
    (void)state;
    static const uint32_t members[] = {1};
    struct kv_test *t = kv_test_start();
    t->spec.members = members;
    t->spec.member_count = 1;
    order(t, with_large_words("RPUSH list a@ b@"));
    t->kv->command_max = 2 * LARGE;
    t->origin = 2;
    take(t, "LPOP list 2", kv_room_holding(3 * LARGE));
    assert_true(size_needed(t) > 2 * LARGE);
    t->origin = 1;
    take(t, "LPOP list 2", kv_room_holding(3 * LARGE));
    assert_true(t->reply.size > 2 * LARGE);
    kv_test_free(t);
}

static void test_below_the_level_a_room_means_nothing(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    t->level = LEVEL_BOUNDS - 1;
    order(t, with_large_words("RPUSH list @"));
    take(t, "LPOP list", KV_ROOM_SMALLEST);
    assert_true(t->reply.size > LARGE);
    expect(t, "LLEN list", ":0|");
    kv_test_free(t);
}

static void test_a_waiter_without_room_leaves_the_element(void **state)
{
    (void)state;
    for (uint32_t level = LEVEL_WAITERS_ROOM - 1; level <= LEVEL_WAITERS_ROOM; level++) {
        struct kv_test *t = kv_test_start();
        struct kv_waiters clients;
        kv_waiters_join(&clients, t);
        t->level = level;
        t->flags = kv_room_flags(KV_ROOM_SMALLEST);
        kv_waiters_ask(&clients, 1, "BLPOP list 0");
        t->flags = 0;
        expect(t, with_large_words("RPUSH list @"), ":1|");
        const char *answer = level < LEVEL_WAITERS_ROOM ? "-ERR nothing was executed: the answer would"
                                                        : SERVICE_DEFERRED;
        assert_non_null(strstr(clients.answers[1], answer));
        expect(t, "LLEN list", ":1|");
        kv_test_free(t);
    }
}

/* News has no origin, and a member's last delivery may have been a read of its own, or none since it was restored. */
static void test_the_room_of_a_waiter_depends_on_its_own_node(void **state)
{
    (void)state;
    enum { WAITING_NODE = 1, OTHER_NODE = 2, ELEMENT_SIZE = 300 };
    for (uint32_t only_member = WAITING_NODE; only_member <= OTHER_NODE; only_member++) {
        struct kv_test *t = kv_test_start();
        struct kv_waiters clients;
        char line[2 * ELEMENT_SIZE];
        kv_waiters_join(&clients, t);
        t->spec.members = &only_member;
        t->spec.member_count = 1;
        t->kv->command_max = ELEMENT_SIZE;
        t->origin = WAITING_NODE;
        t->flags = kv_room_flags(KV_ROOM_LARGEST);
        kv_waiters_ask(&clients, 1, "BLPOP list 0");
        clients.doubted = 1;
        snprintf(line, sizeof line, "RPUSH list %0*d", ELEMENT_SIZE, 0);
        expect(t, line, ":1|");
        t->origin = OTHER_NODE;
        expect(t, "LLEN list", ":1|");
        clients.doubted = 0;
        kv_waiters_hear(&clients, (struct news){.kind = NEWS_VIEW});
        expect(t, "LLEN list", only_member == WAITING_NODE ? ":0|" : ":1|");
        kv_test_free(t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rooms_are_ordered_and_fit_their_flags),
        cmocka_unit_test(test_members_agree_whether_or_not_they_build),
        cmocka_unit_test(test_nothing_is_taken_without_room),
        cmocka_unit_test(test_nothing_is_taken_that_cannot_be_sent_to_a_gateway),
        cmocka_unit_test(test_below_the_level_a_room_means_nothing),
        cmocka_unit_test(test_a_waiter_without_room_leaves_the_element),
        cmocka_unit_test(test_the_room_of_a_waiter_depends_on_its_own_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
