/* How the protocols of this folder are drawn (trace/picture.h). */
#include "contract/command.h"
#include "contract/text.h"
#include "lessons/cast/ack_multicast.h"
#include "trace/picture.h"

static const struct picture_label labels[] = {
    {"DATA kind=1", "VIEW-CHANGE {number}"}, {"DATA kind=2", "FLUSH"}, {"DATA kind=3", "HAVE"},
    {"DATA", "m#"}, {"suspects", "suspects @"}, {0}};
const struct exhibit_picture flush_picture = {.labels = labels, .background = "HEARTBEAT,ACK,HAVE", .sets = "number"};

/* The highest number that a DATA_ACK acknowledges. */
static void reliable_bulk(const struct message_type *type, struct span bulk, struct text *out)
{
    if (strcmp(type->name, "DATA_ACK") != 0)
        return;
    uint64_t highest = 0;
    struct bundle bundle;
    for (const uint8_t *at; !bundle_open(bulk, &bundle) && (at = span_take(&bulk, ACK_CARRIED_SIZE)) != NULL;)
        highest = load_u64(at + 8) > highest ? load_u64(at + 8) : highest;
    text_add(out, " acknowledges=");
    text_add_u64(out, highest);
}

const struct exhibit_picture reliable_picture = {
    .labels = LABELS({"DATA", "m#"}, {"DATA_ACK", "m# + ACK {acknowledges}"}, {"discards", "discards number #"},
                     {"REPAIR", "REPAIR m#"}, {"ACK", "ACK {all}"}, {"NAK", "NAK {first}"}, {"REQUEST", "NAK {number}"},
                     {"SESSION", "SESSION last={last}"}, {"lost", "lost for good: #"}, {"misses messages of", ""},
                     {"takes for silent", "suspects @"}),
    .background = "SESSION",
    .holds_back = true,
    .bulk = reliable_bulk,
};
