/* What broker_model_test.c leaves out: shares, limits, costs, batches, and commands that are malformed. */
#include "base/hash.h"
#include "base/random.h"
#include "base/test_seed.h"
#include "service/broker/broker_logins.h"
#include "service/broker/broker_state.h"
#include "service/broker/broker_testing.h"

static int set_up(void **state)
{
    static struct rig rig;
    rig_open(&rig);
    join(&rig, 1, connecting(1, "publisher"), NULL, 0);
    *state = &rig;
    return 0;
}

static int tear_down(void **state)
{
    rig_close(*state);
    return 0;
}

/* ---- sessions ---- */

static void a_connect_that_was_held_up_does_not_take_the_session(void **state)
{
    struct rig *rig = *state;
    struct broker_step late = connecting(2, "mover"), newer = connecting(3, "mover");
    late.connect.first_unknown = newer.connect.first_unknown = rig_status(rig).last_connect + 1;
    late.connect.clean_start = true;
    join(rig, 3, newer, "t", 1);
    rig_step(rig, 2, late);
    rig_step(rig, 2, publishing(2, "t", "fenced", 1));
    rig_step(rig, 1, publishing(1, "t", "x", 1));
    assert_heard(rig, 2, "2 connected xfe behind2; ");
    assert_heard(rig, 3, "3 publish 1 t=x q1; ");
    late.connect.first_unknown = 3;
    rig_step(rig, 2, late);
    assert_heard(rig, 2, "2 connected; ");
    assert_heard(rig, 3, "3 closed x8e; ");
}

static void a_session_keeps_the_bookmark_of_its_last_published_message(void **state)
{
    struct rig *rig = *state;
    struct broker_step step = publishing(1, "t", "x", 2);
    join(rig, 2, connecting(2, "reader"), "t", 2);
    for (step.bookmark = 7; step.bookmark <= 8; step.bookmark++)
        rig_step(rig, 1, step);
    step.message.topic = span_string("+");
    rig_step(rig, 1, step);
    assert_heard(rig, 2, "2 publish 1 t=x q2; 2 publish 2 t=x q2; ");
    rig_step(rig, 3, connecting(3, "publisher"));
    assert_heard(rig, 3, "3 connected present dropped0 at8; ");
}

static enum broker_outcome refound(struct rig *rig)
{
    uint8_t argument[16] = {0};
    store_u64(argument, (uint64_t)rig->delivery.time_ns);
    size_t at = command_begin(&rig->command, BROKER_OP_REFOUND, 0, 1);
    assert_true(command_argument(&rig->command, span_of(argument, sizeof argument)));
    command_end(&rig->command, at);
    return rig_deliver(rig, 1, false).outcome;
}

static void a_restored_session_is_present_and_has_its_messages(void **state)
{
    struct rig *rig = *state;
    struct broker_step reader = connecting(2, "reader"), second = publishing(1, "t", "second", 2);
    reader.connect.has_will = true;
    reader.message = (struct broker_message){.topic = span_string("t"), .qos = 1};
    second.packet = 2;
    join(rig, 2, reader, "t", 2);
    rig_step(rig, 1, publishing(1, "t", "first", 2));
    rig_step(rig, 1, second);
    rig_step(rig, 2, plain(BROKER_PUBREC, 2, 1));
    assert_int_equal(refound(rig), BROKER_MALFORMED);
    for (uint32_t node = 1; node <= RIG_NODES; node++)
        rig_end_link(rig, node);
    rig->delivery.time_ns += 3600 * NS_PER_S;
    assert_int_equal(refound(rig), BROKER_DONE);
    rig_check(rig);
    rig_wait(rig, 59000);
    rig_open_link(rig, 1);
    forget(rig);
    rig_step(rig, 1, connecting(1, "publisher"));
    rig_step(rig, 1, connecting(2, "reader"));
    rig_step(rig, 1, publishing(1, "t", "third", 2));
    /* The former cluster may have sent another message under the identifier 3. */
    assert_heard(rig, 1,
                 "1 connected present dropped0; 2 connected present dropped0; 2 pubrel 1; "
                 "2 publish 2 t=second q2 dup; 2 pubrel 3 x92; 2 publish 3 t=third q2; 1 pubrec 1; ");
}

static struct broker_step with_will(uint64_t connection, const char *client, bool retain)
{
    struct broker_step step = connecting(connection, client);
    step.connect.has_will = true;
    step.message =
        (struct broker_message){.topic = span_string(client), .payload = span_string("offline"), .retain = retain};
    return step;
}

static void a_restore_publishes_only_the_wills_that_are_retained(void **state)
{
    struct rig *rig = *state;
    struct broker_step online = publishing(2, "lamp", "online", 0);
    online.message.retain = true;
    join(rig, 2, with_will(2, "lamp", true), NULL, 0);
    join(rig, 2, with_will(3, "alarm", false), NULL, 0);
    rig_step(rig, 2, online);
    for (uint32_t node = 1; node <= RIG_NODES; node++)
        rig_end_link(rig, node);
    assert_int_equal(refound(rig), BROKER_DONE);
    rig_open_link(rig, 1);
    join(rig, 1, connecting(4, "watcher"), "+", 0);
    rig_wait(rig, 1);
    assert_heard(rig, 1, "4 publish lamp=offline q0; ");
}

static struct broker_step logged_in(struct broker_step step, uint64_t version, uint64_t birth)
{
    step.connect.owner = span_string("ann");
    step.connect.version = version;
    step.connect.means = 7;
    step.connect.birth = birth;
    return step;
}

static void a_new_user_of_the_same_name_inherits_nothing(void **state)
{
    struct rig *rig = *state;
    join(rig, 3, connecting(4, "watcher"), "lamp", 0);
    join(rig, 2, logged_in(with_will(2, "lamp", false), 5, 4), "news", 1);
    rig_step(rig, 1, logged_in(connecting(3, "lamp"), 9, 5));
    assert_heard(rig, 1, "3 connected; ");
    assert_heard(rig, 3, "");
}

static void give_verdict(struct rig *rig, const struct broker_login *login, bool ends_session)
{
    struct buffer verdict = {.heap = rig->outer_heap};
    size_t at = command_begin(&rig->command, BROKER_OP_REVOKE, 0, 1);
    assert_true(broker_verdict_append(&verdict, login, ends_session) &&
                command_argument(&rig->command, buffer_span(&verdict)));
    command_end(&rig->command, at);
    assert_int_equal(rig_deliver(rig, 1, false).outcome, BROKER_DONE);
    buffer_free(&verdict);
}

static void a_verdict_counts_only_for_the_login_that_was_listed(void **state)
{
    struct rig *rig = *state;
    struct broker_step device = logged_in(with_will(2, "lamp", false), 5, 4);
    struct broker_login login = {.version = 0};
    device.connect.will_delay_s = 10;
    join(rig, 2, device, NULL, 0);
    join(rig, 3, connecting(4, "watcher"), "lamp", 0);
    struct wire logins = {.rest = rig_plain(rig, 1, BROKER_OP_LOGINS, true).added};
    while (login.version == 0)
        assert_true(broker_login_next(&logins, &login));
    assert_true(login.version == 5 && login.means == 7 && span_equal(login.will, span_string("lamp")));
    join(rig, 1, device, NULL, 0);
    give_verdict(rig, &login, true);
    assert_int_equal(rig_status(rig).connections, 3);

    rig_step(rig, 1, plain(BROKER_DISCONNECT, 2, 0));
    login.last_connect = rig_status(rig).last_connect;
    give_verdict(rig, &login, false);
    rig_wait(rig, 20000);
    assert_int_equal(rig_status(rig).sessions, 3);
    give_verdict(rig, &login, true);
    assert_int_equal(rig_status(rig).sessions, 2);
    assert_heard(rig, 3, "");
}

static void a_client_that_its_node_has_sent_away_has_time_to_return(void **state)
{
    struct rig *rig = *state;
    const char *const clients[] = {"back", "gone"};
    join(rig, 3, connecting(4, "watcher"), "+", 0);
    for (uint64_t i = 0; i < 2; i++) {
        struct broker_step device = with_will(2 + i, clients[i], false), leaving = plain(BROKER_DISCONNECT, 2 + i, 0);
        device.connect.expiry_s = 0;
        leaving.disconnect.grace_s = 30;
        join(rig, 2, device, "news", 1);
        rig_step(rig, 2, leaving);
    }
    rig_wait(rig, 29999);
    rig_step(rig, 1, connecting(5, "back"));
    assert_heard(rig, 1, "5 connected; ");
    assert_heard(rig, 3, "");
    rig_wait(rig, 60000);
    assert_heard(rig, 3, "4 publish gone=offline q0; ");
}

/* A route would take a message with a lower number for one that it already has. */
static void a_broker_that_has_lost_its_state_counts_above_the_former(void **state)
{
    struct rig *former = *state, later;
    join(former, 2, connecting(2, "route"), "t", 1);
    for (int i = 0; i < 3; i++)
        rig_step(former, 1, publishing(1, "t", "old", 1));
    rig_open(&later);
    later.delivery.time_ns = former->delivery.time_ns + NS_PER_S;
    join(&later, 2, connecting(2, "route"), "t", 1);
    rig_step(&later, 2, publishing(2, "t", "new", 1));
    assert_in_range(former->links[2].last_number, 3, later.links[2].last_number - 1);
    rig_close(&later);
}

static void a_later_group_counts_above_a_dropped_one_although_the_clocks_were_set_back(void **state)
{
    struct rig *dropped = *state, later;
    dropped->spec.group = 1;
    dropped->delivery.time_ns += 3600 * NS_PER_S;
    join(dropped, 2, connecting(2, "route"), "t", 1);
    rig_step(dropped, 2, publishing(2, "t", "old", 1));
    rig_open(&later);
    later.spec.group = 2;
    join(&later, 2, connecting(2, "route"), "t", 1);
    rig_step(&later, 2, publishing(2, "t", "new", 1));
    assert_in_range(later.links[2].last_number, dropped->links[2].last_number + 1, BROKER_NUMBER_LIMIT - 1);
    later.spec.group = UINT32_MAX;
    rig_step(&later, 2, publishing(2, "t", "new", 1));
    assert_in_range(later.links[2].last_number, dropped->links[2].last_number + 1, BROKER_NUMBER_LIMIT - 1);
    rig_close(&later);
}

/* ---- shares ---- */

static void members_of_a_share_take_turns(void **state)
{
    struct rig *rig = *state;
    struct broker_step slow = connecting(3, "b"), retaining = publishing(1, "t", "kept", 0);
    slow.connect.receive_max = 1;
    retaining.message.retain = true;
    rig_step(rig, 1, retaining);
    rig_add(rig, connecting(2, "a"));
    add_subscribe(rig, 2, "$share/g/+", 1);
    send_all(rig, 2);
    assert_heard(rig, 2, "2 connected; 2 subscribed 1 x01; ");
    join(rig, 2, slow, "$share/g/+", 1);
    join(rig, 3, connecting(4, "c"), "$share/other/+", 0);
    for (const char *const *payload = (const char *const[]){"1", "2", "3", "4", NULL}; *payload != NULL; payload++)
        rig_step(rig, 1, publishing(1, "t", *payload, 1));
    assert_heard(rig, 2, "2 publish 1 t=1 q1; 3 publish 1 t=2 q1; 2 publish 2 t=3 q1; 2 publish 3 t=4 q1; ");
    assert_heard(rig, 3, "4 publish t=1 q0; 4 publish t=2 q0; 4 publish t=3 q0; 4 publish t=4 q0; ");
    rig_step(rig, 2, plain(BROKER_DISCONNECT, 2, 0));
    rig_step(rig, 1, publishing(1, "t", "5", 1));
    rig_step(rig, 2, plain(BROKER_PUBACK, 3, 1));
    assert_heard(rig, 2, "3 publish 2 t=5 q1; ");
}

static void a_member_that_leaves_hands_on_what_another_may_get(void **state)
{
    struct rig *rig = *state;
    struct broker_step leaving = connecting(2, "a");
    leaving.connect.receive_max = 2;
    join(rig, 2, leaving, "$share/g/t", 2);
    rig_step(rig, 1, publishing(1, "t", "sent1", 1));
    rig_step(rig, 1, publishing(1, "t", "sent2", 2));
    rig_step(rig, 1, plain(BROKER_PUBREL, 1, 1));
    rig_step(rig, 1, publishing(1, "t", "unsent2", 2));
    join(rig, 3, connecting(3, "b"), "$share/g/t", 2);
    rig_end_link(rig, 2);
    rig_wait(rig, 1);
    assert_heard(rig, 3, "3 publish 1 t=sent1 q1; 3 publish 2 t=unsent2 q2; ");
    rig_wait(rig, 60000);
    assert_heard(rig, 3, "");
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_SESSION_ENDED], 1);
    assert_string_equal(text_take(&rig->log), "mqtt: client 'a' loses what was left in its queue, because its session "
                                              "has expired or was begun anew; messages: 1");
}

static void the_first_member_that_returns_gets_what_waited_for_the_others(void **state)
{
    struct rig *rig = *state;
    join(rig, 2, connecting(2, "a"), "$share/g/t", 1);
    join(rig, 2, connecting(3, "b"), "$share/g/t", 1);
    rig_end_link(rig, 2);
    for (const char *const *payload = (const char *const[]){"1", "2", "3", "4", NULL}; *payload != NULL; payload++)
        rig_step(rig, 1, publishing(1, "t", *payload, 1));
    join(rig, 3, connecting(6, "onlooker"), "$share/g/t", 0);
    rig_wait(rig, 2000);
    assert_heard(rig, 3, "");
    rig_step(rig, 3, connecting(4, "b"));
    rig_wait(rig, 1);
    assert_heard(rig, 3,
                 "4 connected present dropped0; 4 publish 1 t=2 q1; 4 publish 2 t=4 q1; 4 publish 3 t=1 q1; "
                 "4 publish 4 t=3 q1; ");
    rig_step(rig, 1, connecting(5, "a"));
    assert_null(strstr(text_take(&rig->links[1].heard), "5 publish"));
}

/* The number is what a broker gives that looks at each absent member in turn, as those of earlier releases do. */
static void passing_absent_members_changes_no_state_and_no_effort(void **state)
{
    static const char *const filters[] = {"$share/g/t", "$share/g/t", "$share/g/t", "$share/h/#"};
    struct rig *rig = *state;
    struct random random;
    uint64_t sum = 0;
    random_seed(&random, 1);
    for (uint64_t connection = 2; connection < 6000; connection++) {
        uint64_t bits = random_u64(&random), kind = connection < 300 ? 0 : bits % 64;
        char client[8];
        snprintf(client, sizeof client, "%u", (unsigned)(bits >> 8) % 200);
        struct broker_step member = connecting(connection, client);
        member.connect.queue_max = member.connect.receive_max = (uint16_t)(1 + (bits >> 32) % 20);
        member.connect.expiry_s = (uint32_t)(bits >> 40) % 60;
        if (kind < 3) {
            join(rig, 2, member, kind == 2 ? NULL : filters[bits >> 48 & 3], (uint8_t)((bits >> 52) % 8 > 0));
        } else if (kind == 3 && (bits >> 8 & 1) != 0) {
            rig_end_link(rig, 2);
            rig_open_link(rig, 2);
        } else {
            rig_step(rig, 1, publishing(1, kind < 8 ? "u" : "t", "x", (uint8_t)(kind % 4 > 0)));
        }
        sum = hash_mix(sum, ((struct broker *)rig->self)->effort);
        rig_wait(rig, 10);
        sum = hash_mix(sum, connection % 100 == 0 ? broker_service.digest(rig->self) : 0);
        forget(rig);
    }
    assert_int_equal(sum, UINT64_C(0x84832f9ca17b4019));
}

static void refuse(struct rig *rig, uint64_t connection, uint16_t packet, uint8_t reason)
{
    struct broker_step step = plain(BROKER_PUBACK, connection, packet);
    step.reason = reason;
    rig_step(rig, 2, step);
}

static void what_a_front_does_not_pass_on_goes_to_each_other_member_once(void **state)
{
    struct rig *rig = *state;
    join(rig, 2, connecting(2, "a"), "$share/g/t", 1);
    join(rig, 2, connecting(3, "b"), "$share/g/t", 1);
    join(rig, 2, connecting(4, "c"), "$share/g/t", 1);
    rig_step(rig, 1, publishing(1, "t", "1", 1));
    rig_step(rig, 1, publishing(1, "t", "2", 1));
    refuse(rig, 2, 1, BROKER_FAILURE); /* the client's own word is final */
    refuse(rig, 3, 1, BROKER_NOT_PASSED);
    refuse(rig, 4, 1, BROKER_NOT_PASSED);
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_REFUSED], 1);
    refuse(rig, 2, 2, BROKER_NOT_PASSED);
    assert_heard(rig, 2, "2 publish 1 t=1 q1; 3 publish 1 t=2 q1; 4 publish 1 t=2 q1; 2 publish 2 t=2 q1; ");
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_REFUSED], 2);
    assert_int_equal(rig_status(rig).messages, 0);
}

static void what_is_passed_on_skips_the_members_that_would_drop_it(void **state)
{
    struct rig *rig = *state;
    struct broker_step full = connecting(4, "full");
    full.connect.queue_max = 1;
    join(rig, 2, connecting(2, "refuser"), "$share/g/t", 1);
    join(rig, 2, connecting(3, "absent"), "$share/g/t", 0);
    join(rig, 2, full, "$share/g/t", 1);
    join(rig, 2, connecting(5, "last"), "$share/g/t", 1);
    add_subscribe(rig, 4, "own", 1);
    rig_step(rig, 2, plain(BROKER_DISCONNECT, 3, 0));
    rig_step(rig, 1, publishing(1, "own", "", 1));
    forget(rig);
    rig_step(rig, 1, publishing(1, "t", "1", 1));
    refuse(rig, 2, 1, BROKER_NOT_PASSED);
    assert_heard(rig, 2, "2 publish 1 t=1 q1; 5 publish 1 t=1 q1; ");
    refuse(rig, 5, 1, BROKER_NOT_PASSED);
    assert_heard(rig, 2, "");
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_REFUSED], 1);
}

static void an_absent_member_without_a_queue_is_passed_over(void **state)
{
    struct rig *rig = *state;
    join(rig, 2, connecting(2, "a"), "$share/g/t", 0);
    join(rig, 2, connecting(3, "b"), "$share/g/t", 1);
    rig_end_link(rig, 2);
    rig_step(rig, 1, publishing(1, "t", "1", 1));
    rig_step(rig, 1, publishing(1, "t", "2", 1));
    assert_int_equal(rig_status(rig).queued, 2);
}

/* ---- limits ---- */

static void a_packet_identifier_in_use_is_not_given_again(void **state)
{
    struct rig *rig = *state;
    join(rig, 1, connecting(2, "a"), "t", 1);
    for (uint32_t packet = 1; packet <= 65535; packet++) {
        rig_add(rig, publishing(1, "t", "", 1));
        if (packet > 1)
            rig_add(rig, plain(BROKER_PUBACK, 2, (uint16_t)packet));
    }
    assert_int_equal(rig_send(rig, 1, BROKER_OP_STEPS), BROKER_DONE);
    assert_true(rig->steps.size > 0); /* one command does not take so long */
    send_all(rig, 1);
    forget(rig);
    rig_step(rig, 1, publishing(1, "t", "late", 1));
    assert_heard(rig, 1, "1 puback 1; ");
    rig_check(rig);
    rig_step(rig, 1, plain(BROKER_PUBACK, 2, 1));
    assert_heard(rig, 1, "2 publish 1 t=late q1; ");
    rig_step(rig, 1, plain(BROKER_PUBACK, 2, 1));
    assert_int_equal(rig_status(rig).messages, 0);
}

static void large_messages_are_stored_once_and_sent_few_at_a_time(void **state)
{
    struct rig *rig = *state;
    join(rig, 2, connecting(2, "a"), "t", 1);
    join(rig, 3, connecting(3, "b"), "#", 1);
    for (int i = 0; i < 4; i++)
        rig_step(rig, 1, publishing(1, "t", filler(400000), 1));
    assert_in_range(rig_status(rig).bytes, 4 * 400000, 4 * 401000);
    assert_null(strstr(text_take(&rig->links[2].heard), "publish 4"));
    rig_step(rig, 2, plain(BROKER_PUBACK, 2, 1));
    assert_heard(rig, 2, "2 publish 4 t=xxxxxxxxxxxxxxxx q1; ");
}

static void a_full_queue_is_named_once(void **state)
{
    struct rig *rig = *state;
    struct broker_step small = connecting(2, "a\n'");
    small.connect.queue_max = 2;
    join(rig, 2, small, "t", 1);
    for (int i = 0; i < 5; i++)
        rig_step(rig, 1, publishing(1, "t", "", 1));
    assert_string_equal(
        text_take(&rig->log),
        "mqtt: client 'a\\x0a\\x27' loses a message on 't', because its queue is full with 2 messages "
        "of 36 bytes; further ones are only counted. Let it read, or raise mqtt-queue-max or the memory");
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_QUEUE_FULL], 3);
}

static void wrong_topics_and_filters_are_refused(void **state)
{
    struct rig *rig = *state;
    char deep[2 * BROKER_LEVELS_MAX + 2] = "+";
    for (size_t levels = 1; levels < BROKER_LEVELS_MAX; levels++) {
        memcpy(deep + 2 * levels - 1, "/+", 3);
        add_subscribe(rig, 1, deep, 0);
    }
    send_all(rig, 1);
    assert_null(strstr(text_take(&rig->links[1].heard), "x8f"));
    memcpy(deep + strlen(deep), "/+", 3);
    add_subscribe(rig, 1, deep, 0);
    add_subscribe(rig, 1, "a/#/b", 0);
    add_subscribe(rig, 1, "$share/g", 0);
    rig_step(rig, 1, publishing(1, "a/+", "", 1));
    assert_heard(rig, 1, "1 subscribed 1 x8f; 1 subscribed 1 x8f; 1 subscribed 1 x8f; 1 puback 1 x90; ");
    memset(deep, '/', sizeof deep - 1);
    rig_step(rig, 1, publishing(1, deep, "", 1));
    assert_heard(rig, 1, "1 puback 1 x10; ");
}

/* ---- costs ---- */

static uint64_t work_of(struct rig *rig)
{
    struct service_memory *memory = broker_service.memory(rig->self);
    memory->work = 0;
    send_all(rig, 1);
    return memory->work;
}

static uint64_t work_of_matching(struct rig *rig)
{
    for (int i = 0; i < 100; i++) {
        rig_add(rig, publishing(1, "devices/7/command", "", 1));
        add_subscribe(rig, 1, "+/7/state", 0);
    }
    return work_of(rig);
}

static void idle_sessions_are_small_and_cost_others_little(void **state)
{
    enum { FEW = 100, SESSIONS = 10000 };
    struct rig *rig = *state;
    uint64_t work = 0;
    for (unsigned i = 0; i < SESSIONS; i++) {
        char name[32], filter[32], topic[32];
        snprintf(name, sizeof name, "device-%u", i);
        snprintf(filter, sizeof filter, "devices/%u/command", i);
        snprintf(topic, sizeof topic, "devices/%u/state", i);
        struct broker_step retaining = publishing(10 + i, topic, "on", 0);
        retaining.message.retain = true;
        rig_add(rig, connecting(10 + i, name));
        add_subscribe(rig, 10 + i, filter, 1);
        rig_step(rig, 2, retaining);
        work = i == FEW ? work_of_matching(rig) : work;
    }
    assert_in_range(work_of_matching(rig), work, 2 * work);
    assert_in_range(heap_used(rig->heap), rig_status(rig).bytes, SESSIONS * 1000);
    rig_end_link(rig, 2);
    rig_wait(rig, 60000);
    assert_int_equal(rig_status(rig).sessions, 1);
}

static void join_two_shares(struct rig *rig, struct broker_step connect)
{
    rig_add(rig, connect);
    add_subscribe(rig, connect.connection, "$share/g/t", 1);
    add_subscribe(rig, connect.connection, "$share/h/t", 1);
    send_all(rig, 1);
}

/* Two of the others have room, each for a quarter of its entries. */
static void a_member_that_ends_finds_the_few_with_room_at_little_cost(void **state)
{
    enum { MEMBERS = 1000, ENTRIES = 400, WORK_AN_ENTRY = 2500 };
    struct rig *rig = *state;
    struct broker_step leaving = connecting(2, "a");
    leaving.connect.expiry_s = 0;
    join_two_shares(rig, leaving);
    for (int i = 0; i < ENTRIES / 2; i++)
        rig_step(rig, 1, publishing(1, "t", "", 1));
    for (unsigned i = 0; i < MEMBERS; i++) {
        char name[32];
        snprintf(name, sizeof name, "%u", i);
        struct broker_step member = connecting(10 + i, name);
        member.connect.queue_max = i % (MEMBERS / 2) == MEMBERS / 4 ? 1 + ENTRIES / 4 : 1;
        join_two_shares(rig, member);
        add_subscribe(rig, 10 + i, "own", 1);
    }
    rig_step(rig, 1, publishing(1, "own", "", 1));
    rig_add(rig, plain(BROKER_DISCONNECT, 2, 0));
    assert_in_range(work_of(rig), 0, ENTRIES * WORK_AN_ENTRY);
    assert_int_equal(rig_status(rig).queued, MEMBERS + ENTRIES / 2);
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_QUEUE_FULL], ENTRIES / 2);
}

static void a_large_message_is_pushed_once_for_all_its_subscribers(void **state)
{
    struct rig *rig = *state;
    for (unsigned i = 0; i < 100; i++) {
        char name[32];
        snprintf(name, sizeof name, "%u", i);
        join(rig, 2, connecting(10 + i, name), "t", 0);
    }
    rig_step(rig, 1, publishing(1, "t", filler(400000), 0));
    assert_in_range(rig->links[2].pushed_bytes, 400000, 410000);
}

static unsigned count_heard(struct rig *rig, uint32_t node, const char *text)
{
    unsigned count = 0;
    size_t size = strlen(text);
    for (const char *at = text_take(&rig->links[node].heard); *at != '\0'; at++)
        count += *at == *text && strncmp(at, text, size) == 0;
    return count;
}

/* Some sessions have two filters that match, and one is in a share. */
static void a_message_for_very_many_goes_in_steps_and_nothing_overtakes_it(void **state)
{
    enum { SESSIONS = 20000 };
    struct rig *rig = *state;
    for (unsigned i = 0; i < SESSIONS; i++) {
        char name[32];
        snprintf(name, sizeof name, "%u", i);
        rig_add(rig, connecting(10 + i, name));
        if (i % 2 == 0)
            add_subscribe(rig, 10 + i, "+", 2);
        if (i % 10 != 0)
            add_subscribe(rig, 10 + i, "t", 2);
        send_all(rig, 2);
    }
    join(rig, 3, connecting(2, "member"), "$share/g/t", 2);
    rig_add(rig, publishing(1, "t", "light", 0));
    assert_int_equal(rig_send(rig, 1, BROKER_OP_PASS), BROKER_NEEDS_LOG);
    rig_add(rig, publishing(1, "t", "once", 2));
    assert_int_equal(rig_send(rig, 1, BROKER_OP_STEPS), BROKER_DONE);
    unsigned first = count_heard(rig, 2, "light");
    assert_true(first < SESSIONS / 2 && rig->steps.size > 0);
    rig_check(rig);
    send_all(rig, 1);
    assert_heard(rig, 1, "1 pubrec 1; ");
    assert_int_equal(count_heard(rig, 2, "light"), SESSIONS - first);
    assert_true(rig_status(rig).queued < SESSIONS / 2);
    rig_end_link(rig, 1);
    rig_wait(rig, 1);
    assert_int_equal(rig_status(rig).queued, SESSIONS + 1);
    assert_int_equal(rig_status(rig).messages, 1);
    assert_heard(rig, 3, "2 publish t=light q0; 2 publish 1 t=once q2; ");
}

enum { DEVICES = 6000 };

static void lose_a_node_with_many_devices(struct rig *rig)
{
    for (unsigned i = 0; i < DEVICES; i++) {
        char name[32];
        snprintf(name, sizeof name, "%u", i);
        struct broker_step step = connecting(10 + i, name);
        step.connect.has_will = true;
        step.message = publishing(0, "wills", "gone", 0).message;
        rig_add(rig, step);
    }
    send_all(rig, 2);
    forget(rig);
    rig_end_link(rig, 2);
    rig_check(rig);
}

static void the_connections_of_a_dead_node_end_in_steps(void **state)
{
    struct rig *rig = *state;
    join(rig, 3, connecting(2, "watcher"), "wills", 0);
    lose_a_node_with_many_devices(rig);
    assert_in_range(rig_status(rig).connections, DEVICES / 2, DEVICES - 1);
    rig_add(rig, publishing(10 + DEVICES - 1, "wills", "fenced", 0));
    assert_int_equal(rig_send(rig, 2, BROKER_OP_STEPS), BROKER_NO_LINK);
    buffer_clear(&rig->steps);
    rig_step(rig, 1, connecting(10, "5999"));
    rig_wait(rig, 1);
    assert_heard(rig, 1, "10 connected present dropped0; ");
    assert_int_equal(rig_status(rig).connections, 3);
    assert_int_equal(count_heard(rig, 3, "gone"), DEVICES);
}

static void a_link_that_opens_again_has_no_connections(void **state)
{
    struct rig *rig = *state;
    lose_a_node_with_many_devices(rig);
    assert_int_equal(rig_plain(rig, 2, BROKER_OP_OPEN, false).outcome, BROKER_DONE);
    assert_int_equal(rig_status(rig).connections, 1);
}

static void the_connections_of_a_dead_node_end_at_once_at_the_first_level(void **state)
{
    struct rig *rig = *state;
    rig->delivery.level = LEVEL_SHARDS;
    lose_a_node_with_many_devices(rig);
    assert_int_equal(rig_status(rig).connections, 1);
}

static void retained_messages_under_sys_go_after_the_upgrade(void **state)
{
    static const char *const topics[] = {"$SYS", "$SYS/a", "$SYS/b/c", "$SYS-x", "$SYSTEM", "a"};
    struct rig *rig = *state;
    rig->delivery.level = LEVEL_SHARDS;
    for (size_t i = 0; i < sizeof topics / sizeof *topics; i++) {
        struct broker_step step = publishing(1, topics[i], "x", 0);
        step.message.retain = true;
        rig_step(rig, 1, step);
    }
    (void)rig_plain(rig, 1, OP_TICK, false);
    assert_int_equal(rig_status(rig).retained, 6);
    rig->delivery.level = LEVEL_SESSION_OWNERS;
    rig_step(rig, 1, publishing(1, "t", "x", 1));
    rig_wait(rig, 1);
    assert_int_equal(rig_status(rig).messages, 3);
}

static void the_states_of_bridges_are_retained_from_their_level_on(void **state)
{
    static const char *const topics[] = {"$SYS/a", "$SYS/broker/connection/a/state", "$SYS/broker/connection/b/state",
                                         "$SYS/broker/connection0", "$SYS/z"};
    struct rig *rig = *state;
    for (uint32_t level = LEVEL_BRIDGE_STATES - 1; level <= LEVEL_BRIDGE_STATES; level++) {
        rig->delivery.level = level;
        for (size_t i = 0; i < sizeof topics / sizeof *topics; i++) {
            struct broker_step step = publishing(1, topics[i], "1", 0);
            step.message.retain = true;
            rig_step(rig, 1, step);
        }
        rig_wait(rig, 1);
        assert_int_equal(rig_status(rig).retained, level == LEVEL_BRIDGE_STATES ? 2 : 0);
    }
}

static void repeated_filters_are_refused_in_the_end_at_the_first_level(void **state)
{
    enum { SIZE = 400000, FILTERS = 10000 };
    struct rig *rig = *state;
    struct broker_step retaining = publishing(1, "t", filler(SIZE), 0), many = plain(BROKER_SUBSCRIBE, 1, 1);
    struct buffer list = {.heap = rig->outer_heap};
    rig->delivery.level = LEVEL_SHARDS;
    retaining.message.retain = true;
    rig_step(rig, 1, retaining);
    for (int i = 0; i < FILTERS; i++)
        assert_true(broker_filter_append(&list, &(struct broker_filter){.text = span_string("t")}));
    many.filters = buffer_span(&list);
    rig_step(rig, 1, many);
    assert_in_range(rig->links[1].pushed_bytes, SIZE, BROKER_RETAINED_LOOKS_MAX * BROKER_LOOK_BYTES + 2 * SIZE);
    assert_non_null(strstr(text_take(&rig->links[1].heard), "x00 x97"));
    rig->links[1].pushed_bytes = 0;
    for (int i = 0; i < FILTERS; i++)
        add_subscribe(rig, 1, "t", 0);
    assert_int_equal(rig_send(rig, 1, BROKER_OP_STEPS), BROKER_DONE);
    assert_in_range(rig->links[1].pushed_bytes, SIZE, 10 * SIZE);
}

/* ---- batches ---- */

static void qos_0_needs_the_log_only_for_other_nodes(void **state)
{
    struct rig *rig = *state;
    join(rig, 1, connecting(2, "near"), "#", 1);
    join(rig, 2, connecting(3, "far"), "far", 1);
    uint64_t digest = broker_service.digest(rig->self);
    rig_add(rig, publishing(1, "near", "1", 0));
    rig_add(rig, publishing(1, "far", "2", 0));
    assert_int_equal(rig_send(rig, 1, BROKER_OP_PASS), BROKER_NEEDS_LOG);
    assert_heard(rig, 1, "2 publish near=1 q0; ");
    assert_int_equal(broker_service.digest(rig->self), digest);
    send_all(rig, 1);
    assert_heard(rig, 1, "2 publish far=2 q0; ");
    assert_heard(rig, 2, "3 publish far=2 q0; ");
    assert_int_equal(rig_send(rig, 1, BROKER_OP_PASS), BROKER_DONE);
    assert_int_equal(rig_send(rig, 3, BROKER_OP_PASS), BROKER_IDLE);
}

static void add_any(struct rig *rig, struct random *random)
{
    static const char *const texts[] = {"a", "a/b", "#", "+/b", "$share/g/#", "$share/g/a", "$share/h/a/+"};
    const char *text = texts[random_below(random, sizeof texts / sizeof *texts)];
    uint8_t kind = (uint8_t)(1 + random_below(random, BROKER_GO_ON + 4));
    uint64_t bits = random_u64(random);
    struct broker_step step = connecting(bits % 7, text);
    step.kind = kind > BROKER_GO_ON ? BROKER_PUBLISH : kind;
    step.message = publishing(0, texts[bits >> 8 & 1], text, (uint8_t)((bits >> 16) % 3)).message;
    step.message.retain = (bits >> 24 & 1) != 0;
    step.message.expires = (bits >> 25 & 1) != 0;
    step.connect.has_will = (bits >> 26 & 1) != 0;
    step.connect.expiry_s = step.connect.will_delay_s = step.message.expiry_s = bits >> 28 & 3;
    step.connect.queue_max = step.connect.receive_max = (uint16_t)(1 + (bits >> 32 & 7));
    step.packet = bits >> 40 & 7;
    step.reason = kind >= BROKER_PUBACK && kind <= BROKER_PUBCOMP && (bits >> 44 & 1) != 0 ? BROKER_NOT_PASSED : 0;
    if (kind == BROKER_SUBSCRIBE)
        add_subscribe(rig, step.connection, text, step.message.qos | (bits >> 48 & 0x3c));
    else
        rig_add(rig, step);
}

/* Steps in any order, with damaged bytes, as updates and as reads, in a memory that is often full. */
static void no_command_breaks_an_invariant(void **state)
{
    enum { BYTES_MAX = 5000, SMALL_WILLS = 1000 };
    struct rig *rig = *state;
    struct random random;
    uint64_t queued = 0;
    random_seed(&random, test_seed("broker_test"));
    grant(rig, BYTES_MAX, BYTES_MAX);
    for (int i = 0; i < 20000; i++) {
        uint32_t node = 1 + (uint32_t)random_below(&random, 2);
        bool passes = random_chance(&random, 1, 8);
        for (uint64_t count = 1 + random_below(&random, 4); count > 0; count--)
            add_any(rig, &random);
        if (random_chance(&random, 1, 3)) {
            size_t at = random_below(&random, rig->steps.size);
            rig->steps.data[at] ^= (uint8_t)(1 << random_below(&random, 8));
        }
        uint64_t digest = passes ? broker_service.digest(rig->self) : 0;
        (void)rig_send(rig, node, passes ? BROKER_OP_PASS : BROKER_OP_STEPS);
        assert_true(!passes || broker_service.digest(rig->self) == digest);
        buffer_clear(&rig->steps);
        if (random_chance(&random, 1, 100)) {
            rig_end_link(rig, node);
            rig_open_link(rig, node);
        }
        rig_wait(rig, 50);
        rig_check(rig);
        assert_true(rig_status(rig).bytes <= BYTES_MAX + SMALL_WILLS);
        queued += rig_status(rig).queued;
        forget(rig);
    }
    assert_true(queued > 1000);
    for (int op = BROKER_OP_STEPS; op <= BROKER_OP_REFOUND; op++)
        if (op != BROKER_OP_STATUS)
            assert_int_equal(rig_plain(rig, 1, (uint16_t)op, false).outcome, BROKER_MALFORMED);
    assert_int_equal(rig_plain(rig, 1, BROKER_OP_OPEN, true).outcome, BROKER_MALFORMED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_connect_that_was_held_up_does_not_take_the_session),
        TEST(a_session_keeps_the_bookmark_of_its_last_published_message),
        TEST(a_restored_session_is_present_and_has_its_messages),
        TEST(a_restore_publishes_only_the_wills_that_are_retained),
        TEST(a_new_user_of_the_same_name_inherits_nothing),
        TEST(a_verdict_counts_only_for_the_login_that_was_listed),
        TEST(a_client_that_its_node_has_sent_away_has_time_to_return),
        TEST(the_first_member_that_returns_gets_what_waited_for_the_others),
        TEST(passing_absent_members_changes_no_state_and_no_effort),
        TEST(a_broker_that_has_lost_its_state_counts_above_the_former),
        TEST(a_later_group_counts_above_a_dropped_one_although_the_clocks_were_set_back),
        TEST(members_of_a_share_take_turns),
        TEST(a_member_that_leaves_hands_on_what_another_may_get),
        TEST(what_a_front_does_not_pass_on_goes_to_each_other_member_once),
        TEST(what_is_passed_on_skips_the_members_that_would_drop_it),
        TEST(an_absent_member_without_a_queue_is_passed_over),
        TEST(a_packet_identifier_in_use_is_not_given_again),
        TEST(large_messages_are_stored_once_and_sent_few_at_a_time),
        TEST(a_full_queue_is_named_once),
        TEST(wrong_topics_and_filters_are_refused),
        TEST(idle_sessions_are_small_and_cost_others_little),
        TEST(a_member_that_ends_finds_the_few_with_room_at_little_cost),
        TEST(a_large_message_is_pushed_once_for_all_its_subscribers),
        TEST(a_message_for_very_many_goes_in_steps_and_nothing_overtakes_it),
        TEST(the_connections_of_a_dead_node_end_in_steps),
        TEST(a_link_that_opens_again_has_no_connections),
        TEST(the_connections_of_a_dead_node_end_at_once_at_the_first_level),
        TEST(retained_messages_under_sys_go_after_the_upgrade),
        TEST(the_states_of_bridges_are_retained_from_their_level_on),
        TEST(repeated_filters_are_refused_in_the_end_at_the_first_level),
        TEST(qos_0_needs_the_log_only_for_other_nodes),
        TEST(no_command_breaks_an_invariant),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
