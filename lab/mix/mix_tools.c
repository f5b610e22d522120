/* What several features do alike (feature.h). */
#include "lab/mix/feature.h"

uint32_t mix_setting(const struct mix *mix, enum feature_place place, uint32_t count)
{
    return (uint32_t)(world_key(mix->options.seed, KEY_OUTSIDE, 4, place) % count);
}

uint32_t mix_first_line(const struct mix *mix, enum feature_place place)
{
    uint32_t first = SITE_LINES;
    for (uint32_t before = 0; before < place; before++)
        first += mix_has(mix, before) ? mix_features[before]->line_count : 0;
    return first;
}

void mix_open_front(struct mix *mix, const char *name)
{
    char *fronts = mix->options.fronts;
    size_t length = strlen(fronts);
    snprintf(fronts + length, sizeof mix->options.fronts - length, "%s%s", length > 0 ? "," : "", name);
}

bool mix_is_due(uint32_t mean_ms)
{
    return draw(mean_ms) < MIX_MOMENT_MS;
}

bool mix_any_node(const struct mix *mix, bool (*is_so)(const struct process *process))
{
    for (uint32_t place = 0; place < mix->world->node_count; place++)
        if (mix->world->processes[place].up && is_so(&mix->world->processes[place]))
            return true;
    return false;
}

static bool is_cramped(const struct process *process)
{
    return process->options.memory_bytes != 0 && node_data_bytes(process->node) > process->options.memory_bytes / 4;
}

bool mix_has_room(const struct mix *mix)
{
    return !mix_any_node(mix, is_cramped);
}

void mix_draw_voters(const struct mix *mix, uint32_t count, uint32_t *out)
{
    uint32_t last = world_founders(&mix->options) + mix->followers;
    for (uint32_t id = 1; id <= last; id++) {
        if (draw(last - id + 1) < count) {
            *out++ = id;
            count--;
        }
    }
}

void mix_admit(struct mix *mix, uint32_t first, uint32_t last, const struct replica *replica)
{
    struct process *voter = mix_is_due(100) ? draw_member(mix->world, WORLD_GROUP) : NULL;
    struct roster roster;
    char why[NODE_WHY_SIZE];
    if (voter == NULL || !node_roster(voter->node, WORLD_GROUP, &roster) || roster.highest + 1 < first ||
        roster.highest >= last)
        return;
    bool asks_to_follow = replica != NULL || !mix->joins_plainly;
    const struct seat seat = {.node = roster.highest + 1, .flags = asks_to_follow ? SEAT_FOLLOWS : 0};
    struct replica own = replica != NULL ? *replica : (struct replica){0};
    own.node = seat.node;
    (void)node_admit_replica(voter->node, &seat, replica != NULL ? &own : NULL, MIX_UNHEARD, why);
}
