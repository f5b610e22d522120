/* Fetching the keys of a pipeline's next reads from memory at once (front_foresee.h). A group does that for the
 * commands of a batch, but a part looks keys up one by one, and each would wait for its own cache misses.
 *
 * This only guesses, from bytes that nobody has checked yet: a wrong guess costs a little time, and changes nothing. */
#include "front/resp/core/front_foresee.h"

#include "front/resp/core/front_internal.h"
#include "node/node_copy.h"

enum { DIGITS_MAX = 3 }; /* so the words that are looked at are short */

/* Takes a line such as "$12". */
static bool take_count(struct span *input, uint8_t sign, size_t *out)
{
    size_t at = 1;
    if (input->size == 0 || input->data[0] != sign)
        return false;
    for (*out = 0; at < input->size && at <= DIGITS_MAX && input->data[at] >= '0' && input->data[at] <= '9'; at++)
        *out = 10 * *out + (size_t)(input->data[at] - '0');
    return at < input->size && input->data[at] == '\r' && span_take(input, at + 2) != NULL;
}

/* Takes a command, and gives its first argument. */
static bool take_command(struct span *input, struct span *key)
{
    size_t count, size;
    if (!take_count(input, '*', &count) || count < 2)
        return false;
    for (size_t place = 0; place < count; place++) {
        const uint8_t *word = take_count(input, '$', &size) ? span_take(input, size + 2) : NULL;
        if (word == NULL)
            return false;
        if (place == 1)
            *key = span_of(word, size);
    }
    return true;
}

static void foresee(const struct connection *connection, const struct span *keys, uint32_t count)
{
    struct front *front = connection->front;
    if (count < 2)
        return;
    const struct directory *directory = node_directory(front->node);
    uint32_t group = route_group_of_key(directory, keys[0]);
    buffer_clear(&front->other);
    for (uint32_t i = 0; i < count; i++) {
        size_t at = front->other.size;
        if (route_group_of_key(directory, keys[i]) == group && access_compose(&front->other, OP_GET, &keys[i], 1))
            store_u16(front->other.data + at + COMMAND_FLAGS_AT, connection->caller.db);
    }
    node_copy_foresee(front->node, group, buffer_span(&front->other));
}

void front_foresee_keys(struct connection *connection, struct span input)
{
    struct span keys[SERVICE_FORESEEN];
    uint32_t count = 0;
    while (count < SERVICE_FORESEEN && take_command(&input, &keys[count]))
        count++;
    foresee(connection, keys, count);
}

bool front_foresees_all(const struct front *front)
{
    return (front->parts.attending & front->parts.with_foresee) != 0;
}

void front_foresee_inputs(const struct connection *first, struct span *inputs, uint32_t count)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < count && found < SERVICE_FORESEEN; i++) {
        struct span input = inputs[i];
        found += take_command(&input, &inputs[found]);
    }
    foresee(first, inputs, found);
}
