/* Sends the lines of its input through hiredis, as one pipeline, and prints what hiredis makes of the answers.
 * usage: hiredis_client PORT */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void print_reply(const redisReply *reply)
{
    if (reply->type == REDIS_REPLY_INTEGER) {
        printf(":%lld ", reply->integer);
    } else if (reply->type == REDIS_REPLY_NIL) {
        printf("nil ");
    } else if (reply->type == REDIS_REPLY_ERROR) {
        printf("-%.*s ", (int)strcspn(reply->str, " "), reply->str);
    } else if (reply->type == REDIS_REPLY_ARRAY) {
        printf("[ ");
        for (size_t i = 0; i < reply->elements; i++)
            print_reply(reply->element[i]);
        printf("] ");
    } else {
        printf("%s ", reply->str);
    }
}

int main(int argc, char **argv)
{
    redisContext *context = argc == 2 ? redisConnect("127.0.0.1", atoi(argv[1])) : NULL;
    if (context == NULL || context->err != 0)
        return 1;
    int count = 0;
    for (char line[256]; scanf(" %255[^\n]", line) == 1; count++)
        redisAppendCommand(context, line);
    for (void *reply; count > 0 && redisGetReply(context, &reply) == REDIS_OK; count--) {
        print_reply(reply);
        putchar('\n');
        freeReplyObject(reply);
    }
    redisFree(context);
    return count != 0;
}
