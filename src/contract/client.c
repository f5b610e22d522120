/* The table of messages between clients and members, and the list of answers (client.h). */
#include "contract/client.h"

#include <string.h>

#include "base/panic.h"

enum { ANSWER_HEAD_SIZE = 20 };

static const struct field bundle_fields[] = {MESSAGE_FIELDS(client_bundle, CLIENT_BUNDLE_FIELDS)};
static const struct field answers_fields[] = {MESSAGE_FIELDS(client_answers, CLIENT_ANSWERS_FIELDS)};

const struct message_type client_message_types[CLIENT_MESSAGE_COUNT] = {
    [CLIENT_REQUEST] = MESSAGE_TYPE_PROVEN("CLIENT_REQUEST", client_bundle, bundle_fields, PROOF_MAC),
    [CLIENT_LOOK] = MESSAGE_TYPE_PROVEN("CLIENT_LOOK", client_bundle, bundle_fields, PROOF_MAC),
    [CLIENT_ANSWERS] = MESSAGE_TYPE_PROVEN("CLIENT_ANSWERS", client_answers, answers_fields, PROOF_PAIR),
};

const struct message_table client_messages = {client_message_types, CLIENT_MESSAGE_COUNT};

const struct message_type *client_or_member_type(const struct protocol *protocol, const struct header *header)
{
    if (header->kind == HEADER_CLIENT)
        return message_type_of(&client_messages, header->type);
    return header->kind == HEADER_MESSAGE ? protocol_message(protocol, header->slot, header->type) : NULL;
}

uint8_t *client_answer_add(struct buffer *out, const struct client_answer *answer)
{
    size_t size = answer->lost ? 0 : answer->bytes.size;
    uint8_t *head = buffer_grow(out, ANSWER_HEAD_SIZE + size);
    if (head == NULL)
        return NULL;
    invariant(size < CLIENT_ANSWER_LOST, "an answer's size fits its field");
    store_u64(head, answer->number);
    store_u64(head + 8, answer->index);
    store_u32(head + 16, answer->lost ? CLIENT_ANSWER_LOST : (uint32_t)size);
    return head + ANSWER_HEAD_SIZE;
}

bool client_answer_append(struct buffer *out, const struct client_answer *answer)
{
    uint8_t *bytes = client_answer_add(out, answer);
    if (bytes != NULL && !answer->lost && answer->bytes.size > 0)
        memcpy(bytes, answer->bytes.data, answer->bytes.size);
    return bytes != NULL;
}

bool client_answer_next(struct span *rest, struct client_answer *out)
{
    if (rest->size < ANSWER_HEAD_SIZE)
        return false;
    uint32_t size = load_u32(rest->data + 16);
    *out = (struct client_answer){
        .number = load_u64(rest->data), .index = load_u64(rest->data + 8), .lost = size == CLIENT_ANSWER_LOST};
    size_t bytes = out->lost ? 0 : size;
    if (bytes > rest->size - ANSWER_HEAD_SIZE)
        return false;
    out->bytes = span_of(rest->data + ANSWER_HEAD_SIZE, bytes);
    *rest = span_of(rest->data + ANSWER_HEAD_SIZE + bytes, rest->size - ANSWER_HEAD_SIZE - bytes);
    return true;
}
