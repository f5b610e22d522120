/* Since when a login has been possible (user_since.h). */
#include "service/users/user_since.h"

#define HEAD " since="
#define CHANGED_KIND "x"
enum { PLACE_ON, PLACE_NOPASS, PLACE_PASSWORDS };

/* Takes the word off the text, and returns its numbers. */
static struct span take_numbers(struct span *text)
{
    struct span numbers = {0};
    if (!user_take_prefix(text, HEAD))
        return numbers;
    (void)user_take_prefix(text, CHANGED_KIND);
    for (numbers.data = text->data; numbers.size < text->size && text->data[numbers.size] != ' ';)
        numbers.size++;
    *text = span_from(*text, numbers.size);
    return numbers;
}

struct span user_rules(struct span text)
{
    (void)take_numbers(&text);
    return text;
}

static uint64_t number_at(struct span text, unsigned place)
{
    struct span numbers = take_numbers(&text);
    uint64_t number = 0;
    for (size_t i = 0; i < numbers.size; i++) {
        if (numbers.data[i] == ',' && place-- == 0)
            break;
        number = numbers.data[i] == ',' || place > 0 ? 0 : 10 * number + (uint8_t)(numbers.data[i] - '0');
    }
    return number;
}

static bool next_hash(struct span *passwords, struct span *out)
{
    while (user_next_word(passwords, out))
        if (out->size == USER_HASH_SIZE)
            return true;
    return false;
}

uint64_t user_since(struct span text, const uint8_t hash[USER_HASH_SIZE])
{
    unsigned place = PLACE_PASSWORDS;
    for (struct span passwords = user_line(text, USER_PASSWORDS), word; next_hash(&passwords, &word); place++)
        if (user_hashes_equal(word.data, hash))
            return number_at(text, place);
    return number_at(text, hash[0] == 0 ? PLACE_NOPASS : PLACE_ON);
}

uint64_t user_on_since(struct span text)
{
    return number_at(text, PLACE_ON);
}

bool user_has_passwords(struct span text)
{
    return user_line(text, USER_PASSWORDS).size > 0;
}

bool user_has_changed_kind(struct span text)
{
    return user_take_prefix(&text, HEAD CHANGED_KIND);
}

void user_write_since(struct text *out, struct span old, struct span rules, uint64_t version, bool has_changed_kind)
{
    uint64_t since[PLACE_PASSWORDS + USER_SIZE_MAX / USER_HASH_SIZE] = {0}, any = 0;
    unsigned count = PLACE_PASSWORDS;
    bool was_on = user_has_flag(old, "on");
    text_add(out, has_changed_kind ? HEAD CHANGED_KIND : "");
    if (!user_has_flag(rules, "on"))
        return;
    since[PLACE_ON] = was_on ? number_at(old, PLACE_ON) : version;
    if (user_has_flag(rules, "nopass"))
        since[PLACE_NOPASS] = was_on && user_has_flag(old, "nopass") ? number_at(old, PLACE_NOPASS) : version;
    for (struct span passwords = user_line(rules, USER_PASSWORDS), hash; next_hash(&passwords, &hash);)
        since[count++] = was_on && user_has_hash(old, hash.data) ? user_since(old, hash.data) : version;
    for (unsigned place = 0; place < count; place++)
        any |= since[place];
    for (unsigned place = 0; any != 0 && place < count; place++) {
        text_add(out, place > 0 ? "," : has_changed_kind ? "" : HEAD);
        text_add_u64(out, since[place]);
    }
}
