/* How the protocols of this folder are drawn (trace/picture.h). */
#include "lessons/replica/copies/copies.h"
#include "trace/picture.h"

static void cache_bulk(const struct message_type *type, struct span bytes, struct text *out)
{
    struct write write = {0};
    (void)type;
    (void)copies_decode_bytes(bytes, &write);
    text_add(out, " key=");
    copies_print_word(word_span(&write.key), out);
    text_add(out, write.value.size > 0 ? " value=" : " value=nil");
    copies_print_word(word_span(&write.value), out);
}

static const struct picture_label cache_labels[] = {{"READ", "READ {key}"},
                                                    {"DATA", "DATA {key}={value}"},
                                                    {"WRITE", "WRITE {key}={value}"},
                                                    {"WRITE_ACK weight=2", "WRITE_ACK: own it"},
                                                    {"INVALIDATE", "INVALIDATE {key}"},
                                                    {"UPDATE", "UPDATE {key}={value}"},
                                                    {"RECALL", "RECALL {key}"},
                                                    {"FLUSH kind=2", "FLUSH {key}={value}"},
                                                    {0}};
const struct exhibit_picture cache_picture = {.labels = cache_labels, .shown = "cache", .bulk = cache_bulk};

const struct exhibit_picture host_picture = {.labels = (const struct picture_label[]){{"HOSTS", "HOSTS {weight}"}, {0}},
                                             .sets = "weight"};

static void add_word(struct text *out, const char *before, const struct word *word)
{
    text_add(out, before);
    copies_print_word(word_span(word), out);
}

static void bulk(const struct message_type *type, struct span bytes, struct text *out)
{
    struct write write = {0};
    uint32_t count = copies_decode_bytes(bytes, &write);
    (void)type;
    add_word(out, " key=", &write.key);
    add_word(out, write.value.size > 0 ? " value=" : " value=nil", &write.value);
    for (uint32_t place = 0; place < count; place++) {
        text_add(out, place == 0 ? " vector=" : ",");
        text_add_u64(out, write.vector[place]);
    }
}

#define PICTURE(...) {.labels = LABELS(__VA_ARGS__, {"ACK", "ACK {number}"}), .bulk = bulk}

const struct exhibit_picture primary_backup_picture = PICTURE(
    {"UPDATE kind=9", "UPDATE {number}: new epoch"}, {"UPDATE epoch", "UPDATE {number}: {key}={value}, epoch {epoch}"},
    {"UPDATE", "UPDATE {number}: {key}={value}"}, {"FORWARD", "FORWARD {key}={value}"},
    {"TAKEOVER", "TAKEOVER epoch {epoch}"}, {"FENCED", "FENCED epoch {epoch}"}, {"-> PRIMARY", "-> PRIMARY, epoch #"},
    {"undoes the writes after", "undoes the writes after #"});

const struct exhibit_picture local_write_picture = PICTURE({"UPDATE", "UPDATE {key}={value}"}, {"FETCH", "FETCH {key}"},
                                                           {"TRANSFER", "TRANSFER {key}={value}"});

const struct exhibit_picture active_replication_picture = PICTURE(
    {"UPDATE kind=3", "UPDATE {number}: {key}+={amount}"}, {"UPDATE kind=4", "UPDATE {number}: {key}={value}*{amount}"},
    {"UPDATE", "UPDATE {number}: {key}={value}"}, {"SEQ", "SEQ {number}"});

const struct exhibit_picture conits_picture = PICTURE({"UPDATE kind=3", "UPDATE {key}+={amount}, time {stamp}"},
                                                      {"UPDATE", "UPDATE {key}={value}*{amount}, time {stamp}"},
                                                      {"STATUS", "STATUS time {stamp}"});

const struct exhibit_picture causal_memory_picture = PICTURE({"UPDATE", "UPDATE {key}={value} [{vector}]"});

const struct exhibit_picture weak_consistency_picture = PICTURE({"UPDATE", "UPDATE {key}={value}"});

const struct exhibit_picture entry_consistency_picture = PICTURE({"FETCH", "FETCH {key}"},
                                                                 {"TRANSFER", "TRANSFER {key}={value}"});

const struct exhibit_picture session_guarantees_picture =
    PICTURE({"UPDATE", "UPDATE {key}={value}"}, {"READ", "READ {key}, needs [{vector}]"},
            {"WRITE", "WRITE {key}, needs [{vector}]"}, {"RESULT", "RESULT [{vector}]"});

const struct exhibit_picture quorums_picture = {
    .labels = LABELS({"HAVE", "HAVE version {counter}"}, {"INSTALL", "INSTALL version {counter}"}),
};

const struct exhibit_picture anti_entropy_picture = {.labels = LABELS({"UPDATES", "UPDATES"}), .background = "DIGEST"};
