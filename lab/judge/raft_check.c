/* The facts of Raft (raft_check.h).
 *
 * Log matching is checked entry by entry: when two logs hold an entry of the same index and term, then each must have
 * an entry of the same term right before it, and so on by induction. Positions rise along a log, so what is new in it,
 * and what has newly reached the disk, is found from its end.
 *
 * Leader completeness speaks of entries committed in earlier terms: an old candidate may learn late that it won, when
 * a newer leader has long committed more. A leader's log ends in an entry of its own term, so one that lacks a
 * committed entry has another in its place. */
#include "lab/judge/raft_check.h"

/* Odd, so that entries which differ in their terms alone never have one value. */
#define TERM_FACTOR UINT64_C(0x9e3779b97f4a7c15)

const struct raft_accessors RAFT_ACCESSORS = {
    .term = raft_term,
    .role = consensus_role,
    .voted_for = raft_voted_for,
    .commit_index = raft_commit_index,
    .first_index = raft_first_index,
    .last_index = raft_last_index,
    .last_position = raft_last_position,
    .recovering = consensus_recovering,
    .entry_at = raft_entry_at,
};

/* Who has lost its disk counts for what it had: it said so in time, and votes for nobody before it is filled. */
static const char *is_durable(struct facts *facts, struct fact committed)
{
    const struct fact *stored = facts_first(facts, RAFT_STORES, committed.number);
    while (stored != NULL && stored->value != committed.value)
        stored = facts_next(facts, stored);
    return facts_by_majority(facts, stored) || !facts_are_all(facts, RAFT_STORES)
               ? NULL
               : "RAFT-D a leader committed what is not durable on a majority";
}

const struct fact_kind raft_kinds[] = {
    [RAFT_LEADS] = {.name = "leads", .value_is_node = true, .differ = "RAFT-1 two members led one term"},
    [RAFT_HOLDS] = {.name = "holds",
                    .passing = true,
                    .differ = "RAFT-3 two logs hold different entries of one index and term"},
    [RAFT_FOLLOWS] = {.name = "follows",
                      .passing = true,
                      .differ = "RAFT-3 two logs agree on an entry and differ before it"},
    [RAFT_STORES] = {.name = "stores", .passing = true},
    [RAFT_LEADS_WITH] = {.name = "leads with",
                         .passing = true,
                         .settled = RAFT_COMMITS,
                         .strays = "RAFT-4 a new leader holds another entry where one was committed"},
    [RAFT_COMMITS] = {.name = "commits",
                      .whole = true,
                      .rule = is_durable,
                      .differ = "RAFT-5 two members committed different entries at one index"},
    [RAFT_DELIVERS] = {.name = "delivers", .differ = "RAFT-5 two members delivered different commands at one index"},
    [RAFT_IS_DONE] = {.name = "is done", .momentary = true},
    {0}};

/* How far a member has been stated. */
struct told {
    uint64_t position, last; /* of the end of its log */
    uint64_t stored, commit;
    uint64_t led; /* the term that it leads, or 0 */
};

struct entry {
    uint64_t term, first, position;
    uint32_t count;
};

struct telling {
    const struct raft_accessors *look;
    const struct explore_view *view;
    struct told before, now;
    struct fact_rows *out;
};

static bool entry_at(const struct telling *telling, uint64_t index, struct entry *out)
{
    return telling->look->entry_at(telling->view->self, index, &out->term, &out->first, &out->count, &out->position);
}

static void state(const struct telling *telling, enum raft_fact kind, const struct entry *entry, uint64_t part)
{
    uint64_t content = explore_content_at(telling->view, entry->position);
    fact_state(telling->out, kind, entry->first, part, entry->term * TERM_FACTOR + (content << 32 | entry->count));
}

static void state_appended(const struct telling *telling, struct entry entry)
{
    bool leads_on = telling->now.led != 0 && telling->now.led == telling->before.led;
    for (struct entry before; entry.position > telling->before.position; entry = before) {
        if (leads_on && entry.first <= telling->before.last)
            telling->out->broken = "RAFT-2 a leader changed an entry of its log";
        state(telling, RAFT_HOLDS, &entry, entry.term);
        if (!entry_at(telling, entry.first - 1, &before)) {
            if (entry.first > telling->look->first_index(telling->view->self))
                telling->out->broken = "RAFT-3 a log has a hole";
            return;
        }
        if (before.term > entry.term)
            telling->out->broken = "RAFT-3 terms fall along a log";
        fact_state(telling->out, RAFT_FOLLOWS, entry.first, entry.term, before.term);
    }
}

static void state_stored(const struct telling *telling, struct entry entry)
{
    for (bool held = true; held && entry.position > telling->before.stored;
         held = entry_at(telling, entry.first - 1, &entry))
        if (entry.position <= telling->now.stored)
            state(telling, RAFT_STORES, &entry, entry.term);
}

/* Facts cost least in the order of their numbers. */
static void turn_round(struct fact_rows *rows, uint32_t first)
{
    for (uint32_t end = rows->count; first + 1 < end; first++, end--) {
        struct fact fact = rows->list[first];
        rows->list[first] = rows->list[end - 1];
        rows->list[end - 1] = fact;
    }
}

/* The entries behind one index and up to another, as far as no checkpoint has taken their place. */
static void state_range(const struct telling *telling, enum raft_fact kind, uint64_t behind, uint64_t last)
{
    uint64_t first = telling->look->first_index(telling->view->self);
    struct entry entry;
    for (uint64_t index = behind < first ? first : behind + 1; index <= last && entry_at(telling, index, &entry);
         index = entry.first + entry.count)
        state(telling, kind, &entry, telling->look->term(telling->view->self));
}

/* Not inlined, since most steps bring none. */
__attribute__((noinline)) static void state_news(const struct telling *telling)
{
    const struct told *before = &telling->before, *told = &telling->now;
    const struct explore_view *view = telling->view;
    struct fact_rows *out = telling->out;
    struct entry end = {0};
    (void)entry_at(telling, told->last, &end);
    bool elected = told->led != 0 && told->led != before->led;
    if (elected)
        fact_state(out, RAFT_LEADS, told->led, 0, view->spec->self);
    uint32_t first = out->count;
    if (told->stored > before->stored)
        state_stored(telling, end);
    state_appended(telling, end);
    turn_round(out, first);
    if (elected)
        state_range(telling, RAFT_LEADS_WITH, before->commit, told->last);
    if (told->commit > before->commit)
        state_range(telling, RAFT_COMMITS, before->commit, told->commit);
    if (told->led != 0 && told->commit == told->last)
        fact_state(out, RAFT_IS_DONE, 0, 0, 0);
}

void raft_state_facts(const struct raft_accessors *look, const struct explore_view *view, struct fact_rows *out)
{
    struct told *memo = view->memo, now = {.last = look->last_index(view->self), .stored = view->stored};
    uint64_t position = look->last_position(view->self);
    now.position = position > memo->position ? position : memo->position;
    now.commit = view->up ? look->commit_index(view->self) : 0;
    now.led = view->up && look->role(view->self) == CONSENSUS_LEADER ? look->term(view->self) : 0;
    out->unchanged = now.position == memo->position && now.stored == memo->stored && now.commit == memo->commit &&
                     now.led == memo->led;
    if (!out->unchanged)
        state_news(&(struct telling){.look = look, .view = view, .before = *memo, .now = now, .out = out});
    *memo = now;
}

/* ---- a member's word ---- */

void raft_word_give(struct raft_word *word, uint32_t to, const struct raft_vote_ack *vote)
{
    if (vote->granted && !vote->pre && vote->asked >= word->term)
        *word = (struct raft_word){.term = vote->asked, .to = to};
}

const char *raft_word_check(const struct raft_accessors *look, struct raft_word *word, const void *raft,
                            enum start_kind kind)
{
    /* What it lost or found damaged may have held its votes: it knows, and gives none before it was filled. */
    if (kind == START_AMNESIAC || look->recovering(raft))
        *word = (struct raft_word){0};
    if (look->term(raft) < word->term)
        return "RAFT-6 a restart took back the term of a vote that was given";
    if (look->term(raft) == word->term && word->to != 0 && look->voted_for(raft) != word->to)
        return "RAFT-6 a restart took back a vote that was given";
    return NULL;
}
