/* Which rules can be switched off, and campaigns until that is noticed. */
#include "lab/search/mutants.h"

#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "base/time.h"
#include "contract/safeguard.h"
#include "lab/exhibit/exhibit.h"
#include "node/node.h"
#include "protocol/replica/voter.h"
#include "service/desk/desk.h"
#include "service/registry.h"

enum { NODES = 5, NODES_3K_PLUS_1 = 4, CLIENTS = 5, RUN_S = 60, GATEWAYS = 2 };
#define SEEDS_BETWEEN_CAMPAIGNS UINT64_C(1000000)

/* ---- rules ---- */

static const struct mutant node_rules[] = {
    {"node", "ack-before-sync", ABLATION_ACK_BEFORE_SYNC},
    {"node", "sessions-not-kept", ABLATION_SESSIONS_NOT_KEPT},
    {"node", "log-not-cut", ABLATION_LOG_NOT_CUT},
    {"node", "own-clock", ABLATION_OWN_CLOCK},
    {"node", "begin-by-majority", ABLATION_BEGIN_BY_MAJORITY},
    {"node", "damaged-end-cut", ABLATION_DAMAGED_END_CUT},
    {"node", "past-unnoticed", ABLATION_PAST_UNNOTICED},
    {"speech", "reply-not-kept", ABLATION_REPLY_NOT_KEPT},
    {"speech", "end-untold", ABLATION_END_UNTOLD},
    {"speech", "former-start-stays", ABLATION_FORMER_START_STAYS},
    {"speech", "nobody-given-up", ABLATION_NOBODY_GIVEN_UP},
    {"speech", "not-asked-again", ABLATION_NOT_ASKED_AGAIN},
    {"speech", "missed-push-ignored", ABLATION_MISSED_PUSH_IGNORED},
    {"speech", "call-not-numbered", ABLATION_CALL_NOT_NUMBERED},
    {"speech", "call-not-repeated", ABLATION_CALL_NOT_REPEATED},
    {"speech", "one-word-believed", ABLATION_ONE_WORD_BELIEVED},
    {"succession", "not-filled-first", SUCCESSION_NOT_FILLED},
    {"succession", "executed-behind-stop", SUCCESSION_BEHIND_STOP},
    {"succession", "numbering-not-carried", SUCCESSION_SESSIONS_LOST},
    {"succession", "files-dropped-early", SUCCESSION_FILES_DROPPED},
    {"succession", "former-life-begins", SUCCESSION_FORMER_LIFE},
    {"succession", "ends-alone", SUCCESSION_ENDS_ALONE},
};
enum { NODE_RULE_COUNT = sizeof node_rules / sizeof node_rules[0] };

static const struct mutant safeguards[] = {
#define SAFEGUARD(name, owner, rule) {owner, rule, UINT32_C(1) << SAFEGUARD_##name},
#include "contract/safeguards.def"
#undef SAFEGUARD
};

static bool is_safeguard(const struct mutant *mutant)
{
    for (uint32_t i = 0; i < SAFEGUARD_COUNT; i++)
        if (strcmp(mutant->owner, safeguards[i].owner) == 0 && strcmp(mutant->rule, safeguards[i].rule) == 0)
            return true;
    return false;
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

/* In the world clusters begin by themselves where clients ask for keys, as at gateways. */
static bool has_rule(const struct protocol *protocol, const struct mutant *rule)
{
    if (rule->ablation == ABLATION_ONE_WORD_BELIEVED && protocol->masks != MASKS_ARBITRARY)
        return false;
    return (rule->ablation != ABLATION_BEGIN_BY_MAJORITY && !of_speech(rule) && !of_succession(rule)) ||
           has_gateways(protocol);
}

/* Rules of gateways, of protocols that have them. */
static bool voter_rule(uint32_t place, struct mutant *out)
{
    uint32_t count = 0;
    while (voter_protocol.ablations[count] != NULL)
        count++;
    if (place >= count)
        return false;
    *out = (struct mutant){voter_protocol.name, voter_protocol.ablations[place],
                           (uint32_t)ABLATION_PROTOCOL_FIRST << place};
    return true;
}

bool mutant_at(const struct protocol *protocol, uint32_t place, struct mutant *out)
{
    uint32_t own = 0;
    while (protocol->ablations != NULL && protocol->ablations[own] != NULL) {
        if (own == place) {
            *out = (struct mutant){protocol->name, protocol->ablations[own], (uint32_t)ABLATION_PROTOCOL_FIRST << own};
            return true;
        }
        own++;
    }
    for (uint32_t i = 0; i < NODE_RULE_COUNT; i++) {
        if (!has_rule(protocol, &node_rules[i]) || own++ != place)
            continue;
        *out = node_rules[i];
        return true;
    }
    if (!has_gateways(protocol))
        return false;
    if (place - own >= SAFEGUARD_COUNT)
        return voter_rule(place - own - SAFEGUARD_COUNT, out);
    *out = safeguards[place - own];
    return true;
}

static bool of_voter(const struct mutant *mutant)
{
    return strcmp(mutant->owner, voter_protocol.name) == 0;
}

void mutant_apply(const struct mutant *mutant, struct world_options *world)
{
    if (is_safeguard(mutant))
        world->safeguards_off |= mutant->ablation;
    else if (of_voter(mutant))
        world->gateway_ablations |= mutant->ablation;
    else if (of_succession(mutant))
        world->succession_ablations |= mutant->ablation;
    else
        world->ablations |= mutant->ablation;
    if (of_speech(mutant))
        world->service = &desk_service;
    if (strcmp(mutant->owner, "memory") == 0 || strcmp(mutant->owner, "work") == 0)
        world->workload = WORKLOAD_ALL; /* only those runs are greedy */
}

bool mutant_is_applied(const struct mutant *mutant, const struct world_options *world)
{
    struct world_options alone = {0};
    mutant_apply(mutant, &alone);
    return ((world->ablations & alone.ablations) | (world->gateway_ablations & alone.gateway_ablations) |
            (world->succession_ablations & alone.succession_ablations) |
            (world->safeguards_off & alone.safeguards_off)) != 0;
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
        .service = service_find(exhibit->service),
        .node_count = NODES,
        .client_count = CLIENTS,
        .time_ns = RUN_S * NS_PER_S,
        .faults = exhibit->faults,
        .claims = exhibit->faults,
    };
}

/* ---- measuring ---- */

static const char *why_not_needed(const struct protocol *protocol, const struct mutant *mutant)
{
    if (mutant->ablation == ABLATION_OWN_CLOCK && !protocol_is_consensus(protocol))
        return "each member goes by its own clock";
    const struct exhibit_spare *at = exhibit_find(protocol->name)->spares;
    for (; at != NULL && at->rule != NULL; at++)
        if (strcmp(at->rule, mutant->rule) == 0 || strcmp(at->rule, mutant->owner) == 0)
            return at->why;
    return NULL;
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

static int by_value(const void *a, const void *b)
{
    uint64_t one = *(const uint64_t *)a, other = *(const uint64_t *)b;
    return (one > other) - (one < other);
}

static void sum_up(struct mutant_measure *measure, uint64_t *seeds)
{
    if (measure->campaigns == 0)
        return;
    qsort(seeds, measure->campaigns, sizeof *seeds, by_value);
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
    if (mutant->ablation == ABLATION_NOBODY_GIVEN_UP) { /* a node that comes back ends its former start itself */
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
