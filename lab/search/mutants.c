/* Which rules can be switched off, and campaigns until that is noticed. */
#include "lab/search/mutants.h"

#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "base/sort.h"
#include "base/time.h"
#include "front/resp/consistency/consistency_rules.h"
#include "front/resp/listen/listen_rules.h"
#include "front/resp/settings/settings_rules.h"
#include "front/resp/shards/shards_rules.h"
#include "lab/exhibit/exhibit.h"
#include "lab/own/own.h"
#include "node/identity/identity_rules.h"
#include "node/node.h"
#include "node/node_rules.h"
#include "node/speech/speech_rules.h"
#include "protocol/cast/synchrony_view_rules.h"
#include "protocol/consensus/shared/pbft_rules.h"
#include "protocol/consensus/shared/lease.h"
#include "protocol/consensus/shared/lease_rules.h"
#include "protocol/consensus/shared/reads_rules.h"
#include "protocol/replica/voter.h"
#include "service/broker/broker_rules.h"
#include "lessons/desk/desk.h"
#include "service/kv/kv_rules.h"
#include "service/kv/lock/kv_lock_rules.h"
#include "service/kv/shard/kv_shard_rules.h"
#include "service/kv/tx/tx_ablation.h"
#include "service/names/names_rules.h"
#include "service/registry.h"
#include "storage/mirror/mirror.h"
#include "storage/storage_rules.h"

enum { NODES = 5, NODES_3K_PLUS_1 = 4, CLIENTS = 5, RUN_S = 60, GATEWAYS = 2 };
#define SEEDS_BETWEEN_CAMPAIGNS UINT64_C(1000000)

/* ---- rules ---- */

/* Of the owners outside the node. */
static const char *const other_rules[] = {KV_RULES,      KV_SHARD_RULES, FRONT_SHARD_RULES, LISTEN_RULES,
                                          STORAGE_RULES, READS_RULES,    PBFT_RULES,        SYNCHRONY_VIEW_RULES,
                                          MIRROR_RULES,  LEASE_RULES,    CONSISTENCY_RULES, NAMES_RULES,
                                          BROKER_RULES,  TX_RULES,       LOCK_GUARD_UNCHECKED,
                                          SETTINGS_NEWCOMER_DECIDES, DRIVEN_RULES};

bool mutant_is(const struct mutant *mutant, const char *name)
{
    return mutant->name != NULL && strcmp(mutant->name, name) == 0;
}

static struct mutant named(const char *name)
{
    struct mutant mutant = {.rule = strchr(name, ':') + 1, .name = name};
    snprintf(mutant.owner, sizeof mutant.owner, "%.*s", (int)(mutant.rule - 1 - name), name);
    return mutant;
}

static bool has_gateways(const struct protocol *protocol)
{
    return protocol->traits.one_log && strcmp(exhibit_find(protocol->name)->service, "kv") == 0;
}

static bool of_speech(const struct mutant *mutant)
{
    return strcmp(mutant->owner, "speech") == 0;
}

static bool of_succession(const struct mutant *mutant)
{
    return strcmp(mutant->owner, "succession") == 0;
}

/* Only the basic rules of the node matter without the keyspace. In the world clusters begin by themselves where clients
 * ask for keys, as at gateways. */
static bool has_rule(const struct protocol *protocol, const char *name)
{
    if (own_service(protocol) != NULL) /* its author answers only for its own rules */
        return false;
    if (strcmp(name, ABLATION_ONE_WORD_BELIEVED) == 0 && protocol->masks != MASKS_ARBITRARY)
        return false;
    if (rule_has_owner(name, "lease"))
        return protocol->settings == lease_settings;
    return (rule_has_owner(name, "node") && strcmp(name, ABLATION_BEGIN_BY_MAJORITY) != 0) || has_gateways(protocol);
}

/* The place-th of a protocol's own rules. If it has fewer, they are subtracted from `place`. */
static bool own_rule(const struct protocol *protocol, uint32_t *place, struct mutant *out)
{
    for (uint32_t i = 0; protocol->ablations != NULL && protocol->ablations[i] != NULL; i++) {
        if ((*place)-- > 0)
            continue;
        *out = (struct mutant){.rule = protocol->ablations[i], .ablation = (uint32_t)ABLATION_PROTOCOL_FIRST << i};
        snprintf(out->owner, sizeof out->owner, "%s", protocol->name);
        return true;
    }
    return false;
}

/* The same for one rule that has a name. */
static bool named_rule(const struct protocol *protocol, const char *name, uint32_t *place, struct mutant *out)
{
    if (!has_rule(protocol, name) || (*place)-- > 0)
        return false;
    *out = named(name);
    return true;
}

bool mutant_at(const struct protocol *protocol, uint32_t place, struct mutant *out)
{
    if (own_rule(protocol, &place, out))
        return true;
    for (uint32_t i = 0; node_rule_at(i) != NULL; i++)
        if (named_rule(protocol, node_rule_at(i), &place, out))
            return true;
    for (size_t i = 0; i < sizeof other_rules / sizeof other_rules[0]; i++)
        if (named_rule(protocol, other_rules[i], &place, out))
            return true;
    return has_gateways(protocol) && own_rule(&voter_protocol, &place, out);
}

static bool of_voter(const struct mutant *mutant)
{
    return strcmp(mutant->owner, voter_protocol.name) == 0;
}

void mutant_apply(const struct mutant *mutant, struct world_options *world)
{
    if (mutant->name != NULL)
        rules_add(world->rules_off, mutant->name);
    else if (of_voter(mutant))
        world->gateway_ablations |= mutant->ablation;
    else
        world->ablations |= mutant->ablation;
    if (of_speech(mutant))
        world->service = &desk_service;
    if (strcmp(mutant->owner, "names") == 0 || strcmp(mutant->owner, "broker") == 0)
        world->service = service_find(mutant->owner);
    if (strcmp(mutant->owner, "scrub") == 0)
        world->scrub = SCRUB_ROT;
    if (strcmp(mutant->owner, "lease") == 0) /* unless it has the setting already */
        (void)settings_add_all(world->settings, span_string(LEASE_SETTING "=1000"));
    if (strcmp(mutant->owner, "mirror") == 0)
        world->mirrored = true;
    if (strcmp(mutant->owner, "memory") == 0 || strcmp(mutant->owner, "work") == 0)
        world->workload = WORKLOAD_ALL; /* only those runs are greedy */
    bool locks = mutant_is(mutant, LOCK_GUARD_UNCHECKED);
    if (!world->calm && (locks || (mutant->name != NULL && rules_include(RULE_LIST(TX_RULES), mutant->name)))) {
        world_workload_choose(world, locks ? WORKLOAD_LOCKS : WORKLOAD_TRANSACTIONS);
        world->faults &= world_workload_faults(world->workload);
    }
    if (strcmp(mutant->owner, "increment") == 0) {
        world->increments = true;
        world->workload = WORKLOAD_ALL; /* it has keys that stay as they are */
    }
}

bool mutant_is_applied(const struct mutant *mutant, const struct world_options *world)
{
    if (mutant->name != NULL)
        return rules_include(world->rules_off, mutant->name);
    return ((of_voter(mutant) ? world->gateway_ablations : world->ablations) & mutant->ablation) != 0;
}

bool mutant_find(const struct protocol *protocol, const char *name, struct mutant *out)
{
    for (uint32_t place = 0; mutant_at(protocol, place, out); place++) {
        size_t owner = strlen(out->owner);
        bool prefixed = strncmp(name, out->owner, owner) == 0 && name[owner] == ':';
        if (strcmp(prefixed ? name + owner + 1 : name, out->rule) == 0)
            return true;
    }
    return false;
}

void campaign_defaults(const struct protocol *protocol, struct world_options *out)
{
    const struct exhibit *exhibit = exhibit_find(protocol->name);
    *out = (struct world_options){
        .protocol = protocol,
        .service = own_service(protocol) != NULL ? own_service(protocol) : service_find(exhibit->service),
        .node_count = NODES,
        .client_count = CLIENTS,
        .timed_rounds = exhibit->terms.rounds,
        .time_ns = RUN_S * NS_PER_S,
        .faults = exhibit->faults,
        .claims = exhibit->faults | (own_dead(protocol) > 0 ? WORLD_CRASH : 0),
    };
}

/* ---- measuring ---- */

/* The campaigns here have neither shards nor followers of `default`. A row names a rule, or the owner of several. */
static const struct exhibit_spare sharded_spares[] = {
    {"state-not-kept", "takes a split: succession_heir_test.c finds it"},
    {"refusal-overtaken", "takes a split: kv_shard_test.c finds it"},
    {"token-forgotten", "takes a split: kv_shard_test.c finds it"},
    {"time-forgotten", "takes a split: kv_shard_test.c finds it"},
    {"watch-outlives-split", "takes a split: kv_shard_test.c finds it"},
    {"slots-not-covered", "takes a split: points_test.c finds it"},
    {"absent-shard-counts", "takes a shard that comes back: world_marker_test.c finds it"},
    {"prefix-not-entered", "takes shards: world_prefixes_test.c finds it"},
    {"cold", "takes a damaged value file: cold_nodes_test.c finds it"},
    {"prefix", "takes shards: world_prefixes_test.c finds it"},
    {"shard", "takes a split: world_shards_test.c finds it"},
    {"letters-not-awaited", "takes a merge: tx_test.c finds it"},
    {"transfer", "takes a transfer: world_transfers_test.c finds it"},
    {"remote", "takes a shard that a node does not host: world_remote_test.c finds it"},
    {"consistency", "takes clients that choose a level: the scenarios of consistency levels find it"},
    {"revision-reused", "takes a restore: world_names_test.c finds it"},
    {"outage-counts", "no history tells it from a slow client: the scenario etcd-lease-outlasts-outage finds it"},
    {"settings", "takes a node with foreign options: features_test.sh finds it"},
    {"presence", "takes followers of default: follower_source_test.c finds it"},
    {"one-threshold", "takes shards: placement_test.c finds it"},
    {"balance", "takes shards: world_balance_test.c finds it"},
    {"mirror", "takes a node that has only its mirror to rely on: mirror_crash_test.c and mirror_start_test.c find it"},
    {"no-fence", "seeds hardly draw it: `explore --transaction` and world_transactions_test.c find it"},
    {"lease", "seeds hardly draw it: the scenarios lease-* and raft_lease_test.c find it"},
    {"log-outruns-checkpoint", "takes large values and slow checkpoints: world_log_size_test.c finds it"},
    {0},
};

static const char *why_spared(const struct exhibit_spare *at, const struct mutant *mutant)
{
    for (; at != NULL && at->rule != NULL; at++)
        if (strcmp(at->rule, mutant->rule) == 0 || strcmp(at->rule, mutant->owner) == 0)
            return at->why;
    return NULL;
}

static const char *why_not_needed(const struct protocol *protocol, const struct mutant *mutant)
{
    if (mutant_is(mutant, ABLATION_OWN_CLOCK) && !protocol_is_consensus(protocol))
        return "each member goes by its own clock";
    if (strcmp(mutant->owner, "increment") == 0 && protocol->masks == MASKS_ARBITRARY)
        return "members that do not trust each other write whole checkpoints only";
    const char *why = why_spared(exhibit_find(protocol->name)->spares, mutant);
    return why != NULL ? why : why_spared(sharded_spares, mutant);
}

static void add_property(void *context, const struct campaign_result *result)
{
    struct mutant_measure *measure = context;
    if (!result->world.violated)
        return;
    size_t length = strlen(measure->properties), size = sizeof measure->properties;
    const char *property = result->world.property;
    const char *at = strstr(measure->properties, property);
    size_t ends = strlen(property);
    bool known = at != NULL && (at[ends] == '\0' || at[ends] == ',');
    if (!known && length + ends + 3 < size)
        snprintf(measure->properties + length, size - length, "%s%s", length > 0 ? ", " : "", property);
}

static void sum_up(struct mutant_measure *measure, uint64_t *seeds)
{
    if (measure->campaigns == 0)
        return;
    sort_u64(seeds, measure->campaigns);
    measure->seeds_least = seeds[0];
    measure->seeds_median = seeds[(measure->campaigns - 1) / 2];
    measure->seeds_most = seeds[measure->campaigns - 1];
}

/* Of a group that masks crashes they vote, and what they are to mask is wrong answers. */
static void set_gateways(struct world_options *world)
{
    world->gateways = GATEWAYS;
    if (world->protocol->masks == MASKS_ARBITRARY)
        return;
    world->vote = 3;
    world->faults = WORLD_VALUE;
}

static uint32_t nodes_of(const struct protocol *protocol)
{
    const struct exhibit *exhibit = exhibit_find(protocol->name);
    if (exhibit->nodes > 0)
        return exhibit->nodes;
    /* A fifth would make every quorum larger than it need be. */
    return protocol->members_for_k == MEMBERS_3K_PLUS_1 ? NODES_3K_PLUS_1 : NODES;
}

static void set_campaign(const struct protocol *protocol, const struct mutant *mutant,
                         const struct mutants_options *options, struct mutant_measure *measure,
                         struct campaign_options *out)
{
    *out = (struct campaign_options){
        .jobs = options->jobs,
        .violations_max = 1,
        .stop = options->stop,
        .seen = add_property,
        .context = measure,
    };
    campaign_defaults(protocol, &out->world);
    mutant_apply(mutant, &out->world);
    if (of_voter(mutant))
        set_gateways(&out->world);
    if (mutant_is(mutant, ABLATION_NOBODY_GIVEN_UP)) { /* a node that comes back ends its former start itself */
        out->world.dead = 1;
        out->world.faults = WORLD_CRASH;
    }
    out->world.node_count = options->node_count > 0 ? options->node_count : nodes_of(protocol);
    if (of_succession(mutant)) {
        out->world.founders = protocol->members_for_k == MEMBERS_3K_PLUS_1 ? NODES_3K_PLUS_1 : 3;
        out->world.node_count = out->world.founders + 2;
    }
}

int mutants_measure(const struct protocol *protocol, const struct mutant *mutant,
                    const struct mutants_options *options, struct mutant_measure *out, char *why, size_t why_size)
{
    uint64_t seeds[MUTANTS_CAMPAIGNS_MAX];
    struct campaign_options campaign;
    *out = (struct mutant_measure){.mutant = *mutant, .note = why_not_needed(protocol, mutant)};
    out->needed = out->note == NULL;
    set_campaign(protocol, mutant, options, out, &campaign);
    for (uint32_t i = 0; i < options->campaigns && i < MUTANTS_CAMPAIGNS_MAX; i++) {
        struct campaign_summary summary;
        campaign.seed_first = options->seed_first + i * SEEDS_BETWEEN_CAMPAIGNS;
        campaign.seed_last = campaign.seed_first + options->seeds_max - 1;
        int error = campaign_run(&campaign, &summary, why, why_size);
        out->seconds += summary.seconds;
        if (error != OK || (summary.interrupted && summary.violations == 0))
            return error;
        seeds[out->campaigns++] = summary.runs;
        out->found += summary.violations > 0;
        if (options->progress != NULL)
            fprintf(options->progress, "\r%s:%s: %u of %u campaigns ", mutant->owner, mutant->rule, out->campaigns,
                    options->campaigns);
        sum_up(out, seeds);
    }
    if (out->needed && out->found < out->campaigns)
        mutants_explore(protocol, out);
    return OK;
}
