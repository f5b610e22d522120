/* The programs of the protocol mpi (mpi_program.h). */
#include "lessons/pass/mpi_program.h"

#include "base/number.h"
#include "contract/settings.h"
#include "contract/text.h"

#define NOTES(name, STATE) "RUNNING -> " STATE, STATE " -> RUNNING", name " returns"

static const struct mpi_primitive primitives[] = {
    {"wait", MPI_WAITS, NOTES("wait", "IN WAIT")},
    {"bsend", MPI_SENDS | MPI_BLOCKS, NOTES("bsend", "IN BSEND")},
    {"send", MPI_SENDS | MPI_STANDARD | MPI_BLOCKS, NOTES("send", "IN SEND")},
    {"ssend", MPI_SENDS | MPI_SYNCHRONOUS | MPI_BLOCKS, NOTES("ssend", "IN SSEND")},
    {"sendrecv", MPI_SENDS | MPI_STANDARD | MPI_RECEIVES | MPI_BLOCKS, NOTES("sendrecv", "IN SENDRECV")},
    {"isend", MPI_SENDS | MPI_STANDARD, NOTES("isend", "IN ISEND")},
    {"issend", MPI_SENDS | MPI_SYNCHRONOUS, NOTES("issend", "IN ISSEND")},
    {"recv", MPI_RECEIVES | MPI_BLOCKS, NOTES("recv", "IN RECV")},
    {"irecv", MPI_RECEIVES, NOTES("irecv", "IN IRECV")},
    {"iprobe", MPI_PROBES, NOTES("iprobe", "IN IPROBE")},
    {"compute", MPI_COMPUTES, NOTES("compute", "COMPUTING")},
    {0},
};

/* It cannot deadlock, and it needs each rule of matching. */
static const char usual[] = "isend,isend,irecv:any,irecv:any,issend:left:1,recv:right:1,wait,sendrecv";

static bool is(struct span word, const char *text)
{
    return span_equal(word, span_string(text));
}

/* Takes what comes before the separator. `rest` has no data when that was the last. */
static struct span take_until(struct span *rest, char separator)
{
    struct span all = *rest;
    for (size_t i = 0; i < all.size; i++) {
        if (all.data[i] == separator) {
            *rest = span_of(all.data + i + 1, all.size - i - 1);
            return span_of(all.data, i);
        }
    }
    *rest = (struct span){0};
    return all;
}

static bool number_in(struct span word, int64_t low, int64_t high, bool or_any, uint8_t *out)
{
    int64_t number = 0;
    bool good = number_parse_i64(word, &number) && number >= low && number <= high;
    *out = good ? (uint8_t)(number - low) : MPI_ANY;
    return good || (or_any && is(word, "any"));
}

static const char *read_call(struct mpi_call *out, struct span rest, uint32_t place, uint32_t count, bool buffering)
{
    struct span name = take_until(&rest, ':');
    const struct mpi_primitive *primitive = primitives;
    while (primitive->name != NULL && !is(name, primitive->name))
        primitive++;
    if (primitive->name == NULL)
        return "the calls are bsend, send, ssend, sendrecv, isend, issend, recv, irecv, iprobe, wait and compute";
    unsigned traits = primitive->traits & ~(unsigned)MPI_STANDARD;
    bool sends = traits & MPI_SENDS;
    *out = (struct mpi_call){primitive,
                             primitive->traits & MPI_STANDARD && !buffering ? traits | MPI_SYNCHRONOUS : traits,
                             .to = (uint8_t)((place + 1) % count), .from = (uint8_t)((place + count - 1) % count)};
    if (rest.data == NULL)
        return NULL;
    if (traits & (MPI_WAITS | MPI_COMPUTES))
        return "it has no peer";
    struct span peer = take_until(&rest, ':');
    uint8_t left = out->from;
    if (is(peer, sends ? "left" : "right")) {
        out->from = out->to;
        out->to = left;
    } else if (!is(peer, sends ? "right" : "left")) {
        if (!number_in(peer, 1, count, !sends, &out->from))
            return "a peer is left, right, the number of a member, or for a receive any";
        out->to = out->from;
    }
    return rest.data == NULL || number_in(rest, 0, 9, !sends, &out->tag) ? NULL
                                                                         : "a tag is 0 to 9, or for a receive any";
}

bool mpi_program_read(struct mpi_program *out, const struct group_spec *spec, uint32_t place, struct text *why)
{
    struct span all, buffering, calls = {0};
    if (!settings_find(spec->settings, "program", &all))
        all = span_string(usual);
    if (!settings_find(spec->settings, "buffering", &buffering))
        buffering = span_string("no");
    if (!is(buffering, "yes") && !is(buffering, "no")) {
        text_add(why, "buffering is yes or no");
        return false;
    }
    struct span rest = all;
    for (uint32_t i = 0; i <= place; i++) {
        rest = rest.data != NULL ? rest : all;
        calls = take_until(&rest, '.');
    }
    for (out->count = 0; calls.data != NULL; out->count++) {
        struct span call = take_until(&calls, ',');
        const char *wrong = out->count == MPI_CALLS_MAX ? "a program has at most 12 calls"
                                                        : read_call(&out->calls[out->count], call, place,
                                                                    spec->member_count, is(buffering, "yes"));
        if (wrong != NULL) {
            text_add(why, "the program cannot have '");
            text_add_bytes(why, (const char *)call.data, call.size);
            text_add(why, "': ");
            text_add(why, wrong);
            return false;
        }
    }
    out->calls[out->count++] = (struct mpi_call){.primitive = &primitives[0], .traits = MPI_WAITS};
    return true;
}
