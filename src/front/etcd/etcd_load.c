/* The method by which `lockstep import` loads the keys of an etcd (proto/import.proto). */
#include "front/etcd/etcd_front.h"
#include "proto/import.pb-c.h"
#include "service/names/names_request.h"

static void take_load(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Lockstep__LoadRequest *request = (const Lockstep__LoadRequest *)message;
    struct names_writer writer = names_begin_load(&call->front->command, request->revision);
    for (size_t i = 0; i < request->n_kvs; i++) {
        const Mvccpb__KeyValue *kv = request->kvs[i];
        names_write_kv(&writer, &(struct names_kv){etcd_span(kv->key), etcd_span(kv->value), kv->create_revision,
                                                   kv->mod_revision, kv->version, kv->lease});
    }
    etcd_call_ask_composed(call, names_end(&writer), ETCD_UPDATE, etcd_respond_with_header);
}

const struct etcd_method etcd_load_methods[] = {
    {.path = "/lockstep.Import/Load",
     .request = &lockstep__load_request__descriptor,
     .response = &lockstep__load_response__descriptor,
     .take = take_load},
    {.path = NULL},
};
