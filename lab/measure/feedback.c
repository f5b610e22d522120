/* The feedback of the four reliable multicasts, by the number of receivers R.
 *
 * The network is a star, with the sender on one of its rays. A trial is one message, which is lost either on the
 * sender's ray, and so by all, or on each receiver's with the probability p. Nothing else is lost, and nothing follows
 * it: sessions and timeouts must show the loss. Feedback is every ACK, NAK and REQUEST, a multicast counting once.
 *
 * Theory. Each receiver acknowledges once, to the sender or to its coordinator. NAKs are p R. Under SRM, of m timers
 * that are uniform over C2 distances, those within one distance of the first run out unsuppressed: with a = 1 / C2 they
 * are 1 + m a - a^m, and for a binomial m that is 1 + p R a - (1 - p + p a)^R. */
#include <math.h>
#include <string.h>

#include "base/hash.h"
#include "base/time.h"
#include "lab/light/light.h"
#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "lessons/cast/ack_multicast.h"
#include "lib/protocol/cast/nak_multicast.h"
#include "lib/protocol/cast/srm.h"

enum { SENDER = 1, RAY_MS = 1, HEARTBEAT_MS = 200, LOOK_MS = 50, LOOKS_MAX = 200, QUICK_RECEIVERS_MAX = 100 };
enum { TRIALS_MIN = 20, TRIALS_MAX = 100000 };
static const double ERROR_MAX = 0.02;
static const double DEVIATION_MAX = 0.1; /* from theory: five standard errors */

static const uint32_t RECEIVERS[] = {10, 30, 100, 300, 1000, 3000, 10000};
static const struct protocol *const PROTOCOLS[] = {&ack_multicast_protocol, &nak_multicast_protocol, &srm_protocol,
                                                   &hierarchical_multicast_protocol};

static const struct site {
    const char *name, *title;
    bool at_sender;
    double loss;
} SITES[] = {{"sender", "Lost near the sender, by all", true, 1},
             {"leaves", "Lost near the leaves, by 5 %", false, 0.05}};

#define COUNT_OF(list) (sizeof(list) / sizeof(list)[0])

/* One row of the table. */
struct setting {
    const struct protocol *protocol;
    const struct site *site;
    uint32_t receivers;
};

/* Of one trial. */
struct tally {
    const struct protocol *protocol;
    uint32_t delivered, sent, at_sender;
};

struct figures {
    struct mean sent, at_sender;
};

static double sent_in_theory(const struct setting *setting)
{
    double p = setting->site->loss, receivers = setting->receivers;
    double a = 1.0 / srm_request_spread(setting->receivers + 1);
    if (setting->protocol == &srm_protocol)
        return 1 + p * receivers * a - pow(1 - p + p * a, receivers);
    return setting->protocol == &nak_multicast_protocol ? p * receivers : receivers;
}

static double at_sender_in_theory(const struct setting *setting)
{
    bool gathered = setting->protocol == &hierarchical_multicast_protocol;
    return gathered ? ack_fan_out(setting->receivers + 1) : sent_in_theory(setting);
}

static void hear(void *arg, uint32_t node, const struct event *cause, const struct effect *effect)
{
    (void)node;
    (void)cause;
    struct tally *tally = arg;
    tally->delivered += effect->kind == EFFECT_DELIVER;
    if (effect->kind != EFFECT_SEND)
        return;
    const char *name = protocol_message(tally->protocol, effect->send.slot, effect->send.type)->name;
    if (strcmp(name, "ACK") != 0 && strcmp(name, "NAK") != 0 && strcmp(name, "REQUEST") != 0)
        return;
    tally->sent++;
    for (uint32_t i = 0; i < effect->send.to_count; i++)
        tally->at_sender += effect->send.to[i] == SENDER;
}

static void set_loss(struct light *light, const struct setting *setting, double loss)
{
    uint32_t first = setting->site->at_sender ? SENDER : SENDER + 1;
    uint32_t last = setting->site->at_sender ? SENDER : SENDER + setting->receivers;
    for (uint32_t node = first; node <= last; node++)
        light_network_link(light_network(light), node)->loss = loss;
}

/* Until all have the message and its feedback has died down; false: that never came. */
static bool try_once(struct light *light, const struct setting *setting, double loss, struct tally *tally)
{
    *tally = (struct tally){.protocol = setting->protocol};
    set_loss(light, setting, loss);
    light_request(light, SENDER, span_string("news"));
    set_loss(light, setting, 0);
    for (int looks = 0; looks < LOOKS_MAX; looks++) {
        bool all_have_it = tally->delivered == setting->receivers + 1;
        light_run(light, light_now_ns(light) + LOOK_MS * NS_PER_MS);
        if (all_have_it)
            return true;
    }
    return false;
}

static struct light *make_star(const struct setting *setting, uint64_t seed, struct tally *tally)
{
    static const uint32_t all_below_the_root[LIGHT_MEMBERS_MAX + 1];
    struct light_options star = {
        setting->protocol,  setting->receivers + 1,
        .seed = seed,       .watch = hear,
        .watch_arg = tally, .network = {{.delay_ns = RAY_MS * NS_PER_MS}, all_below_the_root, setting->receivers + 2}};
    spec_defaults(&star.tuning);
    star.tuning.heartbeat_ns = HEARTBEAT_MS * NS_PER_MS;
    star.tuning.append_inflight_max = 1;
    star.tuning.command_bytes_max = 128;
    return light_create(&star);
}

static bool is_exact_enough(const struct figures *figures)
{
    return figures->sent.count >= TRIALS_MIN && figures->sent.value > 0 && mean_error(&figures->sent) < ERROR_MAX &&
           mean_error(&figures->at_sender) < ERROR_MAX;
}

static const char *run_trials(const struct measure_options *options, const struct setting *setting, uint64_t seed,
                              struct figures *out)
{
    struct tally tally = {.protocol = setting->protocol};
    struct light *light = make_star(setting, seed, &tally);
    if (light == NULL)
        return "the system refuses the address space for so many members; raise ulimit -v, or use --quick";
    bool delivered = try_once(light, setting, 0, &tally);             /* so that there is a stream, */
    light_run(light, light_now_ns(light) + HEARTBEAT_MS * NS_PER_MS); /* and distances are known */
    while (delivered && !is_exact_enough(out) && out->sent.count < TRIALS_MAX) {
        if (out->sent.count * setting->receivers % 100000 < setting->receivers)
            measure_progress(options, "%s, loss near the %s, %u receivers: %llu trials", setting->protocol->name,
                             setting->site->name, setting->receivers, (unsigned long long)out->sent.count);
        delivered = try_once(light, setting, setting->site->loss, &tally);
        mean_add(&out->sent, tally.sent);
        mean_add(&out->at_sender, tally.at_sender);
    }
    light_destroy(light);
    return !delivered             ? "a message did not reach all receivers"
           : is_exact_enough(out) ? NULL
                                  : "the trials do not settle";
}

static const char *measure_one(const struct measure_options *options, const struct setting *setting,
                               struct table *table, struct plot *plot)
{
    struct figures found = {0};
    uint64_t seed = hash_mix(hash_mix(options->seed, setting->receivers), setting->site->at_sender);
    const char *wrong = run_trials(options, setting, seed, &found);
    double sent = sent_in_theory(setting), at_sender = at_sender_in_theory(setting);
    table_row(table, "%s\t%s\t%u\t%llu\t%.2f\t%.2f\t%.2f\t%.2f\t%.1f %%", setting->site->name, setting->protocol->name,
              setting->receivers, (unsigned long long)found.sent.count, found.sent.value, sent, found.at_sender.value,
              at_sender, 100 * mean_error(&found.sent));
    plot_point(plot, setting->protocol->name, PLOT_MEASURED, setting->receivers, found.at_sender.value);
    plot_point(plot, setting->protocol->name, PLOT_THEORY, setting->receivers, at_sender);
    bool near = fabs(found.sent.value / sent - 1) <= DEVIATION_MAX &&
                fabs(found.at_sender.value / at_sender - 1) <= DEVIATION_MAX;
    return wrong != NULL || near ? wrong : "a figure is more than 10 % away from theory";
}

static const char *run(const struct measure_options *options)
{
    struct table table = {0};
    struct plot plots[COUNT_OF(SITES)];
    const char *first_wrong = NULL;
    table_row(&table, "loss near\tprotocol\treceivers\ttrials\tfeedback\ttheory\tat the sender\ttheory\terror");
    for (size_t site = 0; site < COUNT_OF(SITES); site++) {
        plots[site] = (struct plot){SITES[site].title, .x = {"receivers", true},
                                    .y = {"feedback that reaches the sender", true}};
        for (size_t i = 0; i < COUNT_OF(PROTOCOLS) * COUNT_OF(RECEIVERS); i++) {
            struct setting setting = {PROTOCOLS[i / COUNT_OF(RECEIVERS)], &SITES[site],
                                      RECEIVERS[i % COUNT_OF(RECEIVERS)]};
            if (options->quick && setting.receivers > QUICK_RECEIVERS_MAX)
                continue;
            const char *wrong = measure_one(options, &setting, &table, &plots[site]);
            first_wrong = first_wrong != NULL ? first_wrong : wrong;
        }
    }
    measure_progress(options, "%s", "");
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    if (options->plot != NULL)
        plot_write(plots, COUNT_OF(SITES), options->plot);
    return first_wrong;
}

const struct measurement feedback_measurement = {
    "feedback", "ACKs, NAKs and requests of the reliable multicasts, from 10 to 10,000 receivers", run};
