/* ACL, as far as it tells: there is one user, "default", who may do everything (front_login.c). */
#include "base/sha256.h"
#include "front/front_internal.h"
#include "front/front_text.h"

void front_acl_whoami(struct front_call *call, struct buffer *reply)
{
    (void)call;
    (void)reply_bulk(reply, span_string("default"));
}

void front_acl_users(struct front_call *call, struct buffer *reply)
{
    (void)reply_array(reply, 1);
    front_acl_whoami(call, reply);
}

void front_acl_list(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    uint8_t digest[SHA256_SIZE];
    sha256(front->password, front->password_size, digest);
    buffer_clear(&front->text);
    front_print(&front->text, "user default on %s", front_has_password(front) ? "#" : "nopass");
    for (size_t i = 0; front_has_password(front) && i < sizeof digest; i++)
        front_print(&front->text, "%02x", digest[i]);
    front_print(&front->text, " ~* &* +@all");
    (void)reply_array(reply, 1);
    (void)reply_bulk(reply, buffer_span(&front->text));
}

void front_acl_cat(struct front_call *call, struct buffer *reply)
{
    unsigned count = 0;
    bool known = false;
    for (; command_acl_text(count) != NULL; count++)
        known = known || front_same(call_argument(call, call->words.count - 1), command_acl_text(count));
    if (call->words.count > 3) {
        front_wrong_subcommand(call, reply);
    } else if (known) {
        front_reply_category(reply, call_argument(call, 2));
    } else if (call->words.count == 3) {
        (void)reply_error(reply, "ERR Unknown category; ACL CAT lists them");
    } else {
        (void)reply_array(reply, count);
        for (unsigned place = 0; place < count; place++)
            (void)reply_bulk(reply, span_string(command_acl_text(place)));
    }
}
