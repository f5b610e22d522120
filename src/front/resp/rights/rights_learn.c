/* How a front's copy of the users follows the cluster (rights.h).
 *
 * What a node finds on its disk may be old, or nothing. So the copy is *confirmed* by one linearizable read before
 * clients are served by it. From then on a node with a member of `default` follows that member's state, and
 * one without asks every second; which of the two it is, is found out each time. A login asks too, so that it sees all
 * changes that were acknowledged before. Any number of connections wait for one question. */
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/rights/front_users.h"
#include "front/resp/rights/rights_state.h"
#include "front/resp/rights/secrets.h"
#include "front/resp/settings/cluster_settings.h"
#include "node/capabilities.h"
#include "service/users/user_since.h"
#include "service/users/user_trace.h"

static const int64_t POLL_NS = NS_PER_S, AGAIN_NS = 50 * NS_PER_MS;

bool rights_cluster_answers(const struct front *front)
{
    struct node_group_status status;
    return node_group_status(front->node, 0, &status) && status.member.orderer != 0;
}

static bool has_own_past(const struct front *front)
{
    struct node_group_status status;
    return node_group_status(front->node, 0, &status) && node_can(front->node)->keep_data && status.member.voter;
}

bool rights_unknown(const struct front *front)
{
    const struct rights *rights = &front->rights;
    return !rights->users.confirmed && !(rights->remembers && (rights->users.version > 0 || has_own_past(front)));
}

/* ---- taking what is heard ---- */

static bool table_take(struct front *front, struct span table)
{
    return table.size >= USERS_VERSION_SIZE &&
           rights_adopt(front, load_u64(table.data), span_from(table, USERS_VERSION_SIZE));
}

void front_users_recall(struct front *front, struct span kept)
{
    front->rights.remembers = kept.size > 0 ? table_take(front, kept) : has_own_past(front);
    front->rights.keep_ns = INT64_MAX;
    front_wake(front, FRONT_PART_rights);
    (void)rights_look_here(front);
}

/* There are users that it cannot take, so it must not go on by the old ones. */
static void lose_track(struct front *front)
{
    bool knew = !rights_unknown(front);
    front->rights.users.confirmed = front->rights.remembers = false;
    front_wake(front, FRONT_PART_rights);
    if (knew)
        limits_apply_all(front);
}

bool rights_question(const struct front *front, struct buffer *out)
{
    const struct users *users = &front->rights.users;
    return users->confirmed ? users_question(users, out) : access_compose(out, OP_USERS, &(struct span){0}, 1);
}

static struct span table_in(struct span answer)
{
    return answer.size > 0 && answer.data[0] == '$' ? resp_content(answer) : (struct span){0};
}

bool rights_heard(struct front *front, struct span answer)
{
    struct span table = table_in(answer);
    if (table.size < USERS_VERSION_SIZE)
        return false;
    if (load_u64(table.data) > front->rights.users.version && !table_take(front, table))
        lose_track(front);
    return true;
}

bool rights_look_here(struct front *front)
{
    uint64_t version;
    if (!node_users_version(front->node, &version))
        return false;
    if (version <= front->rights.users.version)
        return true;
    struct buffer answer;
    uint8_t known[USERS_VERSION_SIZE + 1] = {0};
    store_u64(known, front->rights.users.version);
    struct span since = span_of(known, front->rights.users.confirmed ? sizeof known : 0);
    buffer_init(&answer, front->heap);
    if (!access_read_here(&front->access, 0, OP_USERS, &since, &answer) || !rights_heard(front, buffer_span(&answer)))
        lose_track(front);
    buffer_free(&answer);
    return true;
}

static bool are_as_named(const struct rights *rights)
{
    struct span list = buffer_span(&rights->named), name, text;
    for (struct known_user *const *user = rights->users.list; user < rights->users.list + rights->users.count; user++)
        if (!users_is_trace((*user)->name) && (!users_next(&list, &name, &text) || !span_equal(name, (*user)->name) ||
                                               !span_equal(text, user_rules((*user)->text))))
            return false;
    return list.size == 0;
}

static void confirm(struct front *front)
{
    struct rights *rights = &front->rights;
    const struct front_host *host = &front->options.host;
    rights->users.confirmed = true;
    rights_review_all(front);
    if (rights->named.size == 0 || host->users == NULL)
        return;
    if (!are_as_named(rights))
        host->users->differ(host->context);
    else if (rights->has_brought)
        host->users->brought(host->context);
    rights->has_brought = false;
}

static bool has_users_to_bring(struct front *front)
{
    const struct rights *rights = &front->rights;
    return rights->named.size > 0 &&
           (rights->overwrites || (!secrets_of(front)->has_users && cluster_settings_allow_users(front)));
}

/* False: it is of no use. */
static bool read_answered(struct front *front, struct span answer)
{
    struct rights *rights = &front->rights;
    bool first = !rights->users.confirmed;
    /* The first answer counts whatever its version: what was kept may be of a cluster that this one was restored of. */
    if (!(first ? table_take(front, table_in(answer)) : rights_heard(front, answer)))
        return false;
    rights->asking.load_due = has_users_to_bring(front);
    if (first && !rights->asking.load_due)
        confirm(front);
    return true;
}

static void answered(const struct ask *question, const struct answer *answer)
{
    struct front *front = question->context;
    struct users_asking *asking = &front->rights.asking;
    front_wake(front, FRONT_PART_rights);
    asking->ended++;
    asking->failed = answer->kind != ANSWER_VALUE ||
                     !(asking->loads ? front_fate_of(answer->bytes) == FATE_DONE : read_answered(front, answer->bytes));
    if (asking->loads && !asking->failed) {
        front->rights.overwrites = false;
        front->rights.has_brought = true;
    }
    if (!asking->failed && (asking->loads || asking->load_due))
        asking->wanted = asking->begun + 1;
    asking->next_ns = front->now_ns + (front->rights.users.confirmed ? POLL_NS : AGAIN_NS);
    park_wake_all(front, PARK_USERS);
}

/* ---- asking ---- */

static void ask(struct front *front)
{
    struct rights *rights = &front->rights;
    struct users_asking *asking = &rights->asking;
    bool loads = asking->load_due;
    if (asking->begun > asking->ended || !node_request_room(front->node, 0, !loads))
        return;
    struct buffer command;
    struct span named = buffer_span(&rights->named);
    buffer_init(&command, front->heap);
    bool made = loads ? access_compose(&command, rights->overwrites ? OP_USERS_LOAD : OP_USERS_SEED, &named, 1)
                      : rights_question(front, &command);
    const struct ask question = {.read = !loads, .command = buffer_span(&command), .done = answered, .context = front};
    if (made && ask_begin(&front->access, &question)) {
        asking->begun++;
        asking->loads = loads;
        asking->load_due = false;
    }
    buffer_free(&command);
}

/* When one has waited in vain, the others may no longer have to. */
static void try_all_again(struct connection *first_due)
{
    for (struct connection *connection; (connection = park_first(first_due->front, PARK_USERS)) != NULL;)
        park_go_on(connection);
}

static const struct wait_reason for_users = {
    .queue = PARK_USERS, .resume = try_all_again, .input = READ_A_LITTLE, .excuses_silence = true};

bool rights_await(struct connection *connection, int64_t patience_ns)
{
    struct front *front = connection->front;
    struct users_asking *asking = &front->rights.asking;
    struct login *login = login_of(connection);
    front_wake(front, FRONT_PART_rights);
    if (login->waiting_command != connection->commands + 1) {
        login->waiting_command = connection->commands + 1;
        login->question = asking->wanted = asking->begun + 1;
        /* Its question may have to wait for one that is under way. */
        login->until_ns = front_clock_ns(front, front->now_ns) + patience_ns + 2 * node_travel_ns(front->node);
        ask(front);
    }
    if (asking->ended >= login->question && (front->rights.users.confirmed || asking->failed))
        return false;
    if (front->now_ns >= login->until_ns) {
        asking->failed |= patience_ns >= front->options.users_patience_ns;
        return false;
    }
    park(connection, &for_users, login->until_ns);
    return true;
}

bool rights_await_cluster(struct connection *connection)
{
    park(connection, &for_users, connection->front->now_ns + POLL_NS);
    return true;
}

/* ---- each turn ---- */

/* Many users take long to go through, so their changes are gathered: for a second, if they have 8 MiB. */
void rights_keep_soon(struct front *front)
{
    size_t bytes = front->rights.users.bytes;
    int64_t at_ns = front->now_ns + (bytes > USERS_FEW_BYTES ? (int64_t)(bytes >> 13) * NS_PER_MS : 0);
    front->rights.keep_ns = at_ns < front->rights.keep_ns ? at_ns : front->rights.keep_ns;
}

static void keep(struct front *front)
{
    const struct front_host *host = &front->options.host;
    struct buffer table = {.heap = front->heap};
    bool kept = host->users == NULL ||
                (rights_table(front, &table) && host->users->keep(host->context, buffer_span(&table)));
    buffer_free(&table);
    front->rights.keep_ns = kept ? INT64_MAX : front->now_ns + 10 * POLL_NS;
}

void front_users_keep_again(struct front *front)
{
    front_wake(front, FRONT_PART_rights);
    if (front->rights.users.version != 0)
        front->rights.keep_ns = front->now_ns;
}

void rights_turn(struct front *front)
{
    struct rights *rights = &front->rights;
    struct users_asking *asking = &rights->asking;
    bool follows = rights_look_here(front) || front->options.users_patience_ns == 0;
    bool polls = !follows || !rights->users.confirmed || asking->failed || has_users_to_bring(front);
    if (asking->wanted > asking->begun || (polls && asking->next_ns <= front->now_ns && rights_cluster_answers(front)))
        ask(front);
    if (rights->keep_ns <= front->now_ns)
        keep(front);
}

int64_t rights_next_ns(const struct front *front)
{
    const struct users_asking *asking = &front->rights.asking;
    int64_t next_ns = front->rights.keep_ns;
    return asking->next_ns > front->now_ns && asking->next_ns < next_ns ? asking->next_ns : next_ns;
}

bool rights_are_idle(const struct front *front)
{
    const struct rights *rights = &front->rights;
    const struct users_asking *asking = &rights->asking;
    uint64_t version;
    bool has_copy = node_users_version(front->node, &version);
    bool may_bring = rights->named.size > 0 && (rights->overwrites || !secrets_of(front)->has_users);
    if ((has_copy && version > rights->users.version) || asking->wanted > asking->begun || may_bring)
        return false;
    bool follows = has_copy || front->options.users_patience_ns == 0;
    return (follows && rights->users.confirmed && !asking->failed) || front->now_ns < asking->next_ns;
}
