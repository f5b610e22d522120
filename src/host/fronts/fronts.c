/* The list of fronts (fronts.h). */
#include "host/fronts/fronts.h"

#include "front/resp/routes/route_broker.h"

#define FRONT(name, folder) extern const struct front_kind name##_front_kind;
#include "host/fronts/front_list.h"
#undef FRONT

static const struct front_kind *const kinds[] = {
#define FRONT(name, folder) &name##_front_kind,
#include "host/fronts/front_list.h"
#undef FRONT
};
enum { KIND_COUNT = sizeof kinds / sizeof kinds[0] };
_Static_assert((int)KIND_COUNT <= (int)FRONT_KINDS_MAX, "the hosts have room for all fronts");

const struct front_kind *front_kind_at(uint32_t place)
{
    return place < KIND_COUNT ? kinds[place] : NULL;
}

uint32_t front_kind_option_count(const struct front_kind *kind)
{
    uint32_t count = 0;
    while (count < FRONT_OPTIONS_MAX && kind->options[count].name != NULL)
        count++;
    return count;
}

const struct route_broker *fronts_route_broker(void)
{
    static const struct route_broker broker = {.door = FRONT_KINDS_MAX + 1,
                                               .create = broker_link_create_on_demand,
                                               .destroy = broker_link_destroy,
                                               .add = broker_link_add,
                                               .step_bytes_max = broker_link_step_bytes_max,
                                               .turn = broker_link_turn,
                                               .next_ns = broker_link_next_ns,
                                               .filter_append = broker_filter_append};
    return &broker;
}

bool fronts_turn(const struct open_front *fronts, uint32_t count, int64_t now_ns, int64_t wall_ns)
{
    bool handed_in = false;
    for (uint32_t i = 0; i < count; i++)
        handed_in |= fronts[i].kind->turn(fronts[i].state, now_ns, wall_ns);
    return handed_in;
}

int64_t fronts_next_ns(const struct open_front *fronts, uint32_t count, const struct node *node)
{
    int64_t next_ns = node_next_timer_ns(node);
    for (uint32_t i = 0; i < count; i++) {
        int64_t front_ns = fronts[i].kind->next_ns(fronts[i].state);
        next_ns = front_ns < next_ns ? front_ns : next_ns;
    }
    return next_ns;
}
