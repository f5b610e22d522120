/* PBFT: the three phases of a number, and execution (Castro99, section 4.2).
 *
 * prepared: the pre-prepare and 2k matching PREPAREs of distinct backups, so at least k+1 correct members accepted it
 * in this view, and no other value can prepare in it (PBFT-1). committed: 2k+1 matching COMMITs, the own one among
 * them; so any quorum that forms a later view holds a correct member where it prepared (PBFT-2). Each vote waits for
 * its record. Votes for a view that this member has not reached are kept, the latest of each member. */
#include "lessons/pbft/pbft_internal.h"
#include "protocol/consensus/shared/pbft_rules.h"

/* Where Q has this value; its end if it has not. */
static uint32_t place_in_q(const struct pbft_slot *slot, const struct pbft_value *value)
{
    uint32_t at = 0;
    while (at < slot->accept_count && !pbft_value_equal(&slot->accepts[at].value, value))
        at++;
    return at;
}

/* A member tells what is in its Q by its VIEW-CHANGE, and by each PREPARE or PRE-PREPARE since. */
bool pbft_may_accept(const struct pbft *self, uint64_t number, const struct pbft_value *value)
{
    const struct pbft_slot *slot = pbft_slot_known(self, number);
    if (slot == NULL || place_in_q(slot, value) < PBFT_ACCEPTS_MAX)
        return true;
    const struct pbft_entry oldest = {number, slot->accepts[0].view, slot->accepts[0].value};
    uint32_t refuting = 0;
    for (uint32_t i = 0; i < self->member_count; i++) {
        const struct pbft_say *said = &slot->says[i].prepare;
        refuting += i == self->self_place || pbft_change_refutes(&self->peers[i].change.opened, &oldest) ||
                    (said->view > oldest.view && !pbft_value_equal(&said->value, &oldest.value));
    }
    return refuting >= self->quorum;
}

void pbft_slot_accept_note(struct pbft_slot *slot, uint64_t view, const struct pbft_value *value)
{
    uint32_t at = place_in_q(slot, value);
    if (at == PBFT_ACCEPTS_MAX)
        at = 0; /* the oldest goes, which a quorum refutes */
    if (at < slot->accept_count)
        memmove(&slot->accepts[at], &slot->accepts[at + 1], (slot->accept_count - at - 1) * sizeof *slot->accepts);
    else
        slot->accept_count++;
    slot->accepts[slot->accept_count - 1] = (struct pbft_say){view, *value};
}

static uint64_t store_vote(struct pbft *self, uint16_t type, uint64_t number, const struct pbft_say *say,
                           struct effects *out)
{
    const struct pbft_vote record = pbft_vote_of(say->view, number, &say->value);
    return pbft_store(self, type, &record, out);
}

void pbft_send_prepare(struct pbft *self, const struct pbft_slot *slot, uint32_t to, struct effects *out)
{
    const struct pbft_vote vote = pbft_vote_of(slot->accepted.view, slot->number, &slot->accepted.value);
    bool leads = pbft_primary_place(self, slot->accepted.view) == self->self_place;
    pbft_send(self, to, leads ? PBFT_PRE_PREPARE : PBFT_PREPARE, &vote, out)->after =
        pbft_after(self, slot->accepted_position);
}

void pbft_send_commit(struct pbft *self, const struct pbft_slot *slot, uint32_t to, struct effects *out)
{
    const struct pbft_vote vote = pbft_vote_of(slot->prepared.view, slot->number, &slot->prepared.value);
    pbft_send(self, to, PBFT_COMMIT, &vote, out)->after = pbft_after(self, slot->prepared_position);
}

/* The number of backups that have sent a PREPARE for this value in the current view. */
static uint32_t prepares_for(const struct pbft *self, const struct pbft_slot *slot, const struct pbft_value *value)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->member_count; i++)
        count += i != pbft_primary_place(self, self->view) && slot->says[i].prepare.view == self->view &&
                 pbft_value_equal(&slot->says[i].prepare.value, value);
    return count;
}

/* An earlier view may have committed a number that the NEW-VIEW covers, and whoever accepts another value there vouches
 * for it in later view changes (PBFT-2). A member may have no offer from the NEW-VIEW at such a number: it lies before
 * the view's start, or was outside the window, or the member was restarted. Then the primary's word is not enough, even
 * for a value that once prepared here. With k backups that say the same, one of the k+1 is correct. */
static bool offer_is_safe(const struct pbft *self, const struct pbft_slot *slot)
{
    if (slot->offer_vouched || slot->number > self->decided || rule_is_off(self->spec, SAFEGUARD_DECIDED_KEPT))
        return true;
    if (slot->committed)
        return pbft_value_equal(&slot->committed_value, &slot->offer.value);
    return prepares_for(self, slot, &slot->offer.value) >= self->k;
}

/* A PRE-PREPARE is accepted once the request that it names is here. What a new view chose at a number that is executed
 * is the request that was executed, which a cut of the log may have dropped. */
static void accept(struct pbft *self, struct pbft_slot *slot, struct effects *out)
{
    if (slot->offer.view != self->view || slot->accepted.view == self->view || !pbft_votes(self))
        return;
    if (!offer_is_safe(self, slot) || !pbft_may_accept(self, slot->number, &slot->offer.value))
        return;
    bool executed = slot->offer_vouched && slot->number <= self->executed;
    const struct pbft_value *value = &slot->offer.value;
    if (!executed && !pbft_value_null(value) && !pbft_is_kept(self, pbft_known_find(self, value->digest)))
        return;
    slot->accepted = slot->offer;
    pbft_slot_accept_note(slot, slot->accepted.view, &slot->accepted.value);
    slot->accepted_position = store_vote(self, PBFT_RECORD_ACCEPTED, slot->number, &slot->accepted, out);
    if (pbft_primary_place(self, self->view) != self->self_place)
        slot->says[self->self_place].prepare = slot->accepted;
    else if (!slot->offer_vouched)
        return; /* pbft_propose sends this PRE-PREPARE */
    if (slot->number > self->agreed)
        pbft_send_prepare(self, slot, 0, out);
}

/* A NEW-VIEW does not show that the primary has accepted what it chose: it may lack the request, or room in Q. If it
 * counted all the same, a value could prepare for which only k correct members vouch, and perhaps no later view could
 * begin. So it counts after its PRE-PREPARE, or after its COMMIT, which is all that an older build sends. For a value
 * that is committed, enough members vouch already. */
static bool primary_counts(const struct pbft *self, const struct pbft_slot *slot)
{
    uint32_t primary = pbft_primary_place(self, self->view);
    if (slot->number > self->decided || primary == self->self_place || slot->committed)
        return true;
    const struct pbft_saying *says = &slot->says[primary];
    const struct pbft_say *said = says->commit.view == self->view ? &says->commit : &says->prepare;
    return said->view == self->view && pbft_value_equal(&said->value, &slot->accepted.value);
}

static void prepare(struct pbft *self, struct pbft_slot *slot, struct effects *out)
{
    if (slot->accepted.view != self->view || slot->prepared.view == self->view || !pbft_votes(self))
        return;
    uint32_t count = prepares_for(self, slot, &slot->accepted.value) + primary_counts(self, slot);
    if (count < self->quorum && !pbft_ablated(self, PBFT_ABLATION_NO_PREPARE))
        return;
    if (slot->committed && !pbft_value_equal(&slot->committed_value, &slot->accepted.value)) {
        /* A later view committed it, which this member has not heard of yet: its own can decide nothing here any more. */
        if (slot->committed_view != 0 && slot->committed_view <= self->view)
            self->broken = "PBFT-2 another request prepared at a number that is committed";
        return;
    }
    slot->prepared = slot->accepted;
    self->prepared_top = slot->number > self->prepared_top ? slot->number : self->prepared_top;
    slot->prepared_position = store_vote(self, PBFT_RECORD_PREPARED, slot->number, &slot->prepared, out);
    slot->says[self->self_place].commit = slot->prepared;
    pbft_send_commit(self, slot, 0, out);
}

static void commit_value(struct pbft *self, struct pbft_slot *slot, uint64_t view, const struct pbft_value *value)
{
    if (slot->committed && !pbft_value_equal(&slot->committed_value, value))
        self->broken = "PBFT-2 a number was committed twice, with different requests";
    slot->committed = true;
    slot->committed_value = *value;
    slot->committed_view = view;
}

/* The own COMMIT counts once it is stored. It need not be among them: of 2k+1 that match, k+1 are of correct members
 * which prepared it, whatever this one knows; so one who was not there, or has gone on to a later view, learns it too. */
static void commit(struct pbft *self, struct pbft_slot *slot)
{
    bool own = slot->prepared_position <= self->stored_position || pbft_ablated(self, PBFT_ABLATION_NOT_STORED);
    uint32_t needed = pbft_ablated(self, PBFT_ABLATION_COMMIT_2K) ? 2 * self->k : self->quorum;
    for (uint32_t i = 0; i < self->member_count && !slot->committed; i++) {
        const struct pbft_say *said = &slot->says[i].commit;
        uint32_t count = 0;
        for (uint32_t j = 0; said->view != 0 && j < self->member_count; j++)
            count += (j != self->self_place || own) && slot->says[j].commit.view == said->view &&
                     pbft_value_equal(&slot->says[j].commit.value, &said->value);
        if (count >= needed)
            commit_value(self, slot, said->view, &said->value);
    }
}

/* k+1 members say that it is committed, so a correct one does. */
static void commit_told(struct pbft *self, struct pbft_slot *slot)
{
    for (uint32_t i = 0; i < self->member_count && !slot->committed; i++) {
        uint32_t count = 0;
        for (uint32_t j = 0; slot->says[i].told && j < self->member_count; j++)
            count += slot->says[j].told && pbft_value_equal(&slot->says[j].told_value, &slot->says[i].told_value);
        if (count >= self->k + 1)
            commit_value(self, slot, 0, &slot->says[i].told_value);
    }
}

void pbft_slot_advance(struct pbft *self, struct pbft_slot *slot, struct effects *out)
{
    accept(self, slot, out);
    prepare(self, slot, out);
    commit(self, slot);
    commit_told(self, slot);
}

/* Neither a request nor the disk can change anything for it in this view. */
static bool settled(const struct pbft *self, uint64_t number)
{
    const struct pbft_slot *slot = pbft_slot_known(self, number);
    if (slot == NULL || (!slot->committed && number > self->executed))
        return false;
    /* Without an offer there is nothing to vote for; one that comes is looked at when it does. */
    return slot->prepared.view == self->view || !pbft_votes(self) || slot->offer.view != self->view ||
           (number <= self->agreed && slot->accepted.view == self->view);
}

void pbft_window_advance(struct pbft *self, struct effects *out)
{
    if (self->unsettled <= self->stable.number)
        self->unsettled = self->stable.number + 1;
    while (settled(self, self->unsettled))
        self->unsettled++;
    uint64_t last = self->stable.number + self->window;
    for (uint64_t n = self->unsettled; n <= self->top && n <= last; n++)
        if (pbft_slot_known(self, n) != NULL)
            pbft_slot_advance(self, &self->slots[n % self->window], out);
}

void pbft_offer(struct pbft *self, uint64_t number, const struct pbft_value *value, bool vouched, struct effects *out)
{
    struct pbft_slot *slot = pbft_slot(self, number);
    if (slot == NULL || slot->offer.view == self->view || slot->accepted.view == self->view)
        return; /* PBFT-6; or the first word of a view counts */
    slot->offer = (struct pbft_say){self->view, *value};
    slot->offer_vouched = vouched;
    if (number < self->unsettled)
        self->unsettled = number; /* its request may be missing */
    pbft_slot_advance(self, slot, out);
}

static bool time_sound(const struct pbft *self, const struct pbft_value *value)
{
    int64_t ahead_ns = TIME_AHEAD_S_MAX * NS_PER_S;
    return value->time >= 0 && (value->time <= self->wall_ns || value->time - self->wall_ns <= ahead_ns);
}

static void hear(struct pbft_say *say, uint64_t view, const struct pbft_value *value)
{
    if (view > say->view)
        *say = (struct pbft_say){view, *value};
}

static bool lacks(const struct pbft *self, const struct pbft_value *value)
{
    return !pbft_value_null(value) && pbft_known_find(self, value->digest) == NULL;
}

static void note_fresh(struct pbft *self, struct pbft_slot *slot)
{
    slot->offer_fresh = true;
    if (self->fresh_from == 0 || slot->number < self->fresh_from)
        self->fresh_from = slot->number;
}

void pbft_fetch_offered(struct pbft *self, struct effects *out)
{
    if (self->fresh_from == 0)
        return;
    uint64_t first = self->fresh_from > self->stable.number ? self->fresh_from : self->stable.number + 1;
    for (uint64_t n = first; n <= self->top; n++) {
        struct pbft_slot *slot = &self->slots[n % self->window];
        if (pbft_slot_known(self, n) == NULL || !slot->offer_fresh)
            continue;
        slot->offer_fresh = false;
        if (n > self->cut.released_to && lacks(self, &slot->offer.value))
            pbft_fetch(self, slot->offer.value.digest, 0, out);
    }
    self->fresh_from = 0;
}

/* Votes beyond the quorum. While the request is missing a COMMIT still tells who has it. */
bool pbft_needless(const void *member, const struct event_message *message)
{
    const struct pbft *self = member;
    const struct pbft_vote *vote = message->body;
    bool commits = message->type == PBFT_COMMIT || message->type == PBFT_COMMITTED;
    if (!commits && message->type != PBFT_PREPARE)
        return false;
    const struct pbft_slot *slot = pbft_slot_known(self, vote->number);
    if (slot == NULL)
        return false;
    return commits ? slot->committed && !lacks(self, &slot->committed_value) : slot->prepared.view >= vote->view;
}

void pbft_on_vote(struct pbft *self, const struct event *event, struct effects *out)
{
    const struct pbft_vote *vote = event->message.body;
    const struct pbft_value value = {{vote->digest0, vote->digest1, vote->digest2, vote->digest3}, vote->time};
    uint32_t from = (uint32_t)spec_member_place(self->spec, event->message.from.node);
    struct pbft_slot *slot = pbft_slot(self, vote->number);
    if (slot == NULL)
        return;
    bool voted = event->message.type != PBFT_COMMITTED;
    if (voted && vote->view < self->view && event->message.type != PBFT_COMMIT)
        return;
    bool primary = voted && vote->view != 0 && pbft_primary_place(self, vote->view) == from;
    switch (event->message.type) {
    case PBFT_PRE_PREPARE:
        if (primary && vote->view == self->view && self->active && time_sound(self, &value)) {
            if (slot->offer.view != self->view)
                note_fresh(self, slot);
            pbft_offer(self, vote->number, &value, false, out);
        }
        if (!primary || vote->view == 1)
            return; /* only in later views does it matter what the primary has accepted */
        hear(&slot->says[from].prepare, vote->view, &value);
        break;
    case PBFT_PREPARE:
        if (!primary)
            hear(&slot->says[from].prepare, vote->view, &value);
        break;
    case PBFT_COMMIT:
        hear(&slot->says[from].commit, vote->view, &value);
        break;
    default:
        if (!slot->says[from].told)
            slot->says[from].told_value = value;
        slot->says[from].told = true;
        break;
    }
    pbft_slot_advance(self, slot, out);
}

static bool all_have_begun(const struct pbft *self)
{
    for (uint32_t i = 0; i < self->member_count; i++)
        if (!self->peers[i].has_begun)
            return false;
    return true;
}

/* Only its votes tell a member's log which request has which number. `lockstep recover` has nothing but that log, and
 * would stop at the first number that the member has learned from others.
 *
 * Votes do not tell what was committed, so after a restart it takes a quorum to execute them again. That quorum may
 * need a member that has missed the start of this instance, and votes only once k+1 others have the same state to give
 * it. While there may be such a member, every number is stored, so that a restart leads back to the same state. */
static void store_learned(struct pbft *self, const struct pbft_slot *slot, struct effects *out)
{
    const struct pbft_say *vote = slot->prepared.view >= slot->accepted.view ? &slot->prepared : &slot->accepted;
    bool voted = vote->view != 0 && pbft_value_equal(&vote->value, &slot->committed_value);
    if ((voted && all_have_begun(self)) || pbft_logged_has_learned(self, slot->number))
        return;
    if (out->level != 0 && out->level < LEVEL_SHARDS)
        return;
    const struct pbft_vote record = pbft_vote_of(0, slot->number, &slot->committed_value);
    if (pbft_disk_full(self))
        self->unlogged = self->unlogged != 0 ? self->unlogged : slot->number;
    else if (voted)
        (void)pbft_store_unhurried(self, PBFT_RECORD_LEARNED, &record, out);
    else
        (void)pbft_store(self, PBFT_RECORD_LEARNED, &record, out);
}

/* NULL: it is not known to be committed. A number of the backlog has no slot any more, so it gets `spare`. */
static const struct pbft_slot *committed_slot(const struct pbft *self, uint64_t number, struct pbft_slot *spare)
{
    const struct pbft_slot *slot = pbft_slot_known(self, number);
    const struct pbft_value *value = pbft_backlog_at(self, number);
    if (value == NULL)
        return slot != NULL && slot->committed ? slot : NULL;
    *spare = (struct pbft_slot){.number = number, .committed = true, .committed_value = *value};
    return spare;
}

/* Makes up for what a full disk left out, unless a checkpoint has covered it meanwhile. */
static void store_unlogged(struct pbft *self, struct effects *out)
{
    if (self->unlogged == 0 || pbft_disk_full(self))
        return;
    uint64_t covered = pbft_newest_claim(self, self->self_place);
    uint64_t number = self->unlogged > covered ? self->unlogged : covered + 1;
    for (uint32_t i = 0; i < PBFT_DELIVERIES_MAX && number <= self->executed; i++, number++) {
        struct pbft_slot spare;
        const struct pbft_slot *slot = committed_slot(self, number, &spare);
        if (slot != NULL)
            store_learned(self, slot, out);
    }
    self->unlogged = number <= self->executed ? number : 0;
    if (self->unlogged != 0)
        effect_again(out);
}

/* At the others' pace of checkpoints a member would never get through its backlog, so there it takes every second one.
 * Even while one is being written, it then executes less than two windows beyond the one before (PBFT_LOGGED_WINDOWS).
 */
static bool takes_checkpoint(const struct pbft *self, uint64_t number)
{
    return number % (number < self->stable.number ? self->window : self->interval) == 0;
}

/* PBFT-3: in the order of numbers, each once. */
void pbft_deliver(struct pbft *self, struct effects *out)
{
    store_unlogged(self, out);
    for (uint32_t i = 0; i < PBFT_DELIVERIES_MAX; i++) {
        uint64_t number = self->executed + 1;
        struct pbft_slot spare;
        const struct pbft_slot *slot = committed_slot(self, number, &spare);
        if (slot == NULL || self->adopt_pending)
            return;
        if (takes_checkpoint(self, number) && self->checkpoint_pending)
            return; /* all members take their checkpoints at the same numbers */
        bool null = pbft_value_null(&slot->committed_value);
        struct pbft_known *known = null ? NULL : pbft_known_find(self, slot->committed_value.digest);
        if (!null && known == NULL)
            return;
        store_learned(self, slot, out);
        if (slot->committed_value.time > self->time_ns)
            self->time_ns = slot->committed_value.time;
        if (null)
            (void)effect_deliver_bytes(out, DELIVER_UPDATE, self->index + 1, self->time_ns, (struct span){0});
        else
            (void)effect_deliver_record(out, self->index + 1, self->time_ns, known->position);
        self->index += null || known->count == 0 ? 1 : known->count;
        self->executed = number;
        if (self->active)
            self->changes_tried = 0;
        if (known != NULL)
            pbft_client_executed(self, known);
        if (takes_checkpoint(self, number))
            pbft_checkpoint_take(self, out);
        else if (number >= self->stable.number)
            pbft_rescue_executed(self, out);
    }
    effect_again(out);
}
