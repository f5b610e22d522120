/* From commands to the moves of a job (coordinator.h).
 *
 * Where each command has its keys in one group, each group executes its own. Else values travel, by loans, which have
 * moves of their own (tx_loans.h). Groups are taken in descending order, by all fronts, so whole transactions never
 * wait for each other in a circle; the last one decides, in the same step.
 *
 * Under ONCE every attempt must find the same home, so that is the oldest group of the commands, whatever is watched.
 * If a watched key belongs to a still older group, the home takes its keys in its turn and decides in one more step.
 * With shards the home is the shard of the first key, since that has the record wherever that key has moved. */
#include "base/array.h"
#include "base/sorted.h"
#include "front/resp/core/front_text.h"
#include "front/resp/tx/tx_loans.h"
#include "service/directory/directory_keys.h"
#include "service/directory/directory_transfers.h"
#include "service/kv/kv_exec.h"

static const char no_memory[] = "OOM no memory left to hold the request";

struct party *plan_party_in(struct coordinator *coordinator, uint32_t group)
{
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        if (coordinator->parties[i].group == group)
            return &coordinator->parties[i];
    return NULL;
}

struct party *plan_party_of(struct coordinator *coordinator, struct span key)
{
    return plan_party_in(coordinator, front_group_of_key(coordinator->front, key));
}

static const char *unfit(struct coordinator *coordinator, uint32_t group)
{
    struct front *front = coordinator->front;
    const char *name = front_name_of_group(front, group), *why = node_calls_hindered(front->node, group, group);
    for (uint32_t i = 0; i < coordinator->party_count && why == NULL; i++) {
        uint32_t other = coordinator->parties[i].group;
        /* A party may have been dropped since. If the transaction still needs it, its next move there fails. */
        if (other == 0 || directory_find_number(node_directory(front->node), other) != NULL)
            why = node_calls_hindered(front->node, group, other);
    }
    bool here = front_reach(coordinator->connection, group, (struct span){0}) == NULL;
    buffer_clear(&front->text);
    if (!here)
        front_print(&front->text,
                    "CROSSGROUP group '%s' is not served here; nothing was executed: ask a node that is in "
                    "all groups of the transaction%s",
                    name, route_is_gateway(&front->access) ? "" : ", or a gateway");
    else if (why != NULL)
        front_print(&front->text, "CROSSGROUP with group '%s' the transaction would have %s; nothing was executed",
                    name, why);
    return front->text.size > 0 ? front_error_text(front) : NULL;
}

static bool counts_as_shard(const struct directory *directory, uint32_t group)
{
    if (group == 0)
        return directory->latest_transfer != 0 && directory_is_sharded(directory) &&
               directory_may_own_slots(directory, 0);
    return directory_shard_of(directory, group) != NULL;
}

const char *plan_involve(struct coordinator *coordinator, uint32_t group)
{
    struct heap *heap = coordinator->front->heap;
    struct party *party = plan_party_in(coordinator, group);
    const char *error = party == NULL ? unfit(coordinator, group) : NULL;
    if (error != NULL)
        return error;
    if (party == NULL) {
        /* A job has at most two moves for each party, and two more. */
        uint32_t count = coordinator->party_count + 1;
        if (!array_reserve(heap, &coordinator->moves, &coordinator->move_capacity, 2 * count + 2) ||
            !array_reserve(heap, &coordinator->parties, &coordinator->party_capacity, count))
            return no_memory;
        party = &coordinator->parties[coordinator->party_count++];
        *party = (struct party){.group = group,
                                .is_shard = counts_as_shard(node_directory(coordinator->front->node), group),
                                .commands.heap = heap,
                                .watched.heap = heap,
                                .parcel.heap = heap,
                                .answers.heap = heap,
                                .versions.heap = heap};
    }
    party->involved = true;
    return NULL;
}

void plan_clear(struct coordinator *coordinator)
{
    coordinator->move = coordinator->move_count = 0;
    coordinator->command_count = coordinator->route_count = 0;
    coordinator->has_pieces = coordinator->checks_pieces = false;
    loans_destroy(coordinator);
    for (uint32_t i = 0; i < coordinator->party_count; i++) {
        struct party *party = &coordinator->parties[i];
        party->involved = false;
        party->count = 0;
        buffer_free(&party->commands);
        buffer_free(&party->parcel);
        buffer_free(&party->answers);
    }
}

/* ---- whose keys ---- */

static bool next_of_service(struct span *commands, struct command *out)
{
    while (command_next(commands, out))
        if ((out->flags & TRANSACTION_LOCAL) == 0)
            return true;
    return false;
}

/* A wrapper's own are in the group of those that it wraps. */
static struct command_keys keys_of(struct command command)
{
    struct command_keys keys = command_keys_of(command_of_service(command.op), &command);
    while (keys.rest.size == 0 && command_unwrap(&command, &command))
        keys = command_keys_of(command_of_service(command.op), &command);
    return keys;
}

static uint32_t group_of(const struct front *front, struct command command)
{
    struct command_keys keys = keys_of(command);
    struct span key;
    return command_keys_next(&keys, &key) ? front_group_of_key(front, key) : 0;
}

/* The keys that an earlier attempt has found a host to need. A group with a prefix cannot tell which keys of a pattern
 * are its own, so then `default` is the host. */
static const char *involve_wanted(struct coordinator *coordinator)
{
    struct span rest = buffer_span(&coordinator->lessons.wanted);
    const char *error = coordinator->lessons.has_patterns ? plan_involve(coordinator, 0) : NULL;
    for (struct tx_parcelled item; error == NULL && tx_parcel_next(&rest, &item);)
        error = plan_involve(coordinator, front_group_of_key(coordinator->front, item.key));
    return error;
}

const char *plan_involve_all_of(struct coordinator *coordinator, struct command command)
{
    const char *error = NULL;
    do {
        struct command_keys keys = keys_of(command);
        error = plan_involve(coordinator, group_of(coordinator->front, command));
        for (struct span key; error == NULL && command_keys_next(&keys, &key);)
            error = plan_involve(coordinator, front_group_of_key(coordinator->front, key));
    } while (error == NULL && command_unwrap(&command, &command));
    return error;
}

/* The record of ONCE is made of whole answers, so nothing is cut under a token, unless a driven job joins the pieces
 * before it commits. An error for one stream of XREADGROUP must undo the others, so that is cut only if it is the whole
 * transaction. */
enum join plan_join_of(const struct coordinator *coordinator, const struct command *command)
{
    bool may_cut = command->op == OP_XREADGROUP
                       ? command->whole.data == coordinator->whole.data
                       : !coordinator_has_token(coordinator) || coordinator->lessons.drive.drives;
    return front_is_divided(coordinator->front) && may_cut ? cut_join_of(command) : JOIN_NOT;
}

struct survey {
    bool travels, wraps;
    uint32_t command_parties; /* in a whole transaction, so many of the first parties have keys of commands */
};

static const char *survey(struct coordinator *coordinator, struct span commands, struct span watched,
                          struct survey *out)
{
    const struct directory *directory = node_directory(coordinator->front->node);
    const char *error = NULL;
    struct span key;
    for (struct command command; error == NULL && next_of_service(&commands, &command);) {
        uint32_t first = group_of(coordinator->front, command);
        struct command_keys keys = keys_of(command);
        bool is_cut = plan_join_of(coordinator, &command) != JOIN_NOT;
        out->wraps |= command_wraps(command.op);
        if (span_has_patterns(directory, command)) {
            if (coordinator->whole.size == 0 && first != 0 && directory_shard_of(directory, first) == NULL)
                return "CROSSGROUP after TX.BEGIN, a pattern of SORT must stay within the group of its key; nothing "
                       "was executed";
            out->travels |= coordinator->whole.size > 0;
            coordinator->lessons.has_patterns = coordinator->whole.size > 0 && directory->prefix_count > 0;
        }
        for (error = plan_involve(coordinator, first); error == NULL && command_keys_next(&keys, &key);) {
            uint32_t group = front_group_of_key(coordinator->front, key);
            out->travels |= group != first && !is_cut;
            error = plan_involve(coordinator, group);
        }
    }
    out->command_parties = coordinator->party_count;
    if (error == NULL)
        error = involve_wanted(coordinator);
    for (uint64_t version; error == NULL && kv_watched_next(&watched, &version, &key);)
        error = plan_involve(coordinator, front_group_of_key(coordinator->front, key));
    if (error == NULL && out->travels && out->wraps)
        return "CROSSGROUP GUARD cannot be in a transaction with a command over keys of several groups; nothing was "
               "executed";
    return error;
}

/* The involved party with the lowest number, which is taken last. */
static uint32_t last_party(const struct coordinator *coordinator)
{
    uint32_t last = 0;
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        if (coordinator->parties[i].involved &&
            (!coordinator->parties[last].involved || coordinator->parties[i].group < coordinator->parties[last].group))
            last = i;
    return last;
}

bool plan_add_route(struct coordinator *coordinator, struct party *party, enum join join)
{
    party->count++;
    return array_append(coordinator->front->heap, &coordinator->routes, &coordinator->route_count,
                        &coordinator->route_capacity,
                        (struct route){.party = (uint32_t)(party - coordinator->parties), .join = join, .pieces = 1});
}

static bool deal_pieces(struct coordinator *coordinator, const struct command *command, enum join join)
{
    uint32_t first = coordinator->route_count;
    struct uncut uncut = cut_begin(command);
    while (uncut.keys.size > 0) {
        struct span from_key = uncut.keys, key = {0};
        (void)argument_next(&from_key, &key);
        struct party *party = plan_party_of(coordinator, key);
        if (!cut_piece(&uncut, &party->commands) || !plan_add_route(coordinator, party, join))
            return false;
    }
    coordinator->routes[first].pieces = coordinator->route_count - first;
    coordinator->routes[first].caps = cut_caps_of(&uncut);
    coordinator->has_pieces |= coordinator->routes[first].pieces > 1;
    coordinator->checks_pieces = coordinator->has_pieces && command->op == OP_XREADGROUP;
    return true;
}

static bool deal(struct coordinator *coordinator, struct span commands, struct span watched)
{
    for (struct command command; next_of_service(&commands, &command);) {
        enum join join = plan_join_of(coordinator, &command);
        bool is_hosted = false;
        coordinator->command_count++;
        if (coordinator->loans != NULL && !loans_deal(coordinator, command, &is_hosted))
            return false;
        if (is_hosted)
            continue;
        if (join != JOIN_NOT) {
            if (!deal_pieces(coordinator, &command, join))
                return false;
            continue;
        }
        struct party *party = plan_party_in(coordinator, group_of(coordinator->front, command));
        if (!command_argument(&party->commands, command.whole) || !plan_add_route(coordinator, party, JOIN_NOT))
            return false;
    }
    struct span key;
    for (uint64_t version; kv_watched_next(&watched, &version, &key);)
        if (!buffer_append(&plan_party_of(coordinator, key)->watched, key.data - KV_WATCHED_HEAD_SIZE,
                           KV_WATCHED_HEAD_SIZE + key.size))
            return false;
    return true;
}

/* ---- moves ---- */

static void add(struct coordinator *coordinator, uint32_t party, uint32_t flags)
{
    coordinator->moves[coordinator->move_count++] = (struct move){party, flags};
}

static uint32_t descending(const struct coordinator *coordinator, uint32_t places[FRONT_GROUPS_MAX])
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        if (coordinator->parties[i].involved)
            sorted_insert(places, count++, i, coordinator->parties[listed].group < coordinator->parties[added].group);
    return count;
}

bool plan_is_shard(const struct coordinator *coordinator, uint32_t party)
{
    return coordinator->parties[party].is_shard;
}

/* For once_identify: the shards and `default` count as one group. */
static bool commands_span(const struct coordinator *coordinator, const struct survey *found)
{
    bool has_prefix = false;
    for (uint32_t i = 0; i < found->command_parties; i++)
        has_prefix |= coordinator->parties[i].group != 0 && !plan_is_shard(coordinator, i);
    return found->command_parties > 1 && has_prefix;
}

static bool is_of_shard(void *context, struct span key)
{
    const struct party *party = plan_party_of(context, key);
    return party != NULL && party->is_shard;
}

static uint32_t home_of_token(struct coordinator *coordinator, struct span commands, const struct survey *found,
                              uint32_t last)
{
    struct span key;
    for (struct command command; next_of_service(&commands, &command);)
        if (command_find_key(&command, is_of_shard, coordinator, &key))
            return (uint32_t)(plan_party_of(coordinator, key) - coordinator->parties);
    uint32_t home = found->command_parties > 0 ? 0 : last;
    for (uint32_t i = 1; i < found->command_parties; i++)
        if (coordinator->parties[i].group < coordinator->parties[home].group)
            home = i;
    return home;
}

/* Unless the moves commit, `home` is the last party. */
static const char *plan_moves(struct coordinator *coordinator, bool commits, uint32_t home)
{
    if (coordinator->loans != NULL) {
        coordinator->loans->place_count = descending(coordinator, coordinator->loans->places);
        return loans_start(coordinator, commits, home);
    }
    uint32_t places[FRONT_GROUPS_MAX], last = last_party(coordinator);
    for (uint32_t i = 0, count = descending(coordinator, places); i < count; i++)
        if (places[i] != last || home != last)
            add(coordinator, places[i], commits && places[i] != home ? TX_PREPARE : 0u);
    if (coordinator->checks_pieces)
        add(coordinator, home, 0);
    add(coordinator, home, commits ? TX_DECIDE : 0);
    return NULL;
}

const char *plan_commands(struct coordinator *coordinator, struct span commands, struct span watched)
{
    struct survey found = {0};
    plan_clear(coordinator);
    const char *error = survey(coordinator, commands, watched, &found);
    if (error == NULL && coordinator->party_count == 0)
        error = plan_involve(coordinator, 0);
    if (error != NULL)
        return error;
    if (found.travels && loans_reach(coordinator, commands) < commands.size)
        return stages_begin(coordinator, commands, watched);
    uint32_t last = last_party(coordinator);
    bool whole = coordinator->depth == 0;
    uint32_t home = coordinator_has_token(coordinator) ? home_of_token(coordinator, commands, &found, last) : last;
    if (home != last && found.wraps)
        return "CROSSGROUP under ONCE, a transaction with GUARD cannot watch a key of a group that is older than those "
               "of its commands; nothing was executed";
    if ((found.travels && !loans_create(coordinator, commands)) || !deal(coordinator, commands, watched) ||
        (coordinator_has_token(coordinator) &&
         !once_identify(coordinator, commands, commands_span(coordinator, &found), home)))
        return no_memory;
    error = plan_moves(coordinator, whole, home);
    if (coordinator->id.node == 0)
        coordinator->home = whole ? home : coordinator->moves[0].party;
    return error;
}

const char *plan_stage(struct coordinator *coordinator, struct span commands, struct span watched, bool commits)
{
    struct survey found = {0};
    const char *error = survey(coordinator, commands, watched, &found);
    if (error != NULL)
        return error;
    uint32_t last = last_party(coordinator);
    bool has_token = coordinator_has_token(coordinator), first = coordinator->id.node == 0;
    found.command_parties = coordinator->stages.command_parties;
    if (first)
        coordinator->home = has_token
                                ? home_of_token(coordinator, buffer_span(&coordinator->stages.commands), &found, last)
                                : last;
    const struct stages *stages = &coordinator->stages;
    struct span later = span_from(buffer_span(&stages->commands), stages->end);
    bool locks = stages->locks_ahead && first && !stages->holds_shards && later.size > 0;
    /* The stage was cut by the commands that a guard has refused, too. */
    struct span travelling = stages->kind == STAGE_KEYS ? stages_present_commands(stages) : commands;
    if (((locks || found.travels) && !loans_create(coordinator, found.travels ? travelling : (struct span){0})) ||
        (locks && !loans_lock(coordinator, later)) || !deal(coordinator, commands, watched) ||
        (first && has_token &&
         !once_identify(coordinator, buffer_span(&coordinator->stages.commands), commands_span(coordinator, &found),
                        coordinator->home)))
        return no_memory;
    return plan_moves(coordinator, commits, commits ? coordinator->home : last);
}

const char *plan_enlist(struct coordinator *coordinator, uint32_t outsider)
{
    uint32_t place = 0;
    plan_clear(coordinator);
    while (place < coordinator->outsider_count && coordinator->outsiders[place] != outsider)
        place++;
    if (place == TX_OUTSIDERS_MAX)
        return "ERR a transaction has at most 8 outside participants";
    if (coordinator->id.node == 0) {
        const char *error = plan_involve(coordinator, 0);
        if (error != NULL)
            return error;
        coordinator->home = (uint32_t)(plan_party_in(coordinator, 0) - coordinator->parties);
    }
    coordinator->outsiders[place] = coordinator->enlisted = outsider;
    coordinator->outsider_count += place == coordinator->outsider_count;
    add(coordinator, coordinator->home, 0);
    return NULL;
}

void plan_commit(struct coordinator *coordinator)
{
    plan_clear(coordinator);
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        if (coordinator->parties[i].joined && i != coordinator->home)
            add(coordinator, i, TX_PREPARE);
    add(coordinator, coordinator->home, TX_DECIDE);
    if (coordinator->outsider_count > 0)
        add(coordinator, coordinator->home, MOVE_TOLD);
}
