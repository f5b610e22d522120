/* Runs of failure detectors in the light host (detection.h). */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/random.h"
#include "base/time.h"
#include "lab/light/light.h"
#include "lab/measure/detection.h"
#include "lab/measure/measure.h"
#include "protocol/detect/adaptive_heartbeat.h"
#include "lessons/detect/fuse.h"
#include "protocol/detect/gossip.h"
#include "protocol/detect/heartbeat.h"
#include "protocol/detect/monitor.h"
#include "protocol/detect/phi_accrual.h"
#include "protocol/detect/ping.h"
#include "protocol/detect/swim.h"

enum { WAIT_S_MAX = 600 }; /* for a suspicion; who has none by then counts with that */

/* Members of the first half never crash, and their suspicions are timed; the first of them may be ill. */
struct trial {
    const struct detection_setting *setting;
    struct light *light;
    struct random random;
    int64_t crashed_ns; /* when those that are down did */
    uint32_t awaited;   /* suspicions of them */
    uint8_t *waits;     /* by member and victim: that suspicion is among these */
    uint32_t *victim;   /* by node: 1 + its number among those that are down; 0: it is up */
    bool *accused;      /* by node: since it crashed */
    uint32_t victims;
    uint64_t mistakes, accusations; /* while nobody is down */
    struct mean detection_s, first_periods;
};

struct group_spec detection_spec(const struct detection_setting *setting)
{
    static const struct protocol *const protocols[DETECTION_KINDS] = {
        &heartbeat_protocol, &ping_protocol, &adaptive_heartbeat_protocol, &phi_accrual_protocol,
        &gossip_protocol,    &swim_protocol, &swim_protocol,               &fuse_protocol};
    uint32_t off = setting->ablations;
    if (setting->kind == DETECTION_SWIM)
        off |= 1 << SWIM_NO_LOCAL_HEALTH | 1 << SWIM_NO_CONFIRMATIONS | 1 << SWIM_NO_BUDDY;
    struct group_spec spec = {.protocol = protocols[setting->kind],
                              .member_count = setting->members,
                              .ablations = off * ABLATION_PROTOCOL_FIRST};
    spec_defaults(&spec.tuning);
    spec.tuning.heartbeat_ns = NS_PER_S;
    spec.tuning.election_timeout_ns = DETECTION_ALLOWANCE_S * NS_PER_S;
    return spec;
}

static double since_crash_s(const struct trial *trial)
{
    return (double)(light_now_ns(trial->light) - trial->crashed_ns) / NS_PER_S;
}

static void noticed(struct trial *trial, uint32_t node, uint32_t victim)
{
    uint8_t *waits = &trial->waits[(node - 1) * trial->victims + victim];
    if (!*waits)
        return;
    *waits = false;
    trial->awaited--;
    mean_add(&trial->detection_s, since_crash_s(trial));
}

static void watch(void *arg, uint32_t node, const struct event *cause, const struct effect *effect)
{
    struct trial *trial = arg;
    (void)cause;
    if (effect->kind != EFFECT_NOTE)
        return;
    uint32_t of = (uint32_t)effect->note.value;
    bool healthy = of > trial->setting->condition->ill;
    if (strcmp(effect->note.text, "suspects") == 0) {
        trial->mistakes += healthy;
        if (trial->victim[of] != 0)
            noticed(trial, node, trial->victim[of] - 1);
    } else if (strcmp(effect->note.text, "is notified") == 0 && of == 1) {
        trial->mistakes++;
        noticed(trial, node, 0);
    } else if (strcmp(effect->note.text, "accuses") == 0) {
        trial->accusations += healthy;
        if (trial->victim[of] != 0 && !trial->accused[of] && since_crash_s(trial) > 1) {
            trial->accused[of] = true;
            mean_add(&trial->first_periods, ceil(since_crash_s(trial) - 1));
        }
    }
}

static void deafen(struct trial *trial, bool deaf)
{
    for (uint32_t ill = 1; ill <= trial->setting->condition->ill; ill++)
        for (uint32_t from = 1; from <= trial->setting->members; from++)
            light_network_cut(light_network(trial->light), from, ill, deaf);
}

/* Up to the next whole second, at which the conditions strike. */
static void pass_second(struct trial *trial)
{
    int64_t second = light_now_ns(trial->light) / NS_PER_S + 1;
    light_run(trial->light, second * NS_PER_S);
    if (trial->setting->condition->pauses && second % DETECTION_PAUSE_EVERY_S == 0) {
        light_run(trial->light, second * NS_PER_S + random_between(&trial->random, 0, NS_PER_S / 2));
        light_pause(trial->light, 1 + (uint32_t)random_below(&trial->random, trial->setting->members),
                    DETECTION_PAUSE_S * NS_PER_S);
    }
    if (second % DETECTION_DEAF_EVERY_S == 0 || second % DETECTION_DEAF_EVERY_S == DETECTION_DEAF_S)
        deafen(trial, second % DETECTION_DEAF_EVERY_S == 0);
}

/* To a random time before the next whole second. */
static void pass_moment(struct trial *trial)
{
    int64_t now_ns = light_now_ns(trial->light);
    light_run(trial->light, random_between(&trial->random, now_ns, now_ns - now_ns % NS_PER_S + NS_PER_S - 1));
}

static void pass(struct trial *trial, uint32_t seconds)
{
    while (seconds-- > 0)
        pass_second(trial);
}

/* Under FUSE only who is in the group of all can be told. */
static void await(struct trial *trial, uint32_t node, uint32_t victim_node)
{
    const void *member = light_member(trial->light, node);
    bool waits = false;
    if (trial->setting->kind == DETECTION_FUSE) {
        const struct fuse_groups *fuse = fuse_groups_of(member);
        for (uint32_t i = 0; i < fuse->count; i++)
            waits |= fuse->groups[i].id.root == 0 && fuse_is_joined(fuse, &fuse->groups[i]);
    } else {
        waits = ((const struct monitor *)member)->peers[victim_node - 1].now.level == 0;
        if (!waits)
            mean_add(&trial->detection_s, 0);
    }
    trial->waits[(node - 1) * trial->victims + trial->victim[victim_node] - 1] = waits;
    trial->awaited += waits;
}

static void crash_round(struct trial *trial)
{
    uint32_t count = trial->setting->members, half = count / 2;
    pass_moment(trial);
    trial->crashed_ns = light_now_ns(trial->light);
    for (uint32_t down = 0; down < trial->victims;) {
        uint32_t node = count - (uint32_t)random_below(&trial->random, half);
        if (trial->victim[node] != 0)
            continue;
        trial->victim[node] = ++down;
        trial->accused[node] = false;
        light_crash(trial->light, node);
        for (uint32_t by = trial->setting->condition->ill + 1; by <= half; by++)
            await(trial, by, node);
    }
    while (trial->awaited > 0 && since_crash_s(trial) < WAIT_S_MAX)
        pass_second(trial);
    for (uint32_t i = 0; i < half * trial->victims; i++)
        noticed(trial, 1 + i / trial->victims, i % trial->victims);
    for (uint32_t node = half + 1; node <= count; node++) {
        if (trial->victim[node] == 0)
            continue;
        trial->victim[node] = 0;
        pass_second(trial);
        pass_moment(trial);
        light_restart(trial->light, node);
    }
    pass(trial, DETECTION_SETTLE_S + (uint32_t)random_below(&trial->random, DETECTION_SETTLE_S));
}

/* Adds this run's share to what is counted by time. */
static void run(struct trial *trial, double share, struct detection_figures *out)
{
    const struct detection_setting *setting = trial->setting;
    light_run(trial->light, NS_PER_S - 1);
    for (uint32_t node = 1; node <= setting->members; node++) /* so that their periods begin at different times */
        light_pause(trial->light, node, random_between(&trial->random, 1, NS_PER_S * 99 / 100));
    /* φ needs a full window. The mistakes from which the adaptive one learns are what is counted of it. */
    pass(trial, setting->kind == DETECTION_PHI        ? PHI_WINDOW * 3 / 2
                : setting->kind == DETECTION_ADAPTIVE ? 2
                                                      : DETECTION_SETTLE_S);
    struct light_count before = light_count(trial->light, NULL);
    trial->mistakes = trial->accusations = 0;
    pass(trial, setting->watched_s);
    struct light_count after = light_count(trial->light, NULL);
    double per_s = share / setting->watched_s;
    out->mistakes += (double)trial->mistakes * 3600 * per_s;
    out->accusations += (double)trial->accusations * 3600 * per_s;
    out->messages += (double)(after.copies - before.copies) * per_s / setting->members;
    out->bytes += (double)(after.bytes - before.bytes) * per_s / setting->members;
    for (uint32_t round = 0; round < setting->rounds; round++)
        crash_round(trial);
}

bool detection_measure(const struct detection_setting *setting, uint32_t runs, uint64_t seed,
                       struct detection_figures *out)
{
    const struct group_spec spec = detection_spec(setting);
    uint32_t count = setting->members, victims = setting->kind == DETECTION_FUSE || count < 50 ? 1 : count / 50;
    struct trial trial = {.setting = setting,
                          .victims = victims,
                          .waits = calloc(count, victims),
                          .victim = calloc(count + 1, sizeof *trial.victim),
                          .accused = calloc(count + 1, sizeof *trial.accused)};
    struct light_options options = {.protocol = spec.protocol,
                                    .member_count = count,
                                    .tuning = spec.tuning,
                                    .ablations = spec.ablations,
                                    .network.link = {setting->condition->loss, NS_PER_MS, NS_PER_MS,
                                                     (int64_t)(setting->condition->tail_s * NS_PER_S),
                                                     DETECTION_TAIL_SHAPE},
                                    .watch = watch,
                                    .watch_arg = &trial};
    bool room = trial.waits != NULL && trial.victim != NULL && trial.accused != NULL;
    *out = (struct detection_figures){0};
    random_seed(&trial.random, seed);
    for (uint32_t i = 0; i < runs && room; i++) {
        options.seed = hash_mix(seed, i);
        trial.light = light_create(&options);
        if (!(room = trial.light != NULL))
            break;
        run(&trial, 1.0 / runs, out);
        light_destroy(trial.light);
    }
    out->detection_s = trial.detection_s.count > 0 ? trial.detection_s.value : NAN;
    out->first_periods = trial.first_periods.count > 0 ? trial.first_periods.value : NAN;
    if (spec.protocol != &swim_protocol)
        out->accusations = NAN;
    free(trial.waits);
    free(trial.victim);
    free(trial.accused);
    return room;
}
