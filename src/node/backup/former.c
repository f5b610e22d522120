/* Forgetting the former cluster (former.h). */
#include "node/backup/former.h"

#include "node/backup/backup_rules.h"
#include "node/backup/marker_internal.h"
#include "service/broker/broker_wire.h"
#include "service/directory/directory_shards.h"
#include "service/kv/kv.h"
#include "service/kv/shard/kv_shard_state.h"
#include "service/names/names.h"
#include "service/names/names_rules.h"

struct kv *member_keyspace(const struct member *member)
{
    return member->service == &kv_service ? member->service_self
                                          : kv_groups_keyspace(member->service, member->service_self);
}

uint32_t member_slots_end(const struct member *member)
{
    const struct kv *kv = member_keyspace(member);
    return kv != NULL && kv_shard_of(kv)->has_range ? kv_shard_of(kv)->end_slot : SLOT_COUNT;
}

/* Numbered calls can only go on where caller and callee have stopped at the same instant. Those of the key-value
 * service never go on, since they carry letters about transactions that have been settled. */
static bool calls_go_on(const void *context, uint32_t caller)
{
    const struct refounding *refounding = context;
    const struct directory_group *group = directory_find_number(&refounding->directory, caller);
    return refounding->at_one_point && group != NULL && !directory_is_shard(group) &&
           strcmp(group->service, kv_service.name) != 0;
}

/* For services whose clients remember what the former cluster has given out: revisions, packet identifiers, and
 * the numbers of messages. */
static void tell_service(struct member *member, uint16_t op, const struct refounding *refounding)
{
    uint8_t argument[ARGUMENT_HEADER_SIZE + 16];
    uint32_t size = op == BROKER_OP_REFOUND ? 16 : 8;
    store_u32(argument, size);
    store_u64(argument + ARGUMENT_HEADER_SIZE, (uint64_t)refounding->wall_ns);
    store_u64(argument + ARGUMENT_HEADER_SIZE + 8, refounding->routed_serial);
    const struct delivery delivery = {
        .index = member->state_index,
        .time_ns = member->state_time_ns,
        .command = {.op = op, .argc = 1, .arguments = span_of(argument, ARGUMENT_HEADER_SIZE + size)}};
    buffer_clear(&member->reply);
    member->service->deliver(member->service_self, &delivery, &(struct service_out){.reply = &member->reply});
}

struct tx_settled member_forget_former_cluster(struct member *member, const struct refounding *refounding)
{
    struct kv *kv = member_keyspace(member);
    struct tx_settled settled = {0};
    member_speech_forget_nodes(member);
    session_table_clear(&member->sessions);
    if (kv != NULL && !rules_include(refounding->rules_off, SAFEGUARD_FORMER_TRANSACTIONS))
        settled = tx_settle(kv, buffer_span(&refounding->commits));
    if (strcmp(member->service->name, NAMES_SERVICE) == 0 &&
        !rules_include(refounding->rules_off, SAFEGUARD_NAMES_RAISED))
        tell_service(member, NAMES_OP_REFOUND, refounding);
    if (strcmp(member->service->name, BROKER_SERVICE) == 0)
        tell_service(member, BROKER_OP_REFOUND, refounding);
    if (!calls_go_on(refounding, member->spec->group))
        member_speech_give_up_calls(member);
    if (!rules_include(refounding->rules_off, SAFEGUARD_FORMER_CALLS))
        member_speech_forget_callers(member, calls_go_on, refounding);
    return settled;
}
