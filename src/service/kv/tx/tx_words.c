/* The bytes of tx_words.h. */
#include "service/kv/tx/tx_words.h"

#include <endian.h>

#include "base/crc32c.h"
#include "service/kv/call/kv_call.h"

bool tx_id_equal(struct tx_id one, struct tx_id other)
{
    return one.node == other.node && one.incarnation == other.incarnation && one.number == other.number;
}

/* Not by store_u64, since gcc makes a hundred instructions of these bytes. */
void tx_id_store(uint8_t out[TX_ID_SIZE], struct tx_id id)
{
    uint32_t node = htobe32(id.node);
    uint64_t rest[] = {htobe64(id.incarnation), htobe64(id.number)};
    memcpy(out, &node, sizeof node);
    memcpy(out + sizeof node, rest, sizeof rest);
}

struct tx_id tx_id_load(const uint8_t bytes[TX_ID_SIZE])
{
    return (struct tx_id){__builtin_bswap32(load_u32(bytes)), __builtin_bswap64(load_u64(bytes + 4)),
                          __builtin_bswap64(load_u64(bytes + 12))};
}

void tx_id_print(struct text *text, struct tx_id id)
{
    text_add_u64(text, id.node);
    text_add(text, "-");
    text_add_u64(text, id.incarnation);
    text_add(text, "-");
    text_add_u64(text, id.number);
}

bool tx_id_parse(struct span text, struct tx_id *out)
{
    uint64_t numbers[3];
    size_t at = 0;
    for (int i = 0; i < 3; i++, at++) {
        size_t begin = at;
        while (at < text.size && text.data[at] != '-')
            at++;
        if (at == begin || !kv_argument_digits(span_of(text.data + begin, at - begin), &numbers[i]))
            return false;
    }
    *out = (struct tx_id){(uint32_t)numbers[0], numbers[1], numbers[2]};
    return at == text.size + 1 && numbers[0] <= UINT32_MAX;
}

void tx_head_store(uint8_t out[TX_HEAD_SIZE], const struct tx_head *head)
{
    uint8_t *at = out + TX_ID_SIZE;
    tx_id_store(out, head->id);
    store_u16(at, (uint16_t)head->flags);
    store_u16(at + 2, head->end_slot);
    store_u32(at + 4, head->home);
    store_u32(at + 8, head->epoch);
    store_u32(at + 12, head->undo_from);
    store_u32(at + 16, head->lease_ms);
    store_u64(at + 20, (uint64_t)head->seniority);
}

bool tx_head_load(struct span bytes, struct tx_head *out)
{
    if (bytes.size != TX_HEAD_SIZE)
        return false;
    const uint8_t *at = bytes.data + TX_ID_SIZE;
    *out = (struct tx_head){.id = tx_id_load(bytes.data),
                            .flags = load_u16(at),
                            .end_slot = load_u16(at + 2),
                            .home = load_u32(at + 4),
                            .epoch = load_u32(at + 8),
                            .undo_from = load_u32(at + 12),
                            .lease_ms = load_u32(at + 16),
                            .seniority = (int64_t)load_u64(at + 20)};
    return true;
}

void tx_letter_store(uint8_t out[TX_LETTER_SIZE], struct tx_letter letter)
{
    tx_id_store(out, letter.id);
    out[TX_ID_SIZE] = (uint8_t)letter.word;
}

bool tx_letter_next(struct span *rest, struct tx_letter *out)
{
    const uint8_t *bytes = span_take(rest, TX_LETTER_SIZE);
    if (bytes != NULL)
        *out = (struct tx_letter){tx_id_load(bytes), (enum tx_word)bytes[TX_ID_SIZE]};
    return bytes != NULL;
}

bool tx_mail_encode(struct buffer *out, uint32_t sender, struct span letters)
{
    uint8_t from[4];
    size_t at = command_begin(out, OP_TX_MAIL, 0, 2);
    store_u32(from, sender);
    if (at == SIZE_MAX || !command_argument(out, span_of(from, sizeof from)) || !command_argument(out, letters))
        return false;
    command_end(out, at);
    return true;
}

/* The others change what no workspace holds, or need all keys. */
bool tx_may_step(const struct command_spec *spec)
{
    if (spec->group == GROUP_PUBSUB && spec->kind == COMMAND_UPDATE)
        return spec->op == OP_PUBLISH || spec->op == OP_SPUBLISH;
    return (spec->key_flags & KEYS_OF_ALL_GROUPS) == 0 && spec->group != GROUP_LOCKS &&
           spec->group != GROUP_TRANSACTIONS && !command_wraps(spec->op) &&
           (command_has_keys(spec) || spec->kind == COMMAND_READ);
}

bool tx_is_over_database(uint16_t op)
{
    const struct command_spec *spec = command_of_service(op);
    return spec != NULL && (spec->key_flags & KEYS_OF_ALL_GROUPS) != 0;
}

bool tx_is_for_all_groups(uint16_t op)
{
    const struct command_spec *spec = command_of_service(op);
    return op == OP_CONFIGURE || (spec != NULL && (spec->key_flags & (KEYS_OF_ALL_GROUPS | KEYS_OF_GROUPS_HERE)) != 0);
}

uint32_t tx_outsider_number(struct span name)
{
    return SPEECH_CONNECTOR | crc32c(0, name.data, name.size);
}

void tx_report_store(uint8_t out[TX_REPORT_SIZE], const struct tx_report *report)
{
    uint8_t *at = out + TX_ID_SIZE;
    tx_id_store(out, report->id);
    store_u32(at, report->state);
    store_u32(at + 4, report->awaited);
    store_u32(at + 8, report->age_ms);
    store_u32(at + 12, report->keys);
    store_u32(at + 16, report->waiters);
}

bool tx_report_next(struct span *rest, struct tx_report *out, struct span *key)
{
    struct span bytes;
    if (!argument_next(rest, &bytes) || bytes.size != TX_REPORT_SIZE || !argument_next(rest, key))
        return false;
    const uint8_t *at = bytes.data + TX_ID_SIZE;
    *out = (struct tx_report){tx_id_load(bytes.data), load_u32(at),      load_u32(at + 4),
                              load_u32(at + 8),       load_u32(at + 12), load_u32(at + 16)};
    return out->state <= TX_ABORTED;
}

bool tx_parcel_add(struct buffer *parcel, struct tx_parcelled item)
{
    uint8_t head[ARGUMENT_HEADER_SIZE + 1];
    store_u32(head, (uint32_t)item.key.size + 1);
    head[ARGUMENT_HEADER_SIZE] = (uint8_t)item.db;
    return buffer_append(parcel, head, sizeof head) && buffer_append(parcel, item.key.data, item.key.size) &&
           command_argument(parcel, item.value);
}

bool tx_parcel_next(struct span *rest, struct tx_parcelled *out)
{
    if (!argument_next(rest, &out->key) || out->key.size == 0 || !argument_next(rest, &out->value))
        return false;
    out->db = *span_take(&out->key, 1) & KV_FLAG_DATABASE;
    return true;
}
