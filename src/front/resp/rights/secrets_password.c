/* The password of the cluster, and what a node's option and CONFIG SET do to it (secrets.h). */
#include "front/resp/settings/parameters.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_text.h"
#include "front/resp/rights/front_password.h"
#include "front/resp/rights/secrets.h"
#include "node/capabilities.h"
#include "node/node_members.h"

static void hash_of(struct span password, uint8_t out[USER_HASH_SIZE])
{
    if (password.size > 0)
        user_hash(password, out);
    else
        memset(out, 0, USER_HASH_SIZE);
}

static const uint8_t *stored_hash(const struct secrets *secrets)
{
    return secrets->record + PASSWORD_HASH_AT;
}

/* ---- the record ---- */

void password_take(struct front *front, struct span *list)
{
    struct secrets *secrets = secrets_of(front);
    struct span rest = *list, name, record;
    secrets->has_record = argument_next(&rest, &name) && span_equal(name, span_string(PASSWORD_ENTRY)) &&
                          argument_next(&rest, &record) && record.size == PASSWORD_RECORD_SIZE;
    memset(secrets->record, 0, sizeof secrets->record);
    if (!secrets->has_record)
        return;
    memcpy(secrets->record, record.data, record.size);
    *list = rest;
}

bool password_append(const struct front *front, struct buffer *list)
{
    const struct secrets *secrets = secrets_of(front);
    return !secrets->has_record || (command_argument(list, span_string(PASSWORD_ENTRY)) &&
                                    command_argument(list, span_of(secrets->record, sizeof secrets->record)));
}

/* ---- which password is in force ---- */

static bool is_open_without_password(const struct front *front)
{
    struct span text = users_find(&front->rights.users, span_string(USER_DEFAULT))->text;
    return user_has_flag(text, "on") && user_has_flag(text, "nopass");
}

/* An option that is as it was at the last start must not bring back a password that was changed since. */
static bool option_decides(const struct front *front)
{
    const struct secrets *secrets = secrets_of(front);
    if (!secrets->is_pending || secrets->option[0] == 0)
        return false;
    bool is_edited = secrets->host.keep != NULL && !user_hashes_equal(secrets->option, secrets->note.option) &&
                     !user_hashes_equal(secrets->option, secrets->note.rewritten);
    uint64_t setter = load_u64(secrets->record + PASSWORD_CLUSTER_AT), own = node_cluster_number(front->node);
    bool is_restored = setter != 0 && own != 0 && setter != own;
    return is_edited || is_restored || !secrets->has_record ||
           (stored_hash(secrets)[0] == 0 && is_open_without_password(front));
}

/* Who has logged in by the option stays so when it becomes the cluster's password. */
bool password_apply(struct front *front)
{
    struct secrets *secrets = secrets_of(front);
    struct users *users = &front->rights.users;
    bool is_own = option_decides(front) && !user_hashes_equal(secrets->option, stored_hash(secrets));
    const uint8_t *hash = is_own ? secrets->option : stored_hash(secrets);
    bool is_same = user_hashes_equal(users->password_hash, hash);
    uint64_t since = load_u64(secrets->record);
    if (is_same && secrets->is_own && !is_own)
        secrets->taken_since = since;
    if (!is_same || is_own || secrets->taken_since != since)
        users->password_here_since = since;
    secrets->is_own = is_own;
    front_wake(front, FRONT_PART_secrets);
    bool changes = !is_same || users->password_since != since;
    users->has_password = hash[0] != 0;
    users->password_since = since;
    memcpy(users->password_hash, hash, USER_HASH_SIZE);
    return changes;
}

static void apply_to_connections(struct front *front)
{
    if (!password_apply(front))
        return;
    front->rights.users.revocations++;
    rights_review_all(front);
}

/* ---- its text, which only this node's memory has ---- */

static void remember(struct front *front, struct span password)
{
    memset(front->rights.password, 0, sizeof front->rights.password);
    if (password.size > 0)
        memcpy(front->rights.password, password.data, password.size);
    front->rights.password_size = password.size;
}

static bool is_valid(struct span password)
{
    return password.size <= PASSWORD_SIZE_MAX &&
           (password.size == 0 || memchr(password.data, 0, password.size) == NULL);
}

void password_hear(struct front *front, struct span password, const uint8_t hash[USER_HASH_SIZE])
{
    if (user_hashes_equal(front->rights.users.password_hash, hash) && is_valid(password))
        remember(front, password);
}

bool front_password_is_known(const struct front *front)
{
    uint8_t hash[USER_HASH_SIZE];
    hash_of(span_of(front->rights.password, front->rights.password_size), hash);
    return !front->rights.users.has_password || user_hashes_equal(front->rights.users.password_hash, hash);
}

void front_password_get(const struct front *front, char out[FRONT_PASSWORD_TEXT_SIZE])
{
    _Static_assert(sizeof front->rights.password < FRONT_PASSWORD_TEXT_SIZE, "the longest password fits");
    size_t size = front->rights.users.has_password && front_password_is_known(front) ? front->rights.password_size : 0;
    memcpy(out, front->rights.password, size);
    out[size] = '\0';
}

static struct span shown_text(const struct front *front)
{
    const struct rights *rights = &front->rights;
    if (!front_password_is_known(front))
        return span_of(rights->users.password_hash, USER_HASH_SIZE);
    return span_of(rights->password, rights->users.has_password ? rights->password_size : 0);
}

void front_password_print(const struct front *front, struct buffer *out)
{
    struct span text = shown_text(front);
    front_print(out, "%.*s", (int)text.size, (const char *)text.data);
}

void front_password_was_rewritten(struct front *front)
{
    memcpy(secrets_of(front)->note.rewritten, front->rights.users.password_hash, USER_HASH_SIZE);
    front_wake(front, FRONT_PART_secrets);
}

/* The cluster has a client's value already when that is committed (password_route). */
bool front_password_set(struct front *front, struct span password, bool commit)
{
    struct secrets *secrets = secrets_of(front);
    if (!is_valid(password))
        return false;
    if (commit && !secrets->was_set) {
        remember(front, password);
        hash_of(password, secrets->option);
        secrets->is_pending = password.size > 0;
        apply_to_connections(front);
    }
    return true;
}

/* ---- the option ---- */

void front_secrets_begin(struct front *front, const struct secrets_host *host, const struct secrets_note *note)
{
    struct secrets *secrets = secrets_of(front);
    secrets->host = *host;
    if (note != NULL)
        secrets->note = secrets->kept = *note;
    else
        memcpy(secrets->note.option, secrets->option, USER_HASH_SIZE);
    if (node_can(front->node)->join_cluster && node_cluster_number(front->node) == 0)
        secrets->note.is_demanded = false; /* it may come to belong to another cluster */
    secrets->is_pending = secrets->option[0] != 0 || secrets->note.option[0] != 0;
    (void)password_apply(front);
    secrets_keep(front);
}

static void settle(struct front *front)
{
    struct secrets *secrets = secrets_of(front);
    if (!user_hashes_equal(secrets->note.option, secrets->option))
        memset(secrets->note.rewritten, 0, USER_HASH_SIZE);
    memcpy(secrets->note.option, secrets->option, USER_HASH_SIZE);
    secrets->is_pending = false;
    apply_to_connections(front);
}

/* The next step sees by the users whether it has taken effect. */
static void brought(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    bool is_done = answer->kind == ANSWER_VALUE && span_equal(answer->bytes, span_string("+OK\r\n"));
    secrets_answered(front, answer->kind != ANSWER_VALUE || answer->bytes.data[0] == '-');
    if (is_done)
        secrets_log(front, false,
                    secrets_of(front)->option[0] != 0
                        ? "the requirepass of this node is now the password of the whole cluster"
                        : "requirepass was taken out of this node's options, so the cluster accepts it no more");
}

static void bring(struct front *front)
{
    uint8_t cluster[sizeof(uint64_t)], version[USERS_VERSION_SIZE];
    store_u64(cluster, node_cluster_number(front->node));
    store_u64(version, front->rights.users.version);
    const struct span arguments[] = {span_of(secrets_of(front)->option, USER_HASH_SIZE),
                                     span_of(cluster, sizeof cluster), span_of(version, sizeof version)};
    secrets_ask(front, OP_USERS_PASSWORD, arguments, 3, brought);
}

void password_bring(struct front *front)
{
    const struct secrets *secrets = secrets_of(front);
    bool is_given = secrets->option[0] != 0, is_same = user_hashes_equal(secrets->option, stored_hash(secrets));
    bool is_ours = load_u64(secrets->record + PASSWORD_CLUSTER_AT) == node_cluster_number(front->node);
    bool is_taken_out = !is_given && !is_same && user_hashes_equal(secrets->note.option, stored_hash(secrets));
    if ((option_decides(front) && !(is_same && is_ours)) || (is_taken_out && !is_open_without_password(front))) {
        bring(front);
        return;
    }
    if (is_taken_out)
        secrets_log(front, true,
                    "requirepass was taken out of this node's options, but it stays the cluster's password; to remove "
                    "it, send CONFIG SET requirepass \"\"");
    else if (is_given && !is_same)
        secrets_log(front, true,
                    "the requirepass of this node's options is not accepted, because the cluster's password has been "
                    "set or removed elsewhere; correct the option, or change the password by CONFIG SET requirepass");
    settle(front);
}

/* ---- CONFIG SET ---- */

static bool has_stored_password(const struct connection *connection)
{
    const struct secrets *secrets = secrets_of(connection->front);
    return secrets->setter_id == connection->caller.id && secrets->setter_command == connection->commands + 1;
}

/* The place of the value; 0: the command does not set the password. */
static uint32_t password_place(const struct front_call *call)
{
    for (uint32_t i = 2; call->spec->op == OP_CONFIG_SET && i + 1 < call->words.count; i += 2)
        if (front_same(call_argument(call, i), "requirepass"))
            return i + 1;
    return 0;
}

enum front_outcome password_admit(struct front_call *call)
{
    if (!front_multi_open(call->connection) || password_place(call) == 0)
        return FRONT_PASSED;
    return front_refuse(call, "ERR CONFIG SET requirepass cannot be part of a transaction; send it by itself");
}

/* A program may set what CONFIG GET has told it, which can be the hash. */
static void wanted_hash(const struct front_call *call, uint8_t out[USER_HASH_SIZE])
{
    struct span value = call_argument(call, password_place(call));
    if (span_equal(value, span_of(call->front->rights.users.password_hash, USER_HASH_SIZE)))
        memcpy(out, value.data, USER_HASH_SIZE);
    else
        hash_of(value, out);
}

/* The command's other parameters are set in the usual way. */
static enum front_outcome set_the_rest(struct front_call *call)
{
    struct front *front = call->front;
    struct span password = call_argument(call, password_place(call));
    uint8_t hash[USER_HASH_SIZE];
    secrets_of(front)->was_set = true;
    settle(front);
    hash_of(password, hash);
    password_hear(front, password, hash);
    secrets_of(front)->setter_id = call->connection->caller.id;
    secrets_of(front)->setter_command = call->connection->commands + 1;
    errand_free(call->connection);
    return front_dispatch(call);
}

static enum front_outcome users_fetched(struct front_call *call)
{
    (void)rights_heard(call->front, buffer_span(&call->connection->errand->parts[0].answer));
    return set_the_rest(call);
}

static enum front_outcome password_stored(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    struct span answer = buffer_span(&errand->parts[0].answer);
    if (span_equal(answer, span_string("-" KV_ERROR_UNKNOWN "\r\n")))
        return front_refuse(call, "ERR a password for all nodes needs level 12, and the cluster is at a lower one; "
                                  "upgrade all nodes and let the level rise, or use ACL SETUSER default >PASSWORD. "
                                  "Nothing was changed");
    if (errand_failure(errand) != NULL) {
        connection_answer_new(call->connection, answer);
        return FRONT_DONE;
    }
    buffer_clear(&errand->command);
    if (rights_look_here(call->front) || !rights_question(call->front, &errand->command))
        return set_the_rest(call);
    return errand_ask(call, true, users_fetched);
}

enum front_outcome password_route(struct front_call *call)
{
    struct connection *connection = call->connection;
    if (password_place(call) == 0 || has_stored_password(connection) || !front_config_is_valid(call))
        return FRONT_PASSED;
    uint32_t group = 0;
    if (!errand_begin(connection, &group, 1))
        return FRONT_STALL;
    uint8_t hash[USER_HASH_SIZE], cluster[sizeof(uint64_t)];
    wanted_hash(call, hash);
    store_u64(cluster, node_cluster_number(call->front->node));
    const struct span arguments[] = {span_of(hash, sizeof hash), span_of(cluster, sizeof cluster), span_string("")};
    if (!access_compose(&connection->errand->command, OP_USERS_PASSWORD, arguments, 3))
        return front_refuse(call, "OOM no memory left to hold the request");
    return errand_ask(call, false, password_stored);
}
