/* What the files of the tests' host (protocol_driver.h) share. */
#ifndef LOCKSTEP_TESTING_DRIVER_INTERNAL_H
#define LOCKSTEP_TESTING_DRIVER_INTERNAL_H

#include "base/panic.h"
#include "testing/protocol_driver.h"

/* ---- driver_member.c ---- */
void *driver_allocate(const struct driver_memory *memory, size_t size);
/* A copy of both, one after the other, until driver_release(). */
struct span driver_keep(struct driver *driver, struct span head, struct span tail);
void driver_release(struct driver *driver, struct span bytes);

/* ---- driver_effects.c ---- */
/* Finishes the checkpoint that is written, or else the one that is fetched; the STATE that says so. */
struct event driver_finish_state(struct driver *driver, struct driver_member *member);

/* ---- driver_network.c ---- */
void driver_send(struct driver *driver, struct driver_member *member, const struct effect_send *send);
/* Those that were held and may leave now do. */
void driver_send_held(struct driver *driver, struct driver_member *member);
bool driver_may_leave(struct driver *driver, const struct driver_message *message);

/* ---- driver_turns.c ---- */
/* An input of the next turn, with a copy of its bytes. */
void driver_input(struct driver *driver, uint32_t node, const struct event *event, struct span bytes);
/* STORED, if there is anything new to tell. */
void driver_tell_stored(struct driver *driver, struct driver_member *member);

#endif
