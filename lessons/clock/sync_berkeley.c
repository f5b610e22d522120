/* The Berkeley algorithm (clock_sync.h). Members tell their corrected times, which they may still be slowing down to.
 */
#include "base/time.h"
#include "lessons/clock/clock_sync.h"

static bool is_within(int64_t value, int64_t most)
{
    return value >= -most && value <= most;
}

static void poll(struct sync_member *self, struct effects *out)
{
    const struct group_spec *spec = self->spec;
    uint32_t later = spec->member_count - self->place - 1;
    self->round = self->now_ns;
    self->round_time_ns = self->wall_ns + self->correction_ns;
    self->awaited = ((UINT32_C(1) << later) - 1) << (self->place + 1);
    self->answered = 0;
    if (later == 0)
        return;
    effect_send(out, &spec->protocol->messages, 0, SYNC_POLL, &(struct sync_time){self->round, self->round_time_ns},
                spec->members + self->place + 1, later);
    effect_arm(out, 0, 0, 0, self->now_ns + self->patience_ns);
}

/* Of the offsets that are near the median, which is one of them. */
static int64_t average_ns(struct sync_member *self, int64_t *offsets_ns, uint32_t count, struct effects *out)
{
    int64_t near_ns = sync_lacks(self, SYNC_OUTLIERS_KEPT) ? INT64_MAX : self->settings.outlier_ms * NS_PER_MS;
    (void)ntp_median(offsets_ns, count);
    int64_t median_ns = offsets_ns[(count - 1) / 2], kept = 0;
    for (uint32_t i = 0; i < count; i++)
        kept += is_within(offsets_ns[i] - median_ns, near_ns);
    self->pulled_ns = 0;
    for (uint32_t i = 0; i < count; i++)
        self->pulled_ns += is_within(offsets_ns[i] - median_ns, near_ns) ? (offsets_ns[i] - median_ns) / kept : 0;
    if (kept < count)
        effect_note(out, "leaves out # of the clocks", count - (uint64_t)kept);
    return median_ns + self->pulled_ns;
}

static void adjust_all(struct sync_member *self, struct effects *out)
{
    int64_t offsets_ns[SYNC_MEMBERS_MAX] = {0}, widest_ns = 0;
    uint32_t count = 1;
    for (uint32_t place = 0; place < self->spec->member_count; place++)
        if ((self->answered >> place & 1) != 0)
            offsets_ns[count++] = self->filters[place].samples[0].offset_ns;
    int64_t by_ns = average_ns(self, offsets_ns, count, out);
    const struct sync_claim claim = {UINT32_C(1) << self->place, .at_ns = self->now_ns, .oldest_ns = self->round,
                                     .round = self->round};
    uint32_t told = sync_correct(self, by_ns, claim) ? self->answered : 0;
    for (uint32_t place = 0; place < self->spec->member_count; place++) {
        const struct ntp_sample *reading = self->filters[place].samples;
        if ((told >> place & 1) == 0)
            continue;
        const struct sync_adjust adjust = {self->round, self->read_ns[place], by_ns - reading->offset_ns,
                                           reading->error_ns};
        effect_send_one(out, &self->spec->protocol->messages, 0, SYNC_ADJUST, &adjust, self->spec->members[place]);
        widest_ns = reading->error_ns > widest_ns ? reading->error_ns : widest_ns;
    }
    self->awaited = self->answered = 0;
    effect_arm(out, 0, 0, 0, self->round + sync_interval_ns(self, 2 * widest_ns));
}

void sync_berkeley_on_timeout(struct sync_member *self, struct effects *out)
{
    (self->answered != 0 ? adjust_all : poll)(self, out);
}

/* An earlier member is the master, so this one gives up its own round, and waits the longer the later it is. */
static void on_poll(struct sync_member *self, const struct event_message *message, struct effects *out)
{
    const struct sync_time *poll = message->body;
    if (poll->time < 0 || poll->time > NTP_TIME_NS_MAX)
        return;
    const struct sync_delta delta = {poll->round, self->now_ns, self->wall_ns + self->correction_ns - poll->time};
    effect_send_one(out, &self->spec->protocol->messages, 0, SYNC_DELTA, &delta, message->from.node)->to_incarnation =
        message->incarnation;
    self->awaited = self->answered = 0;
    self->read_ns[self->place] = self->now_ns;
    effect_arm(out, 0, 0, 0, self->now_ns + (self->place + 1) * (sync_interval_ns(self, 0) + self->patience_ns));
}

static void on_delta(struct sync_member *self, uint32_t from, const struct sync_delta *delta, struct effects *out)
{
    struct ntp_sample *reading = self->filters[from].samples;
    if ((self->awaited >> from & 1) == 0 || delta->round != self->round || !is_within(delta->delta, NTP_TIME_NS_MAX) ||
        !ntp_sample_of(self->round, self->round_time_ns + delta->delta, self->now_ns, reading))
        return;
    reading->offset_ns -= self->round_time_ns - self->round;
    self->read_ns[from] = delta->read;
    self->awaited &= ~(UINT32_C(1) << from);
    self->answered |= UINT32_C(1) << from;
    if (self->awaited == 0)
        adjust_all(self, out);
}

/* An adjustment is relative, so it counts only for the last reading, and only if the clock is as it was read. */
static void on_adjust(struct sync_member *self, uint32_t from, const struct sync_adjust *adjust)
{
    if (adjust->read != self->read_ns[self->place] || adjust->error < 0 || adjust->error > NTP_TIME_NS_MAX / 8 ||
        (adjust->read <= self->adjusted_ns && !sync_lacks(self, SYNC_ADJUSTS_TWICE)))
        return;
    const struct sync_claim claim = {UINT32_C(1) << from, adjust->error + 2, adjust->read,
                                     .oldest_ns = adjust->read - 2 * adjust->error, .round = adjust->round};
    if (sync_correct(self, adjust->delta, claim))
        self->awaited = self->answered = 0;
}

void sync_berkeley_on_message(struct sync_member *self, uint32_t from, const struct event_message *message,
                              struct effects *out)
{
    if (message->type == SYNC_POLL && from < self->place)
        on_poll(self, message, out);
    else if (message->type == SYNC_DELTA)
        on_delta(self, from, message->body, out);
    else if (message->type == SYNC_ADJUST)
        on_adjust(self, from, message->body);
}
