/* Previews (front_preview.h), made by the functions that the front uses without them. */
#include "front/resp/core/front_preview.h"

#include "front/resp/core/front_wrapper.h"

/* Scripts and wrappers take their user along, and HIMPORT SET its fields. */
static bool is_plain(const struct preview *preview)
{
    const struct command_spec *spec = preview->spec;
    return spec != NULL && spec->kind != COMMAND_FRONT && command_arity_suits(spec, preview->words.count) &&
           !front_runs_script(spec) && !front_wrapper_encodes(spec->op) && spec->op != OP_HIMPORT_SET;
}

void preview_find_subcommand(struct preview *preview)
{
    if (!command_is_container(preview->spec))
        return;
    const struct command_spec *sub = command_find_sub(preview->spec, resp_argument(&preview->words, 1));
    if (sub != NULL && sub->kind != COMMAND_FRONT && sub->first_key != 0)
        preview->spec = sub;
}

/* `room` has no heap to grow in. */
static void lay_out(struct preview *preview, struct buffer *room)
{
    size_t at = room->size;
    if (front_encoded_size(&preview->words, 1) < room->capacity - at &&
        front_encode(room, preview->spec->op, 0, &preview->words, 1))
        preview->laid_out = span_from(buffer_span(room), at);
}

void front_preview(const struct connection *connection, struct span bytes, struct previews *out)
{
    const struct directory *directory = node_directory(connection->front->node);
    struct buffer room = {.data = out->laid_out, .capacity = sizeof out->laid_out};
    out->count = 0;
    if (connection->stall.reason != NULL || resp_parser_kept(&connection->parser) > 0)
        return; /* they will only be appended to what it has */
    for (uint32_t words = 0; out->count < PREVIEWS_MAX; out->count++) {
        struct preview *preview = &out->list[out->count];
        if (!resp_parse_whole(bytes, out->pieces + words, PREVIEW_WORDS_MAX - words, &preview->words))
            return;
        words += preview->words.count;
        bytes = span_from(bytes, preview->words.size);
        preview_begin(preview);
        if (is_plain(preview)) {
            preview->owner = front_owner(directory, preview->spec, &preview->words);
            lay_out(preview, &room);
        }
    }
}
