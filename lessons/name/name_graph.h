/* A name space: a graph of directories and leaves (Tanenbaum and van Steen, sections 5.3.1 and 5.3.2).
 *
 * A directory is a table of labels and nodes, and node 0 is the root. A leaf holds a value, and has several names if
 * there are *hard links* to it. A *symbolic link* holds a path, which is resolved from the root in its place. A *mount
 * point* does the same in the name space of another member.
 *
 * A path is a sequence of labels, each after a slash, so that of the root is empty. Every path, value and label is a
 * string in an array whose remaining bytes are zero.
 *
 * Invariants.
 *   NG-1   the labels of a directory differ.
 *   NG-2   a resolution ends, because it follows at most NAME_TURNS_MAX links and mount points.
 *   NG-3   no directory has two names, so the graph has no cycle. */
#ifndef LOCKSTEP_PROTOCOL_NAME_NAME_GRAPH_H
#define LOCKSTEP_PROTOCOL_NAME_NAME_GRAPH_H

#include <stdbool.h>
#include <stdint.h>

enum { NAME_PATH_SIZE = 64, NAME_LABEL_SIZE = 16, NAME_NODES_MAX = 24, NAME_EDGES_MAX = 32, NAME_TURNS_MAX = 8 };

/* What a node is, and after that what else a path can lead to. */
enum name_kind { NAME_DIRECTORY, NAME_LEAF, NAME_SYMLINK, NAME_MOUNT, NAME_MISSING, NAME_LOOP, NAME_TOO_LONG };

/* Rules that can be switched off, as bits. */
enum { NAME_LABELS_UNCHECKED = 1, NAME_DIRECTORIES_LINKED = 2 };

struct name_node {
    uint8_t kind, server;
    char text[NAME_PATH_SIZE]; /* a value, or a path */
};

/* All zeros is a name space with only its root. A node to which no edge leads is free. */
struct name_graph {
    struct name_node nodes[NAME_NODES_MAX];
    struct name_edge {
        uint8_t directory, node; /* node 0: the edge is free */
        char label[NAME_LABEL_SIZE];
    } edges[NAME_EDGES_MAX];
};

/* How far a path has been resolved. NAME_MOUNT is a referral: the path goes on at `server`, with `text` in place of all
 * but its last `rest` labels. Every other kind is the end, and NAME_LEAF has the value in `text`. */
struct name_step {
    uint8_t kind, server, rest;
    uint8_t turns; /* links and mount points that were followed */
    char text[NAME_PATH_SIZE];
};

/* ---- paths ---- */

uint32_t name_labels(const char *path);
/* The last labels of a path, or all of it if it has fewer. */
const char *name_tail(const char *path, uint32_t labels);
/* The path without those. `out` may be `path`. */
void name_head(char out[NAME_PATH_SIZE], const char *path, uint32_t labels);
/* False: the path would be too long. `out` may be one of the two. */
bool name_join(char out[NAME_PATH_SIZE], const char *head, const char *tail);
/* Turns a name into a path. One that does not begin with a slash is relative to `context`. Returns NULL, or the text of
 * an error. */
const char *name_read(char out[NAME_PATH_SIZE], const char *context, const char *name);
/* The same for a domain name, whose labels are separated by dots and in the reverse order. */
const char *name_read_domain(char out[NAME_PATH_SIZE], const char *name);

/* ---- the graph of the member `server` ---- */

/* Resolves a path as far as this graph allows. */
struct name_step name_walk(const struct name_graph *graph, uint32_t server, const char *path);

/* These return NULL, or the text of an error; the graph is then unchanged. A leaf replaces the value of a leaf. */
const char *name_add(struct name_graph *graph, const char *path, const struct name_node *node, unsigned rules_off);
const char *name_link(struct name_graph *graph, const char *path, const char *existing, unsigned rules_off);
const char *name_unlink(struct name_graph *graph, const char *path);

/* NULL, or the invariant that the graph breaks. */
const char *name_graph_check(const struct name_graph *graph);

#endif
