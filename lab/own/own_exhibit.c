/* What is checked across the nodes of a protocol of one's own, and what is explored by default.
 *
 * The file's checks want the states of all nodes, but the explorer has only facts of them. So a member states its bytes
 * as facts, and then their hash. The rule of that last fact puts the states together again and calls the check. */
#include <string.h>

#include "base/hash.h"
#include "base/time.h"
#include "lab/exhibit/facts_run.h"
#include "lab/own/own_internal.h"

enum { BYTES, WHOLE, DECIDES };
enum { PIECE_WORDS = 3, PIECE_SIZE = 8 * PIECE_WORDS, PIECES_MAX = LOCKSTEP_STATE_MAX / PIECE_SIZE + 1 };
enum { STATES_MAX = 2000000, LABEL_FIELDS_MAX = 4 };
_Static_assert(PIECES_MAX + 1 + OWN_DECISIONS_MAX <= EXPLORE_FACTS_MAX, "the explorer keeps all facts of a member");

static char sentence[OWN_SENTENCE_SIZE]; /* of the latest violation */

static void tell(const void *state, struct fact_rows *out)
{
    const struct own_member *self = state;
    uint64_t hash = 0;
    if (!self->started)
        return;
    size_t size = self->own->language->state_size(self->own, self->state);
    for (size_t at = 0; at < size; at += PIECE_SIZE) {
        uint64_t words[PIECE_WORDS];
        memcpy(words, self->state + at, sizeof words); /* the last piece ends in the fence */
        fact_state(out, BYTES, words[0], words[1], words[2]);
        hash = hash_mix(hash_mix(hash_mix(hash, words[0]), words[1]), words[2]);
    }
    fact_state(out, WHOLE, 0, self->queue_count > 0, hash);
    for (const struct own_decision *at = self->decisions; at < self->decisions + self->decision_count; at++)
        if (at->after == 0)
            fact_state(out, DECIDES, (uint32_t)at->about, 0, (uint32_t)at->value);
}

/* Calls one of the two checks. NULL, or what it found. */
static const char *check_all(enum own_entry entry, const struct fact_rows *rows, uint32_t count)
{
    static _Alignas(16) uint64_t states[LOCKSTEP_NODES_MAX][PIECES_MAX * PIECE_WORDS];
    const struct state *nodes[LOCKSTEP_NODES_MAX + 2] = {NULL};
    for (uint32_t place = 0; place < count; place++) {
        for (uint32_t i = 0; i < rows[place].count && rows[place].list[i].kind == BYTES; i++) {
            const struct fact *fact = &rows[place].list[i];
            memcpy(&states[place][(size_t)i * PIECE_WORDS], (uint64_t[]){fact->number, fact->part, fact->value},
                   PIECE_SIZE);
            nodes[place + 1] = (const void *)states[place];
        }
    }
    struct own_call call = {.own = own_current(), .entry = entry, .node_count = count, .input = nodes};
    return own_call(&call) ? NULL : memcpy(sentence, call.broken, sizeof sentence);
}

static const char *check_now(struct facts *facts, struct fact fact)
{
    (void)fact;
    return own_current()->has[OWN_CHECK] ? check_all(OWN_CHECK, facts->now, facts->member_count) : NULL;
}

static const char *check_decision(struct facts *facts, struct fact fact)
{
    const struct fact *one = facts_first(facts, DECIDES, fact.number), *other = facts_next(facts, one);
    if (other == NULL)
        return NULL;
    snprintf(sentence, sizeof sentence,
             fact.number == 0 ? "AGREEMENT both %d and %d have been decided"
                              : "AGREEMENT both %d and %d have been decided about %d",
             (int)one->value, (int)other->value, (int)fact.number);
    return sentence;
}

static const struct fact_kind kinds[] = {
    [BYTES] = {.name = "has bytes", .momentary = true},
    [WHOLE] = {.name = "has a state", .momentary = true, .rule = check_now},
    [DECIDES] = {.name = "decides", .rule = check_decision},
    {0},
};

/* ---- silence ---- */

static struct world *const *running;

static void sees(void *judge, struct world *const *world)
{
    (void)judge;
    running = world;
}

/* A member's word is the time at which it last sent. */
static void note_sending(void *judge, uint32_t place, const struct effect *effect)
{
    if (effect->kind == EFFECT_SEND)
        *(int64_t *)((struct facts_run *)judge)->members[place].word = world_now_ns(*running);
}

/* Clients stop three seconds before the end, so the last second must be silent. */
static void check_silence(const struct facts_run *run, struct world *world)
{
    uint32_t sender = 0;
    for (uint32_t place = 0; place < run->facts.member_count; place++) {
        if (!world_is_up(world, place))
            return;
        if (sender == 0 && *(const int64_t *)run->members[place].word > world_now_ns(world) - NS_PER_S)
            sender = place + 1;
    }
    if (sender == 0)
        return;
    snprintf(sentence, sizeof sentence, "node %u still sends messages, long after the last fault and request", sender);
    world_violate(world, "SILENCE", sentence);
}

/* ---- the end ---- */

static void finish(void *judge, struct world *world)
{
    const struct facts_run *run = judge;
    char request[OWN_NAME_SIZE + 16];
    if (!world_is_healed(world))
        return;
    for (uint32_t place = 0; place < run->facts.member_count; place++) {
        const struct own_member *member = run->members[place].view.self;
        if (member == NULL || member->queue_count == 0)
            continue;
        own_request_print(member->own, &member->queue[0], request, sizeof request);
        snprintf(sentence, sizeof sentence, "node %u has not answered %s, long after the last fault", place + 1,
                 request);
        world_violate(world, "PROGRESS", sentence);
        return;
    }
    const char *broken = check_all(OWN_CHECK_END, run->now, run->facts.member_count);
    if (broken != NULL)
        world_violate_tagged(world, broken);
    else if (own_current()->code->falls_silent)
        check_silence(run, world);
}

static bool goal(const void *const *facts, uint32_t count)
{
    struct fact_rows rows[EXPLORE_NODES_MAX];
    for (uint32_t place = 0; place < count; place++) {
        rows[place] = explore_rows(facts[place]);
        if (fact_row(&rows[place], WHOLE, 1) != NULL)
            return false;
    }
    return check_all(OWN_CHECK_END, rows, count) == NULL;
}

/* ---- explorations ---- */

/* The kinds of request take turns, and the values rise from 1 to 9. */
static struct explore_command command(uint32_t request)
{
    const struct own *own = own_current();
    if (own->command_count == 0)
        return (struct explore_command){0};
    const struct service_command *kind = &own->commands[request % own->command_count];
    return (struct explore_command){
        .op = kind->op, .argc = kind->arguments, .arguments = {(uint8_t)('1' + request / own->command_count % 9)}};
}

static const struct explore_property property = {
    .name = "own",
    .kinds = kinds,
    .tell = tell,
    .goal = goal,
    .stuck = "PROGRESS from here, no state can be reached in which all requests are answered and check_end holds",
    .by_place = true, /* a state is bytes, in which nobody can rename nodes */
    .command = command,
};

/* A picture would otherwise leave out the fields that are 0, such as that of a vote against. */
static void label_messages(struct own *own)
{
    for (uint32_t i = 0; i < own->protocol.messages.count; i++) {
        struct own_message *message = &own->messages[i];
        struct text text = text_begin(message->label, sizeof message->label);
        uint32_t count = own->message_types[i].field_count;
        text_add(&text, message->name);
        for (const struct field *at = message->fields; at < message->fields + count; at++) {
            if (at == message->fields + LABEL_FIELDS_MAX) {
                text_add(&text, " ...");
                break;
            }
            const char *const words[] = {" ", at->name, "={", at->name, "}"};
            for (size_t word = 0; word < sizeof words / sizeof words[0]; word++)
                text_add(&text, words[word]);
        }
        own->labels[i] = (struct picture_label){.of = message->name, .words = message->label};
    }
    own->picture.labels = own->labels;
    own->exhibit.picture = &own->picture;
}

void own_exhibit_fill(struct own *own)
{
    struct exhibit *exhibit = &own->exhibit;
    uint32_t faults = exhibit->faults;
    label_messages(own);
    exhibit->protocol = &own->protocol;
    exhibit->service = own->service.name;
    exhibit->judge = (struct exhibit_judge){.watch.effect = note_sending, .finish = finish, .sees = sees};
    exhibit->property = &property;
    exhibit->usual = (struct explore_config){
        .nodes = 3,
        .requests = own->command_count > 0 ? 2 : 0,
        .timers = {1, 1, 1, 1},
        .crashes = (faults & (WORLD_CRASH | WORLD_POWER)) != 0,
        .restarts = true,
        .doubling = (faults & WORLD_DUPLICATE) != 0,
        .fifo = (faults & (WORLD_DUPLICATE | WORLD_REORDER | WORLD_LOSS | WORLD_OMISSION | WORLD_PARTITION)) == 0,
        .synchronous = true,
        .states_max = STATES_MAX,
    };
}
