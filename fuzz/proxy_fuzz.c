/* A header of the PROXY protocol. It ends within the input, and whoever has only its beginning waits for the rest. */
#include "base/panic.h"
#include "host/real/proxy/proxy_header.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct socket_address client = {0};
    int found = proxy_header_read(span_of(data, size), &client);
    invariant(found <= (int)size && found <= PROXY_HEADER_SIZE_MAX, "a header lies within its input and its limit");
    invariant(found != 0 || size < PROXY_HEADER_SIZE_MAX, "nobody waits beyond the limit");
    for (int part = 1; part <= found; part++)
        invariant(proxy_header_read(span_of(data, (size_t)part), &client) == (part == found ? found : 0),
                  "it does not matter how the bytes arrive");
    return 0;
}
