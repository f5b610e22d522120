/* Raft and Paxos over another failure detector than their own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/time.h"
#include "protocol/detect/silence.h"
#include "testing/protocol_driver.h"
#include "protocol/protocol_list.h"

enum { MEMBERS = 3, REGION_SIZE = 256 << 20 };

/* A detector that believes what members say of themselves. Its message and its timer have numbers that both protocols
 * use for their own. */
#define HEALTH_FIELDS(FIELD, S) FIELD(S, U8, ill)
MESSAGE_STRUCT(health, HEALTH_FIELDS)
static const struct field health_fields[] = {MESSAGE_FIELDS(health, HEALTH_FIELDS)};
static const struct message_type types[] = {MESSAGE_TYPE("HEALTH", health, health_fields)};
static const struct timer_kind timers[] = {{"health", 0, false}, {0}};

struct candid {
    const struct group_spec *spec;
    bool ill[MEMBERS];
};

static uint32_t ill_node;

static size_t size(const struct group_spec *spec)
{
    (void)spec;
    return sizeof(struct candid);
}

static void init(void *self, const struct group_spec *spec, uint32_t ablations, uint64_t seed)
{
    (void)ablations, (void)seed;
    ((struct candid *)self)->spec = spec;
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct candid *self = state;
    if (event->kind == EVENT_MESSAGE && detector_owns(event)) {
        self->ill[event->message.from.node - 1] = ((const struct health *)event->message.body)->ill;
    } else if (event->kind == EVENT_START || detector_owns(event)) {
        const struct health health = {self->spec->self == ill_node};
        effect_send(out, &(struct message_table){types, 1}, DETECTOR_SLOT, 0, &health, self->spec->members, MEMBERS);
        effect_arm(out, DETECTOR_SLOT, 0, 0, event->now_ns + self->spec->tuning.heartbeat_ns);
    }
}

static struct suspicion suspicion(const void *self, uint32_t place, int64_t now_ns)
{
    (void)now_ns;
    return (struct suspicion){.level = ((const struct candid *)self)->ill[place]};
}

static const struct detector candid = {
    .part = {"candid", {types, 1}, timers}, .size = size, .init = init, .suspicion = suspicion, .step = step};

static struct driver driver;

/* What the leader makes of the first other member, a while later. */
static struct member_progress later(uint32_t leader)
{
    struct member_progress progress;
    driver_advance(&driver, 5 * NS_PER_S);
    assert_null(driver.failed);
    assert_true(driver.protocol->progress(driver_member(&driver, leader)->self, 0, &progress));
    return progress;
}

static void run(const char *name, const struct detector *detector, uint32_t of_ill, uint32_t of_crashed)
{
    struct protocol protocol = strcmp(name, "raft") == 0 ? raft_protocol : paxos_protocol;
    protocol.parts[DETECTOR_SLOT] = &detector->part;
    struct tuning tuning;
    spec_defaults(&tuning);
    tuning.log_entries_max = 64;
    void *region = aligned_alloc(HEAP_ALIGNMENT, REGION_SIZE);
    driver_init_tuned(&driver, heap_init(region, REGION_SIZE), &protocol, &(struct driver_service){0}, MEMBERS, 0, 1,
                      &tuning);
    driver_advance(&driver, 5 * NS_PER_S);
    struct member_status status;
    protocol.status(driver_member(&driver, 1)->self, &status);
    assert_int_not_equal(status.orderer, 0);
    uint32_t other = later(status.orderer).node;
    ill_node = other;
    assert_int_equal(later(status.orderer).suspicion, of_ill);
    ill_node = 0;
    assert_int_equal(later(status.orderer).suspicion, 0);
    driver_crash(&driver, other);
    assert_int_equal(later(status.orderer).suspicion, of_crashed);
    free(region);
}

static void a_leader_suspects_whom_its_detector_does(void **state)
{
    (void)state;
    run("raft", detector_find("silence"), 0, 1);
    assert_null(detector_find("candid"));
    run("raft", &candid, 1, 0);
    run("paxos", &silence_detector, 0, 1);
    run("paxos", &candid, 1, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_leader_suspects_whom_its_detector_does)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
