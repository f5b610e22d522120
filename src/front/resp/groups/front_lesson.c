/* The commands of lessons (front_lesson.h). */
#include "front/resp/groups/front_lesson.h"

#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "service/registry.h"
#include "service/topic/topic.h"

/* A topic is left out, because PUBLISH needs the permission for its channel. */
bool lesson_has_commands(const struct directory_group *group)
{
    const struct service *service = service_find(group->service);
    return service != NULL && service->commands != NULL && service != &topic_service;
}

static enum front_outcome list_commands(struct front_call *call, const struct service *service)
{
    struct buffer *text = &call->front->text;
    buffer_clear(text);
    front_print(text, "ERR unknown command or wrong number of arguments; the service %s has", service->name);
    for (const struct service_command *each = service->commands; each->name != NULL; each++) {
        front_print(text, "%s %s with %u", each == service->commands ? "" : ",", each->name, each->arguments);
        if (each->optional > 0)
            front_print(text, " to %u", (unsigned)(each->arguments + each->optional));
    }
    return front_group_error(call, front_error_text(call->front));
}

static enum front_outcome pass_answer(struct front_call *call)
{
    connection_answer_new(call->connection, buffer_span(&call->connection->errand->parts[0].answer));
    return FRONT_DONE;
}

enum front_outcome lesson_ask(struct front_call *call, const struct directory_group *group)
{
    const struct service *service = service_find(group->service);
    const struct service_command *command = service_command_find(service->commands, call_argument(call, 2));
    if (!call->front->options.lab)
        return front_group_error(call, "ERR the service of that group is there to be studied. Servers started with "
                                       "--lab yes take its commands");
    if (command == NULL || !service_command_takes(command, call->words.count - 3))
        return list_commands(call, service);
    if (!errand_begin(call->connection, &group->number, 1))
        return FRONT_STALL;
    (void)front_encode(&call->connection->errand->command, command->op, 0, &call->words, 3);
    return errand_ask(call, command->read, pass_answer);
}
