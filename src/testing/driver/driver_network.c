/* The messages of a test, from SEND to MESSAGE. */
#include "base/array.h"
#include "testing/driver/driver_internal.h"

/* A message's bytes: its fields, then a run of stored records. */
static struct span message_bytes(struct driver *driver, const struct driver_member *member,
                                 const struct effect_send *send)
{
    if (send->records_first == 0)
        return driver_keep(driver, send->head, send->tail);
    struct buffer tail;
    buffer_init(&tail, driver->heap);
    bool room = buffer_append(&tail, send->tail.data, send->tail.size);
    for (uint64_t position = send->records_first; room && position <= send->records_last; position++) {
        const struct driver_record *record = driver_record(member, position);
        uint8_t prefix[RECORD_PREFIX_SIZE];
        record_prefix_write(prefix, (uint32_t)record->bytes.size, record->type, record->slot);
        room = buffer_append(&tail, prefix, sizeof prefix) &&
               buffer_append(&tail, record->bytes.data, record->bytes.size);
    }
    invariant(room, "the test's heap is large enough");
    struct span kept = driver_keep(driver, send->head, buffer_span(&tail));
    buffer_free(&tail);
    return kept;
}

void driver_post(struct driver *driver, struct driver_message message)
{
    invariant(driver->message_count < DRIVER_MESSAGES_MAX, "messages do not pile up in a test");
    driver->messages[driver->message_count++] = message;
}

/* Whatever is told, the lives that its sender knows are told first, as node/ does. */
static void leave_or_hold(struct driver *driver, struct driver_member *member, struct driver_message message)
{
    if (message.after > member->stored) {
        bool room = array_append(driver->heap, &member->held, &member->held_count, &member->held_capacity, message);
        invariant(room, "the test's heap is large enough");
        return;
    }
    message.after = 0;
    memcpy(message.lives, member->lives, sizeof message.lives);
    driver_post(driver, message);
}

void driver_send(struct driver *driver, struct driver_member *member, const struct effect_send *send)
{
    member->sends += send->to_count;
    for (uint32_t i = 0; i < send->to_count; i++) {
        const struct driver_message message = {.from = member->spec.self,
                                               .to = send->to[i],
                                               .incarnation = member->incarnation,
                                               .to_incarnation = send->to_incarnation,
                                               .after = send->after,
                                               .slot = send->slot,
                                               .type = send->type,
                                               .bytes = message_bytes(driver, member, send)};
        if (driver->by_hand)
            leave_or_hold(driver, member, message);
        else
            driver_post(driver, message);
    }
}

void driver_send_held(struct driver *driver, struct driver_member *member)
{
    uint32_t count = member->held_count;
    member->held_count = 0;
    for (uint32_t i = 0; i < count; i++)
        leave_or_hold(driver, member, member->held[i]);
}

bool driver_may_leave(struct driver *driver, const struct driver_message *message)
{
    const struct driver_member *sender = driver_member(driver, message->from);
    return message->after == 0 || sender->incarnation != message->incarnation || message->after <= sender->stored;
}

struct driver_message driver_take(struct driver *driver, uint32_t place)
{
    struct driver_message message = driver->messages[place];
    driver->message_count--;
    memmove(&driver->messages[place], &driver->messages[place + 1], (driver->message_count - place) * sizeof message);
    return message;
}

struct driver_message driver_copy(struct driver *driver, struct driver_message message)
{
    message.bytes = driver_keep(driver, message.bytes, (struct span){0});
    return message;
}

void driver_drop(struct driver *driver, struct driver_message message)
{
    driver_release(driver, message.bytes);
}

void driver_drop_all(struct driver *driver)
{
    while (driver->message_count > 0)
        driver_drop(driver, driver->messages[--driver->message_count]);
}

bool driver_hear(struct driver *driver, const struct driver_message *message)
{
    _Alignas(16) uint8_t body[MESSAGE_STRUCT_SIZE_MAX] = {0};
    if (!message_decode(protocol_message(driver->protocol, message->slot, message->type), message->bytes, body))
        return false;
    const struct event_message heard = {.from = {.node = message->from, .group = 1},
                                        .incarnation = message->incarnation,
                                        .slot = message->slot,
                                        .type = message->type,
                                        .body = body};
    driver_step(driver, message->to, (struct event){.kind = EVENT_MESSAGE, .message = heard});
    return true;
}

/* Tells of the lives that are new to the receiver. False: the link is cut, or the message of a life that is over. */
static bool link_carries(struct driver *driver, struct driver_member *member, const struct driver_message *message)
{
    if (message->from == 0 || message->from > driver->member_count)
        return true; /* the test made it up */
    if (driver->cut[message->from - 1][message->to - 1])
        return false;
    for (uint32_t i = 0; i < driver->member_count; i++) {
        if (i + 1 == message->to || message->lives[i] <= member->lives[i])
            continue;
        member->lives[i] = message->lives[i];
        driver_step(driver, message->to, (struct event){.kind = EVENT_PEER, .peer = {i + 1, PEER_ANEW}});
    }
    return message->incarnation >= member->lives[message->from - 1];
}

void driver_receive(struct driver *driver, struct driver_message message)
{
    struct driver_member *member = driver_member(driver, message.to);
    bool lost = driver->lose != NULL && driver->lose(driver, &message);
    bool meant = message.to_incarnation == 0 || message.to_incarnation == member->incarnation;
    if (!lost && meant && member->up && link_carries(driver, member, &message))
        invariant(driver_hear(driver, &message), "a sent message decodes");
    driver_drop(driver, message);
}
