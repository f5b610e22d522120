/* The record of changes and failed logins (audit.h). */
#include "front/resp/log/audit.h"

#include "base/escape.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/log/log_state.h"
#include "front/resp/info/front_node_memory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/log/audit_words.h"
#include "front/resp/settings/parameters.h"

enum stage {
    STAGE_PRESENT,   /* it is the command that the connection is executing */
    STAGE_COLLECTED, /* it waits for EXEC */
    STAGE_SUBMITTED, /* it waits for the reply in the slot `sequence` */
};

/* A connection's list has the newest first. So the present command is at its head, followed by those of the open
 * transaction, and collecting a command takes the same time however many there are. */
struct audit_entry {
    struct audit_entry *next;
    enum stage stage;
    uint32_t sequence;
    uint32_t position; /* of its reply among those that the service gives to EXEC */
    bool in_transaction;
    bool asked; /* an errand has sent the change to a group */
    bool sets_level;
    char texts[]; /* the user and the command, each ended by a zero */
};

/* The only recorded commands that a script may run. Their places are the bits of audit.scripted. */
static const uint16_t flushes[] = {OP_FLUSHALL, OP_FLUSHDB, OP_SWAPDB};
enum { FLUSH_COUNT = sizeof flushes / sizeof flushes[0] };

bool audit_covers(uint16_t op)
{
    switch (op) {
    case OP_ACL_SETUSER:
    case OP_ACL_DELUSER:
    case OP_ACL_LOAD:
    case OP_ACL_SAVE:
    case OP_CONFIG_SET:
    case OP_CONFIG_REWRITE:
    case OP_GROUP_CREATE:
    case OP_GROUP_DROP:
    case OP_GROUP_SPLIT:
    case OP_GROUP_ENROL:
    case OP_GROUP_EXPEL:
    case OP_MEMBER_ADMIT:
    case OP_MEMBER_DISMISS:
    case OP_MEMBER_PLAN:
    case OP_MEMBER_CANCEL:
    case OP_SHARD_SPLIT:
    case OP_SHARD_MOVE:
    case OP_SHARD_REBALANCE:
    case OP_SHARD_DRAIN:
    case OP_SHARD_PAUSE:
    case OP_SHARD_RESUME:
    case OP_SHARD_SET:
    case OP_SHARD_MERGE:
    case OP_SHARD_TOGETHER:
    case OP_SHARD_APART:
    case OP_SHARD_CANCEL:
    case OP_LOCKSTEP_RAISE:
    case OP_LOCKSTEP_SCRUB:
    case OP_REPAIR_BEGIN:
    case OP_TX_RESOLVE:
    case OP_MQTT_DISCONNECT:
    case OP_MQTT_END:
    case OP_ROUTE_SET:
    case OP_ROUTE_DEL:
    case OP_FLUSHALL:
    case OP_FLUSHDB:
    case OP_SWAPDB:
        return true;
    default: /* an op is no enum */
        return false;
    }
}

static void pass_on(const struct front *front, const struct audit_record *record)
{
    const struct front_host *host = &front->options.host;
    if (host->audit != NULL)
        host->audit(host->context, record);
}

/* ---- entries ---- */

enum outcome { OUTCOME_NONE, OUTCOME_DONE, OUTCOME_UNKNOWN };

static bool has_word(const struct front_call *call, const char *word)
{
    for (uint32_t place = 2; place < call->words.count; place++)
        if (front_same(call_argument(call, place), word))
            return true;
    return false;
}

/* Puts an entry for the command at the head of the list. Without memory it is logged at once, as uncertain. */
static bool push(const struct front_call *call)
{
    struct connection *connection = call->connection;
    char user[AUDIT_USER_SIZE], command[AUDIT_COMMAND_SIZE];
    audit_print_user(connection_user(connection), user);
    audit_print_command(call, command);
    size_t user_size = strlen(user) + 1, command_size = strlen(command) + 1;
    struct audit_entry *entry = heap_alloc_zero(call->front->heap, sizeof *entry + user_size + command_size);
    if (entry == NULL) {
        pass_on(call->front,
                &(struct audit_record){AUDIT_UNCERTAIN_CHANGE, user, connection->peer, .command = command});
        return false;
    }
    memcpy(entry->texts, user, user_size);
    memcpy(entry->texts + user_size, command, command_size);
    entry->sets_level = call->spec->op == OP_CONFIG_SET && has_word(call, "loglevel");
    entry->next = audit_client_of(connection)->entries;
    audit_client_of(connection)->entries = entry;
    connection_attend(connection, FRONT_PART_log);
    return true;
}

/* Takes the first entry out of a list, and logs it unless its command has changed nothing. */
static void finish(struct connection *connection, struct audit_entry **list, enum outcome outcome)
{
    struct audit_entry *entry = *list;
    if (outcome != OUTCOME_NONE)
        pass_on(connection->front,
                &(struct audit_record){.kind = outcome == OUTCOME_DONE ? AUDIT_CHANGE : AUDIT_UNCERTAIN_CHANGE,
                                       .user = entry->texts,
                                       .address = connection->peer,
                                       .command = entry->texts + strlen(entry->texts) + 1,
                                       .inside = entry->in_transaction ? "transaction" : NULL,
                                       .sets_level = entry->sets_level});
    *list = entry->next;
    heap_free(connection->front->heap, entry);
}

static bool head_is(const struct connection *connection, enum stage stage)
{
    return audit_client_of(connection)->entries != NULL && audit_client_of(connection)->entries->stage == stage;
}

void audit_describe(const struct front_call *call)
{
    bool tried_before = head_is(call->connection, STAGE_PRESENT);
    if (audit_covers(call->spec->op) && call->front->options.host.audit != NULL && !tried_before &&
        !(call->spec->op == OP_MEMBER_PLAN && has_word(call, "check")) &&
        !(call->spec->op == OP_SHARD_REBALANCE && call->words.count > 1))
        (void)push(call);
}

void audit_forget(struct connection *connection)
{
    for (const struct audit_entry *entry; (entry = audit_client_of(connection)->entries) != NULL;)
        finish(connection, &audit_client_of(connection)->entries,
               entry->stage == STAGE_SUBMITTED || entry->asked ? OUTCOME_UNKNOWN : OUTCOME_NONE);
}

/* ---- executing ---- */

/* Does the service get a part of this command that a transaction has just collected? */
static bool travels(const struct front_call *call)
{
    return (call->spec->kind != COMMAND_FRONT && !front_reports_node_memory(call)) ||
           rights_op_changes(call->spec->op) || front_config_is_shared(call);
}

static void await_reply(const struct connection *connection, struct audit_entry *entry)
{
    entry->stage = STAGE_SUBMITTED;
    entry->sequence = connection->tail - 1;
}

/* The present command has its reply, its slot, or its place in a transaction. */
static void end_present(const struct front_call *call, bool failed, bool submitted)
{
    struct connection *connection = call->connection;
    struct audit_entry *entry = audit_client_of(connection)->entries;
    if (call->collected && !failed && !connection->broken && travels(call)) {
        entry->stage = STAGE_COLLECTED;
        entry->in_transaction = true;
        entry->position = connection->transaction->count - connection->transaction->local_count - 1;
    } else if (call->collected) {
        finish(connection, &audit_client_of(connection)->entries, OUTCOME_NONE); /* audit_executed_locally logs it if it
                                                                                    runs */
    } else if (submitted) {
        await_reply(connection, entry);
    } else if (failed) {
        finish(connection, &audit_client_of(connection)->entries,
               entry->asked && call->front->error_was_uncertain ? OUTCOME_UNKNOWN : OUTCOME_NONE);
    } else {
        finish(connection, &audit_client_of(connection)->entries, connection->broken ? OUTCOME_UNKNOWN : OUTCOME_DONE);
    }
}

/* The transaction was submitted by EXEC, or it was discarded. */
static void end_transaction(struct connection *connection, bool submitted)
{
    while (!submitted && head_is(connection, STAGE_COLLECTED))
        finish(connection, &audit_client_of(connection)->entries, OUTCOME_NONE);
    for (struct audit_entry *entry = audit_client_of(connection)->entries;
         entry != NULL && entry->stage == STAGE_COLLECTED; entry = entry->next)
        await_reply(connection, entry);
}

void audit_attempted(const struct front_call *call, const struct front_attempt *attempt)
{
    struct connection *connection = call->connection;
    const struct errand *errand = connection->errand;
    if (head_is(connection, STAGE_PRESENT) && attempt->done)
        end_present(call, attempt->failed, attempt->submitted);
    else if (head_is(connection, STAGE_PRESENT))
        audit_client_of(connection)->entries->asked |= errand != NULL && errand->sent && !errand->read;
    if (attempt->done && !front_multi_open(connection))
        end_transaction(connection, attempt->submitted);
}

void audit_executed_locally(const struct front_call *call, bool failed)
{
    if (!audit_covers(call->spec->op) || failed || travels(call) || !push(call))
        return;
    audit_client_of(call->connection)->entries->in_transaction = true;
    finish(call->connection, &audit_client_of(call->connection)->entries, OUTCOME_DONE);
}

static enum outcome outcome_of(const struct answer *answer)
{
    if (answer->kind != ANSWER_VALUE)
        return answer->kind == ANSWER_INDETERMINATE ? OUTCOME_UNKNOWN : OUTCOME_NONE;
    if (front_fate_of(answer->bytes) == FATE_DONE)
        return OUTCOME_DONE;
    return front_error_is_uncertain(answer->bytes) ? OUTCOME_UNKNOWN : OUTCOME_NONE;
}

/* Moves the entries that wait for that slot to a list of their own, with the oldest first. */
static struct audit_entry *take_waiting(struct connection *connection, uint32_t sequence)
{
    struct audit_entry *taken = NULL;
    for (struct audit_entry **link = &audit_client_of(connection)->entries, *entry; (entry = *link) != NULL;) {
        if (entry->stage != STAGE_SUBMITTED || entry->sequence != sequence) {
            link = &entry->next;
            continue;
        }
        *link = entry->next;
        entry->next = taken;
        taken = entry;
    }
    return taken;
}

void audit_answered(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    struct audit_entry *taken = take_waiting(connection, sequence);
    enum outcome outcome = outcome_of(answer);
    uint64_t count;
    size_t head_size;
    if (taken != NULL && taken->in_transaction && outcome == OUTCOME_DONE) {
        bool executed = resp_aggregate(answer->bytes, &count, &head_size); /* null: a watched key has changed */
        struct span rest = executed ? resp_elements(answer->bytes) : (struct span){0};
        for (uint32_t position = 0; taken != NULL && rest.size > 0; position++) {
            bool succeeded = front_fate_of(resp_next(&rest)) == FATE_DONE;
            if (taken->position == position)
                finish(connection, &taken, succeeded ? OUTCOME_DONE : OUTCOME_NONE);
        }
        outcome = OUTCOME_NONE;
    }
    while (taken != NULL)
        finish(connection, &taken, outcome);
}

/* ---- scripts ---- */

bool audit_would_overtake(const struct front_call *call)
{
    uint16_t op = call->spec->op;
    return (op == OP_AUTH || op == OP_HELLO || op == OP_RESET || op == OP_CONFIG_SET) &&
           call->connection->caller.updates > 0 && call->front->options.host.audit != NULL;
}

void audit_scripted(struct front *front, uint16_t op)
{
    for (unsigned place = 0; place < FLUSH_COUNT; place++) {
        if (flushes[place] == op) {
            audit_of(front)->scripted |= 1U << place;
            front->script_unclaimed = true;
        }
    }
    if (audit_of(front)->scripted != 0)
        front_wake(front, FRONT_PART_log);
}

void audit_claim(struct front *front, const struct connection *connection, const struct answer *answer)
{
    unsigned scripted = audit_of(front)->scripted;
    audit_of(front)->scripted = 0;
    if (scripted == 0 || (answer != NULL && await_is_deferred(answer->bytes)))
        return; /* a deferred script was rolled back, and runs again */
    char user[AUDIT_USER_SIZE], command[AUDIT_COMMAND_SIZE];
    struct audit_record record = {.kind = AUDIT_CHANGE, .command = command, .inside = "script"};
    if (connection != NULL) {
        audit_print_user(connection_user(connection), user);
        record.user = user;
        record.address = connection->peer;
    }
    for (unsigned place = 0; place < FLUSH_COUNT; place++) {
        audit_print_name(flushes[place], command);
        if ((scripted >> place & 1) != 0)
            pass_on(front, &record);
    }
}

/* ---- logins ---- */

void audit_failed_login(const struct front *front, const char *address, struct span user)
{
    char name[AUDIT_USER_SIZE];
    audit_print_user(user, name);
    pass_on(front, &(struct audit_record){.kind = AUDIT_FAILED_LOGIN, .user = name, .address = address});
}

void audit_outside_change(void *front, struct span user, const char *address, struct span what, bool is_certain)
{
    char name[AUDIT_USER_SIZE], command[AUDIT_COMMAND_SIZE];
    audit_print_user(user, name);
    (void)escape_text(command, sizeof command, what, "");
    pass_on(front, &(struct audit_record){.kind = is_certain ? AUDIT_CHANGE : AUDIT_UNCERTAIN_CHANGE,
                                          .user = name,
                                          .address = address,
                                          .command = command});
}
