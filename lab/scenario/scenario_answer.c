/* Answers as people and scripts read them: RESP told in a line, and as a Lua value. Bytes that make no sense are told
 * as far as they do. */
#include <string.h>

#include <lauxlib.h>

#include "base/number.h"
#include "contract/reply_read.h"
#include "contract/text.h"
#include "lab/scenario/scenario_stage.h"

/* Bytes that are no plain text are told by their number. */
static void add_printable(struct text *out, struct span bytes)
{
    for (size_t i = 0; i < bytes.size; i++) {
        if (bytes.data[i] >= ' ' && bytes.data[i] <= '~')
            continue;
        text_add(out, "<");
        text_add_u64(out, bytes.size);
        text_add(out, " bytes>");
        return;
    }
    text_add_bytes(out, (const char *)bytes.data, bytes.size);
}

/* Reads the token at `*at` and moves behind it; after malformed bytes, to the end. */
static bool next_token(struct span bytes, size_t *at, struct resp_token *out)
{
    int64_t size = *at < bytes.size ? resp_token_read(span_of(bytes.data + *at, bytes.size - *at), out) : 0;
    *at = size > 0 ? *at + (size_t)size : bytes.size;
    return size > 0;
}

static bool is_list(const struct resp_token *token)
{
    return !token->null && strchr("*~>", token->type) != NULL;
}

static void print_token(const struct resp_token *token, struct text *out)
{
    if (token->null)
        text_add(out, "nil");
    else if (token->type == '$' || token->type == '=')
        add_printable(out, token->text);
    else
        text_add_bytes(out, (const char *)token->text.data, token->text.size);
}

/* Lists are told in brackets, nested as deep as `left` has room. */
void stage_print_answer(struct span bytes, char *out, size_t size)
{
    enum { DEPTH_MAX = 16 };
    int64_t left[DEPTH_MAX];
    int depth = 0;
    size_t at = 0;
    struct text text = text_begin(out, size);
    for (struct resp_token token; next_token(bytes, &at, &token);) {
        if (depth < DEPTH_MAX && is_list(&token)) {
            text_add(&text, "[");
            left[depth++] = (int64_t)token.count;
        } else {
            print_token(&token, &text);
            if (depth > 0)
                left[depth - 1]--;
        }
        while (depth > 0 && left[depth - 1] == 0) {
            text_add(&text, "]");
            if (--depth > 0)
                left[depth - 1]--;
        }
        if (at < bytes.size && (text.length == 0 || text.out[text.length - 1] != '['))
            text_add(&text, depth > 0 ? ", " : " ");
    }
}

void stage_push_answer(lua_State *state, struct span bytes, size_t *at)
{
    struct resp_token token;
    int64_t integer;
    luaL_checkstack(state, 4, "an answer is nested too deep");
    if (!next_token(bytes, at, &token) || token.null) {
        lua_pushboolean(state, false);
    } else if (is_list(&token)) {
        lua_newtable(state);
        for (int64_t i = 1; i <= (int64_t)token.count && *at < bytes.size; i++) {
            stage_push_answer(state, bytes, at);
            lua_rawseti(state, -2, i);
        }
    } else if (token.type == ':' && number_parse_i64(token.text, &integer)) {
        lua_pushinteger(state, integer);
    } else {
        lua_pushlstring(state, (const char *)token.text.data, token.text.size);
    }
}
