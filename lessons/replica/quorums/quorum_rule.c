/* From a group's settings to its rule of quorums (quorum_rule.h). */
#include "lessons/replica/quorums/quorum_rule.h"

#include "contract/settings.h"

const char *const quorum_rule_settings[] = {"votes", "R", "W", "write-back", NULL};

uint32_t quorum_rule_votes(const struct quorum_rule *rule, uint32_t members)
{
    uint32_t votes = 0;
    for (uint32_t place = 0; place < QUORUM_MEMBERS_MAX; place++)
        votes += (members >> place & 1) * rule->votes[place];
    return votes;
}

/* Adds the sentence with the next of the numbers in the place of each '#'. Returns false, for the caller to return. */
static bool refuse(struct text *why, const char *sentence, const uint32_t *numbers)
{
    for (; *sentence != '\0'; sentence++) {
        if (*sentence == '#')
            text_add_u64(why, *numbers++);
        else
            text_add_bytes(why, sentence, 1);
    }
    return false;
}

static bool parse_number(struct span text, uint32_t least, uint32_t most, uint32_t *out)
{
    int64_t number;
    if (!number_parse_i64(text, &number) || number < least || number > most)
        return false;
    *out = (uint32_t)number;
    return true;
}

static bool parse_votes(struct span list, uint32_t count, uint32_t *votes)
{
    size_t from = 0;
    for (uint32_t place = 0; place < count; place++) {
        size_t end = from;
        while (end < list.size && list.data[end] != ',')
            end++;
        if (from > list.size ||
            !parse_number(span_of(list.data + from, end - from), 0, QUORUM_VOTES_MAX, &votes[place]))
            return false;
        from = end + 1;
    }
    return from > list.size;
}

static bool read_votes(const struct group_spec *spec, struct quorum_rule *out, struct text *why)
{
    struct span list;
    for (uint32_t place = 0; place < spec->member_count; place++)
        out->votes[place] = 1;
    if (settings_find(spec->settings, "votes", &list) && !parse_votes(list, spec->member_count, out->votes))
        return refuse(why, "votes must be a number from 0 to # for each of the # members, with commas between",
                      (const uint32_t[]){QUORUM_VOTES_MAX, spec->member_count});
    out->total = quorum_rule_votes(out, UINT32_MAX);
    return out->total > 0 || refuse(why, "no member has a vote; give at least one", &out->total);
}

static bool read_quorums(const struct group_spec *spec, struct quorum_rule *out, struct text *why)
{
    struct span read, write;
    bool has_read = settings_find(spec->settings, "R", &read), has_write = settings_find(spec->settings, "W", &write);
    uint32_t total = out->total;
    out->read = out->write = total / 2 + 1;
    if (has_read && !parse_number(read, 1, total, &out->read))
        return refuse(why, "R must be a number from 1 to #, the sum of the votes", &total);
    if (has_write && !parse_number(write, 1, total, &out->write))
        return refuse(why, "W must be a number from 1 to #, the sum of the votes", &total);
    if (has_write && !has_read)
        out->read = total - out->write + 1;
    if (!has_write && out->read + out->write <= total)
        out->write = total - out->read + 1;
    if (2 * out->write <= total)
        return refuse(why, "with W = # of # votes two writes can miss each other; W must be at least #",
                      (const uint32_t[]){out->write, total, total / 2 + 1});
    if (out->read + out->write <= total)
        return refuse(why, "with R = # and W = # of # votes a read can miss a write; R + W must be at least #",
                      (const uint32_t[]){out->read, out->write, total, total + 1});
    return true;
}

/* The votes that are left when the k members with the most votes have failed. */
static uint32_t votes_left(const struct quorum_rule *rule, uint32_t k)
{
    struct quorum_rule left = *rule;
    for (uint32_t failed = 0; failed < k && failed < QUORUM_MEMBERS_MAX; failed++) {
        uint32_t *most = left.votes;
        for (uint32_t *votes = left.votes; votes < left.votes + QUORUM_MEMBERS_MAX; votes++)
            most = *votes > *most ? votes : most;
        *most = 0;
    }
    return quorum_rule_votes(&left, UINT32_MAX);
}

bool quorum_rule_read(const struct group_spec *spec, struct quorum_rule *out, struct text *why)
{
    struct span word;
    *out = (struct quorum_rule){.write_back = true};
    if (!read_votes(spec, out, why) || !read_quorums(spec, out, why))
        return false;
    if (settings_find(spec->settings, "write-back", &word)) {
        out->write_back = span_equal(word, span_string("yes"));
        if (!out->write_back && !span_equal(word, span_string("no")))
            return refuse(why, "write-back must be yes or no", &out->total);
    }
    uint32_t left = votes_left(out, spec->k);
    if (left < out->read || left < out->write)
        return refuse(why,
                      "k = # failed members can leave # votes, too few for R = # and W = #; lower K or leave it out",
                      (const uint32_t[]){spec->k, left, out->read, out->write});
    return true;
}
