/* Garbage collection of independent checkpoints (checkpoints.h): Wang, Chung, Lin and Fuchs, "Checkpoint space
 * reclamation for uncoordinated checkpointing in message-passing systems" (TPDS 1995).
 *
 * Discarding only what lies before the recovery line of a crash of all would keep every checkpoint of a domino. But a
 * rollback has the same effect as those of its causes taken one by one. So a checkpoint that is there now can be on a
 * future line only if it is on one of N lines: those that result when one process goes back to its newest checkpoint.
 *
 * A process that has many checkpoints asks the others for theirs, computes those lines, and discards what is on none of
 * them. The reports need not be recent, but they must know of the same rollbacks. */
#include "lessons/recover/checkpoints_member.h"

static void take_report(struct cp_survey *survey, const struct cp_durable *durable)
{
    *survey = (struct cp_survey){.count = durable->count};
    memcpy(survey->epochs, durable->epochs, sizeof survey->epochs);
    for (uint32_t i = 0; i < durable->count; i++) {
        survey->kept[i].number = durable->checkpoints[i].number;
        memcpy(survey->kept[i].depends, durable->checkpoints[i].depends, sizeof survey->kept[i].depends);
    }
}

/* Leaves out the newest checkpoints while they depend on what follows a checkpoint that its process has not reported.
 * False: some process has none left. */
static bool close_surveys(struct cp_survey *surveys, uint32_t count)
{
    for (bool again = true; again;) {
        again = false;
        for (struct cp_survey *each = surveys; each < surveys + count; each++)
            for (uint32_t i = 0; i < count; i++) {
                if (each->kept[each->count - 1].depends[i] <= surveys[i].kept[surveys[i].count - 1].number + 1)
                    continue;
                if (--each->count == 0)
                    return false;
                again = true;
            }
    }
    return true;
}

/* The place in its list to which `own` goes back when `crashed` does; its count if it stays where it is. */
static uint32_t on_line(const struct cp_survey *surveys, uint32_t count, uint32_t crashed, uint32_t own)
{
    uint32_t line[CP_PLACES];
    for (uint32_t i = 0; i < count; i++)
        line[i] = surveys[i].count - (i == crashed);
    for (bool again = true; again;) {
        again = false;
        for (uint32_t from = 0; from < count; from++)
            for (uint32_t to = 0; to < count && line[from] < surveys[from].count; to++) {
                uint32_t at = line[to] - (line[to] == surveys[to].count);
                if (at > 0 && surveys[to].kept[at].depends[from] > surveys[from].kept[line[from]].number) {
                    line[to] = at - 1;
                    again = true;
                }
            }
    }
    return line[own];
}

/* A bit for each of the own checkpoints that a rollback may still need. */
static uint64_t find_needed(struct cp_member *self)
{
    struct cp_survey *surveys = self->surveys, *own = &surveys[self->place];
    uint32_t count = self->spec->member_count;
    for (uint32_t i = 0; i < count; i++)
        if (memcmp(surveys[i].epochs, own->epochs, sizeof own->epochs) != 0)
            return UINT64_MAX;
    if (!close_surveys(surveys, count))
        return UINT64_MAX;
    uint64_t needed = UINT64_MAX << (own->count - 1);
    for (uint32_t crashed = 0; crashed < count && !cp_ablated(self, false, CHECKPOINTS_ONLY_NEWEST_KEPT); crashed++)
        needed |= UINT64_C(1) << on_line(surveys, count, crashed, self->place);
    return needed;
}

static void collect(struct cp_member *self, struct effects *out)
{
    struct cp_durable *durable = &self->durable;
    for (uint32_t i = 0; i < self->spec->member_count; i++)
        if (i != self->place && self->surveys[i].count == 0)
            return;
    take_report(&self->surveys[self->place], durable);
    uint64_t needed = find_needed(self);
    uint32_t count = 0;
    memset(self->surveys, 0, self->spec->member_count * sizeof *self->surveys);
    for (uint32_t i = 0; i < durable->count; i++)
        if ((needed >> i & 1) != 0)
            durable->checkpoints[count++] = durable->checkpoints[i];
    if (count == durable->count)
        return;
    effect_note(out, "discards # checkpoints", durable->count - count);
    durable->count = count;
    cp_store(self, out);
}

void cp_survey(struct cp_member *self, struct effects *out)
{
    if (self->coordinated || self->durable.count < CHECKPOINTS_SURVEY_FROM)
        return;
    for (uint32_t to = 0; to < self->spec->member_count; to++)
        if (to != self->place)
            cp_tell(self, to, CP_SURVEY, &(struct cp_decision){self->passing.present.number}, out);
    collect(self, out);
}

void cp_on_survey_message(struct cp_member *self, uint32_t from, const struct event_message *message,
                          struct effects *out)
{
    struct cp_durable reported;
    if (message->type == CP_SURVEY) {
        cp_tell(self, from, CP_KEPT, &(struct cp_state){cp_encode_durable(self, out)}, out);
    } else if (cp_decode_durable(self, ((const struct cp_state *)message->body)->words, &reported)) {
        take_report(&self->surveys[from], &reported);
        collect(self, out);
    }
}
