/* The fingerprint of a global state: the sum of those of its parts, under the renaming that makes it smallest. */
#include "base/hash.h"
#include "lab/explore/explore_internal.h"

static void hash_used(struct explorer *x, const struct used *used)
{
    const uint64_t *words = memcpy(x->used_words, used, sizeof *used);
    x->used_hash = (struct fingerprint){hash_mix(UINT64_C(0x452821e638d01377) + words[1], words[0]),
                                        hash_mix(UINT64_C(0xbe5466cf34e90c6c) + words[1], words[0])};
}

/* Only in a channel that keeps the order does it matter where a message is. Factors are odd, and so invertible. */
static void hash_behind(struct explorer *x)
{
    for (uint32_t behind = 0; behind < EXPLORE_FLYING_MAX; behind++) {
        const struct fingerprint drawn = {hash_mix(UINT64_C(0xc0ac29b7c97c50dd), behind) | 1,
                                          hash_mix(UINT64_C(0xd1310ba698dfb5ac), behind) | 1};
        x->behind_factors[behind] = x->config.fifo ? drawn : (struct fingerprint){1, 1};
    }
}

static void hash_done(struct explorer *x)
{
    for (uint32_t done = 1; done < 1u << x->config.nodes; done++) {
        for (uint32_t permutation = 0; permutation < x->permutation_count; permutation++) {
            uint32_t renamed = 0;
            for (uint32_t i = 0; i < x->config.nodes; i++)
                renamed |= (done >> x->permutations[permutation][i] & 1) << i;
            x->done_hashes[done][permutation] = (struct fingerprint){hash_mix(UINT64_C(0x3f84d5b5b5470917), renamed),
                                                                     hash_mix(UINT64_C(0x9216d5d98979fb1b), renamed)};
        }
    }
}

void explore_orbits_begin(struct explorer *x)
{
    hash_used(x, &(struct used){0});
    hash_behind(x);
    hash_done(x);
}

/* All of a state but what is under way: its budgets, and by renaming its members, its ghost and who is done. What it
 * does not have counts as zeros, so that all sums have one length. */
enum { JOINT_PARTS = EXPLORE_NODES_MAX + 2 };
struct joint {
    struct fingerprint used;
    const struct fingerprint *parts[JOINT_PARTS];
};

static void joint_of(struct explorer *x, const struct state *state, struct joint *joint)
{
    const struct fingerprint *zeros = x->done_hashes[0];
    const uint64_t *ghosts = (const uint64_t *)(const void *)x->ghost_hashes.bytes;
    if (memcmp(&state->used, x->used_words, sizeof state->used) != 0)
        hash_used(x, &state->used);
    joint->used = x->used_hash;
    joint->parts[0] = x->done_hashes[state->done];
    joint->parts[1] = x->config.property != NULL ? hashes_at(x, ghosts[state->ghost]) : zeros;
#pragma GCC unroll 8
    for (uint32_t i = 0; i < EXPLORE_NODES_MAX; i++)
        joint->parts[2 + i] = i < x->config.nodes ? hashes_at(x, kept_node(x, state->nodes[i])->hashes) : zeros;
}

static struct fingerprint joint_sum(const struct joint *joint, uint32_t permutation)
{
    struct fingerprint sum = joint->used;
#pragma GCC unroll 8
    for (uint32_t i = 0; i < JOINT_PARTS; i++)
        sum = fingerprint_add(sum, joint->parts[i][permutation]);
    return sum;
}

/* Lists the renamings under which the high words have the smallest sum, and returns how many they are. Two passes
 * without branches, which nothing could predict. */
static uint32_t joint_least(const struct joint *joint, uint32_t permutation_count, uint32_t *least)
{
    uint64_t highs[EXPLORE_PERMUTATIONS_MAX], smallest = UINT64_MAX;
    uint32_t count = 0;
    for (uint32_t permutation = 0; permutation < permutation_count; permutation++) {
        uint64_t high = joint->used.high;
#pragma GCC unroll 8
        for (uint32_t i = 0; i < JOINT_PARTS; i++)
            high += joint->parts[i][permutation].high;
        highs[permutation] = high;
        smallest = high < smallest ? high : smallest;
    }
    for (uint32_t permutation = 0; permutation < permutation_count; permutation++) {
        least[count] = permutation;
        count += highs[permutation] == smallest;
    }
    return count;
}

static struct fingerprint flying_sum(const struct explorer *x, const struct state *state, uint32_t permutation)
{
    struct fingerprint sum = {0, 0};
    uint32_t behind = 0, before = UINT32_MAX; /* how many messages are in front in its channel; that of the last */
    for (uint32_t i = 0; i < state->flying_count; i++) {
        const struct kept_message *message = kept_message(x, state->flying[i]);
        uint32_t channel = (uint32_t)message->from << 8 | message->to;
        behind = (behind + 1) * (channel == before);
        before = channel;
        const struct fingerprint print = hashes_at(x, message->hashes)[permutation], by = x->behind_factors[behind];
        sum = fingerprint_add(sum, (struct fingerprint){print.low * by.low, print.high * by.high});
    }
    return sum;
}

/* What is under way is looked at only under the renamings that make the members smallest, mostly one. Each state of the
 * orbit is the outcome of equally many renamings, so those that give the smallest tell its size. */
void explore_orbit(struct explorer *x, const struct state *state, struct orbit *orbit)
{
    struct joint parts;
    joint_of(x, state, &parts);
    uint32_t least[EXPLORE_PERMUTATIONS_MAX];
    least[0] = 0; /* gcc -O1 cannot see that there is always a permutation */
    uint32_t count = joint_least(&parts, x->permutation_count, least), smallest = 1;
    orbit->permutation = least[0];
    orbit->joint = joint_sum(&parts, least[0]);
    if (count == 1 && x->config.reduction) /* which asks for no more */
        return;
    orbit->whole = fingerprint_add(orbit->joint, flying_sum(x, state, least[0]));
    for (uint32_t i = 1; i < count; i++) {
        struct fingerprint joint = joint_sum(&parts, least[i]);
        struct fingerprint whole = fingerprint_add(joint, flying_sum(x, state, least[i]));
        if (joint.low < orbit->joint.low || (joint.low == orbit->joint.low && fingerprint_less(whole, orbit->whole))) {
            *orbit = (struct orbit){.joint = joint, .whole = whole, .permutation = least[i]};
            smallest = 0;
        }
        smallest += fingerprint_equal(whole, orbit->whole);
    }
    orbit->size = x->permutation_count / smallest;
}
