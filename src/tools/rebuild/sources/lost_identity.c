/* Making up an identity (lost_identity.h).
 *
 * No other file names the protocol. The tag is a hash of it, but also of addresses, and a restored cluster keeps the
 * tag under another protocol. So the operator names it, and the forms of the records and the checkpoint must agree. */
#include "tools/rebuild/sources/lost_identity.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "tools/common/moving.h"
#include "contract/level.h"
#include "protocol/consensus/paxos/paxos.h"
#include "protocol/registry.h"
#include "storage/checkpoint.h"
#include "storage/inventory.h"
#include "storage/wal_owner.h"

static const char *const protocols[] = {"raft", "paxos", "pbft"};
enum { PROTOCOLS = sizeof protocols / sizeof protocols[0], RECORDS_ENOUGH = 64, PART_SIZE_READ = 4096 };

/* How many records of `default` each protocol can read. */
struct readable {
    uint32_t counts[PROTOCOLS], best;
};

static bool count_record(void *context, const struct wal_found *record)
{
    struct readable *readable = context;
    _Alignas(max_align_t) uint8_t decoded[MESSAGE_STRUCT_SIZE_MAX];
    bool is_nodes_own = record->slot == UINT8_MAX; /* RECORD_SLOT_OWN: no protocol has written it */
    for (uint32_t i = 0; record->group == 0 && !is_nodes_own && i < PROTOCOLS; i++) {
        const struct message_type *type = message_type_of(&protocol_find(protocols[i])->records, record->type);
        readable->counts[i] += type != NULL && message_decode(type, record->body, decoded);
        if (readable->counts[i] > readable->counts[readable->best])
            readable->best = i;
    }
    return readable->counts[readable->best] < RECORDS_ENOUGH;
}

/* Another protocol would take the records for damage, and give up all that follows the checkpoint. */
static void check_log(const struct identity *identity, struct disk *disk, const char *path)
{
    struct readable readable = {0};
    int error = wal_stored_records(disk, moving_heap(), count_record, &readable);
    if (error != OK)
        moving_fail("cannot read the log of %s: %s", path, error_text(error));
    for (uint32_t i = 0; i < PROTOCOLS; i++)
        if (strcmp(protocols[i], identity->protocol) == 0 && readable.counts[i] < readable.counts[readable.best])
            moving_fail("--former-protocol %s: %s was written with %s", identity->protocol, path,
                        protocols[readable.best]);
}

/* The log may have no records left. Only Paxos cannot go on from the checkpoint of another protocol. */
static void check_checkpoint(const struct identity *identity, struct disk *disk, const char *path)
{
    struct checkpoint_head head;
    struct checkpoint_reader *reader;
    struct span part;
    char why[512] = "";
    if (protocol_find(identity->protocol) != &paxos_protocol ||
        checkpoint_latest(moving_heap(), disk, identity->tag, 0, &head, why, sizeof why) != OK || head.part_size == 0 ||
        checkpoint_open(&reader, moving_heap(), disk, 0, head.index, &head) != OK)
        return; /* the node tells what is wrong with a file */
    size_t size = head.part_size < PART_SIZE_READ ? (size_t)head.part_size : PART_SIZE_READ;
    if (checkpoint_read(reader, 0, size, &part) == OK && !paxos_is_part(part))
        moving_fail("--former-protocol paxos: the checkpoint in %s was written with raft or pbft", path);
    checkpoint_reader_free(reader);
}

/* The commands of a log may have other results at another level, so it is never guessed. */
static uint32_t original_level_of(const struct lost_identity_wish *wish, struct disk *disk, const char *path)
{
    struct inventory inventory = {0};
    if (inventory_read(disk, moving_heap(), &inventory) == OK && inventory.birth_level >= LEVEL_OLDEST &&
        inventory.birth_level <= LEVEL_NEWEST)
        return inventory.birth_level;
    if (wish->original_level == 0)
        moving_fail("%s/identity is missing or damaged, and no other file tells at which level the cluster began; add "
                    "--original-level N, where N is the highest level of the program that created the cluster",
                    path);
    return wish->original_level;
}

struct identity lost_identity_replace(const struct lost_identity_wish *wish, struct disk *disk, const char *path)
{
    struct identity identity = {.initialised = true, .standing = STANDING_MEMBER, .level = LEVEL_NEWEST};
    if (wal_stored_owner(disk, moving_heap(), &identity.tag, &identity.node) != OK)
        moving_fail("%s/identity is missing or damaged, and no log there tells whose directory it is", path);
    if (wish->protocol == NULL)
        moving_fail("%s/identity is missing or damaged; to use this directory, add --former-protocol with the "
                    "--protocol that its node had (raft, if it was given none)",
                    path);
    snprintf(identity.protocol, sizeof identity.protocol, "%s", wish->protocol);
    check_log(&identity, disk, path);
    check_checkpoint(&identity, disk, path);
    identity.cluster = identity.tag;
    identity.birth_level = original_level_of(wish, disk, path);
    int error = identity_write(disk, moving_heap(), &identity);
    if (error != OK)
        moving_fail("cannot write in the copy of %s: %s", path, error_text(error));
    moving_say("warning: %s/identity is missing or damaged; the directory is taken for that of node %" PRIu32
               " of this cluster, under %s",
               path, identity.node, identity.protocol);
    return identity;
}
