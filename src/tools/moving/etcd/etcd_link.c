/* A connection to a cluster that speaks etcd's API (etcd_link.h). */
#include "tools/moving/etcd/etcd_link.h"

#include <uv.h>

#include "admin/addresses.h"
#include "base/time.h"
#include "tools/common/moving.h"
#include "proto/admin.pb-c.h"

enum { PAUSE_MS = 100 };

static bool says(const struct etcd_link *link, const char *words)
{
    return strstr(link->status.text, words) != NULL;
}

void *etcd_link_decode(const struct etcd_link *link, const ProtobufCMessageDescriptor *response, struct span bytes)
{
    ProtobufCMessage *message = protobuf_c_message_unpack(response, NULL, bytes.size, bytes.data);
    const ProtobufCFieldDescriptor *header = protobuf_c_message_descriptor_get_field_by_name(response, "header");
    if (message == NULL || *(void **)(void *)((char *)message + header->offset) == NULL)
        moving_fail("%s at %s does not answer as etcd does", link->name, link->address);
    return message;
}

void etcd_free(void *response)
{
    protobuf_c_message_free_unpacked(response, NULL);
}

static void *call_once(struct etcd_link *link, const char *path, const ProtobufCMessage *request,
                       const ProtobufCMessageDescriptor *response)
{
    void *message = NULL;
    struct span bytes;
    enum grpc_news news;
    grpc_begin(link->client, path, link->token, request, false);
    while ((news = grpc_next(link->client, ETCD_SILENCE_MS, &bytes, &link->status)) == GRPC_RESPONSE)
        message = message != NULL ? message : etcd_link_decode(link, response, bytes);
    if (news == GRPC_SILENCE)
        link->status = (struct grpc_status){GRPC_UNAVAILABLE, "it does not answer"};
    if (link->status.code == GRPC_OK)
        return message;
    etcd_free(message);
    return NULL;
}

/* etcd's tokens expire, and end with every change of its users, so a new login may help. */
static bool may_pass(const struct etcd_link *link)
{
    enum grpc_code code = link->status.code;
    return code == GRPC_UNAVAILABLE || code == GRPC_DEADLINE_EXCEEDED || code == GRPC_CANCELLED ||
           says(link, "too many requests") || says(link, "context deadline exceeded") ||
           (link->token[0] != '\0' && (says(link, "invalid auth token") || says(link, "revision of auth store")));
}

static bool log_in(struct etcd_link *link)
{
    static const char path[] = "/etcdserverpb.Auth/Authenticate";
    Etcdserverpb__AuthenticateRequest request = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
    link->token[0] = '\0';
    if (link->password == NULL || link->password[0] == '\0')
        return true;
    request.name = (char *)(uintptr_t)link->user;
    request.password = (char *)(uintptr_t)link->password;
    Etcdserverpb__AuthenticateResponse *response = call_once(link, path, &request.base,
                                                             &etcdserverpb__authenticate_response__descriptor);
    if (response == NULL && may_pass(link))
        return false;
    if (response == NULL && !says(link, "authentication is not enabled"))
        etcd_link_fail(link, path);
    if (response != NULL)
        snprintf(link->token, sizeof link->token, "%s", response->token);
    etcd_free(response);
    return true;
}

void etcd_link_open(struct etcd_link *link)
{
    while (link->client == NULL) {
        while (link->untried == NULL || !addresses_next(&link->untried, link->address, sizeof link->address))
            link->untried = link->addresses;
        link->client = grpc_connect(link->address, link->reach, &link->status);
        link->has_connected |= link->client != NULL;
        if (link->client != NULL && log_in(link))
            return;
        if (link->status.code == GRPC_FAILED_PRECONDITION)
            moving_fail("%s", link->status.text);
        if (link->has_connected)
            (void)etcd_link_recover(link);
        else if (link->untried[0] == '\0' && says(link, GRPC_REFUSED))
            moving_fail("%s at %s: %s", link->name, link->address, link->status.text);
        else if (link->untried[0] == '\0')
            moving_fail("%s at %s: %s; %s", link->name, link->address, link->status.text, link->where_hint);
    }
}

void etcd_link_close(struct etcd_link *link)
{
    grpc_close(link->client);
    link->client = NULL;
}

bool etcd_link_recover(struct etcd_link *link)
{
    if (!may_pass(link))
        return false;
    etcd_link_close(link);
    if (link->failing_since_ns == 0) {
        link->failing_since_ns = uv_hrtime();
        moving_say("%s at %s: %s; trying again", link->name, link->address, link->status.text);
    }
    if (uv_hrtime() - link->failing_since_ns > (uint64_t)link->patience_ns)
        moving_fail("%s has not served for %" PRId64 " s (--patience): %s: %s", link->name,
                    link->patience_ns / NS_PER_S, link->address, link->status.text);
    uv_sleep(PAUSE_MS);
    return true;
}

void etcd_link_fail(const struct etcd_link *link, const char *path)
{
    bool login = says(link, "user name is empty") || says(link, "authentication failed") || says(link, "permission");
    moving_fail("%s at %s refuses %s: %s%s%s", link->name, link->address, strrchr(path, '/') + 1, link->status.text,
                login ? "; " : "", login ? link->login_hint : "");
}

void *etcd_link_call(struct etcd_link *link, const char *path, const ProtobufCMessage *request,
                     const ProtobufCMessageDescriptor *response)
{
    etcd_link_open(link);
    void *message = call_once(link, path, request, response);
    if (message != NULL || !may_pass(link))
        link->failing_since_ns = 0;
    return message;
}

void *etcd_link_try(struct etcd_link *link, const char *path, const ProtobufCMessage *request,
                    const ProtobufCMessageDescriptor *response)
{
    void *message;
    do
        message = etcd_link_call(link, path, request, response);
    while (message == NULL && etcd_link_recover(link));
    return message;
}

void *etcd_link_ask(struct etcd_link *link, const char *path, const ProtobufCMessage *request,
                    const ProtobufCMessageDescriptor *response)
{
    void *message = etcd_link_try(link, path, request, response);
    if (message == NULL)
        etcd_link_fail(link, path);
    return message;
}
