/* What happens around the function of every command, also of one inside another. The table of those functions lies
 * above all commands, in kv.c, and the state leads to it. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/kv_import.h"
#include "service/kv/limits/kv_meter.h"

/* False after an answered error. */
static bool admit(struct kv_call *call)
{
    enum { GROWTH = 4 }; /* of a command's bytes when they become items */
    uint64_t bytes_max = kv_call_data_max(call);
    bool grows = (call->spec->flags & CMD_DENYOOM) != 0;
    /* What frees or only renames may pass the limit a little. */
    call->bytes_max = grows ? bytes_max : bytes_max + bytes_max / 8;
    if (grows && call->kv->bytes > bytes_max)
        return !kv_call_failed(call, KV_ERROR_MEMORY);
    if (call->kv->meter.running && !kv_meter_admits(call))
        return !kv_call_failed(call, KV_ERROR_MEMORY);
    uint64_t bytes = GROWTH * (uint64_t)call->rest.size;
    return call->spec->op < OP_TYPES_FIRST ||
           (bytes <= call->kv->admitted_max && kv_store_has_room(call->kv, bytes + KV_ROOM_MIN)) ||
           !kv_call_failed(call, KV_ERROR_MEMORY);
}

/* An internal op has no summary. DBSIZE is left out because the probes of every dashboard use it. */
static void count_command(struct kv_call *call)
{
    struct service_commands *commands = &call->kv->figures.commands;
    if (call->spec->summary != NULL && call->spec->op != OP_DBSIZE)
        *(call->read ? &commands->reads : &commands->updates) += 1;
}

void kv_execute(struct kv_call *call, const struct command *command)
{
    unsigned flags = call->typed ? command->flags : 0;
    call->command = command;
    call->kv->change_counted = false;
    call->rest = command->arguments;
    call->argc = command->argc;
    call->db = flags & KV_FLAG_DATABASE;
    call->resp3 = (flags & KV_FLAG_RESP3) != 0;
    call->reply_begin = kv_answer_position(call);
    kv_function function = call->kv->function_of(call);
    if (function == NULL || (kv_is_importing(call->kv) && kv_import_refuses(call)) ||
        (call->kv->overlay != NULL && !call->kv->overlay->admits(call)))
        return;
    count_command(call);
    if (call->spec->parent != 0) {
        (void)kv_call_next(call);
        call->argc--;
    }
    if (!admit(call))
        return;
    bool only_reads = call->spec->kind == COMMAND_READ;
    if (only_reads && call->built_max > call->room_end)
        call->built_max = call->room_end;
    if (call->kv->telling.wanted != 0)
        kv_notice_execute(call, function);
    else
        function(call);
    if (only_reads)
        (void)kv_answer_fits(call);
}
