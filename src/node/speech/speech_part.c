/* Where the kernel calls the part for services that speak (speech_internal.h). */
#include "node/speech/speech_internal.h"
#include "node/speech/speech_rules.h"

static void freed(struct member *member)
{
    ledger_clear(&speech_of(member)->ledger);
    ledger_clear(&speech_of(member)->ties);
}

static void adopted(struct member *member)
{
    member_ties_settle(member, true);
}

/* The heir of a split has no clients yet, and has neither made nor taken any call. */
static void divided(struct member *member)
{
    member_speech_forget_nodes(member);
    ledger_clear(&speech_of(member)->ledger);
}

static bool is_active(const struct member *member)
{
    return !member_speech_is_idle(member);
}

static int64_t member_idle_until_ns(const struct member *member)
{
    return member_hears(member) || speech_of(member)->ties.count > 0 ? PART_STEADY : PART_IDLE;
}

/* Plain commands of a service that has not asked for a voice pay only these comparisons. */
static bool around_command(struct member *member, const struct delivery *delivery, uint64_t incarnation)
{
    bool heard = member_hears(member);
    if (!heard && delivery->command.op >= OP_SERVICE_FIRST)
        return false;
    member_speech_execute(member, delivery, incarnation);
    if (!heard && member_hears(member))
        node_wake_parts(member->node);
    return true;
}

/* The first command of a node puts it into the service's view. */
static bool blocks_ahead(const struct member *member, const struct bundle *bundle)
{
    if (!member_hears(member))
        return false;
    if (bundle == NULL)
        return !member_takes_words(member);
    return (bundle->flags != 0 || member_seats(member, bundle->node)) &&
           !member_view_has(member, bundle->node, bundle->incarnation);
}

static const struct voice *voice_of(const struct member *member)
{
    return member_hears(member) ? &speech_of(member)->voice : NULL;
}

static bool save(const struct member *member, struct buffer *out)
{
    return ledger_write(&speech_of(member)->ledger, out);
}

static bool load(struct member *member, struct span *rest)
{
    return ledger_read(&speech_of(member)->ledger, rest);
}

static uint64_t digest(const struct member *member, uint64_t so_far)
{
    return ledger_digest(&speech_of(member)->ledger, so_far);
}

static uint64_t tie_cookie(const struct member *member, uint64_t connection)
{
    return ledger_find(&speech_of(member)->ties, 0, 0, connection)->value;
}

static const char *member_check(struct member *member)
{
    const struct ledger *ledger = &speech_of(member)->ledger;
    for (uint32_t i = 0; i < ledger->count; i++) {
        const struct row *row = &ledger->rows[i];
        if (row->kind == ROW_CALLEE && row->index > row->value)
            return "SPEECH-1 more calls were answered than made";
        if (row->kind != ROW_CALL && row->kind != ROW_DOUBT)
            continue;
        const struct row *whose = ledger_find(ledger, row->kind == ROW_CALL ? ROW_CALLEE : ROW_MEMBER, row->who, 0);
        if (row->kind == ROW_CALL && (whose == NULL || row->number > whose->value))
            return "SPEECH-2 an open call has a number that the next one could get again";
        if (row->kind == ROW_DOUBT && (whose == NULL || whose->index == 0))
            return "SPEECH-3 a node is suspected that is not in the view, so replies would wait for it for ever";
    }
    return NULL;
}

const struct node_part speech_part = {
    .name = "speech",
    .rules = RULE_LIST(SPEECH_RULES),
    .member_check = member_check,
    .member_state_size = sizeof(struct speech),
    .on_member = {[MEMBER_MADE] = member_speech_init,
                  [MEMBER_DROPPED] = member_ties_drop,
                  [MEMBER_FREED] = freed,
                  [MEMBER_PROPOSES] = member_speech_turn,
                  [MEMBER_PEER_CHANGED] = member_warn_again,
                  [MEMBER_BATCH_CLOSED] = member_warn_again,
                  [MEMBER_PREFACE] = member_warn,
                  [MEMBER_NEEDS_VOICE] = member_give_voice,
                  [MEMBER_ADOPTED] = adopted,
                  [MEMBER_DIVIDED] = divided},
    .member_poll_ns = member_speech_next_ns,
    .member_idle_until_ns = member_idle_until_ns,
    .busy = {[NEEDS_NO_REST] = is_active},
    .messages = MESSAGE_BIT(NODE_WORD),
    .receive = node_word_receive,
    .around_command = around_command,
    .blocks_ahead = blocks_ahead,
    .save = save,
    .load = load,
    .digest = digest,
    .voice_of = voice_of,
    .tie_answered = member_tie_answered,
    .tie_cookie = tie_cookie,
};
