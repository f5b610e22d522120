/* EVALSHA and SCRIPT EXISTS of a script that only some shards have seen (all_shards.h).
 *
 * EVAL leaves its script in the shard that ran it. The first EVALSHA for another shard finds it there, and loads it
 * into all groups. Every node has a copy of `default`, so from then on it sees without asking that the script is
 * loaded. A gateway has no copy, so it asks `default`, and believes the answer for a second.
 *
 * So a script that is loaded in `default` is not fetched for a group that lacks it after a crash.
 * SCRIPT EXISTS denies such a script, and its client then loads it again. */
#include "base/crc32c.h"
#include "base/time.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/shards/all_shards.h"
#include "front/resp/shards/shards_state.h"
#include "node/capabilities.h"
#include "service/kv/script/script_driven.h"

static bool has_here(struct front *front, uint32_t group, uint16_t op, const struct span *words, uint32_t count,
                     const char *yes)
{
    buffer_clear(&front->other);
    buffer_clear(&front->text);
    return access_compose(&front->other, op, words, count) &&
           node_read_local(front->node, group, buffer_span(&front->other), &front->text) &&
           span_equal(buffer_span(&front->text), span_string(yes));
}

/* Of an EVALSHA, alone or under ONCE and GUARD. */
static struct span sha_of(const struct front_call *call)
{
    struct front_call inner = front_innermost(call);
    return call_argument(&inner, 1);
}

static uint32_t crc_of(const struct front_call *call)
{
    struct span sha = sha_of(call);
    return crc32c(0, sha.data, sha.size);
}

static struct loaded_script *memory_of(const struct front_call *call)
{
    struct front *front = call->front;
    return &shards_of(front)->loaded_scripts[crc_of(call) % (sizeof shards_of(front)->loaded_scripts /
                                                             sizeof *shards_of(front)->loaded_scripts)];
}

void shard_scripts_forget(struct front *front)
{
    memset(shards_of(front)->loaded_scripts, 0, sizeof shards_of(front)->loaded_scripts);
}

bool shard_script_may_be_missing(const struct front_call *call)
{
    struct front *front = call->front;
    if (!front_keys_are_spread(front) || call->connection->errand != NULL)
        return false;
    struct front_call inner = front_innermost(call);
    if (inner.spec->op != OP_EVALSHA && inner.spec->op != OP_EVALSHA_RO)
        return false;
    if (!node_can(front->node)->keep_data)
        return memory_of(call)->crc != crc_of(call) || memory_of(call)->until_ns <= front->now_ns;
    struct span words[] = {span_string("exists"), sha_of(call)};
    if (has_here(front, 0, OP_SCRIPT_IS_LOADED, &words[1], 1, ":1\r\n"))
        return false;
    /* Another shard may run a script that declares no keys, or one for which values travel (tx/tx_plan.c). */
    struct key_owner owner = front_owner(node_directory(front->node), inner.spec, &inner.words);
    return owner.key.data == NULL || owner.other != owner.group || front_multi_open(call->connection) ||
           !node_hosts(front->node, owner.group) ||
           !has_here(front, owner.group, OP_SCRIPT_EXISTS, words, 2, "*1\r\n:1\r\n");
}

/* Whatever has failed, the command itself gets its answer from its shard. */
static enum front_outcome go_on(struct front_call *call)
{
    return call->connection->errand->at_last(call);
}

/* In one MULTI, ioredis sends a script with EVAL the first time, and with EVALSHA from then on. */
static bool find_queued_source(const struct front_call *call, struct span *source)
{
    if (!front_multi_open(call->connection))
        return false;
    struct span queued = buffer_span(&call->connection->transaction->queued);
    for (struct command command; command_next(&queued, &command);) {
        while (command_unwrap(&command, &command))
            ;
        if (command.op == OP_SCRIPT_LOAD)
            (void)argument_next(&command.arguments, source);
        if ((command.op == OP_EVAL || command.op == OP_EVAL_RO || command.op == OP_SCRIPT_LOAD) &&
            argument_next(&command.arguments, source) && script_has_sha(*source, sha_of(call)))
            return true;
    }
    return false;
}

static bool find_shown_source(const struct errand *errand, struct span *source)
{
    for (uint32_t i = 0; i < errand->count; i++) {
        if (errand->parts[i].answer.data[0] != '$')
            continue;
        *source = resp_content(buffer_span(&errand->parts[i].answer));
        return true;
    }
    return false;
}

static enum front_outcome shown(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    struct span words[2] = {span_string("load")};
    if (!find_shown_source(errand, &words[1]) && !find_queued_source(call, &words[1]))
        return go_on(call);
    buffer_clear(&errand->command);
    (void)access_compose(&errand->command, OP_SCRIPT_LOAD, words, 2);
    return all_shards_ask(call, false, go_on);
}

static enum front_outcome search(struct front_call *call, front_control *then)
{
    struct span words[] = {span_string("show"), sha_of(call)};
    if (!all_shards_begin(call->connection, true))
        return FRONT_STALL;
    call->connection->errand->at_last = then;
    (void)access_compose(&call->connection->errand->command, OP_SCRIPT_SHOW, words, 2);
    return all_shards_ask(call, true, shown);
}

static enum front_outcome default_answered(struct front_call *call)
{
    const struct errand *errand = call->connection->errand;
    front_control *then = errand->at_last;
    struct span answer = buffer_span(&errand->parts[0].answer);
    if (span_equal(answer, span_string(":1\r\n")))
        *memory_of(call) = (struct loaded_script){crc_of(call), call->front->now_ns + NS_PER_S};
    if (!span_equal(answer, span_string(":0\r\n")))
        return go_on(call);
    errand_free(call->connection);
    return search(call, then);
}

enum front_outcome shard_script_spread(struct front_call *call, front_control *then)
{
    if (node_can(call->front->node)->keep_data)
        return search(call, then);
    if (!errand_begin(call->connection, &(uint32_t){0}, 1))
        return FRONT_STALL;
    call->connection->errand->at_last = then;
    (void)access_compose(&call->connection->errand->command, OP_SCRIPT_IS_LOADED, (struct span[]){sha_of(call)}, 1);
    return errand_ask(call, true, default_answered);
}

/* ---- SCRIPT EXISTS ----
 *
 * The reply is built in the first part's `kept`. It has this digit where `default` is yet to say whether it has loaded
 * a script that another group lacks. */
enum { IN_DOUBT = '?' };

static uint8_t *first_doubt(const struct errand *errand)
{
    return memchr(errand->parts[0].kept.data, IN_DOUBT, errand->parts[0].kept.size);
}

static front_control doubt_answered;

static enum front_outcome ask_about_doubt(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    const struct buffer *reply = &errand->parts[0].kept;
    const uint8_t *doubt = first_doubt(errand);
    if (doubt == NULL) {
        connection_answer_new(call->connection, buffer_span(reply));
        return FRONT_DONE;
    }
    uint32_t later = (uint32_t)((size_t)(reply->data + reply->size - doubt) / strlen(":0\r\n"));
    buffer_clear(&errand->command);
    (void)access_compose(&errand->command, OP_SCRIPT_IS_LOADED,
                         (struct span[]){call_argument(call, call->words.count - 1 - later)}, 1);
    return errand_ask(call, true, doubt_answered);
}

static enum front_outcome doubt_answered(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    struct span answer = buffer_span(&errand->parts[0].answer);
    if (answer.data[0] == '-')
        return front_refuse_with(call, answer);
    *first_doubt(errand) = span_equal(answer, span_string(":1\r\n")) ? '0' : '1';
    errand->then = ask_about_doubt; /* in a later turn, since a weak read is answered at once and would recurse */
    return front_postpone(call->connection, call->front->now_ns + 1);
}

enum front_outcome shard_scripts_exist(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    struct span of_default = buffer_span(&errand->parts[0].answer);
    struct buffer *reply = &errand->parts[0].kept;
    if (!buffer_append(reply, of_default.data, of_default.size))
        return front_refuse(call, "OOM no memory left for the answer");
    for (struct errand_part *part = errand->parts + 1; part < errand->parts + errand->count; part++) {
        part->settled = true;
        for (size_t at = 0; at < reply->size && at < part->answer.size; at++)
            if (part->answer.data[at] != of_default.data[at])
                reply->data[at] = of_default.data[at] == '1' ? IN_DOUBT : '1';
    }
    return ask_about_doubt(call);
}
