/* Transactions for who operates a cluster: seeing them, ending one by hand, and dropping a group that may have some. */
#include "access/figure_writer.h"
#include "base/sorted.h"
#include "access/known_group.h"
#include "base/time.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/tx/coordinator.h"
#include "front/resp/tx/outside.h"
#include "node/capabilities.h"
#include "node/node_leadership.h"
#include "node/node_members.h"
#include "node/node_shards.h"

static const int64_t DROP_PATIENCE_NS = 1500 * NS_PER_MS; /* for those that end by themselves */

static const char no_memory[] = "OOM no memory left to hold the request";
static const char unseen[] = "OOM no memory left to look through the transactions; nothing was changed";

static const char *const states[] = {"open", "voting", "in doubt", "committed", "aborted"};

enum { LASTING_MS = 1000, LASTING_MAX = 16, REPORT_TEXT_SIZE_MAX = 1024 };

/* Over what this node's copies of its groups say. */
struct reports {
    struct front *front;
    uint32_t groups[FRONT_GROUPS_MAX], count, next;
    struct span wanted; /* the argument of TX_PARTS; empty: all */
    struct buffer reply;
    struct span rest, last; /* of the reply: what follows the present report, and the same with that report */
    uint32_t read_count;    /* of its reports */
    bool incomplete;        /* for lack of memory */
    /* The present one: */
    uint32_t group;
    struct tx_report report;
    struct span key;
};

static void reports_begin(struct reports *reports, struct front *front)
{
    *reports = (struct reports){.front = front, .reply.heap = front->heap};
    reports->count = node_can(front->node)->keep_data ? front_key_groups(front, reports->groups) : 0;
}

static void reports_begin_for(struct reports *reports, struct front *front, struct span wanted)
{
    reports_begin(reports, front);
    reports->wanted = wanted;
}

/* The argument may lie in the previous reply. */
static void reports_ask(struct reports *reports, struct span argument)
{
    struct buffer reply = {.heap = reports->front->heap};
    size_t refused = heap_refused(reply.heap);
    bool told = access_read_here(&reports->front->access, reports->group, OP_TX_PARTS, &argument, &reply);
    struct span bytes = told ? buffer_span(&reply) : (struct span){0};
    bool lacks_memory = heap_refused(reply.heap) != refused || tx_text_begins(bytes, "-OOM");
    bool whole = !lacks_memory && tx_text_begins(bytes, "$");
    reports->incomplete |= lacks_memory;
    buffer_free(&reports->reply);
    reports->reply = reply;
    reports->rest = whole ? resp_content(bytes) : (struct span){0};
    reports->read_count = 0;
}

static bool reports_next(struct reports *reports)
{
    if (reports->read_count == TX_REPORTS_MAX && reports->wanted.size == 0)
        reports_ask(reports, reports->last);
    for (reports->last = reports->rest; !tx_report_next(&reports->rest, &reports->report, &reports->key);
         reports->last = reports->rest) {
        buffer_free(&reports->reply);
        if (reports->next == reports->count)
            return false;
        reports->group = reports->groups[reports->next++];
        reports_ask(reports, reports->wanted);
    }
    reports->read_count++;
    return true;
}

/* Why the reports, which have all been read, are no ground for a decision; or NULL. The copy of the group `spared` does
 * not count. */
static const char *reports_gap(const struct reports *reports, uint32_t spared)
{
    struct front *front = reports->front;
    if (reports->incomplete)
        return unseen;
    for (uint32_t i = 0; i < reports->count; i++) {
        struct node_group_status status;
        uint32_t group = reports->groups[i];
        if (group == spared || !node_group_status(front->node, group, &status) || !status.adopting)
            continue;
        buffer_clear(&front->text);
        front_print(&front->text,
                    "TRYAGAIN this node is receiving a copy of the group %s, and cannot see its transactions; nothing "
                    "was changed, so wait or ask another node",
                    front_name_of_group(front, group));
        return front_error_text(front);
    }
    return NULL;
}

/* ---- TX.LIST ---- */

static void reply_text(struct buffer *out, const char *name, const char *text)
{
    (void)reply_bulk(out, span_string(name));
    (void)reply_bulk(out, span_string(text));
}

static void reply_number(struct buffer *out, const char *name, uint32_t number)
{
    (void)reply_bulk(out, span_string(name));
    (void)reply_integer(out, number);
}

static void name_awaited(const struct front *front, const struct tx_report *report, struct text *text)
{
    if (report->state == TX_OPEN) {
        text_add(text, "a client of node ");
        text_add_u64(text, report->id.node);
    } else if ((report->awaited & SPEECH_CONNECTOR) != 0) {
        const char *name = outside_name_of(front, report->awaited);
        text_add(text, name != NULL ? "participant " : "a participant that this node lacks");
        text_add(text, name != NULL ? name : "");
    } else {
        text_add(text, "group ");
        text_add(text, front_name_of_group(front, report->awaited));
    }
}

static void reply_report(const struct reports *reports, struct buffer *out)
{
    const struct tx_report *report = &reports->report;
    char line[TX_ID_TEXT_SIZE];
    struct text text = text_begin(line, sizeof line);
    tx_id_print(&text, report->id);
    (void)reply_map(out, 8);
    reply_text(out, "id", line);
    reply_text(out, "group", front_name_of_group(reports->front, reports->group));
    reply_text(out, "state", states[report->state]);
    reply_number(out, "age-ms", report->age_ms);
    text = text_begin(line, sizeof line);
    name_awaited(reports->front, report, &text);
    reply_text(out, "waits-for", line);
    reply_number(out, "keys", report->keys);
    (void)reply_bulk(out, span_string("first-key"));
    (void)(report->keys > 0 ? reply_bulk(out, reports->key) : reply_null(out));
    reply_number(out, "waiters", report->waiters);
}

void front_tx_list(struct front_call *call, struct buffer *reply)
{
    struct buffer list = {.heap = call->front->heap};
    struct reports reports;
    uint64_t count = 0;
    if (!node_can(call->front->node)->keep_data) {
        (void)reply_error(reply, "ERR a gateway has no copy of any group; ask a node");
        return;
    }
    for (reports_begin(&reports, call->front); reports_next(&reports); count++) {
        reports.incomplete |= !buffer_reserve(&list, REPORT_TEXT_SIZE_MAX);
        if (!reports.incomplete)
            reply_report(&reports, &list);
    }
    if (reports.incomplete || !buffer_reserve(reply, REPORT_TEXT_SIZE_MAX + list.size)) {
        (void)reply_error(reply, "OOM no memory left to list all transactions");
    } else {
        (void)reply_array(reply, count);
        (void)reply_append(reply, buffer_span(&list));
    }
    buffer_free(&list);
}

/* ---- INFO and LOCKSTEP STATUS, which name no key: who may watch need not be allowed to read ---- */

void tx_print_info(struct front *front, struct buffer *out)
{
    struct {
        uint32_t count, oldest_ms;
    } open = {0}, in_doubt = {0}, *kind;
    uint32_t waiters = 0;
    struct reports reports;
    for (reports_begin(&reports, front); reports_next(&reports);) {
        if (reports.report.state > TX_PREPARED)
            continue;
        kind = reports.report.state == TX_PREPARED ? &in_doubt : &open;
        kind->count++;
        kind->oldest_ms = reports.report.age_ms > kind->oldest_ms ? reports.report.age_ms : kind->oldest_ms;
        waiters += reports.report.waiters;
    }
    figure_put_line(out, .info.tx_open, open.count);
    figure_put_line(out, .info.tx_open_oldest_ms, open.oldest_ms);
    figure_put_line(out, .info.tx_in_doubt, in_doubt.count);
    figure_put_line(out, .info.tx_in_doubt_oldest_ms, in_doubt.oldest_ms);
    figure_put_line(out, .info.tx_waiters, waiters);
}

struct lasting {
    uint32_t group;
    struct tx_report report;
};

static bool matters_more(const struct tx_report *one, const struct tx_report *other)
{
    if ((one->state == TX_PREPARED) != (other->state == TX_PREPARED))
        return one->state == TX_PREPARED;
    return one->waiters != other->waiters ? one->waiters > other->waiters : one->age_ms > other->age_ms;
}

/* Those that matter most, in that order. The last place is for the one that falls out. */
static uint32_t find_lasting(struct front *front, struct lasting found[LASTING_MAX + 1])
{
    struct reports reports;
    uint32_t count = 0;
    for (reports_begin(&reports, front); reports_next(&reports);) {
        if (reports.report.age_ms < LASTING_MS)
            continue;
        sorted_insert(found, count, ((struct lasting){reports.group, reports.report}),
                      matters_more(&added.report, &listed.report));
        count += count < LASTING_MAX;
    }
    return count;
}

static void print_lasting(struct front *front, const struct lasting *lasting, struct buffer *out)
{
    const struct tx_report *report = &lasting->report;
    char id[TX_ID_TEXT_SIZE], awaited[TX_ID_TEXT_SIZE];
    struct text text = text_begin(id, sizeof id);
    tx_id_print(&text, report->id);
    text = text_begin(awaited, sizeof awaited);
    name_awaited(front, report, &text);
    figure_put(out, .id, id);
    figure_put(out, .transaction->group, front_name_of_group(front, lasting->group));
    figure_put(out, .state, states[report->state]);
    figure_put(out, .age_ms, report->age_ms);
    figure_put(out, .waits_for, awaited);
    figure_put(out, .keys, report->keys);
    figure_put(out, .waiters, report->waiters);
}

void tx_print_status(struct front *front, struct buffer *out)
{
    struct lasting found[LASTING_MAX + 1];
    FIGURES_IN (out, .transactions)
        for (uint32_t i = 0, count = find_lasting(front, found); i < count; i++)
            FIGURES_OBJECT (out)
                print_lasting(front, &found[i], out);
}

/* ---- TX.RESOLVE id COMMIT|ABORT ---- */

static enum front_outcome resolved(struct front_call *call)
{
    const struct errand *errand = call->connection->errand;
    const struct errand_part *failed = errand_failure(errand);
    struct buffer *value = &call->front->value;
    buffer_clear(value);
    (void)(failed != NULL ? reply_append(value, buffer_span(&failed->answer)) : reply_integer(value, errand->count));
    connection_answer_new(call->connection, buffer_span(value));
    return FRONT_DONE;
}

enum front_outcome front_tx_resolve(struct front_call *call)
{
    struct tx_letter letter = {.word = front_same(call_argument(call, 2), "commit") ? TX_COMMIT : TX_ABORT};
    uint32_t groups[FRONT_GROUPS_MAX], count = 0;
    uint8_t bytes[TX_LETTER_SIZE], id[TX_ID_SIZE];
    struct reports reports;
    if (!tx_id_parse(call_argument(call, 1), &letter.id) ||
        (letter.word == TX_ABORT && !front_same(call_argument(call, 2), "abort")))
        return front_group_error(call, "ERR syntax error; it is TX.RESOLVE id COMMIT|ABORT, with an id of TX.LIST");
    tx_id_store(id, letter.id);
    for (reports_begin_for(&reports, call->front, span_of(id, sizeof id)); reports_next(&reports);)
        if (count < FRONT_GROUPS_MAX &&
            (reports.report.state == TX_PREPARED || (reports.report.state < TX_PREPARED && letter.word == TX_ABORT)))
            groups[count++] = reports.group;
    const char *gap = reports_gap(&reports, UINT32_MAX);
    if (gap != NULL)
        return front_group_error(call, gap);
    if (count == 0)
        return front_group_error(call, "ERR no group of this node has that transaction in doubt, or open; see TX.LIST");
    if (!errand_begin(call->connection, groups, count))
        return FRONT_STALL;
    tx_letter_store(bytes, letter);
    (void)tx_mail_encode(&call->connection->errand->command, 0, span_of(bytes, sizeof bytes));
    return errand_ask(call, false, resolved);
}

/* ---- GROUP.DROP ---- */

static bool is_forced(const struct front_call *call)
{
    return call->words.count > 2;
}

static enum front_outcome refuse_for_doubt(struct front_call *call, struct tx_id awaiting)
{
    struct buffer *value = &call->front->value;
    char id[TX_ID_TEXT_SIZE];
    struct text text = text_begin(id, sizeof id);
    tx_id_print(&text, awaiting);
    buffer_clear(value);
    front_print(value,
                "-ERR transaction %s is in doubt, and only that group knows its outcome; bring the group back, or "
                "decide with TX.RESOLVE\r\n",
                id);
    connection_answer_new(call->connection, buffer_span(value));
    return FRONT_DONE;
}

/* The group could not be asked. What others have prepared for it may be committed there. `next` goes on unless this
 * node's copies show such a transaction, or a participant has one. */
static enum front_outcome check_here(struct front_call *call, uint32_t group, bool may_be_home, front_control *next)
{
    struct reports reports;
    struct tx_id awaiting = {0};
    bool found = false;
    uint8_t home[4];
    store_u32(home, group);
    for (reports_begin_for(&reports, call->front, span_of(home, sizeof home)); reports_next(&reports); found = true)
        if (!found)
            awaiting = reports.report.id;
    if (found)
        return refuse_for_doubt(call, awaiting);
    const char *gap = reports_gap(&reports, group);
    if (gap == NULL)
        gap = outside_drop_refusal(call->front, group, may_be_home && !is_forced(call));
    return gap != NULL ? front_group_error(call, gap) : next(call);
}

static bool may_be_partner(const struct node *node, uint32_t group, const struct directory_group *other)
{
    return other->number != group && (other->shard.standing == SHARD_LISTED || front_group_has_keys(other)) &&
           node_calls_hindered(node, group, other->number) == NULL;
}

/* Adds `default` and the other groups that may share a transaction with that of the errand's first part. */
static bool add_partners(struct connection *connection)
{
    struct node *node = connection->front->node;
    const struct directory *directory = node_directory(node);
    uint32_t group = connection->errand->parts[0].group;
    bool whole = errand_add_part(connection, 0) != NULL;
    for (uint32_t i = 0; whole && i < directory->count; i++) {
        const struct directory_group *other = &directory->groups[i];
        if (may_be_partner(node, group, other) && node_reach_group(node, other->number))
            whole = errand_add_part(connection, other->number) != NULL;
    }
    return whole;
}

/* Such a group is not lost, so it may have gone on without this node's copy. */
static bool has_quorum(const struct front *front, uint32_t group)
{
    struct node_leadership view;
    return node_leadership(front->node, group, &view) && view.reached >= view.quorum;
}

static enum front_outcome refuse_for_silence(struct front_call *call, uint32_t group)
{
    struct front *front = call->front;
    buffer_clear(&front->text);
    front_print(&front->text,
                "TRYAGAIN the group %s does not answer%s, and may have a transaction that waits for this group; "
                "nothing was changed, so wait, ask another node, or add FORCE",
                front_name_of_group(front, group), has_quorum(front, group) ? " although its members are up" : "");
    return front_group_error(call, front_error_text(front));
}

static enum front_outcome refuse_unclosed(struct front_call *call)
{
    return front_group_error(call, "TRYAGAIN the group does not answer this node, and its members may still be serving "
                                   "its keys; nothing was changed, so wait, ask one of them, or add FORCE if they are "
                                   "lost for good");
}

/* A group that another node has dropped meanwhile has none. */
static bool has_keys(const struct front *front, uint32_t group)
{
    const struct directory_group *listed = directory_find_number(node_directory(front->node), group);
    return listed != NULL && front_group_has_keys(listed);
}

/* For a group that is lost too, or whose member does not know the argument yet, this node's copy has to do. A node
 * without a copy, such as a gateway, refuses if the group is silent. */
static enum front_outcome partners_asked(struct front_call *call)
{
    const struct errand *errand = call->connection->errand;
    const struct errand_part *silent = NULL;
    for (const struct errand_part *part = errand->parts + 1; part < errand->parts + errand->count; part++) {
        struct span answer = buffer_span(&part->answer), key;
        struct span rest = tx_text_begins(answer, "$") ? resp_content(answer) : (struct span){0};
        struct tx_report report;
        if (tx_report_next(&rest, &report, &key))
            return refuse_for_doubt(call, report.id);
        if (tx_text_begins(answer, "-OOM"))
            return front_group_error(call, unseen);
        if (!part->reached && (!node_can(call->front->node)->see_progress ||
                               !node_hosts(call->front->node, part->group) || has_quorum(call->front, part->group)))
            silent = part;
    }
    if (silent != NULL && !is_forced(call))
        return refuse_for_silence(call, silent->group);
    if (has_keys(call->front, errand->parts[0].group) && !is_forced(call))
        return refuse_unclosed(call);
    front_control *drop = errand->afterwards;
    errand_free(call->connection);
    return drop(call);
}

/* The group does not answer, or cannot be asked from here. This node's copies of the others may lag, so those groups
 * are asked what waits for it. */
static enum front_outcome ask_partners(struct front_call *call)
{
    uint8_t home[4];
    bool whole = add_partners(call->connection);
    struct errand *errand = call->connection->errand;
    errand->parts[0].settled = true;
    store_u32(home, errand->parts[0].group);
    buffer_clear(&errand->command);
    if (!whole || !access_compose(&errand->command, OP_TX_PARTS, (struct span[]){span_of(home, sizeof home)}, 1))
        return front_group_error(call, unseen);
    return errand_ask(call, true, partners_asked);
}

static enum front_outcome dropped(struct front_call *call)
{
    const struct errand_part *part = &call->connection->errand->parts[0];
    if (!part->reached)
        return front_group_error(call,
                                 "INDETERMINATE the group has stopped serving, but `default` has not answered; the "
                                 "group is dropped as soon as it does");
    connection_answer_new(call->connection, buffer_span(&part->answer));
    return FRONT_DONE;
}

/* A group below LEVEL_ONE_KEYSPACE does not know the command. */
static enum front_outcome keys_given_up(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    struct errand_part *part = &errand->parts[0];
    uint8_t number[4];
    if (!part->reached)
        return front_group_error(call, "INDETERMINATE the group has not answered, but may have stopped serving; send "
                                       "this again");
    if (tx_text_begins(buffer_span(&part->answer), "-TRYAGAIN"))
        return front_refuse_with(call, buffer_span(&part->answer));
    store_u32(number, part->group);
    part->group = 0;
    buffer_clear(&part->answer);
    buffer_clear(&errand->command);
    errand->patience_ns = node_request_timeout_ns(call->front->node);
    (void)access_compose(&errand->command, OP_GROUP_DROP, (struct span[]){call_argument(call, 1), {number, 4}}, 2);
    return errand_ask(call, false, dropped);
}

/* From then on no member serves a key, whether or not it hears of the drop. If this node fails, the group's leader has
 * it dropped (node/prefix/). */
static enum front_outcome give_up_keys(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    buffer_clear(&errand->command);
    (void)access_compose(&errand->command, OP_PREFIX_CLOSE, NULL, 0);
    return errand_ask(call, false, keys_given_up);
}

/* `next` goes on if the group is closed; NULL: it is dropped then. */
static enum front_outcome hear_of_closing(struct front_call *call, front_control *next)
{
    const struct errand *errand = call->connection->errand;
    const struct errand_part *part = &errand->parts[0];
    front_control *drop = errand->afterwards;
    bool closed = part->answer.data[0] == '+';
    if (part->reached && !closed)
        return front_group_error(call,
                                 "ERR the group has transactions that are open or in doubt; see TX.LIST, and drop "
                                 "it when they have ended");
    if (!closed)
        return check_here(call, part->group, true, ask_partners);
    if (next != NULL)
        return next(call);
    if (has_keys(call->front, part->group))
        return give_up_keys(call);
    errand_free(call->connection);
    return drop(call);
}

static enum front_outcome drop_closed(struct front_call *call)
{
    return hear_of_closing(call, NULL);
}

static enum front_outcome ask_to_close(struct front_call *call, front_control *then)
{
    struct errand *errand = call->connection->errand;
    buffer_clear(&errand->command);
    (void)access_compose(&errand->command, OP_TX_CLOSE, NULL, 0);
    return errand_ask(call, false, then);
}

/* A retry under ONCE finds its record by the owners of its keys, and those change when a group goes. The transaction
 * would then execute again in the groups that stay. So all groups are searched for such records, once the closed group
 * can be in no new ones. They are searched before it closes too, so that a drop that is refused does not keep the group
 * from transactions. A group that does not answer counts as having none, since it may be lost for good. */

static bool encode_search(const struct errand *errand, struct span position, struct buffer *out)
{
    uint8_t group[4];
    store_u32(group, errand->parts[0].group);
    buffer_clear(out);
    return access_compose(out, OP_ONCE_KNOWS, (struct span[]){span_of(group, sizeof group), position}, 2);
}

static void dismiss_partners(struct errand *errand)
{
    while (errand->count > 1)
        errand_remove_part(errand, errand->count - 1);
    errand->parts[0].settled = false;
    buffer_clear(&errand->parts[0].command);
}

/* `again` hears the next page. `closed` goes on when there is no such record, and the group has been asked to close. */
static enum front_outcome hear_of_tokens(struct front_call *call, front_control *again, front_control *closed)
{
    struct errand *errand = call->connection->errand;
    bool goes_on = false;
    for (struct errand_part *part = errand->parts; part < errand->parts + errand->count; part++) {
        struct span answer = buffer_span(&part->answer);
        if (span_equal(answer, span_string(":1\r\n")))
            return front_group_error(call, "ERR a retry under ONCE could execute again, because a transaction of this "
                                           "group and others still has its token; wait for ONCE.ACK or for the token "
                                           "to expire, or add FORCE");
        part->settled = answer.data[0] != '$';
        goes_on |= !part->settled;
        if (!part->settled && !encode_search(errand, resp_content(answer), &part->command))
            return front_group_error(call, no_memory);
    }
    if (goes_on)
        return errand_ask(call, true, again);
    dismiss_partners(errand);
    return ask_to_close(call, closed);
}

static bool has_majority_down(const struct node *node, uint32_t group)
{
    struct roster roster;
    struct cluster_node member;
    uint32_t ids[ROSTER_MEMBERS_MAX], down = 0;
    uint32_t count = node_roster(node, group, &roster) ? roster_list(&roster, SEAT_MEMBER, ids) : 0;
    for (uint32_t i = 0; i < count; i++)
        down += node_cluster_node(node, ids[i], &member) && !member.up;
    return down > 0 && 2 * down >= count;
}

/* Only the search of a closed group must be complete, so the other does not wait for partners that seem to be lost. */
static enum front_outcome search_tokens(struct front_call *call, bool is_closed, front_control *then)
{
    static const uint8_t beginning[8];
    bool whole = add_partners(call->connection);
    struct errand *errand = call->connection->errand;
    for (uint32_t i = errand->count - 1; !is_closed && i > 0; i--)
        if (has_majority_down(call->front->node, errand->parts[i].group))
            errand_remove_part(errand, i);
    if (!whole || !encode_search(errand, span_of(beginning, sizeof beginning), &errand->command))
        return front_group_error(call, no_memory);
    return errand_ask(call, true, then);
}

/* The search may have outlasted the closing, so the group is closed once more. */
static enum front_outcome searched_while_closed(struct front_call *call)
{
    return hear_of_tokens(call, searched_while_closed, drop_closed);
}

static enum front_outcome search_while_closed(struct front_call *call)
{
    return search_tokens(call, true, searched_while_closed);
}

static enum front_outcome closed_for_search(struct front_call *call)
{
    return hear_of_closing(call, search_while_closed);
}

static enum front_outcome searched_while_open(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    if (errand->parts[0].reached)
        return hear_of_tokens(call, searched_while_open, closed_for_search);
    dismiss_partners(errand);
    return check_here(call, errand->parts[0].group, true, ask_partners);
}

static enum front_outcome search_while_open(struct front_call *call)
{
    return search_tokens(call, false, searched_while_open);
}

static bool may_be_asked(const struct front *front, uint32_t group)
{
    struct node_group_status status;
    /* At a gateway only the directory knows the service: each group's spec has that of `default`. */
    if (strcmp(directory_find_number(node_directory(front->node), group)->service, kv_service.name) != 0)
        return false;
    if (!node_hosts(front->node, group) && node_reaches_remotely(front->node, group))
        return true;
    return node_group_status(front->node, group, &status) && node_calls_hindered(front->node, group, group) == NULL;
}

enum front_outcome tx_before_drop(struct front_call *call, uint32_t group, front_control *drop)
{
    bool asks = may_be_asked(call->front, group);
    bool must_close = has_keys(call->front, group) && node_calls_hindered(call->front->node, group, group) == NULL;
    if (!asks && !must_close)
        return check_here(call, group, false, drop);
    if (!errand_begin(call->connection, &group, 1))
        return FRONT_STALL;
    struct errand *errand = call->connection->errand;
    errand->afterwards = drop;
    errand->patience_ns = DROP_PATIENCE_NS;
    errand->gives_up = true; /* a group that is lost for good must be able to go */
    if (!asks)
        return check_here(call, group, true, ask_partners);
    if (!must_close || is_forced(call))
        return ask_to_close(call, drop_closed);
    /* What this node knows already need not wait for a group that will hardly answer. */
    return has_majority_down(call->front->node, group) ? check_here(call, group, true, search_while_open)
                                                       : search_while_open(call);
}
