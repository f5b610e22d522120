/* The commands that change the directory of groups (kv_groups.h). */
#include "base/error.h"
#include "contract/reply.h"
#include "contract/text.h"
#include "service/commands.h"
#include "service/directory/directory_transfers.h"
#include "service/directory/kv_groups_state.h"
#include "service/kv/kv.h"
#include "service/kv/shard/kv_shard_rules.h"
#include "service/kv/shard/kv_shard_state.h"
#include "service/topic/kv_topics.h"

static const char no_memory[] = KV_GROUPS_NO_MEMORY;
static const char directory_changed[] = KV_GROUPS_CHANGED;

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

/* ---- groups and clients ---- */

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

bool kv_groups_has_command(const struct delivery *delivery)
{
    uint16_t op = delivery->command.op;
    if (op == OP_TRANSFER_LIST || op == OP_TRANSFER_PREFIXES)
        return delivery->level == 0 || delivery->level >= LEVEL_TRANSFERS;
    if (op == OP_SPLIT_RESERVE || op == OP_SPLIT_END || is_prefix_step(op))
        return delivery->level == 0 || delivery->level >= LEVEL_SHARDS;
    return op == OP_GROUP_CREATE || op == OP_GROUP_DROP || op == OP_GROUP_LIST || op == OP_GROUP_ENROL ||
           op == OP_GROUP_EXPEL || op == OP_GROUP_DIRECTORY;
}

void kv_groups_change(struct kv_groups *self, const struct delivery *delivery, struct buffer *reply)
{
    uint16_t op = delivery->command.op;
    if (op == OP_GROUP_CREATE)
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
}
