/* A new cluster from a snapshot (snapshot_restore.h): an empty first group, and a name service into which the keys and
 * leases are loaded by the commands of an import. */
#include "tools/rebuild/sources/snapshot_restore.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/service_group.h"
#include "base/hash.h"
#include "base/sha256.h"
#include "host/real/clock.h"
#include "host/real/host_node.h"
#include "proto/etcd_snapshot.h"
#include "protocol/registry.h"
#include "service/directory/kv_groups.h"
#include "service/names/names_answer.h"
#include "service/names/names_request.h"

enum { LOAD_BYTES = 1 << 19, NODES_USUAL = 3 };

struct loading {
    const char *path;
    struct revival *names;
    struct buffer command, reply;
    int64_t wall_ns, revision;
};

/* Empty: it cannot be read, or is no regular file, which the reader of backups will say. */
static struct span map_file(const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0 || !S_ISREG(status.st_mode) || status.st_size < ETCD_SNAPSHOT_HEAD_SIZE)
        return (struct span){0};
    int file = open(path, O_RDONLY | O_CLOEXEC);
    void *bytes = file >= 0 ? mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, file, 0) : MAP_FAILED;
    if (file >= 0)
        close(file);
    return bytes != MAP_FAILED ? span_of(bytes, (size_t)status.st_size) : (struct span){0};
}

static _Noreturn void refuse_damage(const struct loading *loading)
{
    moving_fail("the snapshot %s is damaged or incomplete; use another", loading->path);
}

static void execute(struct loading *loading, bool composed)
{
    struct names_answer answer;
    moving_require_memory(composed);
    buffer_clear(&loading->reply);
    const char *failure = revival_execute(loading->names, buffer_span(&loading->command), loading->wall_ns,
                                          &loading->reply);
    if (failure != NULL)
        moving_fail("cannot load %s: %s", loading->path, failure);
    if (!names_answer_open(buffer_span(&loading->reply), &answer) ||
        (answer.error != NAMES_OK && answer.error != NAMES_LEASE_EXISTS))
        refuse_damage(loading);
    buffer_clear(&loading->command);
    loading->revision = answer.revision > loading->revision ? answer.revision : loading->revision;
}

static void load_leases(struct loading *loading, struct span leases)
{
    for (struct names_lease lease; names_take_lease(&leases, &lease);)
        execute(loading, names_compose_lease_grant(&loading->command, lease.id, lease.granted_ttl));
}

/* A lease that the file lacks was about to end, so it gets the shortest time. */
static void load_keys(struct loading *loading, struct span kvs)
{
    struct span rest = kvs;
    for (struct names_kv kv; names_take_kv(&rest, &kv);)
        if (kv.lease != 0)
            execute(loading, names_compose_lease_grant(&loading->command, kv.lease, NAMES_TTL_MIN));
    if (rest.size > 0)
        refuse_damage(loading);
    while (kvs.size > 0) {
        struct names_writer writer = names_begin_load(&loading->command, loading->revision);
        for (struct names_kv kv; loading->command.size < LOAD_BYTES && names_take_kv(&kvs, &kv);)
            names_write_kv(&writer, &kv);
        execute(loading, names_end(&writer));
    }
    if (moving_progress_due())
        moving_say("loading: %" PRIu64 " keys", revival_items(loading->names));
}

static void load_records(struct loading *loading, struct span records, enum etcd_snapshot_record kind)
{
    while (records.size > 0 && records.data[0] != 0) {
        const uint8_t *head = span_take(&records, ETCD_SNAPSHOT_RECORD_HEAD_SIZE);
        const uint8_t *body = head != NULL ? span_take(&records, load_u32(head + 1)) : NULL;
        if (body == NULL)
            refuse_damage(loading);
        if (head[0] == kind)
            (kind == ETCD_SNAPSHOT_KEYS ? load_keys : load_leases)(loading, span_of(body, load_u32(head + 1)));
    }
}

static void restore(struct loading *loading, struct span file, const struct new_cluster_wish *wish)
{
    uint32_t members = load_u32(file.data + ETCD_SNAPSHOT_MAGIC_SIZE);
    uint64_t tag = host_draw_seed();
    struct group_origin first = {.tag = tag,
                                 .hash_key = {hash_mix(tag, 1), hash_mix(tag, 2)},
                                 .birth_level = LEVEL_NEWEST,
                                 .founder_count = members > 0 && members <= DIRECTORY_MEMBERS_MAX ? members
                                                                                                  : NODES_USUAL,
                                 .name = "default",
                                 .protocol = protocol_find(wish->protocol != NULL ? wish->protocol : "raft"),
                                 .service = &kv_groups_service};
    for (uint32_t i = 0; i < first.founder_count; i++)
        first.founders[i] = i + 1;
    first.k = (first.founder_count - 1) / 2;
    struct group_origin names = first;
    names.group = 1;
    names.service = &names_service;
    memcpy(names.name, NAMES_GROUP, sizeof NAMES_GROUP);

    loading->revision = (int64_t)load_u64(file.data + ETCD_SNAPSHOT_MAGIC_SIZE + 4);
    moving_say("restoring etcd's keys as of revision %" PRId64, loading->revision);
    loading->names = reviver_empty(&names);
    struct span records = span_of(file.data + ETCD_SNAPSHOT_HEAD_SIZE,
                                  file.size - ETCD_SNAPSHOT_HEAD_SIZE - SHA256_SIZE);
    load_records(loading, records, ETCD_SNAPSHOT_LEASES);
    load_records(loading, records, ETCD_SNAPSHOT_KEYS);
    (void)new_cluster_write(wish, &(struct group_source){.first = reviver_empty(&first),
                                                         .at_one_point = true,
                                                         .later_names = &names,
                                                         .later_names_state = loading->names});
    moving_say("A snapshot has no users, so create them again.");
}

bool snapshot_restore(const char *path, const struct new_cluster_wish *wish, bool names_time)
{
    static const uint8_t bolt_magic[] = {0xed, 0xda, 0x0c, 0xed}; /* behind the header of a database's first page */
    struct span file = map_file(path);
    if (file.size > 0 && memcmp(file.data + 16, bolt_magic, sizeof bolt_magic) == 0)
        moving_fail("%s is a snapshot of etcd itself; restore it with etcd's tools, start that etcd, and use `lockstep "
                    "import --from etcd://HOST`",
                    path);
    if (file.size == 0 || memcmp(file.data, ETCD_SNAPSHOT_MAGIC, ETCD_SNAPSHOT_MAGIC_SIZE) != 0) {
        if (file.size > 0)
            munmap((void *)file.data, file.size);
        return false;
    }
    if (names_time)
        moving_fail("%s is a snapshot, which has one revision only; leave --at out", path);
    struct loading loading = {
        .path = path, .command.heap = moving_heap(), .reply.heap = moving_heap(), .wall_ns = clock_wall_ns()};
    uint8_t digest[SHA256_SIZE];
    if (file.size < ETCD_SNAPSHOT_BLOCK + SHA256_SIZE)
        refuse_damage(&loading);
    sha256(file.data, file.size - SHA256_SIZE, digest);
    if (memcmp(digest, file.data + file.size - SHA256_SIZE, SHA256_SIZE) != 0)
        refuse_damage(&loading);
    new_cluster_begin(wish);
    restore(&loading, file, wish);
    return true;
}
