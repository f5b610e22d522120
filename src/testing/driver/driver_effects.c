/* What becomes of a step's effects in a test. */
#include "base/array.h"
#include "base/hash.h"
#include "contract/text.h"
#include "testing/driver/driver_internal.h"

static void answer_add(struct driver *driver, uint32_t node, uint64_t number, enum reply_kind kind, struct span bytes)
{
    invariant(driver->answer_count < DRIVER_ANSWERS_MAX, "a test has few answers");
    struct driver_answer *answer = &driver->answers[driver->answer_count++];
    *answer = (struct driver_answer){.node = node, .number = number, .kind = kind};
    answer->size = (uint32_t)(bytes.size < DRIVER_TEXT_MAX - 1 ? bytes.size : DRIVER_TEXT_MAX - 1);
    if (answer->size > 0)
        memcpy(answer->text, bytes.data, answer->size);
}

const struct driver_answer *driver_answer(const struct driver *driver, uint32_t node, uint64_t number)
{
    for (uint32_t i = 0; i < driver->answer_count; i++)
        if (driver->answers[i].node == node && driver->answers[i].number == number)
            return &driver->answers[i];
    return NULL;
}

static void do_reply(struct driver *driver, struct driver_member *member, const struct effect_reply *reply)
{
    for (uint32_t i = 0; i < reply->count && !driver->by_hand; i++)
        answer_add(driver, member->spec.self, reply->first_number + i, reply->kind, reply->bytes);
    if (reply->kind == REPLY_REFUSED) {
        struct text text = text_begin(member->refusal, sizeof member->refusal);
        text_add_bytes(&text, (const char *)reply->bytes.data, reply->bytes.size);
        member->refused_count += reply->count;
    } else if (reply->kind == REPLY_AGAIN) {
        member->again_count += reply->count;
        member->reads_again += reply->read ? reply->count : 0;
    } else if (reply->kind == REPLY_COUNT) {
        member->counted = reply->count_stored;
    }
}

static void do_store(struct driver *driver, struct driver_member *member, const struct effect_store *store)
{
    const struct driver_record record = {.position = store->position,
                                         .slot = store->slot,
                                         .type = store->type,
                                         .bytes = driver_keep(driver, store->head, store->tail)};
    bool room = array_append(driver->heap, &member->records, &member->record_count, &member->record_capacity, record);
    invariant(room, "the test's heap is large enough");
    member->last_position = store->position;
}

struct driver_record *driver_record(const struct driver_member *member, uint64_t position)
{
    uint32_t end = position < member->record_count ? (uint32_t)position : member->record_count;
    while (end > 0 && member->records[end - 1].position != position) /* a test may have taken some out */
        end--;
    invariant(end > 0, "a record that is named is stored");
    return &member->records[end - 1];
}

int64_t driver_timer_at(const struct driver_member *member, uint16_t name)
{
    uint32_t i = runner_timer_place(&member->runner, 0, name, 0);
    return i < member->runner.timers.count ? member->runner.timers.list[i].at_ns : EFFECT_DISARM;
}

void driver_disarm(struct driver_member *member, uint16_t name)
{
    runner_arm(&member->runner, &(struct effect_arm){.name = name, .at_ns = EFFECT_DISARM});
}

static struct span record_bundle(const struct driver *driver, const struct driver_member *member, uint64_t position)
{
    const struct driver_record *record = driver_record(member, position);
    const struct message_type *type = &driver->protocol->records.types[record->type];
    _Alignas(16) uint8_t body[MESSAGE_STRUCT_SIZE_MAX];
    invariant(message_decode(type, record->bytes, body), "a stored record decodes");
    struct span bulk;
    memcpy(&bulk, body + type->fields[type->field_count - 1].offset, sizeof bulk);
    return bulk;
}

static void do_deliver(struct driver *driver, struct driver_member *member, const struct effect_deliver *deliver)
{
    if (deliver->kind == DELIVER_LOOK) {
        invariant(deliver->index == member->index, "a look sees the state as it is");
        member->looks += deliver->count;
        return;
    }
    member->reads_done += deliver->kind == DELIVER_READ ? deliver->count : 0;
    if (driver->service.deliver == NULL) {
        member->index += deliver->kind == DELIVER_UPDATE ? deliver->count : 0;
        return;
    }
    struct span bytes = deliver->record != 0 ? record_bundle(driver, member, deliver->record) : deliver->bundle;
    if (bytes.size == 0) { /* an update that does nothing; or reads that node/ keeps, and tests ask none */
        member->index += deliver->kind == DELIVER_UPDATE;
        return;
    }
    struct bundle bundle;
    invariant(bundle_open(bytes, &bundle), "only whole bundles are delivered");
    member->index += bundle.count == 0 && deliver->kind == DELIVER_UPDATE; /* it has its place in the order */
    struct buffer answer;
    buffer_init(&answer, driver->heap);
    struct span rest = bundle.commands;
    struct command command;
    for (uint64_t number = bundle.first_number; command_next(&rest, &command); number++) {
        buffer_clear(&answer);
        if (deliver->kind == DELIVER_UPDATE) {
            invariant(deliver->index == member->index + 1, "indices follow one another");
            member->index++;
            member->delivered++;
        }
        driver->service.deliver(driver, member->spec.self, member->state, deliver->kind == DELIVER_READ, &command,
                                &answer);
        if (deliver->result)
            driver_input(driver, member->spec.self,
                         &(struct event){.kind = EVENT_RESULT, .result = {.tag = deliver->tag}}, buffer_span(&answer));
        else if (bundle.node == member->spec.self && bundle.incarnation == member->incarnation)
            answer_add(driver, bundle.node, number, REPLY_ANSWER, buffer_span(&answer));
    }
    buffer_free(&answer);
}

/* ---- checkpoints ---- */

static struct event seal(struct driver *driver, struct driver_member *member, enum part_origin origin, struct span part,
                         uint64_t index, uint64_t keep_from, const uint8_t *state)
{
    static const uint64_t key[2] = {1, 2};
    struct span kept = driver_keep(driver, part, (struct span){0});
    driver_release(driver, member->part);
    member->has_checkpoint = true;
    member->origin = origin;
    member->part = kept;
    member->checkpoint_index = index;
    member->keep_from = keep_from;
    memmove(member->checkpoint_state, state, DRIVER_STATE_MAX);
    return (struct event){.kind = EVENT_STATE,
                          .state = {.kind = origin == PART_OWN ? STATE_DURABLE : STATE_ADOPTED,
                                    .index = index,
                                    .position = keep_from,
                                    .digest = hash_keyed(key, state, DRIVER_STATE_MAX),
                                    .part = origin == PART_OWN ? (struct span){0} : kept}};
}

struct event driver_finish_state(struct driver *driver, struct driver_member *member)
{
    if (member->has_pending) {
        member->has_pending = false;
        member->checkpoints++;
        return seal(driver, member, PART_OWN, member->pending_part, member->pending_index, member->pending_keep,
                    member->pending_state);
    }
    member->adopting = false;
    for (uint32_t i = 0; i < member->holder_count; i++) {
        const struct driver_member *holder = driver_member(driver, member->holders[i]);
        if (!holder->up || driver->cut[holder->spec.self - 1][member->spec.self - 1] || !holder->has_checkpoint ||
            holder->checkpoint_index != member->adopt_index)
            continue;
        member->index = member->adopt_index;
        memcpy(member->state, holder->checkpoint_state, sizeof member->state);
        return seal(driver, member, PART_ADOPTED, holder->part, member->index, member->adopt_keep, member->state);
    }
    return (struct event){.kind = EVENT_STATE, .state = {.kind = STATE_FAILED, .index = member->adopt_index}};
}

/* By turns a checkpoint takes no time. */
static void state_begun(struct driver *driver, struct driver_member *member)
{
    if (driver->by_hand)
        return;
    const struct event event = driver_finish_state(driver, member);
    driver_input(driver, member->spec.self, &event, event.state.part);
}

static void do_checkpoint(struct driver *driver, struct driver_member *member,
                          const struct effect_checkpoint *checkpoint)
{
    driver_release(driver, member->pending_part);
    member->has_pending = true;
    member->pending_part = driver_keep(driver, checkpoint->part, (struct span){0});
    member->pending_index = member->index;
    member->pending_keep = checkpoint->keep_from;
    memcpy(member->pending_state, member->state, sizeof member->state);
    state_begun(driver, member);
}

/* The record right before it is what the records kept begin with. */
static void do_adopt(struct driver *driver, struct driver_member *member, const struct effect_adopt *adopt)
{
    invariant(adopt->holder_count <= DRIVER_MEMBERS_MAX, "holders are members");
    member->adopting = true;
    member->adopt_index = adopt->index;
    member->adopt_after = member->last_position;
    member->adopt_keep = adopt->keep_from != 0 ? adopt->keep_from : member->last_position;
    member->holder_count = adopt->holder_count;
    for (uint32_t i = 0; i < adopt->holder_count; i++)
        member->holders[i] = adopt->holders[i];
    state_begun(driver, member);
}

/* ---- steps ---- */

struct stepping {
    struct driver *driver;
    struct driver_member *member;
};

static bool do_effect(void *owner, const struct effect *effect)
{
    const struct stepping *stepping = owner;
    struct driver *driver = stepping->driver;
    struct driver_member *member = stepping->member;
    if (driver->watch != NULL)
        driver->watch(driver, member, effect);
    switch (effect->kind) {
    case EFFECT_STORE:
        do_store(driver, member, &effect->store);
        break;
    case EFFECT_SEND:
        driver_send(driver, member, &effect->send);
        break;
    case EFFECT_CHECKPOINT:
        do_checkpoint(driver, member, &effect->checkpoint);
        break;
    case EFFECT_DELIVER:
        do_deliver(driver, member, &effect->deliver);
        break;
    case EFFECT_REPLY:
        do_reply(driver, member, &effect->reply);
        break;
    case EFFECT_ADOPT:
        do_adopt(driver, member, &effect->adopt);
        break;
    case EFFECT_SUSPECT:
        member->suspicions = effect->suspect.level;
        break;
    case EFFECT_VIEW:
        member->orderer = effect->view.orderer;
        member->views++;
        break;
    case EFFECT_NOTE:
    case EFFECT_ARM:
    case EFFECT_AGAIN:
        break;
    }
    return true;
}

void driver_event(struct driver *driver, uint32_t node, struct event event)
{
    struct driver_member *member = driver_member(driver, node);
    if (!member->up)
        return;
    runner_stamp(&event, driver->now_ns, driver->now_ns + driver->wall_ahead_ns, event.late_ns, driver->level);
    uint64_t last_position = member->last_position;
    driver_member_step(member, &event);
    member->last_position = last_position; /* it follows the STOREs one by one */
    const char *wrong = driver->protocol->check(member->self);
    if (wrong != NULL && driver->failed == NULL) {
        driver->failed = wrong;
        driver->failed_node = node;
    }
    if (driver->stepped != NULL)
        driver->stepped(driver, member, &event);
    bool room = runner_dispatch(&member->runner, do_effect, &(struct stepping){driver, member});
    invariant(room, "the test's heap is large enough");
}

void driver_step(struct driver *driver, uint32_t node, struct event event)
{
    struct driver_member *member = driver_member(driver, node);
    driver_event(driver, node, event);
    for (bool again = driver->by_hand; again; again = member->runner.again) {
        member->runner.again = false;
        driver_event(driver, node, (struct event){.kind = EVENT_TURN});
    }
}
