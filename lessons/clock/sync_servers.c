/* Cristian's algorithm and NTP (clock_sync.h). The first is the second with one server and a filter of one sample. */
#include "base/time.h"
#include "lessons/clock/clock_sync.h"

enum { ERROR_MS_MAX = 1000 }; /* a server that is known less exactly does not count (NTP's MAXDIST) */

static void ask(struct sync_member *self, struct effects *out)
{
    uint32_t servers = (uint32_t)self->settings.servers;
    self->awaited = (UINT32_C(1) << servers) - 1;
    self->answered = 0;
    effect_send(out, &self->spec->protocol->messages, 0, SYNC_ASK, &(struct sync_ask){self->now_ns},
                self->spec->members, servers);
    effect_arm(out, 0, 0, 0, self->now_ns + self->patience_ns);
}

/* Reads the filters, and returns a bit for each truechimer; 0 if no majority of the servers agrees. */
static uint32_t select_servers(const struct sync_member *self, struct ntp_sample *readings, struct effects *out)
{
    struct ntp_interval intervals[SYNC_MEMBERS_MAX] = {{0}}, common;
    uint32_t places[SYNC_MEMBERS_MAX], count = 0, chosen = 0;
    for (uint32_t place = 0; place < self->settings.servers; place++) {
        struct ntp_sample *reading = &readings[place];
        if (!ntp_filter_read(&self->filters[place], self->now_ns, sync_divergence_ppb(self), reading) ||
            reading->error_ns > ERROR_MS_MAX * NS_PER_MS)
            continue;
        int64_t reach_ns = reading->error_ns + self->settings.accuracy_ms * NS_PER_MS;
        intervals[count] = (struct ntp_interval){reading->offset_ns - reach_ns, reading->offset_ns + reach_ns};
        places[count++] = place;
    }
    bool agree = 2 * ntp_intersect(intervals, count, &common) > self->settings.servers;
    for (uint32_t i = 0; i < count; i++) {
        if (sync_lacks(self, SYNC_FALSETICKERS_KEPT) || (agree && ntp_overlap(intervals[i], common)))
            chosen |= UINT32_C(1) << places[i];
        else if (agree)
            effect_note(out, "falseticker", self->spec->members[places[i]]);
    }
    return chosen;
}

/* Ends the round. False if it has brought no correction. */
static bool estimate(struct sync_member *self, struct effects *out)
{
    struct ntp_sample readings[SYNC_MEMBERS_MAX];
    struct sync_claim claim = {select_servers(self, readings, out), .at_ns = self->now_ns, .oldest_ns = self->now_ns};
    int64_t lows[SYNC_MEMBERS_MAX], highs[SYNC_MEMBERS_MAX];
    uint32_t count = 0;
    self->contradicted = claim.references == 0 && self->awaited == 0;
    self->awaited = self->answered = 0;
    for (uint32_t place = 0; place < self->settings.servers; place++) {
        const struct ntp_sample *reading = &readings[place];
        if ((claim.references >> place & 1) == 0)
            continue;
        lows[count] = reading->offset_ns - reading->error_ns;
        highs[count++] = reading->offset_ns + reading->error_ns;
        claim.widest_ns = reading->error_ns > claim.widest_ns ? reading->error_ns : claim.widest_ns;
        claim.oldest_ns = reading->asked_ns < claim.oldest_ns ? reading->asked_ns : claim.oldest_ns;
    }
    if (count == 0) {
        effect_note(out, "no majority agrees", 0);
        return false;
    }
    int64_t low_ns = ntp_median(lows, count);
    claim.error_ns = (ntp_median(highs, count) - low_ns) / 2 + 2;
    if (!sync_correct(self, self->now_ns + low_ns + claim.error_ns - (self->wall_ns + self->correction_ns), claim))
        return false;
    /* It asks early by two round trips, so that the answer is there in time. */
    int64_t wait_ns = sync_interval_ns(self, claim.error_ns), early_ns = 4 * claim.error_ns;
    effect_arm(out, 0, 0, 0, self->now_ns + wait_ns - (early_ns < wait_ns / 2 ? early_ns : wait_ns / 2));
    return true;
}

void sync_servers_on_timeout(struct sync_member *self, struct effects *out)
{
    if (self->place >= self->settings.servers && (self->answered == 0 || !estimate(self, out)))
        ask(self, out);
}

static void on_time(struct sync_member *self, uint32_t from, const struct sync_time *reply, struct effects *out)
{
    struct ntp_filter *filter = &self->filters[from];
    struct ntp_sample sample;
    if (!ntp_sample_of(reply->round, reply->time, self->now_ns, &sample))
        return;
    if (sync_lacks(self, SYNC_DELAY_IGNORED))
        sample = (struct ntp_sample){reply->time - self->now_ns, 0, reply->round};
    if (!ntp_filter_add(filter, sample))
        return;
    if (self->spec->protocol == &cristian_protocol)
        filter->count = 1;
    if ((self->awaited >> from & 1) == 0)
        return;
    self->awaited &= ~(UINT32_C(1) << from);
    self->answered |= UINT32_C(1) << from;
    if (self->awaited == 0 && !estimate(self, out))
        effect_arm(out, 0, 0, 0, self->now_ns + sync_interval_ns(self, 0) / 2);
}

void sync_servers_on_message(struct sync_member *self, uint32_t from, const struct event_message *message,
                             struct effects *out)
{
    if (message->type == SYNC_TIME && from < self->settings.servers) {
        on_time(self, from, message->body, out);
    } else if (message->type == SYNC_ASK) {
        const struct sync_time reply = {((const struct sync_ask *)message->body)->round, self->wall_ns};
        effect_send_one(out, &self->spec->protocol->messages, 0, SYNC_TIME, &reply, message->from.node)
            ->to_incarnation = message->incarnation;
    }
}
