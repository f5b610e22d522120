/* Options from flags, environment and file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The program's files are no library, so the test is built from the file itself. */
#include "tools/server/config/config.c"
#include "tools/server/config/config_apply.c"
#include "tools/server/config/config_file.c"
#include "tools/server/config/config_findings.c"
#include "tools/server/config/config_options.c"
#include "tools/server/config/config_redis.c"
#include "tools/server/config/config_redis_data.c"
#include "tools/server/config/config_redis_rest.c"
#include "tools/server/config/config_rewrite.c"
#include "tools/option.c"
#include "tools/subcommand.c"
#include "tools/words.c"

#include <unistd.h>

static const struct subcommand server = {.name = "server", .options = config_options},
                               gateway = {.name = "gateway", .options = config_options};
static char why[1024];

enum { ARGUMENTS_MAX = 8 };

static int read_flags(struct config **config, const char *a, const char *b, const char *c, const char *d)
{
    static char texts[ARGUMENTS_MAX][128]; /* which the configuration points to */
    char *argv[ARGUMENTS_MAX + 1] = {NULL};
    const char *given[] = {"server", a, b, c, d};
    int argc = 0;
    for (size_t i = 0; i < 5 && given[i] != NULL; i++) {
        snprintf(texts[argc], sizeof texts[argc], "%s", given[i]);
        argv[argc] = texts[argc];
        argc++;
    }
    why[0] = '\0';
    return config_read(config, &server, argc, argv, why, sizeof why);
}

static void expect_refusal(const char *a, const char *b, const char *named)
{
    struct config *config;
    assert_int_equal(read_flags(&config, a, b, NULL, NULL), ERROR_INVALID);
    if (strstr(why, named) == NULL)
        fail_msg("'%s' does not name %s", why, named);
}

static void defaults_are_those_of_production(void **state)
{
    (void)state;
    struct config *config;
    struct host_options defaults;
    host_options_default(&defaults);
    assert_int_equal(read_flags(&config, NULL, NULL, NULL, NULL), OK);
    const struct host_options *host = config_host_options(config);
    assert_int_equal(host->heartbeat_ns, defaults.heartbeat_ns);
    assert_string_equal(host->listen, "127.0.0.1:7001");
    assert_true(host->protected_mode);
    assert_false(host->init);
    config_free(config);
}

static void units_are_read(void **state)
{
    (void)state;
    struct config *config;
    assert_int_equal(read_flags(&config, "--disk-slow=800us", "--segment-size=64mb", "--init", "--maxmemory=5k"), OK);
    const struct host_options *host = config_host_options(config);
    assert_int_equal(host->disk_slow_ns, 800 * NS_PER_US);
    assert_true(host->init);
    assert_int_equal(host->segment_bytes, 64 << 20);
    assert_int_equal(host->memory_bytes_max, 5000);
    config_free(config);
}

static void times_and_sizes_may_have_fractions(void **state)
{
    (void)state;
    struct config *config;
    assert_int_equal(
        read_flags(&config, "--heartbeat=2.5s", "--disk-slow=0.0015ms", "--maxmemory=1.5gb", "--request-timeout=0.25h"),
        OK);
    const struct host_options *host = config_host_options(config);
    assert_int_equal(host->heartbeat_ns, 2500 * NS_PER_MS);
    assert_int_equal(host->disk_slow_ns, 1500);
    assert_int_equal(host->memory_bytes_max, 1536 << 20);
    assert_int_equal(host->request_timeout_ns, 900 * NS_PER_S);
    config_free(config);
    static const char *const wrong[] = {"1.500", "2,5s", "2.s", "1.2.3s", "60.001s"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        expect_refusal("--heartbeat", wrong[i], wrong[i]);
    expect_refusal("--id", "1.5", "a number");
}

static void mistakes_are_named(void **state)
{
    (void)state;
    expect_refusal("--heartbet", "5ms", "--heartbet");
    expect_refusal("--heartbeat", "fast", "'fast'");
    expect_refusal("--heartbeat", "5 parsecs", "50ms");
    expect_refusal("--heartbeat", NULL, "50ms");
    expect_refusal("--heartbeat", "2m", "2m");
    expect_refusal("--id", "0", "from 1 to");
    expect_refusal("--id", "99999999999999999999", "a number");
    expect_refusal("--segment-size", "99999999999gb", "a size");
    expect_refusal("--protected-mode=maybe", NULL, "yes or no");
    expect_refusal("data", NULL, "'data'");
    expect_refusal("--config", "absent.conf", "absent.conf");
}

static void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static void flags_win_over_environment_and_that_over_the_file(void **state)
{
    (void)state;
    char path[] = "config-test-XXXXXX";
    close(mkstemp(path));
    write_file(path, "# a comment\n\n  maxclients 10\ndata \"/from the/file\"\nid 3\r\nheartbeat 20ms\n");
    setenv("LOCKSTEP_ID", "4", 1);
    setenv("LOCKSTEP_MAXCLIENTS", "20", 1);
    struct config *config;
    assert_int_equal(read_flags(&config, "--maxclients", "30", "--config", path), OK);
    const struct host_options *host = config_host_options(config);
    assert_int_equal(host->clients_max, 30);
    assert_int_equal(host->id, 4);
    assert_string_equal(host->data, "/from the/file");
    assert_int_equal(host->heartbeat_ns, 20 * NS_PER_MS);
    assert_string_equal(host->config_file, path);
    config_free(config);
    setenv("LOCKSTEP_ID", "four", 1);
    expect_refusal("--init", NULL, "LOCKSTEP_ID");
    unsetenv("LOCKSTEP_ID");
    unsetenv("LOCKSTEP_MAXCLIENTS");
    unlink(path);
}

static void a_line_that_cannot_be_read_is_named(void **state)
{
    (void)state;
    char path[] = "config-test-XXXXXX", line[64];
    close(mkstemp(path));
    write_file(path, "id 1\n\ncolour blue\n");
    snprintf(line, sizeof line, "%s:3: there is no option 'colour'", path);
    expect_refusal("--config", path, line);
    write_file(path, "id\n");
    snprintf(line, sizeof line, "%s:1: a value is missing after 'id'", path);
    expect_refusal("--config", path, line);
    unlink(path);
}

/* As people and their editors write it: the same as a clean file, or refused by name. */
static void forms_of_a_line(void **state)
{
    (void)state;
    static const struct {
        const char *text, *name, *refusal;
    } lines[] = {
        {"cluster-name blue\n", "blue", NULL},
        {"\xef\xbb\xbf"
         "cluster-name\tblue  \r\n",
         "blue", NULL},
        {"cluster-name \"blue # = 'van'\"\r\n", "blue # = 'van'", NULL},
        {"cluster-name \"a \\\"b\\\" \\\\ \\x63 \\d\\n\"\n", "a \"b\" \\ c d\n", NULL},
        {"cluster-name 'it\\'s \\x63'\n", "it's \\x63", NULL},
        {"cluster-name blue#1", "blue#1", NULL},
        {"Cluster-Name bl\"ue v\"an", NULL, "text right behind"},
        {"CLUSTER-NAME bl\"ue van\"", "blue van", NULL},
        {"cluster-name blue # as the van\n", NULL, ":1: cluster-name takes one value, not 'blue # as the van'"},
        {"\ncluster-name \"blue\" # as the van\n", NULL, ":2: cluster-name takes one value"},
        {"cluster-name blue van \n", "blue van", NULL},
        {"id 1 2\n", NULL, "in quotes"},
        {"cluster-name \"blue\n", NULL, "not closed"},
        {"cluster-name \"\\x00\"\n", NULL, "\\x00"},
        {"cluster-name = blue\n", NULL, "not '= blue'"},
        {"cluster-name=blue\n", NULL, "there is no option 'cluster-name=...'"},
        {"requirepass\xc2\xa0hush\n", NULL, "there is no option 'requirepass\xc2\xa0...'"},
        {"requirepass: hush\n", NULL, "there is no option 'requirepass:'"},
        {"sentinel-master-name cache # the old name\n", NULL, "a comment has a line of its own"},
        {"participant shop host=db #ours\n", NULL, "a comment has a line of its own"},
        {"participant shop \"password='a #b'\"\ncluster-name blue", "blue", NULL},
        {"sentinel-master-name cache \"#2\" '#3'\ncluster-name \"#1\" \"a #b\"", "#1 a #b", NULL},
        {"config other\n", NULL, "`include FILE`"},
    };
    char path[] = "config-test-XXXXXX";
    close(mkstemp(path));
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        write_file(path, lines[i].text);
        struct config *config;
        if (lines[i].refusal != NULL) {
            expect_refusal("--config", path, lines[i].refusal);
            continue;
        }
        assert_int_equal(read_flags(&config, "--config", path, NULL, NULL), OK);
        assert_string_equal(config_host_options(config)->cluster_name, lines[i].name);
        config_free(config);
    }
    unlink(path);
    expect_refusal("--config", ".", "Is a directory");
}

static void lists_may_have_commas_and_spaces(void **state)
{
    (void)state;
    char path[] = "config-test-XXXXXX";
    close(mkstemp(path));
    write_file(path, "peers 1=a:1, 2=b:2 , 3=c:3 ,4=d:4 5=e:5\n");
    struct config *config;
    assert_int_equal(read_flags(&config, "--config", path, NULL, NULL), OK);
    unlink(path);
    assert_string_equal(config_host_options(config)->peers, "1=a:1,2=b:2,3=c:3,4=d:4,5=e:5");
    config_free(config);
}

/* Kubernetes sets these for services with the names lockstep-http and lockstep-tls. */
static void addresses_of_services_are_no_ports(void **state)
{
    (void)state;
    struct config *config;
    setenv("LOCKSTEP_HTTP_PORT", "tcp://10.96.0.7:8081", 1);
    setenv("LOCKSTEP_TLS_PORT", "tcp://10.96.0.8:7443", 1);
    setenv("LOCKSTEP_REQUIREPASS", "tcp://hush", 1);
    int status = read_flags(&config, "--http-port", "8082", NULL, NULL);
    unsetenv("LOCKSTEP_HTTP_PORT");
    unsetenv("LOCKSTEP_TLS_PORT");
    unsetenv("LOCKSTEP_REQUIREPASS");
    assert_int_equal(status, OK);
    const struct host_options *host = config_host_options(config);
    assert_int_equal(host->http_port, 8082);
    assert_null(host->tls[TLS_PORT]);
    assert_non_null(host->password);
    config_free(config);
}

/* A file may read others, in the place of that line; what is wrong there is named there. */
static void files_include_files(void **state)
{
    (void)state;
    char main_path[] = "config-test-XXXXXX", other[] = "config-other-XXXXXX", text[400];
    close(mkstemp(main_path));
    close(mkstemp(other));
    snprintf(text, sizeof text, "id 5\nheartbeat 60ms\ninclude %.13s*\ninclude none-*\ntimeout 8\nid 7\n", other);
    write_file(main_path, text);
    write_file(other, "id 6\nheartbeat 70ms\r\npeers 1=a:1 2=b:2\ntimeout 9");
    struct config *config;
    assert_int_equal(read_flags(&config, "--config", main_path, NULL, NULL), OK);
    const struct host_options *host = config_host_options(config);
    assert_int_equal(host->id, 7);
    assert_int_equal(host->heartbeat_ns, 70 * NS_PER_MS);
    assert_string_equal(host->peers, "1=a:1,2=b:2");
    assert_string_equal(host->settings[1].value, "8");
    config_free(config);
    /* What is rewritten wins over what is included. */
    snprintf(text, sizeof text, "timeout 5\ninclude %s\n", other);
    write_file(main_path, text);
    assert_true(config_file_rewrite(main_path, &(struct front_setting){"timeout", "6"}, 1, why, sizeof why));
    assert_int_equal(read_flags(&config, "--config", main_path, NULL, NULL), OK);
    host = config_host_options(config);
    assert_string_equal(host->settings[host->setting_count - 1].value, "6");
    config_free(config);
    snprintf(text, sizeof text, "%s:1: there is no option 'colour'", other);
    write_file(other, "colour blue\n");
    expect_refusal("--config", main_path, text);
    snprintf(text, sizeof text, "\ninclude %s", main_path);
    write_file(other, text);
    snprintf(text, sizeof text, "%s:2: cannot read the configuration file %s: it is being read already", other,
             main_path);
    expect_refusal("--config", main_path, text);
    unlink(other);
    expect_refusal("--config", main_path, "cannot read the configuration file config-other");
    unlink(main_path);
    snprintf(text, sizeof text, "%s.rewritten", main_path);
    assert_int_equal(unlink(text), 0);
}

/* Redis' names for options mean the same everywhere. */
static void other_names_are_understood(void **state)
{
    (void)state;
    char path[] = "config-test-XXXXXX";
    close(mkstemp(path));
    write_file(path, "gateways 101 102\nmaxclients 7\n");
    struct config *config;
    assert_int_equal(read_flags(&config, "--config", path, NULL, NULL), OK);
    assert_string_equal(config_host_options(config)->clients, "101,102");
    assert_int_equal(config_host_options(config)->clients_max, 7);
    config_free(config);
    write_file(path, "gateways 101\nmax-connections 7\n");
    assert_true(config_file_rewrite(path, &(struct front_setting){"maxclients", "9"}, 1, why, sizeof why));
    assert_int_equal(read_flags(&config, "--config", path, NULL, NULL), OK);
    assert_int_equal(config_host_options(config)->clients_max, 9);
    config_free(config);
    setenv("LOCKSTEP_MAXCLIENTS", "8", 1);
    assert_int_equal(read_flags(&config, "--config", path, "--gateways", "102"), OK);
    assert_string_equal(config_host_options(config)->clients, "102");
    assert_int_equal(config_host_options(config)->clients_max, 8);
    config_free(config);
    unsetenv("LOCKSTEP_MAXCLIENTS");
    unlink(path);
}

static void closing_the_plain_port_keeps_the_address(void **state)
{
    (void)state;
    static const char *const ports[] = {"0", "0", "6400"};
    char path[] = "config-test-XXXXXX";
    close(mkstemp(path));
    write_file(path, "port 6400\n");
    for (size_t i = 0; i < sizeof ports / sizeof ports[0]; i++) {
        assert_true(config_file_rewrite(path, &(struct front_setting){"port", ports[i]}, 1, why, sizeof why));
        struct config *config;
        assert_int_equal(read_flags(&config, "--config", path, NULL, NULL), OK);
        assert_string_equal(config_host_options(config)->listen, "127.0.0.1:6400");
        const char *closed = config_host_options(config)->tls[TLS_PLAIN_PORT];
        assert_string_equal(closed != NULL ? closed : "6400", ports[i]);
        config_free(config);
    }
    unlink(path);
}

/* What is written is read as it was. */
static void odd_values_survive_a_rewrite(void **state)
{
    (void)state;
    static const char *const values[] = {"plain", "900 1", "", " \"quoted\" \\ # = 'x' ", "\n\x7f", "=", "#"};
    char path[] = "config-test-XXXXXX";
    close(mkstemp(path));
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        const struct front_setting changed = {"requirepass", values[i]};
        assert_true(config_file_rewrite(path, &changed, 1, why, sizeof why));
        struct config *config;
        assert_int_equal(read_flags(&config, "--config", path, NULL, NULL), OK);
        assert_string_equal(config_host_options(config)->password, values[i]);
        config_free(config);
    }
    unlink(path);
}

/* What CONFIG SET can change may stand in the file, and CONFIG REWRITE puts it there. */
static void settings_are_read_and_written(void **state)
{
    (void)state;
    char path[] = "config-test-XXXXXX";
    close(mkstemp(path));
    write_file(path, "# mine\nheartbeat 60ms\ntimeout 5\n  maxclients 70 \ntimeout 6\nsave 900 1");
    struct config *config;
    assert_int_equal(read_flags(&config, "--config", path, NULL, NULL), OK);
    const struct host_options *host = config_host_options(config);
    assert_int_equal(host->clients_max, 70);
    assert_int_equal(host->setting_count, 3);
    assert_string_equal(host->settings[1].name, "timeout");
    assert_string_equal(host->settings[1].value, "6");
    assert_string_equal(host->settings[2].value, "900 1");
    const struct front_setting changed[] = {
        {"timeout", "7"}, {"maxclients", "80"}, {"slowlog-max-len", "9"}, {"save", ""}};
    assert_true(host->rewrite(host->rewrite_context, changed, 4, why, sizeof why));
    char text[200] = "";
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    assert_true(fread(text, 1, sizeof text - 1, file) > 0);
    fclose(file);
    assert_string_equal(text, "# mine\nheartbeat 60ms\ntimeout 7\nmaxclients 80\nsave \"\"\nslowlog-max-len 9\n");
    config_free(config);
    assert_int_equal(read_flags(&config, "--config", path, NULL, NULL), OK);
    assert_int_equal(config_host_options(config)->clients_max, 80);
    config_free(config);
    unlink(path);
    char gone[] = "/tmp/lockstep-none/config";
    assert_false(config_file_rewrite(gone, changed, 1, why, sizeof why));
    assert_non_null(strstr(why, "No such file"));
}

/* What is for the other command is refused where it was said to this one, and ignored where it was said to all. */
static void each_command_takes_its_own_options(void **state)
{
    (void)state;
    struct config *config;
    char word[] = "gateway", vote[] = "--vote=3", init[] = "--init";
    char *right[] = {word, vote, NULL}, *wrong[] = {word, init, NULL};
    expect_refusal("--vote", "3", "`lockstep gateway`");
    assert_int_equal(config_read(&config, &gateway, 2, wrong, why, sizeof why), ERROR_INVALID);
    assert_non_null(strstr(why, "--init is an option of `lockstep server`"));
    setenv("LOCKSTEP_INIT", "yes", 1);
    assert_int_equal(config_read(&config, &gateway, 2, right, why, sizeof why), OK);
    const struct host_options *host = config_host_options(config);
    assert_true(host->gateway && host->vote == 3 && !host->init);
    for (uint32_t i = 0; i < host->parameter_count; i++)
        assert_string_not_equal(host->parameters[i].name, "init");
    config_free(config);
    unsetenv("LOCKSTEP_INIT");
}

/* CONFIG GET shows what --heartbeat takes. */
static void values_are_printed_as_they_are_read(void **state)
{
    (void)state;
    struct config *config;
    assert_int_equal(read_flags(&config, "--heartbeat=15ms", "--maxclients=7", "--disk-slow=3s", "--init"), OK);
    static const struct {
        const char *name, *value;
    } expected_values[] = {{"heartbeat", "15ms"}, {"maxclients", "7"}, {"disk-slow", "3s"}, {"init", "yes"},
                           {"data", ""}};
    const struct host_options *host = config_host_options(config);
    for (size_t i = 0; i < 5; i++) {
        for (uint32_t j = 0; j < host->parameter_count; j++) {
            const struct front_parameter *parameter = &host->parameters[j];
            char text[64];
            if (strcmp(parameter->name, expected_values[i].name) != 0)
                continue;
            size_t size = parameter->get(parameter->context, parameter->name, text, sizeof text);
            assert_int_equal(size, strlen(expected_values[i].value));
            assert_memory_equal(text, expected_values[i].value, size);
        }
    }
    config_free(config);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(defaults_are_those_of_production),
        cmocka_unit_test(units_are_read),
        cmocka_unit_test(times_and_sizes_may_have_fractions),
        cmocka_unit_test(mistakes_are_named),
        cmocka_unit_test(flags_win_over_environment_and_that_over_the_file),
        cmocka_unit_test(a_line_that_cannot_be_read_is_named),
        cmocka_unit_test(forms_of_a_line),
        cmocka_unit_test(lists_may_have_commas_and_spaces),
        cmocka_unit_test(addresses_of_services_are_no_ports),
        cmocka_unit_test(files_include_files),
        cmocka_unit_test(other_names_are_understood),
        cmocka_unit_test(closing_the_plain_port_keeps_the_address),
        cmocka_unit_test(odd_values_survive_a_rewrite),
        cmocka_unit_test(settings_are_read_and_written),
        cmocka_unit_test(each_command_takes_its_own_options),
        cmocka_unit_test(values_are_printed_as_they_are_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
