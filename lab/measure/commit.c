/* What one transaction costs under each commit protocol, counted from outside in a calm world.
 *
 * Node 1 is asked, and all N nodes take part. For an abort the service of node N says no. A message is what leaves for
 * the network, or what a member sends to itself: the literature's coordinator is a process apart, and ours tells its
 * own participant the same by messages that stay in its node. A record is forced when a message or an answer names it
 * to wait for. Delays are the latencies of a link that pass until the last member has executed the command.
 *
 * Theory: Mohan, Lindsay and Obermarck, "Transaction management in the R* distributed database management system"
 * (TODS 1986); Gray and Lamport, "Consensus on transaction commit" (TODS 2006). */
#include <string.h>

#include "base/time.h"
#include "contract/header.h"
#include "contract/reply.h"
#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "lab/search/campaign.h"
#include "protocol/registry.h"
#include "lessons/commit/account.h"

enum { NODES_MAX = 17, LATENCY_MS = 10, ASK_MS = 1000, END_MS = 4000 };
static const uint32_t NODES[] = {3, 5, 9, NODES_MAX};

struct cost {
    uint32_t messages, network; /* all of them, and those between two nodes */
    uint32_t first, second;     /* forces at node 1, in all its roles, and at node 2, which votes yes */
    uint32_t forces;            /* at all nodes */
    uint32_t delays;            /* 0: nothing is executed */
};

/* ---- theory ---- */

/* Of a coordinator that exchanges so many messages with each of n participants. `refuser` are the forces of the last
 * participant, `participant` those of each other one. */
static struct cost star(uint32_t n, uint32_t messages, uint32_t coordinator, uint32_t participant, uint32_t refuser,
                        uint32_t delays)
{
    return (struct cost){.messages = messages * n,
                         .network = messages * (n - 1),
                         .first = coordinator + participant,
                         .second = participant,
                         .forces = coordinator + (n - 1) * participant + refuser,
                         .delays = delays};
}

static struct cost one_phase(uint32_t n, bool commits)
{
    (void)commits;
    return star(n, 1, 0, 0, 0, 1);
}

static struct cost basic(uint32_t n, bool commits)
{
    return commits ? star(n, 4, 2, 2, 2, 3) : star(n, 4, 2, 2, 1, 0);
}

static struct cost presumed_abort(uint32_t n, bool commits)
{
    return commits ? star(n, 4, 1, 2, 2, 3) : star(n, 3, 0, 1, 0, 0);
}

static struct cost presumed_commit(uint32_t n, bool commits)
{
    return commits ? star(n, 3, 2, 1, 1, 3) : star(n, 4, 1, 2, 1, 0);
}

/* Skeen 1981: six messages for each of the n-1 others, the last an ACK, and three forces at each. The coordinator's
 * vote, PREPARE_COMMIT and READY_COMMIT also go to itself. */
static struct cost three_phase(uint32_t n, bool commits)
{
    if (commits)
        return (struct cost){6 * (n - 1) + 3, 6 * (n - 1), .first = 3, .second = 3, .forces = 3 * n, .delays = 5};
    return (struct cost){4 * (n - 1) + 1, 4 * (n - 1), .first = 2, .second = 2, .forces = 2 * n - 1};
}

/* Gray and Lamport, with 2f+1 acceptors on the participants' nodes; the coordinator's own acceptor reports to it. In an
 * abort no acceptor gets all votes. */
static struct cost paxos_commit(uint32_t n, bool commits)
{
    uint32_t f = (n - 1) / 2, network = commits ? n * (f + 3) - 3 : 2 * (n - 1) + (n - 2) * (f + 1) + 1;
    if (commits)
        return (struct cost){network + 1, network, .first = 2, .second = 2, .forces = n + f + 1, .delays = 4};
    return (struct cost){network, network, .first = 1, .second = 1, .forces = n};
}

static const struct theory {
    const char *protocol;
    struct cost (*cost)(uint32_t n, bool commits);
    bool never_aborts;
} THEORIES[] = {
    {"one-phase-commit", one_phase, true},
    {"two-phase-commit", basic, false},
    {"presumed-abort", presumed_abort, false},
    {"presumed-commit", presumed_commit, false},
    {"three-phase-commit", three_phase, false},
    {"paxos-commit", paxos_commit, false},
};

/* ---- counting ---- */

struct tally {
    struct cost cost;
    uint64_t before[NODES_MAX]; /* by place: the last position that was written before the request */
    uint64_t forced[NODES_MAX]; /* bits, for the positions behind that */
    enum world_answer_kind answer;
};

static void count_force(struct tally *tally, uint32_t place, uint64_t position)
{
    if (position > tally->before[place])
        tally->forced[place] |= UINT64_C(1) << (position - tally->before[place]) % 64;
}

static void on_effect(void *context, int64_t at_ns, uint32_t place, const struct group_spec *spec,
                      const struct effect *effect)
{
    struct tally *tally = context;
    int64_t since_ns = at_ns - ASK_MS * NS_PER_MS;
    if (since_ns < 0) {
        if (effect->kind == EFFECT_STORE)
            tally->before[place] = effect->store.position;
    } else if (effect->kind == EFFECT_SEND && effect->send.slot == 0) {
        count_force(tally, place, effect->send.after);
        for (uint32_t i = 0; i < effect->send.to_count; i++)
            tally->cost.messages += effect->send.to[i] == spec->self;
    } else if (effect->kind == EFFECT_REPLY) {
        count_force(tally, place, effect->reply.after);
    } else if (effect->kind == EFFECT_DELIVER && effect->deliver.kind == DELIVER_UPDATE) {
        tally->cost.delays = (uint32_t)(since_ns / (LATENCY_MS * NS_PER_MS));
    }
}

static void on_sent(void *context, int64_t at_ns, uint32_t place, uint32_t to, struct span message)
{
    struct tally *tally = context;
    struct header header;
    (void)place;
    (void)to;
    header_decode(message.data, &header);
    if (at_ns >= ASK_MS * NS_PER_MS && header.kind == HEADER_MESSAGE && header.slot == 0) {
        tally->cost.messages++;
        tally->cost.network++;
    }
}

static void on_answer(void *context, struct world *world, const struct world_answer *answer)
{
    (void)world;
    ((struct tally *)context)->answer = answer->kind;
}

/* The bank of the last node, in the run that is under way. */
static const void *last_bank;

static void *create_bank(struct heap *heap, const struct group_spec *spec)
{
    void *bank = account_service.create(heap, spec);
    if (spec->self == spec->member_count)
        last_bank = bank;
    return bank;
}

static void refuse_at_last(void *bank, const struct delivery *delivery, struct service_out *out)
{
    if (bank == last_bank)
        (void)reply_error(out->reply, "ERR not at this bank");
    else
        account_service.deliver(bank, delivery, out);
}

static const char *count(const struct protocol *protocol, uint32_t n, bool commits, uint64_t seed, struct cost *out)
{
    struct service bank = account_service;
    bank.needs_order = ORDER_NONE; /* of a single command */
    bank.needs_atomic = bank.needs_durable = false;
    bank.create = create_bank;
    bank.deliver = commits ? account_service.deliver : refuse_at_last;
    struct tally tally = {0};
    struct plan_item request = {PLAN_REQUEST, ASK_MS * NS_PER_MS, .node = 1, .text = span_string("OPEN anna 100")};
    const struct world_options world = {.seed = seed,
                                        .protocol = protocol,
                                        .service = &bank,
                                        .node_count = n,
                                        .client_count = 1,
                                        .time_ns = END_MS * NS_PER_MS,
                                        .heal_at_ns = PLAN_FOREVER,
                                        .plan = &(struct plan){.items = &request, .count = 1},
                                        .calm = true,
                                        .latency_ns = LATENCY_MS * NS_PER_MS,
                                        .ear = {&tally, on_answer},
                                        .tracer = {&tally, .effect = on_effect, .sent = on_sent}};
    struct campaign_runner *runner = campaign_runner_create(&world);
    if (runner == NULL)
        return "the system refuses the address space for a world; raise ulimit -v";
    struct campaign_result result;
    campaign_runner_run(runner, &world, &result);
    campaign_runner_free(runner);
    *out = tally.cost;
    out->first = (uint32_t)__builtin_popcountll(tally.forced[0]);
    out->second = (uint32_t)__builtin_popcountll(tally.forced[1]);
    for (uint32_t place = 0; place < n; place++)
        out->forces += (uint32_t)__builtin_popcountll(tally.forced[place]);
    bool as_meant = !result.world.violated && tally.answer == (commits ? WORLD_ANSWER_VALUE : WORLD_ANSWER_ERROR);
    return as_meant ? NULL : "a transaction did not end as its votes say";
}

/* ---- the table ---- */

static const char *measure_one(const struct theory *theory, uint32_t n, bool commits, uint64_t seed,
                               struct table *table, struct plot *plot)
{
    struct cost found = {0}, expected = theory->cost(n, commits);
    const char *wrong = count(protocol_find(theory->protocol), n, commits, seed, &found);
    bool equal = memcmp(&found, &expected, sizeof found) == 0;
    char verdict[80] = "equal";
    if (!equal)
        snprintf(verdict, sizeof verdict, "says %u %u %u %u %u %u", expected.messages, expected.network, expected.first,
                 expected.second, expected.forces, expected.delays);
    table_row(table, "%s\t%s\t%u\t%u\t%u\t%u\t%u\t%u\t%.0u\t%s", theory->protocol, commits ? "commit" : "abort", n,
              found.messages, found.network, found.first, found.second, found.forces, found.delays, verdict);
    plot_point(plot, theory->protocol, PLOT_MEASURED, n, found.messages);
    plot_point(plot, theory->protocol, PLOT_THEORY, n, expected.messages);
    return wrong != NULL || equal ? wrong : "a count is not what theory says";
}

static const char *run(const struct measure_options *options)
{
    struct table table = {0};
    struct plot plots[] = {{"Commit", .x = {"participants", false}, .y = {"messages", false}},
                           {"Abort, by one no", .x = {"participants", false}, .y = {"messages", false}}};
    const char *first_wrong = NULL;
    size_t sizes = options->quick ? 2 : sizeof NODES / sizeof NODES[0];
    table_row(&table, "protocol\tends in\tN\tmessages\tbetween nodes\tforces at 1\tat 2\tat all\tdelays\ttheory");
    for (const struct theory *theory = THEORIES; theory < THEORIES + sizeof THEORIES / sizeof THEORIES[0]; theory++)
        for (size_t i = 0; i < (theory->never_aborts ? 1 : 2) * sizes; i++) {
            const char *wrong = measure_one(theory, NODES[i % sizes], i < sizes, options->seed, &table,
                                            &plots[i / sizes]);
            first_wrong = first_wrong != NULL ? first_wrong : wrong;
        }
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    if (options->plot != NULL)
        plot_write(plots, 2, options->plot);
    return first_wrong;
}

const struct measurement commit_measurement = {
    "commit", "messages, forced records and delays of one transaction under each commit protocol", run};
