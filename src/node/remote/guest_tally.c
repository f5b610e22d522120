/* What the scripts of guests report (struct service_tally). Their commands count where they are executed. A denial goes
 * to the guest, just before the answer, because only that node knows the client. */
#include "node/remote/remote_internal.h"
#include "service/users/user.h"

static const struct service_tally *own(void *node)
{
    return &((struct node *)node)->doors[0].tally;
}

static void command(void *node, uint16_t op, bool executed, bool failed)
{
    if (own(node)->command != NULL)
        own(node)->command(own(node)->context, op, executed, failed);
}

static void error(void *node, struct span beginning)
{
    if (own(node)->error != NULL)
        own(node)->error(own(node)->context, beginning);
}

static int64_t clock_ns(void *node, uint16_t op)
{
    return own(node)->clock_ns != NULL ? own(node)->clock_ns(own(node)->context, op) : 0;
}

static int64_t slow_ns(void *node)
{
    return own(node)->slow_ns != NULL ? own(node)->slow_ns(own(node)->context) : INT64_MAX;
}

static void slow(void *node, struct span whole, int64_t took_ns)
{
    if (own(node)->slow != NULL)
        own(node)->slow(own(node)->context, whole, took_ns);
}

static void keys(void *node, struct span common)
{
    if (own(node)->keys != NULL)
        own(node)->keys(own(node)->context, common);
}

/* A script can catch the error and go on, so their number is limited. */
static void denied(void *node, struct span user, unsigned kind, struct span object)
{
    enum { DENIALS_BYTES_MAX = 64 << 10, OBJECT_BYTES_MAX = 4 << 10 };
    struct buffer *denials = &remotes_of(node)->denials, both = {.heap = denials->heap};
    if (denials->size < DENIALS_BYTES_MAX && buffer_append(&both, user.data, user.size) &&
        (object.size == 0 ||
         buffer_append(&both, object.data, object.size < OBJECT_BYTES_MAX ? object.size : OBJECT_BYTES_MAX)))
        line_record_append(
            denials,
            &(struct line_record){.kind = RECORD_DENIAL, .who = kind, .value = user.size, .bytes = buffer_span(&both)});
    buffer_free(&both);
}

struct service_tally guest_tally(struct node *node)
{
    remotes_of(node)->denials.heap = node->heap;
    return (struct service_tally){node, command, error, denied, clock_ns, slow_ns, slow, keys};
}

void remote_hears_denial(struct node *node, const struct line_record *record)
{
    struct span object = record->bytes;
    const uint8_t *user = span_take(&object, record->value);
    if (user != NULL && record->who <= DENIED_CHANNEL && own(node)->denied != NULL)
        own(node)->denied(own(node)->context, span_of(user, record->value), record->who, object);
}
