/* What the log says of groups (groups_log.h). */
#include "host/real/log/groups_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/time.h"
#include "contract/text.h"
#include "node/capabilities.h"
#include "node/node_leadership.h"
#include "node/node_members.h"
#include "node/node_prefixes.h"
#include "protocol/registry.h"
#include "service/directory/directory_shards.h"
#include "service/registry.h"

enum {
    LINES_MAX = 5, /* of one kind of news, until there has been none for QUIET_S */
    QUIET_S = 10,
    SUMMARY_S = 2,     /* from the first news without a line to its summary */
    SHORT_S = 1,       /* for which too few members are reached before the quorum counts as lost */
    START_S = 3,       /* the same before the first leader, while the nodes still connect */
    NO_LEADER_S = 5,   /* after which an election is worth a warning */
    GROUPS_PER_MS = 1, /* a node with many groups looks at them less often */
};

static const struct {
    const char *event, *summary;
    enum report_level level;
} kinds[NEWS_KINDS] = {
    [NEWS_ELECTION] = {"election", "lost the leader", REPORT_NOTICE},
    [NEWS_LEADER] = {"leader", "elected a leader", REPORT_NOTICE},
    [NEWS_NO_LEADER] = {"no-leader", "still had no leader after several seconds", REPORT_WARNING},
    [NEWS_QUORUM_LOST] = {"quorum-lost", "lost the quorum", REPORT_WARNING},
    [NEWS_QUORUM_REGAINED] = {"quorum-regained", "regained the quorum", REPORT_NOTICE},
    [NEWS_MEMBERS] = {"members", "got new members", REPORT_NOTICE},
    [NEWS_LEAVING] = {"leaving", "will go on without this node", REPORT_NOTICE},
};

/* ---- summaries ---- */

enum report_level groups_log_count(struct groups_log *log, enum group_news news, uint32_t group, int64_t now_ns)
{
    struct news_count *count = &log->news[news];
    if (group == 0)
        return kinds[news].level;
    if (now_ns - count->last_ns > QUIET_S * NS_PER_S)
        count->lines = 0;
    count->last_ns = now_ns;
    if (count->lines < LINES_MAX) {
        count->lines++;
        return kinds[news].level;
    }
    if (count->untold++ == 0)
        count->summary_ns = now_ns + SUMMARY_S * NS_PER_S;
    return REPORT_VERBOSE;
}

void groups_log_summarise(struct groups_log *log, struct report *report, int64_t now_ns)
{
    for (enum group_news news = 0; news < NEWS_KINDS; news++) {
        struct news_count *count = &log->news[news];
        if (count->untold == 0 || now_ns < count->summary_ns)
            continue;
        report_event(report, kinds[news].level,
                     REPORT_FIELDS({"event", .text = kinds[news].event}, {"count", .number = count->untold}),
                     "%" PRIu32 " more %s %s; loglevel verbose names each", count->untold,
                     count->untold == 1 ? "group" : "groups", kinds[news].summary);
        count->untold = 0;
    }
}

/* ---- one group ---- */

struct look {
    struct groups_log *log;
    struct report *report;
    int64_t now_ns;
    struct node_leadership seen;
    struct group_told *told;
};

/* The sentence follows the name of the group. */
static void tell(const struct look *look, enum group_news news, const char *sentence)
{
    const struct node_leadership *seen = &look->seen;
    report_event(look->report, groups_log_count(look->log, news, look->told->group, look->now_ns),
                 REPORT_FIELDS({"event", .text = kinds[news].event}, {"group", .text = seen->spec->name},
                               {"leader", .number = seen->leader}, {"term", .number = seen->term}),
                 "group %s %s", seen->spec->name, sentence);
}

static double seconds_since(const struct look *look, int64_t since_ns)
{
    return (double)(look->now_ns - since_ns) / NS_PER_S;
}

static void tell_leader(const struct look *look)
{
    const struct group_told *told = look->told;
    char sentence[200], before[48] = "", gap[64] = "";
    if (told->leader != 0 && told->leader != look->seen.leader)
        snprintf(before, sizeof before, ", in place of node %" PRIu32, told->leader);
    if (told->election)
        snprintf(gap, sizeof gap, ", after %.1f s without a leader", seconds_since(look, told->leaderless_ns));
    snprintf(sentence, sizeof sentence, "has elected node %" PRIu32 " as its leader in term %" PRIu64 "%s%s",
             look->seen.leader, look->seen.term, before, gap);
    if (told->leader == look->seen.leader && told->term == look->seen.term)
        snprintf(sentence, sizeof sentence, "has node %" PRIu32 " as its leader again, still in term %" PRIu64 "%s",
                 told->leader, told->term, gap);
    tell(look, NEWS_LEADER, sentence);
}

static void follow_leader(const struct look *look)
{
    struct group_told *told = look->told;
    const struct node_leadership *seen = &look->seen;
    char sentence[200];
    if (seen->leader != 0) {
        if (seen->leader != told->leader || seen->term != told->term || told->election)
            tell_leader(look);
        told->leader = seen->leader;
        told->term = seen->term;
        told->leaderless_ns = 0;
        told->election = told->no_leader = false;
        return;
    }
    if (told->leaderless_ns == 0)
        told->leaderless_ns = look->now_ns;
    if (told->leader != 0 && !told->election) {
        snprintf(sentence, sizeof sentence,
                 "has lost its leader, node %" PRIu32 " of term %" PRIu64 ", and needs an election", told->leader,
                 told->term);
        tell(look, NEWS_ELECTION, sentence);
        told->election = true;
    }
    if (!told->no_leader && told->short_ns == 0 && seconds_since(look, told->leaderless_ns) >= NO_LEADER_S &&
        seconds_since(look, told->able_ns) >= NO_LEADER_S) {
        snprintf(sentence, sizeof sentence,
                 "has had no leader for %.0f s, although this node reaches %" PRIu32 " of its %" PRIu32
                 " members; `lockstep doctor` looks for the cause",
                 seconds_since(look, told->leaderless_ns), seen->reached, seen->spec->member_count);
        tell(look, NEWS_NO_LEADER, sentence);
        told->no_leader = true;
    }
}

static void tell_quorum_lost(const struct look *look)
{
    const struct node_leadership *seen = &look->seen;
    char sentence[512], list[256];
    struct text nodes = text_begin(list, sizeof list);
    for (uint32_t place = 0; place < 64; place++) {
        if ((seen->unreached >> place & 1) == 0)
            continue;
        text_add(&nodes, nodes.length > 0 ? ", " : "");
        text_add_u64(&nodes, seen->spec->members[place]);
    }
    snprintf(sentence, sizeof sentence,
             "%s: this node reaches %" PRIu32 " of its %" PRIu32 " members, and needs %" PRIu32
             " to serve it. Start or reconnect the missing nodes: %s",
             look->told->leader != 0 ? "has lost its quorum" : "has no quorum yet", seen->reached,
             seen->spec->member_count, seen->quorum, list);
    tell(look, NEWS_QUORUM_LOST, sentence);
}

/* Under Raft and Paxos a follower needs to reach only the leader, which steps down when it lacks a quorum. */
static bool is_short(const struct node_leadership *seen)
{
    return seen->reached < seen->quorum &&
           (seen->leader == 0 || seen->leader == seen->spec->self || !group_can(seen->spec)->rely_on_leader);
}

static void follow_quorum(const struct look *look)
{
    struct group_told *told = look->told;
    const struct node_leadership *seen = &look->seen;
    char sentence[200];
    if (is_short(seen)) {
        if (told->short_ns == 0)
            told->short_ns = look->now_ns;
        if (!told->quorum_lost && seconds_since(look, told->short_ns) >= (told->leader != 0 ? SHORT_S : START_S)) {
            tell_quorum_lost(look);
            told->quorum_lost = true;
        }
        return;
    }
    if (told->quorum_lost) {
        snprintf(sentence, sizeof sentence,
                 "has regained its quorum after %.1f s: this node reaches %" PRIu32 " of its %" PRIu32 " members",
                 seconds_since(look, told->short_ns), seen->reached, seen->spec->member_count);
        tell(look, NEWS_QUORUM_REGAINED, sentence);
    }
    if (told->short_ns != 0)
        told->able_ns = look->now_ns;
    told->short_ns = 0;
    told->quorum_lost = false;
}

/* ---- groups that this build cannot run ---- */

static bool is_lacked(const struct node *node, const struct directory_group *group)
{
    struct roster roster;
    return !directory_is_shard(group) && !node_hosts(node, group->number) &&
           (protocol_find(group->protocol) == NULL || service_find(group->service) == NULL) &&
           node_roster(node, group->number, &roster) && roster_place(&roster, node_id(node)) >= 0;
}

static void tell_lacked(struct groups_log *log, struct report *log_report, const struct node *node)
{
    const struct directory *directory = node_directory(node);
    uint64_t lacked = 0;
    for (uint32_t i = 0; i < directory->count; i++)
        if (is_lacked(node, &directory->groups[i]))
            lacked = hash_mix(lacked, directory->groups[i].number);
    for (uint32_t i = 0; lacked != log->lacked && i < directory->count; i++) {
        const struct directory_group *group = &directory->groups[i];
        if (!is_lacked(node, group))
            continue;
        bool has_protocol = protocol_find(group->protocol) != NULL;
        report(log_report, REPORT_WARNING,
               "group %s has node %" PRIu32 " as a member, but this program lacks its %s %s. %s", group->name,
               node_id(node), has_protocol ? "service" : "protocol", has_protocol ? group->service : group->protocol,
               lessons_missing_or("Drop the group with GROUP.DROP, and create it with MEMBERS that are servers"));
    }
    log->lacked = lacked;
}

/* ---- prefixes ---- */

/* What the operator has said is logged as a change by a client. */
static void tell_prefixes(struct groups_log *log, struct report *report, const struct node *node)
{
    uint32_t count = 0, sums[PREFIXES_TOLD_MAX];
    struct prefix_note note;
    char text[PREFIX_TEXT_SIZE];
    if (log->goals_version == node_goals_version(node))
        return;
    for (uint64_t place = 0; count < PREFIXES_TOLD_MAX && node_next_prefix_note(node, &place, &note); count++) {
        bool is_told = note.verdict == PREFIX_APART;
        sums[count] = crc32c(0, text, strlen(prefix_note_describe(&note, text)));
        for (uint32_t i = 0; i < log->prefix_count; i++)
            is_told |= log->prefixes[i] == sums[count];
        if (!is_told)
            report_event(report, REPORT_NOTICE, REPORT_FIELDS({"event", .text = "prefix"}), "%s", text);
    }
    memcpy(log->prefixes, sums, count * sizeof *sums);
    log->prefix_count = count;
    log->goals_version = node_goals_version(node);
}

/* ---- all groups ---- */

/* Makes the entry at that place the group's. Both the entries and the calls go by ascending numbers. */
static struct group_told *entry_at(struct groups_log *log, uint32_t place, uint32_t group, int64_t now_ns)
{
    struct group_told *entry = &log->groups[place];
    uint32_t dropped = 0;
    while (place + dropped < log->count && entry[dropped].group < group)
        dropped++;
    log->count -= dropped;
    if (dropped > 0)
        memmove(entry, entry + dropped, (log->count - place) * sizeof *entry);
    if (place < log->count && entry->group == group)
        return entry;
    if (log->count == DIRECTORY_GROUPS_MAX + 1) /* one of the later entries is of a dropped group */
        log->count--;
    memmove(entry + 1, entry, (log->count - place) * sizeof *entry);
    log->count++;
    *entry = (struct group_told){.group = group, .able_ns = now_ns};
    return entry;
}

void groups_log_turn(struct groups_log *log, struct report *report, const struct node *node, int64_t now_ns)
{
    groups_log_summarise(log, report, now_ns);
    if (now_ns < log->look_ns)
        return;
    tell_lacked(log, report, node);
    tell_prefixes(log, report, node);
    struct look look = {.log = log, .report = report, .now_ns = now_ns};
    uint32_t place = 0;
    for (uint32_t group; place <= DIRECTORY_GROUPS_MAX && node_group_number(node, place, &group); place++) {
        look.told = entry_at(log, place, group, now_ns);
        if (!node_leadership(node, group, &look.seen)) {
            *look.told = (struct group_told){.group = group, .able_ns = now_ns};
            continue;
        }
        follow_quorum(&look);
        if (look.told->short_ns == 0 || look.seen.leader == 0) /* a leader without a quorum is no news */
            follow_leader(&look);
    }
    log->count = place;
    log->look_ns = now_ns + place / GROUPS_PER_MS * NS_PER_MS;
}
