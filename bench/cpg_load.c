/* A load for closed process groups. It knows the interface of libcpg and nothing else, so it is linked with Corosync's
 * library or with ours. One is started on each node; they begin when all have joined.
 *
 *   cpg_load flood MEMBERS agreed|safe SECONDS [BYTES]   each keeps WINDOW messages on their way
 *   cpg_load relay MEMBERS agreed|safe SECONDS [BYTES]   one is on its way: who delivers it and is next sends another
 *   cpg_load watch MEMBERS GROUPS                        joins that many groups, and tells of each change of the last
 *
 * flood and relay print deliveries in all and a second, the time from sending to delivery at another member (so all
 * must run on one machine), and a hash of the order of deliveries, which must be the same at all. */
#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include <corosync/cpg.h>

enum { MESSAGE_SIZE_MAX = 1 << 16, WINDOW = 256, SAMPLES_MAX = 1 << 20, WARM_NS = 100000000, PATIENCE_S = 30 };

struct message {
    int64_t sent_ns;
    uint64_t last; /* 1: its sender sends no more */
    char rest[MESSAGE_SIZE_MAX - 16];
};

static struct {
    bool relay, watch, sent_last;
    cpg_guarantee_t guarantee;
    unsigned self, wanted, members, before; /* `before`: the node whose message makes it this one's turn */
    unsigned may_send, lasts;
    int64_t from_ns, until_ns, now_ns;
    uint64_t seen, counted, order;
    int64_t samples[SAMPLES_MAX];
    size_t sample_count, size;
} load;

static int64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

static void must(cs_error_t result, const char *what)
{
    if (result == CS_OK)
        return;
    fprintf(stderr, "cpg_load: %s: error %d\n", what, (int)result);
    exit(1);
}

static void deliver(cpg_handle_t handle, const struct cpg_name *group, uint32_t node, uint32_t pid, void *bytes,
                    size_t size)
{
    (void)handle, (void)group, (void)pid;
    struct message head;
    must(size == load.size ? CS_OK : CS_ERR_MESSAGE_ERROR, "a message of another size");
    memcpy(&head, bytes, offsetof(struct message, rest));
    load.order = (load.order ^ (uint64_t)head.sent_ns ^ node) * UINT64_C(0x100000001b3);
    load.lasts += head.last != 0;
    load.may_send += node == (load.relay ? load.before : load.self);
    if (load.seen++ % 16 == 0 || load.relay)
        load.now_ns = now_ns();
    if (load.now_ns < load.from_ns || load.now_ns >= load.until_ns)
        return;
    load.counted++;
    if (node != load.self && (load.relay || load.seen % 16 == 1) && load.sample_count < SAMPLES_MAX)
        load.samples[load.sample_count++] = load.now_ns - head.sent_ns;
}

static void changed(cpg_handle_t handle, const struct cpg_name *group, const struct cpg_address *members, size_t count,
                    const struct cpg_address *left, size_t left_count, const struct cpg_address *joined,
                    size_t joined_count)
{
    (void)handle, (void)group, (void)members, (void)left, (void)joined, (void)joined_count;
    load.members = (unsigned)count;
    if (load.watch)
        printf("members=%zu at_ns=%" PRId64 "\n", count, now_ns());
    else
        must(left_count == 0 || load.lasts == load.wanted ? CS_OK : CS_ERR_INTERRUPT, "a member has left");
}

static cpg_handle_t join(unsigned number, cpg_callbacks_t *callbacks)
{
    cpg_handle_t handle;
    struct cpg_name name = {0};
    name.length = (uint32_t)snprintf(name.value, sizeof name.value, "load-%u", number);
    must(cpg_initialize(&handle, callbacks), "cpg_initialize");
    cs_error_t result;
    while ((result = cpg_join(handle, &name)) == CS_ERR_TRY_AGAIN)
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    must(result, "cpg_join");
    return handle;
}

/* False: the library has no room. */
static bool send_all(cpg_handle_t handle)
{
    static struct message message;
    for (; load.may_send > 0 && !load.sent_last; load.may_send--) {
        message.sent_ns = now_ns();
        message.last = message.sent_ns >= load.until_ns || load.lasts > 0;
        cs_error_t result = cpg_mcast_joined(handle, load.guarantee, &(struct iovec){&message, load.size}, 1);
        if (result == CS_ERR_TRY_AGAIN)
            return false;
        must(result, "cpg_mcast_joined");
        load.sent_last = message.last != 0;
    }
    return true;
}

static int ascending(const void *a, const void *b)
{
    int64_t one = *(const int64_t *)a, other = *(const int64_t *)b;
    return (one > other) - (one < other);
}

static void run(cpg_handle_t handle, double seconds)
{
    load.before = load.self == 1 ? load.wanted : load.self - 1;
    load.may_send = load.relay ? load.self == 1 : WINDOW;
    while (load.members < load.wanted)
        must(cpg_dispatch(handle, CS_DISPATCH_ONE), "cpg_dispatch");
    load.from_ns = now_ns() + WARM_NS;
    load.until_ns = load.from_ns + (int64_t)(seconds * 1e9);
    while (load.lasts < load.wanted) {
        if (send_all(handle))
            must(cpg_dispatch(handle, CS_DISPATCH_ONE), "cpg_dispatch");
        else
            nanosleep(&(struct timespec){.tv_nsec = 50000}, NULL);
        must(cpg_dispatch(handle, CS_DISPATCH_ALL), "cpg_dispatch");
    }
    qsort(load.samples, load.sample_count, sizeof *load.samples, ascending);
    printf("seen=%" PRIu64 " rate=%.0f p50_us=%.1f p99_us=%.1f order=%" PRIu64 "\n", load.seen,
           (double)load.counted / seconds, (double)load.samples[load.sample_count / 2] / 1e3,
           (double)load.samples[load.sample_count * 99 / 100] / 1e3, load.order);
}

int main(int argc, char **argv)
{
    load.watch = argc == 4 && strcmp(argv[1], "watch") == 0;
    load.relay = argc >= 5 && strcmp(argv[1], "relay") == 0;
    load.size = argc > 5 ? (size_t)atoi(argv[5]) : 1024;
    if ((!load.watch && !load.relay && !(argc >= 5 && strcmp(argv[1], "flood") == 0)) || argc > 6 ||
        load.size < offsetof(struct message, rest) || load.size > MESSAGE_SIZE_MAX) {
        fprintf(
            stderr,
            "usage: cpg_load flood|relay MEMBERS agreed|safe SECONDS [BYTES]\n       cpg_load watch MEMBERS GROUPS\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    alarm(PATIENCE_S + (load.watch ? 0 : (unsigned)atoi(argv[4]))); /* so that nobody waits for it for ever */
    load.wanted = (unsigned)atoi(argv[2]);
    load.guarantee = strcmp(argv[3], "safe") == 0 ? CPG_TYPE_SAFE : CPG_TYPE_AGREED;
    for (int more = load.watch ? atoi(argv[3]) - 1 : 0; more > 0; more--)
        join((unsigned)more, &(cpg_callbacks_t){0});
    cpg_handle_t handle = join(0, &(cpg_callbacks_t){deliver, changed});
    must(cpg_local_get(handle, &load.self), "cpg_local_get");
    if (load.watch)
        must(cpg_dispatch(handle, CS_DISPATCH_BLOCKING), "cpg_dispatch");
    else
        run(handle, atof(argv[4]));
    must(cpg_finalize(handle), "cpg_finalize");
    return 0;
}
