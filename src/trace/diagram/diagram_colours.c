/* The colours of SVG and page, and which message and state has which: that follows from what its name means, so it is
 * the same in all pictures. The colours follow the palette of Okabe and Ito
 * ("Color Universal Design", 2008), darker on white and lighter on black. */
#include <string.h>

#include "trace/diagram/diagram_internal.h"

static const struct {
    const char *name, *light, *dark;
} palette[] = {
    {"back", "#ffffff", "#0d1117"}, {"ink", "#1f2328", "#e6edf3"},  {"dim", "#656d76", "#9198a1"},
    {"edge", "#d0d7de", "#30363d"}, {"line", "#57606a", "#8b949e"}, {"bad", "#c4320a", "#ff7b54"},
    {"warn", "#8a5300", "#f0b94a"}, {"cut", "#fff8e8", "#241c0c"},  {"lane", "#e69f00", "#b9860f"},
    {"m0", "#0072b2", "#58b0ec"},   {"m1", "#9a6700", "#e6b422"},   {"m2", "#00795c", "#2bc79a"},
    {"m3", "#a8477f", "#e08fbf"},   {"m4", "#5b45b5", "#b5a8f0"},   {"m5", "#c4320a", "#ff7b54"},
    {"m6", "#0b8496", "#9fe3f5"},   {"m7", "#5f6b76", "#a9b4bf"},
};

enum { PALETTE_COUNT = sizeof palette / sizeof palette[0] };

void diagram_write_variables(FILE *out, bool dark)
{
    for (size_t i = 0; i < PALETTE_COUNT; i++)
        fprintf(out, "--%s:%s;", palette[i].name, dark ? palette[i].dark : palette[i].light);
}

void diagram_write_rules(FILE *out, const char *rules, bool dark)
{
    while (*rules != '\0') {
        if (*rules != '$') {
            putc(*rules++, out);
            continue;
        }
        size_t size = strcspn(++rules, ";}");
        for (size_t i = 0; i < PALETTE_COUNT; i++)
            if (span_equal(span_of(rules, size), span_string(palette[i].name)))
                fputs(dark ? palette[i].dark : palette[i].light, out);
        rules += size;
    }
}

enum meaning { CARRIES, WAITS, DECIDES, RECOVERS, PREPARES, REFUSES, ANSWERS, BACKGROUND };

/* The first of these that a name contains gives its meaning; a name with none of them carries data. "^" stands for the
 * name's beginning. */
static const struct {
    enum meaning meaning;
    const char *parts;
} meanings[] = {
    {BACKGROUND, "BEAT,ROUND_ACK,PONG,STATUS,GOSSIP,SESSION,DIGEST,FOLLOWER,PRE-VOTE"},
    {CARRIES, "PRE-PREPARE,PRE_PREPARE, + ACK"},
    {RECOVERS, "NAK,REPAIR,RECOVER,DECISION_REQUEST,STATE_REQUEST,ROLL,REPLAY,RESEND,EPOCH,CHANGE,FLUSH,PING_REQ,ASK"},
    {REFUSES, "ABORT,abort,NACK,KILL,FENCED,MISMATCH,REFUSE,FAIL,ORPHAN,DEADLOCK,RESET,STALE,DENIED,^STOP"},
    {ANSWERS, "VOTE_COMMIT,READY_COMMIT,YES,ACK,ACCEPTED,PROMISE,ANSWER,REPLY,RESULT,HAVE,INSTALLED,STATE,REPORT"},
    {ANSWERS, "RESPONSE,LEARN,ADDRESS,REGISTERED,BLOCK "},
    {WAITS, "PREPARED,UNDECIDED,WAIT,READY,BLOCKED,TENTATIVE,CANDIDATE,^IN ,IN TUNNEL"},
    {PREPARES, "VOTE,PREPARE,PRECOMMIT,ELECTION,MARKER,CHECKPOINT,TOKEN,ORDER,QUERY,HANDOFF,BINDING_UPDATE"},
    {DECIDES, "COMMIT,DECI,DONE,PERMANENT,LEADER,ELECTED,COORDINATOR,INSTALL,VIEW,PROCESSED,CLEAR"},
    {BACKGROUND, "PING"},
};

static bool contains(struct span name, struct span part)
{
    bool anchored = diagram_take(&part, "^");
    for (size_t at = 0; at + part.size <= name.size && (at == 0 || !anchored); at++)
        if (memcmp(name.data + at, part.data, part.size) == 0)
            return true;
    return false;
}

uint32_t diagram_colour(struct span name)
{
    if (span_equal(name, span_string("NO")))
        return REFUSES;
    for (size_t i = 0; i < sizeof meanings / sizeof meanings[0]; i++)
        for (struct span parts = span_string(meanings[i].parts), part; diagram_next_word(&parts, ',', &part);)
            if (contains(name, part))
                return meanings[i].meaning;
    return CARRIES;
}

bool diagram_is_plain_state(struct span name)
{
    return diagram_lists(span_string("RUNNING,INIT,IDLE,FOLLOWER"), name);
}
