/* Parcels and backlogs (mqtt_backlog.h). */
#include "front/mqtt/mqtt_backlog.h"

#include "base/hash.h"

/* ---- parcels ---- */

static struct mqtt_parcel **chain_of(struct mqtt_parcels *all, uint64_t number)
{
    return &all->chains[hash_mix(0, number) % MQTT_PARCEL_CHAINS];
}

struct mqtt_parcel *mqtt_parcel_find(struct mqtt_parcels *all, const struct broker_event *event)
{
    if (event->repeats)
        return all->last;
    all->last = event->number != 0 && all->bytes > 0 ? *chain_of(all, event->number) : NULL;
    while (all->last != NULL && all->last->number != event->number)
        all->last = all->last->next;
    return all->last;
}

static struct span pack(struct mqtt_parcel *parcel, struct span part)
{
    uint8_t *to = parcel->bytes + parcel->size;
    if (part.size > 0)
        memcpy(to, part.data, part.size);
    parcel->size += part.size;
    return span_of(to, part.size);
}

struct mqtt_parcel *mqtt_parcel_make(struct mqtt_parcels *all, const struct broker_event *event)
{
    const struct broker_message *message = &event->message;
    size_t size = message->topic.size + message->properties.size + message->payload.size;
    struct mqtt_parcel *parcel = heap_alloc(all->heap, sizeof *parcel + size);
    if (parcel == NULL)
        return NULL;
    *parcel = (struct mqtt_parcel){.all = all, .number = event->number, .uses = 1};
    parcel->topic = pack(parcel, message->topic);
    parcel->properties = pack(parcel, message->properties);
    parcel->payload = pack(parcel, message->payload);
    if (parcel->number != 0) {
        parcel->next = *chain_of(all, parcel->number);
        *chain_of(all, parcel->number) = parcel;
    }
    all->bytes += size;
    return all->last = parcel;
}

void mqtt_parcel_release(struct mqtt_parcel *parcel)
{
    if (parcel == NULL || --parcel->uses > 0)
        return;
    struct mqtt_parcels *all = parcel->all;
    if (parcel->number != 0) {
        struct mqtt_parcel **link = chain_of(all, parcel->number);
        while (*link != parcel)
            link = &(*link)->next;
        *link = parcel->next;
    }
    if (all->last == parcel)
        all->last = NULL;
    all->bytes -= parcel->size;
    heap_free(all->heap, parcel);
}

void mqtt_parcels_forget(struct mqtt_parcels *all)
{
    for (size_t i = 0; i < MQTT_PARCEL_CHAINS; i++)
        for (; all->chains[i] != NULL; all->chains[i] = all->chains[i]->next)
            all->chains[i]->number = 0;
    all->last = NULL;
}

/* ---- backlogs ---- */

/* Offsets are those in the parcel. Without one, `end` bytes follow the piece. */
struct piece {
    struct mqtt_parcel *parcel;
    uint32_t at, end;
};

static bool is_shared(struct span part, const struct mqtt_parcel *parcel)
{
    return parcel != NULL && part.size >= MQTT_SHARED_BYTES_MIN &&
           (uintptr_t)part.data - (uintptr_t)parcel->bytes < parcel->size;
}

/* The room is reserved. Returns the first part that it has not taken. */
static const struct span *add_piece(struct mqtt_backlog *backlog, const struct span *part, const struct span *end,
                                    struct mqtt_parcel *parcel)
{
    struct piece piece = {.parcel = NULL};
    size_t offset = backlog->pieces.size;
    backlog->pieces.size += sizeof piece;
    if (is_shared(*part, parcel)) {
        uint32_t at = (uint32_t)(part->data - parcel->bytes);
        piece = (struct piece){parcel, at, at + (uint32_t)part->size};
        parcel->uses++;
        backlog->shared += part++->size;
    }
    for (; piece.parcel == NULL && part < end && !is_shared(*part, parcel); part++) {
        if (part->size > 0)
            memcpy(backlog->pieces.data + backlog->pieces.size, part->data, part->size);
        backlog->pieces.size += part->size;
        piece.end += (uint32_t)part->size;
    }
    memcpy(backlog->pieces.data + offset, &piece, sizeof piece);
    backlog->bytes += piece.end - piece.at;
    return part;
}

bool mqtt_backlog_add(struct mqtt_backlog *backlog, const struct span *parts, size_t count, struct mqtt_parcel *parcel)
{
    size_t needed = 0;
    for (size_t i = 0; i < count; i++)
        needed += sizeof(struct piece) + (is_shared(parts[i], parcel) ? 0 : parts[i].size);
    if (!buffer_reserve(&backlog->pieces, needed))
        return false;
    for (const struct span *part = parts; part < parts + count;)
        part = part->size > 0 ? add_piece(backlog, part, parts + count, parcel) : part + 1;
    return true;
}

static void reset(struct mqtt_backlog *backlog)
{
    buffer_free(&backlog->pieces);
    backlog->done = backlog->bytes = backlog->shared = 0;
}

bool mqtt_backlog_move(struct mqtt_backlog *to, struct mqtt_backlog *from)
{
    if (from->bytes > 0 && !buffer_append(&to->pieces, from->pieces.data + from->done, from->pieces.size - from->done))
        return false;
    to->bytes += from->bytes;
    to->shared += from->shared;
    reset(from);
    return true;
}

static struct piece first_piece(const struct mqtt_backlog *backlog)
{
    struct piece piece;
    memcpy(&piece, backlog->pieces.data + backlog->done, sizeof piece);
    return piece;
}

struct span mqtt_backlog_first(const struct mqtt_backlog *backlog)
{
    if (backlog->bytes == 0)
        return (struct span){0};
    struct piece piece = first_piece(backlog);
    const uint8_t *bytes = piece.parcel != NULL ? piece.parcel->bytes
                                                : backlog->pieces.data + backlog->done + sizeof piece;
    return span_of(bytes + piece.at, piece.end - piece.at);
}

void mqtt_backlog_take(struct mqtt_backlog *backlog, size_t size)
{
    struct piece piece = first_piece(backlog);
    backlog->bytes -= size;
    backlog->shared -= piece.parcel != NULL ? size : 0;
    piece.at += (uint32_t)size;
    if (piece.at < piece.end) {
        memcpy(backlog->pieces.data + backlog->done, &piece, sizeof piece);
        return;
    }
    mqtt_parcel_release(piece.parcel);
    backlog->done += sizeof piece + (piece.parcel != NULL ? 0 : piece.end);
    if (backlog->bytes == 0) {
        reset(backlog);
    } else if (backlog->done >= backlog->pieces.size / 2) {
        buffer_consume(&backlog->pieces, backlog->done);
        backlog->done = 0;
    }
}

void mqtt_backlog_clear(struct mqtt_backlog *backlog)
{
    while (backlog->bytes > 0)
        mqtt_backlog_take(backlog, mqtt_backlog_first(backlog).size);
}
