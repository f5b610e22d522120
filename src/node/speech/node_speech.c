/* Words (speech_internal.h): saying one, believing it, executing it.
 *
 * What a node says of its own connections is believed. What it says of others (a node is gone, a group calls or
 * answers) is believed where only crashes are masked; where lies are, it counts when k+1 members have said the same,
 * each in its own session. */
#include "node/speech/speech_internal.h"

#include "base/panic.h"
#include "base/time.h"
#include "node/speech/speech_rules.h"

enum { WORD_HEAD_SIZE = 12, HEARSAY_OF_NODE_MAX = 128, HEARSAY_S = 10 };

bool member_takes_words(const struct member *member)
{
    return protocol_is_consensus(member->protocol) && member_level(member) >= LEVEL_SPEECH;
}

static bool may_speak(const struct member *member)
{
    return member->service->hear != NULL && member_takes_words(member) &&
           (!member->service->speaks_on_demand || member_level(member) >= LEVEL_TYPES);
}

bool member_speaks(const struct member *member)
{
    return (member_hears(member) || speech_of(member)->ties.count > 0) && may_speak(member);
}

/* Any row will do, and this one says what is true: no call to the own group has been made. */
void member_give_voice(struct member *member)
{
    if (!member_hears(member))
        (void)ledger_open(&speech_of(member)->ledger, ROW_CALLEE, member->spec->group, 0);
}

/* The member's level does not count, since a request is executed only at one that is served. */
bool node_speaks(const struct node *node, uint32_t group)
{
    const struct member *member = node_asker_of(node, group);
    return member != NULL && member->service->hear != NULL && protocol_is_consensus(member->protocol);
}

static bool watches(void *context, uint32_t node)
{
    const struct member *member = context;
    if (member_level(member) < LEVEL_BOUNDS || rule_is_off(member->spec, SAFEGUARD_LEARNERS_WATCHED))
        return spec_member_place(member->spec, node) >= 0;
    const struct row *row = ledger_find(&speech_of(member)->ledger, ROW_MEMBER, node, 0);
    return member_seats(member, node) || (row != NULL && row->index != 0);
}

void member_speech_init(struct member *member)
{
    struct heap *heap = member->node->heap;
    *speech_of(member) = (struct speech){
        .ledger = {.heap = heap},
        .ties = {.heap = heap},
        .replies = {.heap = heap},
        .voice = {member, member_hold, member_reply_later, member_listen, member_push, member_call, member_reaches,
                  watches},
    };
}

/* ---- saying ---- */

static void encode_head(const struct word *word, uint8_t head[WORD_HEAD_SIZE])
{
    store_u32(head, word->who);
    store_u64(head + 4, word->number);
}

/* Then it would not see what became of a word, and only add to the jam by repeating it. */
static bool is_stuck(const struct member *member)
{
    const struct lane *lane = &member->lanes[0];
    const struct pending *oldest = &lane->ring[lane->first_incomplete & lane->mask];
    bool overdue = lane_waiting(lane, lane->first_incomplete) && oldest->deadline_ns != INT64_MAX &&
                   member->node->now_ns - oldest->taken_ns > member_patience_ns(member);
    return overdue || node_log_room(member->node) == 0;
}

bool member_say_anyway(struct member *member, const struct word *word, uint64_t cookie)
{
    struct node *node = member->node;
    uint32_t group = member->spec->group;
    uint8_t head[WORD_HEAD_SIZE];
    if (!protocol_is_consensus(member->protocol) || !node_request_room(node, group, false))
        return false;
    encode_head(word, head);
    struct buffer *out = node_request_begin(node, group, false);
    size_t at = command_begin(out, word->op, 0, 2);
    if (at == SIZE_MAX || !command_argument(out, span_of(head, sizeof head)) || !command_argument(out, word->bytes)) {
        node_request_abandon(node, group, false);
        return false;
    }
    command_end(out, at);
    node_request_commit(node, group, false, cookie);
    return true;
}

/* Without warnings: two nodes that do not see each other would else doubt and answer for ever. */
bool member_say(struct member *member, const struct word *word, uint64_t cookie)
{
    uint32_t preface = member->lanes[0].preface;
    member->lanes[0].preface = 0;
    bool said = !is_stuck(member) && member_say_anyway(member, word, cookie);
    member->lanes[0].preface = preface;
    return said;
}

bool member_is_speaker(const struct member *member)
{
    return !group_can(member->spec)->rely_on_leader || member->orderer == member->spec->self;
}

bool member_repeats(const struct member *member, int64_t *again_ns)
{
    if (*again_ns > member->node->now_ns)
        return false;
    *again_ns = member->node->now_ns + member->spec->tuning.election_timeout_ns + member_patience_ns(member);
    return true;
}

int64_t member_speech_next_ns(const struct member *member)
{
    return member_speaks(member) && member->started ? speech_of(member)->next_ns : INT64_MAX;
}

bool member_speech_is_idle(const struct member *member)
{
    uint32_t calls, doubts;
    if (!member_speaks(member))
        return true;
    (void)ledger_kind(&speech_of(member)->ledger, ROW_CALL, &calls);
    (void)ledger_kind(&speech_of(member)->ledger, ROW_DOUBT, &doubts);
    return speech_of(member)->ties.count + calls + doubts == 0 && member_view_is_true(member);
}

void member_speech_turn(struct member *member)
{
    if (member_speech_next_ns(member) > member->node->now_ns)
        return;
    if (member->node->now_ns - speech_of(member)->turned_ns > member->spec->tuning.election_timeout_ns)
        speech_of(member)->awake_ns = member->node->now_ns;
    speech_of(member)->turned_ns = member->node->now_ns;
    speech_of(member)->next_ns = member->node->now_ns + member->spec->tuning.heartbeat_ns;
    member_ties_expire(member);
    if (member->orderer == 0 || member->adopting.phase != ADOPT_NONE)
        return;
    member_view_turn(member);
    member_ties_turn(member);
    member_doubt_turn(member);
    member_calls_turn(member);
}

/* ---- believing ---- */

static struct span digest_of(const struct word *word, uint8_t out[SHA256_SIZE])
{
    struct sha256 sha;
    uint8_t head[2 + WORD_HEAD_SIZE];
    store_u16(head, word->op);
    encode_head(word, head + 2);
    sha256_begin(&sha);
    sha256_add(&sha, head, sizeof head);
    sha256_add(&sha, word->bytes.data, word->bytes.size);
    sha256_end(&sha, out);
    return span_of(out, SHA256_SIZE);
}

static struct row *hearsay(const struct member *member, uint32_t node, struct span digest)
{
    uint32_t count;
    struct row *rows = ledger_whose(&speech_of(member)->ledger, ROW_HEARSAY, node, &count);
    for (uint32_t i = 0; i < count; i++)
        if (span_equal(row_bytes(&rows[i]), digest))
            return &rows[i];
    return NULL;
}

bool member_has_said(const struct member *member, const struct word *word)
{
    uint8_t digest[SHA256_SIZE];
    return !group_can(member->spec)->trust_one_node &&
           hearsay(member, member->spec->self, digest_of(word, digest)) != NULL;
}

/* Else one who missed a node once, long ago, would be a liar's second witness. What still holds is said again. */
static void forget_old_hearsay(struct member *member)
{
    uint32_t count;
    struct row *rows = ledger_kind(&speech_of(member)->ledger, ROW_HEARSAY, &count);
    while (count-- > 0)
        if (speech_of(member)->delivery->time_ns - (int64_t)rows[count].value > HEARSAY_S * NS_PER_S)
            ledger_remove(&speech_of(member)->ledger, &rows[count], 1);
}

/* A liar displaces only what it said itself. */
static void note_hearsay(struct member *member, struct span digest)
{
    struct ledger *ledger = &speech_of(member)->ledger;
    const struct delivery *delivery = speech_of(member)->delivery;
    uint32_t count;
    if (hearsay(member, delivery->origin, digest) != NULL)
        return;
    struct row *oldest = ledger_whose(ledger, ROW_HEARSAY, delivery->origin, &count);
    if (count >= HEARSAY_OF_NODE_MAX)
        ledger_remove(ledger, oldest, 1);
    struct row *row = ledger_open(ledger, ROW_HEARSAY, delivery->origin, delivery->index);
    row->value = (uint64_t)delivery->time_ns;
    ledger_keep(ledger, row, digest);
}

bool member_believes(struct member *member, const struct word *word)
{
    const struct group_spec *spec = member->spec;
    if (group_can(spec)->trust_one_node || rule_is_off(member->spec, ABLATION_ONE_WORD_BELIEVED))
        return true;
    uint8_t bytes[SHA256_SIZE];
    struct span digest = digest_of(word, bytes);
    forget_old_hearsay(member);
    note_hearsay(member, digest);
    uint32_t witnesses = 0;
    for (uint32_t i = 0; i < spec->member_count; i++)
        witnesses += hearsay(member, spec->members[i], digest) != NULL;
    for (uint32_t i = 0; i < spec->member_count && witnesses > spec->k; i++) {
        struct row *row = hearsay(member, spec->members[i], digest);
        if (row != NULL)
            ledger_remove(&speech_of(member)->ledger, row, 1);
    }
    return witnesses > spec->k;
}

/* ---- executing ---- */

void member_hear(struct member *member, struct news news)
{
    struct service_out out = {
        .tick_at_ns = member->tick.at_ns, .voice = &speech_of(member)->voice, .notices_wanted = member->notices_wanted};
    out.built_max = member->node->answer_bytes_max;
    if (!member->role->is_silent) { /* news may release a script that has waited */
        out.log = &member->node->options->service_log;
        out.tally = &member->node->doors[0].tally;
    }
    news.level = speech_of(member)->delivery->level;
    news.index = speech_of(member)->delivery->index;
    news.time_ns = speech_of(member)->delivery->time_ns;
    member->service->hear(member->service_self, &news, &out);
    member_notices_tell(member, NULL, &out.notices);
    member_ties_flush(member);
    member->tick.at_ns = out.tick_at_ns;
}

static bool read_word(const struct command *command, uint32_t level, struct word *out)
{
    struct span rest = command->arguments, head, bytes;
    if (command->op < OP_FROM || command->op > (level >= LEVEL_OPERATED ? OP_LEAVE : OP_DOUBT) ||
        !argument_next(&rest, &head) || head.size != WORD_HEAD_SIZE || !argument_next(&rest, &bytes))
        return false;
    *out = (struct word){command->op, load_u32(head.data), load_u64(head.data + 4), bytes};
    return true;
}

static void answer_with(struct member *member, const char *text)
{
    buffer_clear(&member->reply);
    invariant(buffer_append(&member->reply, text, strlen(text)), "an answer has room in the node's heap");
}

void member_execute_within(struct member *member, struct span command)
{
    struct delivery inner = *speech_of(member)->delivery;
    if (command_open(command, &inner.command) && inner.command.op >= OP_SERVICE_FIRST)
        member_execute(member, &inner);
    else
        answer_with(member, "-ERR malformed command\r\n");
}

static void execute_word(struct member *member, const struct word *word)
{
    if (word->op == OP_FROM) {
        speech_of(member)->connection = word->number;
        member_execute_within(member, word->bytes);
        speech_of(member)->connection = 0;
        if (member->reply.size == 0)
            answer_with(member, SPEECH_HELD);
        return;
    }
    if (word->op == OP_ENDED)
        member_askers_ended(member, word);
    else if (word->op == OP_GONE)
        member_view_gone(member, word);
    else if (word->op == OP_DOUBT)
        member_doubt_said(member, word);
    else if (word->op == OP_CALL)
        member_called(member, word);
    else
        member_call_answered(member, word);
    answer_with(member, "+OK\r\n");
}

void member_speech_execute(struct member *member, const struct delivery *delivery, uint64_t incarnation)
{
    /* A marker is no sign that its node is there. */
    if (delivery->read || !member_takes_words(member) ||
        (delivery->command.op == OP_MARKER && delivery->level >= LEVEL_OPERATED)) {
        member_execute(member, delivery);
        return;
    }
    struct word word = {0};
    bool of_member = member->executing.of_node || member_seats(member, delivery->origin);
    speech_of(member)->delivery = delivery;
    member->executing.voice = &speech_of(member)->voice;
    bool is_word = of_member && read_word(&delivery->command, delivery->level, &word);
    bool names_connection = is_word && (word.op == OP_FROM || word.op == OP_ENDED);
    bool enters = of_member && may_speak(member), heard = member_hears(member) || names_connection;
    if (enters && heard)
        member_view_enter(member, delivery->origin, incarnation);
    speech_of(member)->word = is_word ? &word : NULL;
    speech_of(member)->incarnation = incarnation;
    if (is_word && word.op <= OP_DOUBT) /* other parts execute the other words */
        execute_word(member, &word);
    else if (!of_member && delivery->command.op == OP_FROM && delivery->level >= LEVEL_TRANSACTIONS)
        answer_with(member, "-TRYAGAIN this node has left the group; nothing was executed: ask another\r\n");
    else
        member_execute(member, delivery);
    if (enters && !heard && member_hears(member)) /* who has demanded the voice is in the very first view */
        member_view_enter(member, delivery->origin, incarnation);
    member_ties_flush(member);
    speech_of(member)->delivery = NULL;
    speech_of(member)->word = NULL;
    member->executing.voice = NULL;
}

bool member_word_now(const struct member *member, struct word *word, uint64_t *incarnation)
{
    if (speech_of(member)->word == NULL)
        return false;
    *word = *speech_of(member)->word;
    *incarnation = speech_of(member)->incarnation;
    return true;
}

const struct delivery *member_word_delivery(const struct member *member)
{
    return speech_of(member)->delivery;
}
