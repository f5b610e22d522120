/* Envelopes (envelope.h). */
#include "lib/host/envelope.h"

#include <sodium.h>

#include "base/panic.h"

enum { VERSION = 1, NONCE_AT = 4, PROOF_SIZE = crypto_aead_xchacha20poly1305_ietf_ABYTES };
_Static_assert(ENVELOPE_HEAD_SIZE - NONCE_AT == crypto_aead_xchacha20poly1305_ietf_NPUBBYTES, "the head is the nonce");
_Static_assert(ENVELOPE_HEAD_SIZE + PROOF_SIZE == ENVELOPE_OVERHEAD, "the proof is all that follows the body");

bool sealer_init(struct sealer *sealer, struct span secret)
{
    static const uint8_t purpose[] = "lockstep: envelopes of stations";
    if (sodium_init() < 0)
        return false;
    sealer->keyed = secret.size > 0;
    if (sealer->keyed)
        crypto_generichash(sealer->key, sizeof sealer->key, secret.data, secret.size, purpose, sizeof purpose);
    randombytes_buf(&sealer->number, sizeof sealer->number);
    sealer->number >>= 1; /* so that it never wraps */
    return true;
}

void sealer_wipe(struct sealer *sealer)
{
    sodium_memzero(sealer->key, sizeof sealer->key);
}

struct parts envelope_seal(struct sealer *sealer, enum envelope_kind kind, struct life sender,
                           const struct span body[STATION_DATAGRAM_PARTS])
{
    uint8_t *head = sealer->out, *text = head + ENVELOPE_HEAD_SIZE;
    struct parts parts = {.list = {span_of(head, ENVELOPE_HEAD_SIZE)}};
    size_t size = 0;
    for (int i = 0; i < STATION_DATAGRAM_PARTS; i++) {
        invariant(body[i].size <= STATION_DATAGRAM_BYTES_MAX - size, "a datagram fits an envelope");
        if (!sealer->keyed)
            parts.list[1 + i] = body[i];
        else if (body[i].size > 0)
            memcpy(text + size, body[i].data, body[i].size);
        size += body[i].size;
    }
    parts.size = size + (sealer->keyed ? ENVELOPE_OVERHEAD : ENVELOPE_HEAD_SIZE);
    store_u32(head, (uint32_t)parts.size);
    memcpy(head + 4, (uint8_t[4]){VERSION, (uint8_t)kind, sealer->keyed, 0}, 4);
    store_u32(head + 8, sender.node);
    store_u64(head + 12, sender.incarnation);
    store_u64(head + 20, ++sealer->number);
    if (sealer->keyed) {
        crypto_aead_xchacha20poly1305_ietf_encrypt_detached(text, text + size, NULL, text, size, NULL, 0, NULL,
                                                            head + NONCE_AT, sealer->key);
        parts.list[0].size = parts.size;
    }
    return parts;
}

const char *envelope_open(const struct sealer *sealer, uint8_t *bytes, size_t size, struct envelope *out)
{
    if (size < ENVELOPE_HEAD_SIZE || load_u32(bytes) != size || bytes[4] != VERSION || bytes[5] < ENVELOPE_DATAGRAM ||
        bytes[5] > ENVELOPE_OUTDATED || bytes[6] > 1 || (bytes[6] == 1 && size < ENVELOPE_OVERHEAD))
        return "it is not what a station of this version sends";
    if (bytes[6] != sealer->keyed)
        return sealer->keyed ? "its sender has no key, and this station has one"
                             : "its sender has a key, and this station has none";
    uint8_t *text = bytes + ENVELOPE_HEAD_SIZE;
    size -= sealer->keyed ? ENVELOPE_OVERHEAD : ENVELOPE_HEAD_SIZE;
    if (sealer->keyed && crypto_aead_xchacha20poly1305_ietf_decrypt_detached(text, NULL, text, size, text + size, NULL,
                                                                             0, bytes + NONCE_AT, sealer->key) != 0)
        return "it is not sealed with the key of this station";
    *out = (struct envelope){
        .kind = (enum envelope_kind)bytes[5],
        .sender = envelope_sender(bytes),
        .number = load_u64(bytes + 20),
        .body = span_of(text, size),
    };
    return NULL;
}

bool freshness_take(struct freshness *freshness, uint64_t number)
{
    if (number > freshness->highest && number - freshness->highest >= FRESHNESS_REACH)
        *freshness = (struct freshness){.highest = number};
    while (freshness->highest < number) {
        freshness->highest++;
        freshness->seen[freshness->highest % FRESHNESS_REACH / 8] &= (uint8_t) ~(1 << freshness->highest % 8);
    }
    uint8_t *byte = &freshness->seen[number % FRESHNESS_REACH / 8], bit = (uint8_t)(1 << number % 8);
    if (freshness->highest - number >= FRESHNESS_REACH || (*byte & bit) != 0)
        return false;
    *byte |= bit;
    return true;
}
