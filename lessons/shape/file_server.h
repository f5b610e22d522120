/* Kinds of servers, and a module that is replaced while it runs (Tanenbaum and van Steen, sections 3.4.1 and 2.3.2).
 *
 * Clients read one endless file, block after block, and READ answers with the number of the block that it got. The
 * server works on `workers` requests at once, in the order of their arrival: with one it is *iterative*, and otherwise
 * *concurrent*. A block takes `disk` ms unless it was read ahead. The setting `state` says what the server remembers:
 *
 *   stateless   Nothing. Each request names its block.
 *   soft        Each request names its block, and the server reads the next one ahead. It forgets a client after
 *               `lease` ticks of silence.
 *   stateful    OPEN returns a handle, and the server keeps the position and reads ahead. After a restart it answers an
 *               old handle with STALE, and the client must open the file again.
 *
 * With `start`, a *superserver* listens in place of a stateless server. It starts the server for the first request,
 * which takes so many ms, and holds the requests until then. The server ends after `lease` ticks without work.
 *
 * REPLACE exchanges the module that keeps the open files (open_files.h). The server begins no request until those in
 * progress have ended, since they hold slots of the old module. It then hands the entries over, and goes on.
 *
 * Invariants.
 *   FS-1    a READ that succeeds returns the block after the client's last one, also across restarts of the server.
 *   FS-2    at most `workers` requests are in progress, and none waits while a worker is free, except during REPLACE
 *           or a start.
 *   MOD-1   while a stateful server runs, no open file is lost or goes back to an earlier request.
 *
 * Deviations. Each client has one open file, and reading ahead takes no time. Both modules are part of the program. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_FILE_SERVER_H
#define LOCKSTEP_PROTOCOL_SHAPE_FILE_SERVER_H

#include "lessons/shape/shape.h"

extern const struct protocol file_server_protocol;

enum file_ablation { FILE_HANDLE_UNCHECKED, FILE_REPEATS_EXECUTED, FILE_REPLACES_AT_ONCE, FILE_STATE_DROPPED };

/* A request to a stateful server has a handle, and one to the others a block. `extra` is in ms. */
#define FILE_FIELDS(FIELD, S) FIELD(S, U32, extra) FIELD(S, U64, ticket) FIELD(S, U64, handle) FIELD(S, U64, block)
MESSAGE_STRUCT(file_message, FILE_FIELDS)

#endif
