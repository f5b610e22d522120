/* Reading the command of a step (TX_STEP in tx_words.h). */
#include "service/kv/tx/tx_driven.h"
#include "service/kv/tx/tx_internal.h"

static bool head_open(struct span head, struct tx_step *out)
{
    bool is_driven = head.size == TX_HEAD_SIZE + TX_DRIVEN_SIZE;
    out->manner = is_driven ? head.data[TX_HEAD_SIZE] | TX_DRIVEN : 0;
    out->time_ms = is_driven ? (int64_t)load_u64(head.data + TX_HEAD_SIZE + 1) : 0;
    return tx_head_load(is_driven ? span_of(head.data, TX_HEAD_SIZE) : head, &out->head);
}

bool step_open(const struct command *command, struct tx_step *out)
{
    struct span head = {0};
    out->commands = command->arguments;
    out->count = command->argc - TX_STEP_ARGUMENTS;
    return command->op == OP_TX_STEP && argument_next(&out->commands, &head) && head_open(head, out) &&
           argument_next(&out->commands, &out->others) && argument_next(&out->commands, &out->watched) &&
           argument_next(&out->commands, &out->parcel);
}
