/* Pages of keys (etcd_pages.h). */
#include "tools/moving/etcd/etcd_pages.h"

#include "tools/moving/etcd/etcd_target.h"
#include "tools/common/moving.h"

enum { PAGE_KEYS_FIRST = 128, PAGE_KEYS_MAX = 1 << 16, PAGE_BYTES = 8 << 20 };

/* etcd counts all remaining keys for each page, so pages grow as far as the sizes of the values allow. */
static int64_t next_limit(int64_t limit, size_t bytes)
{
    if (bytes > PAGE_BYTES)
        return (limit + 1) / 2;
    return bytes < PAGE_BYTES / 2 && limit < PAGE_KEYS_MAX ? 2 * limit : limit;
}

/* Large values may follow small ones, and make a page that the source refuses to send, or takes too long to build. */
static Etcdserverpb__RangeResponse *ask_page(struct etcd_link *source, Etcdserverpb__RangeRequest *request)
{
    static const char path[] = "/etcdserverpb.KV/Range";
    Etcdserverpb__RangeResponse *page;
    while ((page = etcd_link_call(source, path, &request->base, &etcdserverpb__range_response__descriptor)) == NULL) {
        bool is_too_large = source->status.code == GRPC_RESOURCE_EXHAUSTED && request->limit > 1;
        if (!etcd_link_recover(source) && !is_too_large)
            etcd_link_fail(source, path);
        request->limit = request->limit > PAGE_KEYS_FIRST ? PAGE_KEYS_FIRST : (request->limit + 1) / 2;
    }
    return page;
}

Etcdserverpb__RangeResponse *etcd_next_page(struct etcd_pages *pages)
{
    if (pages->is_over)
        return NULL;
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    request.key = pages->from.size > 0 ? (ProtobufCBinaryData){pages->from.size, pages->from.data} : etcd_all_keys();
    request.range_end = etcd_all_keys();
    request.revision = pages->revision;
    request.limit = pages->limit > 0 ? pages->limit : PAGE_KEYS_FIRST;
    Etcdserverpb__RangeResponse *page = ask_page(pages->link, &request);
    buffer_free(&pages->from);
    pages->is_over = !page->more || page->n_kvs == 0;
    if (!pages->is_over) {
        moving_append(&pages->from, etcd_span(page->kvs[page->n_kvs - 1]->key));
        moving_append(&pages->from, span_of("", 1));
        pages->limit = next_limit(request.limit, protobuf_c_message_get_packed_size(&page->base));
    }
    return page;
}
