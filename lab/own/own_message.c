/* Messages of a protocol of one's own: their bodies, and their words in traces and pictures.
 *
 * The bulk of a body has a checksum, and then each bulky field's packed value behind its size. A Byzantine node may
 * change any byte of a body. A message whose bulk it has changed is dropped, so only whole values are ever unpacked. */
#include <string.h>

#include "base/crc32c.h"
#include "lab/own/own_internal.h"
#include "lab/own/own_value.h"

enum { CHECKSUM_SIZE = 4, LABEL_FIELDS_MAX = 4, SHOWN_SIZE = 64 };

/* What scenarios can test of it. */
static int64_t number_of(const struct own_field *field, struct span value)
{
    uint64_t tag = own_take_number(&value.data);
    if (field->kind == OWN_STRING) {
        struct span string = own_take_bytes(&value.data);
        return crc32c(0, string.data, string.size);
    }
    bool has_length = tag == OWN_TAG_STRING || tag == OWN_TAG_LIST || tag == OWN_TAG_TABLE;
    return has_length ? (int64_t)own_take_number(&value.data) : 0;
}

static struct span make_bulk(struct own_member *self, const struct own_letter *letter, int64_t *body)
{
    const struct own_message *message = letter->message;
    size_t size = CHECKSUM_SIZE;
    for (int i = 0; i < message->field_count; i++)
        size += own_is_bulky(&message->fields[i]) ? sizeof(uint32_t) + letter->values[i].size : 0;
    if (size > LOCKSTEP_MESSAGE_MAX)
        own_misuse("sent %s with %zu bytes, but a message takes %d (LOCKSTEP_MESSAGE_MAX); send it in pieces",
                   message->name, size, LOCKSTEP_MESSAGE_MAX);
    uint8_t *bulk = own_lend(self->node, size), *at = bulk + CHECKSUM_SIZE;
    for (int i = 0; i < message->field_count; i++) {
        if (!own_is_bulky(&message->fields[i]))
            continue;
        body[message->fields[i].first] = number_of(&message->fields[i], letter->values[i]);
        store_u32(at, (uint32_t)letter->values[i].size);
        memcpy(at + sizeof(uint32_t), letter->values[i].data, letter->values[i].size);
        at += sizeof(uint32_t) + letter->values[i].size;
    }
    store_u32(bulk, crc32c(0, bulk + CHECKSUM_SIZE, size - CHECKSUM_SIZE));
    return span_of(bulk, size);
}

static bool read_bulk(struct span bulk, struct own_letter *letter)
{
    if (bulk.size <= CHECKSUM_SIZE ||
        load_u32(bulk.data) != crc32c(0, bulk.data + CHECKSUM_SIZE, bulk.size - CHECKSUM_SIZE))
        return false;
    const uint8_t *at = bulk.data + CHECKSUM_SIZE;
    for (int i = 0; i < letter->message->field_count; i++) {
        if (!own_is_bulky(&letter->message->fields[i]))
            continue;
        letter->values[i] = span_of(at + sizeof(uint32_t), load_u32(at));
        at += sizeof(uint32_t) + letter->values[i].size;
    }
    return true;
}

void own_send(int to, const struct own_letter *letter)
{
    struct own_member *self = own_acting("lockstep_send");
    struct effects *out = own_calling()->out;
    const struct own_message *message = letter->message;
    uint32_t nodes[LOCKSTEP_NODES_MAX], count = 0;
    int64_t body[LOCKSTEP_FIELDS_MAX];
    if (to != LOCKSTEP_ALL && to != LOCKSTEP_OTHERS && (to < 1 || to > lockstep_nodes()))
        own_misuse("sent %s to node %d, but the nodes are 1 to %d", message->name, to, lockstep_nodes());
    for (int node = 1; node <= lockstep_nodes(); node++)
        if (node == to || to == LOCKSTEP_ALL || (to == LOCKSTEP_OTHERS && node != lockstep_self()))
            nodes[count++] = (uint32_t)node;
    if (count == 0)
        return;
    memcpy(body, letter->numbers, sizeof body);
    struct span bulk = message->bulky ? make_bulk(self, letter, body) : (struct span){0};
    if (message->bulky)
        memcpy(&body[message->number_count], &bulk, sizeof bulk);
    own_count_burst(self, count, bulk.size);
    const void *kept = effects_copy(out, nodes, count * sizeof *nodes).data;
    uint16_t type = (uint16_t)(message - self->own->messages);
    effect_send(out, &self->own->protocol.messages, 0, type, body, kept, count)->after = own_after(self);
}

void own_receive(struct own_member *self, const struct event *event, struct effects *out)
{
    struct own_letter letter;
    const struct own_message *message = letter.message = &self->own->messages[event->message.type];
    const int64_t *body = event->message.body;
    struct span bulk;
    for (int i = 0; i < message->number_count; i++)
        letter.numbers[i] = body[i];
    if (message->bulky) {
        memcpy(&bulk, &body[message->number_count], sizeof bulk);
        if (!read_bulk(bulk, &letter))
            return;
    }
    struct own_call call = {
        .entry = OWN_MESSAGE, .subject = message->name, .number = (int)event->message.from.node, .letter = &letter};
    own_handle(self, &call, event, out);
}

/* ---- words ---- */

static void describe_bulk(const struct message_type *type, struct span bulk, struct text *out)
{
    struct own_letter letter = {
        .message = (const void *)((const char *)type->fields - offsetof(struct own_message, layout))};
    if (!read_bulk(bulk, &letter))
        return;
    for (int i = 0; i < letter.message->field_count; i++) {
        enum own_kind kind = letter.message->fields[i].kind;
        if (kind != OWN_STRING && kind != OWN_ANY) /* nothing is known of a list's items */
            continue;
        text_add(out, out->length > 0 ? " " : "");
        text_add(out, letter.message->fields[i].name);
        text_add(out, "=");
        own_value_print(letter.values[i], SHOWN_SIZE, true, out);
    }
}

/* A picture would otherwise leave out the fields that are 0, such as that of a vote against. */
static void label(struct own_message *message)
{
    struct text text = text_begin(message->label, sizeof message->label);
    text_add(&text, message->name);
    for (int i = 0, field = 0; i < message->number_count; i++) {
        field += field + 1 < message->field_count && message->fields[field + 1].first == i;
        const char *name = message->layout_names[i];
        name += name[0] == '$' || (name[0] == '#' && message->fields[field].kind == OWN_ANY); /* the value is shown */
        if (i == LABEL_FIELDS_MAX) {
            text_add(&text, " ...");
            break;
        }
        const char *const words[] = {" ", name, "={", name, "}"};
        for (size_t word = 0; word < sizeof words / sizeof words[0]; word++)
            text_add(&text, words[word]);
    }
}

void own_label_messages(struct own *own)
{
    for (uint32_t i = 0; i < own->protocol.messages.count; i++) {
        label(&own->messages[i]);
        own->labels[i] = (struct picture_label){.of = own->messages[i].name, .words = own->messages[i].label};
    }
    own->picture = (struct exhibit_picture){.labels = own->labels, .bulk = describe_bulk};
    own->exhibit.picture = &own->picture;
}
