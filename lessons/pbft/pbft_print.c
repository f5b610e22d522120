/* PBFT: a member's state for people. */
#include "contract/text.h"
#include "lessons/pbft/pbft_internal.h"
#include "protocol/print_number.h"

void pbft_print(const void *member, struct text *out)
{
    const struct pbft *self = member;
    uint32_t accepted = 0, prepared = 0, committed = 0;
    for (uint64_t n = self->executed + 1; n <= self->top; n++) {
        const struct pbft_slot *slot = pbft_slot_known(self, n);
        accepted += slot != NULL && slot->accepted.view == self->view;
        prepared += slot != NULL && slot->prepared.view == self->view;
        committed += slot != NULL && slot->committed;
    }
    text_add(out, "role=");
    text_add(out, self->forgot ? "forgot" : !self->active ? "changing" : pbft_leads(self) ? "primary" : "backup");
    print_number(out, "view", self->view);
    print_number(out, "executed", self->executed);
    print_number(out, "index", self->index);
    print_number(out, "stable", self->stable.number);
    print_number(out, "next", self->next);
    print_number(out, "accepted", accepted);
    print_number(out, "prepared", prepared);
    print_number(out, "committed", committed);
    print_number(out, "written", self->last_position);
    print_number(out, "stored", self->stored_position);
    if (self->checkpoint_pending)
        text_add(out, " checkpoint=pending");
    if (self->adopt_pending)
        text_add(out, " adopts=yes");
    if (pbft_disk_full(self))
        text_add(out, " disk=full");
}
