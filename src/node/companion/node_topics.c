/* The member that carries all topics (casting.h).
 *
 * Has this node missed a message? Those that go from one view to the next together have not, unless there were enough
 * others for a view in between. A newcomer cannot know, and most often has not: the first topic reaches the nodes one
 * after the other, or it was only slow for a moment. So all count the bundles that they deliver, and those with a past
 * say their *tally* first thing in a view with newcomers. A newcomer doubts until it hears one, and has missed
 * something if that is not its own, or if anything else comes first. */
#include "base/hash.h"
#include "node/companion/casting.h"
#include "node/kernel/node_parts.h"
#include "node/companion/companion_rules.h"
#include "protocol/cast/synchrony.h"

struct kv *node_topics(const struct node *node)
{
    const struct member *first = node->members[0];
    return kv_groups_keyspace(first->service, first->service_self);
}

/* ---- views ---- */

void node_view_tell(struct node *node, uint32_t group)
{
    for (const struct node_door *door = node->doors; door < node->doors + NODE_DOORS_MAX; door++)
        if (door->topics != NULL)
            door->topics->view(door->context, group);
}

bool node_view_now(const struct node *node, uint32_t group, struct view_now *out)
{
    if (group == NODE_TOPICS && companions_of(node)->casting != NULL &&
        casting_takes_part(companions_of(node)->casting)) {
        *out = companions_of(node)->casting->view;
        return true;
    }
    const struct member *member = node_member_of(node, group);
    if (member == NULL || !node_can(node)->see_progress || member->spec->member_count > ROSTER_MEMBERS_MAX)
        return false;
    *out = (struct view_now){.instance = member->spec->instance,
                             .number = member->view_number,
                             .orderer = member->orderer,
                             .works = member->orderer != 0 || !member->protocol->traits.needs_leader,
                             .member_count = member->spec->member_count};
    memcpy(out->members, member->spec->members, out->member_count * sizeof *out->members);
    return true;
}

void casting_tell_missed(struct casting *self)
{
    const struct node *node = self->companion.node;
    if (rule_is_off(node->members[0]->spec, SAFEGUARD_TOPIC_GAP_TOLD))
        return;
    self->is_unsure = true;
    relays_tell(self, 0, &(struct line_record){.kind = RELAY_MISSED});
    for (const struct node_door *door = node->doors; door < node->doors + NODE_DOORS_MAX; door++)
        if (door->topics != NULL)
            door->topics->missed(door->context);
}

/* It goes on with a tally that is nobody else's. */
static void give_up_doubt(struct casting *self)
{
    self->doubts = false;
    self->tally.count += self->companion.life;
    casting_tell_missed(self);
}

static uint32_t count_together(const struct effect_view *view)
{
    uint32_t together = 0;
    for (uint32_t i = 0; i < view->member_count; i++)
        together += view->members[i].past == 1;
    return together;
}

/* Others may have had views meanwhile, and ended this node's last one with more messages than it is about to. */
static bool may_follow_others(const struct casting *self, const struct effect *effect)
{
    uint32_t count = self->companion.spec.member_count;
    return effect->kind == EFFECT_VIEW && effect->view.member_count > 0 && self->had_view &&
           count - count_together(&effect->view) > count / 2;
}

static void install(struct casting *self, const struct effect_view *view)
{
    const struct group_spec *spec = &self->companion.spec;
    uint32_t together = count_together(view);
    bool goes_on = false;
    self->view.number = view->number;
    self->view.member_count = view->member_count;
    for (uint32_t i = 0; i < view->member_count; i++) {
        self->view.members[i] = view->members[i].node;
        goes_on |= view->members[i].past == 1 && view->members[i].node == spec->self;
    }
    if (goes_on && self->doubts)
        give_up_doubt(self);
    if (!goes_on)
        posts_lost(self);
    self->tally_at_view = self->tally = together > 0 ? self->tally : (struct tally){0};
    self->doubts = !goes_on && together > 0;
    self->tally_due = goes_on && together < view->member_count;
    self->had_view = true;
    barrier_view_installed(self);
    node_view_tell(self->companion.node, NODE_TOPICS);
    relays_tell_view(self, 0);
}

/* ---- deliveries ---- */

static void hear_tally(struct casting *self, const struct command *command)
{
    struct span rest = command->arguments, both, digest;
    if (!self->doubts || !argument_next(&rest, &both) || both.size != 16 || load_u64(both.data) != self->view.number ||
        !argument_next(&rest, &digest) || digest.size != 8)
        return;
    self->doubts = false;
    struct tally told = {load_u64(both.data + 8), load_u64(digest.data)};
    if (told.count != self->tally.count || told.digest != self->tally.digest)
        casting_tell_missed(self);
    self->tally = told;
}

void casting_tell_messages(struct casting *self, struct span bytes)
{
    const struct node *node = self->companion.node;
    struct bundle bundle;
    struct command command;
    if (!bundle_open(bytes, &bundle))
        return;
    for (const struct node_door *door = node->doors; door < node->doors + NODE_DOORS_MAX; door++)
        for (struct span rest = bundle.commands; door->topics != NULL && command_next(&rest, &command);)
            if (command.op == CAST_MESSAGE && command.flags == 0 && command.argc == 2)
                door->topics->message(door->context, &command);
    relays_tell(self, 0, &(struct line_record){.kind = RELAY_BUNDLE, .bytes = bytes});
}

static void deliver(struct casting *self, struct span bytes)
{
    const struct node *node = self->companion.node;
    struct bundle bundle;
    struct command command;
    if (!bundle_open(bytes, &bundle))
        return;
    struct span rest = bundle.commands;
    bool is_own = bundle.node == node->options->id && bundle.incarnation == self->companion.life;
    if (command_next(&rest, &command) && command.op == CAST_TALLY) {
        if (is_own)
            barrier_delivered(self, bundle.first_number);
        hear_tally(self, &command);
        return;
    }
    if (self->doubts)
        give_up_doubt(self);
    self->tally.count++;
    self->tally.digest += hash_mix(hash_mix(bundle.node, bundle.incarnation), bundle.first_number);
    self->is_unsure = false;
    casting_tell_messages(self, bytes);
    if (is_own)
        posts_answer(self, bundle.first_number, ANSWER_VALUE);
}

static void interpret_one(struct casting *self, const struct effect *effect)
{
    if (effect->kind == EFFECT_DELIVER) {
        deliver(self, effect->deliver.bundle);
    } else if (effect->kind == EFFECT_REPLY) {
        self->given_back = true; /* it would refuse nothing but what is too large */
    } else if (effect->kind == EFFECT_VIEW) {
        self->view.works = effect->view.orderer != 0 || effect->view.member_count > 0;
        if (effect->view.member_count > 0)
            install(self, &effect->view);
    }
}

static void interpret(struct companion *companion)
{
    struct casting *self = (struct casting *)companion;
    const struct effects *effects = &companion->runner.effects;
    for (uint32_t i = 0; i < effects->count; i++)
        if (may_follow_others(self, &effects->list[i]))
            casting_tell_missed(self);
    for (uint32_t i = 0; i < effects->count; i++)
        interpret_one(self, &effects->list[i]);
}

/* ---- requests ---- */

bool casting_has_room(const struct casting *self, size_t size)
{
    if (self->uplink.active)
        return self->view.works;
    return self->companion.runner.core != NULL && synchrony_has_room(self->companion.runner.core, size);
}

bool casting_hand_in(struct casting *self, struct buffer *bundle, uint32_t count, uint8_t manner)
{
    struct companion *companion = &self->companion;
    if (self->uplink.active) {
        const struct line_record post = {.kind = RELAY_POST,
                                         .flags = manner,
                                         .number = self->next_number++,
                                         .value = count,
                                         .bytes = buffer_span(bundle)};
        line_add(&self->uplink.line, &post);
        line_end_unit(&self->uplink.line);
        return true;
    }
    const struct bundle header = {.node = companion->spec.self,
                                  .count = count,
                                  .incarnation = companion->life,
                                  .first_number = self->next_number,
                                  .first_incomplete = self->next_number,
                                  .level = LEVEL_SERVED_MIN};
    bundle_header_write(bundle->data, &header);
    const struct event_request request = {.kind = REQUEST_UPDATE,
                                          .incarnation = companion->life,
                                          .first_number = self->next_number,
                                          .count = count,
                                          .first_incomplete = self->next_number,
                                          .manner = manner,
                                          .bytes = buffer_span(bundle)};
    self->given_back = false;
    companion_step(companion, &(struct event){.kind = EVENT_REQUEST, .request = request});
    self->next_number += self->given_back ? 0 : count;
    return !self->given_back;
}

static void say_tally(struct casting *self)
{
    struct buffer bundle = node_buffer_take(self->companion.node);
    uint8_t both[16], digest[8];
    store_u64(both, self->view.number);
    store_u64(both + 8, self->tally_at_view.count);
    store_u64(digest, self->tally_at_view.digest);
    size_t at = bundle_begin(&bundle) ? command_begin(&bundle, CAST_TALLY, 0, 2) : SIZE_MAX;
    if (at != SIZE_MAX && command_argument(&bundle, span_of(both, sizeof both)) &&
        command_argument(&bundle, span_of(digest, sizeof digest)) &&
        synchrony_has_room(self->companion.runner.core, bundle.size)) {
        command_end(&bundle, at);
        self->tally_due = !casting_hand_in(self, &bundle, 1, MANNER_RELIABLE);
    }
    node_buffer_give(self->companion.node, &bundle);
}

/* ---- the member ---- */

static bool may_send(const struct companion *companion, const struct peer *to, uint8_t slot)
{
    (void)companion;
    return slot != DETECTOR_SLOT || !to->watched;
}

void node_topics_receive(struct node *node, const struct header *header, struct span body)
{
    struct casting *self = companions_of(node)->casting;
    if (self != NULL && header->type == NODE_CAST)
        companion_receive(&self->companion, header, body);
    else if (self != NULL)
        relay_receive(self, header, body);
}

void node_topics_peer(struct node *node, uint32_t peer, enum peer_state state)
{
    struct casting *self = companions_of(node)->casting;
    if (self == NULL)
        return;
    companion_hint(&self->companion, peer, state);
    if (state == PEER_LOST)
        uplink_peer_lost(self, peer);
}

static struct casting *make(struct node *node)
{
    struct casting *self = heap_alloc(node->heap, sizeof *self);
    if (self == NULL)
        return NULL;
    *self = (struct casting){.companion = {.node = node,
                                           .protocol = virtual_synchrony_protocol,
                                           .channel = NODE_CAST,
                                           .may_send = may_send,
                                           .interpret = interpret},
                             .next_number = 1};
    self->companion.protocol.parts[DETECTOR_SLOT] = &node_lent_detector.part;
    return self;
}

/* What is under way among the former members may reach some and not others. */
static void renew(struct casting *self, uint64_t circle, bool follows)
{
    uplink_set_active(self, follows);
    if (self->companion.runner.core != NULL) {
        posts_lost(self);
        companion_end(&self->companion);
    }
    self->had_view &= self->topic_count > 0;
    self->doubts = self->tally_due = false;
    self->barrier.state = BARRIER_IDLE;
    self->tally = (struct tally){0};
    self->view = (struct view_now){0};
    if (self->had_view)
        casting_tell_missed(self);
    if (circle != 0)
        (void)companion_begin(&self->companion);
}

/* The member outlives the last topic for as long as what was published to that may take. */
static void follow(struct casting *self, uint64_t topic_count)
{
    struct node *node = self->companion.node;
    bool more = topic_count > self->topic_count;
    bool changed = topic_count != self->topic_count || self->changes_seen != node_roster_changes(node);
    if (topic_count > 0 || !casting_takes_part(self))
        self->end_ns = INT64_MAX;
    else if (self->end_ns == INT64_MAX)
        self->end_ns = node->now_ns + node_request_timeout_ns(node);
    if (!changed && self->end_ns > node->now_ns)
        return;
    self->topic_count = topic_count;
    self->changes_seen = node_roster_changes(node);
    bool wanted = topic_count > 0 || (casting_takes_part(self) && self->end_ns > node->now_ns);
    uint64_t circle = wanted ? companion_circle(node) : 0;
    bool follows = wanted && circle == 0 && node_follows(node, node->options->id);
    if (circle != self->companion.circle || follows != self->uplink.active)
        renew(self, circle, follows);
    if (!casting_takes_part(self))
        self->end_ns = INT64_MAX;
    if (!casting_takes_part(self) && more)
        casting_tell_missed(self);
}

void node_topics_turn(struct node *node)
{
    struct kv *kv = node_topics(node);
    uint64_t topic_count = kv_topic_count(kv);
    if (companions_of(node)->casting == NULL &&
        (topic_count == 0 || (companions_of(node)->casting = make(node)) == NULL))
        return;
    struct casting *self = companions_of(node)->casting;
    follow(self, kv != NULL ? topic_count : self->topic_count);
    if (self->tally_due)
        say_tally(self);
    posts_turn(self);
    companion_turn(&self->companion);
    relays_turn(self);
    uplink_turn(self);
    self->may_post = (self->tally_due || (self->waiting != NULL && !self->doubts)) &&
                     casting_has_room(self, self->waiting != NULL ? self->waiting->bundle.size : 0) &&
                     (self->tally_due || !barrier_waits(self, self->waiting));
}

int64_t node_topics_next_ns(const struct node *node)
{
    const struct casting *self = companions_of(node)->casting;
    if (self == NULL)
        return INT64_MAX;
    int64_t next_ns = self->may_post ? node->now_ns : companion_next_ns(&self->companion);
    next_ns = earlier_ns(next_ns, earlier_ns(relays_next_ns(self), uplink_next_ns(self)));
    return earlier_ns(next_ns, earlier_ns(posts_next_ns(self), self->end_ns));
}
