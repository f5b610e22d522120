/* Base64 (base64.h), by libsodium. */
#include "proto/http/base64.h"

#include <sodium/utils.h>

void base64_encode(struct span bytes, char *out)
{
    (void)sodium_bin2base64(out, BASE64_SIZE(bytes.size) + 1, bytes.data, bytes.size, sodium_base64_VARIANT_ORIGINAL);
}

bool base64_decode(struct span text, uint8_t *out, size_t *size)
{
    bool for_urls = false;
    size_t breaks = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] > 127 || text.data[i] == 0)
            return false; /* libsodium 1.0.18 takes the first for digits, and would pass over the second */
        breaks += text.data[i] == '\r' || text.data[i] == '\n';
        for_urls |= text.data[i] == '-' || text.data[i] == '_';
    }
    bool padded = (text.size - breaks) % 4 == 0;
    int variant = for_urls ? (padded ? sodium_base64_VARIANT_URLSAFE : sodium_base64_VARIANT_URLSAFE_NO_PADDING)
                           : (padded ? sodium_base64_VARIANT_ORIGINAL : sodium_base64_VARIANT_ORIGINAL_NO_PADDING);
    return sodium_base642bin(out, text.size, (const char *)text.data, text.size, "\r\n", size, NULL, variant) == 0;
}
