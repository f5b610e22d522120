/* The packed state of a connection, changed under a right checksum: each three bytes are a place and its new value.
 * Whatever is unpacked must be servable, and give all its memory back. */
#include "front/resp/handover/handover_testing.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void say(struct fake_world *world, struct connection *connection, const char *text)
{
    front_receive(world->front, connection, (const uint8_t *)text, strlen(text));
    fake_world_turn(world);
}

static void make_sound(struct packed *out)
{
    struct fake_world world = fake_world_create(NULL);
    say(&world, testing_accept(world.front, 1),
        "CLIENT SETNAME a\r\nCLIENT TRACKING ON BCAST PREFIX p REDIRECT 1\r\nWATCH k\r\nMULTI\r\nINCR k\r\n"
        "CLIENT SETNAME b\r\nECHO x\r\nPI");
    testing_pack(&world, out);
    (void)fake_world_destroy(&world);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct packed sound, packed;
    if (sound.size == 0)
        make_sound(&sound);
    packed = sound;
    for (size_t at = 0; at + 3 <= size; at += 3)
        packed.bytes[load_u16(data + at) % packed.size] = data[at + 2];
    testing_seal(&packed);
    struct fake_world world = fake_world_create(NULL);
    struct connection *connection = testing_unpack(&world, &packed);
    if (connection != NULL)
        say(&world, connection, "NG\r\nEXEC\r\nCLIENT LIST\r\nCLIENT TRACKINGINFO\r\n");
    testing_pack(&world, &packed);
    invariant(fake_world_destroy(&world) == 0, "all memory was given back");
    return 0;
}
