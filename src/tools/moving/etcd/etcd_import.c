/* Moves a running etcd into the name service (etcd_import.h). */
#include "tools/moving/etcd/etcd_import.h"

#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#include "tools/moving/etcd/etcd_pages.h"
#include "tools/moving/etcd/etcd_target.h"
#include "tools/moving/import.h"

enum { TXN_KEYS = 16, RESPONSES_MAX = 256 };
enum { IDLE_MS = 20 };

struct etcd_import {
    struct etcd_link source, watch;
    struct etcd_target target;
    int64_t followed;      /* all changes up to this revision of the source are in the cluster */
    int64_t changes, puts; /* that have been followed */
    uint64_t heard_ns;     /* when the watch last said something */
};

/* The read is linearizable, so its revision is at least that of every event so far. */
static struct etcd_census census_of_source(struct etcd_import *import, bool counts)
{
    struct etcd_census census = etcd_census(&import->source, counts);
    if (census.revision < import->followed)
        moving_fail("the source's revision has gone back from %" PRId64 " to %" PRId64
                    ", so it has been restored or has "
                    "lost its data",
                    import->followed, census.revision);
    return census;
}

/* ---- following ---- */

static void open_watch(struct etcd_import *import, int64_t from)
{
    Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
    create.key = create.range_end = etcd_all_keys();
    create.start_revision = from;
    request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    request.create_request = &create;
    etcd_link_open(&import->watch);
    grpc_begin(import->watch.client, "/etcdserverpb.Watch/Watch", import->watch.token, &request.base, true);
    import->heard_ns = uv_hrtime();
}

/* NULL if there is none now. A new watch repeats the last revision: etcd lets one begin at the very revision up to
 * which it has compacted, but may then leave out the deletions of that revision. */
static Etcdserverpb__WatchResponse *hear(struct etcd_import *import, int wait_ms)
{
    struct etcd_link *watch = &import->watch;
    struct span bytes;
    if (watch->client == NULL)
        open_watch(import, import->followed);
    enum grpc_news news = grpc_next(watch->client, wait_ms, &bytes, &watch->status);
    if (news == GRPC_END && !etcd_link_recover(watch))
        etcd_link_fail(watch, "/Watch");
    if (news != GRPC_RESPONSE)
        return NULL;
    Etcdserverpb__WatchResponse *response = etcd_link_decode(watch, &etcdserverpb__watch_response__descriptor, bytes);
    if (response->compact_revision != 0)
        moving_fail("the source has compacted its history up to revision %" PRId64
                    ", but the import has followed it only "
                    "to %" PRId64,
                    response->compact_revision, import->followed);
    if (response->canceled)
        moving_fail("the source has ended the import's watch: %s", response->cancel_reason);
    watch->failing_since_ns = 0;
    import->heard_ns = uv_hrtime();
    return response;
}

static void add_event(struct etcd_import *import, Mvccpb__Event *event, int64_t known)
{
    if (event->kv == NULL)
        moving_fail("the source has sent an event without a key");
    if (event->kv->mod_revision <= known)
        return;
    bool is_put = event->type == MVCCPB__EVENT__EVENT_TYPE__PUT;
    event->kv->version = is_put ? event->kv->version : 0;
    event->kv->lease = 0;
    etcd_target_add(&import->target, event->kv);
    import->followed = event->kv->mod_revision; /* a response has whole revisions */
    import->changes++;
    import->puts += is_put;
}

/* Repeats changes that have arrived, or that arrive within that time. True if more may be waiting. */
static bool follow_some(struct etcd_import *import, int wait_ms)
{
    Etcdserverpb__WatchResponse *responses[RESPONSES_MAX];
    size_t count = 0;
    int64_t before = import->changes;
    while (count < RESPONSES_MAX && import->changes - before < ETCD_LOAD_KEYS_MAX &&
           (responses[count] = hear(import, count == 0 ? wait_ms : 0)) != NULL) {
        int64_t known = import->followed;
        for (size_t i = 0; i < responses[count]->n_events; i++)
            add_event(import, responses[count]->events[i], known);
        count++;
    }
    if (import->changes > before)
        etcd_target_flush(&import->target, import->followed);
    for (size_t i = 0; i < count; i++)
        etcd_free(responses[i]);
    return count == RESPONSES_MAX || import->changes - before >= ETCD_LOAD_KEYS_MAX;
}

/* A watch that is silent although the source is ahead may be at a member that is cut off. */
static void check_watch(struct etcd_import *import, int64_t revision)
{
    if (revision <= import->followed)
        import->heard_ns = uv_hrtime();
    else if (uv_hrtime() - import->heard_ns > (uint64_t)ETCD_SILENCE_MS * NS_PER_MS)
        etcd_link_close(&import->watch);
}

static void follow_to(struct etcd_import *import, int64_t revision)
{
    while (import->followed < revision) {
        (void)follow_some(import, IDLE_MS);
        check_watch(import, revision);
        if (moving_progress_due())
            moving_say("catching up: at revision %" PRId64 " of %" PRId64, import->followed, revision);
    }
}

static void follow_until_switch(struct etcd_import *import)
{
    uint64_t asked_ns = uv_hrtime();
    import_ignore_early_enter();
    moving_say("following. To switch: stop the source's writers, then press Enter or `kill -USR1 %d`", (int)getpid());
    for (int64_t said = import->changes; !import_is_switch_asked();) {
        (void)follow_some(import, IDLE_MS);
        if (uv_hrtime() - asked_ns < NS_PER_S)
            continue;
        int64_t revision = census_of_source(import, false).revision;
        asked_ns = uv_hrtime();
        check_watch(import, revision);
        if (import->changes > said || revision > import->followed)
            moving_say("following: %" PRId64 " changes, %" PRId64 " revisions behind", said = import->changes,
                       revision > import->followed ? revision - import->followed : 0);
    }
}

/* ---- copying ---- */

/* Returns the revision of the last page. */
static int64_t copy_keys(struct etcd_import *import)
{
    struct etcd_pages pages = {.link = &import->source};
    int64_t copied = 0, revision = 0;
    for (Etcdserverpb__RangeResponse *page; (page = etcd_next_page(&pages)) != NULL;) {
        for (size_t i = 0; i < page->n_kvs; i++) {
            page->kvs[i]->lease = 0;
            etcd_target_add(&import->target, page->kvs[i]);
        }
        etcd_target_flush(&import->target, revision = page->header->revision);
        if (moving_progress_due())
            moving_say("copying: %" PRId64 " of %" PRId64 " keys", copied + (int64_t)page->n_kvs, copied + page->count);
        copied += (int64_t)page->n_kvs;
        etcd_free(page);
        for (int64_t before = -1; import->followed < revision && import->followed > before;) {
            before = import->followed;
            (void)follow_some(import, 0);
        }
    }
    moving_say("copied: keys %" PRId64, copied);
    return revision;
}

/* ---- switching ---- */

static void compare_counts(struct etcd_import *import)
{
    struct etcd_census source;
    do { /* the watch may pass the revision that was counted */
        source = census_of_source(import, true);
        int64_t puts = import->puts;
        follow_to(import, source.revision);
        if (import->followed > source.revision && import->puts > puts)
            moving_fail("the source still takes writes; stop its writers before the switch");
    } while (import->followed > source.revision);
    int64_t keys = etcd_census(&import->target.link, true).keys;
    if (keys != source.keys)
        moving_fail("the source has %" PRId64 " keys, but the cluster has %" PRId64 "; no other client may write to it",
                    source.keys, keys);
    moving_say("switching at revision %" PRId64 ": keys %" PRId64 ", changes followed %" PRId64 "; the counts agree",
               import->followed, keys, import->changes);
}

/* Loads up to TXN_KEYS keys of a lease again, now with their lease. */
static void attach_keys(struct etcd_import *import, int64_t lease, const ProtobufCBinaryData *keys, size_t count)
{
    Etcdserverpb__RangeRequest ranges[TXN_KEYS];
    Etcdserverpb__RequestOp ops[TXN_KEYS], *list[TXN_KEYS];
    Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
    request.success = list;
    for (size_t i = 0; i < count && i < TXN_KEYS; i++) {
        etcdserverpb__range_request__init(&ranges[i]);
        etcdserverpb__request_op__init(list[request.n_success++] = &ops[i]);
        ranges[i].key = keys[i];
        ops[i].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
        ops[i].request_range = &ranges[i];
    }
    Etcdserverpb__TxnResponse *response = etcd_link_ask(&import->source, "/etcdserverpb.KV/Txn", &request.base,
                                                        &etcdserverpb__txn_response__descriptor);
    for (size_t i = 0; i < response->n_responses; i++) {
        const Etcdserverpb__ResponseOp *op = response->responses[i];
        if (op->response_case == ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE && op->response_range->n_kvs == 1 &&
            op->response_range->kvs[0]->lease == lease)
            etcd_target_add(&import->target, op->response_range->kvs[0]);
    }
    etcd_target_flush(&import->target, 0);
    etcd_free(response);
}

/* A lease that ends in the source meanwhile is passed over, and the watch brings the deletion of its keys. Returns how
 * many leases there were. */
static int64_t move_leases(struct etcd_import *import)
{
    Etcdserverpb__LeaseLeasesResponse *leases = etcd_leases(&import->source);
    size_t count = leases->n_leases;
    for (size_t i = 0; i < count; i++) {
        Etcdserverpb__LeaseTimeToLiveRequest request = ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
        request.id = leases->leases[i]->id;
        request.keys = true;
        Etcdserverpb__LeaseTimeToLiveResponse *lease =
            etcd_link_ask(&import->source, "/etcdserverpb.Lease/LeaseTimeToLive", &request.base,
                          &etcdserverpb__lease_time_to_live_response__descriptor);
        if (lease->grantedttl > 0)
            etcd_grant(&import->target.link, request.id, lease->grantedttl);
        for (size_t at = 0; at < lease->n_keys; at += TXN_KEYS)
            attach_keys(import, request.id, lease->keys + at, lease->n_keys - at);
        etcd_free(lease);
        if (moving_progress_due())
            moving_say("moving the leases: %zu of %zu", i + 1, count);
    }
    etcd_free(leases);
    return (int64_t)count;
}

static void switch_over(struct etcd_import *import)
{
    compare_counts(import);
    int64_t puts = import->puts, leases = move_leases(import);
    follow_to(import, census_of_source(import, false).revision);
    if (import->puts > puts)
        moving_fail("the source still takes writes; stop its writers before the switch");
    /* Each lease that yet expires in the source makes a revision there, which a client may see. */
    etcd_target_flush(&import->target, import->followed + leases);
    moving_say("done: the cluster is ready at revision %" PRId64 "; leases: %" PRId64, import->target.revision, leases);
}

void etcd_import(const struct source *source, bool replace)
{
    struct etcd_import *import = moving_allocate(sizeof *import);
    import->source = import->watch = (struct etcd_link){
        .name = "the source",
        .where_hint = "--from must name a client port of etcd, with etcds:// if that has TLS",
        .login_hint =
            "--from etcd://USER@HOST:PORT must name a user who may read all keys, with its password in IMPORT_AUTH or as USER:PASSWORD",
        .addresses = source->addresses[0],
        .user = source->user[0] != '\0' ? source->user : "root",
        .password = source->password,
        .reach = source->reach,
        .patience_ns = source->patience_ns};
    struct etcd_census census = etcd_census(&import->source, true);
    etcd_target_open(&import->target, census, replace, source->patience_ns);
    moving_leaves("the cluster holds an incomplete copy; begin again with --replace");
    import->followed = census.revision;
    open_watch(import, import->followed + 1);
    follow_to(import, copy_keys(import));
    follow_until_switch(import);
    switch_over(import);
    moving_leaves(NULL);
    etcd_link_close(&import->source);
    etcd_link_close(&import->watch);
    etcd_link_close(&import->target.link);
}
