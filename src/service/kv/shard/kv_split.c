/* The commands of a split (kv_shard.h). */
#include "service/kv/lock/kv_lock.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/shard/kv_shard_rules.h"
#include "service/kv/tx/tx_settle.h"
#include "service/kv/wait/kv_wait.h"

/* A shard stays closed for so long. If a transaction is still prepared then, it stays open for so long. */
enum { CLOSED_MS = 1000, REOPENED_MS = 4000 };

enum { HEAD_NUMBERS = 2, NUMBERS_MAX = HEAD_NUMBERS + SPLIT_MEMBERS_MAX + 1 + 3 * SPLIT_MEMBERS_MAX };

struct split_command {
    uint32_t count;                /* without those that are for the node */
    uint32_t numbers[NUMBERS_MAX]; /* the heir, its first slot, and its members */
};

/* False after an answered error. */
static bool read_command(struct kv_call *call, uint32_t count_min, struct split_command *out)
{
    out->count = split_command_decode(call->command, out->numbers, NUMBERS_MAX);
    for (uint32_t i = HEAD_NUMBERS; i < out->count; i++)
        if (out->numbers[i] == 0)
            out->count = i;
    bool malformed = call->nested || out->count < count_min || out->count > HEAD_NUMBERS + SPLIT_MEMBERS_MAX;
    return !kv_call_failed(call, malformed ? "ERR a malformed command of a split" : NULL);
}

static bool may_give_from(const struct kv_shard *shard, uint32_t slot)
{
    return shard->has_range ? slot > shard->first_slot && slot < shard->end_slot : shard->group == 0 && slot == 0;
}

/* The split that the command is about, if its twins are being filled. The first command about an heir begins it. */
static struct kv_split *filling_split(struct kv *kv, const struct split_command *command)
{
    struct kv_shard *shard = &kv->shard;
    struct kv_split *split = &shard->split;
    uint32_t heir = command->numbers[0], slot = command->numbers[1];
    if (heir > split->heir && split->phase != SPLIT_DIVIDED && may_give_from(shard, slot))
        *split = (struct kv_split){.phase = SPLIT_FILLING,
                                   .heir = heir,
                                   .first_slot = slot,
                                   .end_slot = shard->has_range ? shard->end_slot : SLOT_COUNT};
    return split->heir == heir && split->phase == SPLIT_FILLING ? split : NULL;
}

void kv_split_ready(struct kv_call *call)
{
    struct split_command command;
    if (!read_command(call, HEAD_NUMBERS, &command))
        return;
    struct kv_split *split = filling_split(call->kv, &command);
    uint32_t node = call->kv->audit.origin;
    if (split != NULL && !split_nodes_have(&split->ready, node) && split->ready.count < SPLIT_MEMBERS_MAX) {
        split->ready.nodes[split->ready.count++] = node;
        kv_shard_store(call->kv);
    }
    kv_call_ok(call);
}

/* The heir and the first slot name the state that the node has seen, so a late command does nothing. */
static void take_back(struct kv *kv, const struct split_command *command)
{
    struct kv_shard *shard = &kv->shard;
    uint32_t heir = command->numbers[0], first_slot = command->numbers[1], end_slot = command->numbers[2];
    if (heir != shard->split.heir || first_slot != shard->end_slot || first_slot == 0 || end_slot <= first_slot ||
        end_slot > SLOT_COUNT || shard->sheds)
        return;
    shard->end_slot = end_slot;
    kv_shard_settle_splits(kv, heir);
}

void kv_split_cancel(struct kv_call *call)
{
    struct split_command command;
    if (!read_command(call, HEAD_NUMBERS, &command))
        return;
    struct kv_split *split = NULL;
    if (command.count > HEAD_NUMBERS) {
        take_back(call->kv, &command);
    } else if ((split = filling_split(call->kv, &command)) != NULL) {
        split->phase = SPLIT_CANCELLED;
        kv_shard_store(call->kv);
    }
    kv_call_ok(call);
}

void kv_split_confirm(struct kv_call *call)
{
    struct split_command command;
    struct kv_split *split = &call->kv->shard.split;
    if (!read_command(call, 1, &command))
        return;
    if (split->heir == command.numbers[0] && split->phase == SPLIT_DIVIDED) {
        split->phase = SPLIT_CONFIRMED;
        kv_shard_store(call->kv);
    }
    kv_call_ok(call);
}

void kv_split_now(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct split_command command;
    if (!read_command(call, HEAD_NUMBERS + 1, &command))
        return;
    struct kv_split *split = filling_split(kv, &command);
    if (split != NULL) {
        if (split->closed_until_ms + REOPENED_MS <= kv->now_ms || split->closed_until_ms == 0)
            split->closed_until_ms = kv->now_ms + CLOSED_MS;
        kv->shard.due_from = kv->audit.origin;
        kv->shard.due.count = command.count - HEAD_NUMBERS;
        memcpy(kv->shard.due.nodes, command.numbers + HEAD_NUMBERS, kv->shard.due.count * sizeof(uint32_t));
        kv_shard_store(kv);
    }
    kv_call_ok(call);
}

/* ---- dividing ---- */

/* Only a node that has the parent can make a twin, so the parent must still be where the heir was reserved. */
static bool has_members(const struct group_spec *spec, const struct split_nodes *members)
{
    return members->count == spec->member_count &&
           memcmp(members->nodes, spec->members, members->count * sizeof(uint32_t)) == 0;
}

static void stay_parent(struct kv *kv)
{
    struct kv_shard *shard = &kv->shard;
    shard->end_slot = shard->split.first_slot;
    shard->split.phase = SPLIT_DIVIDED;
    shard->split.index = kv->index;
    if (!rule_is_off(kv->spec, SHARD_WAITERS_KEPT))
        kv_wait_hand_back(kv);
}

static void become_heir(struct kv *kv)
{
    struct kv_shard *shard = &kv->shard;
    (void)tx_settle(kv, (struct span){0});
    kv_leases_unbind_all(kv); /* its view of the nodes begins empty, which would end the bound ones */
    kv->figures.expired = kv->figures.evicted = 0; /* the parent has counted those */
    shard->sheds = shard->split.first_slot > 0 || shard->split.end_slot < SLOT_COUNT;
    shard->group = shard->split.heir;
    shard->first_slot = shard->split.first_slot;
    shard->end_slot = shard->split.end_slot;
    shard->born = kv->index;
    shard->split = (struct kv_split){0};
    if (rule_is_off(kv->spec, SHARD_TOKEN_FORGOTTEN))
        kv_token_forget(kv);
    if (rule_is_off(kv->spec, SHARD_TIME_FORGOTTEN))
        kv->now_ns = kv->now_ms = 0;
}

/* A twin may begin from a state of its parent's parent. So it is asked for its slot, and not for its number. */
static bool takes_upper_side(const struct kv *kv)
{
    return kv->spec->is_shard && kv->spec->first_slot >= kv->shard.split.first_slot;
}

static void divide(struct kv *kv)
{
    struct kv_shard *shard = &kv->shard;
    tx_abort_parts(kv);
    shard->has_range = shard->sheds = true;
    shard->shed_db = 0;
    shard->shed_position = 0;
    shard->epoch++;
    if (takes_upper_side(kv))
        become_heir(kv);
    else
        stay_parent(kv);
    kv_shard_store(kv);
}

void kv_split_divide(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct split_command command;
    if (!read_command(call, 1, &command))
        return;
    if (command.count > HEAD_NUMBERS) {
        const uint32_t *numbers = command.numbers;
        kv->shard.split = (struct kv_split){.heir = numbers[0], .first_slot = numbers[1], .end_slot = numbers[2]};
        divide(kv);
    } else if (command.numbers[0] != 0 && kv->shard.split.phase == SPLIT_FILLING &&
               has_members(kv->spec, &kv->shard.due) &&
               (kv->tx.prepared == 0 || rule_is_off(kv->spec, SHARD_PREPARED_IGNORED)))
        divide(kv);
    kv->shard.due.count = 0;
    kv_call_ok(call);
}
