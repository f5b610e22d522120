/* Making a long row at once (items.h). Items that come in any order are piled up and sorted, and are then laid into
 * full leaves. That takes a fraction of the time of inserting each, and some times their memory meanwhile.
 *
 * As with rows, nothing here fails, and the work that is counted follows from the items alone. */
#ifndef LOCKSTEP_SERVICE_KV_ITEMS_PILE_H
#define LOCKSTEP_SERVICE_KV_ITEMS_PILE_H

#include "service/kv/store/items.h"

/* Empty: {pool}. All its keys have the same first byte, and heads of at most 40. */
struct item_pile {
    struct item_pool *pool;
    struct buffer bytes, places;
    size_t count;
};

/* An item takes so much of a pile's size beside its key and value. The size must stay below PILE_BYTES_MAX. */
enum { PILE_ITEM_BYTES = 20, PILE_BYTES_MAX = 1 << 30 };

static inline size_t items_pile_size(const struct item_pile *pile)
{
    return pile->bytes.size + pile->places.size;
}

void items_pile_add(struct item_pile *pile, const struct item_key *key, struct span value);
/* By their keys. Items with equal keys keep their order. */
void items_pile_sort(struct item_pile *pile);
/* Valid until the next item is added. */
struct item items_pile_at(const struct item_pile *pile, size_t place);
/* It is empty afterwards. */
void items_pile_free(struct item_pile *pile);

/* Appends items to a row, which has the last of them only after items_lay_end. */
enum { LAYER_BYTES = 1500 };
struct items_layer {
    struct items *row;
    uint16_t count, size;
    uint16_t offsets[LAYER_BYTES / 3];
    uint8_t bytes[LAYER_BYTES];
};

static inline void items_lay_begin(struct items_layer *layer, struct items *row)
{
    layer->row = row;
    layer->count = layer->size = 0;
}

void items_lay(struct items_layer *layer, struct item item);
void items_lay_end(struct items_layer *layer);

/* Appends all items of `tail`, which is empty afterwards. */
void items_join(struct items *row, struct items *tail);

#endif
