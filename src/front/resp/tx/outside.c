/* From a home's letters to the tasks of an outside participant, and back; and the sweep for what it has prepared late
 * (outside.h). Nothing here must survive: a call comes again, then at all members, until one has answered.
 *
 * So a node that does not reach the participant says nothing. An error would end the call, and the next one would go to
 * the same node first. A letter that the participant refuses is left out of the answer, and holds up no other.
 *
 * A task may be performed however late. Its letter is in a committed state; a vote counts only while the home waits for
 * it; and the home says ABORT only of what it has never committed, or the participant has finished. Where lies are
 * masked each node acts on its own copy, and the group believes an answer that k+1 have found. */
#include "front/resp/tx/outside.h"

#include <stdio.h>

#include "base/array.h"
#include "base/crc32c.h"
#include "base/time.h"
#include "front/resp/core/front_text.h"
#include "front/resp/tx/tx.h"
#include "front/resp/tx/tx_state.h"
#include "node/node_members.h"
#include "node/node_shards.h"

enum { SENTENCES_MAX = 8 }; /* of one participant in QUIET_NS */
static const int64_t SWEEP_NS = NS_PER_S, QUIET_NS = 60 * NS_PER_S, HANGS_NS = 10 * NS_PER_S;
static const int64_t LIST_HOLDS_NS = 3 * NS_PER_S;

/* A call. */
struct mail {
    struct connector_call call;
    struct buffer letters, answers;
    size_t done_size;
};

struct outsider {
    uint32_t number;
    struct mail *mails; /* in the order of their arrival; one for each group */
    uint32_t mail_count, mail_capacity;
    enum { IDLE, READS_MAIL, READS_STALE_MAIL, LISTS } state;
    bool lost, swept; /* swept: the last task was a list */
    int64_t began_ns, sweep_ns;
    uint32_t foreign;            /* checksum of that of the last list */
    struct outside_found *homes; /* one transaction for each home in the last list; an array of base/array.h */
    uint32_t home_count, home_capacity;
    int64_t homes_until_ns; /* up to when those are taken to be all */
    struct said {
        uint32_t checksum;
        int64_t until_ns;
    } said[SENTENCES_MAX];
};

struct outside {
    uint64_t cluster; /* 0: not known yet */
    struct outsider list[OUTSIDERS_MAX];
};

static uint32_t count_of(const struct front *front)
{
    return tx_of(front)->outside != NULL ? front->options.outside->count : 0;
}

static const struct outsider_name *name_at(const struct front *front, uint32_t place)
{
    return &front->options.outside->names[place];
}

/* count_of: there is none. */
static uint32_t place_of(const struct front *front, uint32_t number)
{
    uint32_t place = 0;
    while (place < count_of(front) && tx_of(front)->outside->list[place].number != number)
        place++;
    return place;
}

bool outside_init(struct front *front)
{
    const struct outside_door *door = front->options.outside;
    if (door == NULL || door->count == 0)
        return true;
    tx_of(front)->outside = heap_alloc_zero(front->heap, sizeof *tx_of(front)->outside);
    for (uint32_t place = 0; place < count_of(front); place++)
        tx_of(front)->outside->list[place] = (struct outsider){
            .number = tx_outsider_number(span_string(door->names[place].text)), .sweep_ns = front->now_ns};
    return tx_of(front)->outside != NULL;
}

static void drop_mail(struct outsider *outsider, uint32_t at)
{
    buffer_free(&outsider->mails[at].letters);
    buffer_free(&outsider->mails[at].answers);
    memmove(outsider->mails + at, outsider->mails + at + 1, (--outsider->mail_count - at) * sizeof *outsider->mails);
    if (at == 0 && outsider->state == READS_MAIL)
        outsider->state = READS_STALE_MAIL;
}

void outside_free(struct front *front)
{
    for (uint32_t place = 0; place < count_of(front); place++) {
        struct outsider *outsider = &tx_of(front)->outside->list[place];
        while (outsider->mail_count > 0)
            drop_mail(outsider, 0);
        heap_free(front->heap, outsider->mails);
        heap_free(front->heap, outsider->homes);
    }
    heap_free(front->heap, tx_of(front)->outside);
}

/* ---- names ---- */

const char *outside_name_of(const struct front *front, uint32_t number)
{
    uint32_t place = place_of(front, number);
    return place < count_of(front) ? name_at(front, place)->text : NULL;
}

/* A gateway keeps it while it is cut off. */
static bool knows_cluster(struct front *front)
{
    uint64_t cluster = node_cluster_number(front->node);
    if (cluster != 0)
        tx_of(front)->outside->cluster = cluster;
    return tx_of(front)->outside->cluster != 0;
}

const char *outside_refusal(struct front *front, struct span name)
{
    const char *known = outside_name_of(front, tx_outsider_number(name));
    if (known != NULL && span_equal(name, span_string(known)))
        return knows_cluster(front) ? NULL : "CLUSTERDOWN this node has not reached its cluster yet";
    if (count_of(front) == 0)
        return "ERR this node has no outside participants; the option `participant` names them";
    buffer_clear(&front->text);
    front_print(&front->text, "ERR this node has no outside participant of that name; it has");
    for (uint32_t place = 0; place < count_of(front); place++)
        front_print(&front->text, "%s %s", place > 0 ? "," : "", name_at(front, place)->text);
    return front_error_text(front);
}

void outside_reply_id(const struct front *front, uint32_t number, uint32_t home, struct tx_id id, struct buffer *reply)
{
    char text[LOCKSTEP_PARTICIPANT_ID_SIZE];
    outside_id_print(text, outside_name_of(front, number), tx_of(front)->outside->cluster,
                     &(struct outside_found){home, id});
    (void)reply_bulk(reply, span_string(text));
}

/* ---- the log ---- */

/* False: it has been said lately, or too much else has. */
static bool complain(struct front *front, uint32_t place, const char *sentence)
{
    struct said *said = tx_of(front)->outside->list[place].said, *unused = NULL;
    uint32_t checksum = crc32c(0, sentence, strlen(sentence));
    for (uint32_t i = 0; i < SENTENCES_MAX; i++) {
        if (said[i].until_ns <= front->now_ns)
            unused = &said[i];
        else if (said[i].checksum == checksum)
            return false;
    }
    if (unused == NULL)
        return false;
    *unused = (struct said){checksum, front->now_ns + QUIET_NS};
    front->options.outside->tell(front->options.host.context, place, true, sentence);
    return true;
}

static void tell_result(struct front *front, uint32_t place, const struct outside_result *result)
{
    struct outsider *outsider = &tx_of(front)->outside->list[place];
    char sentence[sizeof result->call.why + 32];
    if (result->answer == LOCKSTEP_PARTICIPANT_UNREACHABLE) {
        snprintf(sentence, sizeof sentence, "cannot be reached%s%s", result->call.why[0] != '\0' ? ": " : "",
                 result->call.why);
        outsider->lost |= complain(front, place, sentence);
        return;
    }
    if (outsider->lost)
        front->options.outside->tell(front->options.host.context, place, false, "is reached again");
    outsider->lost = false;
    if (result->call.why[0] != '\0')
        (void)complain(front, place, result->call.why);
}

/* ---- calls ---- */

static bool open_mail(struct span bytes, struct span *letters)
{
    struct command command;
    return command_open(bytes, &command) && command.op == OP_TX_MAIL && argument_next(&command.arguments, letters) &&
           argument_next(&command.arguments, letters);
}

static void take_mail(struct front *front, struct outsider *outsider, const struct connector_call *call,
                      struct span letters)
{
    struct mail mail = {.call = *call, .letters.heap = front->heap, .answers.heap = front->heap};
    for (uint32_t at = outsider->mail_count; at-- > 0;) {
        if (outsider->mails[at].call.group != call->group)
            continue;
        if (outsider->mails[at].call.number == call->number)
            return;
        drop_mail(outsider, at); /* another node has answered it */
    }
    if (!buffer_append(&mail.letters, letters.data, letters.size) ||
        !array_append(front->heap, &outsider->mails, &outsider->mail_count, &outsider->mail_capacity, mail))
        buffer_free(&mail.letters);
}

void front_outside_call(struct front *front, const struct connector_call *call, struct span bytes)
{
    uint32_t place = place_of(front, SPEECH_CONNECTOR | call->connector);
    struct span letters;
    if (!open_mail(bytes, &letters))
        node_connector_answer(front->node, call,
                              span_string("-ERR this cluster has no connectors but those of transactions; nothing was "
                                          "executed\r\n"));
    else if (place < count_of(front) && name_at(front, place)->served && letters.size >= TX_LETTER_SIZE)
        take_mail(front, &tx_of(front)->outside->list[place], call, letters);
}

/* False behind the last. */
static bool next_letter(const struct mail *mail, struct tx_letter *out)
{
    struct span rest = span_of(mail->letters.data + mail->done_size, mail->letters.size - mail->done_size);
    return tx_letter_next(&rest, out);
}

static void hear_letter(struct front *front, struct outsider *outsider, bool yes)
{
    struct mail *mail = outsider->mails;
    struct tx_letter letter;
    uint8_t bytes[TX_LETTER_SIZE];
    (void)next_letter(mail, &letter);
    letter.word = letter.word != TX_VOTE ? TX_DONE : yes ? TX_YES : TX_NO;
    tx_letter_store(bytes, letter);
    if (yes || letter.word == TX_NO)
        (void)buffer_append(&mail->answers, bytes, sizeof bytes);
    mail->done_size += TX_LETTER_SIZE;
    if (next_letter(mail, &letter))
        return;
    buffer_clear(&front->value);
    if (reply_bulk(&front->value, buffer_span(&mail->answers)) && node_reach_group(front->node, mail->call.group))
        node_connector_answer(front->node, &mail->call, buffer_span(&front->value));
    drop_mail(outsider, 0);
}

/* ---- the sweep ---- */

static bool is_dropped(const struct front *front, uint32_t group)
{
    const struct directory *directory = node_directory(front->node);
    return group != 0 && group < directory->next_number && directory_find_number(directory, group) == NULL;
}

/* A home answers by a letter of its own. One that was dropped had none left to send (TX_CLOSE), so it would say ABORT.
 * One that was lost is dropped only when nothing is prepared for it (outside_drop_refusal). */
static void ask_home(struct front *front, struct outsider *outsider, const struct outside_result *result, uint32_t home)
{
    struct buffer letters = {.heap = front->heap}, command = {.heap = front->heap};
    bool dropped = is_dropped(front, home);
    for (const struct outside_found *found = result->found; found < result->found + result->found_count; found++) {
        uint8_t *at = found->home == home ? buffer_grow(&letters, TX_LETTER_SIZE) : NULL;
        if (at != NULL)
            tx_letter_store(at, (struct tx_letter){found->id, dropped ? TX_ABORT : TX_ASK});
    }
    if (dropped && letters.size > 0)
        take_mail(front, outsider, &(struct connector_call){.group = home}, buffer_span(&letters));
    else if (node_speaks(front->node, home) && node_request_room(front->node, home, false) &&
             tx_mail_encode(&command, outsider->number, buffer_span(&letters)))
        (void)ask_once(&front->access, &(struct ask){.group = home, .command = buffer_span(&command)}, NULL);
    buffer_free(&letters);
    buffer_free(&command);
}

static void hear_list(struct front *front, uint32_t place, const struct outside_result *result)
{
    struct outsider *outsider = &tx_of(front)->outside->list[place];
    bool reached = result->answer != LOCKSTEP_PARTICIPANT_UNREACHABLE;
    bool whole = reached && result->found_count < OUTSIDE_FOUND_MAX;
    if (reached)
        outsider->home_count = 0;
    for (uint32_t i = 0; i < result->found_count; i++) {
        uint32_t first = 0;
        while (result->found[first].home != result->found[i].home)
            first++;
        if (first != i)
            continue;
        ask_home(front, outsider, result, result->found[i].home);
        whole &= reached && array_append(front->heap, &outsider->homes, &outsider->home_count, &outsider->home_capacity,
                                         result->found[i]);
    }
    outsider->homes_until_ns = whole ? front->now_ns + LIST_HOLDS_NS : 0;
    uint32_t foreign = crc32c(0, result->foreign, strlen(result->foreign));
    char sentence[LOCKSTEP_PARTICIPANT_ID_SIZE + 160];
    snprintf(sentence, sizeof sentence,
             "%s stays prepared, and is of another cluster; if this one was restored from that, commit or abort it by "
             "hand",
             result->foreign);
    if (result->foreign[0] != '\0' && foreign == outsider->foreign)
        (void)complain(front, place, sentence);
    outsider->foreign = foreign;
}

static const struct outside_found *prepared_for(const struct outsider *outsider, uint32_t home)
{
    for (uint32_t i = 0; i < outsider->home_count; i++)
        if (outsider->homes[i].home == home)
            return &outsider->homes[i];
    return NULL;
}

const char *outside_drop_refusal(struct front *front, uint32_t home, bool must_know)
{
    char id[LOCKSTEP_PARTICIPANT_ID_SIZE];
    for (uint32_t place = 0; place < count_of(front); place++) {
        const struct outsider *outsider = &tx_of(front)->outside->list[place];
        const struct outside_found *found = prepared_for(outsider, home);
        const char *name = name_at(front, place)->text;
        /* New work may appear at any time, but that of a lost home stays. So it counts while the next list is late. */
        int64_t grace_ns = found != NULL ? HANGS_NS : 0;
        bool knows = outsider->homes_until_ns != 0 && outsider->homes_until_ns + grace_ns > front->now_ns;
        if (knows ? found == NULL : !must_know)
            continue;
        buffer_clear(&front->text);
        if (knows) {
            outside_id_print(id, name, tx_of(front)->outside->cluster, found);
            front_print(&front->text,
                        "ERR participant %s has prepared %s, and only that group knows its outcome; bring the group "
                        "back, or commit or roll back that work by hand",
                        name, id);
        } else {
            front_print(
                &front->text,
                "TRYAGAIN this node cannot see all that participant %s has prepared for that group; nothing was "
                "changed, so wait, ask a node that reaches it, or add FORCE to have such work rolled back",
                name);
        }
        return front_error_text(front);
    }
    return NULL;
}

/* ---- tasks ---- */

void front_outside_done(struct front *front, uint32_t place, const struct outside_result *result)
{
    struct outsider *outsider = &tx_of(front)->outside->list[place];
    bool reached = result->answer != LOCKSTEP_PARTICIPANT_UNREACHABLE;
    tell_result(front, place, result);
    if (outsider->state == LISTS)
        hear_list(front, place, result);
    else if (outsider->state == READS_MAIL && reached)
        hear_letter(front, outsider, result->answer == LOCKSTEP_PARTICIPANT_YES);
    else if (outsider->state == READS_MAIL)
        drop_mail(outsider, 0);
    outsider->state = IDLE;
}

/* Lists and letters take turns when both are due. */
static void begin_task(struct front *front, uint32_t place)
{
    struct outsider *outsider = &tx_of(front)->outside->list[place];
    struct tx_letter letter = {.word = TX_ASK};
    outsider->swept = outsider->mail_count == 0 || (outsider->sweep_ns <= front->now_ns && !outsider->swept);
    if (outsider->swept)
        outsider->sweep_ns = front->now_ns + SWEEP_NS;
    else
        (void)next_letter(outsider->mails, &letter);
    if (!knows_cluster(front))
        return;
    struct outside_task task = {.word = letter.word};
    outside_id_print(task.id, name_at(front, place)->text, tx_of(front)->outside->cluster,
                     outsider->swept ? NULL : &(struct outside_found){outsider->mails->call.group, letter.id});
    outsider->state = outsider->swept ? LISTS : READS_MAIL;
    outsider->began_ns = front->now_ns;
    front->options.outside->begin(front->options.host.context, place, &task);
}

static int64_t due_ns(const struct front *front, uint32_t place)
{
    const struct outsider *outsider = &tx_of(front)->outside->list[place];
    if (!name_at(front, place)->served)
        return INT64_MAX;
    if (outsider->state != IDLE)
        return outsider->began_ns + HANGS_NS;
    return outsider->mail_count > 0 && tx_of(front)->outside->cluster != 0 ? front->now_ns : outsider->sweep_ns;
}

void outside_turn(struct front *front)
{
    for (uint32_t place = 0; place < count_of(front); place++) {
        struct outsider *outsider = &tx_of(front)->outside->list[place];
        if (due_ns(front, place) > front->now_ns)
            continue;
        if (outsider->state == IDLE) {
            begin_task(front, place);
            continue;
        }
        outsider->began_ns = front->now_ns;
        outsider->lost |= complain(front, place,
                                   "a call of its module has not returned for 10 s; other nodes stand in");
    }
}

int64_t outside_next_ns(const struct front *front)
{
    int64_t next_ns = INT64_MAX;
    for (uint32_t place = 0; place < count_of(front); place++)
        next_ns = due_ns(front, place) < next_ns ? due_ns(front, place) : next_ns;
    return next_ns;
}
