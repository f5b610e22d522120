/* How the protocols of this folder are drawn (trace/picture.h). */
#include "lessons/name/locating.h"
#include "lessons/name/resolution.h"
#include "trace/picture.h"

static void number(struct span name, int64_t value, struct text *out)
{
    if (span_equal(name, span_string("entity")))
        text_add_bytes(out, &(char){(char)('a' + (uint64_t)value % LOCATING_ENTITIES)}, 1);
    else
        locating_print_address((uint32_t)value, out);
}

static const struct picture_label locating_labels[] = {
    {"ENTITY", "{entity} moves"},    {"WHERE", "WHERE {entity}?"},  {"INVOKE", "INVOKE {entity}"},
    {"LOOKUP", "LOOKUP {entity}"},   {"INSERT", "INSERT {entity}"}, {"DELETE", "DELETE {entity}"},
    {"ADDRESS", "ADDRESS {address}"}, {"REGISTER", "REGISTER {entity}"}, {"VISIT", "VISIT {entity}"}, {0}};
const struct exhibit_picture locating_picture = {.labels = locating_labels, .shown = "e", .number = number};

const struct exhibit_picture agent_picture = {
    .labels = (const struct picture_label[]){{"ENTITY", "{entity} moves"},
                                             {"REQUEST", "REQUEST to {entity}"},
                                             {"DIRECT", "REQUEST to {entity}"},
                                             {"HERE", "REPLY from {entity}"},
                                             {0}},
    .shown = "e",
    .number = number,
};

/* The lectures write #<vu,cs> for the address of the node with that name. */
static void bulk(const struct message_type *type, struct span bytes, struct text *out)
{
    static const char *const words[] = {" first=", " second=", " third=", " others="};
    struct resolution_bulk read;
    int count = resolution_decode(bytes, CLERK_MEMBERS_MAX, &read);
    (void)type;
    if (count < 0)
        return;
    for (int i = 0; i < count || i == 0; i++) {
        text_add(out, i < 4 ? words[i] : "");
        text_add(out, count == 0 ? "" : read.steps[i].step.kind >= NAME_MISSING ? "no" : "#");
        resolution_print_path(read.path, count > 0 ? read.steps[i].step.rest : 0, out);
    }
}

static const struct picture_label labels[] = {{"RESOLVE", "RESOLVE {first}"},
                                              {"ANSWER others", "{first} {second} {third} {others}"},
                                              {"ANSWER third", "{first} {second} {third}"},
                                              {"ANSWER second", "{first} {second}"},
                                              {"ANSWER", "{first}"},
                                              {0}};
const struct exhibit_picture resolution_picture = {.labels = labels, .bulk = bulk};
