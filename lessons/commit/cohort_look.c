/* A cohort's invariants, and its state for people and for the explorer (cohort.h). */
#include "contract/text.h"
#include "lessons/commit/cohort.h"

/* One step may end a transaction and take up the next. */
static const char *check_step(const struct cohort_standing *before, const struct cohort_standing *now)
{
    bool was_prepared = cohort_state_is_prepared(before->state);
    if (now->number < before->number || now->committed < before->committed)
        return "COH-1 a member went back to an older transaction";
    if (now->committed > before->committed && (!was_prepared || now->committed != before->number))
        return "AC3 committed without having voted so";
    if (now->number > before->number)
        return NULL;
    if (now->coordinator != before->coordinator)
        return "COH-1 a member took up two transactions of one number";
    if (!was_prepared && before->state != COHORT_INIT && now->state != before->state)
        return "AC2 a decision changed";
    return now->state < before->state && now->state <= COHORT_READY ? "AC-D a promise was taken back" : NULL;
}

const char *cohort_check(void *state)
{
    struct cohort *self = state;
    if (self->inert || !self->started)
        return NULL;
    const char *wrong = check_step(&self->checked, &self->standing);
    self->checked = self->standing;
    if (wrong == NULL && cohort_is_prepared(self) && self->ready_position == 0)
        return "AC-D READY without a record";
    return wrong != NULL ? wrong : self->rules->check(self);
}

static const char *role_of(const struct cohort *self)
{
    if (self->inert)
        return "inert";
    if (cohort_is_decided(self))
        return "idle";
    if (self->blocked)
        return "blocked";
    return self->leads ? "coordinator" : "participant";
}

void cohort_status(const void *state, struct member_status *out)
{
    const struct cohort *self = state;
    uint64_t index = self->log.index;
    *out = (struct member_status){.role = role_of(self), .term = self->incarnation, .voter = !self->inert};
    out->orderer = self->inert ? 0 : self->spec->self;
    out->commit_index = out->applied_index = out->last_index = index;
}

static void print_number(const char *name, uint64_t value, struct text *out)
{
    text_add(out, name);
    text_add_u64(out, value);
}

void cohort_print_set(const struct cohort *self, const char *name, uint64_t set, struct text *out)
{
    text_add(out, " ");
    text_add(out, name);
    const char *before = "=";
    for (uint32_t place = 0; place < self->spec->member_count; place++) {
        if ((set & cohort_bit(place)) != 0) {
            print_number(before, self->spec->members[place], out);
            before = ",";
        }
    }
    text_add(out, *before == '=' ? "=none" : "");
}

void cohort_print(const void *state, struct text *out)
{
    const struct cohort *self = state;
    const struct cohort_standing *standing = &self->standing;
    uint8_t shown = standing->number > 0 ? standing->state : COHORT_INIT;
    text_add(out, "state=");
    text_add(out, commit_state_name(shown, standing->coordinator == self->spec->self));
    print_number(" transaction=", standing->number, out);
    text_add(out, " role=");
    text_add(out, role_of(self));
    if (!cohort_is_decided(self)) {
        print_number(" epoch=", standing->epoch, out);
        self->rules->print(self, out);
    }
    print_number(" delivered=", self->log.index, out);
    print_number(" queued=", self->queue.count, out);
    print_number(" written=", self->log.written, out);
    print_number(" stored=", self->log.stored, out);
}

/* Times are left out: they decide nothing but when a service says that something expires. Places decide who leads, so
 * no renaming is followed. */
void cohort_canonical(const void *state, struct canon *out)
{
    const struct cohort *self = state;
    const bool flags[] = {self->started, self->inert, self->asking, self->serves, self->leads, self->blocked};
    canon_bytes(out, flags, sizeof flags);
    canon_u64(out, self->incarnation);
    canon_u64(out, self->standing.number);
    canon_node(out, self->standing.coordinator);
    canon_u8(out, self->standing.state);
    canon_u64(out, self->standing.epoch);
    canon_u64(out, self->standing.committed);
    canon_u64(out, self->untold);
    canon_position(out, self->forced, self->log.stored);
    canon_record(out, self->ready_position);
    if (self->asking)
        canon_bundle(out, buffer_span(&self->bundle));
    commit_queue_canonical(&self->queue, out);
    commit_log_canonical(&self->log, out);
    self->rules->canonical(self, out);
}
