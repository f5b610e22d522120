/* draw { … }: a table, graph, ring, time line or map for the scenario's picture (lab/sketch/sketch.h). During a run it
 * goes into the trace as notes, so a stored trace gives the same picture. A script without a group has no trace, and
 * its drawings go to whoever runs it (struct scenario_tools).
 *
 * split(text, separators) takes a word of a member's state apart, so that it can be drawn. */
#include <string.h>

#include <lauxlib.h>

#include "lab/scenario/scenario_lua.h"
#include "lab/scenario/scenario_stage.h"
#include "lab/sketch/sketch.h"
#include "trace/trace.h"

enum { ARGUMENT = 1, NAMES = 2 /* on the stack: the number of each node or lane, by its name */ };

enum { SEPARATORS_MAX = 32 };

struct drawing {
    lua_State *state;
    struct stage *stage;
    uint32_t named; /* nodes or lanes */
};

static void emit(const struct drawing *drawing, const struct sketch_item *item)
{
    struct stage *stage = drawing->stage;
    char line[SKETCH_LINE_SIZE];
    if (stage->drawn++ == SKETCH_ITEMS_MAX)
        luaL_error(drawing->state, "the drawings of a run may have %d parts", (int)SKETCH_ITEMS_MAX);
    sketch_print_item(item, line);
    if (stage->world != NULL)
        stage_narrate(stage, TRACE_PICTURE "draw ", line);
    else if (stage->options->tools.sketch != NULL)
        sketch_add(stage->options->tools.sketch, *item, "%s", item->text);
}

/* ---- values: each of these takes the one at the top of the stack, and pops it ---- */

/* False: it is nil. */
static bool take_text(lua_State *state, const char *what, struct sketch_item *item)
{
    size_t size = 0;
    bool given = !lua_isnil(state, -1);
    const char *text = given ? lua_tolstring(state, -1, &size) : "";
    if (text == NULL || size >= sizeof item->text)
        luaL_error(state, "%s of draw is a number, or a text of at most %d bytes", what, (int)sizeof item->text - 1);
    else
        memcpy(item->text, text, size + 1);
    lua_pop(state, 1);
    return given;
}

static uint32_t take_number(lua_State *state, const char *what, uint32_t least, uint32_t most)
{
    int whole;
    lua_Integer number = lua_tointegerx(state, -1, &whole);
    if (!whole || number < least || number > most)
        luaL_error(state, "%s of draw is a whole number from %d to %d", what, (int)least, (int)most);
    lua_pop(state, 1);
    return (uint32_t)number;
}

static enum sketch_tone take_tone(lua_State *state)
{
    const char *name = lua_isnil(state, -1) ? "plain" : lua_tostring(state, -1);
    unsigned tone = 0;
    while (name != NULL && tone < SKETCH_TONES && strcmp(name, sketch_tone_names[tone]) != 0)
        tone++;
    if (name == NULL || tone == SKETCH_TONES)
        luaL_error(state, "a colour of draw is blue, amber, green, pink, purple, red, teal, grey, bold or plain");
    lua_pop(state, 1);
    return (enum sketch_tone)tone;
}

/* The number of the node or lane with this name. A new one becomes `item`, with its name as its text unless it has one.
 * A node that is named by a number stands for that member. */
static uint32_t take_name(struct drawing *drawing, struct sketch_item item)
{
    lua_State *state = drawing->state;
    if (lua_type(state, -1) != LUA_TSTRING && !lua_isinteger(state, -1))
        luaL_error(state, "a node or lane of draw is named by a text or a whole number");
    lua_pushvalue(state, -1);
    uint32_t number = lua_rawget(state, NAMES) != LUA_TNIL ? (uint32_t)lua_tointeger(state, -1) : 0;
    lua_pop(state, 1);
    if (number == 0) {
        if (drawing->named == SKETCH_NODES_MAX)
            luaL_error(state, "a drawing may have %d nodes or lanes", (int)SKETCH_NODES_MAX);
        number = ++drawing->named;
        lua_pushvalue(state, -1);
        lua_pushinteger(state, number);
        lua_rawset(state, NAMES);
        lua_pushvalue(state, -1);
        if (item.kind == SKETCH_NODE && lua_isinteger(state, -1) && drawing->stage->world != NULL)
            item.b = take_number(state, "a member", 1, WORLD_MEMBERS_MAX);
        else if (item.text[0] == '\0')
            take_text(state, "a name", &item);
        else
            lua_pop(state, 1);
        emit(drawing, &item);
    }
    lua_pop(state, 1);
    return number;
}

/* ---- elements: each of these reads the table at the top of the stack ---- */

static lua_State *field(lua_State *state, const char *name)
{
    lua_getfield(state, -1, name);
    return state;
}

static lua_State *element(lua_State *state, int place)
{
    lua_rawgeti(state, -1, place);
    return state;
}

static bool has(lua_State *state, const char *name)
{
    bool so = lua_toboolean(field(state, name), -1);
    lua_pop(state, 1);
    return so;
}

/* Reads each element of the list at the top, if that is not nil. An element that is no table counts as a table that
 * holds only it. */
static void each(struct drawing *drawing, const char *what, uint32_t most, void (*read)(struct drawing *drawing))
{
    lua_State *state = drawing->state;
    if (!lua_isnil(state, -1) && (!lua_istable(state, -1) || lua_rawlen(state, -1) > most))
        luaL_error(state, "%s of draw is a list of at most %d elements", what, (int)most);
    int count = (int)lua_rawlen(state, -1);
    for (int i = 1; i <= count; i++) {
        if (!lua_istable(element(state, i), -1)) {
            lua_createtable(state, 1, 0);
            lua_insert(state, -2);
            lua_rawseti(state, -2, 1);
        }
        read(drawing);
        lua_pop(state, 1);
    }
}

/* Its text is the element at that place. */
static struct sketch_item read_item(lua_State *state, enum sketch_kind kind, int place)
{
    struct sketch_item item = {.kind = kind, .tone = take_tone(field(state, "colour"))};
    take_text(element(state, place), "a label", &item);
    return item;
}

static void read_cell(struct drawing *drawing)
{
    struct sketch_item cell = read_item(drawing->state, SKETCH_CELL, 1);
    emit(drawing, &cell);
}

static void read_head(struct drawing *drawing)
{
    struct sketch_item cell = read_item(drawing->state, SKETCH_CELL, 1);
    cell.tone = cell.tone == SKETCH_PLAIN ? SKETCH_BOLD : cell.tone;
    emit(drawing, &cell);
}

static void read_row(struct drawing *drawing)
{
    emit(drawing, &(struct sketch_item){.kind = SKETCH_ROW});
    each(drawing, "a row", SKETCH_COLUMNS_MAX, read_cell);
}

static void read_node(struct drawing *drawing)
{
    lua_State *state = drawing->state;
    struct sketch_item node = read_item(state, SKETCH_NODE, 2), note = {.kind = SKETCH_NOTE};
    node.a = has(state, "at") ? take_number(field(state, "at"), "at", 0, SKETCH_NUMBER_MAX) : drawing->named;
    element(state, 1);
    note.a = take_name(drawing, node);
    if (take_text(field(state, "note"), "a note", &note))
        emit(drawing, &note);
}

static void read_edge(struct drawing *drawing, enum sketch_kind kind)
{
    struct sketch_item edge = read_item(drawing->state, kind, 3);
    edge.c = has(drawing->state, "dashed");
    element(drawing->state, 1);
    edge.a = take_name(drawing, (struct sketch_item){.kind = SKETCH_NODE, .a = drawing->named});
    element(drawing->state, 2);
    edge.b = take_name(drawing, (struct sketch_item){.kind = SKETCH_NODE, .a = drawing->named});
    emit(drawing, &edge);
}

static void read_line(struct drawing *drawing)
{
    read_edge(drawing, SKETCH_LINE);
}

static void read_arrow(struct drawing *drawing)
{
    read_edge(drawing, SKETCH_ARROW);
}

static void read_mark(struct drawing *drawing)
{
    lua_State *state = drawing->state;
    struct sketch_item mark = read_item(state, SKETCH_MARK, 4);
    mark.b = take_number(element(state, 2), "the beginning of a mark", 0, SKETCH_NUMBER_MAX);
    mark.c = take_number(element(state, 3), "the end of a mark", mark.b, SKETCH_NUMBER_MAX);
    mark.d = has(state, "after") ? take_number(field(state, "after"), "after", 1, SKETCH_NODES_MAX) : 0;
    element(state, 1);
    mark.a = take_name(drawing, (struct sketch_item){.kind = SKETCH_LANE});
    emit(drawing, &mark);
}

static void read_area(struct drawing *drawing)
{
    lua_State *state = drawing->state;
    struct sketch_item area = read_item(state, SKETCH_AREA, 5);
    area.a = take_number(element(state, 1), "the left edge of an area", 0, 99);
    area.b = take_number(element(state, 2), "the right edge of an area", area.a + 1, 100);
    area.c = take_number(element(state, 3), "the lower edge of an area", 0, 99);
    area.d = take_number(element(state, 4), "the upper edge of an area", area.c + 1, 100);
    emit(drawing, &area);
}

static void read_remark(struct drawing *drawing)
{
    struct sketch_item remark = read_item(drawing->state, SKETCH_REMARK, 1);
    emit(drawing, &remark);
}

/* ---- the whole ---- */

/* In the order in which they are read. A ring has the entries of a graph too. */
static const struct entry {
    const char *name;
    enum sketch_kind panel; /* SKETCH_KINDS: any */
    uint32_t most;
    void (*read)(struct drawing *drawing); /* NULL: it is no list */
} entries[] = {
    {"title", SKETCH_KINDS, 0, NULL},
    {"head", SKETCH_TABLE, SKETCH_COLUMNS_MAX, read_head},
    {"rows", SKETCH_TABLE, SKETCH_ITEMS_MAX, read_row},
    {"ring", SKETCH_GRAPH, 0, NULL},
    {"circle", SKETCH_GRAPH, 0, NULL},
    {"nodes", SKETCH_GRAPH, SKETCH_NODES_MAX, read_node},
    {"lines", SKETCH_GRAPH, SKETCH_NODES_MAX, read_line},
    {"arrows", SKETCH_GRAPH, SKETCH_NODES_MAX, read_arrow},
    {"messages", SKETCH_GRAPH, 0, NULL},
    {"marks", SKETCH_TIMELINE, SKETCH_NODES_MAX, read_mark},
    {"unit", SKETCH_TIMELINE, 0, NULL},
    {"areas", SKETCH_MAP, SKETCH_NODES_MAX, read_area},
    {"remarks", SKETCH_KINDS, SKETCH_NODES_MAX, read_remark},
};
enum { ENTRY_COUNT = sizeof entries / sizeof entries[0] };

/* The kind of panel to which the argument's entries belong. The argument is at the top. */
static enum sketch_kind find_kind(lua_State *state)
{
    enum sketch_kind kind = SKETCH_KINDS;
    int unknown = 0;
    bool mixed = false;
    for (lua_pushnil(state); lua_next(state, ARGUMENT) != 0; lua_pop(state, 1))
        unknown++;
    for (const struct entry *entry = entries; entry < entries + ENTRY_COUNT; entry++) {
        if (!has(state, entry->name))
            continue;
        unknown--;
        mixed |= kind != SKETCH_KINDS && entry->panel != SKETCH_KINDS && entry->panel != kind;
        kind = entry->panel != SKETCH_KINDS ? entry->panel : kind;
    }
    if (unknown > 0 || mixed || kind == SKETCH_KINDS)
        luaL_error(state, "draw takes a title, remarks, and the entries of one kind of drawing: head and rows; "
                          "nodes, lines, arrows, ring or circle, and messages; marks and unit; or areas");
    return has(state, "ring") || has(state, "circle") ? SKETCH_RING : kind;
}

static int word_draw(lua_State *state)
{
    struct drawing drawing = {.state = state, .stage = stage_of(state)};
    luaL_checktype(state, ARGUMENT, LUA_TTABLE);
    lua_settop(state, ARGUMENT);
    lua_newtable(state);
    lua_pushvalue(state, ARGUMENT);
    struct sketch_item item = {.kind = find_kind(state)};
    if (item.kind == SKETCH_RING) {
        item.b = !has(state, "ring");
        const char *name = item.b != 0 ? "circle" : "ring";
        item.a = take_number(field(state, name), name, 1, SKETCH_NUMBER_MAX);
    }
    take_text(field(state, "title"), "title", &item);
    emit(&drawing, &item);
    if (has(state, "head"))
        emit(&drawing, &(struct sketch_item){.kind = SKETCH_ROW});
    for (const struct entry *entry = entries; entry < entries + ENTRY_COUNT; entry++) {
        field(state, entry->name);
        if (entry->read != NULL)
            each(&drawing, entry->name, entry->most, entry->read);
        lua_pop(state, 1);
    }
    item = (struct sketch_item){.kind = SKETCH_NOTE};
    if (take_text(field(state, "unit"), "unit", &item))
        emit(&drawing, &item);
    item.kind = SKETCH_MESSAGES;
    if (take_text(field(state, "messages"), "messages", &item)) {
        stage_want_world(state);
        emit(&drawing, &item);
    }
    drawing.stage->report->drawings += drawing.stage->world == NULL;
    return 0;
}

static int word_split(lua_State *state)
{
    size_t size;
    const char *text = luaL_checklstring(state, 1, &size), *separators = luaL_checkstring(state, 2);
    luaL_argcheck(state, strlen(separators) <= SEPARATORS_MAX, 2, "at most 32 separators");
    scenario_lua_spend(state, size);
    lua_newtable(state);
    for (lua_Integer count = 0; *(text += strspn(text, separators)) != '\0'; text += size) {
        size = strcspn(text, separators);
        lua_pushlstring(state, text, size);
        lua_rawseti(state, -2, ++count);
    }
    return 1;
}

void stage_define_drawing(struct stage *stage)
{
    lua_register(stage->lua.state, "draw", word_draw);
    lua_register(stage->lua.state, "split", word_split);
}
