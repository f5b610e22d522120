/* Cold values and their bodies (kv_cold.h). */
#include "service/kv/store/kv_cold.h"

#include "base/hash.h"
#include "base/panic.h"

struct cold_body {
    struct link link; /* in no list while it is held */
    struct cold_value *value;
    bool is_used;
    alignas(uint32_t) uint8_t bytes[];
};

bool cold_begin(struct kv_cold *cold, struct cold_value *value, struct span bytes)
{
    const struct cold_door *door = cold->cache->door;
    *value = (struct cold_value){.place = door->put(door->context, bytes), .size = (uint32_t)bytes.size, .users = 1};
    cold->cache->places += value->place != 0;
    return value->place != 0;
}

struct cold_value *cold_make(struct kv_cold *cold, struct span bytes)
{
    struct cold_value *value = heap_alloc(cold->heap, sizeof *value);
    if (value == nullptr || !cold_begin(cold, value, bytes)) {
        heap_free(cold->heap, value);
        return nullptr;
    }
    value->hash = hash_keyed(cold->hash_key, bytes.data, bytes.size);
    return value;
}

static void free_body(struct kv_cold *cold, struct cold_value *value)
{
    if (value->body == nullptr)
        return;
    link_remove(&value->body->link);
    cold->body_bytes -= heap_size_of(value->body);
    heap_free(cold->heap, value->body);
    value->body = nullptr;
}

void cold_end(struct kv_cold *cold, struct cold_value *value)
{
    const struct cold_door *door = cold->cache->door;
    door->release(door->context, value->place, value->size);
    free_body(cold, value);
    cold->cache->places--;
}

void cold_release(struct kv_cold *cold, struct cold_value *value)
{
    invariant(value->users > 0, "KV-COLD a value is released once by each user");
    if (--value->users > 0)
        return;
    cold_end(cold, value);
    heap_free(cold->heap, value);
}

struct span cold_bytes(struct kv_cold *cold, struct cold_value *value)
{
    if (value->body != nullptr) {
        value->body->is_used = true;
        return span_of(value->body->bytes, value->size);
    }
    const struct cold_door *door = cold->cache->door;
    struct cold_body *body = value->body = heap_alloc(cold->heap, sizeof *body + value->size);
    invariant(body != nullptr, "KV-COLD the heap has the room that the limit of the data leaves");
    *body = (struct cold_body){.value = value};
    list_append(&cold->bodies, &body->link);
    cold->body_bytes += heap_size_of(body);
    door->read(door->context, value->place, body->bytes, value->size);
    return span_of(body->bytes, value->size);
}

struct span cold_hold(struct kv_cold *cold, struct cold_value *value)
{
    struct span bytes = cold_bytes(cold, value);
    invariant(value->body->link.next != nullptr, "KV-COLD a value is held once at a time");
    link_remove(&value->body->link);
    value->users++;
    return bytes;
}

void cold_let_go(struct kv_cold *cold, struct cold_value *value)
{
    list_append(&cold->bodies, &value->body->link);
    cold_release(cold, value);
}

bool cold_move(struct kv_cold *cold, struct cold_value *value)
{
    const struct cold_door *door = cold->cache->door;
    bool was_cold = value->body == nullptr;
    uint64_t place = door->put(door->context,
                               was_cold ? cold_bytes(cold, value) : span_of(value->body->bytes, value->size));
    if (place == 0)
        return false;
    door->release(door->context, value->place, value->size);
    value->place = place;
    if (was_cold)
        free_body(cold, value);
    return true;
}

bool cold_drop_body(struct kv_cold *cold)
{
    if (list_is_empty(&cold->bodies))
        return false;
    struct cold_body *body = LINK_OWNER(cold->bodies.next, struct cold_body, link);
    if (body->is_used) {
        body->is_used = false;
        list_append(&cold->bodies, &body->link);
    } else {
        free_body(cold, body->value);
    }
    return true;
}
