/* PBFT: extra checkpoints, by which a member cuts its log without the help of others.
 *
 * The papers take checkpoints at multiples of K only. A group gets there by ordering requests, which takes a quorum
 * and room on its disks; so a group whose disks are full could never free them. Here a member also takes a checkpoint
 * at whatever number it has executed when its node asks for one, and drops the requests that it has executed. It keeps
 * its votes, in the record of the state, until the low water mark has passed them.
 *
 * The low water mark. Members take extra checkpoints at different numbers, so the mark moves to a number that a quorum
 * has a checkpoint at or beyond. As with equal checkpoints, k+1 correct members then have everything up to the mark on
 * their disks. A mark that is not the number of an own checkpoint has no digest, and is never announced as one.
 *
 * Members that are behind. A committed request was held by k+1 correct members, so either one of them still has it or
 * all of them have executed it. A member that cannot get it needs a state that k+1 vouch for, that is, checkpoints at
 * one number. So members that see it stuck take checkpoints at round numbers, and when the group stands still. The
 * distance between these doubles with each and shrinks with time, which bounds the work that a liar can cause. */
#include "lessons/pbft/pbft_internal.h"

enum {
    STUCK_STATUSES = 4,     /* without moving, beside two round trips */
    RESCUE_STRIDE_MIN = 16, /* numbers between two checkpoints for a member that is stuck, at first */
    RESCUE_DOUBLINGS_MAX = 8,
    RESCUE_HALVING_S = 4,     /* the distance halves after this time, */
    RESCUE_HALVING_TIMES = 8, /* and after so many times what a checkpoint takes */
    SLACK_SHARE = 64,         /* of K: so far the low water mark stays back for the member with the oldest checkpoint */
    LONG_MOVE_SHARE = 8,      /* of K: the least for a long move of the low water mark */
};

/* A member that is far behind has not executed the command that raised the level. */
bool pbft_cuts_alone(const struct pbft *self)
{
    if (self->level_cuts_alone)
        return true;
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->member_count; i++)
        count += self->peers[i].claims[PBFT_CHECKPOINT_CLAIMS - 1].number != 0;
    return count >= self->k + 1;
}

/* ---- the own log ---- */

/* A request that does not fit would hold up every record behind it, also the one that lets the log be cut. So a request
 * is taken only while as much room stays. A group without a quorum stops taking them once they keep the log, which
 * it shares with the other groups of its node, from being cut. */
bool pbft_has_room(struct pbft *self, size_t size)
{
    if (self->room_bytes / 2 > size)
        return !self->cut.pinned || pbft_hears_quorum(self);
    /* The node does not know that this request is too large, nor when those that kept the log have been executed. */
    if (self->cut.before == 0 && self->now_ns >= self->cut.own_ns && self->executed > 0 && pbft_cuts_alone(self) &&
        (self->cut.pinned || self->executed > self->cut.released_to)) {
        self->cut.own_ns = self->now_ns + self->spec->tuning.election_timeout_ns + 4 * self->checkpoint_took_ns;
        pbft_cut_asked(self, self->stored_position + 1);
    }
    return false;
}

/* The request that is executed next may take all the room. Where those of later numbers keep the log, refusing it could
 * be for ever; so then it waits in memory if need be, and no other is taken before it is durable. */
bool pbft_takes_next(const struct pbft *self, const uint64_t digest[4], size_t size)
{
    const struct pbft_slot *slot = pbft_slot_known(self, self->executed + 1);
    bool frees_log = self->cut.pinned && self->stored_position == self->last_position;
    if (slot == NULL || (self->room_bytes <= size && !frees_log))
        return false;
    const struct pbft_value *value = slot->committed ? &slot->committed_value : &slot->offer.value;
    return memcmp(value->digest, digest, sizeof value->digest) == 0;
}

void pbft_cut_asked(struct pbft *self, uint64_t before)
{
    if (!pbft_cuts_alone(self)) {
        self->hurry_to = (self->executed / self->interval + 1) * self->interval;
        return;
    }
    if (self->executed == 0)
        self->hurry_to = 1; /* the state before all commands has no checkpoint, so an empty request comes first */
    self->cut.before = before > self->cut.before ? before : self->cut.before;
    self->cut.begun = false;
}

/* The position of the oldest request that waits for a number and may yet get one. If cuts dropped these again and
 * again, nobody would wait for one long enough to replace a silent primary. */
static uint64_t waiting_from(struct pbft *self)
{
    uint64_t position = UINT64_MAX;
    if (pbft_disk_full(self) || self->now_ns < self->cut.own_ns || !pbft_hears_quorum(self))
        return position; /* room comes first; their origins send them again */
    for (const struct pbft_known *at = pbft_known_open(self); at != NULL; at = pbft_known_next(self, at)) {
        bool waits = !at->parked && !pbft_known_done(self, at) && (at->backed || at->waited <= 2 * PBFT_STAND_RESENDS);
        position = waits && at->position < position ? at->position : position;
    }
    return position;
}

static uint64_t cut_reach(struct pbft *self)
{
    uint64_t accepted = pbft_known_needed_from(self, self->executed), waiting = waiting_from(self);
    uint64_t needed = accepted < waiting ? accepted : waiting;
    self->cut.pinned = needed < self->cut.before;
    return self->cut.pinned ? needed : self->cut.before;
}

/* Votes of an earlier view keep their requests until their number is executed, since a later view may still choose
 * them. An idle group would never get there, so empty requests fill the numbers up to the last such vote. */
static void pass_old_votes(struct pbft *self)
{
    for (uint64_t n = self->top; n > self->executed && n > self->hurry_to; n--) {
        const struct pbft_slot *slot = pbft_slot_known(self, n);
        if (slot != NULL && slot->offer.view != 0 && slot->offer.view < self->view)
            self->hurry_to = n;
    }
}

/* The checkpoint holds nothing of the member's own, so the log can be cut only up to a durable record of the state. */
static void cut_begin(struct pbft *self, struct effects *out)
{
    if (!pbft_backlog_goes_on(self))
        pbft_stable_of_others(self, out); /* a member that is far behind needs no requests below that */
    self->cut.begun = true;
    self->cut.wait_ns = self->now_ns + self->spec->tuning.election_timeout_ns;
    /* A disk that has no room for the checkpoint must not get one more record at each attempt. */
    bool newest = out->next_position == self->state_position + 1;
    if (!newest && self->state_position <= self->stored_position && self->state_position < cut_reach(self))
        pbft_store_state(self, out);
}

void pbft_cut_turn(struct pbft *self, struct effects *out)
{
    struct pbft_cut *cut = &self->cut;
    if (cut->before == 0 || self->checkpoint_pending || self->adopt_pending || self->executed == 0)
        return;
    if (!cut->begun)
        cut_begin(self, out);
    bool durable = self->state_position <= self->stored_position;
    if (!durable && self->now_ns < cut->wait_ns)
        return;
    /* Where that record finds no room, a cut up to the one before it may make some. The wish then stays. */
    uint64_t reach = cut_reach(self), oldest = pbft_keep_from(self);
    if (cut->pinned && self->active)
        pass_old_votes(self);
    pbft_known_forget_before(self, reach);
    if (pbft_keep_from(self) > oldest)
        cut->released_to = self->executed;
    cut->wait_ns = INT64_MAX;
    cut->before = durable ? 0 : cut->before;
    if (pbft_keep_from(self) > cut->kept_from || self->executed > pbft_newest_claim(self, self->self_place))
        pbft_checkpoint_write(self, out);
}

/* ---- the low water mark ---- */

static uint64_t stable_told(const struct pbft *self, uint32_t place)
{
    return self->peers[place].stable;
}

uint64_t pbft_stable_elsewhere(const struct pbft *self)
{
    return pbft_reached_by(self, self->k + 1, stable_told);
}

/* Each move stores all of P and Q, and a liar can choose any number between those of two correct members. */
bool pbft_is_long_move(const struct pbft *self, uint64_t number)
{
    return number >= self->stable.number + self->interval / LONG_MOVE_SHARE;
}

static void stable_move(struct pbft *self, uint64_t number, struct effects *out)
{
    struct pbft_mark mark = {.number = number};
    for (uint32_t i = 0; i < self->mark_count; i++)
        if (self->marks[i].number == number)
            mark = self->marks[i];
    pbft_stable_set(self, &mark, out);
}

/* A member that restarts from a checkpoint below the others' mark has to fetch the whole state. So the mark never
 * passes the own checkpoint, nor that of another member if it is only a little older. */
static uint64_t covered_by_quorum(const struct pbft *self)
{
    uint64_t number = pbft_reached_by(self, self->quorum, pbft_newest_claim);
    uint64_t own = pbft_newest_claim(self, self->self_place);
    uint64_t oldest = pbft_reached_by(self, self->member_count, pbft_newest_claim);
    number = own < number ? own : number;
    return number - oldest <= self->interval / SLACK_SHARE ? oldest : number;
}

void pbft_stable_by_numbers(struct pbft *self, struct effects *out)
{
    uint64_t number = covered_by_quorum(self), own = pbft_newest_claim(self, self->self_place);
    if (pbft_cuts_alone(self) && (number == own || pbft_is_long_move(self, number)))
        stable_move(self, number, out);
}

void pbft_stable_due(struct pbft *self, struct effects *out)
{
    if (self->adopt_pending)
        return; /* the log cannot be cut meanwhile */
    if (pbft_newest_claim(self, self->self_place) > self->stable.number && pbft_cuts_alone(self))
        stable_move(self, covered_by_quorum(self), out);
}

/* This member can only adopt a state. The others may need its votes before they can have equal checkpoints. One of
 * k+1 members is correct, so a quorum has checkpoints up to that mark. */
void pbft_stable_of_others(struct pbft *self, struct effects *out)
{
    uint64_t number = pbft_stable_elsewhere(self);
    if (number > self->executed)
        stable_move(self, number, out);
}

/* ---- members that are stuck ---- */

static bool somebody_is_stuck(struct pbft *self)
{
    int64_t statuses = STUCK_STATUSES + 2 * self->late_ns / self->spec->tuning.heartbeat_ns;
    bool stuck = false;
    for (uint32_t i = 0; i < self->member_count; i++) {
        struct pbft_peer *peer = &self->peers[i];
        bool lags = i != self->self_place && peer->silent < PBFT_SILENT_STATUSES && peer->executed < self->executed;
        peer->lags = lags ? peer->lags + (peer->lags < statuses) : 0;
        stuck = stuck || peer->lags >= statuses;
    }
    return stuck;
}

/* Until somebody cuts its log, the last regular checkpoint and the requests behind it are all that a member needs. */
static bool was_cut_since_regular(const struct pbft *self)
{
    uint64_t regular = self->executed - self->executed % self->interval;
    bool cut = self->cut.released_to > regular;
    for (uint32_t i = 0; i < self->member_count; i++)
        cut = cut || self->peers[i].claims[PBFT_CHECKPOINT_CLAIMS - 1].number > regular;
    return cut;
}

static void rescue(struct pbft *self, struct effects *out)
{
    if (self->checkpoint_pending || self->adopt_pending || self->executed <= pbft_newest_claim(self, self->self_place))
        return;
    if (self->rescue.doublings == 0)
        self->rescue.halved_ns = self->now_ns;
    self->rescue.doublings += self->rescue.doublings < RESCUE_DOUBLINGS_MAX;
    self->rescue.still = 0;
    pbft_checkpoint_write(self, out);
}

void pbft_rescue_due(struct pbft *self, struct effects *out)
{
    struct pbft_rescue *state = &self->rescue;
    int64_t halving_ns = RESCUE_HALVING_S * NS_PER_S + RESCUE_HALVING_TIMES * self->checkpoint_took_ns;
    if (state->doublings > 0 && self->now_ns - state->halved_ns >= halving_ns) {
        state->doublings--;
        state->halved_ns = self->now_ns;
    }
    state->wanted = was_cut_since_regular(self) && pbft_cuts_alone(self) && somebody_is_stuck(self);
    state->still = state->wanted && self->executed == self->executed_at_status ? state->still + 1 : 0;
    if (state->still >= 2u << state->doublings)
        rescue(self, out);
}

void pbft_rescue_executed(struct pbft *self, struct effects *out)
{
    if (self->rescue.wanted && self->executed % ((uint64_t)RESCUE_STRIDE_MIN << self->rescue.doublings) == 0)
        rescue(self, out);
}
