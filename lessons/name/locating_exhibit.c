/* The ways to locate an entity, across their members (lessons/name/locating.h).
 *
 * Facts compare the members' present states. The judge knows when each member was last a right address of each entity,
 * and compares every answer with that. */
#include "lessons/name/naming_exhibit.h"
#include "lessons/name/broadcast_location.h"
#include "lessons/name/forwarding_pointers.h"
#include "lessons/name/hierarchical_location.h"
#include "lessons/name/home_agent.h"
#include "lessons/name/home_location.h"

/* ---- facts ---- */

/* The part of each is an entity. */
enum {
    STAYS,  /* the value is a link, with HOLDS or HANDING */
    REFERS, /* a link */
    KNOWS,  /* the set of children, with TOLD or UNACKNOWLEDGED, and above those the parent */
};
enum { HOLDS = 1 << 8, HANDING = 1 << 9, TOLD = 1 << 16, UNACKNOWLEDGED = 1 << 17, ABOVE = 18 };

static uint64_t link_of(uint64_t version, uint64_t address)
{
    return version << ABOVE | address;
}

static void tell(const void *member, struct fact_rows *out)
{
    const struct locating *self = member;
    const struct protocol *protocol = self->clerk.spec->protocol;
    for (uint32_t entity = 0; entity < LOCATING_ENTITIES && self->clerk.lives > 0 && !self->clerk.lost; entity++) {
        const struct stay *stay = locating_stay(self, entity);
        uint64_t link = link_of(stay->version, stay->address);
        fact_state(out, STAYS, 0, entity, link | (stay->holds ? HOLDS : 0u) | (stay->handing ? HANDING : 0u));
        if (protocol == &forwarding_pointers_protocol) {
            const struct reference *reference = &((const struct forwarding_pointers *)self)->kept.references[entity];
            fact_state(out, REFERS, 0, entity, link_of(reference->version, reference->address));
        } else if (protocol == &hierarchical_location_protocol) {
            const struct hierarchical_location *tree = member;
            const struct hls_record *record = &tree->kept.records[entity];
            uint64_t parent = hls_parent(tree, self->clerk.place, entity);
            fact_state(out, KNOWS, 0, entity,
                       parent << ABOVE | record->children | (record->told ? TOLD : 0u) |
                           (record->unacknowledged ? UNACKNOWLEDGED : 0u));
        }
    }
}

/* Nothing is known of a member that is down. */
static const char *judge_link(const struct facts *facts, uint64_t entity, uint64_t link)
{
    const struct fact *next = (uint8_t)link < facts->member_count ? fact_row(&facts->now[(uint8_t)link], STAYS, entity)
                                                                  : NULL;
    if (next == NULL)
        return NULL;
    if ((uint8_t)next->value == LOCATING_NOWHERE)
        return "FP-3 a pointer was removed while something referred to it";
    return (next->value >> ABOVE) + ((next->value & HOLDS) != 0) > link >> ABOVE
               ? NULL
               : "FP-1 a chain leads to a pointer that is not newer";
}

static const char *is_sound(struct facts *facts, struct fact fact)
{
    uint32_t holders = 0;
    const char *broken = NULL;
    for (uint32_t place = 0; place < facts->member_count && facts->sight != FACTS_RECORDED; place++) {
        const struct fact *stay = fact_row(&facts->now[place], STAYS, fact.part);
        const struct fact *reference = fact_row(&facts->now[place], REFERS, fact.part);
        const struct fact *record = fact_row(&facts->now[place], KNOWS, fact.part);
        holders += stay != NULL && (stay->value & HOLDS) != 0;
        if (broken == NULL && reference != NULL)
            broken = judge_link(facts, fact.part, reference->value);
        if (broken == NULL && reference != NULL && stay != NULL && (stay->value & (HOLDS | HANDING)) == 0)
            broken = judge_link(facts, fact.part, stay->value);
        if (record == NULL || record->value >> ABOVE == place || (record->value & UNACKNOWLEDGED) != 0)
            continue;
        const struct fact *parent = fact_row(&facts->now[record->value >> ABOVE], KNOWS, fact.part);
        if (parent != NULL && (parent->value >> place & 1) != ((record->value & TOLD) != 0))
            broken = "HLS-1 a parent's pointer contradicts the record that it has acknowledged";
    }
    return holders > 1 ? "LOC-1 two members hold one entity" : broken;
}

static const struct fact_kind kinds[] = {[STAYS] = {.name = "stays", .momentary = true, .rule = is_sound},
                                         [REFERS] = {.name = "refers", .momentary = true, .rule = is_sound},
                                         [KNOWS] = {.name = "knows", .momentary = true, .rule = is_sound},
                                         {0}};

/* Explored requests use one entity: a move to the third member, a lookup, a move to the second, and so on. */
static struct explore_command command(uint32_t request)
{
    if (request % 2 == 0)
        return (struct explore_command){NAME_OP_MOVE, 2, {'e', request % 4 == 0 ? '3' : '2'}};
    return (struct explore_command){NAME_OP_LOCATE, 1, {'e'}};
}

static const struct explore_property property = {
    .name = "locating", .kinds = kinds, .tell = tell, .command = command, .by_place = true};

/* ---- answers ---- */

struct judge {
    struct clerk_judge clerk;
    int64_t right_until_ns[CLERK_MEMBERS_MAX][LOCATING_ENTITIES]; /* INT64_MAX: it still is; INT64_MIN: it never was */
};

static void *create(struct heap *heap, uint32_t node_count)
{
    return node_count <= CLERK_MEMBERS_MAX ? heap_alloc_zero(heap, sizeof(struct judge)) : NULL;
}

static void clear(void *self)
{
    struct judge *judge = self;
    judge->clerk = (struct clerk_judge){0};
    for (uint32_t place = 0; place < CLERK_MEMBERS_MAX; place++)
        for (uint32_t entity = 0; entity < LOCATING_ENTITIES; entity++)
            judge->right_until_ns[place][entity] = INT64_MIN;
}

static const char *stepped(void *self, uint32_t place, const struct event *event)
{
    struct judge *judge = self;
    const struct locating *member = (const struct locating *)judge->clerk.members[place].self;
    int64_t since_ns;
    if (member == NULL || event->kind == EVENT_RESTORE)
        return NULL;
    for (uint32_t entity = 0; entity < LOCATING_ENTITIES; entity++) {
        int64_t *until_ns = &judge->right_until_ns[place][entity];
        if (member->locator->is_address != NULL ? member->locator->is_address(member, entity)
                                                : locating_stay(member, entity)->holds)
            *until_ns = INT64_MAX;
        else if (*until_ns == INT64_MAX)
            *until_ns = world_now_ns(*judge->clerk.world);
    }
    if (!naming_has_ended(&judge->clerk, place, NAME_OP_LOCATE, member->ttl_ms, &since_ns) ||
        member->clerk.reply != REPLY_ANSWER || member->found == LOCATING_NOWHERE ||
        judge->right_until_ns[member->found][member->entity] >= since_ns)
        return NULL;
    const struct protocol *protocol = member->clerk.spec->protocol;
    return protocol == &broadcast_location_protocol
               ? "BR-1 an answer names a member that has not held the entity lately"
           : protocol == &home_agent_protocol    ? "HA-2 a request was answered by a member that is not the server"
           : protocol == &home_location_protocol ? "HB-2 a lookup has answered with a stale address"
           : protocol == &hierarchical_location_protocol ? "HLS-3 a lookup has ended at a leaf without an address"
                                                         : "LOC-2 a lookup has answered with a stale address";
}

/* ---- the exhibits ---- */

static const struct exhibit_spare spares[] = {CLERK_SPARES, {0}};

const struct exhibit broadcast_location_exhibit = {
    NAMING_EXHIBIT,
    .protocol = &broadcast_location_protocol,
    .nodes = 3,
    .needs = (const struct exhibit_need[]){{"arrives-twice", "LOC-1", MISSED_IN_RUNS},
                                           {"seal-unchecked", "BR-1", MISSED_IN_RUNS},
                                           {"never-expires", "BR-1", MISSED_IN_RUNS},
                                           {0}},
    .usual = {.nodes = 3, .requests = 3, .timers = {1, 1}, .settings = "ttl=0", .synchronous = true},
};

const struct exhibit forwarding_pointers_exhibit = {
    NAMING_EXHIBIT,
    .protocol = &forwarding_pointers_protocol,
    .nodes = 4,
    .needs = (const struct exhibit_need[]){{"arrives-twice", "LOC-1|FP-1", MISSED_IN_RUNS},
                                           {"removes-early", "FP-3", MISSED_IN_RUNS},
                                           {"answer-forgotten", "FP-2", MISSED_IN_RUNS},
                                           {0}},
    .usual = {.nodes = 3, .requests = 3, .timers = {0, 1}, .settings = "shortcut=path", .synchronous = true},
};

const struct exhibit home_location_exhibit = {
    NAMING_EXHIBIT,
    .protocol = &home_location_protocol,
    .nodes = 4,
    .needs = (const struct exhibit_need[]){{"arrives-twice", "LOC-1", MISSED_IN_RUNS},
                                           {"version-ignored", "HB-1", MISSED_IN_RUNS},
                                           {"stale-answers", "HB-2", MISSED_IN_RUNS},
                                           {"never-expires", "HB-3", MISSED_IN_RUNS},
                                           {0}},
    .usual = {.nodes = 3, .requests = 3, .timers = {0, 1}, .settings = "tiers=1", .synchronous = true},
};

const struct exhibit home_agent_exhibit = {
    NAMING_EXHIBIT,
    .protocol = &home_agent_protocol,
    .nodes = 4,
    .needs = (const struct exhibit_need[]){{"arrives-twice", "LOC-1", MISSED_IN_RUNS},
                                           {"sequence-unchecked", "HA-1", MISSED_IN_RUNS},
                                           {"seal-unchecked", "HA-2", MISSED_IN_RUNS},
                                           {"never-expires", "HA-3", MISSED_IN_RUNS},
                                           {0}},
    .usual = {.nodes = 3, .requests = 3, .timers = {0, 1}, .settings = "lifetime=0", .synchronous = true},
};

const struct exhibit hierarchical_location_exhibit = {
    NAMING_EXHIBIT,
    .protocol = &hierarchical_location_protocol,
    .needs = (const struct exhibit_need[]){{"arrives-twice", "LOC-1", MISSED_IN_RUNS},
                                           {"deletes-first", "HLS-2", MISSED_IN_RUNS},
                                           {"unnumbered", "HLS-[12]", MISSED_IN_RUNS},
                                           {0}},
    .usual = {.nodes = 3, .requests = 2, .timers = {0, 1}, .synchronous = true},
};
