/* Raft's rules, as far as its messages show them (workload_raft.h). Source: Ongaro and Ousterhout, "In search of an
 * understandable consensus algorithm (extended version)", 2014, figures 2, 3 and 8.
 *
 * An entry counts as committed once its leader, still in the entry's term, has *received* acknowledgements from a
 * majority, or once any leader has them from all nodes. A leader cannot know of it sooner. A candidate's request tells
 * where its log ends, so the entries after that are those of its own term. */
#include "base/compare.h"
#include "base/panic.h"
#include "lab/program/workload_raft.h"

enum { CALM_S = 10, MESSAGES_A_SECOND_MAX = 10000, REPETITIONS_A_SECOND_MAX = 400, STUCK_MS = 100 };

enum kind { REQUEST_VOTE, VOTE_REPLY, APPEND, APPEND_REPLY, SNAPSHOT, KINDS };

/* A field's last character is its type. */
static const struct {
    const char *type, *fields[6];
} forms[KINDS] = {
    {"request_vote", {"term#", "last_log_index#", "last_log_term#"}},
    {"request_vote_reply", {"term#", "vote_granted?"}},
    {"append_entries", {"term#", "prev_log_index#", "prev_log_term#", "leader_commit#", "entries["}},
    {"append_entries_reply", {"term#", "success?", "match_index#"}},
    {"install_snapshot", {"term#", "last_included_index#", "last_included_term#"}},
};

struct member {
    json_int_t sent_term;  /* the highest, in any life */
    json_int_t heard_term; /* the highest of a leader or a reply, in this life */
    json_int_t vote_term;
    uint32_t vote, vote_life, sent_life;
    json_int_t offered_term, offered; /* the end of what that term's leader has brought it */
    struct traffic {
        int64_t second; /* in which it has sent so many, and had so many new requests: */
        uint32_t count, repetitions, requests_before;
        json_int_t after, entry_count; /* of the last message, and of all since: */
        int64_t since_ns;
    } traffic[PROGRAM_NODES_MAX];
    enum { FOLLOWER, CANDIDATE, LEADER } role;
    /* Of a candidate or a leader, in `term`. */
    json_int_t term, last_index, last_term, announced;
    bool voters[PROGRAM_NODES_MAX];
    json_int_t matches[PROGRAM_NODES_MAX]; /* -1: it has not heard from that node */
};

struct watch {
    json_int_t safe_index;                      /* up to which entries are committed */
    json_int_t committed_index, committed_term; /* the last that a majority has made so */
    struct member members[];
};

static struct watch *watch_of(struct run *run)
{
    if (run->watch == NULL) {
        run->watch = heap_alloc_zero(run->heap, sizeof(struct watch) + run->node_count * sizeof(struct member));
        invariant(run->watch != NULL, "PROGRAM there is memory for a run");
        json_object_set_new(run->memory, "entries", json_object());
        json_object_set_new(run->memory, "committed", json_object());
    }
    return run->watch;
}

static enum kind kind_of(const json_t *body)
{
    enum kind kind = 0;
    for (const char *type = json_type_name(body); kind < KINDS && strcmp(type, forms[kind].type) != 0;)
        kind++;
    return kind;
}

static bool is_count(const json_t *value)
{
    return json_is_integer(value) && json_integer_value(value) >= 0 && json_integer_value(value) <= INT32_MAX;
}

static bool has_form(struct run *run, uint32_t from, enum kind kind, json_t *body)
{
    for (const char *const *field = forms[kind].fields; *field != NULL; field++) {
        size_t size = strlen(*field) - 1, place;
        json_t *value = json_object_getn(body, *field, size), *entry;
        char type = (*field)[size];
        bool is_right = type == '#' ? is_count(value) : type == '?' ? json_is_boolean(value) : json_is_array(value);
        json_array_foreach (value, place, entry)
            is_right &= is_count(json_object_get(entry, "term"));
        if (!is_right)
            run_fail(run, from, "n%u has sent %s whose `%.*s` is not %s.\n  %s", from + 1, forms[kind].type, (int)size,
                     *field,
                     type == '#'   ? "a whole number from 0"
                     : type == '?' ? "true or false"
                                   : "a list of objects that each have a `term`",
                     json_text(body));
    }
    return run->verdict == PROGRAM_OK;
}

static void become(struct run *run, uint32_t node, unsigned role)
{
    static const char *const names[] = {"FOLLOWER", "CANDIDATE", "LEADER"};
    struct member *member = &watch_of(run)->members[node];
    if (member->role != role)
        run_note(run, node, "%s -> %s", names[member->role], names[role]);
    member->role = role;
}

/* ---- elections ---- */

static void vote(struct run *run, uint32_t node, uint32_t candidate, json_int_t term)
{
    struct member *member = &watch_of(run)->members[node];
    if (member->vote_term == term && member->vote != candidate)
        run_fail(run, node, "n%u votes twice in term %lld: for n%u, and now for n%u.%s", node + 1, term,
                 member->vote + 1, candidate + 1,
                 member->vote_life != run->nodes[node].starts
                     ? " It has crashed in between, so it must store its vote before it sends it."
                     : "");
    member->vote_term = term;
    member->vote = candidate;
    member->vote_life = run->nodes[node].starts;
}

static void stand(struct run *run, uint32_t node, json_int_t term, json_int_t last_index, json_int_t last_term)
{
    struct member *member = &watch_of(run)->members[node];
    if (member->term == term && member->role != FOLLOWER)
        return;
    become(run, node, CANDIDATE);
    vote(run, node, node, term);
    member->term = term;
    member->last_index = last_index;
    member->last_term = last_term;
    member->announced = 0;
    for (uint32_t other = 0; other < run->node_count; other++) {
        member->voters[other] = other == node;
        member->matches[other] = -1;
    }
}

static void lead(struct run *run, uint32_t node, json_int_t term)
{
    const struct watch *watch = watch_of(run);
    const struct member *member = &watch->members[node];
    bool stands = member->term == term && member->role != FOLLOWER;
    if (stands && member->role == LEADER)
        return;
    uint32_t votes = 0;
    for (uint32_t other = 0; stands && other < run->node_count; other++)
        votes += member->voters[other];
    become(run, node, LEADER);
    if (2 * votes <= run->node_count)
        run_fail(
            run, node,
            "n%u acts as the leader of term %lld with the votes of %u of %u nodes. Only a vote of that term counts, "
            "and each node's only once.",
            node + 1, term, votes, run->node_count);
    if (term > watch->committed_term &&
        (member->last_term != watch->committed_term ? member->last_term < watch->committed_term
                                                    : member->last_index < watch->committed_index))
        run_fail(run, node,
                 "n%u leads term %lld without the committed entry %lld of term %lld: its log ends with entry %lld of "
                 "term %lld. Either a node has voted for a log that is less up to date than its own, or it has lost an "
                 "entry that it had acknowledged.",
                 node + 1, term, watch->committed_index, watch->committed_term, member->last_index, member->last_term);
}

/* ---- logs ---- */

static const char *name_of(json_int_t index, json_int_t term)
{
    static char name[48];
    snprintf(name, sizeof name, "%lld %lld", index, term);
    return name;
}

/* [the term before it, the entry], if a message has shown it. */
static json_t *known_entry(const struct run *run, json_int_t index, json_int_t term)
{
    return json_object_get(json_object_get(run->memory, "entries"), name_of(index, term));
}

/* The terms of the committed entries, by index. */
static void note_committed(struct run *run, json_int_t index, json_int_t term)
{
    json_t *committed = json_object_get(run->memory, "committed");
    for (json_t *entry; index > 0 && json_object_get(committed, name_of(index, 0)) == NULL; index--) {
        json_object_set_new(committed, name_of(index, 0), json_integer(term));
        if ((entry = known_entry(run, index, term)) == NULL)
            break;
        term = json_integer_value(json_array_get(entry, 0));
    }
}

/* The leader of that term shows that it has such an entry. One that was deposed before the commit may have another. */
static void show_entry(struct run *run, uint32_t node, json_int_t leader_term, json_int_t index, json_int_t term)
{
    json_int_t committed = json_integer_at(json_object_get(run->memory, "committed"), name_of(index, 0));
    if (committed != 0 && committed != term && leader_term >= watch_of(run)->committed_term)
        run_fail(run, node,
                 "The leader n%u has an entry of term %lld at index %lld, where one of term %lld is committed. Has it "
                 "compared the terms at `prev_log_index`, and removed entries that conflict?",
                 node + 1, term, index, committed);
}

static void show_entries(struct run *run, uint32_t node, json_int_t leader_term, json_t *body)
{
    json_int_t index = json_integer_at(body, "prev_log_index"), before = json_integer_at(body, "prev_log_term");
    json_t *entry;
    size_t place;
    show_entry(run, node, leader_term, index, before);
    json_array_foreach (json_object_get(body, "entries"), place, entry) {
        json_int_t term = json_integer_at(entry, "term");
        json_t *known = known_entry(run, ++index, term);
        show_entry(run, node, leader_term, index, term);
        if (known == NULL)
            json_object_set_new(json_object_get(run->memory, "entries"), name_of(index, term),
                                json_pack("[I,O]", before, entry));
        else if (json_integer_value(json_array_get(known, 0)) != before || !json_equal(json_array_get(known, 1), entry))
            run_fail(
                run, node,
                "Two logs differ although both have an entry %lld of term %lld.\n  it was, after one of term %lld: "
                "%s\n  n%u has, after one of term %lld: %s",
                index, term, json_integer_value(json_array_get(known, 0)), json_text(json_array_get(known, 1)),
                node + 1, before, json_text(entry));
        before = term;
    }
}

static uint32_t count_holders(const struct run *run, uint32_t leader, json_int_t index)
{
    const struct member *member = &((struct watch *)run->watch)->members[leader];
    uint32_t count = 0;
    for (uint32_t other = 0; other < run->node_count; other++)
        count += other == leader || member->matches[other] >= index;
    return count;
}

static void announce(struct run *run, uint32_t node, json_int_t index)
{
    struct watch *watch = watch_of(run);
    struct member *member = &watch->members[node];
    if (index > member->announced)
        run_note(run, node, "commits up to %lld", index);
    member->announced = later(member->announced, index);
    uint32_t holders = count_holders(run, node, index);
    if (index > watch->safe_index && 2 * holders > run->node_count)
        run_fail(run, node,
                 "n%u commits entry %lld because a majority has it, but that entry is from before its term %lld. A "
                 "later leader can still replace it, as in Figure 8 of the paper.",
                 node + 1, index, member->term);
    else if (index > watch->safe_index)
        run_fail(run, node,
                 "n%u commits entry %lld, although in term %lld it knows of only %u of %u nodes that have it.",
                 node + 1, index, member->term, holders, run->node_count);
}

static void acknowledge(struct run *run, uint32_t node, json_int_t term, json_int_t index)
{
    const struct watch *watch = watch_of(run);
    json_int_t offered = watch->members[node].offered_term == term ? watch->members[node].offered : 0;
    if (index > offered && index > watch->safe_index)
        run_fail(run, node,
                 "n%u says that its log matches the leader's up to entry %lld, but in term %lld it has been shown only "
                 "those up to %lld.",
                 node + 1, index, term, offered);
}

static void hear_acknowledgement(struct run *run, uint32_t leader, uint32_t follower, json_int_t index)
{
    struct watch *watch = watch_of(run);
    struct member *member = &watch->members[leader];
    member->matches[follower] = later(member->matches[follower], index);
    for (uint32_t other = 0; other < run->node_count; other++) {
        index = member->matches[other];
        uint32_t holders = index > watch->committed_index ? count_holders(run, leader, index) : 0;
        if (2 * holders > run->node_count && index > member->last_index) {
            watch->committed_index = index;
            watch->committed_term = member->term;
            note_committed(run, index, member->term);
        }
        watch->safe_index = later(watch->safe_index, holders == run->node_count ? index : watch->committed_index);
    }
}

/* ---- messages ---- */

static void check_term(struct run *run, uint32_t node, json_int_t term)
{
    struct member *member = &watch_of(run)->members[node];
    if (term < member->sent_term)
        run_fail(run, node, "The term of n%u has gone back from %lld to %lld.%s", node + 1, member->sent_term, term,
                 member->sent_life != run->nodes[node].starts
                     ? " It has crashed in between, so it must store its term before it sends anything."
                     : "");
    if (term < member->heard_term)
        run_fail(run, node,
                 "n%u is still in term %lld, although it has heard of term %lld. A higher term in any message, a reply "
                 "too, makes a node a follower in that term.",
                 node + 1, term, member->heard_term);
    member->sent_term = term;
    member->sent_life = run->nodes[node].starts;
}

/* Otherwise a run in which two nodes keep answering each other would take minutes. */
static void check_traffic(struct run *run, uint32_t from, uint32_t to, const json_t *body)
{
    struct traffic *link = &watch_of(run)->members[from].traffic[to];
    json_int_t after = json_integer_at(body, "prev_log_index");
    json_int_t count = (json_int_t)json_array_size(json_object_get(body, "entries"));
    if (link->second != run->now_ns / NS_PER_S) {
        link->second = run->now_ns / NS_PER_S;
        link->count = link->repetitions = 0;
        link->requests_before = run->operation_count;
    }
    if (count == 0 || link->after != after || link->entry_count != count)
        link->since_ns = run->now_ns;
    link->after = after;
    link->entry_count = count;
    link->repetitions += run->now_ns - link->since_ns > STUCK_MS * NS_PER_MS;
    if (++link->count > MESSAGES_A_SECOND_MAX)
        run_fail(
            run, from,
            "n%u and n%u flood their link: the limit is %d messages a second. If each reply leads to a new request, "
            "every duplicate and every heartbeat begins one more exchange that never ends.",
            from + 1, to + 1, MESSAGES_A_SECOND_MAX);
    if (link->repetitions > REPETITIONS_A_SECOND_MAX + 2 * (run->operation_count - link->requests_before))
        run_fail(run, from,
                 "n%u has sent n%u the same entries more than the limit of %d times a second. Do they keep answering "
                 "each other without getting further?\n  the last: %s",
                 from + 1, to + 1, REPETITIONS_A_SECOND_MAX, json_text(body));
}

void raft_sent(struct run *run, uint32_t from, uint32_t to, json_t *body)
{
    enum kind kind = kind_of(body);
    check_traffic(run, from, to, body);
    if (kind == KINDS || !has_form(run, from, kind, body))
        return;
    json_int_t term = json_integer_at(body, "term");
    check_term(run, from, term);
    if (kind != REQUEST_VOTE && kind != APPEND && kind != SNAPSHOT && term > watch_of(run)->members[from].term)
        become(run, from, FOLLOWER);
    if (kind == REQUEST_VOTE) {
        stand(run, from, term, json_integer_at(body, "last_log_index"), json_integer_at(body, "last_log_term"));
    } else if (kind == VOTE_REPLY && json_is_true(json_object_get(body, "vote_granted"))) {
        vote(run, from, to, term);
    } else if (kind == APPEND) {
        lead(run, from, term);
        show_entries(run, from, term, body);
        announce(run, from, json_integer_at(body, "leader_commit"));
    } else if (kind == APPEND_REPLY && json_is_true(json_object_get(body, "success")) && from != to) {
        become(run, from, FOLLOWER);
        acknowledge(run, from, term, json_integer_at(body, "match_index"));
    } else if (kind == SNAPSHOT) {
        lead(run, from, term);
        show_entry(run, from, term, json_integer_at(body, "last_included_index"),
                   json_integer_at(body, "last_included_term"));
        announce(run, from, json_integer_at(body, "last_included_index"));
    }
}

/* A request for a vote may be ignored, as by a node that has just heard from its leader. */
void raft_received(struct run *run, uint32_t from, uint32_t to, json_t *body)
{
    struct member *member = &watch_of(run)->members[to];
    enum kind kind = kind_of(body);
    json_int_t term = json_integer_at(body, "term");
    if (kind == KINDS || kind == REQUEST_VOTE)
        return;
    member->heard_term = later(member->heard_term, term);
    if (term > member->term)
        become(run, to, FOLLOWER);
    if (kind == VOTE_REPLY && term == member->term)
        member->voters[from] |= json_is_true(json_object_get(body, "vote_granted"));
    if (kind == APPEND_REPLY && term == member->term && member->role == LEADER && from != to &&
        json_is_true(json_object_get(body, "success")))
        hear_acknowledgement(run, to, from, json_integer_at(body, "match_index"));
    if ((kind == APPEND || kind == SNAPSHOT) && term >= member->offered_term) {
        json_int_t end = kind == SNAPSHOT ? json_integer_at(body, "last_included_index")
                                          : json_integer_at(body, "prev_log_index") +
                                                (json_int_t)json_array_size(json_object_get(body, "entries"));
        member->offered = later(term == member->offered_term ? member->offered : 0, end);
        member->offered_term = term;
    }
}

void raft_crashed(struct run *run, uint32_t node)
{
    struct member *member = &watch_of(run)->members[node];
    member->role = FOLLOWER;
    member->heard_term = 0;
}

/* Only that of the highest term. */
uint32_t raft_leader(struct run *run)
{
    const struct member *members = watch_of(run)->members;
    uint32_t leader = NOBODY;
    for (uint32_t node = 0; node < run->node_count; node++)
        if (members[node].role == LEADER && (leader == NOBODY || members[node].term > members[leader].term))
            leader = node;
    return leader;
}

/* ---- the end ---- */

/* One that the leader has not brought up to date, or NOBODY. */
static uint32_t straggler(struct run *run, uint32_t leader)
{
    const struct watch *watch = watch_of(run);
    for (uint32_t node = 0; node < run->node_count; node++)
        if (watch->members[node].sent_term > watch->members[leader].term ||
            (node != leader && watch->members[leader].matches[node] < watch->safe_index))
            return node;
    return NOBODY;
}

static bool is_calm(struct run *run, void *)
{
    return raft_leader(run) != NOBODY && straggler(run, raft_leader(run)) == NOBODY;
}

void raft_await_calm(struct run *run)
{
    if (run_until(run, run->now_ns + CALM_S * NS_PER_S, is_calm, NULL))
        return;
    uint32_t leader = raft_leader(run);
    if (leader == NOBODY)
        run_fail(run, NOBODY, "There is no leader, %d s after the last fault. A leader shows itself by append_entries.",
                 CALM_S);
    else
        run_fail(run, straggler(run, leader),
                 "n%u has not caught up with the leader n%u, %d s after the last fault: it has not acknowledged the "
                 "log up to index %lld with `success`.",
                 straggler(run, leader) + 1, leader + 1, CALM_S, watch_of(run)->safe_index);
}

/* ---- pictures ---- */

static json_t *position(const json_t *body, const char *index, const char *term)
{
    return json_sprintf("%lld:%lld", json_integer_at(body, index), json_integer_at(body, term));
}

/* An entry appears as INDEX:TERM. */
json_t *raft_abridge(json_t *body)
{
    json_t *term = json_object_get(body, "term"), *entries = json_object_get(body, "entries"), *fields;
    size_t count = json_array_size(entries);
    json_int_t before = json_integer_at(body, "prev_log_index");
    switch (term != NULL ? kind_of(body) : KINDS) {
    case REQUEST_VOTE:
        return json_pack("{s:O,s:o}", "term", term, "last", position(body, "last_log_index", "last_log_term"));
    case VOTE_REPLY:
        return json_pack("{s:O,s:s}", "term", term, "granted",
                         json_is_true(json_object_get(body, "vote_granted")) ? "yes" : "no");
    case APPEND:
        fields = json_pack("{s:O,s:o}", "term", term, "prev", position(body, "prev_log_index", "prev_log_term"));
        if (count > 0)
            json_object_set_new(fields, "entries",
                                json_sprintf(count == 1 ? "%lld:%lld" : "%lld:%lld..%lld:%lld", before + 1,
                                             json_integer_at(json_array_get(entries, 0), "term"),
                                             before + (json_int_t)count,
                                             json_integer_at(json_array_get(entries, count - 1), "term")));
        json_object_set(fields, "commit", json_object_get(body, "leader_commit"));
        return fields;
    case APPEND_REPLY:
        return json_is_true(json_object_get(body, "success"))
                   ? json_pack("{s:O,s:I}", "term", term, "match", json_integer_at(body, "match_index"))
                   : json_pack("{s:O,s:s}", "term", term, "success", "no");
    case SNAPSHOT:
        return json_pack("{s:O,s:o}", "term", term, "last",
                         position(body, "last_included_index", "last_included_term"));
    case KINDS:
        break;
    }
    fields = json_copy(body);
    json_object_del(fields, "client");
    json_object_del(fields, "text");
    return fields;
}
