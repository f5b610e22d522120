/* kv with the directory of groups (kv_groups.h).
 *
 * Checkpoint: a head (u32 magic, u32 size), the directory's bytes, then kv's. One that begins with anything else was
 * written by plain kv: then there were no groups.
 *
 * Cost: GROUP.CREATE with a prefix looks at all keys, once. Other commands pay for the check of their keys only while
 * there are groups. */
#include "service/directory/kv_groups.h"

#include "base/error.h"
#include "base/hash.h"
#include "contract/level.h"
#include "contract/reply.h"
#include "contract/text.h"
#include "service/commands.h"
#include "service/directory/directory_keys.h"
#include "service/directory/directory_transfers.h"
#include "service/directory/kv_groups_seats.h"
#include "service/kv/kv.h"
#include "service/kv/limits/kv_bound.h"
#include "service/kv/shard/kv_shard_rules.h"
#include "service/kv/shard/kv_shard_state.h"
#include "service/topic/kv_topics.h"

enum { HEAD_SIZE = 8, HEAD_MAGIC = 0x5244474c, WHY_SIZE = 192, CHANGE_SIZE_MAX = 512 + SETTINGS_SIZE };

static const char no_memory[] = "OOM no memory left for the directory of groups";
static const char directory_changed[] = KV_GROUPS_CHANGED;

struct kv_groups {
    const struct group_spec *spec; /* borrowed */
    const uint32_t *followers;     /* borrowed */
    uint32_t follower_count;
    struct kv_groups_seats seats;
    void *kv;
    struct directory directory;
    struct buffer bytes;  /* of the directory */
    struct buffer frozen; /* the same as of checkpoint_begin */
    bool frozen_written;
    bool restoring, passing; /* passing: all that follows is kv's */
    struct buffer head;      /* while it is restored */
};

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

static bool is_node(const struct kv_groups *self, uint32_t node)
{
    for (uint32_t i = 0; i < self->follower_count; i++)
        if (self->followers[i] == node)
            return true;
    return spec_member_place(self->spec, node) >= 0;
}

/* Copies those of `wanted` that are nodes of the cluster, and returns their count. */
static uint32_t nodes_among(const struct kv_groups *self, const uint32_t *wanted, uint32_t count, uint32_t *out)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < count; i++)
        if (is_node(self, wanted[i]))
            out[found++] = wanted[i];
    return found;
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

/* ---- the directory's own commands ---- */

static bool take_text(struct span *rest, char out[DIRECTORY_TEXT_SIZE_MAX + 1])
{
    struct span argument;
    if (!argument_next(rest, &argument) || argument.size > DIRECTORY_TEXT_SIZE_MAX)
        return false;
    memset(out, 0, DIRECTORY_TEXT_SIZE_MAX + 1);
    if (argument.size > 0)
        memcpy(out, argument.data, argument.size);
    return strlen(out) == argument.size;
}

static bool take_number(struct span *rest, uint32_t *out)
{
    struct span argument;
    if (!argument_next(rest, &argument) || argument.size != 4)
        return false;
    *out = load_u32(argument.data);
    return true;
}

/* Takes the next argument if it is the last one and holds settings. */
static bool take_settings(struct span *rest, char out[SETTINGS_SIZE])
{
    struct span behind = *rest, argument, with = span_string(KV_GROUPS_WITH);
    if (!argument_next(&behind, &argument) || behind.size > 0 || argument.size <= with.size ||
        memcmp(span_take(&argument, with.size), with.data, with.size) != 0 || settings_add_all(out, argument) != NULL)
        return false;
    *rest = behind;
    return true;
}

/* Below LEVEL_SETTINGS a command with settings is malformed, as it is to members that do not know them. */
static bool parse_create(const struct command *command, uint32_t level, struct directory_group *out)
{
    memset(out, 0, sizeof *out);
    struct span rest = command->arguments, prefix;
    if (command->argc < 6 || !take_text(&rest, out->name) || !take_text(&rest, out->protocol) ||
        !take_text(&rest, out->service) || !argument_next(&rest, &prefix) || !take_number(&rest, &out->k))
        return false;
    out->prefix_size = (uint32_t)prefix.size;
    if (prefix.size > 0 && prefix.size <= DIRECTORY_PREFIX_SIZE_MAX)
        memcpy(out->prefix, prefix.data, prefix.size);
    for (uint32_t member; rest.size > 0; out->members[out->member_count++] = member) {
        if ((level == 0 || level >= LEVEL_SETTINGS) && take_settings(&rest, out->settings))
            break;
        if (out->member_count == DIRECTORY_MEMBERS_MAX || !take_number(&rest, &member))
            return false;
    }
    return true;
}

/* False after an answered error. */
static bool check_group(struct kv_groups *self, const struct delivery *delivery, struct directory_group *group,
                        struct buffer *reply)
{
    if (!parse_create(&delivery->command, delivery->level, group)) {
        (void)reply_error(reply, "ERR a malformed GROUP.CREATE: names have at most 31 bytes, a group 1 to 16 members");
        return false;
    }
    if (kv_topic_named(self->kv, span_string(group->name), &(struct topic){0})) {
        (void)reply_error(reply, "ERR there is a topic of that name already");
        return false;
    }
    group->created = delivery->index;
    uint32_t most = delivery->level == 0 || delivery->level >= LEVEL_TRANSACTIONS ? DIRECTORY_CREATED_MAX
                                                                                  : DIRECTORY_GROUPS_FEW;
    char why[WHY_SIZE];
    uint32_t nodes[DIRECTORY_MEMBERS_MAX], node_count = nodes_among(self, group->members, group->member_count, nodes);
    if (directory_check(&self->directory, group, nodes, node_count, most, why, sizeof why) == OK)
        return true;
    (void)reply_error(reply, why);
    return false;
}

static bool has_one_keyspace(const struct delivery *delivery)
{
    return delivery->level == 0 || delivery->level >= LEVEL_ONE_KEYSPACE;
}

/* Can this group give the prefix to the new one? False after an answered error. */
static bool may_yield(const struct kv_groups *self, const struct delivery *delivery,
                      const struct directory_group *group, struct buffer *reply)
{
    struct span prefix = directory_prefix_of(group);
    const char *error = NULL;
    if (prefix.size > 0 && kv_holds_prefix(self->kv, prefix))
        error = kv_shard_of(self->kv)->group == 0 ? "ERR the group default" KV_HOLDS_PREFIX
                                                  : "ERR a shard" KV_HOLDS_PREFIX;
    else if (prefix.size > 0 && has_one_keyspace(delivery))
        error = kv_prefix_refusal(self->kv, prefix);
    if (error != NULL)
        (void)reply_error(reply, error);
    return error == NULL;
}

static void add_group(struct kv_groups *self, struct directory_group *group, struct buffer *reply)
{
    if (directory_add(&self->directory, group))
        (void)reply_simple(reply, "OK");
    else
        (void)reply_error(reply, no_memory);
}

static void create_group(struct kv_groups *self, const struct delivery *delivery, struct buffer *reply)
{
    struct directory_group group;
    if (!check_group(self, delivery, &group, reply))
        return;
    bool is_nested = has_one_keyspace(delivery) && directory_around(&self->directory, &group) != NULL;
    if (group.prefix_size > 0 && (self->directory.shard_count > 0 || is_nested))
        (void)reply_error(reply, directory_changed);
    else if (may_yield(self, delivery, &group, reply))
        add_group(self, &group, reply);
}

static void drop_group(struct kv_groups *self, const struct delivery *delivery, struct buffer *reply)
{
    struct span rest = delivery->command.arguments, name;
    const struct directory_group *group = argument_next(&rest, &name) ? directory_find(&self->directory, name) : NULL;
    uint32_t closed;
    if (has_one_keyspace(delivery) && take_number(&rest, &closed) && (group == NULL || group->number != closed))
        (void)reply_simple(reply, "OK"); /* another node has dropped it first */
    else if (group != NULL && directory_is_shard(group))
        (void)reply_error(reply, "ERR a shard cannot be dropped, since its slots would have no owner");
    else if (group == NULL || !directory_remove(&self->directory, name))
        (void)reply_error(reply, "ERR there is no group of that name; GROUP.LIST names those that there are");
    else
        (void)reply_simple(reply, "OK");
}

/* Does a client need a key here? Members of a group that masks arbitrary failures believe only what is proven. */
static bool key_is_needed(const struct kv_groups *self)
{
    return self->spec->protocol != NULL && self->spec->protocol->masks > MASKS_TIMING;
}

/* The front that took an enrolment could not see an admission that was still on its way. */
static bool is_number_of_node(const struct kv_groups *self, uint32_t number, uint32_t level)
{
    bool knows_seats = self->seats.has != NULL && (level == 0 || level >= LEVEL_SHARDS);
    return is_node(self, number) || (knows_seats && self->seats.has(self->seats.context, number));
}

static void enrol_client(struct kv_groups *self, const struct delivery *delivery, struct buffer *reply)
{
    struct span rest = delivery->command.arguments, key;
    struct directory_client client;
    char why[WHY_SIZE];
    if (!take_number(&rest, &client.node) || !argument_next(&rest, &key) || key.size != DIRECTORY_KEY_SIZE ||
        rest.size > 0) {
        (void)reply_error(reply, "ERR a malformed GROUP.ENROL: it is a number and 64 bytes of key");
        return;
    }
    memcpy(client.key, key.data, DIRECTORY_KEY_SIZE);
    bool taken = is_number_of_node(self, client.node, delivery->level);
    if (key_is_needed(self) && !directory_client_has_key(&client))
        (void)reply_error(reply, "ERR the group default masks arbitrary failures, so a client needs a key: the 64 "
                                 "bytes of its file node-N in hexadecimal digits");
    else if (directory_enrol(&self->directory, &client, &client.node, taken, why, sizeof why) != OK)
        (void)reply_error(reply, why);
    else
        (void)reply_simple(reply, "OK");
}

static void expel_client(struct kv_groups *self, const struct command *command, struct buffer *reply)
{
    struct span rest = command->arguments;
    uint32_t node;
    if (!take_number(&rest, &node) || !directory_expel(&self->directory, node))
        (void)reply_error(reply, "ERR there is no enrolled client of that number; GROUP.CLIENTS names those that there "
                                 "are");
    else
        (void)reply_simple(reply, "OK");
}

/* ---- splits ---- */

static void copy_text(char *out, size_t size, const char *from)
{
    struct text text = text_begin(out, size);
    text_add(&text, from != NULL ? from : "");
}

static void reserve_heir(struct kv_groups *self, const struct delivery *delivery, struct buffer *reply)
{
    enum { HEAD = 3 };
    uint32_t numbers[HEAD + DIRECTORY_MEMBERS_MAX];
    uint32_t count = split_command_decode(&delivery->command, numbers, HEAD + DIRECTORY_MEMBERS_MAX);
    char why[WHY_SIZE];
    if (count <= HEAD || self->spec->protocol == NULL) {
        (void)reply_error(reply, "ERR a malformed command of a split");
        return;
    }
    struct directory_group heir = {.k = numbers[2],
                                   .created = delivery->index,
                                   .member_count = count - HEAD,
                                   .shard = {.parent = numbers[0], .first_slot = numbers[1]}};
    memcpy(heir.members, numbers + HEAD, heir.member_count * sizeof *numbers);
    copy_text(heir.protocol, sizeof heir.protocol, self->spec->protocol->name);
    copy_text(heir.service, sizeof heir.service, kv_groups_service.name);
    if (directory_prepare_heir(&self->directory, &heir, why, sizeof why) != OK)
        (void)reply_error(reply, why);
    else if (directory_add(&self->directory, &heir))
        (void)reply_simple(reply, heir.name);
    else
        (void)reply_error(reply, no_memory);
}

static void end_split(struct kv_groups *self, const struct command *command, struct buffer *reply)
{
    uint32_t numbers[2];
    if (split_command_decode(command, numbers, 2) == 2)
        directory_end_split(&self->directory, numbers[0], numbers[1] != 0);
    (void)reply_simple(reply, "OK");
}

static void divide(struct kv_groups *self, const struct delivery *delivery, struct service_out *out)
{
    kv_service.deliver(self->kv, delivery, out);
    if (kv_shard_of(self->kv)->group == 0)
        return;
    directory_keep_prefixes(&self->directory);
    encode(self);
}

/* ---- transfers ---- */

static bool parse_request(struct span bytes, struct directory_transfer *transfer, struct directory_group *shard)
{
    const uint8_t *size = span_take(&bytes, 1), *at;
    if (size == NULL || *size > KEY_PREFIX_SIZE_MAX || bytes.size < *size)
        return false;
    transfer->prefix = key_prefix_of(span_of(bytes.data, *size));
    (void)span_take(&bytes, *size);
    while (shard->member_count < DIRECTORY_MEMBERS_MAX && (at = span_take(&bytes, 4)) != NULL)
        shard->members[shard->member_count++] = load_u32(at);
    return bytes.size == 0 && (shard->member_count == 0 || shard->members[0] != 0);
}

static void begin_transfer(struct kv_groups *self, const struct delivery *delivery, const struct transfer_words *words,
                           struct span bytes, struct buffer *reply)
{
    struct directory_transfer transfer = {.giver = (uint32_t)words->group,
                                          .receiver = (uint32_t)words->partner,
                                          .first_slot = (uint32_t)words->first_slot,
                                          .end_slot = (uint32_t)words->end_slot,
                                          .slice_bytes = (uint32_t)words->bytes};
    struct directory_group shard = {.k = (uint32_t)words->count, .created = delivery->index};
    char why[WHY_SIZE];
    const char *error = parse_request(bytes, &transfer, &shard) && self->spec->protocol != NULL
                            ? directory_check_transfer(&self->directory, &transfer)
                            : "ERR a malformed step of a transfer";
    if (error == NULL) {
        copy_text(shard.protocol, sizeof shard.protocol, self->spec->protocol->name);
        copy_text(shard.service, sizeof shard.service, kv_groups_service.name);
        int status = directory_begin_transfer(&self->directory, &transfer, &shard, why, sizeof why);
        error = status == OK ? NULL : status == ERROR_INVALID ? why : no_memory;
    }
    if (error != NULL)
        (void)reply_error(reply, error);
    else
        (void)reply_simple(reply, directory_find_number(&self->directory, transfer.receiver)->name);
}

/* Only a shard that has not begun its first transfer takes them, so a late command does nothing. */
static bool take_prefixes(struct kv_groups *self, struct span bytes)
{
    const struct kv_shard *shard = kv_shard_of(self->kv);
    struct directory prefixes;
    if (!spec_begins_empty(self->spec) || shard->transfer.number != 0)
        return true;
    directory_init(&prefixes, self->directory.heap);
    bool is_taken = directory_decode(bytes, &prefixes) && prefixes.count == prefixes.prefix_count &&
                    kv_groups_put_directory(&kv_groups_service, self, &prefixes);
    directory_free(&prefixes);
    return is_taken;
}

static void take_transfer_step(struct kv_groups *self, const struct delivery *delivery, struct buffer *reply)
{
    struct transfer_words words;
    struct span bytes;
    bool is_listing = delivery->command.op == OP_TRANSFER_LIST;
    if (!transfer_command_decode(&delivery->command, &words, &bytes) ||
        !(is_listing ? kv_shard_of(self->kv)->group == 0 : take_prefixes(self, bytes))) {
        (void)reply_error(reply, "ERR a malformed step of a transfer");
        return;
    }
    if (is_listing && words.verb == TRANSFER_VERB_BEGIN) {
        begin_transfer(self, delivery, &words, bytes, reply);
        return;
    }
    if (is_listing && words.verb == TRANSFER_VERB_STOP)
        directory_stop_transfer(&self->directory, (uint32_t)words.number);
    else if (is_listing && words.verb == TRANSFER_VERB_END)
        directory_end_transfer(&self->directory, (uint32_t)words.number, (uint32_t)words.first_slot);
    else if (is_listing && words.verb == TRANSFER_VERB_DROP)
        directory_drop_shard(&self->directory, (uint32_t)words.group);
    (void)reply_integer(reply, 0);
}

/* ---- prefixes among shards ---- */

static void use_up_number(struct directory *directory)
{
    directory->next_number++;
    directory->version++;
}

static void forget_prefix(struct directory *directory, const struct directory_group *group)
{
    if (group != NULL)
        (void)directory_remove(directory, span_string(group->name));
}

/* An entry with the same name or prefix is left over, since the claim has found no such group in the directory. */
static void enter_in_shard(struct kv_groups *self, const struct delivery *create, uint32_t number, struct buffer *reply)
{
    struct directory *directory = &self->directory;
    struct directory_group group;
    if (!parse_create(&create->command, create->level, &group) || number < directory->next_number ||
        directory->count >= DIRECTORY_GROUPS_MAX) {
        (void)reply_error(reply, directory_changed);
        return;
    }
    if (!may_yield(self, create, &group, reply))
        return;
    const struct directory_group *owner = directory_owner(directory, span_of(group.prefix, group.prefix_size));
    forget_prefix(directory, owner != NULL && owner->prefix_size == group.prefix_size ? owner : NULL);
    forget_prefix(directory, directory_find(directory, span_string(group.name)));
    directory->next_number = number;
    add_group(self, &group, reply);
}

static void take_prefix_step(struct kv_groups *self, const struct delivery *delivery, struct buffer *reply)
{
    struct span rest = delivery->command.arguments, bytes;
    struct delivery create = *delivery;
    struct directory_group group;
    uint16_t op = delivery->command.op;
    uint32_t number;
    bool in_shard = kv_shard_of(self->kv)->group != 0;
    if (!take_number(&rest, &number) || number == UINT32_MAX ||
        (op != OP_PREFIX_FORGET && (!argument_next(&rest, &bytes) || !command_open(bytes, &create.command)))) {
        (void)reply_error(reply, KV_ERROR_PREFIX);
    } else if (op == OP_PREFIX_FORGET) {
        if (in_shard)
            forget_prefix(&self->directory, directory_find_number(&self->directory, number));
        else if (number == self->directory.next_number)
            use_up_number(&self->directory);
        (void)reply_simple(reply, "OK");
    } else if (in_shard && rule_is_off(self->spec, SHARD_PREFIX_UNCHECKED)) {
        (void)reply_simple(reply, "OK");
    } else if (in_shard) {
        enter_in_shard(self, &create, number, reply);
    } else if (!check_group(self, &create, &group, reply)) {
        return;
    } else if (number != self->directory.next_number || self->directory.transfer_count > 0) {
        (void)reply_error(reply, directory_changed);
    } else if (op == OP_PREFIX_CLAIM) {
        use_up_number(&self->directory);
        (void)reply_simple(reply, "OK");
    } else if (!has_one_keyspace(delivery) || may_yield(self, delivery, &group, reply)) {
        add_group(self, &group, reply);
    }
}

/* ---- delivering ---- */

static bool is_prefix_step(uint16_t op)
{
    return op == OP_PREFIX_CLAIM || op == OP_PREFIX_ENTER || op == OP_PREFIX_FORGET;
}

static bool is_own(const struct delivery *delivery)
{
    uint16_t op = delivery->command.op;
    if (op == OP_TRANSFER_LIST || op == OP_TRANSFER_PREFIXES)
        return delivery->level == 0 || delivery->level >= LEVEL_TRANSFERS;
    if (op == OP_SPLIT_RESERVE || op == OP_SPLIT_END || is_prefix_step(op))
        return delivery->level == 0 || delivery->level >= LEVEL_SHARDS;
    return op == OP_GROUP_CREATE || op == OP_GROUP_DROP || op == OP_GROUP_LIST || op == OP_GROUP_ENROL ||
           op == OP_GROUP_EXPEL || op == OP_GROUP_DIRECTORY;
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
        (void)reply_error(reply, no_memory);
    else if (op == OP_GROUP_CREATE)
        create_group(self, delivery, reply);
    else if (op == OP_GROUP_DROP)
        drop_group(self, delivery, reply);
    else if (op == OP_SPLIT_RESERVE)
        reserve_heir(self, delivery, reply);
    else if (op == OP_SPLIT_END)
        end_split(self, &delivery->command, reply);
    else if (op == OP_TRANSFER_LIST || op == OP_TRANSFER_PREFIXES)
        take_transfer_step(self, delivery, reply);
    else if (is_prefix_step(op))
        take_prefix_step(self, delivery, reply);
    else if (op == OP_GROUP_ENROL)
        enrol_client(self, delivery, reply);
    else
        expel_client(self, &delivery->command, reply);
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
    if (is_own(delivery)) {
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
