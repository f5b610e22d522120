/* Transactions across groups in a trace (trace_transactions.h). */
#include "trace/trace_transactions.h"

#include "base/hash.h"
#include "contract/reply_read.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv.h"
#include "service/kv/tx/tx_words.h"

struct message {
    const char *name;
    struct tx_id id;
    uint32_t from;     /* a node, or a group's line */
    enum tx_word word; /* of a letter; else 0 */
    uint64_t key;
};

/* ---- reading commands ---- */

static bool read_letter(struct span letters, struct message *out)
{
    static const char *const names[] = {[TX_COMMIT] = "COMMIT", [TX_ABORT] = "ABORT", [TX_ASK] = "ASK"};
    struct tx_letter letter;
    if (!tx_letter_next(&letters, &letter) || letter.word < TX_COMMIT || letter.word > TX_ASK)
        return false;
    out->name = names[letter.word];
    out->id = letter.id;
    out->word = letter.word;
    return true;
}

/* What a group says comes wrapped in a command of the node, whose first argument begins with that group's number. */
static bool read_message(struct command command, struct message *out)
{
    struct span first, second = {0};
    struct tx_head head;
    if (!argument_next(&command.arguments, &first))
        return false;
    (void)argument_next(&command.arguments, &second);
    if ((command.op == OP_CALL || command.op == OP_ANSWER) && first.size >= 4)
        out->from = TRACE_GROUP_NODES + (load_u32(first.data) & ~TRACE_GROUP_NODES);
    if (command.op == OP_FROM || command.op == OP_CALL || command.op == OP_TX_AWAIT)
        return command_open(second, &command) && command.op >= OP_SERVICE_FIRST && read_message(command, out);
    if (command.op == OP_ANSWER || command.op == OP_TX_MAIL)
        return read_letter(command.op == OP_ANSWER ? resp_bulk(second) : second, out);
    if (command.op != OP_TX_STEP || !tx_head_load(first, &head))
        return false;
    out->name = (head.flags & TX_DECIDE) != 0 ? "DECIDE" : (head.flags & TX_PREPARE) != 0 ? "PREPARE" : "STEP";
    out->id = head.id;
    return true;
}

/* NULL: nothing worth a note. A group forgets a transaction when it has heard the outcome, and a home that knows
 * nothing of one has aborted it. */
static const char *note_of(const struct kv *kv, const struct message *message)
{
    enum tx_state state;
    if (tx_state_of(kv, message->id, &state))
        return state == TX_PREPARED ? "-> PREPARED" : state == TX_COMMITTED ? "-> COMMITTED" : NULL;
    return message->word == TX_COMMIT ? "-> COMMITTED" : message->word != 0 ? "-> ABORTED" : NULL;
}

/* ---- adding steps ---- */

static bool was_sent(const struct trace *trace, uint64_t key)
{
    for (uint32_t d = trace->deed_count; d-- > 0;)
        if (trace->deeds[d].kind == EFFECT_SEND && trace->deeds[d].key == key)
            return true;
    return false;
}

static bool was_received(const struct trace *trace, uint64_t key)
{
    for (uint32_t i = trace->item_count; i-- > 0;)
        if (trace->items[i].node >= TRACE_GROUP_NODES && trace->items[i].key == key)
            return true;
    return false;
}

static bool is_last_note(const struct trace *trace, uint32_t node, const struct trace_deed *note)
{
    for (uint32_t i = trace->item_count; i-- > 0;) {
        const struct trace_item *item = &trace->items[i];
        if (item->node == node && item->deed_count > 0 && trace->deeds[item->deed_first].kind == EFFECT_NOTE)
            return trace->deeds[item->deed_first].name == note->name &&
                   trace->deeds[item->deed_first].text == note->text;
    }
    return false;
}

static struct trace_item step_of(int64_t at_ns, uint32_t node, enum event_kind event)
{
    return (struct trace_item){.at_ns = at_ns,
                               .node = node,
                               .kind = TRACE_STEP,
                               .event = event,
                               .name = TRACE_NONE,
                               .text = TRACE_NONE,
                               .state = TRACE_NONE};
}

static void add_steps(struct trace *trace, int64_t at_ns, const struct group_spec *spec, const struct message *message,
                      const struct kv *kv)
{
    uint32_t to = TRACE_GROUP_NODES + spec->group, name = trace_string(trace, span_string(message->name));
    struct trace_item there = step_of(at_ns, to, EVENT_TURN), sends = step_of(at_ns, message->from, EVENT_TURN);
    there.state = trace_string(trace, span_string(spec->group != 0 && spec->name != NULL ? spec->name : "default"));
    if (!was_sent(trace, message->key)) {
        trace_add_item(trace, &there); /* so that the line has its name, though the message never arrives */
        trace_add_item(trace, &sends);
        trace_add_deed(trace,
                       &(struct trace_deed){.kind = EFFECT_SEND, .name = name, .text = TRACE_NONE, .key = message->key},
                       &to, 1);
    }
    if (kv == NULL || was_received(trace, message->key))
        return;
    there.event = EVENT_MESSAGE;
    there.name = name;
    there.from = message->from;
    there.key = message->key;
    const char *said = note_of(kv, message);
    char id[TX_ID_TEXT_SIZE];
    struct text text = text_begin(id, sizeof id);
    tx_id_print(&text, message->id);
    struct trace_deed note = {.kind = EFFECT_NOTE,
                              .name = trace_string(trace, span_string(said != NULL ? said : "")),
                              .text = trace_string(trace, span_string(id))};
    bool news = said != NULL && !is_last_note(trace, to, &note);
    trace_add_item(trace, &there);
    if (news)
        trace_add_deed(trace, &note, NULL, 0);
}

void trace_add_command(struct trace *trace, int64_t at_ns, const struct group_spec *spec, const struct command *command,
                       const void *service)
{
    static const uint64_t key[2] = {3, 4};
    struct message message = {0};
    if (trace->last_step == TRACE_NONE || !read_message(*command, &message))
        return;
    message.from = message.from != 0 ? message.from : message.id.node;
    message.key = hash_mix(hash_keyed(key, command->whole.data, command->whole.size), spec->group);
    const struct kv *kv = spec->service == &kv_service || service == NULL ? service
                                                                          : kv_groups_keyspace(spec->service, service);
    /* A member may be in the midst of a step, whose further effects then need a step to belong to. */
    uint32_t last = trace->last_step;
    struct trace_item goes_on = step_of(at_ns, trace->items[last].node, EVENT_TURN);
    goes_on.state = trace->items[last].state;
    add_steps(trace, at_ns, spec, &message, kv);
    if (trace->last_step != last && goes_on.node < TRACE_GROUP_NODES)
        trace_add_item(trace, &goes_on);
}
