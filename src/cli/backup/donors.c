/* The nodes that a backup is taken from (donors.h). */
#include "cli/backup/donors.h"

#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include "admin/node_view.h"
#include "base/key_slot.h"
#include "cli/moving/remote.h"
#include "contract/level.h"
#include "protocol/registry.h"

enum { TIMEOUT_MS = 3000, REST_S = 5, NUMBERS_MAX = 3 };
enum offer_field {
    AT_ORIGIN,
    AT_NODE,
    AT_LIARS,
    AT_CHECKPOINT,
    AT_INDEX,
    AT_TIME,
    AT_ROUND,
    AT_WHOLE_END,
    AT_CHANGES,
    AT_COUNT,
    AT_LEVEL = AT_COUNT, /* older builds do not send it, nor what follows */
    AT_SLOTS_END,
    AT_WHOLE_ROUNDS
};

/* Answers to one question, by donor. */
struct tally {
    struct donor_set from;
    struct resp_value answers[DONORS_MAX];
};

/* ---- sets of donors ---- */

static const struct donor_set nobody;

static bool has(struct donor_set set, uint32_t place)
{
    return (set.words[place / 64] >> place % 64 & 1) != 0;
}

static struct donor_set with(struct donor_set set, uint32_t place)
{
    set.words[place / 64] |= UINT64_C(1) << place % 64;
    return set;
}

static struct donor_set without(struct donor_set set, uint32_t place)
{
    set.words[place / 64] &= ~(UINT64_C(1) << place % 64);
    return set;
}

/* The first place in the set from `from` on, or DONORS_MAX. */
static uint32_t next_of(struct donor_set set, uint32_t from)
{
    while (from < DONORS_MAX && !has(set, from))
        from++;
    return from;
}

#define EACH(i, set)                                                                                                   \
    uint32_t i = next_of(set, 0);                                                                                      \
    i < DONORS_MAX;                                                                                                    \
    i = next_of(set, i + 1)

static uint32_t count_of(struct donor_set set)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < DONORS_MAX / 64; i++)
        count += (uint32_t)__builtin_popcountll(set.words[i]);
    return count;
}

/* ---- one donor ---- */

static void add(struct donors *donors, const char *address, size_t size)
{
    if (size == 0 || donors->count == DONORS_MAX)
        return;
    struct donor *new = &donors->list[donors->count];
    char text[CLUSTER_ADDRESS_SIZE];
    snprintf(text, sizeof text, "%.*s", (int)size, address);
    cluster_link_init(&new->link, cluster_login_of_process(TIMEOUT_MS), text);
    for (const struct donor *known = donors->list; known < new; known++)
        if (strcmp(known->link.address, text) == 0)
            return;
    donors->count++;
}

void donors_name(struct donors *donors, const char *addresses)
{
    for (char address[CLUSTER_ADDRESS_SIZE]; addresses_next(&addresses, address, sizeof address);)
        add(donors, address, strlen(address));
    donors->named = donors->count;
    donors->witnesses = 1;
    snprintf(donors->why, sizeof donors->why, "--address names no node");
}

static enum cluster_outcome connect_to(struct donors *donors, struct donor *donor)
{
    bool was_closed = donor->link.client == NULL;
    enum cluster_outcome outcome = cluster_open(&donor->link);
    donors->connections += was_closed && outcome == CLUSTER_OK;
    return outcome;
}

void donors_let_go(struct donors *donors)
{
    for (struct donor *donor = donors->list; donor < donors->list + donors->count; donor++) {
        if (donor->may_leave)
            cluster_close(&donor->link);
        donor->may_leave = false;
    }
}

static int note_failure(struct donors *donors, const struct cluster_link *link, enum cluster_outcome outcome)
{
    snprintf(donors->why, sizeof donors->why, "%s", link->why);
    donors->hopeful |= outcome == CLUSTER_BUSY || outcome == CLUSTER_TIMEOUT;
    if (link->client == NULL)
        return outcome == CLUSTER_TIMEOUT ? ERROR_TIMEOUT : ERROR_IO;
    return cluster_error_is(link, "GONE") ? ERROR_NOT_FOUND : outcome == CLUSTER_BUSY ? ERROR_BUSY : ERROR_INVALID;
}

/* 0, and the answer is in the tally; ERROR_IO; ERROR_TIMEOUT; ERROR_NOT_FOUND; ERROR_BUSY; ERROR_INVALID: refused for
 * good. */
static int ask(struct donors *donors, uint32_t place, struct tally *tally, const char *command, int count,
               const uint64_t *numbers)
{
    struct donor *donor = &donors->list[place];
    struct resp_value *answer = &tally->answers[place];
    char texts[NUMBERS_MAX][24];
    const char *words[1 + NUMBERS_MAX + 1] = {command};
    uint64_t began_ns = uv_hrtime();
    if (donor->rest_until_ns > began_ns)
        return ERROR_IO;
    for (int i = 0; i < count; i++) {
        snprintf(texts[i], sizeof texts[i], "%" PRIu64, numbers[i]);
        words[1 + i] = texts[i];
    }
    enum cluster_outcome outcome = connect_to(donors, donor);
    if (outcome == CLUSTER_OK)
        outcome = cluster_ask(&donor->link, words, answer);
    int error = outcome == CLUSTER_OK ? OK : note_failure(donors, &donor->link, outcome);
    if (error == OK)
        tally->from = with(tally->from, place);
    else if (uv_hrtime() - began_ns > NS_PER_S)
        donor->rest_until_ns = uv_hrtime() + REST_S * NS_PER_S;
    return error;
}

/* ---- believing ---- */

static void keep_only(struct tally *tally, struct donor_set kept)
{
    for (EACH(i, tally->from)) {
        if (has(kept, i))
            continue;
        resp_value_free(&tally->answers[i]);
        tally->from = without(tally->from, i);
    }
}

static struct span bytes_of(const struct resp_value *answer)
{
    return answer_text(answer->count > 0 ? &answer->items[AT_ORIGIN] : answer);
}

static uint64_t number_of(const struct tally *tally, uint32_t place, enum offer_field field)
{
    return (uint64_t)tally->answers[place].items[field].integer;
}

/* The most that have sent the same bytes. */
static struct donor_set agreeing(const struct tally *tally)
{
    struct donor_set most = nobody;
    for (EACH(i, tally->from)) {
        struct donor_set alike = nobody;
        if (has(most, i))
            continue;
        for (EACH(j, tally->from))
            if (i == j || span_equal(bytes_of(&tally->answers[i]), bytes_of(&tally->answers[j])))
                alike = with(alike, j);
        most = count_of(alike) > count_of(most) ? alike : most;
    }
    return most;
}

/* The highest number that so many have reached. */
static uint64_t reached(const struct tally *tally, enum offer_field field, uint32_t witnesses)
{
    uint64_t highest = 0;
    for (EACH(i, tally->from)) {
        uint32_t count = 0;
        for (EACH(j, tally->from))
            count += number_of(tally, j, field) >= number_of(tally, i, field);
        if (count >= witnesses && number_of(tally, i, field) > highest)
            highest = number_of(tally, i, field);
    }
    return highest;
}

static uint64_t whole_end(const struct tally *tally, const struct offer *offer)
{
    for (EACH(i, tally->from)) {
        uint64_t end = number_of(tally, i, AT_WHOLE_END);
        uint32_t count = 0;
        for (EACH(j, tally->from))
            count += number_of(tally, j, AT_ROUND) == offer->round && number_of(tally, j, AT_WHOLE_END) == end;
        if (end > 0 && count >= offer->witnesses)
            return end;
    }
    return 0;
}

/* A donor that is ahead of the believed index is no witness, since its rounds may end behind what is copied. */
static uint64_t whole_rounds(const struct tally *tally, const struct offer *offer)
{
    uint32_t witnesses[64] = {0};
    uint64_t believed = 0;
    for (EACH(i, tally->from)) {
        if (tally->answers[i].count <= AT_WHOLE_ROUNDS || number_of(tally, i, AT_INDEX) > offer->index)
            continue;
        uint64_t own = number_of(tally, i, AT_WHOLE_ROUNDS);
        uint64_t rounds = rounds_seen_from(offer->round, number_of(tally, i, AT_ROUND), own);
        for (uint32_t age = 0; age < 64; age++)
            if ((rounds >> age & 1) != 0 && ++witnesses[age] == offer->witnesses)
                believed |= UINT64_C(1) << age;
    }
    return believed;
}

static bool lacks_markers(const struct tally *tally, uint32_t witnesses)
{
    uint32_t able = 0;
    for (EACH(i, tally->from))
        able += tally->answers[i].count <= AT_LEVEL || number_of(tally, i, AT_LEVEL) >= LEVEL_OPERATED;
    return able < witnesses;
}

static uint32_t slots_end(const struct tally *tally, uint32_t witnesses)
{
    uint64_t lowest = SLOT_COUNT;
    if (witnesses > 1) /* where nodes may lie there are no shards */
        return SLOT_COUNT;
    for (EACH(i, tally->from))
        if (tally->answers[i].count > AT_SLOTS_END && number_of(tally, i, AT_SLOTS_END) < lowest)
            lowest = number_of(tally, i, AT_SLOTS_END);
    return (uint32_t)lowest;
}

/* ---- looking ---- */

/* A node that is known under two addresses counts once. */
static void gather_offers(struct donors *donors, struct donor_set asked, uint64_t group, struct tally *tally)
{
    for (EACH(i, asked)) {
        if (ask(donors, i, tally, "BACKUP.OFFER", 1, &group) != OK)
            continue;
        bool counts = tally->answers[i].count >= AT_COUNT;
        if (counts && number_of(tally, i, AT_CHANGES) != donors->list[i].roster_changes) {
            donors->list[i].roster_changes = number_of(tally, i, AT_CHANGES);
            donors->list[i].may_leave = true;
        }
        for (EACH(j, without(tally->from, i)))
            counts = counts && number_of(tally, j, AT_NODE) != number_of(tally, i, AT_NODE);
        if (!counts)
            keep_only(tally, without(tally->from, i));
        donors->hopeful |= counts;
    }
}

static bool believe_offer(struct donors *donors, struct tally *tally, const char *name, uint32_t needed,
                          struct offer *offer)
{
    keep_only(tally, agreeing(tally));
    offer->hosts = tally->from;
    offer->checkpoint = reached(tally, AT_CHECKPOINT, offer->witnesses);
    offer->index = reached(tally, AT_INDEX, offer->witnesses);
    offer->now_ns = (int64_t)reached(tally, AT_TIME, offer->witnesses);
    offer->round = reached(tally, AT_ROUND, offer->witnesses);
    offer->whole_end = whole_end(tally, offer);
    offer->whole_rounds = whole_rounds(tally, offer);
    offer->slots_end = slots_end(tally, offer->witnesses);
    offer->lacks_markers = lacks_markers(tally, offer->witnesses);
    bool enough = count_of(tally->from) >= needed;
    if (enough && !origin_decode(bytes_of(&tally->answers[next_of(tally->from, 0)]), &offer->origin))
        moving_fail("this build does not know the level, protocol or service of group %s; use the cluster's", name);
    if (!enough && donors->hopeful)
        snprintf(donors->why, sizeof donors->why, "%u nodes offer group %s alike, and %u must; name all with --address",
                 count_of(tally->from), name, needed);
    keep_only(tally, nobody);
    return enough;
}

/* A liar can neither lower the number, nor raise it alone above what the nodes that were named can mask. */
static void count_witnesses(struct donors *donors, const struct tally *tally)
{
    uint64_t liars = reached(tally, AT_LIARS, (count_of(tally->from) + 1) / 2);
    if ((donors->witnesses > 1 || reached(tally, AT_LIARS, 1) > 0) && liars < (donors->named - 1) / 3)
        liars = (donors->named - 1) / 3;
    donors->witnesses = 1 + (uint32_t)(liars < DONORS_MAX ? liars : DONORS_MAX);
}

/* Where nodes may lie, the user's list is not added to: a liar would name itself again and again. Returns the
 * cluster that the node says it is of, or 0. */
static uint64_t find_others(struct donors *donors, uint32_t place)
{
    static struct node_view view;
    struct donor *donor = &donors->list[place];
    json_t *status;
    if ((donors->witnesses > 1 && donors->named > 1) || connect_to(donors, donor) != CLUSTER_OK ||
        cluster_status(&donor->link, &status) != CLUSTER_OK)
        return 0;
    node_view_read(&view, status);
    const char *id = json_string_value(json_object_get(status, "cluster_id"));
    uint64_t cluster = id != NULL ? strtoull(id, NULL, 16) : 0;
    json_decref(status);
    for (uint32_t i = 0; i < view.peer_count; i++)
        add(donors, view.peers[i].address, strlen(view.peers[i].address));
    return cluster;
}

/* A node that cannot confirm a read, for example because its disk is full or it is cut off, still knows the others. It
 * does not tell whether nodes may lie, so it is asked only if the user has named no other. */
static void find_others_instead(struct donors *donors)
{
    if (donors->count > 1)
        return;
    uint64_t cluster = find_others(donors, 0);
    if (donors->count > 1)
        donors->cluster = cluster;
}

/* The directory is read linearizably, so who answers has all that was acknowledged; of 2k+1 of them, k+1 say so. */
static bool look_at_first(struct donors *donors, struct offers *out)
{
    struct tally directories = {0}, offers = {0};
    for (uint32_t i = 0; i < donors->count; i++) {
        int error = ask(donors, i, &directories, "GROUP.DIRECTORY", 0, NULL);
        if (error == OK)
            gather_offers(donors, with(nobody, i), 0, &offers);
        else if (error == ERROR_BUSY || error == ERROR_TIMEOUT)
            find_others_instead(donors);
        if (i + 1 == donors->count && count_of(offers.from) > 0) {
            count_witnesses(donors, &offers);
            (void)find_others(donors, next_of(offers.from, 0));
        }
    }
    out->list[0].witnesses = donors->witnesses;
    keep_only(&directories, offers.from);
    struct donor_set alike = agreeing(&directories);
    bool believed = count_of(offers.from) > 0 &&
                    believe_offer(donors, &offers, "default", 2 * donors->witnesses - 1, out->list) &&
                    count_of(alike) >= donors->witnesses &&
                    directory_decode(bytes_of(&directories.answers[next_of(alike, 0)]), &out->directory);
    keep_only(&directories, nobody);
    if (believed && donors->cluster != 0 && out->list[0].origin.cluster != donors->cluster)
        moving_fail("%s is cut off, and another cluster has the addresses of its peers; name another node",
                    donors->list[0].link.address);
    if (believed)
        donors->cluster = 0; /* from now on the archive says which cluster is meant */
    return believed;
}

/* A member that has answered a read has executed all that its group had acknowledged. With markers this is not needed.
 * Returns those that have answered. Another error counts too: it is that of a service which lacks the command, or of a
 * node that is no member, and offers nothing. */
static struct donor_set catch_up(struct donors *donors, struct donor_set asked, const struct directory_group *group)
{
    char key[sizeof group->prefix + 1];
    struct donor_set current = nobody;
    uint32_t denied = 0;
    snprintf(key, sizeof key, "%.*s", (int)group->prefix_size, (const char *)group->prefix);
    for (EACH(i, asked)) {
        struct cluster_link *link = &donors->list[i].link;
        struct resp_value answer;
        if (link->client == NULL)
            continue;
        enum cluster_outcome outcome = cluster_ask(link, (const char *[]){"EXISTS", key, NULL}, &answer);
        if (outcome == CLUSTER_OK)
            resp_value_free(&answer);
        denied += outcome == CLUSTER_DENIED;
        if (outcome == CLUSTER_DENIED || cluster_may_pass(outcome))
            snprintf(donors->why, sizeof donors->why, "group %s may have writes that no node offers: %.400s",
                     group->name, link->why);
        else
            current = with(current, i);
    }
    if (denied == count_of(asked))
        moving_fail("%s", donors->why);
    return current;
}

/* A large cluster has many shards, and few nodes have each. `former` is from the last look. False: ask all. */
static bool gather_from_former_hosts(struct donors *donors, const struct directory_group *group,
                                     const struct offer *former, struct tally *tally)
{
    uint32_t count = count_of(former->hosts);
    if (!former->origin.is_shard || former->origin.group != group->number || count < group->member_count)
        return false;
    gather_offers(donors, former->hosts, group->number, tally);
    if (count_of(tally->from) < count)
        keep_only(tally, nobody);
    return count_of(tally->from) > 0;
}

bool donors_look(struct donors *donors, bool exact, struct offers *out)
{
    out->count = 1;
    if (!look_at_first(donors, out))
        return false;
    for (uint32_t i = 0; i < out->directory.count; i++) {
        const struct directory_group *group = &out->directory.groups[i];
        struct tally tally = {0};
        if (!group_is_in_points(group))
            continue;
        struct offer *offer = &out->list[out->count++];
        struct donor_set asked = out->list[0].hosts;
        struct donor_set current = out->list[0].lacks_markers ? catch_up(donors, asked, group) : asked;
        if (exact && count_of(current) == 0)
            return false;
        if (!gather_from_former_hosts(donors, group, offer, &tally))
            gather_offers(donors, exact ? current : asked, group->number, &tally);
        bool raised = reached(&tally, AT_LIARS, 1) > group->k; /* the directory has the k of its founders */
        uint32_t most = protocol_find(group->protocol)->masks > MASKS_TIMING ? (raised ? DONORS_MAX : 2 * group->k + 1)
                                                                             : 1;
        offer->witnesses = donors->witnesses < most ? donors->witnesses : most;
        if (!believe_offer(donors, &tally, group->name, offer->witnesses, offer))
            return false;
    }
    return true;
}

/* ---- fetching ---- */

int donors_fetch(struct donors *donors, const struct offer *offer, const char *command, uint64_t first, uint64_t second,
                 struct resp_value *out)
{
    struct tally tally = {0};
    uint32_t gone = 0, behind = 0;
    for (EACH(i, offer->hosts)) {
        int error = ask(donors, i, &tally, command, 3, (uint64_t[]){offer->origin.group, first, second});
        gone += error == ERROR_NOT_FOUND;
        behind += error == ERROR_BUSY;
        if (error == OK && count_of(agreeing(&tally)) >= offer->witnesses) {
            *out = tally.answers[i];
            keep_only(&tally, with(nobody, i));
            return OK;
        }
    }
    if (count_of(tally.from) >= offer->witnesses)
        snprintf(donors->why, sizeof donors->why, "no %u nodes send the same of group %s", offer->witnesses,
                 offer->origin.name);
    keep_only(&tally, nobody);
    return gone >= offer->witnesses && gone > behind ? ERROR_NOT_FOUND : ERROR_BUSY;
}

void donors_keep(struct donors *donors, const struct offer *offer, uint64_t after)
{
    struct tally tally = {0};
    for (EACH(i, offer->hosts))
        (void)ask(donors, i, &tally, "BACKUP.LOG", 3, (uint64_t[]){offer->origin.group, after, after});
    keep_only(&tally, nobody);
}

void donors_mark(struct donors *donors, const struct offer *first, uint32_t hold_ms)
{
    struct tally tally = {0};
    uint32_t refused = 0;
    for (EACH(i, first->hosts))
        refused += ask(donors, i, &tally, "BACKUP.MARK", 2, (uint64_t[]){first->round + 1, hold_ms}) == ERROR_INVALID;
    if (refused == count_of(first->hosts))
        moving_fail("%s", donors->why);
    keep_only(&tally, nobody);
}

void donors_tell_saved(struct donors *donors, const struct offer *first)
{
    static const char *const words[] = {"BACKUP.MARK", "SAVED", NULL};
    for (EACH(i, first->hosts)) {
        struct cluster_link *link = &donors->list[i].link;
        struct resp_value answer;
        if (link->client != NULL && cluster_ask(link, words, &answer) == CLUSTER_OK)
            resp_value_free(&answer);
    }
}
