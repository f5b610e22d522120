/* The claims of other groups (kv_claims.h). One row belongs to the format of checkpoints:
 *
 *   claims   prefix -> u32 number of the group, u8 whether it hides keys
 *
 * A closed group has a claim to the empty prefix, with the number 0. */
#include "service/kv/shard/kv_claims.h"

#include "base/hash.h"
#include "base/panic.h"
#include "service/directory/directory.h"
#include "service/kv/store/kv_row.h"

#define ROW "claims"

enum { CLAIM_SIZE = 5 };

void kv_claims_load(struct kv *kv)
{
    struct kv_claims *others = &kv->shard.others;
    const struct directory *directory = kv->directory;
    const struct items row = kv_row_items(kv, ROW);
    *others = (struct kv_claims){.exist = items_count(&row) > 0};
    struct items_cursor cursor = items_from(&row, 0);
    for (struct item claim; items_next(&cursor, &claim) && claim.value.size == CLAIM_SIZE;) {
        others->newest = load_u32(claim.value.data) > others->newest ? load_u32(claim.value.data) : others->newest;
        others->digest = hash_mix(others->digest + 1, load_u32(claim.value.data)) >> 1;
        others->hidden_by = claim.value.data[4] != 0 ? load_u32(claim.value.data) : others->hidden_by;
        others->take_all |= claim.key.size == 0;
    }
    if (directory != NULL && directory->prefix_count > 0)
        *others = (struct kv_claims){.exist = true, .newest = directory_newest_prefix(directory, (struct span){0})};
}

void kv_follow_directory(void *self, const struct directory *directory)
{
    ((struct kv *)self)->directory = directory;
    kv_claims_load(self);
}

/* Whatever stands between a key and a prefix of it begins with that prefix too. So if the last claim that is not behind
 * the key does not cover it, only a claim to what the two have in common can. */
bool kv_key_is_claimed(const struct kv *kv, struct span key)
{
    if (!kv->shard.others.exist)
        return false;
    if (kv->directory != NULL)
        return directory_owner(kv->directory, key) != NULL;
    const struct items row = kv_row_items(kv, ROW);
    for (uint64_t rank; !items_search(&row, &(struct item_key){.tail = key}, &rank, NULL);) {
        if (rank == 0)
            return false;
        struct span before = items_at(&row, rank - 1).key;
        size_t common = 0;
        while (common < before.size && common < key.size && before.data[common] == key.data[common])
            common++;
        invariant(common < key.size, "KV-CLAIMS the row is sorted");
        key.size = common;
    }
    return true;
}

bool kv_awaits_inheritance(const struct kv *kv)
{
    return kv->directory == NULL && kv->spec->group != 0 && !kv->spec->is_shard &&
           kv_row_count(kv, KV_ROW_INHERITED) == 0;
}

bool kv_claim_at(const struct kv *kv, uint64_t rank, uint32_t *number)
{
    const struct items row = kv_row_items(kv, ROW);
    if (rank >= items_count(&row))
        return false;
    *number = load_u32(items_at(&row, rank).value.data);
    return true;
}

uint32_t kv_claim_to(const struct kv *kv, struct span prefix)
{
    struct span value;
    return kv_row_get(kv, ROW, (struct item_key){.tail = prefix}, &value) ? load_u32(value.data) : 0;
}

void kv_claim_enter(struct kv *kv, struct span prefix, uint32_t number, bool hides_keys)
{
    uint8_t value[CLAIM_SIZE] = {[4] = hides_keys};
    store_u32(value, number);
    kv_row_put(kv, ROW, (struct item_key){.tail = prefix}, span_of(value, sizeof value));
    kv_claims_load(kv);
}

void kv_claim_remove(struct kv *kv, uint32_t number)
{
    struct kv_row_walk walk = kv_row_walk(kv, ROW, (struct item_key){0});
    for (struct item claim; kv_row_next(&walk, &claim);)
        if (claim.key.size > 0 && load_u32(claim.value.data) == number)
            (void)kv_row_remove(kv, ROW, (struct item_key){.tail = claim.key});
    kv_claims_load(kv);
}
