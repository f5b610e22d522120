/* string.find, match, gmatch and gsub (Lua 5.1 Reference Manual, 5.4 and 5.4.1). Lua's own backtrack without bound in
 * time and in depth, where no hook sees it; these pay for every step. */
#include "service/kv/script/script.h"

enum { DEPTH_MAX = 1000, CAPTURE_OPEN = -1, CAPTURE_POSITION = -2 };

/* A pattern ends at its first zero byte. The text, a string of Lua, has one behind its end. */
struct matcher {
    lua_State *lua;
    const uint8_t *begin, *end;
    int count;
    struct capture {
        const uint8_t *at;
        ptrdiff_t size; /* or CAPTURE_… */
    } captures[LUA_MAXCAPTURES];
};

static bool between(int c, int low, int high)
{
    return c >= low && c <= high;
}

/* Whether %class stands for that byte. */
static bool in_class(uint8_t c, uint8_t class)
{
    bool letter = between(c | ' ', 'a', 'z'), digit = between(c, '0', '9'), wanted = !between(class, 'A', 'Z');
    switch (wanted ? class : class | ' ') {
    case 'a':
        return wanted == letter;
    case 'c':
        return wanted == (c < ' ' || c == 127);
    case 'd':
        return wanted == digit;
    case 'l':
        return wanted == between(c, 'a', 'z');
    case 'p':
        return wanted == (between(c, '!', '~') && !letter && !digit);
    case 's':
        return wanted == (c == ' ' || between(c, '\t', '\r'));
    case 'u':
        return wanted == between(c, 'A', 'Z');
    case 'w':
        return wanted == (letter || digit);
    case 'x':
        return wanted == (digit || between(c | ' ', 'a', 'f'));
    case 'z':
        return wanted == (c == 0);
    default:
        return c == class;
    }
}

/* The part of a pattern that stands for one byte. */
static struct span single_at(const struct matcher *matcher, const uint8_t *pattern)
{
    if (pattern[0] == '%' && pattern[1] == 0)
        luaL_error(matcher->lua, "malformed pattern (ends with '%%')");
    if (pattern[0] != '[')
        return span_of(pattern, pattern[0] == '%' ? 2 : 1);
    size_t at = pattern[1] == '^' ? 2 : 1;
    do {
        script_spend(1);
        if (pattern[at] == 0)
            luaL_error(matcher->lua, "malformed pattern (missing ']')");
        at += pattern[at] == '%' && pattern[at + 1] != 0 ? 2 : 1;
    } while (pattern[at] != ']');
    return span_of(pattern, at + 1);
}

static bool admits(struct span single, uint8_t c)
{
    const uint8_t *at = single.data, *last = at + single.size - 1;
    script_spend(1 + single.size / 4);
    if (*at != '[')
        return *at == '%' ? in_class(c, at[1]) : *at == '.' || *at == c;
    bool negated = at[1] == '^', found = false;
    for (at += negated ? 2 : 1; at < last && !found;) {
        int size = *at == '%' ? 2 : at[1] == '-' && at + 2 < last ? 3 : 1;
        found = size == 2 ? in_class(c, at[1]) : between(c, at[0], at[size - 1]);
        at += size;
    }
    return found != negated;
}

/* --- Each of these returns where in the text its match ends, or NULL. --- */

static const uint8_t *match(struct matcher *matcher, const uint8_t *at, const uint8_t *pattern, int depth);

static const uint8_t *match_repeated(struct matcher *matcher, const uint8_t *at, struct span single, int depth)
{
    const uint8_t how = single.data[single.size], *rest = single.data + single.size + 1, *end = NULL;
    if (how == '-') {
        while ((end = match(matcher, at, rest, depth)) == NULL && at < matcher->end && admits(single, *at))
            at++;
        return end;
    }
    ptrdiff_t count = 0, least = how == '+' ? 1 : 0;
    while (at + count < matcher->end && (how != '?' || count == 0) && admits(single, at[count]))
        count++;
    for (; end == NULL && count >= least; count--)
        end = match(matcher, at + count, rest, depth);
    return end;
}

static const uint8_t *match_opened(struct matcher *matcher, const uint8_t *at, const uint8_t *rest, int depth)
{
    if (matcher->count == LUA_MAXCAPTURES)
        luaL_error(matcher->lua, "too many captures");
    bool position = *rest == ')';
    matcher->captures[matcher->count++] = (struct capture){at, position ? CAPTURE_POSITION : CAPTURE_OPEN};
    const uint8_t *end = match(matcher, at, rest + position, depth);
    matcher->count -= end == NULL;
    return end;
}

static const uint8_t *match_closed(struct matcher *matcher, const uint8_t *at, const uint8_t *rest, int depth)
{
    for (int i = matcher->count - 1; i >= 0; i--) {
        struct capture *capture = &matcher->captures[i];
        if (capture->size != CAPTURE_OPEN)
            continue;
        capture->size = at - capture->at;
        const uint8_t *end = match(matcher, at, rest, depth);
        if (end == NULL)
            capture->size = CAPTURE_OPEN;
        return end;
    }
    luaL_error(matcher->lua, "invalid pattern capture");
    return NULL;
}

static const uint8_t *match_balanced(const struct matcher *matcher, const uint8_t *at, const uint8_t *pair)
{
    if (pair[0] == 0 || pair[1] == 0)
        luaL_error(matcher->lua, "unbalanced pattern");
    if (*at++ != pair[0])
        return NULL;
    int open = 1;
    for (; open > 0 && at < matcher->end; at++) {
        script_spend(1);
        open += *at == pair[1] ? -1 : *at == pair[0];
    }
    return open == 0 ? at : NULL;
}

static const uint8_t *match_captured(const struct matcher *matcher, const uint8_t *at, int index)
{
    if (index < 0 || index >= matcher->count || matcher->captures[index].size == CAPTURE_OPEN) {
        luaL_error(matcher->lua, "invalid capture index");
        return NULL;
    }
    struct capture capture = matcher->captures[index];
    bool fits = capture.size >= 0 && capture.size <= matcher->end - at;
    return fits && script_hook_memcmp(capture.at, at, (size_t)capture.size) == 0 ? at + capture.size : NULL;
}

static const uint8_t *match(struct matcher *matcher, const uint8_t *at, const uint8_t *pattern, int depth)
{
    if (++depth > DEPTH_MAX)
        luaL_error(matcher->lua, "pattern too complex");
    script_spend(1);
    while (at != NULL && *pattern != 0) {
        uint8_t escaped = *pattern == '%' ? pattern[1] : 0;
        if (*pattern == '(')
            return match_opened(matcher, at, pattern + 1, depth);
        if (*pattern == ')')
            return match_closed(matcher, at, pattern + 1, depth);
        if (*pattern == '$' && pattern[1] == 0)
            return at == matcher->end ? at : NULL;
        if (escaped == 'b') {
            at = match_balanced(matcher, at, pattern + 2);
            pattern += 4;
        } else if (between(escaped, '0', '9')) {
            at = match_captured(matcher, at, escaped - '1');
            pattern += 2;
        } else if (escaped == 'f') {
            if (pattern[2] != '[')
                luaL_error(matcher->lua, "missing '[' after '%%f' in pattern");
            struct span set = single_at(matcher, pattern + 2);
            at = !admits(set, at == matcher->begin ? 0 : at[-1]) && admits(set, *at) ? at : NULL;
            pattern += 2 + set.size;
        } else {
            struct span single = single_at(matcher, pattern);
            pattern += single.size;
            if (*pattern == '?' || *pattern == '*' || *pattern == '+' || *pattern == '-')
                return match_repeated(matcher, at, single, depth);
            at = at < matcher->end && admits(single, *at) ? at + 1 : NULL;
        }
    }
    return at;
}

/* --- the functions --- */

static void matcher_begin(struct matcher *matcher, lua_State *lua, struct span text)
{
    matcher->lua = lua;
    matcher->begin = text.data;
    matcher->end = text.data + text.size;
    matcher->count = 0;
}

/* The first match from an offset on; its data is NULL when there is none. */
static struct span search(struct matcher *matcher, ptrdiff_t from, const uint8_t *pattern, bool anchored)
{
    for (const uint8_t *at = matcher->begin + from; at <= matcher->end; at++) {
        matcher->count = 0;
        const uint8_t *end = match(matcher, at, pattern + anchored, 0);
        if (end != NULL)
            return span_of(at, (size_t)(end - at));
        if (anchored)
            break;
    }
    return (struct span){0};
}

static struct span search_plain(const struct matcher *matcher, ptrdiff_t from, struct span word)
{
    for (const uint8_t *at = matcher->begin + from; (size_t)(matcher->end - at) >= word.size; at++) {
        if ((at - matcher->begin) % 8 == 0)
            script_spend(1);
        if (word.size == 0 || (*at == word.data[0] && script_hook_memcmp(at, word.data, word.size) == 0))
            return span_of(at, word.size);
    }
    return (struct span){0};
}

static bool is_plain(struct span pattern)
{
    static const char special[] = "^$*+?.([%-";
    script_spend(pattern.size);
    for (const uint8_t *at = pattern.data; *at != 0; at++)
        if (memchr(special, *at, sizeof special - 1) != NULL)
            return false;
    return true;
}

/* In a pattern without captures, the whole match is the first. */
static void push_capture(const struct matcher *matcher, int index, struct span whole)
{
    const struct capture *capture = &matcher->captures[index];
    if (index == 0 && matcher->count == 0)
        script_push(matcher->lua, whole);
    else if (index >= matcher->count)
        luaL_error(matcher->lua, "invalid capture index");
    else if (capture->size == CAPTURE_OPEN)
        luaL_error(matcher->lua, "unfinished capture");
    else if (capture->size == CAPTURE_POSITION)
        lua_pushinteger(matcher->lua, capture->at - matcher->begin + 1);
    else
        script_push(matcher->lua, span_of(capture->at, (size_t)capture->size));
}

static int push_captures(const struct matcher *matcher, struct span whole)
{
    int count = matcher->count > 0 ? matcher->count : 1;
    luaL_checkstack(matcher->lua, count, "too many captures");
    for (int i = 0; i < count; i++)
        push_capture(matcher, i, whole);
    return count;
}

static int find_or_match(lua_State *lua, bool find)
{
    struct span text = script_check_span(lua, 1), pattern = script_check_span(lua, 2);
    ptrdiff_t size = (ptrdiff_t)text.size, from = luaL_optinteger(lua, 3, 1);
    from = from < 0 ? from + size : from - 1;
    from = from < 0 ? 0 : from > size ? size : from;
    struct matcher matcher;
    matcher_begin(&matcher, lua, text);
    struct span found = find && (lua_toboolean(lua, 4) || is_plain(pattern))
                            ? search_plain(&matcher, from, pattern)
                            : search(&matcher, from, pattern.data, pattern.data[0] == '^');
    if (found.data == NULL) {
        lua_pushnil(lua);
        return 1;
    }
    if (!find)
        return push_captures(&matcher, found);
    lua_pushinteger(lua, found.data - text.data + 1);
    lua_pushinteger(lua, found.data + found.size - text.data);
    return 2 + (matcher.count > 0 ? push_captures(&matcher, found) : 0);
}

static int string_find(lua_State *lua)
{
    return find_or_match(lua, true);
}

static int string_match(lua_State *lua)
{
    return find_or_match(lua, false);
}

static ptrdiff_t offset_after(const struct matcher *matcher, struct span found)
{
    return found.data + (found.size > 0 ? found.size : 1) - matcher->begin;
}

/* Upvalues: text, pattern, offset. */
static int gmatch_next(lua_State *lua)
{
    struct matcher matcher;
    matcher_begin(&matcher, lua, script_span(lua, lua_upvalueindex(1)));
    const uint8_t *pattern = script_span(lua, lua_upvalueindex(2)).data;
    struct span found = search(&matcher, lua_tointeger(lua, lua_upvalueindex(3)), pattern, false);
    if (found.data == NULL)
        return 0;
    lua_pushinteger(lua, offset_after(&matcher, found));
    lua_replace(lua, lua_upvalueindex(3));
    return push_captures(&matcher, found);
}

static int string_gmatch(lua_State *lua)
{
    (void)script_check_span(lua, 1);
    (void)script_check_span(lua, 2);
    lua_settop(lua, 2);
    lua_pushinteger(lua, 0);
    lua_pushcclosure(lua, gmatch_next, 3);
    return 1;
}

static void add(luaL_Buffer *out, const uint8_t *from, const uint8_t *to)
{
    script_hook_luaL_addlstring(out, (const char *)from, (size_t)(to - from));
}

static void add_template(const struct matcher *matcher, luaL_Buffer *out, struct span found)
{
    struct span template = script_span(matcher->lua, 3);
    for (const uint8_t *at = template.data; at < template.data + template.size; at++) {
        bool escaped = *at == '%';
        at += escaped;
        if (!escaped || !between(*at, '0', '9')) {
            add(out, at, at + 1);
        } else if (*at == '0') {
            add(out, found.data, found.data + found.size);
        } else {
            push_capture(matcher, *at - '1', found);
            luaL_addvalue(out);
        }
    }
}

static void add_computed(const struct matcher *matcher, luaL_Buffer *out, struct span found)
{
    lua_State *lua = matcher->lua;
    if (lua_istable(lua, 3)) {
        push_capture(matcher, 0, found);
        lua_gettable(lua, 3);
    } else {
        lua_pushvalue(lua, 3);
        lua_call(lua, push_captures(matcher, found), 1);
    }
    if (lua_isstring(lua, -1)) {
        luaL_addvalue(out);
    } else if (lua_toboolean(lua, -1)) {
        luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
    } else {
        lua_pop(lua, 1);
        add(out, found.data, found.data + found.size);
    }
}

static int string_gsub(lua_State *lua)
{
    struct matcher matcher;
    matcher_begin(&matcher, lua, script_check_span(lua, 1));
    const uint8_t *pattern = script_check_span(lua, 2).data, *copied = matcher.begin;
    bool anchored = *pattern == '^', computed = lua_istable(lua, 3) || lua_isfunction(lua, 3);
    int count = 0, count_max = luaL_optint(lua, 4, INT32_MAX);
    luaL_argcheck(lua, computed || lua_isstring(lua, 3), 3, "string/function/table expected");
    luaL_Buffer out;
    luaL_buffinit(lua, &out);
    for (ptrdiff_t from = 0; count < count_max && !(anchored && count > 0); count++) {
        struct span found = search(&matcher, from, pattern, anchored);
        if (found.data == NULL)
            break;
        add(&out, copied, found.data);
        (computed ? add_computed : add_template)(&matcher, &out, found);
        copied = found.data + found.size;
        from = offset_after(&matcher, found);
    }
    add(&out, copied, matcher.end);
    luaL_pushresult(&out);
    lua_pushinteger(lua, count);
    return 2;
}

void script_open_patterns(lua_State *lua)
{
    static const luaL_Reg functions[] = {{"find", string_find},    {"match", string_match}, {"gmatch", string_gmatch},
                                         {"gfind", string_gmatch}, {"gsub", string_gsub},   {NULL, NULL}};
    luaL_register(lua, NULL, functions);
}
