/* The filters with which CLIENT LIST and CLIENT KILL choose connections. They are those of Valkey 9.1, which include
 * Redis'. A connection must pass all filters, and of a filter that is given twice the last counts. */
#ifndef LOCKSTEP_FRONT_FRONT_CLIENT_FILTER_H
#define LOCKSTEP_FRONT_FRONT_CLIENT_FILTER_H

#include "front/resp/core/front_internal.h"

/* Those before FILTER_MAXAGE also have a negated form, such as NOT-ID. */
enum client_filter_kind {
    FILTER_ID,
    FILTER_TYPE,
    FILTER_ADDR,
    FILTER_LADDR,
    FILTER_IP,
    FILTER_USER,
    FILTER_NAME,
    FILTER_LIB_NAME,
    FILTER_LIB_VER,
    FILTER_DB,
    FILTER_FLAGS,
    FILTER_CAPA,
    FILTER_MAXAGE,
    FILTER_IDLE,
    FILTER_KINDS,
};

/* The values of one filter, as places among the command's words. */
struct client_filter_values {
    uint32_t first, count; /* only ID has several; 0: the filter is not given */
};

struct client_filter {
    struct client_filter_values wanted[FILTER_KINDS], unwanted[FILTER_KINDS];
    bool skips_caller;
};

/* Adds the filters that follow the subcommand's name. False: `reply` has the error. */
bool client_filter_read(const struct front_call *call, struct client_filter *filter, struct buffer *reply);

bool client_filter_passes(const struct front_call *call, const struct client_filter *filter,
                          const struct connection *connection);

/* For a connection of another front, which has only a user, addresses and an age. It passes only filters that name its
 * user or an address, so that TYPE normal or MAXAGE alone does not close every device. */
bool client_filter_passes_outside(const struct front_call *call, const struct client_filter *filter,
                                  const struct outside_place *place);

/* Appends the letters of the field "flags" in CLIENT LIST. */
void client_print_flags(const struct connection *connection, struct buffer *out);

#endif
