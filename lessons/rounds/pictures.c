/* How the protocols of this folder are drawn (trace/picture.h). */
#include "contract/text.h"
#include "lessons/rounds/cells.h"
#include "lessons/rounds/signed_chain.h"
#include "trace/picture.h"

static void add_cells(struct span bulk, struct text *out)
{
    const char *before = " cells=";
    for (const uint8_t *bytes; (bytes = span_take(&bulk, CELL_SIZE)) != NULL; before = ",") {
        struct cell cell = cell_decode(bytes);
        text_add(out, before);
        if (cell.known)
            text_add_u64(out, cell.value);
        else
            text_add(out, "?");
    }
}

/* A value and who has signed it: "7:1:3". */
static void add_chains(struct span bulk, struct text *out)
{
    const char *before = " cells=";
    for (struct signed_chain chain; signed_chain_next(&bulk, &chain); before = ",") {
        text_add(out, before);
        text_add_u64(out, chain.value);
        for (uint32_t i = 0; i < chain.count; i++) {
            text_add(out, ":P");
            text_add_u64(out, chain.places[i] + 1u);
        }
    }
}

static void rounds_bulk(const struct message_type *type, struct span bulk, struct text *out)
{
    (strcmp(type->name, "SIGNED") == 0 ? add_chains : add_cells)(bulk, out);
}

const struct exhibit_picture rounds_picture = {
    .labels = LABELS({"VALUE known=0", "VALUE ?"}, {"VALUE", "VALUE {value}"}, {"VECTOR", "VECTOR ({cells})"},
                     {"PROPOSAL", "ROUND {round}: ({cells})"}, {"RELAY", "ROUND {round}: ({cells})"},
                     {"SIGNED", "SIGNED {cells}"}, {"DECIDED", "DECIDED {value}"}, {"decided", "-> DECIDED"}),
    .periodic = true,
    .digits_max = 3,
    .bulk = rounds_bulk,
};

const struct exhibit_picture two_generals_picture = {
    .letter = "G",
    .labels = LABELS({"LETTER", "LETTER {number} of {bound}"}, {"attacks", "-> DECIDED, to attack"}),
    .periodic = true,
};
