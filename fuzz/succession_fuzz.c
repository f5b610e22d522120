/* Rosters as bytes; and one liar among four members of PBFT and a learner, who under good proofs sends any of
 * succession's messages and says any of its words. What must hold: no node stops, nobody believes in another roster,
 * and the learner has the members' state.
 *
 * An operation is a byte that says what, a byte that says to whom and how, a byte of length, and so many bytes. */
#include "base/panic.h"
#include "testing/node_testing.h"
#include "node/succession/succession_internal.h"
#include "protocol/registry.h"

enum { MEMBERS = 4, LIAR = 4, LEARNER = 5, OPERATIONS_MAX = 40 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct bench *bench;

static void mac(void *machine, uint32_t node, struct span head, struct span body, uint8_t *out)
{
    (void)machine, (void)node, (void)head, (void)body;
    memset(out, 0, PROOF_MAC_SIZE);
}

static void sign(void *machine, struct span head, struct span body, uint8_t *out)
{
    (void)machine, (void)head, (void)body;
    memset(out, 0, PROOF_SIGNATURE_SIZE);
}

/* The others sign nothing new once the liar has begun, and whatever it signs is good. */
static bool signed_by(void *machine, uint32_t node, struct span head, struct span body, const uint8_t *signature)
{
    (void)machine, (void)head, (void)body, (void)signature;
    return node == LIAR || bench->word == 0;
}

static struct member *member_at(uint32_t id)
{
    return node_member_of(bench_machine(bench, id)->node, BENCH_GROUP);
}

static void start(uint32_t id)
{
    struct machine *machine = bench_machine(bench, id);
    machine->spec.member_count = MEMBERS;
    machine->spec.k = 1;
    machine->spec.tuning.log_entries_max = 64;
    machine->spec.tuning.checkpoint_interval = 16;
    machine->options.wal_segment_bytes = 64 << 10;
    machine->options.peer_count = MEMBERS - (id <= MEMBERS);
    machine->options.proofs = (struct proof_door){machine, mac, sign, signed_by, NULL};
    invariant(machine_start(machine, id <= MEMBERS) == 0, "a healthy directory opens");
    for (uint32_t other = 1; other < id; other++)
        bench_connect(bench, other, id);
}

static void found(void)
{
    char why[NODE_WHY_SIZE];
    bench = bench_create(LEARNER, protocol_find("pbft"), &tally_service);
    for (uint32_t id = 1; id <= MEMBERS; id++)
        start(id);
    bench_advance(bench, 500 * NS_PER_MS);
    for (uint32_t id = 1; id <= 2; id++)
        invariant(node_admit(member_at(id)->node, &(struct seat){.node = LEARNER}, 1, why), "a node is admitted");
    bench_advance(bench, 100 * NS_PER_MS);
    start(LEARNER);
    bench_advance(bench, 300 * NS_PER_MS);
    bench->word = 1;
}

/* A signature, the true roster, and a certificate of it by the liar; pairs of bytes say where it is changed, and how.
 */
static struct span changed_roster(struct span changes)
{
    static uint8_t out[PROOF_SIGNATURE_SIZE + 2 * ROSTER_BYTES_MAX + 4 + CERTIFICATE_VOTE_SIZE];
    uint8_t *roster = out + PROOF_SIGNATURE_SIZE;
    size_t size = roster_encode(&succession_of(member_at(1))->plan.roster, roster).size;
    for (size_t i = 0; i + 1 < changes.size; i += 2)
        roster[changes.data[i] % size] ^= changes.data[i + 1];
    memcpy(roster + size, roster, size);
    store_u32(roster + 2 * size, 1);
    store_u32(roster + 2 * size + 4, LIAR);
    return span_of(out, PROOF_SIGNATURE_SIZE + 2 * size + 4 + CERTIFICATE_VOTE_SIZE);
}

static void send_to(uint8_t how, enum succession_message type, const void *body)
{
    succession_send(member_at(LIAR)->node, BENCH_GROUP, (how & 1) != 0 ? LEARNER : 1, type, body);
}

static void operate(uint8_t what, uint8_t how, struct span bytes)
{
    uint8_t padded[256] = {0};
    memcpy(padded, bytes.data, bytes.size);
    uint64_t number = (how & 2) != 0 ? load_u64(padded) : member_at(1)->state_index + (how >> 6);
    uint8_t small = how >> 3 & 7;
    struct span roster = (how & 4) != 0 ? bytes : changed_roster(bytes);
    switch (what % 8) {
    case 0:
        send_to(how, FILL_ASK, &(struct fill_ask){number, small});
        break;
    case 1:
        store_u64(padded, number);
        send_to(how, FILL_BATCH, &(struct fill_batch){number, what >> 7, small, {padded, bytes.size}});
        break;
    case 2:
        send_to(how, FILL_OFFER, &(struct fill_offer){.index = number, .size = load_u64(padded + 8)});
        break;
    case 3:
        send_to(how, SAY_STOPPED, &(struct say_stopped){small, bytes});
        break;
    case 4:
        send_to(how, SAY_ROSTER, &(struct say_roster){number, roster});
        break;
    case 5:
        (void)span_take(&roster, PROOF_SIGNATURE_SIZE);
        (void)member_say(member_at(LIAR), &(struct word){(uint16_t)(OP_PLAN + (what >> 6)), small, number, roster}, 1);
        break;
    case 6:
        machine_request(bench_machine(bench, 1), false, TALLY_ADD, how, 1);
        break;
    default:
        bench_advance(bench, how * NS_PER_MS);
    }
    bench_settle(bench);
}

static void read_roster(struct span bytes)
{
    struct roster roster;
    uint8_t once[ROSTER_BYTES_MAX], twice[ROSTER_BYTES_MAX];
    if (!roster_decode(&bytes, &roster))
        return;
    struct span written = bytes = roster_encode(&roster, once);
    invariant(roster_decode(&bytes, &roster) && span_equal(written, roster_encode(&roster, twice)),
              "a roster is read as it was written");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct span rest = span_of(data, size);
    const uint8_t *head;
    read_roster(rest);
    found();
    uint64_t version = succession_of(member_at(1))->plan.roster.version;
    for (int i = 0; i < OPERATIONS_MAX && (head = span_take(&rest, 3)) != NULL; i++) {
        size_t length = head[2] < rest.size ? head[2] : rest.size;
        (void)span_take(&rest, length);
        operate(head[0], head[1], span_of(head + 3, length));
    }
    bench_advance(bench, 300 * NS_PER_MS);
    for (uint32_t id = 1; id <= LEARNER; id++) {
        struct node *node = member_at(id)->node;
        invariant(node_failure(node) == NULL && node_known_roster(node, BENCH_GROUP)->version == version,
                  "one liar stops no node and changes no roster");
        invariant(member_at(id)->state_index == member_at(1)->state_index &&
                      node_digest(node, BENCH_GROUP) == node_digest(member_at(1)->node, BENCH_GROUP),
                  "all have the same state");
    }
    bench_free(bench);
    return 0;
}
