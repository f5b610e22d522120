/* The public keys with which etcd's front checks the tokens of logins (front/etcd/auth/token.h). The service only keeps
 * them, in the order in which they were last added. */
#include "service/names/names_state.h"

static void add(struct names *names, uint64_t place, struct span key)
{
    struct items *attached = names_row(names, ROW_ATTACHED);
    uint64_t end = place;
    for (struct item item; names_note_at(names, end, NOTE_SIGNER, &item);) {
        if (span_equal(item.value, key))
            items_erase(attached, end, 1);
        else
            end++;
    }
    struct item last;
    bool has_last = end > place && names_note_at(names, end - 1, NOTE_SIGNER, &last);
    struct item_key newest = names_note_key(NOTE_SIGNER, (struct span){0});
    item_key_add(&newest, has_last ? item_key_number(last.key, 0, 8) + 1 : 0, 8);
    items_insert(attached, end, &newest, key);
    if (end - place == NAMES_SIGNERS_MAX)
        items_erase(attached, place, 1);
}

enum names_error names_signers(struct names_call *call)
{
    struct names *names = call->names;
    const struct span key = call->argument.rest;
    if (!names->takes_steps || (key.size > 0 && (call->delivery->read || key.size != NAMES_SIGNER_SIZE)))
        return NAMES_MALFORMED;
    const struct item_key first = names_note_key(NOTE_SIGNER, (struct span){0});
    uint64_t place;
    (void)items_search(names_row(names, ROW_ATTACHED), &first, &place, NULL);
    if (key.size > 0)
        add(names, place, key);
    uint8_t *to;
    for (struct item item; names_note_at(names, place, NOTE_SIGNER, &item); place++)
        if ((to = names_reply(call, item.value.size)) != NULL)
            memcpy(to, item.value.data, item.value.size);
    return NAMES_OK;
}
