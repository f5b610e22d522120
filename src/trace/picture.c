/* The pictures of the database's protocols (picture.h). */
#include "trace/picture.h"

#include "contract/command.h"
#include "contract/text.h"
#include "protocol/detect/swim_rumours.h"

const struct exhibit_picture plain_picture = {0};

const struct exhibit_picture *picture_find(const struct protocol_picture *table, struct span protocol)
{
    for (; table->protocol != NULL; table++)
        if (span_equal(span_string(table->protocol->name), protocol))
            return table->picture;
    return NULL;
}

/* ---- consensus ---- */

#define LEASE_LABELS                                                                                                   \
    {"LEASE", "LEASE {length_ms} ms?"}, {"LEASE_ACK", "LEASE granted"}, {"keeps its promise", "waits # ms more"}

const struct exhibit_picture raft_picture = {
    .letter = "S",
    .labels = LABELS({"VOTE pre=1", "PRE-VOTE"}, {"VOTE", "VOTE term {term}"}, {"VOTE_ACK pre=1", "PRE-VOTE answer"},
                     {"VOTE_ACK granted=1", "YES"}, {"VOTE_ACK", "NO"}, {"APPEND records", "APPEND {last}"},
                     {"APPEND", "HEARTBEAT"}, {"APPEND_ACK ok=1", "ACK {match}"}, {"APPEND_ACK", "MISMATCH"},
                     {"ROUND_ACK", "HEARTBEAT answer"}, {"-> PRE-CANDIDATE", ""}, {"PRE-CANDIDATE -> FOLLOWER", ""},
                     {"-> CANDIDATE", "-> CANDIDATE, term #"}, {"-> LEADER", "-> LEADER, term #"},
                     {"RECOVERING -> VOTER", "may vote again"}, {"enough terms are known", ""}, LEASE_LABELS,
                     {"CLIENT_REQUEST", "REQUEST"}, {"CLIENT_ANSWERS plain", "REPLY {says}"},
                     {"CLIENT_ANSWERS", "REPLY"}, {"a member answers otherwise than the others", "@ differs"}),
    .background = "HEARTBEAT,PRE-VOTE,READ,READ_ACK,MISMATCH,LEASE",
    .answers = "ACK",
};

const struct exhibit_picture paxos_picture = {
    .letter = "S",
    .labels = LABELS({"PREPARE pre=1", "PRE-VOTE"}, {"PREPARE", "PREPARE b={round}"},
                     {"PROMISE pre=1", "PRE-VOTE answer"}, {"NACK pre=1", "PRE-VOTE refused"},
                     {"NACK", "NACK b={asked}"}, {"ACCEPT records", "ACCEPT b={round} #{last}"},
                     {"ACCEPT", "HEARTBEAT"}, {"BEAT_ACK", "HEARTBEAT answer"}, {"-> PRE-CANDIDATE", ""},
                     {"PRE-CANDIDATE -> FOLLOWER", ""}, {"-> LEADER", "-> LEADER, b=#"},
                     {"RECOVERING -> ACCEPTOR", "may accept again"}, {"enough promises are known", ""}, LEASE_LABELS),
    .background = "HEARTBEAT,PRE-VOTE,READ,READ_ACK,LEASE",
    .answers = "ACCEPTED",
};

/* ---- multicast ---- */

/* A causal message has its vector timestamp before the bundle. */
static void synchrony_bulk(const struct message_type *type, struct span bulk, struct text *out)
{
    struct bundle bundle;
    size_t size = 0;
    while (size < bulk.size && !bundle_open(span_of(bulk.data + size, bulk.size - size), &bundle))
        size += 8;
    for (size_t at = 0; strcmp(type->name, "DATA") == 0 && size < bulk.size && at < size; at += 8) {
        text_add(out, at == 0 ? " vector=" : ",");
        text_add_u64(out, load_u64(bulk.data + at));
    }
}

#define SYNCHRONY_PICTURE(...)                                                                                         \
    {.labels = LABELS(__VA_ARGS__, {"CLOCK", "ACK time {time}"}, {"CUT", "CUT {members}"},         \
                      {"flushes", ""}, {"installs", ""}, {"joins", ""}),                                               \
     .background = "HEARTBEAT,STATE,READY,CUT,REPORT",                                                                 \
     .sets = "members,trusts,company,wish",                                                                            \
     .holds_back = true,                                                                                               \
     .bulk = synchrony_bulk}

const struct exhibit_picture synchrony_picture = SYNCHRONY_PICTURE({"DATA manner=7", "m# [{vector}]"}, {"DATA", "m#"});
const struct exhibit_picture token_picture = SYNCHRONY_PICTURE({"DATA", "m#"}, {"ORDER", "TOKEN"});
const struct exhibit_picture lamport_picture = SYNCHRONY_PICTURE({"DATA", "m# time {time}"});

/* ---- failure detectors ---- */

#define DETECTOR_LABELS                                                                                                \
    {"suspects", "suspects @"}, {"trusts", "trusts @"}, {"is cut off from", "cut off from @"},                         \
        {"adds", "adds @"}, {"forgets", "forgets @"}

const struct exhibit_picture detector_picture = {
    .labels = LABELS(DETECTOR_LABELS, {"avoids", "avoids @"}, {"uses", "uses @"}, {"evicts", "evicts @"}),
    .periodic = true};

/* Who is rumoured to be alive, who to be suspect, and who has refuted that. */
static void swim_bulk(const struct message_type *type, struct span bulk, struct text *out)
{
    const char *before = " alive=P";
    uint64_t alive = 0;
    (void)type;
    for (size_t at = 0; at + SWIM_RUMOUR_SIZE <= bulk.size; at += SWIM_RUMOUR_SIZE)
        if (bulk.data[at + 16] == SWIM_ALIVE && load_u32(bulk.data + at) < 64)
            alive |= UINT64_C(1) << load_u32(bulk.data + at);
    for (uint32_t place = 0; place < 64; place++)
        if ((alive >> place & 1) != 0) {
            text_add(out, before);
            text_add_u64(out, place + 1);
            before = ",P";
        }
    for (const uint8_t *at; (at = span_take(&bulk, SWIM_RUMOUR_SIZE)) != NULL;) {
        if (at[16] != SWIM_SUSPECT && (at[16] != SWIM_ALIVE || load_u32(at + 4) == 0))
            continue;
        text_add(out, at[16] == SWIM_SUSPECT ? " accused=" : " refuted=");
        text_add_u64(out, (uint64_t)load_u32(at) + 1);
        return;
    }
}

const struct exhibit_picture swim_picture = {
    .labels = LABELS(DETECTOR_LABELS, {"accuses", "accuses @"}, {"PING_REQ", "PING_REQ P{target}"},
                     {"PING accused", "PING (P{accused} is accused)"}, {"ACK refuted", "ACK (P{refuted} is alive)"},
                     {"PING alive", "PING + news of {alive}"}, {"ACK alive", "ACK + news of {alive}"},
                     {"refutes", "objects"}),
    .background = "PING,ACK,NACK",
    .bulk = swim_bulk,
};
