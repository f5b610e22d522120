/* lockstep: typed stubs for a procedure (lockstep_call.h), from one declaration that caller and callee share.
 *
 *     LOCKSTEP_STUBS(deposit, (text, account)(integer, amount), (integer, balance));
 *
 * The second part lists the arguments and the third the result, each as pairs of a kind and a name, or as
 * LOCKSTEP_NOTHING. The kinds, their types in C, and their letters:
 *
 *     integer    int64_t                    i
 *     real       double                     r
 *     bytes      struct lockstep_part       b
 *     text       const char *               t     with its terminator; never NULL
 *     reference  struct lockstep_reference  o
 *
 * That declares struct deposit_arguments and struct deposit_result with those fields, and these functions, which are
 * like their namesakes in lockstep_call.h:
 *
 *     int deposit_call(calls, const struct deposit_arguments *, options, uint64_t *call);
 *     int deposit_call_group(calls, const struct deposit_arguments *, options, gather, uint64_t *call);
 *     int deposit_poll(calls, call, struct deposit_result *);
 *     int deposit_read(const void *data, size_t size, struct deposit_result *);     for `done`, and for each answer
 *     int deposit_reply(calls, ticket, const struct deposit_result *, const void *change, size_t change_size);
 *
 * Bytes and texts that were read point into what they were read from. Polling and reading return LOCKSTEP_ERROR_CORRUPT
 * if the result is not of the declared kinds. An asynchronous or one-way call has no result: use lockstep_call_poll.
 *
 * The callee writes the procedure behind LOCKSTEP_SERVE, and lists it with LOCKSTEP_OFFER:
 *
 *     LOCKSTEP_SERVE(deposit, context, request, arguments)
 *     {
 *         struct deposit_result result = {balance_of(context, arguments->account) + arguments->amount};
 *         deposit_reply(request->calls, request->ticket, &result, NULL, 0);
 *     }
 *     static const struct lockstep_procedure offered[] = {LOCKSTEP_OFFER(deposit), {NULL, NULL}};
 *
 * The procedure's name on the wire includes the letters: "deposit(ti)i". So a caller whose declaration has other kinds
 * gets LOCKSTEP_ERROR_CANNOT_LOCATE, and nothing is executed.
 *
 * It is all the preprocessor's work, in C99 or C++11. */
#ifndef LOCKSTEP_STUB_H
#define LOCKSTEP_STUB_H

#include <string.h>

#include "lockstep_call.h"

/* clang-format off */

#define LOCKSTEP_NOTHING (nothing, nothing)

#define LOCKSTEP_STUBS(name, arguments, result)                                                                        \
    LOCKSTEP_STUB_RECORD(name##_arguments, arguments)                                                                  \
    LOCKSTEP_STUB_RECORD(name##_result, result)                                                                        \
    static const char name##_signature[] =                                                                             \
        #name "(" LOCKSTEP_STUB_EACH(LOCKSTEP_STUB_LETTER_A arguments) ")"                                             \
        LOCKSTEP_STUB_EACH(LOCKSTEP_STUB_LETTER_A result);                                                             \
    typedef char name##_has_a_name_that_fits                                                                           \
        [sizeof name##_signature <= LOCKSTEP_PROCEDURE_NAME_BYTES_MAX + 1 ? 1 : -1];                                   \
    LOCKSTEP_STUB_INLINE int name##_begin_(struct lockstep_calls *calls_, const struct name##_arguments *in_,          \
                                           const struct lockstep_call_options *options_,                               \
                                           const struct lockstep_gather *gather_, uint64_t *call_)                     \
    {                                                                                                                  \
        struct lockstep_value values_[name##_arguments_count + 1];                                                     \
        name##_arguments_put(in_, values_);                                                                            \
        return lockstep_call_values(calls_, name##_signature, values_, name##_arguments_count, options_, gather_,      \
                                    call_);                                                                            \
    }                                                                                                                  \
    LOCKSTEP_STUB_INLINE int name##_call(struct lockstep_calls *calls_, const struct name##_arguments *in_,            \
                                         const struct lockstep_call_options *options_, uint64_t *call_)                \
    {                                                                                                                  \
        return name##_begin_(calls_, in_, options_, NULL, call_);                                                      \
    }                                                                                                                  \
    LOCKSTEP_STUB_INLINE int name##_call_group(struct lockstep_calls *calls_, const struct name##_arguments *in_,      \
                                               const struct lockstep_call_options *options_,                           \
                                               const struct lockstep_gather *gather_, uint64_t *call_)                 \
    {                                                                                                                  \
        return gather_ != NULL ? name##_begin_(calls_, in_, options_, gather_, call_) : LOCKSTEP_ERROR_INVALID;        \
    }                                                                                                                  \
    LOCKSTEP_STUB_INLINE int name##_read(const void *data_, size_t size_, struct name##_result *out_)                  \
    {                                                                                                                  \
        return name##_result_take(data_, size_, out_) ? LOCKSTEP_OK : LOCKSTEP_ERROR_CORRUPT;                          \
    }                                                                                                                  \
    LOCKSTEP_STUB_INLINE int name##_poll(struct lockstep_calls *calls_, uint64_t call_, struct name##_result *out_)    \
    {                                                                                                                  \
        struct lockstep_part bytes_;                                                                                   \
        int status_ = lockstep_call_poll(calls_, call_, &bytes_);                                                      \
        return status_ == LOCKSTEP_OK ? name##_read(bytes_.data, bytes_.size, out_) : status_;                         \
    }                                                                                                                  \
    LOCKSTEP_STUB_INLINE int name##_reply(struct lockstep_calls *calls_, uint64_t ticket_,                             \
                                          const struct name##_result *in_, const void *change_, size_t change_size_)   \
    {                                                                                                                  \
        struct lockstep_value values_[name##_result_count + 1];                                                        \
        name##_result_put(in_, values_);                                                                               \
        return lockstep_reply_values(calls_, ticket_, values_, name##_result_count, change_, change_size_);            \
    }                                                                                                                  \
    struct name##_arguments

/* Arguments that are not of the declared kinds never reach the procedure. Their caller gets one byte of zero, which is
 * no marshaled value. */
#define LOCKSTEP_SERVE(name, context, request, arguments)                                                              \
    static void name##_serve(void *, const struct lockstep_request *, const struct name##_arguments *);                \
    static void name##_run(void *context_, const struct lockstep_request *request_)                                    \
    {                                                                                                                  \
        struct name##_arguments in_;                                                                                   \
        if (name##_arguments_take(request_->data, request_->size, &in_))                                               \
            name##_serve(context_, request_, &in_);                                                                    \
        else                                                                                                           \
            lockstep_reply(request_->calls, request_->ticket, "", 1, NULL, 0);                                         \
    }                                                                                                                  \
    static void name##_serve(void *context LOCKSTEP_STUB_UNUSED,                                                       \
                             const struct lockstep_request *request LOCKSTEP_STUB_UNUSED,                              \
                             const struct name##_arguments *arguments LOCKSTEP_STUB_UNUSED)

#define LOCKSTEP_OFFER(name) {name##_signature, name##_run}

/* ---- what those are made of; not for programs ---- */

#ifdef __GNUC__
#define LOCKSTEP_STUB_UNUSED __attribute__((unused))
#else
#define LOCKSTEP_STUB_UNUSED
#endif
#define LOCKSTEP_STUB_INLINE LOCKSTEP_STUB_UNUSED static inline

/* A structure, the number of its values, and the functions that turn it into those and back. */
#define LOCKSTEP_STUB_RECORD(record, pairs)                                                                            \
    struct record {                                                                                                    \
        LOCKSTEP_STUB_EACH(LOCKSTEP_STUB_FIELD_A pairs)                                                                \
    };                                                                                                                 \
    enum { record##_count = sizeof(LOCKSTEP_STUB_EACH(LOCKSTEP_STUB_LETTER_A pairs)) - 1 };                            \
    LOCKSTEP_STUB_INLINE void record##_put(const struct record *in_ LOCKSTEP_STUB_UNUSED, struct lockstep_value *at_)  \
    {                                                                                                                  \
        memset(at_, 0, (record##_count + 1) * sizeof *at_);                                                            \
        LOCKSTEP_STUB_EACH(LOCKSTEP_STUB_PUT_A pairs)                                                                  \
    }                                                                                                                  \
    LOCKSTEP_STUB_INLINE int record##_take(const void *data_, size_t size_, struct record *out_ LOCKSTEP_STUB_UNUSED)  \
    {                                                                                                                  \
        struct lockstep_value values_[record##_count + 1], *at_ = values_;                                             \
        return lockstep_unmarshal(data_, size_, at_, record##_count) == record##_count                                 \
            LOCKSTEP_STUB_EACH(LOCKSTEP_STUB_TAKE_A pairs);                                                            \
    }

/* Two macros take the pairs in turns, since none may expand to itself. The name that is left over gets _END. */
#define LOCKSTEP_STUB_EACH(...) LOCKSTEP_STUB_ENDED(__VA_ARGS__)
#define LOCKSTEP_STUB_ENDED(...) __VA_ARGS__##_END

#define LOCKSTEP_STUB_FIELD_A(kind, name) LOCKSTEP_STUB_TYPE_##kind name; LOCKSTEP_STUB_FIELD_B
#define LOCKSTEP_STUB_FIELD_B(kind, name) LOCKSTEP_STUB_TYPE_##kind name; LOCKSTEP_STUB_FIELD_A
#define LOCKSTEP_STUB_FIELD_A_END
#define LOCKSTEP_STUB_FIELD_B_END
#define LOCKSTEP_STUB_LETTER_A(kind, name) LOCKSTEP_STUB_LETTER_##kind LOCKSTEP_STUB_LETTER_B
#define LOCKSTEP_STUB_LETTER_B(kind, name) LOCKSTEP_STUB_LETTER_##kind LOCKSTEP_STUB_LETTER_A
#define LOCKSTEP_STUB_LETTER_A_END
#define LOCKSTEP_STUB_LETTER_B_END
#define LOCKSTEP_STUB_PUT_A(kind, name) LOCKSTEP_STUB_PUT_##kind(at_++, in_->name); LOCKSTEP_STUB_PUT_B
#define LOCKSTEP_STUB_PUT_B(kind, name) LOCKSTEP_STUB_PUT_##kind(at_++, in_->name); LOCKSTEP_STUB_PUT_A
#define LOCKSTEP_STUB_PUT_A_END
#define LOCKSTEP_STUB_PUT_B_END
#define LOCKSTEP_STUB_TAKE_A(kind, name) && LOCKSTEP_STUB_TAKE_##kind(at_++, &out_->name) LOCKSTEP_STUB_TAKE_B
#define LOCKSTEP_STUB_TAKE_B(kind, name) && LOCKSTEP_STUB_TAKE_##kind(at_++, &out_->name) LOCKSTEP_STUB_TAKE_A
#define LOCKSTEP_STUB_TAKE_A_END
#define LOCKSTEP_STUB_TAKE_B_END

#define LOCKSTEP_STUB_TYPE_integer int64_t
#define LOCKSTEP_STUB_TYPE_real double
#define LOCKSTEP_STUB_TYPE_bytes struct lockstep_part
#define LOCKSTEP_STUB_TYPE_text const char *
#define LOCKSTEP_STUB_TYPE_reference struct lockstep_reference
#define LOCKSTEP_STUB_TYPE_nothing char

#define LOCKSTEP_STUB_LETTER_integer "i"
#define LOCKSTEP_STUB_LETTER_real "r"
#define LOCKSTEP_STUB_LETTER_bytes "b"
#define LOCKSTEP_STUB_LETTER_text "t"
#define LOCKSTEP_STUB_LETTER_reference "o"
#define LOCKSTEP_STUB_LETTER_nothing ""

/* For the kinds that are a field of struct lockstep_value as they are. */
#define LOCKSTEP_STUB_KIND(field, KIND)                                                                                \
    LOCKSTEP_STUB_INLINE void LOCKSTEP_STUB_PUT_##field(struct lockstep_value *value, LOCKSTEP_STUB_TYPE_##field in)   \
    {                                                                                                                  \
        value->kind = KIND;                                                                                            \
        value->field = in;                                                                                             \
    }                                                                                                                  \
    LOCKSTEP_STUB_INLINE int LOCKSTEP_STUB_TAKE_##field(const struct lockstep_value *value,                            \
                                                        LOCKSTEP_STUB_TYPE_##field *out)                               \
    {                                                                                                                  \
        *out = value->field;                                                                                           \
        return value->kind == (KIND);                                                                                  \
    }
LOCKSTEP_STUB_KIND(integer, LOCKSTEP_INTEGER)
LOCKSTEP_STUB_KIND(real, LOCKSTEP_REAL)
LOCKSTEP_STUB_KIND(bytes, LOCKSTEP_BYTES)
LOCKSTEP_STUB_KIND(reference, LOCKSTEP_REFERENCE)

/* Marshaling refuses a size without data. */
LOCKSTEP_STUB_INLINE void LOCKSTEP_STUB_PUT_text(struct lockstep_value *value, const char *in)
{
    value->kind = LOCKSTEP_BYTES;
    value->bytes.data = in;
    value->bytes.size = (in != NULL ? strlen(in) : 0) + 1;
}

LOCKSTEP_STUB_INLINE int LOCKSTEP_STUB_TAKE_text(const struct lockstep_value *value, const char **out)
{
    *out = (const char *)value->bytes.data;
    return value->kind == LOCKSTEP_BYTES && value->bytes.size > 0 &&
           memchr(*out, '\0', value->bytes.size) == *out + value->bytes.size - 1;
}

#define LOCKSTEP_STUB_PUT_nothing(value, in) (void)0
#define LOCKSTEP_STUB_TAKE_nothing(value, out) 1

/* clang-format on */

#endif
