/* Requests of HTTP/1 are read alike by each version of llhttp, and however their bytes arrive. */
#include "proto/http/http_request.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define POST "POST /a?b=c HTTP/1.1\r\n"
#define TIMES_8(text) text text text text text text text text

static const struct {
    const char *text;
    enum llhttp_status failure;
    const char *authorization, *body;
} cases[] = {
    {POST "Authorization: word\r\nContent-Length: 3\r\n\r\na\rb", 0, "word", "a\rb"},
    {"POST /a HTTP/1.0\nEmpty:\nauthorization: word\nContent-Length: 2\n\n\n\n", 0, "word", "\n\n"},
    {POST "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n2\r\nbc\r\n0\r\nAuthorization: late\r\n\r\n", 0, "", "abc"},
    {POST "Connection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 2\r\n\r\n{}", 0, "", "{}"},
    {POST "Connection: Upgrade\r\nUpgrade: h2c\r\n\r\n", 0, "", ""},
    {POST "Empty:\rxContent-Length: 0\r\n\r\n", .failure = HTTP_STATUS_BAD_REQUEST},
    {POST "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", .failure = HTTP_STATUS_BAD_REQUEST},
    {POST "Content-Length: 3145729\r\n\r\n", .failure = HTTP_STATUS_PAYLOAD_TOO_LARGE},
    {POST "Long: " TIMES_8("0123456789"), .failure = HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE},
    {"\r\n\n" POST "\r\n", 0, "", ""},
    {TIMES_8(TIMES_8("\r\n")), .failure = HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE},
    {TIMES_8(TIMES_8("\n\n")), .failure = HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE},
    {POST "Spaces:" TIMES_8(TIMES_8("  ")), .failure = HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE},
    {POST "Transfer-Encoding: chunked\r\n\r\n0\r\nLate: " TIMES_8("0123456789"),
     .failure = HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE},
    {"GET / HTTP/3.0\r\n\r\n", .failure = HTTP_STATUS_HTTP_VERSION_NOT_SUPPORTED},
};

/* The next request follows each, and must be left alone. */
static void each_case_is_read_in_pieces_of_any_size(void **state)
{
    (void)state;
    static _Alignas(HEAP_ALIGNMENT) char region[256 << 10];
    struct http_request request;
    http_request_init(&request, heap_init(region, sizeof region), 96);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[512];
        size_t size = strlen(cases[i].text);
        memset(text, 'G', sizeof text);
        memcpy(text, cases[i].text, size);
        for (size_t piece = 1; piece <= size + 1; piece++) {
            size_t taken = 0;
            while (taken < size && !request.whole && request.failure == 0)
                taken += http_request_read(&request, span_of(text + taken, piece));
            assert_int_equal(request.failure, cases[i].failure);
            if (cases[i].failure == 0) {
                assert_true(request.whole && taken == size);
                assert_true(span_equal(http_request_path(&request), span_string("/a")));
                assert_true(span_equal(buffer_span(&request.authorization), span_string(cases[i].authorization)));
                assert_true(span_equal(buffer_span(&request.body), span_string(cases[i].body)));
            }
            http_request_clear(&request);
        }
    }
}

static void a_whole_url_is_divided_into_host_and_path(void **state)
{
    (void)state;
    static const char *const urls[][3] = {{"http://a:1/b?c=/", "a:1", "/b?c=/"}, {"HTTPS://[::1]", "[::1]", "/"},
                                          {"http://a?b", "a", "/?b"},            {"/http://a/", "other", "/http://a/"},
                                          {"http://user@a/"},                    {"http:///b"}};
    static _Alignas(HEAP_ALIGNMENT) char region[64 << 10];
    struct http_request request;
    http_request_init(&request, heap_init(region, sizeof region), 96);
    for (size_t i = 0; i < sizeof urls / sizeof urls[0]; i++) {
        const char *const parts[] = {"GET ", urls[i][0], " HTTP/1.1\r\nHost: other\r\n\r\n"};
        for (size_t part = 0; part < 3; part++)
            (void)http_request_read(&request, span_string(parts[part]));
        assert_int_equal(request.failure, urls[i][1] != NULL ? 0 : HTTP_STATUS_BAD_REQUEST);
        assert_true(request.failure != 0 || (span_equal(buffer_span(&request.host), span_string(urls[i][1])) &&
                                             span_equal(buffer_span(&request.target), span_string(urls[i][2]))));
        http_request_clear(&request);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_case_is_read_in_pieces_of_any_size),
                                       cmocka_unit_test(a_whole_url_is_divided_into_host_and_path)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
