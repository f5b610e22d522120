/* A fresh set, sorted set or hash that gets many members at once.
 *
 * Once the value is indexed, the items of its SECTION_NAMED are piled up instead of inserted (items_pile.h). The value
 * is then empty until the draft is *settled*, which its type does. A pile needs more memory than a row. So where the
 * group has too little to spare, the draft is settled early and takes the rest one by one: piling makes no command
 * fail. */
#ifndef LOCKSTEP_SERVICE_KV_DRAFT_H
#define LOCKSTEP_SERVICE_KV_DRAFT_H

#include "service/kv/call/kv_value.h"
#include "service/kv/store/items_pile.h"

struct kv_draft {
    struct kv_value value;
    struct item_pile pile;
    size_t pile_size_max; /* for which there is memory */
    bool piles_no_more;
    bool has_repeats; /* a name was added twice; this is known once it is settled */
    /* The score of a member that is added again. NULL: the first one stays. */
    double (*merge)(const void *context, double so_far, double score);
    const void *context;
};

static inline struct kv_draft kv_draft_begin(struct kv *kv, enum kv_type type)
{
    return (struct kv_draft){.value = kv_value_fresh(kv, type), .pile.pool = &kv->pool};
}

/* Whether whole ranges of items may be sorted or sifted in one go, which counts as other work than taking them one by
 * one, and may read more of a cold row. */
bool kv_works_in_bulk(const struct kv *kv);

/* True: the next item, of about so many bytes, is to be added to the pile. False: the draft is to be settled, and the
 * item is put into the value. */
bool kv_draft_piles(struct kv_call *call, struct kv_draft *draft, size_t bytes);

/* Lays the pile into the value, as its SECTION_NAMED. Of items with equal keys, `choose` makes one; it gets their
 * places in the pile, and eight bytes that it may use for the value. With NULL, the first is taken. */
typedef struct span kv_draft_choice(const struct kv_draft *draft, size_t begin, size_t end, uint8_t bytes[8]);
void kv_draft_lay(struct kv_draft *draft, kv_draft_choice *choose);

void kv_draft_free(struct kv_draft *draft);

#endif
