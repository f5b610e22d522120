/* Cold values and their bodies (kv_cold.h). */
#include "service/kv/store/kv_cold.h"

#include "base/hash.h"
#include "base/panic.h"

enum { LARGE_BODY_BYTES = 1 << 20, LARGE_IDLE_CALLS = 1024 };

struct cold_body {
    struct link link; /* in no list while it is held, or is the large one */
    struct cold_value *value;
    bool is_used;
    alignas(uint32_t) uint8_t bytes[];
};

static bool count_place(struct kv_cold *cold, const struct cold_value *value)
{
    if (value->place == 0)
        return false;
    cold->cache->places++;
    cold->cache->placed_bytes += value->size;
    return true;
}

bool cold_claim(struct kv_cold *cold, struct cold_value *value)
{
    const struct cold_door *door = cold->cache->door;
    value->place = door != nullptr ? door->claim(door->context, value->place, value->size) : 0;
    value->body = nullptr;
    value->users = 1;
    cold->is_loading = true;
    return count_place(cold, value);
}

bool cold_begin(struct kv_cold *cold, struct cold_value *value, struct span bytes)
{
    const struct cold_door *door = cold->cache->door;
    *value = (struct cold_value){.place = door->put(door->context, bytes), .size = (uint32_t)bytes.size, .users = 1};
    return count_place(cold, value);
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

static void list_large(struct kv_cold *cold)
{
    if (cold->large != nullptr)
        list_append(&cold->bodies, &cold->large->link);
    cold->large = nullptr;
}

void cold_age(struct kv_cold *cold)
{
    if (cold->large == nullptr)
        return;
    cold->large_idle_calls = cold->large->is_used ? 0 : cold->large_idle_calls + 1;
    cold->large->is_used = false;
    if (cold->large_idle_calls > LARGE_IDLE_CALLS)
        list_large(cold);
}

static void free_body(struct kv_cold *cold, struct cold_value *value)
{
    if (value->body == nullptr)
        return;
    if (value->body == cold->large)
        list_large(cold);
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
    cold->cache->placed_bytes -= value->size;
}

void cold_release(struct kv_cold *cold, struct cold_value *value)
{
    invariant(value->users > 0, "KV-COLD a value is released once by each user");
    if (--value->users > 0)
        return;
    cold_end(cold, value);
    heap_free(cold->heap, value);
}

static uint8_t *make_body(struct kv_cold *cold, struct cold_value *value)
{
    struct cold_body *body = value->body = heap_alloc(cold->heap, sizeof *body + value->size);
    invariant(body != nullptr, "KV-COLD the heap has the room that the limit of the data leaves");
    *body = (struct cold_body){.value = value};
    cold->body_bytes += heap_size_of(body);
    if (value->size > LARGE_BODY_BYTES) {
        list_large(cold);
        cold->large = body;
        cold->large_idle_calls = 0;
    } else {
        list_append(&cold->bodies, &body->link);
    }
    return body->bytes;
}

struct span cold_bytes(struct kv_cold *cold, struct cold_value *value)
{
    const struct cold_door *door = cold->cache->door;
    if (value->body != nullptr)
        value->body->is_used = true;
    else
        door->read(door->context, value->place, make_body(cold, value), value->size);
    return span_of(value->body->bytes, value->size);
}

bool cold_try_warm(struct kv_cold *cold, struct cold_value *value)
{
    const struct cold_door *door = cold->cache->door;
    if (value->body == nullptr && !door->try_read(door->context, value->place, make_body(cold, value), value->size))
        free_body(cold, value);
    return value->body != nullptr;
}

struct span cold_hold(struct kv_cold *cold, struct cold_value *value)
{
    struct span bytes = cold_bytes(cold, value);
    if (value->body == cold->large)
        list_large(cold);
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

enum cold_moved cold_move(struct kv_cold *cold, struct cold_value *value)
{
    const struct cold_door *door = cold->cache->door;
    bool was_cold = value->body == nullptr;
    if (!cold_try_warm(cold, value))
        return COLD_IS_DAMAGED;
    uint64_t place = door->put(door->context, span_of(value->body->bytes, value->size));
    if (place == 0)
        return COLD_LACKS_ROOM;
    door->release(door->context, value->place, value->size);
    value->place = place;
    if (was_cold)
        free_body(cold, value);
    return COLD_MOVED;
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
