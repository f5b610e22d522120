/* Remote-write primary-backup (primary_backup.h). */
#include "lessons/replica/copies/primary_backup.h"

#include "contract/settings.h"

enum { FORWARD = COPIES_MESSAGES, DONE, TAKEOVER, GRANT, FENCED, UNDO };

/* A primary that waits for a backup acts before the backups that wait for it. */
enum { PRIMARY_PATIENCE_TICKS = 3, BACKUP_PATIENCE_TICKS = 5 };

static const struct message_type message_types[] = {
    COPIES_MESSAGE_TYPES,
    [FORWARD] = COPIES_WRITE_TYPE("FORWARD"),
    [DONE] = COPIES_SIGNAL_TYPE("DONE"),
    [TAKEOVER] = COPIES_SIGNAL_TYPE("TAKEOVER"),
    [GRANT] = COPIES_SIGNAL_TYPE("GRANT"),
    [FENCED] = COPIES_SIGNAL_TYPE("FENCED"),
    [UNDO] = COPIES_SIGNAL_TYPE("UNDO"),
};

static uint64_t last_stamp(const struct copies *self)
{
    return copies_stamp_at(self, 0, self->have[0]);
}

/* Tells the epoch, and the number and stamp of the last write. */
static void send_end(struct copies *self, uint32_t members, uint16_t type)
{
    copies_send(self, members, type, &(struct write){self->have[0], last_stamp(self), self->epoch, .kind = WRITE_NONE});
}

/* ---- epochs ---- */

static bool is_candidate(const struct copies *self)
{
    return copies_keeper(self, 0) == self->place && !primary_backup_leads(self) && self->have[0] < COPIES_WRITES_MAX;
}

static void enter_epoch(struct primary_backup *member, uint64_t epoch)
{
    struct copies *self = &member->copies;
    if (primary_backup_leads(self) && epoch % self->count != self->place)
        effect_note(self->out, "PRIMARY -> BACKUP", epoch);
    copies_take(self, &(struct write){.kind = WRITE_EPOCH, .epoch = epoch});
    memset(self->released, 0, sizeof self->released);
    memset(self->sent, 0, sizeof self->sent);
    memset(self->acked, 0, sizeof self->acked);
    self->held.count = 0;
    self->due = true;
    member->silent = member->waiting = member->grants = 0;
    member->settled = 0;
}

static void take_over(struct primary_backup *member)
{
    struct copies *self = &member->copies;
    enter_epoch(member, self->epoch + 1 + (self->place + self->count - copies_keeper(self, 1)) % self->count);
    send_end(self, self->others, TAKEOVER);
}

static void on_takeover(struct primary_backup *member, uint32_t from, const struct write *theirs)
{
    struct copies *self = &member->copies;
    bool behind = theirs->stamp != last_stamp(self) ? theirs->stamp < last_stamp(self) : theirs->number < self->have[0];
    if (!behind || copies_lack(self, PRIMARY_ANYONE_GRANTED))
        send_end(self, 1u << from, GRANT);
    else if (last_stamp(self) < self->epoch) /* otherwise it has won already, and this is a late copy */
        take_over(member);
}

/* ---- as the primary ---- */

static void number_write(struct copies *self, struct write write)
{
    write.previous = last_stamp(self);
    write.stamp = self->epoch;
    (void)copies_append(self, write);
}

/* Does the backup's last write stand in the primary's sequence? If not, it is told how much it may keep. */
static bool continues(struct copies *self, uint32_t from, const struct write *end)
{
    if (end->number <= self->have[0] && copies_stamp_at(self, 0, end->number) == end->stamp)
        return true;
    uint64_t keep = end->number > self->have[0] ? self->have[0] : end->number - (end->number > 0);
    while (copies_stamp_at(self, 0, keep) > end->stamp)
        keep--;
    copies_send(self, 1u << from, UNDO, &(struct write){keep, end->stamp, self->epoch, .ticket = end->number});
    return false;
}

static void on_grant(struct primary_backup *member, uint32_t from, const struct write *end)
{
    struct copies *self = &member->copies;
    if (!is_candidate(self))
        return;
    if (end->number <= self->have[0] && copies_stamp_at(self, 0, end->number) == end->stamp)
        self->acked[from] = end->number;
    member->grants |= 1u << from | 1u << self->place;
    if (2 * (uint32_t)__builtin_popcount(member->grants) > self->count) {
        member->view = member->grants;
        self->due = true;
        number_write(self, (struct write){.kind = WRITE_EPOCH});
        effect_note(self->out, "BACKUP -> PRIMARY", self->epoch);
    }
}

/* A write of an earlier epoch is settled only by one of this epoch behind it, for the reason of Raft's figure 8. */
static void settle(struct primary_backup *member)
{
    struct copies *self = &member->copies;
    uint64_t settled = member->blocking ? copies_acked_by(self, member->view) : self->have[0];
    if (settled > member->settled && copies_stamp_at(self, 0, settled) == self->epoch) {
        member->settled = settled;
        member->silent = 0;
    }
    for (uint32_t place = 0; place < self->count; place++) {
        const struct write *latest = &self->latest[place];
        if (member->settled > 0 && self->acked[place] >= member->settled)
            member->view |= 1u << place;
        if ((member->waiting >> place & 1) == 0 || latest->number > member->settled)
            continue;
        member->waiting &= ~(1u << place);
        copies_send(self, 1u << place, DONE,
                    &(struct write){latest->number, latest->stamp, self->epoch, .ticket = latest->ticket});
    }
}

/* ---- the lesson ---- */

static void serve(struct copies *self, const struct write *command)
{
    const struct primary_backup *member = (const struct primary_backup *)self;
    const struct write *latest = &self->latest[self->place];
    if (command->kind == WRITE_GET) {
        copies_finish(self, copies_find(&self->keys, &command->key));
    } else if (member->done_ticket == command->ticket && latest->number == member->done_number &&
               latest->stamp == member->done_stamp) {
        copies_finish(self, latest);
    } else if (self->due && (self->exposed || copies_accepts(self))) {
        struct write forward = *command;
        forward.epoch = self->epoch;
        self->exposed = true;
        copies_send(self, 1u << copies_keeper(self, 0), FORWARD, &forward);
    }
}

/* What a backup does that knows no epochs. */
static void obey_anyone(struct copies *self, uint32_t from, const struct write *update)
{
    if (update->number == self->have[0] + 1)
        copies_take(self, update);
    if (update->number <= self->have[0])
        copies_send(self, 1u << from, COPIES_ACK, update);
}

static bool hear(struct copies *self, uint32_t from, uint16_t type, struct write *body)
{
    struct primary_backup *member = (struct primary_backup *)self;
    if (type == COPIES_UPDATE && body->epoch != self->epoch && copies_lack(self, PRIMARY_EPOCHS_IGNORED)) {
        obey_anyone(self, from, body);
        return false;
    }
    if (body->epoch < self->epoch && type != FENCED)
        send_end(self, 1u << from, FENCED);
    if (body->epoch < self->epoch || body->epoch > INT64_MAX)
        return false;
    if (body->epoch > self->epoch)
        enter_epoch(member, body->epoch);
    bool from_primary = from == copies_keeper(self, 0) && from != self->place;
    if (type == COPIES_UPDATE && from_primary) {
        member->silent = 0;
        self->owed = 1;
        self->due |= body->kind == WRITE_EPOCH; /* a FORWARD to a candidate was in vain */
        return true;
    }
    if (type == COPIES_ACK)
        return primary_backup_leads(self) && continues(self, from, body);
    if (type == FORWARD && primary_backup_leads(self)) {
        if (body->ticket > self->latest[body->writer].ticket)
            number_write(self, *body);
        member->waiting |= 1u << body->writer;
    } else if (type == DONE && body->ticket >= member->done_ticket) {
        member->done_number = body->number;
        member->done_stamp = body->stamp;
        member->done_ticket = body->ticket;
        member->silent = 0;
    } else if (type == TAKEOVER && from_primary) {
        on_takeover(member, from, body);
    } else if (type == GRANT) {
        on_grant(member, from, body);
    } else if (type == UNDO && from_primary && body->ticket == self->have[0] && body->stamp == last_stamp(self)) {
        copies_take(self, &(struct write){.kind = WRITE_UNDO, .previous = body->number});
        effect_note(self->out, "undoes the writes after", body->number);
        self->owed = 1;
    }
    return false;
}

static bool admits(const struct copies *self, const struct write *write)
{
    return write->previous == last_stamp(self);
}

static void apply(struct copies *self, const struct write *write)
{
    if (write->kind == WRITE_UNDO && write->number == 0)
        copies_undo(self, write->previous);
    else if (write->kind == WRITE_EPOCH && write->number == 0)
        self->epoch = write->epoch;
    else
        copies_execute(&self->keys, write);
}

static bool advance(struct copies *self, bool tick)
{
    struct primary_backup *member = (struct primary_backup *)self;
    if (is_candidate(self)) {
        if (tick)
            send_end(self, self->others, TAKEOVER);
        return true;
    }
    bool leads = primary_backup_leads(self);
    if (leads) {
        copies_release(self, self->others);
        settle(member);
    }
    bool awaits = leads ? member->settled < self->have[0] : self->phase == COPIES_SERVING;
    member->silent += tick && awaits;
    if (member->silent < (leads ? PRIMARY_PATIENCE_TICKS : BACKUP_PATIENCE_TICKS) || self->disk_full)
        return awaits;
    if (leads && copies_lack(self, PRIMARY_SILENT_DROP))
        member->view = 0;
    else if (self->have[0] < COPIES_WRITES_MAX)
        take_over(member);
    return true;
}

static void print(const struct copies *self, struct text *out)
{
    const struct primary_backup *member = (const struct primary_backup *)self;
    bool leads = primary_backup_leads(self);
    text_add(out, leads                ? " role=primary epoch="
                  : is_candidate(self) ? " role=candidate epoch="
                                       : " role=backup epoch=");
    text_add_u64(out, self->epoch);
    for (uint32_t place = 0, printed = 0; leads && place < self->count; place++) {
        if (((member->view | 1u << self->place) >> place & 1) == 0)
            continue;
        text_add(out, printed++ == 0 ? " view=[" : ",");
        text_add_u64(out, self->spec->members[place]);
    }
    text_add(out, leads ? "]" : "");
}

static const struct lesson lesson = {
    .size = sizeof(struct primary_backup),
    .commands = 1 << WRITE_GET | 1 << WRITE_SET,
    .usage = "ERR primary-backup takes only GET key and SET key value, without options",
    .one_stream = true,
    .serve = serve,
    .hear = hear,
    .admits = admits,
    .apply = apply,
    .advance = advance,
    .print = print,
};

static bool setting_is(const struct group_spec *spec, const char *text)
{
    struct span given;
    return span_equal(settings_find(spec->settings, "blocking", &given) ? given : span_string("yes"),
                      span_string(text));
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    if (setting_is(spec, "yes") || setting_is(spec, "no"))
        return true;
    text_add(why, "blocking must be yes or no");
    return false;
}

/* A primary that restarts has forgotten its view, and waits for everybody. */
static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed;
    struct primary_backup *member = (struct primary_backup *)copies_create(heap, spec, &lesson);
    if (member != NULL) {
        member->blocking = setting_is(spec, "yes");
        member->view = (1u << spec->member_count) - 1;
    }
    return member;
}

const struct protocol primary_backup_protocol = {
    .name = "primary-backup",
    .summary = "Registers whose writes go through one primary to all backups, and whose reads are local.",
    .masks = MASKS_TIMING,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .timers = copies_timers,
    .ablations = (const char *const[]){"epochs-ignored", "silent-drop", "anyone-granted", NULL},
    .settings = (const char *const[]){"blocking", NULL},
    .check_settings = check_settings,
    .create = create,
    COPIES_PROTOCOL(message_types),
};
