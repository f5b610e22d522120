/* The nodes that a backup is taken from (donors.h). */
#include "tools/backup/donors.h"

#include <stdio.h>
#include <stdlib.h>

#include "admin/figures.h"
#include "admin/cluster.h"
#include "base/escape.h"
#include "base/key_slot.h"
#include "tools/backup/donors_ask.h"
#include "tools/common/remote.h"
#include "protocol/registry.h"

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
    AT_LEVEL,
    AT_SLOTS_END,
    AT_WHOLE_ROUNDS,
    AT_ABSENT_SINCE,
    AT_ABSENT,
    AT_COUNT
};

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
        if (number_of(tally, i, AT_INDEX) > offer->index)
            continue;
        uint64_t own = number_of(tally, i, AT_WHOLE_ROUNDS);
        uint64_t rounds = rounds_seen_from(offer->round, number_of(tally, i, AT_ROUND), own);
        for (uint32_t age = 0; age < 64; age++)
            if ((rounds >> age & 1) != 0 && ++witnesses[age] == offer->witnesses)
                believed |= UINT64_C(1) << age;
    }
    return believed;
}

static uint32_t slots_end(const struct tally *tally, uint32_t witnesses)
{
    uint64_t lowest = SLOT_COUNT;
    if (witnesses > 1) /* where nodes may lie there are no shards */
        return SLOT_COUNT;
    for (EACH(i, tally->from))
        if (number_of(tally, i, AT_SLOTS_END) < lowest)
            lowest = number_of(tally, i, AT_SLOTS_END);
    return (uint32_t)lowest;
}

/* Where nodes may lie there are no shards. */
static void believe_absent(const struct tally *tally, uint32_t witnesses, struct offers *out)
{
    out->absent_size = out->absent_since = 0;
    for (EACH(i, tally->from)) {
        if (witnesses > 1 || number_of(tally, i, AT_ROUND) != reached(tally, AT_ROUND, 1))
            continue;
        struct span absent = answer_text(&tally->answers[i].items[AT_ABSENT]);
        out->absent_since = number_of(tally, i, AT_ABSENT_SINCE);
        if (absent.size > 0 && absent.size <= sizeof out->absent)
            memcpy(out->absent, absent.data, out->absent_size = absent.size);
        return;
    }
}

/* ---- looking ---- */

bool offer_has_hosts(const struct offer *offer)
{
    return count_of(offer->hosts) > 0;
}

static struct question offer_question(struct donor_set asked, uint32_t group, struct tally *tally)
{
    return (struct question){asked, "BACKUP.OFFER", 1, {group}, tally};
}

/* Drops malformed offers. A node that is known under two addresses counts once, under the first. */
static void check_offers(struct donors *donors, const struct question *question)
{
    struct tally *tally = question->tally;
    for (EACH(i, question->asked)) {
        if (!has(tally->from, i))
            continue;
        bool counts = tally->answers[i].count >= AT_COUNT;
        if (!counts)
            snprintf(donors->why, sizeof donors->why,
                     "%s makes an offer that this build cannot read; use the cluster's own `lockstep backup`",
                     donors->list[i].link.address);
        if (counts && number_of(tally, i, AT_CHANGES) != donors->list[i].roster_changes) {
            donors->list[i].roster_changes = number_of(tally, i, AT_CHANGES);
            donors->list[i].may_leave = true;
        }
        for (EACH(j, tally->from))
            counts = counts && (j >= i || number_of(tally, j, AT_NODE) != number_of(tally, i, AT_NODE));
        if (!counts)
            keep_only(tally, without(tally->from, i));
        donors->hopeful |= counts;
    }
}

static void gather_offers(struct donors *donors, struct donor_set asked, uint32_t group, struct tally *tally)
{
    const struct question question = offer_question(asked, group, tally);
    (void)donors_ask_together(donors, &question, 1);
    check_offers(donors, &question);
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
    bool enough = count_of(tally->from) >= needed;
    if (enough && !origin_decode(bytes_of(&tally->answers[next_of(tally->from, 0)]), &offer->origin))
        moving_fail("this build does not know the level, protocol or service of group %s; %s", name,
                    lessons_missing_or("use the cluster's"));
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

static void add_peers(struct donors *donors, const json_t *status)
{
    FOR_EACH (peer, figure_list(status, .peers)) {
        char address[CLUSTER_ADDRESS_SIZE];
        (void)escape_text(address, sizeof address, span_string(figure_text(peer, .client_address)), "");
        donors_add(donors, address, strlen(address));
    }
}

/* Its clients trust a gateway, so its nodes count as named by the user, in its place. */
static void find_nodes_of_gateway(struct donors *donors, uint32_t place)
{
    json_t *status;
    uint32_t count = donors->count;
    if (donors->list[place].link.client == NULL || cluster_status(&donors->list[place].link, &status) != CLUSTER_OK)
        return;
    if (figure_holds(status, .gateway))
        add_peers(donors, status);
    if (donors->count > count)
        donors->named = (uint32_t)json_array_size(figure_list(status, .peers));
    json_decref(status);
}

/* Where nodes may lie, the user's list is not added to: a liar would name itself again and again. Returns the
 * cluster that the node says it is of, or 0. */
static uint64_t find_others(struct donors *donors, uint32_t place)
{
    struct donor *donor = &donors->list[place];
    json_t *status;
    if ((donors->witnesses > 1 && donors->named > 1) || donors_connect(donors, donor) != CLUSTER_OK ||
        cluster_status(&donor->link, &status) != CLUSTER_OK)
        return 0;
    uint64_t cluster = strtoull(figure_text(status, .cluster_id), NULL, 16);
    add_peers(donors, status);
    json_decref(status);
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
        int error = donors_ask(donors, i, &directories, "GROUP.DIRECTORY", 0, NULL);
        if (error == OK)
            gather_offers(donors, with(nobody, i), 0, &offers);
        else if (error == ERROR_BUSY || error == ERROR_TIMEOUT)
            find_others_instead(donors);
        if (i + 1 == donors->count && count_of(offers.from) == 0 && (error == OK || error == ERROR_INVALID))
            find_nodes_of_gateway(donors, i);
        if (i + 1 == donors->count && count_of(offers.from) > 0) {
            count_witnesses(donors, &offers);
            (void)find_others(donors, next_of(offers.from, 0));
        }
    }
    out->list[0].witnesses = donors->witnesses;
    believe_absent(&offers, donors->witnesses, out);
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

/* The look at one group other than the first. */
struct group_look {
    const struct directory_group *group;
    struct offer *offer;
    struct donor_set eligible;
    bool asks_former_hosts;
    struct tally tally;
};

/* A large cluster has many shards, and few nodes have each. The offer is still that of the last look. */
static struct question first_question(struct group_look *look)
{
    const struct offer *former = look->offer;
    look->asks_former_hosts = former->origin.is_shard && former->origin.group == look->group->number &&
                              count_of(former->hosts) > 0 && count_of(former->hosts) >= look->group->member_count;
    return offer_question(look->asks_former_hosts ? former->hosts : look->eligible, look->group->number, &look->tally);
}

static bool finish_look(struct donors *donors, struct group_look *look, const struct question *question)
{
    const struct directory_group *group = look->group;
    struct tally *tally = &look->tally;
    check_offers(donors, question);
    if (look->asks_former_hosts && count_of(tally->from) < count_of(question->asked)) {
        keep_only(tally, nobody);
        gather_offers(donors, look->eligible, group->number, tally);
    }
    bool raised = reached(tally, AT_LIARS, 1) > group->k; /* the directory has the k of its founders */
    uint32_t most = protocol_find(group->protocol)->masks > MASKS_TIMING ? (raised ? DONORS_MAX : 2 * group->k + 1) : 1;
    look->offer->witnesses = donors->witnesses < most ? donors->witnesses : most;
    if (believe_offer(donors, tally, group->name, look->offer->witnesses, look->offer))
        return true;
    look->offer->origin = (struct group_origin){.group = group->number};
    memcpy(look->offer->origin.name, group->name, sizeof group->name);
    return directory_is_shard(group);
}

/* Looks at up to PIPELINE_MAX groups, from that place in the directory on. */
static bool look_at_others(struct donors *donors, uint32_t from, struct offers *out)
{
    static struct group_look looks[PIPELINE_MAX];
    struct question questions[PIPELINE_MAX] = {0};
    uint32_t count = 0;
    for (uint32_t i = from; i < from + PIPELINE_MAX && i < out->directory.count; i++) {
        const struct directory_group *group = &out->directory.groups[i];
        if (protocol_find(group->protocol) == NULL && lessons_missing() != NULL)
            moving_fail("group %s runs %s; %s", group->name, group->protocol, lessons_missing());
        if (!group_is_in_points(group))
            continue;
        looks[count] = (struct group_look){group, &out->list[out->count++], .eligible = out->list[0].hosts};
        looks[count].offer->is_absent = marker_lists(span_of(out->absent, out->absent_size), group->number);
        questions[count] = first_question(&looks[count]);
        count++;
    }
    (void)donors_ask_together(donors, questions, count);
    bool believed = true;
    for (uint32_t i = 0; i < count; i++) {
        believed = believed && finish_look(donors, &looks[i], &questions[i]);
        keep_only(&looks[i].tally, nobody);
    }
    return believed;
}

bool donors_look(struct donors *donors, struct offers *out)
{
    out->count = 1;
    bool believed = look_at_first(donors, out);
    for (uint32_t from = 0; believed && from < out->directory.count; from += PIPELINE_MAX)
        believed = look_at_others(donors, from, out);
    return believed;
}

bool donors_confirm_directory(struct donors *donors, const struct offers *offers)
{
    struct directory present;
    struct tally tally = {0};
    uint32_t witnesses = 0;
    directory_init(&present, moving_heap());
    snprintf(donors->why, sizeof donors->why, "the groups keep changing. See `lockstep status`");
    for (EACH(i, offers->list[0].hosts))
        if (witnesses < donors->witnesses && donors_ask(donors, i, &tally, "GROUP.DIRECTORY", 0, NULL) == OK)
            witnesses += directory_decode(bytes_of(&tally.answers[i]), &present) &&
                         present.version == offers->directory.version;
    keep_only(&tally, nobody);
    directory_free(&present);
    return witnesses == donors->witnesses;
}

/* ---- fetching ---- */

/* If enough donors agree, this moves their answer out and empties the tally. */
static bool take_agreed(struct donors *donors, const struct offer *offer, struct tally *tally, struct resp_value *out)
{
    struct donor_set alike = agreeing(tally);
    if (count_of(alike) < offer->witnesses) {
        if (count_of(tally->from) >= offer->witnesses)
            snprintf(donors->why, sizeof donors->why, "no %u nodes send the same of group %s", offer->witnesses,
                     offer->origin.name);
        return false;
    }
    *out = tally->answers[next_of(alike, 0)];
    tally->from = without(tally->from, next_of(alike, 0));
    keep_only(tally, nobody);
    return true;
}

int donors_fetch_log(struct donors *donors, const struct offer *offer, uint64_t after, uint64_t last, uint32_t pieces,
                     struct resp_value *out)
{
    struct tally tally = {0};
    uint32_t gone = 0, behind = 0;
    for (EACH(i, offer->hosts)) {
        int error = donors_ask(donors, i, &tally, "BACKUP.LOG", pieces > 1 ? 4 : 3,
                               (uint64_t[]){offer->origin.group, after, last, pieces});
        gone += error == ERROR_NOT_FOUND;
        behind += error == ERROR_BUSY;
        if (take_agreed(donors, offer, &tally, out))
            return OK;
    }
    keep_only(&tally, nobody);
    return gone >= offer->witnesses && gone > behind ? ERROR_NOT_FOUND : ERROR_BUSY;
}

uint32_t donors_fetch_pieces(struct donors *donors, const struct offer *offer, uint64_t offset, uint64_t step,
                             uint32_t count, struct resp_value out[BACKUP_PIECES_MAX])
{
    static struct tally tallies[BACKUP_PIECES_MAX];
    struct question questions[BACKUP_PIECES_MAX] = {0};
    uint32_t taken = 0;
    for (EACH(i, offer->hosts)) {
        for (uint32_t n = taken; n < count; n++)
            questions[n] = (struct question){with(nobody, i),
                                             "BACKUP.STATE",
                                             3,
                                             {offer->origin.group, offer->checkpoint, offset + n * step},
                                             &tallies[n]};
        (void)donors_ask_together(donors, questions + taken, count - taken);
        while (taken < count && take_agreed(donors, offer, &tallies[taken], &out[taken]))
            taken++;
    }
    for (uint32_t n = taken; n < count; n++)
        keep_only(&tallies[n], nobody);
    return taken;
}

void donors_keep(struct donors *donors, const struct offer *offers, uint32_t count, struct archive_place *place)
{
    for (const struct offer *offer = offers; offer < offers + count;) {
        struct question questions[PIPELINE_MAX] = {0};
        uint32_t used = 0;
        for (; offer < offers + count && used < PIPELINE_MAX; offer++) {
            const struct archive_group *group = archive_group_of(place, offer->origin.group);
            if (group != NULL)
                questions[used++] =
                    (struct question){offer->hosts, "BACKUP.LOG", 3, {group->group, group->index, group->index}, NULL};
        }
        (void)donors_ask_together(donors, questions, used);
    }
}

void donors_mark(struct donors *donors, const struct offer *first, uint32_t hold_ms)
{
    const struct question question = {first->hosts, "BACKUP.MARK", 2, {first->round + 1, hold_ms}, NULL};
    if (donors_ask_together(donors, &question, 1) == count_of(first->hosts))
        moving_fail("%s", donors->why);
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
