/* kv with the directory of groups (kv_groups.h).
 *
 * Checkpoint: a head (u32 magic, u32 size), the directory's bytes, then kv's. One that begins with anything else was
 * written by plain kv: then there were no groups.
 *
 * Cost: GROUP.CREATE with a prefix looks at all keys, once. Other commands pay for the check of their keys only while
 * there are groups. */
#include "service/directory/kv_groups.h"

#include "base/hash.h"
#include "contract/reply.h"
#include "contract/text.h"
#include "service/commands.h"
#include "service/directory/directory_keys.h"
#include "service/directory/directory_shards.h"
#include "service/directory/kv_groups_state.h"
#include "service/kv/kv.h"
#include "service/kv/limits/kv_bound.h"
#include "service/kv/shard/kv_shard_state.h"
#include "service/topic/kv_topics.h"

enum { HEAD_SIZE = 8, HEAD_MAGIC = 0x5244474c, CHANGE_SIZE_MAX = 512 + SETTINGS_SIZE };

/* Room for the bytes of that directory and of its next change, so that neither that nor a checkpoint can fail. */
static bool make_room(struct kv_groups *self, const struct directory *directory)
{
    enum { SHARD_GROWTH = 44 }; /* with the first transfer */
    size_t size = directory_size(directory) + CHANGE_SIZE_MAX + (size_t)directory->shard_count * SHARD_GROWTH;
    return (size <= self->bytes.size || buffer_reserve(&self->bytes, size - self->bytes.size)) &&
           (size <= self->frozen.size || buffer_reserve(&self->frozen, size - self->frozen.size));
}

static void encode(struct kv_groups *self)
{
    self->bytes.size = directory_encode(&self->directory, self->bytes.data);
    kv_follow_directory(self->kv, &self->directory);
}

static void *groups_create(struct heap *heap, const struct group_spec *spec)
{
    struct kv_groups *self = heap_alloc_zero(heap, sizeof *self);
    if (self == NULL)
        return NULL;
    self->spec = spec;
    directory_init(&self->directory, heap);
    self->bytes.heap = self->frozen.heap = self->head.heap = heap;
    self->kv = kv_service.create(heap, spec);
    if (self->kv == NULL || !make_room(self, &self->directory))
        return NULL; /* the rest goes with the heap */
    encode(self);
    return self;
}

const struct directory *kv_groups_directory(const struct service *service, const void *self)
{
    const struct kv_groups *groups = self;
    return service != &kv_groups_service || groups->restoring ? NULL : &groups->directory;
}

struct kv *kv_groups_keyspace(const struct service *service, const void *self)
{
    return kv_groups_directory(service, self) != NULL ? ((const struct kv_groups *)self)->kv : NULL;
}

void kv_groups_set_followers(const struct service *service, void *self, const uint32_t *nodes, uint32_t count)
{
    struct kv_groups *groups = self;
    if (service != &kv_groups_service)
        return;
    groups->followers = nodes;
    groups->follower_count = count;
}

void kv_groups_set_seats(const struct service *service, void *self, struct kv_groups_seats seats)
{
    if (service == &kv_groups_service)
        ((struct kv_groups *)self)->seats = seats;
}

bool kv_groups_put_directory(const struct service *service, void *self, const struct directory *directory)
{
    struct kv_groups *groups = self;
    if (service != &kv_groups_service || groups->restoring)
        return true;
    if (!make_room(groups, directory) || !directory_copy(&groups->directory, directory))
        return false;
    encode(groups);
    return true;
}

/* ---- delivering ---- */

static void divide(struct kv_groups *self, const struct delivery *delivery, struct service_out *out)
{
    kv_service.deliver(self->kv, delivery, out);
    if (kv_shard_of(self->kv)->group == 0)
        return;
    directory_keep_prefixes(&self->directory);
    encode(self);
}

static void deliver_own(struct kv_groups *self, const struct delivery *delivery, struct buffer *reply)
{
    uint16_t op = delivery->command.op;
    if (op == OP_GROUP_LIST || op == OP_GROUP_DIRECTORY) {
        /* With an argument, a gateway asks for the level too. Members of release 1.0 ignore that. */
        if (op == OP_GROUP_DIRECTORY && delivery->command.argc > 0 && delivery->level >= LEVEL_ONE_KEYSPACE)
            (void)(reply_array(reply, 2) && reply_integer(reply, delivery->level));
        (void)reply_bulk(reply, buffer_span(&self->bytes));
        return;
    }
    if (delivery->read)
        (void)reply_error(reply, "ERR a command that writes was delivered as a read");
    else if (!make_room(self, &self->directory))
        (void)reply_error(reply, KV_GROUPS_NO_MEMORY);
    else
        kv_groups_change(self, delivery, reply);
    encode(self);
}

static bool drops_topic(const struct kv_groups *self, const struct command *command)
{
    struct span rest = command->arguments, name;
    return command->op == OP_GROUP_DROP && command->argc == 1 && argument_next(&rest, &name) &&
           kv_topic_named(self->kv, name, &(struct topic){0});
}

static void groups_deliver(void *service, const struct delivery *delivery, struct service_out *out)
{
    struct kv_groups *self = service;
    if (drops_topic(self, &delivery->command)) {
        struct delivery drop = *delivery;
        drop.command.op = OP_TOPIC_DROP;
        kv_service.deliver(self->kv, &drop, out);
        return;
    }
    if (delivery->command.op == OP_SPLIT_DIVIDE) {
        divide(self, delivery, out);
        return;
    }
    if (kv_groups_has_command(delivery)) {
        deliver_own(self, delivery, out->reply);
        return;
    }
    /* Otherwise kv refuses the key, and the node routes the command anew. */
    bool checks = self->directory.prefix_count > 0 && !has_one_keyspace(delivery) && !kv_shard_of(self->kv)->has_range;
    const struct directory_group *owner = checks ? directory_owner_of_command(&self->directory, &delivery->command)
                                                 : NULL;
    if (owner == NULL) {
        kv_service.deliver(self->kv, delivery, out);
        return;
    }
    char why[WHY_SIZE];
    struct text text = text_begin(why, sizeof why);
    text_add(&text, "TRYAGAIN a key of this command belongs to group '");
    text_add(&text, owner->name);
    text_add(&text, "', which this node has only just learnt; nothing was executed, send it again");
    (void)reply_error(out->reply, why);
}

static void groups_hear(void *service, const struct news *news, struct service_out *out)
{
    kv_service.hear(((struct kv_groups *)service)->kv, news, out);
}

/* ---- checkpoints ---- */

/* Returns the key-value service, which is to be frozen too. */
static void *freeze_directory(struct kv_groups *self)
{
    self->frozen.size = directory_encode(&self->directory, self->frozen.data);
    self->frozen_written = false;
    return self->kv;
}

static void groups_checkpoint_begin(void *service)
{
    kv_service.checkpoint_begin(freeze_directory(service));
}

static bool groups_checkpoint_begin_base(void *service)
{
    return kv_service.checkpoint_begin_base(freeze_directory(service));
}

static void groups_checkpoint_begin_increment(void *service)
{
    kv_service.checkpoint_begin_increment(freeze_directory(service));
}

static uint64_t groups_unchanged_bytes(const void *service)
{
    return kv_service.unchanged_bytes(((const struct kv_groups *)service)->kv);
}

static bool groups_checkpoint_next(void *service, struct buffer *out, size_t bytes)
{
    struct kv_groups *self = service;
    if (self->frozen_written)
        return kv_service.checkpoint_next(self->kv, out, bytes);
    size_t size = self->frozen.size;
    uint8_t *at = buffer_grow(out, HEAD_SIZE + size);
    if (at == NULL)
        return true; /* tried again */
    store_u32(at, HEAD_MAGIC);
    store_u32(at + 4, (uint32_t)size);
    memcpy(at + HEAD_SIZE, self->frozen.data, size);
    self->frozen_written = true;
    return true;
}

static void groups_checkpoint_end(void *service)
{
    struct kv_groups *self = service;
    kv_service.checkpoint_end(self->kv);
}

static void groups_restore_begin(void *service)
{
    struct kv_groups *self = service;
    directory_free(&self->directory);
    encode(self);
    self->restoring = true;
    self->passing = false;
    buffer_clear(&self->head);
    kv_service.restore_begin(self->kv);
}

/* Takes bytes while there are fewer than `size` of the head; false when the heap is full. */
static bool head_fill(struct kv_groups *self, size_t size, struct span *bytes)
{
    size_t missing = size > self->head.size ? size - self->head.size : 0;
    size_t taken = bytes->size < missing ? bytes->size : missing;
    return taken == 0 || buffer_append(&self->head, span_take(bytes, taken), taken);
}

static bool restore_head(struct kv_groups *self, struct span *bytes)
{
    const struct buffer *head = &self->head;
    if (!head_fill(self, HEAD_SIZE, bytes))
        return false;
    if (head->size < HEAD_SIZE)
        return true;
    if (load_u32(head->data) != HEAD_MAGIC) {
        self->passing = true;
        return kv_service.restore_next(self->kv, buffer_span(head));
    }
    size_t size = load_u32(head->data + 4);
    if (size > DIRECTORY_BYTES_MAX || !head_fill(self, HEAD_SIZE + size, bytes))
        return false;
    if (head->size < HEAD_SIZE + size)
        return true;
    self->passing = true;
    bool good = directory_decode(span_of(head->data + HEAD_SIZE, size), &self->directory) &&
                make_room(self, &self->directory);
    if (!good)
        directory_free(&self->directory);
    encode(self);
    return good;
}

static bool groups_restore_next(void *service, struct span bytes)
{
    struct kv_groups *self = service;
    if (!self->restoring || (!self->passing && !restore_head(self, &bytes)))
        return false;
    return bytes.size == 0 || kv_service.restore_next(self->kv, bytes);
}

static bool groups_restore_end(void *service)
{
    struct kv_groups *self = service;
    bool whole = self->restoring && self->passing;
    self->restoring = false;
    buffer_free(&self->head);
    return kv_service.restore_end(self->kv) && whole;
}

/* ---- looking in ---- */

static uint64_t directory_digest(const struct kv_groups *self)
{
    static const uint64_t key[2] = {UINT64_C(0x6469726563746f72), UINT64_C(0x79206f662067726f)};
    return hash_keyed(key, self->bytes.data, self->bytes.size);
}

static uint64_t groups_digest(void *service)
{
    struct kv_groups *self = service;
    return hash_mix(kv_service.digest(self->kv), directory_digest(self));
}

static struct service_slice groups_slice(void *service, struct service_place from, uint64_t bytes)
{
    struct kv_groups *self = service;
    struct service_slice slice = kv_service.slice(self->kv, from, bytes);
    if (slice.is_last)
        slice.digest = hash_mix(slice.digest, directory_digest(self));
    return slice;
}

static uint64_t groups_bytes_used(const void *service)
{
    return kv_service.bytes_used(((const struct kv_groups *)service)->kv);
}

static uint64_t groups_item_count(const void *service)
{
    return kv_service.item_count(((const struct kv_groups *)service)->kv);
}

static void groups_figures(const void *service, struct service_figures *out)
{
    kv_service.figures(((const struct kv_groups *)service)->kv, out);
}

static struct service_commands groups_executed(const void *service)
{
    return kv_service.executed(((const struct kv_groups *)service)->kv);
}

static void groups_foresee(const void *service, struct span commands)
{
    kv_service.foresee(((const struct kv_groups *)service)->kv, commands);
}

static void groups_probe(const void *service, const struct command *command)
{
    kv_service.probe(((const struct kv_groups *)service)->kv, command);
}

static bool groups_keeps_quiet(const void *service, const struct command *command)
{
    return kv_service.keeps_quiet(((const struct kv_groups *)service)->kv, command);
}

static bool groups_evicts(const void *service)
{
    return kv_service.evicts(((const struct kv_groups *)service)->kv);
}

static bool groups_upkeep(void *service, uint64_t bytes_max, struct buffer *out)
{
    return kv_service.upkeep(((struct kv_groups *)service)->kv, bytes_max, out);
}

static struct service_memory *groups_memory(void *service)
{
    return kv_service.memory(((struct kv_groups *)service)->kv);
}

static uint64_t groups_users_version(void *service)
{
    return kv_service.users_version(((struct kv_groups *)service)->kv);
}

static bool groups_tidy(void *service)
{
    return kv_service.tidy(((struct kv_groups *)service)->kv);
}

const struct service kv_groups_service = {
    .name = "kv+groups",
    .needs_order = ORDER_TOTAL,
    .needs_atomic = true,
    .needs_durable = false,
    .create = groups_create,
    .deliver = groups_deliver,
    .foresee = groups_foresee,
    .probe = groups_probe,
    .keeps_quiet = groups_keeps_quiet,
    .hear = groups_hear,
    .speaks_on_demand = true,
    .checkpoint_begin = groups_checkpoint_begin,
    .checkpoint_next = groups_checkpoint_next,
    .checkpoint_end = groups_checkpoint_end,
    .checkpoint_begin_base = groups_checkpoint_begin_base,
    .checkpoint_begin_increment = groups_checkpoint_begin_increment,
    .unchanged_bytes = groups_unchanged_bytes,
    .restore_begin = groups_restore_begin,
    .restore_next = groups_restore_next,
    .restore_end = groups_restore_end,
    .digest = groups_digest,
    .slice = groups_slice,
    .bytes_used = groups_bytes_used,
    .item_count = groups_item_count,
    .figures = groups_figures,
    .executed = groups_executed,
    .users_version = groups_users_version,
    .tidy = groups_tidy,
    .evicts = groups_evicts,
    .upkeep = groups_upkeep,
    .memory = groups_memory,
    .grant = kv_grant_propose,
};
