/* The tables of messages and records (rpc_messages.h). */
#include "lib/protocol/call/rpc_messages.h"

static const struct field about_fields[] = {MESSAGE_FIELDS(rpc_about, RPC_ABOUT_FIELDS)};
static const struct field probe_fields[] = {MESSAGE_FIELDS(rpc_probe, RPC_PROBE_FIELDS)};
static const struct field locate_fields[] = {MESSAGE_FIELDS(rpc_locate, RPC_LOCATE_FIELDS)};
static const struct field request_fields[] = {MESSAGE_FIELDS(rpc_request, RPC_REQUEST_FIELDS)};
static const struct field result_fields[] = {MESSAGE_FIELDS(rpc_result, RPC_RESULT_FIELDS)};
static const struct field epoch_fields[] = {MESSAGE_FIELDS(rpc_epoch, RPC_EPOCH_FIELDS)};
static const struct field seek_fields[] = {MESSAGE_FIELDS(rpc_seek, RPC_SEEK_FIELDS)};
static const struct field logged_fields[] = {MESSAGE_FIELDS(rpc_logged, RPC_LOGGED_FIELDS)};
static const struct field completed_fields[] = {MESSAGE_FIELDS(rpc_completed, RPC_COMPLETED_FIELDS)};
static const struct field reference_fields[] = {MESSAGE_FIELDS(rpc_reference, RPC_REFERENCE_FIELDS)};

#define ROW(name, structure) [RPC_##name] = MESSAGE_TYPE(#name, rpc_##structure, structure##_fields),
const struct message_type rpc_message_types[RPC_MESSAGES] = {RPC_MESSAGE_LIST(ROW)};

const struct message_type rpc_record_types[RPC_RECORDS] = {
    [RPC_RECORD_CALLING] = MESSAGE_TYPE("CALLING", rpc_logged, logged_fields),
    [RPC_RECORD_SETTLED] = MESSAGE_TYPE("SETTLED", rpc_logged, logged_fields),
    [RPC_RECORD_PROMISED] = MESSAGE_TYPE("PROMISED", rpc_request, request_fields),
    [RPC_RECORD_COMPLETED] = MESSAGE_TYPE("COMPLETED", rpc_completed, completed_fields),
    [RPC_RECORD_REMEMBERED] = MESSAGE_TYPE("REMEMBERED", rpc_completed, completed_fields),
};

static const struct message_type reference_type = MESSAGE_TYPE("REFERENCE", rpc_reference, reference_fields);

void rpc_reference_write(const struct rpc_reference *reference, uint8_t out[RPC_REFERENCE_SIZE])
{
    uint8_t head[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    message_encode(&reference_type, reference, head, &tail);
    memcpy(out, head, RPC_REFERENCE_SIZE);
}

bool rpc_reference_read(struct span bytes, struct rpc_reference *out)
{
    return message_decode(&reference_type, bytes, out) && out->node != 0 && out->life != 0;
}
