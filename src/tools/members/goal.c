/* Goals of groups (goal.h). */
#include "tools/members/goal.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/reach_options.h"
#include "tools/words.h"
#include "host/real/clock.h"
#include "node/node_members.h"

enum { LINE_SIZE = 1024, TIMEOUT_S = 600, QUIET_MS = 500, BATCH_GOALS = 32 };

#define AT(field) OPTION_AT(struct pursuit, field)

const struct option pursuit_options[] = {
    ADDRESS_OPTIONS,
    {"group", 'g', OPTION_TEXT, "NAME", AT(group), 1, .help = "change only this group"},
    {"k", 0, OPTION_TEXT, "N", AT(k), 1, .only = "member",
     .help = "how many failures the changed groups are to tolerate; without it, a change after which they would "
             "tolerate fewer is refused"},
    {"timeout", 0, OPTION_SECONDS, "TIME", AT(timeout_ns), NS_PER_MS, 86400 * NS_PER_S,
     .help = "how long to wait for each group; the cluster goes on with the change after that"},
    {"output", 'o', OPTION_WORD, "table|json", AT(json), .only = "member", .help = "the output format of `list`"},
    REACH_OPTIONS,
    {0}};

struct pursuit *pursuit_make(const struct subcommand *command)
{
    static struct pursuit *pursuit;
    pursuit = calloc(1, sizeof *pursuit);
    if (pursuit == NULL)
        subcommand_refuse(command, "there is no memory for a view of the cluster; raise ulimit -v");
    return pursuit;
}

int pursuit_read(struct pursuit *pursuit, const struct subcommand *command, int argc, char **argv)
{
    pursuit->command = command;
    pursuit->timeout_ns = TIMEOUT_S * NS_PER_S;
    setvbuf(stdout, NULL, _IOLBF, 0);
    return subcommand_read(command, pursuit, argc, argv);
}

uint32_t pursuit_node(const struct pursuit *pursuit, const char *word)
{
    uint64_t number;
    if (!words_whole(word, 1, DIRECTORY_CLIENT_NODE_MAX, &number))
        subcommand_refuse(pursuit->command, "'%s' is no number of a node; `lockstep member list` shows them", word);
    return (uint32_t)number;
}

bool pursuit_fail(const struct pursuit *pursuit, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    fprintf(stderr, "lockstep %s: ", pursuit->command->name);
    vfprintf(stderr, format, arguments);
    fputc('\n', stderr);
    va_end(arguments);
    return false;
}

const struct listed_group *pursuit_group(const struct pursuit *pursuit, uint32_t place)
{
    const struct member_view *view = census_directory(&pursuit->census);
    for (uint32_t i = 0; i < view->group_count; i++)
        if ((pursuit->group == NULL || strcmp(pursuit->group, view->groups[i].name) == 0) && place-- == 0)
            return census_group(&pursuit->census, view->groups[i].number);
    return NULL;
}

bool pursuit_begin(struct pursuit *pursuit)
{
    pursuit->census.contact = addresses_of_process();
    enum asked asked = census_take(&pursuit->census);
    if (asked != ASKED_DONE)
        return pursuit_fail(pursuit, "%s%s", pursuit->census.why,
                            asked == ASKED_AGAIN ? "; -p PORT or -a HOST:PORT names another node" : "");
    return pursuit_group(pursuit, 0) != NULL ||
           pursuit_fail(pursuit, "there is no group '%s'; `lockstep member list` shows them", pursuit->group);
}

/* ---- one step ---- */

static struct node_set changed(const struct goal *goal, const struct node_set *members)
{
    struct node_set next = node_set_without(members, &goal->go);
    for (uint32_t i = 0; i < goal->come.count; i++)
        node_set_add(&next, goal->come.nodes[i]);
    return next;
}

static bool is_met(const struct goal *goal, const struct listed_group *group)
{
    struct node_set wanted = changed(goal, &group->members);
    return node_set_equal(&wanted, &group->members) &&
           (goal->k == PLAN_K_KEPT || (goal->k == group->k && goal->k == group->asked_k)) &&
           (goal->leader == 0 || goal->leader == group->leader);
}

static enum asked plan(struct census *census, const struct goal *goal, const struct listed_group *group, bool check)
{
    struct node_set wanted = changed(goal, &group->members);
    char members[NODE_SET_TEXT_SIZE], version[24], leader[16], k[16];
    snprintf(version, sizeof version, "%" PRIu64, group->version);
    snprintf(leader, sizeof leader, "%" PRIu32, goal->leader);
    snprintf(k, sizeof k, "%" PRIu32, goal->k);
    const char *words[12] = {"MEMBER.PLAN", group->name, node_set_print(&wanted, members), "VERSION", version, "LEADER",
                             leader};
    const char **more = words + 7;
    if (goal->k != PLAN_K_KEPT) {
        *more++ = "K";
        *more++ = k;
    }
    if (goal->stays)
        *more++ = "STAY";
    *more = check ? "CHECK" : NULL;
    return census_command(census, group, words);
}

static bool are_all_down(const struct census *census, const struct node_set *nodes)
{
    for (uint32_t i = 0; i < nodes->count; i++)
        if (census_view_of(census, nodes->nodes[i]) != NULL || census_is_up(census, nodes->nodes[i]))
            return false;
    return true;
}

/* A place that another change has taken away, or NULL. To go on would make the group larger. */
static const struct swap *lost_swap(const struct goal *goal, const struct listed_group *group)
{
    for (const struct swap *swap = goal->swaps; swap < goal->swaps + goal->swap_count; swap++)
        if (!node_set_has(&group->members, swap->old) && !node_set_has(&group->members, swap->new))
            return swap;
    return NULL;
}

/* Hands in what the goal still needs, or only asks whether that would be taken. */
static enum asked step(struct census *census, const struct goal *goal, bool check)
{
    const struct listed_group *group = census_group(census, goal->group);
    if (group == NULL)
        return ASKED_DONE; /* it was dropped */
    const struct swap *lost = lost_swap(goal, group);
    if (lost != NULL) {
        snprintf(census->why, sizeof census->why,
                 "another change has replaced or removed node %u meanwhile, so node %u does not get its place",
                 lost->old, lost->new);
        return ASKED_REFUSED;
    }
    char text[NODE_SET_TEXT_SIZE];
    struct node_set wanted = changed(goal, &group->members), amended = changed(goal, &group->planned);
    if (wanted.count == 0) {
        snprintf(census->why, sizeof census->why, "it would have no member left; add another first%s",
                 group->number != 0 ? ", or GROUP.DROP it" : "");
        return ASKED_REFUSED;
    }
    if (group->planned.count > 0 && !goal->cancels && !node_set_equal(&amended, &wanted)) {
        snprintf(census->why, sizeof census->why,
                 "it is on its way to the members %s; wait for that, or give it up with `lockstep member cancel`",
                 node_set_print(&group->planned, text));
        return ASKED_REFUSED;
    }
    if (is_met(goal, group))
        return check || group->planned.count == 0
                   ? ASKED_DONE
                   : census_command(census, group, (const char *const[]){"MEMBER.CANCEL", group->name, NULL});
    if (node_set_equal(&group->planned, &wanted) && (goal->k == PLAN_K_KEPT || goal->k == group->planned_k))
        return ASKED_DONE;
    if (goal->leader != 0 && group->leader == 0) { /* it may be that one in a moment */
        snprintf(census->why, sizeof census->why, "it has no leader");
        return ASKED_AGAIN;
    }
    enum asked asked = plan(census, goal, group, check);
    if (asked == ASKED_AGAIN && group->number != 0 && !group->shard && are_all_down(census, &group->members))
        snprintf(census->why, sizeof census->why,
                 "none of its members answers, and only they have its data; start them, or, if they are lost, "
                 "drop it first with GROUP.DROP and FORCE");
    return asked;
}

static bool insist(struct pursuit *pursuit, const struct goal *goal, bool check)
{
    struct census *census = &pursuit->census;
    int64_t begun_ns = clock_monotone_ns();
    enum asked asked;
    while ((asked = step(census, goal, check)) != ASKED_DONE) {
        /* What was checked may be refused by members that have yet to hear of the goal before it. */
        int64_t patience_s = asked == ASKED_AGAIN ? CENSUS_PATIENCE_S : check ? 0 : 1;
        int64_t waited_ns = clock_monotone_ns() - begun_ns;
        if (waited_ns >= patience_s * NS_PER_S || waited_ns > pursuit->timeout_ns)
            break;
        census_pause();
        (void)census_take(census);
    }
    if (asked == ASKED_DONE)
        return true;
    char subject[DIRECTORY_TEXT_SIZE_MAX + 16];
    snprintf(subject, sizeof subject, "group %s", census_group(census, goal->group)->name);
    bool named = strstr(census->why, subject) != NULL;
    const char *outcome = check ? "Nothing was changed." : "The same command goes on from here.";
    if (lost_swap(goal, census_group(census, goal->group)) != NULL)
        outcome = "`lockstep member list` shows which groups each node has now. Keep the new node with `lockstep "
                  "member add`, or take it out with `lockstep member replace` or `remove`.";
    else if (check && pursuit->has_drained)
        outcome = "No node was removed, but those that were to go stay drained; `lockstep member undrain NODE` undoes "
                  "that.";
    return pursuit_fail(pursuit, "%s%s%s\n%s", named ? "" : subject, named ? "" : ": ", census->why, outcome);
}

/* ---- waiting ---- */

/* New members that are up, and do not vote yet. */
static struct node_set stragglers(const struct census *census, const struct goal *goal,
                                  const struct listed_group *group)
{
    struct node_set late = {0};
    for (uint32_t i = 0; i < goal->come.count; i++) {
        const struct member_view *view = census_view_of(census, goal->come.nodes[i]);
        const struct listed_group *own = view != NULL ? member_view_group(view, group->number) : NULL;
        if (view != NULL && (own == NULL || own->instance < group->instance || !own->voter))
            node_set_add(&late, view->node);
    }
    return late;
}

/* True: it is there. */
static bool describe(const struct census *census, const struct goal *goal, const struct listed_group *group,
                     char line[LINE_SIZE])
{
    char members[NODE_SET_TEXT_SIZE], others[NODE_SET_TEXT_SIZE];
    struct node_set late = stragglers(census, goal, group);
    if (group->planned.count > 0 || !is_met(goal, group)) {
        struct node_set wanted = changed(goal, &group->members);
        late = node_set_without(&wanted, &group->filled);
        snprintf(line, LINE_SIZE, "on its way to %s; not yet up and filled: %s", node_set_print(&wanted, members),
                 node_set_print(&late, others));
    } else if (late.count > 0) {
        snprintf(line, LINE_SIZE, "has its new members; still being filled: %s", node_set_print(&late, others));
    } else if (group->leader == 0) {
        snprintf(line, LINE_SIZE, "has its members, and no leader yet");
    } else {
        snprintf(line, LINE_SIZE, "members %s, k = %" PRIu32 ", leader %" PRIu32,
                 node_set_print(&group->members, members), group->k, group->leader);
        return true;
    }
    return false;
}

static bool reach_goal(struct pursuit *pursuit, const struct goal *goal)
{
    struct census *census = &pursuit->census;
    char line[LINE_SIZE], told[LINE_SIZE] = "";
    int64_t begun_ns = clock_monotone_ns(), heard_ns = begun_ns;
    while (insist(pursuit, goal, false)) {
        census_pause();
        if (census_take(census) == ASKED_DONE)
            heard_ns = clock_monotone_ns();
        const struct listed_group *group = census_group(census, goal->group);
        if (group == NULL)
            return true;
        int64_t now_ns = clock_monotone_ns();
        bool there = describe(census, goal, group, line);
        if (there || (strcmp(line, told) != 0 && now_ns - begun_ns > QUIET_MS * NS_PER_MS))
            printf("group %s: %s\n", group->name, strcpy(told, line));
        if (there)
            return true;
        if (now_ns - heard_ns > CENSUS_PATIENCE_S * NS_PER_S)
            return pursuit_fail(pursuit, "%s\nThe same command goes on from here.", census->why);
        if (now_ns - begun_ns > pursuit->timeout_ns)
            return pursuit_fail(pursuit,
                                "--timeout is over for group %s: %s\nThe same command goes on from here; `lockstep "
                                "member cancel` gives a plan up.",
                                group->name, line);
    }
    return false;
}

/* A census of many groups is slow, so the plans of several are handed in together; what fails is tried again when its
 * goal is reached for. `default` goes alone, before or behind the others. Returns the place behind them. */
static uint32_t begin_batch(struct pursuit *pursuit, uint32_t first)
{
    uint32_t end = first;
    for (; end < pursuit->goal_count && end - first < BATCH_GOALS && pursuit->goals[end].group != 0; end++)
        (void)step(&pursuit->census, &pursuit->goals[end], false);
    census_pause();
    (void)census_take(&pursuit->census);
    return end;
}

static bool is_reached(const struct census *census, const struct goal *goal)
{
    char line[LINE_SIZE];
    const struct listed_group *group = census_group(census, goal->group);
    if (group == NULL || !describe(census, goal, group, line))
        return false;
    printf("group %s: %s\n", group->name, line);
    return true;
}

bool pursuit_check(struct pursuit *pursuit)
{
    for (uint32_t i = 0; i < pursuit->goal_count; i++)
        if (!insist(pursuit, &pursuit->goals[i], true))
            return false;
    return true;
}

bool pursuit_run(struct pursuit *pursuit)
{
    for (uint32_t i = 0, begun = 0; i < pursuit->goal_count; i++) {
        if (i >= begun && pursuit->goal_count > DIRECTORY_GROUPS_FEW + 2)
            begun = begin_batch(pursuit, i);
        if (!(i < begun && is_reached(&pursuit->census, &pursuit->goals[i])) &&
            !reach_goal(pursuit, &pursuit->goals[i]))
            return false;
    }
    return true;
}
