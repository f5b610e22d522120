/* Files with a key or a passphrase (secret.h). They get copied through editors and password managers, so a byte order
 * mark and white space at either end are no part of the secret. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <iconv.h>
#include <sodium.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/utf8.h"
#include "host/real/durable.h"
#include "tools/backup/pieces/secret.h"
#include "tools/secrets.h"

enum { FILE_SIZE_MAX = 4 * SECRET_SIZE_MAX };

static void begin_sodium(void)
{
    if (sodium_init() < 0)
        moving_fail("libsodium finds no source of randomness");
}

static size_t read_file(const char *path, uint8_t out[FILE_SIZE_MAX])
{
    struct stat status;
    size_t size = 0;
    int file = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        moving_fail("cannot open %s: %s", path, strerror(errno));
    if (isatty(file))
        moving_fail("%s is a terminal, which would show what is typed; name a file or a pipe", path);
    for (ssize_t count; size < FILE_SIZE_MAX && (count = read(file, out + size, FILE_SIZE_MAX - size)) != 0;) {
        if (count < 0)
            moving_fail("cannot read %s: %s", path, strerror(errno));
        size += (size_t)count;
    }
    if (size == FILE_SIZE_MAX)
        moving_fail("%s is too long for a key, and a passphrase has at most %d bytes", path, SECRET_SIZE_MAX);
    if (fstat(file, &status) == 0 && S_ISREG(status.st_mode) && (status.st_mode & S_IROTH) != 0)
        moving_warn("all users may read %s; take that right away with chmod 600", path);
    close(file);
    return size;
}

/* From UTF-8, or from UTF-16 with its byte order mark, which Windows' shell writes. False: it is neither. */
static bool to_utf8(struct span bytes, uint8_t out[2 * FILE_SIZE_MAX], struct span *text)
{
    bool wide = bytes.size >= 2 && (load_u16(bytes.data) == 0xfeff || load_u16(bytes.data) == 0xfffe);
    char *from = (char *)(uintptr_t)bytes.data, *to = (char *)out;
    size_t left = bytes.size, room = 2 * FILE_SIZE_MAX;
    iconv_t converter = iconv_open("UTF-8", wide ? "UTF-16" : "UTF-8");
    if (converter == (iconv_t)-1)
        return false;
    bool converted = iconv(converter, &from, &left, &to, &room) != (size_t)-1;
    iconv_close(converter);
    *text = span_of(out, 2 * FILE_SIZE_MAX - room);
    (void)span_take(text, utf8_mark_size(*text));
    while (text->size > 0 && isspace(text->data[0]))
        (void)span_take(text, 1);
    while (text->size > 0 && isspace(text->data[text->size - 1]))
        text->size--;
    return converted && memchr(text->data, 0, text->size) == NULL;
}

/* 32 characters of text are no key: they would be a passphrase that nothing makes slow to guess. */
static bool is_raw_key(struct span bytes)
{
    for (size_t i = 0; bytes.size == SECRET_KEY_SIZE && i < bytes.size; i++)
        if (iscntrl(bytes.data[i]) && !isspace(bytes.data[i]))
            return true;
    return false;
}

static bool take_key(struct secret *secret, struct span text)
{
    static const char spaces[] = " \t\r\n";
    const char *digits = (const char *)text.data;
    if (sodium_hex2bin(secret->bytes, SECRET_KEY_SIZE, digits, text.size, spaces, &secret->size, NULL) == 0)
        return secret->size == SECRET_KEY_SIZE;
    return sodium_base642bin(secret->bytes, SECRET_KEY_SIZE, digits, text.size, spaces, &secret->size, NULL,
                             sodium_base64_VARIANT_ORIGINAL) == 0 &&
           secret->size == SECRET_KEY_SIZE;
}

static void take_passphrase(struct secret *secret, struct span text, bool is_text)
{
    const char *path = secret->passphrase_file;
    if (!is_text)
        moving_fail("%s is not text in UTF-8; save the passphrase in that encoding", path);
    if (text.size == 0)
        moving_fail("%s has no passphrase: it is empty", path);
    if (memchr(text.data, '\n', text.size) != NULL || memchr(text.data, '\r', text.size) != NULL)
        moving_fail("%s has several lines; it must have the passphrase and nothing else", path);
    if (text.size > SECRET_SIZE_MAX)
        moving_fail("%s is too long: a passphrase has at most %d bytes", path, SECRET_SIZE_MAX);
    memcpy(secret->bytes, text.data, text.size);
    secret->size = text.size;
}

/* In any of the forms that a key file may have. */
static bool find_key(struct secret *secret, struct span bytes, struct span text, bool is_text)
{
    if (bytes.size != SECRET_KEY_SIZE || (is_text && !is_raw_key(bytes)))
        return is_text && take_key(secret, text);
    memcpy(secret->bytes, bytes.data, secret->size = bytes.size);
    return true;
}

bool secret_is_key(struct span bytes)
{
    uint8_t converted[2 * FILE_SIZE_MAX];
    struct secret secret;
    struct span text = {0};
    if (bytes.size >= FILE_SIZE_MAX)
        return false;
    bool is_text = to_utf8(bytes, converted, &text);
    return find_key(&secret, bytes, text, is_text);
}

void secret_read(struct secret *secret)
{
    uint8_t raw[FILE_SIZE_MAX], converted[2 * FILE_SIZE_MAX];
    struct span text = {0};
    begin_sodium();
    if (secret->key_file == NULL && secret->passphrase_file == NULL)
        return;
    if (secret->key_file != NULL && secret->passphrase_file != NULL)
        moving_fail("give --key-file or --passphrase-file, not both");
    secrets_forbid_dumps();
    secret->kind = secret->key_file != NULL ? SECRET_KEY : SECRET_PASSPHRASE;
    struct span bytes = span_of(raw, read_file(secret->key_file ? secret->key_file : secret->passphrase_file, raw));
    bool is_text = to_utf8(bytes, converted, &text);
    if (secret->kind == SECRET_PASSPHRASE)
        take_passphrase(secret, text, is_text);
    else if (!find_key(secret, bytes, text, is_text))
        moving_fail("%s has no key: expected 64 hexadecimal digits and nothing else, as `lockstep backup key` writes "
                    "them, or 32 random bytes, raw or in base64. For a passphrase, use --passphrase-file",
                    secret->key_file);
    sodium_memzero(raw, sizeof raw);
    sodium_memzero(converted, sizeof converted);
}

void secret_write_key(const char *path)
{
    uint8_t key[SECRET_KEY_SIZE];
    char digits[2 * SECRET_KEY_SIZE + 1];
    begin_sodium();
    secrets_forbid_dumps();
    randombytes_buf(key, sizeof key);
    sodium_bin2hex(digits, sizeof digits, key, sizeof key);
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0)
        moving_fail("cannot create %s: %s", path,
                    errno == EEXIST ? "it exists, and is not overwritten" : strerror(errno));
    if (dprintf(file, "%s\n", digits) < 0 || fsync(file) != 0 || close(file) != 0 || !durable_sync_name(path)) {
        int error = errno;
        unlink(path);
        moving_fail("cannot write %s: %s", path, strerror(error));
    }
}
