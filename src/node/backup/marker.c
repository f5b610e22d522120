/* Markers (marker_internal.h), as all members of a group execute them alike. */
#include "base/panic.h"
#include "base/time.h"
#include "node/backup/backup_rules.h"
#include "node/backup/marker_internal.h"
#include "service/commands.h"

enum {
    WORD_SIZE = 12,
    WORD_TRIAL = 1 << 13, /* in the 14 bits of a word's time: the others are that of a trial */
    REST_TIMES = 9,       /* a long round is followed by a rest of so many times its length */
    HELD_BYTES_MAX = 64 << 20,
    APART_MS_MIN = 100, /* between two rounds, whoever asks for them */
    ABSENT_BYTES_MAX = 4 * DIRECTORY_GROUPS_MAX,
    STORED_SIZE = 52 + 8 * MARKER_MEMBERS_MAX,
    STORED_ABSENT = 1 << 8, /* in the phase: a u32 size and the list of absent shards follow what is held */
};
#define STORED_MARK UINT32_C(0xffff4b4d)

/* ---- words ---- */

static uint64_t pack(const struct marker_word *word)
{
    uint32_t time = word->trial_ms > 0 ? WORD_TRIAL | word->trial_ms : word->hold_ms;
    return word->round << 16 | time << 2 | word->kind;
}

int member_marker_place(const struct member *member, uint32_t node)
{
    int place = spec_member_place(member->spec, node);
    return place < 0 && followers_place(member->instance.followers, node) >= 0 ? MARKER_FOLLOWERS_PLACE : place;
}

static bool has_place(const struct member *member, uint32_t node)
{
    return (uint32_t)member_marker_place(member, node) < MARKER_MEMBERS_MAX;
}

static bool read_word(uint32_t level, const struct command *command, struct marker_word *out)
{
    struct span rest = command->arguments, bytes;
    if (command->op != OP_MARKER || !argument_next(&rest, &bytes) || bytes.size != WORD_SIZE)
        return false;
    uint64_t packed = load_u64(bytes.data);
    uint32_t time = (uint32_t)(packed & 0xffff) >> 2, time_ms = time & ~(uint32_t)WORD_TRIAL;
    *out = (struct marker_word){(enum marker_kind)(packed & 3), packed >> 16, .group = load_u32(bytes.data + 8)};
    *(time == time_ms ? &out->hold_ms : &out->trial_ms) = time_ms;
    if (level >= LEVEL_TRANSFERS && argument_next(&rest, &bytes))
        out->absent = bytes;
    if (out->absent.size > ABSENT_BYTES_MAX) /* only a node that lies sends that, and all would have to store it */
        return false;
    return level >= LEVEL_DISTANCE ? time_ms <= MARKER_FAR_MS_MAX : time <= MARKER_HOLD_MS_MAX;
}

uint64_t marker_round_proposed(const struct stream_delivery *delivery)
{
    struct bundle bundle;
    struct command command;
    struct marker_word word;
    if (!bundle_open(delivery->bundle, &bundle))
        return 0;
    for (struct span rest = bundle.commands; command_next(&rest, &command);)
        if (read_word(bundle.level, &command, &word) && word.kind == MARKER_BEGIN)
            return word.round;
    return 0;
}

static bool hand_in(struct node *node, uint32_t group, const struct marker_word *word)
{
    uint8_t bytes[WORD_SIZE];
    store_u64(bytes, pack(word));
    store_u32(bytes + 8, word->group);
    struct buffer *out = node_request_begin(node, group, false);
    size_t at = command_begin(out, OP_MARKER, 0, word->absent.size > 0 ? 2 : 1);
    if (at == SIZE_MAX || !command_argument(out, span_of(bytes, sizeof bytes)) ||
        (word->absent.size > 0 && !command_argument(out, word->absent))) {
        node_request_abandon(node, group, false);
        return false;
    }
    command_end(out, at);
    node_request_commit(node, group, false, NODE_COOKIE_OWN);
    return true;
}

/* Without warnings (node_doubt.c), which would count as writes, and so call for the next round. */
bool member_marker_say(struct member *member, const struct marker_word *word)
{
    uint32_t group = member->spec->group;
    uint64_t reserved = member->lanes[0].reserved;
    uint32_t preface = member->lanes[0].preface;
    bool awaits_order = member->lanes[1].awaits_order; /* such reads may wait for the end of this very round */
    member->lanes[1].awaits_order = false;
    member->lanes[0].reserved = 0;
    member->lanes[0].preface = 0;
    bool said = node_request_room(member->node, group, false) && hand_in(member->node, group, word);
    member->lanes[1].awaits_order = awaits_order;
    member->lanes[0].reserved = reserved;
    member->lanes[0].preface = preface;
    return said;
}

static bool believes(struct member *member, uint32_t origin, const struct marker_word *word)
{
    struct marking *marking = marking_of(member);
    if (group_can(member->spec)->trust_one_node)
        return true;
    if (marking->instance != member->spec->instance)
        memset(marking->said, 0, sizeof marking->said);
    marking->instance = member->spec->instance;
    marking->said[spec_member_place(member->spec, origin)] = pack(word);
    uint32_t witnesses = 0;
    for (uint32_t place = 0; place < MARKER_MEMBERS_MAX; place++)
        witnesses += marking->said[place] == pack(word);
    return witnesses > member->spec->k;
}

/* ---- opening a round ---- */

static bool may_begin(struct member *member, const struct delivery *delivery, const struct marker_word *word)
{
    const struct marker *last = &marking_of(member)->last;
    if (last->phase == MARKER_OPEN || member->releasing || word->round <= last->round)
        return false;
    if (member->spec->group != 0)
        return believes(member, delivery->origin, word);
    return word->round == last->round + 1 && delivery->time_ns - last->time_ns >= APART_MS_MIN * NS_PER_MS;
}

static void note_absent(struct member *first, const struct marker_word *word)
{
    struct marking *marking = marking_of(first);
    member_note_silent_shards(first);
    if (span_equal(buffer_span(&marking->absent), word->absent))
        return;
    marking->absent_since = word->round;
    buffer_clear(&marking->absent);
    invariant(word->absent.size == 0 || buffer_append(&marking->absent, word->absent.data, word->absent.size),
              "a list of shards has room in the node's heap");
}

static void note_ready(struct member *member, uint32_t origin, uint32_t number)
{
    const struct directory *directory = kv_groups_directory(member->service, member->service_self);
    const struct directory_group *group = directory != NULL ? directory_find_number(directory, number) : NULL;
    struct buffer *ready = &marking_of(member)->ready;
    if (group == NULL)
        return;
    size_t at = 8 * (size_t)(group - directory->groups);
    while (ready->size <= at)
        if (!buffer_append(ready, &(uint64_t){0}, 8))
            return; /* as if the word were lost */
    int place = has_place(member, origin) ? member_marker_place(member, origin) : MARKER_FOLLOWERS_PLACE;
    store_u64(ready->data + at, load_u64(ready->data + at) | UINT64_C(1) << place);
}

void member_marker_execute(struct member *member, const struct delivery *delivery)
{
    struct marking *marking = marking_of(member);
    struct marker_word word;
    marking->words++;
    buffer_clear(&member->reply);
    invariant(buffer_append(&member->reply, "+OK\r\n", 5), "an answer has room in the node's heap");
    if (!read_word(delivery->level, &delivery->command, &word))
        return;
    if (word.kind == MARKER_READY && word.round == marking->last.round && marking->last.phase != MARKER_OPEN)
        note_ready(member, delivery->origin, word.group); /* it is too late, but shows that the group lives */
    if (word.kind != MARKER_BEGIN)
        return;
    if (!has_place(member, delivery->origin)) {
        if (member->spec->group == 0 && word.round > marking->last.round)
            marking->words--; /* it counts as a write, for which a member begins the round */
        return;
    }
    if (!may_begin(member, delivery, &word))
        return;
    if (member->spec->group == 0)
        note_absent(member, &word);
    uint64_t writes = marker_writes_until(member, delivery->index);
    marking->futile = writes == marking->writes_marked && !marker_is_whole(&marking->last) ? marking->futile + 1 : 0;
    marking->whole_before = rounds_seen_from(word.round, marking->last.round, marking_whole_rounds(marking));
    marking->last = (struct marker){MARKER_OPEN, word.hold_ms, word.round, .time_ns = delivery->time_ns,
                                    .trial_ms = word.trial_ms};
    marking->writes_marked = writes;
    marking->begin_ns = member->node->now_ns + marker_interval_ns(member->node->directory.count);
    marking->nudge_ns = member->node->now_ns + marker_patience_ns(&marking->last);
    marking->news = member->spec->group == 0;
    buffer_clear(&marking->ready);
}

/* ---- while it is open ---- */

/* Another group may have begun this round only just now, and cannot begin the next until it has given this one up. So
 * if the next followed at once, that group would be too late for it too, and so on for ever. Between near nodes the
 * usual interval is pause enough. The node's own trial waits longer, so that a round that is asked for comes first. */
static void rest_after_failure(struct member *member)
{
    struct marking *marking = marking_of(member);
    marking->ask_ns = member->node->now_ns + marker_patience_ns(&marking->last);
    if (marking->begin_ns < marking->ask_ns + MARKER_INTERVAL_MS * NS_PER_MS)
        marking->begin_ns = marking->ask_ns + MARKER_INTERVAL_MS * NS_PER_MS;
}

static void close_round(struct member *member, enum marker_phase phase)
{
    struct marking *marking = marking_of(member);
    struct buffer held = marking->held;
    struct stream_delivery delivery;
    marking->last.end = member->state_index + 1;
    member->state_index = member_executed_index(member);
    marking->last.phase = phase;
    if (marker_is_whole(&marking->last))
        member_note_whole_round(member);
    if (phase == MARKER_GIVEN_UP && member->node->farthest_ns > 0)
        rest_after_failure(member);
    buffer_init(&marking->held, held.heap);
    member->held_after = 0;
    marking->news = true;
    member->releasing = true;
    for (struct span rest = buffer_span(&held); stream_next(&rest, &delivery);)
        member_execute_bundle(
            member,
            &(struct effect_deliver){.index = delivery.index, .time_ns = delivery.time_ns, .bundle = delivery.bundle},
            delivery.bundle);
    member->releasing = false;
    buffer_free(&held);
}

void member_marker_give_up(struct member *member)
{
    if (marking_of(member)->last.phase == MARKER_OPEN)
        close_round(member, MARKER_GIVEN_UP);
}

/* A change of members, or a split, must take effect where it is delivered. */
static bool cannot_wait(uint16_t op)
{
    return (op >= OP_PLAN && op <= OP_LEAVE) || op == OP_SPLIT_NOW;
}

/* These words stay true however often they come, so they need no session. */
static enum marker_phase look_into(struct member *member, const struct bundle *bundle)
{
    struct command command;
    struct marker_word word;
    for (struct span rest = bundle->commands; command_next(&rest, &command);) {
        if (cannot_wait(command.op) && member_seats(member, bundle->node))
            return MARKER_GIVEN_UP;
        if (!read_word(bundle->level, &command, &word) || word.round != marking_of(member)->last.round)
            continue;
        if (word.kind == MARKER_READY && member_seats(member, bundle->node))
            note_ready(member, bundle->node, word.group);
        if (word.kind == MARKER_END && has_place(member, bundle->node) && believes(member, bundle->node, &word))
            return MARKER_ENDED;
    }
    return MARKER_OPEN;
}

static void hold(struct buffer *held, uint64_t index, int64_t time_ns, struct span bundle)
{
    uint8_t head[STREAM_HEAD_SIZE];
    store_u64(head, index);
    store_u64(head + 8, (uint64_t)time_ns);
    store_u32(head + 16, (uint32_t)bundle.size);
    invariant(buffer_append(held, head, sizeof head) && buffer_append(held, bundle.data, bundle.size),
              "what waits behind a marker has room in the node's heap");
}

/* This only decides when this node begins its next round, so members may differ in it. */
static void rest_after_round(struct member *member, int64_t took_ns)
{
    struct marking *marking = marking_of(member);
    if (took_ns <= 0) /* the times come from a file, which may be damaged */
        return;
    int64_t begin_ns = member->node->now_ns + REST_TIMES * took_ns;
    if (member->node->farthest_ns > 0 && marking->last.hold_ms > 0 && begin_ns > marking->begin_ns)
        marking->begin_ns = begin_ns;
}

enum marker_phase member_marker_outcome(struct member *member, int64_t time_ns, struct span bytes)
{
    const struct marking *marking = marking_of(member);
    struct bundle bundle;
    enum marker_phase phase = bundle_open(bytes, &bundle) ? look_into(member, &bundle) : MARKER_GIVEN_UP;
    if (time_ns - marking->last.time_ns >= marker_patience_ns(&marking->last) ||
        (phase == MARKER_OPEN && marking->held.size + bytes.size > HELD_BYTES_MAX))
        return MARKER_GIVEN_UP;
    return phase;
}

bool member_marker_holds(struct member *member, uint64_t index, int64_t time_ns, struct span bytes)
{
    struct marking *marking = marking_of(member);
    struct marker *marker = &marking->last;
    struct bundle bundle;
    if (marker->index == 0)
        marker->index = index - 1;
    enum marker_phase phase = member_marker_outcome(member, time_ns, bytes);
    if (phase == MARKER_ENDED)
        rest_after_round(member, time_ns - marker->time_ns);
    if (phase != MARKER_OPEN)
        close_round(member, phase);
    if (phase != MARKER_OPEN || marker->hold_ms == 0 || rule_is_off(member->spec, MARKER_NOTHING_HELD))
        return false;
    hold(&marking->held, index, time_ns, bytes);
    member->held_after = marker->index;
    member->state_index = index + (bundle_open(bytes, &bundle) && bundle.count > 0 ? bundle.count - 1 : 0);
    return true;
}

/* ---- checkpoints ---- */

bool marking_write(const struct member *member, struct buffer *out)
{
    const struct marking *marking = marking_of(member);
    static const uint64_t silence[MARKER_MEMBERS_MAX];
    if (marking->last.round == 0 && memcmp(marking->said, silence, sizeof silence) == 0)
        return true;
    uint8_t head[STORED_SIZE];
    store_u32(head, STORED_MARK);
    store_u32(head + 4, marking->last.phase | (marking->absent.size > 0 ? STORED_ABSENT : 0));
    store_u32(head + 8, marking->last.trial_ms << 16 | marking->last.hold_ms);
    store_u64(head + 12, marking->last.round);
    store_u64(head + 20, marking->last.index);
    store_u64(head + 28, (uint64_t)marking->last.time_ns);
    store_u32(head + 36, marking->instance);
    store_u32(head + 40, (uint32_t)marking->held.size);
    store_u64(head + 44, marking->last.end);
    for (size_t place = 0; place < MARKER_MEMBERS_MAX; place++)
        store_u64(head + 52 + 8 * place, marking->said[place]);
    return buffer_append(out, head, sizeof head) && buffer_append(out, marking->held.data, marking->held.size) &&
           (marking->absent.size == 0 || command_argument(out, buffer_span(&marking->absent)));
}

static bool read_absent(struct marking *marking, struct span *rest)
{
    struct span absent;
    return argument_next(rest, &absent) && buffer_append(&marking->absent, absent.data, absent.size);
}

bool marking_read(struct member *member, struct span *rest)
{
    struct marking *marking = marking_of(member);
    member->held_after = 0;
    const uint8_t *head = rest->data;
    buffer_free(&marking->held);
    *marking = (struct marking){
        .held = marking->held, .absent = marking->absent, .ready = marking->ready, .silent = marking->silent};
    buffer_clear(&marking->absent);
    buffer_clear(&marking->ready);
    buffer_clear(&marking->silent);
    if (rest->size < STORED_SIZE || load_u32(head) != STORED_MARK)
        return true;
    uint32_t phase = load_u32(head + 4) & ~(uint32_t)STORED_ABSENT, size = load_u32(head + 40);
    if (phase > MARKER_GIVEN_UP || size > (phase == MARKER_OPEN ? rest->size - STORED_SIZE : 0))
        return false;
    marking->last = (struct marker){.phase = (enum marker_phase)phase,
                                    .hold_ms = load_u16(head + 8),
                                    .trial_ms = load_u16(head + 10),
                                    .round = load_u64(head + 12),
                                    .index = load_u64(head + 20),
                                    .end = load_u64(head + 44),
                                    .time_ns = (int64_t)load_u64(head + 28)};
    marking->rounds.lost = marking->absent_since = marking->last.round;
    marking->instance = load_u32(head + 36);
    for (size_t place = 0; place < MARKER_MEMBERS_MAX; place++)
        marking->said[place] = load_u64(head + 52 + 8 * place);
    member->held_after = size > 0 ? marking->last.index : 0;
    *rest = span_of(head + STORED_SIZE + size, rest->size - STORED_SIZE - size);
    return marking->last.time_ns >= 0 && buffer_append(&marking->held, head + STORED_SIZE, size) &&
           ((load_u32(head + 4) & STORED_ABSENT) == 0 || read_absent(marking, rest));
}
