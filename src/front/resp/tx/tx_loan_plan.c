/* Where the commands of a job with loans run, and what they need of their keys (tx_loans.h). */
#include "base/compare.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/all_shards.h"
#include "front/resp/tx/tx_loans.h"
#include "upgrade/front_loans.h"

/* A GUARD is checked apart from its command. */
static bool next_command(struct span *commands, struct command *out)
{
    while (command_next(commands, out)) {
        if ((out->flags & TRANSACTION_LOCAL) == 0) {
            *out = command_innermost(*out);
            return true;
        }
    }
    return false;
}

static struct command_keys keys_of(const struct command *command)
{
    return command_keys_of(command_of_service(command->op), command);
}

/* Empty if there is none. */
static struct span argument_at(const struct command *command, uint64_t place)
{
    struct span rest = command->arguments, argument;
    while (argument_next(&rest, &argument))
        if (place-- == 0)
            return argument;
    return (struct span){0};
}

/* ---- where commands run ---- */

static bool may_use_undeclared_keys(const struct command *command)
{
    if (command->op != OP_SORT && command->op != OP_SORT_RO)
        return command_of_service(command->op)->group == GROUP_SCRIPTING && !tx_is_for_all_groups(command->op);
    struct span rest = command->arguments, word;
    while (argument_next(&rest, &word))
        if ((front_same(word, "by") || front_same(word, "get")) && argument_next(&rest, &word) && word.size > 0 &&
            memchr(word.data, '*', word.size) != NULL)
            return true;
    return false;
}

bool loans_may_want(struct span commands)
{
    for (struct command command; next_command(&commands, &command);)
        if (may_use_undeclared_keys(&command))
            return true;
    return false;
}

static bool hosts_all(const struct coordinator *coordinator, struct span commands)
{
    return loans_may_want(commands) || upgrade_needs_dumps(coordinator, commands);
}

static bool is_hosted(const struct coordinator *coordinator, const struct command *command)
{
    struct command_keys keys = keys_of(command);
    struct span key;
    if (plan_join_of(coordinator, command) != JOIN_NOT || !command_keys_next(&keys, &key))
        return false;
    for (uint32_t group = front_group_of_key(coordinator->front, key); command_keys_next(&keys, &key);)
        if (front_group_of_key(coordinator->front, key) != group)
            return true;
    return false;
}

static bool has_bit(const uint8_t *bits, uint32_t number)
{
    return (bits[number % SLOT_COUNT / 8] >> number % 8 & 1) != 0;
}

static void set_bit(uint8_t *bits, uint32_t number)
{
    bits[number % SLOT_COUNT / 8] |= (uint8_t)(1 << number % 8);
}

/* False: it must follow a later command. */
static bool note_hosted(struct precedence *precedence, const struct command *command)
{
    struct command_keys keys = keys_of(command);
    for (struct span key; command_keys_next(&keys, &key);) {
        if (has_bit(precedence->later_slots, slot_of_key(key)))
            return false;
        set_bit(precedence->hosted_slots, slot_of_key(key));
    }
    return true;
}

static void note_other(struct precedence *precedence, const struct front *front, const struct command *command)
{
    struct command_keys keys = keys_of(command);
    for (struct span key; command_keys_next(&keys, &key);)
        if (has_bit(precedence->hosted_slots, slot_of_key(key)))
            set_bit(precedence->later_groups, front_group_of_key(front, key));
    keys = keys_of(command);
    for (struct span key; command_keys_next(&keys, &key);)
        if (has_bit(precedence->later_groups, front_group_of_key(front, key)))
            set_bit(precedence->later_slots, slot_of_key(key));
}

size_t loans_reach(const struct coordinator *coordinator, struct span commands)
{
    struct precedence precedence = {0};
    struct span rest = commands;
    size_t size = 0;
    if (hosts_all(coordinator, commands))
        return commands.size;
    for (struct command command; next_command(&rest, &command); size = commands.size - rest.size) {
        if (!is_hosted(coordinator, &command))
            note_other(&precedence, coordinator->front, &command);
        else if (!note_hosted(&precedence, &command))
            return size;
    }
    return commands.size;
}

/* ---- what they need ---- */

struct wanted {
    uint32_t db;
    enum loan_word word;
    uint32_t left, right;
    struct span member; /* or what the host has said of a key that it wants */
};

static struct wanted one_end(bool right, uint64_t count)
{
    uint32_t most = (uint32_t)smaller(count, UINT32_MAX);
    return (struct wanted){.word = NEED_ENDS, .left = right ? 0 : most, .right = right ? most : 0};
}

/* [timeout] numkeys key ... side [COUNT count]. A command that is malformed takes nothing. */
static struct wanted end_of_multipop(const struct command *command)
{
    uint64_t place = command->op == OP_BLMPOP || command->op == OP_BZMPOP, key_count = 0, count = 1;
    (void)front_number(argument_at(command, place), &key_count);
    place += 1 + smaller(key_count, command->argc);
    struct span side = argument_at(command, place);
    if (place + 2 < command->argc && !front_number(argument_at(command, place + 2), &count))
        count = 1;
    return one_end(front_same(side, "right") || front_same(side, "max"), count);
}

/* source destination side side [timeout] [COUNT|EXACTLY count order] */
static uint64_t count_of_batch(const struct command *command)
{
    uint64_t count;
    return front_number(argument_at(command, command->op == OP_BLMOVEM ? 6 : 5), &count) ? count : 1;
}

/* If the option is malformed, COPY does not look for its destination. */
static uint32_t database_of_copy(const struct command *command)
{
    uint32_t db = command->flags & KV_FLAG_DATABASE;
    struct span rest = command->arguments, word;
    uint64_t number;
    for (uint32_t place = 0; argument_next(&rest, &word); place++)
        if (place >= 2 && front_same(word, "db") && argument_next(&rest, &word) && front_number(word, &number))
            db = number & KV_FLAG_DATABASE;
    return db;
}

static struct wanted by_key_flags(const struct command *command, bool first)
{
    uint32_t use = command_key_use(command_of_service(command->op), first);
    bool is_unread = (use & (KEY_OW | KEY_RM)) != 0 && (use & KEY_ACCESS) == 0;
    return (struct wanted){.word = is_unread ? NEED_PRESENCE : NEED_INPUT};
}

/* Of its first key, or of each other one. */
static struct wanted wanted_by(const struct command *command, bool first)
{
    switch (command->op) {
    case OP_LMOVE:
    case OP_BLMOVE:
        return one_end(front_same(argument_at(command, 2), "right"), first);
    case OP_LMOVEM:
    case OP_BLMOVEM:
        return one_end(front_same(argument_at(command, 2), "right"), first ? count_of_batch(command) : 0);
    case OP_RPOPLPUSH:
    case OP_BRPOPLPUSH:
        return one_end(true, first);
    case OP_BLPOP:
    case OP_BZPOPMIN:
        return one_end(false, 1);
    case OP_BRPOP:
    case OP_BZPOPMAX:
        return one_end(true, 1);
    case OP_LMPOP:
    case OP_BLMPOP:
    case OP_ZMPOP:
    case OP_BZMPOP:
        return end_of_multipop(command);
    case OP_SMOVE:
        return (struct wanted){.word = NEED_MEMBER, .member = argument_at(command, 2)};
    case OP_RENAME:
    case OP_RENAMENX:
    case OP_COPY:
        return (struct wanted){.word = first ? NEED_WHOLE : NEED_PRESENCE};
    case OP_EXISTS:
    case OP_TOUCH:
        return (struct wanted){.word = NEED_PRESENCE};
    default:
        return by_key_flags(command, first);
    }
}

static struct lender *lender_of(struct coordinator *coordinator, struct span key)
{
    return &coordinator->loans->lenders[plan_party_of(coordinator, key) - coordinator->parties];
}

static bool add_need(struct coordinator *coordinator, struct span key, const struct wanted *wanted)
{
    struct buffer need = {.heap = coordinator->front->heap};
    uint8_t head[9] = {(uint8_t)wanted->word};
    store_u32(head + 1, wanted->left);
    store_u32(head + 5, wanted->right);
    size_t head_size = coordinator->loans->has_dumps ? 0 : wanted->word == NEED_ENDS ? sizeof head : 1;
    bool whole =
        buffer_append(&need, head, head_size) && buffer_append(&need, wanted->member.data, wanted->member.size) &&
        tx_parcel_add(&lender_of(coordinator, key)->needs, (struct tx_parcelled){wanted->db, key, buffer_span(&need)});
    buffer_free(&need);
    return whole;
}

static bool add_needs(struct coordinator *coordinator, const struct command *command)
{
    struct wanted first = wanted_by(command, true), other = wanted_by(command, false);
    if (coordinator->loans->hosts_all)
        first = other = (struct wanted){.word = NEED_WHOLE};
    first.db = command->flags & KV_FLAG_DATABASE;
    other.db = command->op == OP_COPY ? database_of_copy(command) : first.db;
    struct command_keys keys = keys_of(command);
    const struct wanted *wanted = &first;
    for (struct span key; command_keys_next(&keys, &key); wanted = &other)
        if (!add_need(coordinator, key, wanted))
            return false;
    return true;
}

static bool add_lock(struct coordinator *coordinator, const struct command *command, struct span key)
{
    return add_need(coordinator, key, &(struct wanted){.db = command->flags & KV_FLAG_DATABASE, .word = NEED_LOCK});
}

/* ---- dealing ---- */

bool loans_create(struct coordinator *coordinator, struct span travelling)
{
    struct heap *heap = coordinator->front->heap;
    struct loan_job *job = heap_alloc_zero(heap, sizeof *job + coordinator->party_count * sizeof job->lenders[0]);
    if (job == NULL)
        return false;
    job->hosted.heap = job->guests.heap = job->bulky.heap = job->piece.heap = heap;
    job->has_dumps = upgrade_needs_dumps(coordinator, travelling);
    job->hosts_all = hosts_all(coordinator, travelling);
    job->lender_count = coordinator->party_count;
    for (uint32_t i = 0; i < job->lender_count; i++)
        job->lenders[i] = (struct lender){.commands.heap = heap, .needs.heap = heap, .changed.heap = heap};
    coordinator->loans = job;
    struct span wanted = buffer_span(&coordinator->lessons.wanted);
    for (struct tx_parcelled item; job->hosts_all && tx_parcel_next(&wanted, &item);)
        if (!add_need(coordinator, item.key, &(struct wanted){.db = item.db, .word = NEED_WHOLE, .member = item.value}))
            return false;
    return true;
}

static bool deal_hosted(struct coordinator *coordinator, const struct command *command)
{
    struct loan_job *job = coordinator->loans;
    (void)note_hosted(&job->precedence, command);
    if (!command_argument(&job->hosted, command->whole) || !plan_add_route(coordinator, coordinator->parties, JOIN_NOT))
        return false;
    coordinator->parties[0].count--;
    coordinator->routes[coordinator->route_count - 1].party = ROUTE_HOSTED;
    job->hosted_count++;
    return add_needs(coordinator, command);
}

bool loans_deal(struct coordinator *coordinator, struct command command, bool *hosted)
{
    struct loan_job *job = coordinator->loans;
    *hosted = job->hosts_all || is_hosted(coordinator, &command);
    if (*hosted)
        return deal_hosted(coordinator, &command);
    note_other(&job->precedence, coordinator->front, &command);
    struct command_keys keys = keys_of(&command);
    for (struct span key; command_keys_next(&keys, &key);) {
        const struct party *party = plan_party_of(coordinator, key);
        struct lender *lender = lender_of(coordinator, key);
        if (!has_bit(job->precedence.later_groups, party->group))
            continue;
        if (!lender->has_later) {
            lender->earlier_count = party->count;
            lender->earlier_size = party->commands.size;
        }
        lender->has_later = true;
        if (!add_lock(coordinator, &command, key))
            return false;
    }
    return true;
}

bool loans_lock(struct coordinator *coordinator, struct span commands)
{
    coordinator->loans->locks_ahead = true;
    for (struct command command; next_command(&commands, &command);) {
        struct command_keys keys = keys_of(&command);
        for (struct span key; command_keys_next(&keys, &key);)
            if (!add_lock(coordinator, &command, key))
                return false;
    }
    return true;
}

void loans_destroy(struct coordinator *coordinator)
{
    struct loan_job *job = coordinator->loans;
    if (job == NULL)
        return;
    for (uint32_t i = 0; i < job->lender_count; i++) {
        buffer_free(&job->lenders[i].commands);
        buffer_free(&job->lenders[i].needs);
        buffer_free(&job->lenders[i].changed);
    }
    buffer_free(&job->hosted);
    buffer_free(&job->guests);
    buffer_free(&job->bulky);
    buffer_free(&job->piece);
    heap_free(coordinator->front->heap, job);
    coordinator->loans = NULL;
}
