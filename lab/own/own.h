/* A protocol of one's own: a file in C or Lua that uses the calls of include/lockstep_protocol.h, and is loaded at run
 * time. To the rest of the laboratory it is a protocol with an exhibit, like those of the build.
 *
 *   own.c          loads a file once, and knows what is loaded
 *   own_declare.c  makes the tables of a protocol from the file's names
 *   own_member.c   turns events into calls of the file's handlers
 *   own_calls.c    the functions of the header, which the program exports, but for those of the next four files
 *   own_message.c  messages
 *   own_request.c  clients' requests
 *   own_decide.c   decisions
 *   own_stable.c   stable storage
 *   own_node.c     the memory of a node, which may be large
 *   own_value.c    strings, lists and tables as bytes and as words
 *   own_exhibit.c  checks across nodes, and what is explored by default
 *   c/             compiles and runs C files; only this needs a compiler, dlopen() and signals
 *   lua/           runs Lua files
 *
 * A C file's code runs in this process, with the user's rights. The checks catch mistakes; they are no sandbox. */
#ifndef LOCKSTEP_LAB_OWN_OWN_H
#define LOCKSTEP_LAB_OWN_OWN_H

#include "contract/protocol.h"

struct exhibit;

enum { OWN_WHY_SIZE = 400 };

/* Tells an exercise's protocol from its scenario, which is NAME.lua. */
#define OWN_LUA_ENDING ".protocol.lua"

/* Does this name of a protocol mean a file? It does if it ends with ".c" or ".lua". "./NAME" means NAME.c or
 * NAME.protocol.lua, of which exactly one must be there. */
bool own_is_file(const char *name);

/* The protocol in that file, which lives as long as the process. Its name is the file's, with its ending, so it is
 * never that of a built-in one. NULL: `why` has a sentence, and what the compiler said is on standard error. */
const struct protocol *own_load(const char *path, char why[OWN_WHY_SIZE]);

/* The exhibit of the loaded protocol of that name, or NULL. If several files have the name, the one that own_load()
 * returned last comes first. */
const struct exhibit *own_exhibit(struct span name);

/* Of a loaded protocol: the service that declares its requests, the absolute path of its file, and a hash of that
 * file and its own headers. For a built-in protocol they are NULL, NULL and 0. */
const struct service *own_service(const struct protocol *protocol);
const char *own_path(const struct protocol *protocol);
uint64_t own_digest(const struct protocol *protocol);
/* How many of its nodes may crash for good; 0 for a built-in protocol. */
uint32_t own_dead(const struct protocol *protocol);

#endif
