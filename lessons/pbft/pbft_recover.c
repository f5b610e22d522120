/* PBFT: a member that may have promised what it does not know any more, its disk being lost or damaged (after Castro02,
 * section 4.3.2: estimation).
 *
 * Until it is whole again it is one of the k. It executes what others committed, and neither votes, nor leads, nor
 * takes part in view changes, nor answers looks. It asks all (RECOVER, with a number that no earlier life used), and
 * each tells in which view it is, its newest checkpoint, and the highest number at which it has voted itself or heard a
 * vote of the asker (REACH).
 *
 * What must not be lost is what its former life said: a number may be committed because it was one of the 2k+1 who had
 * prepared there, and then k others alone, of whom all may fail or lie from now on, keep another request from that
 * number (PBFT-2). So it counts again once it can say for itself what prepared at each such number:
 *
 *   1. All others have answered; let r be the highest number that they told. No vote of the former life above r counts
 *      anywhere, now or later: nobody has heard one, or has voted where one had counted, and none comes after the RECOVER.
 *   2. It has executed everything up to r, so it knows what is committed there. It also has a checkpoint from r
 *      on: the low water marks of others may rest on one that it lost, and a view begins only at a mark that k+1 have
 *      reached. Then it is filled.
 *   3. It asks once more, for views. Whoever goes to view v+1 has seen a quorum on its way to v or beyond. So with w, than
 *      which a quorum answers no more and a quorum no less, the former life voted in views up to w, and what was executed
 *      here was committed in views up to w. Now it says for each number above its low water mark that the request which is
 *      committed there had prepared here in view w. That is as good as true: nothing else can prepare there from the view
 *      on in which it was committed. Others may say an earlier view of the same request, which is no contradiction
 *      (pbft_choose.c).
 *
 * It votes again in views from w+1 on, so it contradicts no vote of its former life. If it is the primary of view w it
 * asks for the next one at once. It may send a second VIEW-CHANGE for w+1: both say the truth about all views before.
 *
 * If one of the others does not answer, or lies about its reach, numbers alone decide. Let h be the low water mark of
 * the former life, which voted up to h + L at most. A quorum held the checkpoint h, or a new view began there and the
 * former life had executed it; then k+1 others had prepared h, so held one at h - L or later. Any 2k+1 answers contain
 * one of these k+1, so the largest of their checkpoints, c, is at least h - L: all that was voted for lies at c + 2L or
 * below, and it counts again once its low water mark is there. k+1 answers of c or more keep a liar from putting it out
 * of reach. So it is before the group's level has REACH, too. That numbers go by without clients, it orders barriers of
 * its own.
 *
 * If more than k members are in this state at once they wait for each other for ever. */
#include "lessons/pbft/pbft_internal.h"

static void ask(struct pbft *self, struct effects *out)
{
    const struct pbft_recover message = {.nonce = self->nonce};
    pbft_to_others(self, PBFT_RECOVER, &message, out);
}

/* Executing takes the regular checkpoints again, but not the extra ones of the former life. */
static bool lacks_checkpoint(const struct pbft *self)
{
    return pbft_cuts_alone(self) && pbft_newest_claim(self, self->self_place) < self->recovery_reach;
}

void pbft_recover_due(struct pbft *self, struct effects *out)
{
    if (!self->forgot)
        return;
    ask(self, out);
    if (!self->filled && self->executed >= self->recovery_reach && lacks_checkpoint(self) &&
        !self->checkpoint_pending && !self->adopt_pending)
        pbft_checkpoint_write(self, out);
}

/* Up to here this member has voted, or has heard that one vote. */
static uint64_t reach_of(const struct pbft *self, uint32_t place)
{
    uint64_t done = self->executed > self->stable.number ? self->executed : self->stable.number;
    for (uint64_t n = self->top; n > done; n--) {
        const struct pbft_slot *slot = pbft_slot_known(self, n);
        if (slot != NULL &&
            (slot->committed || slot->offer.view != 0 || slot->accept_count > 0 || slot->prepared.view != 0 ||
             slot->says[place].prepare.view != 0 || slot->says[place].commit.view != 0))
            return n;
    }
    return done;
}

void pbft_on_recover(struct pbft *self, const struct event *event, struct effects *out)
{
    const struct pbft_recover *message = event->message.body;
    uint32_t from = event->message.from.node, place = (uint32_t)spec_member_place(self->spec, from);
    uint64_t view = self->view > self->vote_from ? self->view : self->vote_from;
    uint64_t number = self->marks[self->mark_count - 1].number;
    if (self->forgot)
        return;
    if (out->level == 0 || out->level >= LEVEL_LIVES) {
        const struct pbft_recovery_reach reach = {message->nonce, view, number, reach_of(self, place)};
        pbft_send(self, from, PBFT_RECOVERY_REACH, &reach, out);
    } else {
        const struct pbft_recovery_marks marks = {message->nonce, view, number};
        pbft_send(self, from, PBFT_RECOVERY_MARKS, &marks, out);
    }
    pbft_pass_primary(self, place, out); /* after the answer, which then lets it vote in the next view */
}

/* ---- what the answers say ---- */

/* An answer than which `no_more` answer no more, and `no_less` no less. */
static bool answer_between(const struct pbft *self, bool of_view, uint32_t no_more, uint32_t no_less, uint64_t *out)
{
    for (uint32_t i = 0; i < self->member_count; i++) {
        uint32_t below = 0, above = 0;
        const struct pbft_answer *answer = &self->peers[i].answer;
        uint64_t value = of_view ? answer->view : answer->number;
        for (uint32_t j = 0; answer->heard && j < self->member_count; j++) {
            const struct pbft_answer *other = &self->peers[j].answer;
            uint64_t another = of_view ? other->view : other->number;
            below += other->heard && another <= value;
            above += other->heard && another >= value;
        }
        *out = value;
        if (below >= no_more && above >= no_less)
            return true;
    }
    return false;
}

bool pbft_recovery_try_end(struct pbft *self, struct effects *out)
{
    if (!self->forgot || self->recovery_bound == 0 || self->stable.number < self->recovery_bound ||
        self->executed < self->stable.number)
        return false;
    self->forgot = false;
    effect_note(out, "votes again from this view on", self->vote_from);
    return true;
}

bool pbft_recovery_counts(const struct pbft *self)
{
    return self->forgot && self->recovery_bound != 0 && self->recovery_reach == UINT64_MAX;
}

/* All others have told it: the highest number at which a vote of the former life may count. */
static bool answers_reach(const struct pbft *self, uint64_t *out)
{
    *out = 0;
    for (uint32_t i = 0; i < self->member_count; i++) {
        const struct pbft_answer *answer = &self->peers[i].answer;
        if (i != self->self_place && !answer->told_reach)
            return false;
        *out = answer->reach > *out ? answer->reach : *out;
    }
    return true;
}

/* ---- counting again ---- */

/* What is committed at each number up to there is known here, and is in a checkpoint. */
static bool is_filled(const struct pbft *self, uint64_t reach)
{
    if (self->executed < reach || lacks_checkpoint(self))
        return false;
    for (uint64_t n = self->stable.number + 1; n <= self->executed; n++) {
        const struct pbft_slot *slot = pbft_slot_known(self, n);
        if (slot == NULL || !slot->committed)
            return false; /* it took over a state that is no stable checkpoint yet */
    }
    return true;
}

void pbft_recover_turn(struct pbft *self, struct effects *out)
{
    if (pbft_recovery_try_end(self, out))
        pbft_store_state(self, out);
    if (!self->forgot || self->filled || self->recovery_reach == UINT64_MAX ||
        (!is_filled(self, self->recovery_reach) && !pbft_ablated(self, PBFT_ABLATION_COUNT_UNFILLED)))
        return;
    self->filled = true;
    self->recovery_reach = self->executed;
    self->nonce++;
    for (uint32_t i = 0; i < self->member_count; i++)
        self->peers[i].answer = (struct pbft_answer){0};
    ask(self, out);
}

/* The record of the state that is stored next holds it. */
static void say_prepared(struct pbft *self, uint64_t number, uint64_t view)
{
    struct pbft_slot *slot = pbft_slot(self, number);
    slot->accepted = slot->prepared = (struct pbft_say){view, slot->committed_value};
    slot->accepted_position = slot->prepared_position = self->last_position + 1;
    pbft_slot_accept_note(slot, view, &slot->committed_value);
}

static void count_again(struct pbft *self, uint64_t view, struct effects *out)
{
    self->forgot = false;
    self->vote_from = view + 1;
    for (uint64_t n = self->stable.number + 1; n <= self->recovery_reach; n++) {
        const struct pbft_slot *slot = pbft_slot_known(self, n);
        if (slot != NULL && slot->committed)
            say_prepared(self, n, view);
    }
    if (self->prepared_top < self->recovery_reach)
        self->prepared_top = self->recovery_reach;
    effect_note(out, "votes again from this view on", self->vote_from);
    if (self->view < view || (self->view == view && pbft_primary_place(self, view) == self->self_place))
        pbft_view_change(self, self->vote_from, out);
    else
        pbft_store_state(self, out);
}

static void hear(struct pbft *self, const struct event *event, uint64_t nonce, const struct pbft_answer *answer,
                 struct effects *out)
{
    uint64_t view, number;
    if (!self->forgot || nonce != self->nonce || answer->number > UINT64_MAX / 2 || answer->view > UINT64_MAX / 2)
        return;
    self->peers[spec_member_place(self->spec, event->message.from.node)].answer = *answer;
    if (!self->filled && self->recovery_reach == UINT64_MAX && answers_reach(self, &number))
        self->recovery_reach = number;
    if (!answer_between(self, true, self->quorum, self->quorum, &view))
        return;
    if (self->filled) {
        count_again(self, view, out);
    } else if (self->recovery_bound == 0 && answer_between(self, false, self->quorum, self->k + 1, &number)) {
        self->recovery_bound = number + 2 * self->window;
        self->vote_from = view + 1;
        effect_note(out, "knows from where it may vote again", self->recovery_bound);
    }
}

void pbft_on_recovery_marks(struct pbft *self, const struct event *event, struct effects *out)
{
    const struct pbft_recovery_marks *message = event->message.body;
    const struct pbft_answer answer = {.heard = true, .view = message->view, .number = message->number};
    hear(self, event, message->nonce, &answer, out);
}

void pbft_on_recovery_reach(struct pbft *self, const struct event *event, struct effects *out)
{
    const struct pbft_recovery_reach *message = event->message.body;
    const struct pbft_answer answer = {true, true, message->view, message->number, message->reach};
    hear(self, event, message->nonce, &answer, out);
}

void pbft_forget(struct pbft *self, uint64_t nonce)
{
    self->forgot = true;
    self->nonce = nonce;
    self->recovery_bound = 0;
    self->recovery_reach = UINT64_MAX;
    self->filled = false;
}
