/* Paths, and the graph of one name space (name_graph.h). */
#include "lessons/name/name_graph.h"

#include <string.h>

static const char TOO_LONG[] = "ERR a path has at most 63 bytes";
static const char BAD_LABEL[] = "ERR a label has 1 to 15 letters, digits, hyphens or underscores";

/* ---- paths ---- */

uint32_t name_labels(const char *path)
{
    uint32_t count = 0;
    for (; *path != '\0'; path++)
        count += *path == '/';
    return count;
}

const char *name_tail(const char *path, uint32_t labels)
{
    const char *at = path + strlen(path);
    while (labels > 0 && at > path)
        labels -= *--at == '/';
    return at;
}

void name_head(char out[NAME_PATH_SIZE], const char *path, uint32_t labels)
{
    size_t size = (size_t)(name_tail(path, labels) - path);
    memmove(out, path, size);
    memset(out + size, 0, NAME_PATH_SIZE - size);
}

bool name_join(char out[NAME_PATH_SIZE], const char *head, const char *tail)
{
    char joined[NAME_PATH_SIZE] = {0};
    size_t head_size = strlen(head), tail_size = strlen(tail);
    if (head_size + tail_size >= NAME_PATH_SIZE)
        return false;
    memcpy(joined, head, head_size);
    memcpy(joined + head_size, tail, tail_size);
    memcpy(out, joined, NAME_PATH_SIZE);
    return true;
}

static size_t label_size(const char *at)
{
    size_t size = 0;
    while ((at[size] >= 'a' && at[size] <= 'z') || (at[size] >= 'A' && at[size] <= 'Z') ||
           (at[size] >= '0' && at[size] <= '9') || at[size] == '-' || at[size] == '_')
        size++;
    return size;
}

/* Adds each label to the end of the path, or to its beginning if dots separate them. A last separator is allowed. */
static const char *add_labels(char path[NAME_PATH_SIZE], const char *at, char separator)
{
    while (*at != '\0') {
        char label[NAME_LABEL_SIZE + 1] = "/";
        size_t size = label_size(at);
        if (size == 0 || size >= NAME_LABEL_SIZE || (at[size] != separator && at[size] != '\0'))
            return BAD_LABEL;
        memcpy(label + 1, at, size);
        if (!(separator == '.' ? name_join(path, label, path) : name_join(path, path, label)))
            return TOO_LONG;
        at += size + (at[size] == separator);
    }
    return NULL;
}

const char *name_read(char out[NAME_PATH_SIZE], const char *context, const char *name)
{
    name_head(out, name[0] == '/' ? "" : context, 0);
    return add_labels(out, name + (name[0] == '/'), '/');
}

const char *name_read_domain(char out[NAME_PATH_SIZE], const char *name)
{
    memset(out, 0, NAME_PATH_SIZE);
    return strcmp(name, ".") == 0 ? NULL : add_labels(out, name, '.');
}

/* ---- resolving ---- */

/* The edge with the first label of the path, or -1. */
static int find(const struct name_graph *graph, uint32_t directory, const char *path)
{
    size_t size = label_size(path + 1);
    for (int at = 0; at < NAME_EDGES_MAX && size < NAME_LABEL_SIZE; at++) {
        const struct name_edge *edge = &graph->edges[at];
        if (edge->node != 0 && edge->directory == directory && edge->label[size] == '\0' &&
            memcmp(edge->label, path + 1, size) == 0)
            return at;
    }
    return -1;
}

/* `*number` is the node at which it has stopped. */
static struct name_step walk(const struct name_graph *graph, const char *path, uint32_t *number)
{
    char name[NAME_PATH_SIZE];
    uint32_t rest = name_labels(path); /* that are still those of the original path */
    uint8_t turns = 0;
    for (*number = 0;;) {
        const struct name_node *node = &graph->nodes[*number];
        struct name_step step = {.kind = node->kind, .server = node->server, .turns = turns};
        if (node->kind == NAME_SYMLINK || node->kind == NAME_MOUNT) {
            step.turns = ++turns;
            if (turns > NAME_TURNS_MAX || !name_join(name, node->text, path))
                return (struct name_step){.kind = turns > NAME_TURNS_MAX ? NAME_LOOP : NAME_TOO_LONG, .turns = turns};
            step.rest = (uint8_t)rest;
            name_head(step.text, name, rest);
            if (node->kind == NAME_MOUNT)
                return step;
            path = name;
            *number = 0;
        } else if (*path == '\0') {
            memcpy(step.text, node->text, NAME_PATH_SIZE);
            return step;
        } else {
            int edge = find(graph, *number, path);
            if (edge < 0)
                return (struct name_step){.kind = NAME_MISSING, .turns = turns};
            *number = graph->edges[edge].node;
            path += 1 + label_size(path + 1);
            rest = name_labels(path) < rest ? name_labels(path) : rest;
        }
    }
}

struct name_step name_walk(const struct name_graph *graph, uint32_t server, const char *path)
{
    struct name_step step = walk(graph, path, &(uint32_t){0});
    if (step.kind != NAME_MOUNT)
        step.server = (uint8_t)(step.kind == NAME_DIRECTORY ? server : 0);
    return step;
}

/* ---- changing ---- */

static uint32_t count_names(const struct name_graph *graph, uint32_t node)
{
    uint32_t count = node == 0;
    for (const struct name_edge *edge = graph->edges; edge < graph->edges + NAME_EDGES_MAX; edge++)
        count += edge->node != 0 && edge->node == node;
    return count;
}

/* Finds the directory for the last label of the path, and the edge with that label or -1. */
static const char *find_parent(const struct name_graph *graph, const char *path, uint32_t *directory, int *edge)
{
    char parent[NAME_PATH_SIZE];
    if (*path == '\0')
        return "ERR the root cannot be changed; name something below it";
    name_head(parent, path, 1);
    uint8_t kind = walk(graph, parent, directory).kind;
    if (kind == NAME_MOUNT)
        return "ERR the path leads through a mount point; ask the member that has the directory";
    if (kind != NAME_DIRECTORY)
        return "ERR the path does not lead to a directory; create that with MKDIR";
    *edge = find(graph, *directory, name_tail(path, 1));
    return NULL;
}

static const char *add_edge(struct name_graph *graph, const char *path, uint32_t node, unsigned rules_off)
{
    uint32_t directory;
    int existing;
    const char *error = find_parent(graph, path, &directory, &existing), *label = name_tail(path, 1) + 1;
    if (error != NULL)
        return error;
    if (existing >= 0 && (rules_off & NAME_LABELS_UNCHECKED) == 0)
        return "ERR the name exists; UNLINK it first";
    for (struct name_edge *edge = graph->edges; edge < graph->edges + NAME_EDGES_MAX; edge++) {
        if (edge->node != 0)
            continue;
        *edge = (struct name_edge){.directory = (uint8_t)directory, .node = (uint8_t)node};
        memcpy(edge->label, label, strlen(label));
        return NULL;
    }
    return "ERR a name space has at most 32 names; UNLINK one first";
}

const char *name_add(struct name_graph *graph, const char *path, const struct name_node *node, unsigned rules_off)
{
    uint32_t number = 0;
    if (node->kind != NAME_LEAF || walk(graph, path, &number).kind != NAME_LEAF) {
        for (number = 1; number < NAME_NODES_MAX && count_names(graph, number) > 0;)
            number++;
        const char *error = number < NAME_NODES_MAX ? add_edge(graph, path, number, rules_off)
                                                    : "ERR a name space has at most 24 nodes; UNLINK one first";
        if (error != NULL)
            return error;
    }
    graph->nodes[number] = *node;
    return NULL;
}

const char *name_link(struct name_graph *graph, const char *path, const char *existing, unsigned rules_off)
{
    uint32_t number;
    uint8_t kind = walk(graph, existing, &number).kind;
    if (kind == NAME_DIRECTORY && (number == 0 || (rules_off & NAME_DIRECTORIES_LINKED) == 0))
        return "ERR a hard link to a directory could close a cycle; use SYMLINK";
    if (kind != NAME_DIRECTORY && kind != NAME_LEAF)
        return "ERR a hard link needs a leaf in this member's name space; use SYMLINK for anything else";
    return add_edge(graph, path, number, rules_off);
}

const char *name_unlink(struct name_graph *graph, const char *path)
{
    uint32_t directory;
    int at;
    const char *error = find_parent(graph, path, &directory, &at);
    if (error != NULL || at < 0)
        return error != NULL ? error : "ERR there is no such name";
    uint32_t node = graph->edges[at].node;
    for (const struct name_edge *edge = graph->edges; edge < graph->edges + NAME_EDGES_MAX; edge++)
        if (edge->node != 0 && edge->directory == node)
            return "ERR the directory is not empty; UNLINK its names first";
    graph->edges[at] = (struct name_edge){0};
    if (count_names(graph, node) == 0)
        graph->nodes[node] = (struct name_node){0};
    return NULL;
}

const char *name_graph_check(const struct name_graph *graph)
{
    for (const struct name_edge *edge = graph->edges; edge < graph->edges + NAME_EDGES_MAX; edge++) {
        for (const struct name_edge *other = graph->edges; edge->node != 0 && other < edge; other++) {
            if (other->node != 0 && other->directory == edge->directory && strcmp(other->label, edge->label) == 0)
                return "NG-1 a directory has one label twice";
            if (other->node == edge->node && graph->nodes[edge->node].kind == NAME_DIRECTORY)
                return "NG-3 a directory has two names";
        }
    }
    return NULL;
}
