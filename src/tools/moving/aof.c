/* Reads append-only files and their manifests (aof.h). */
#include "tools/moving/aof.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/hex.h"
#include "base/number.h"
#include "base/utf8.h"
#include "service/commands.h"

/* --- commands --- */

static struct span bytes_from(struct span bytes, size_t place)
{
    return place < bytes.size ? span_of(bytes.data + place, bytes.size - place) : span_string("");
}

/* False if the last one has no end yet. */
static bool skip_annotations(struct span *rest)
{
    while (rest->size > 0 && rest->data[0] == '#') {
        const uint8_t *end = memchr(rest->data, '\n', rest->size);
        if (end == NULL)
            return false;
        *rest = bytes_from(*rest, (size_t)(end + 1 - rest->data));
    }
    return true;
}

enum request_status aof_scan_next(struct aof_scan *scan, struct span bytes)
{
    struct span rest = bytes_from(bytes, scan->scanned);
    enum request_status status = skip_annotations(&rest) ? request_read(&rest, &scan->words) : REQUEST_PARTIAL;
    scan->scanned = bytes.size - rest.size;
    if (status == REQUEST_WHOLE && request_says(&scan->words, 0, scan->in_transaction ? "EXEC" : "MULTI"))
        scan->in_transaction = !scan->in_transaction;
    if (!scan->in_transaction)
        scan->settled = scan->scanned;
    return status;
}

bool aof_take(struct span *rest, struct request_words *out)
{
    return skip_annotations(rest) && request_take(rest, out);
}

bool aof_begins(struct span file)
{
    return file.size == 0 || file.data[0] == '*' || (file.size >= 4 && memcmp(file.data, "#TS:", 4) == 0);
}

/* A length that is damaged can make all later commands look like one that is torn. */
static bool ends_with_command(struct span tail, struct request_words *words)
{
    enum { TRIES_MAX = 100 };
    unsigned tries = 0;
    for (size_t at = tail.size; at-- > 1 && tries < TRIES_MAX;) {
        struct span rest = bytes_from(tail, at);
        if (tail.data[at - 1] != '\n' || tail.data[at] != '*')
            continue;
        if (request_read(&rest, words) == REQUEST_WHOLE && rest.size == 0)
            return true;
        tries++;
    }
    return false;
}

static _Noreturn void refuse_damage(const char *name, struct span bytes, size_t place)
{
    struct span rest = bytes_from(bytes, place);
    size_t end = 1;
    while (end < rest.size && isdigit(rest.data[end]))
        end++;
    bool converted = rest.data[0] == '*' && end < rest.size && rest.data[end] == '\n';
    moving_fail("%s is damaged at byte %zu, where a command should be: %s. %s", name, place, moving_quoted(rest),
                converted ? "Its line ends have been converted; copy it again as a binary file"
                          : "Copy it again, or cut it off there with `redis-check-aof --fix`, which loses the rest");
}

struct span aof_check(const char *name, struct span file, size_t from, bool last)
{
    struct aof_scan scan = {.scanned = from, .settled = from};
    struct span bytes = file;
    enum request_status status;
    while (bytes.size > from && bytes.data[bytes.size - 1] == 0) /* a power cut can leave zeros at the end of a file */
        bytes.size--;
    for (size_t released = 0; (status = aof_scan_next(&scan, bytes)) == REQUEST_WHOLE;) {
        moving_release(file, scan.scanned, &released);
        if (moving_progress_due())
            moving_say("checking %s: %zu %%", name, 100 * scan.scanned / bytes.size);
    }
    if (status == REQUEST_INVALID || ends_with_command(bytes_from(bytes, scan.scanned), &scan.words))
        refuse_damage(name, bytes, scan.scanned);
    if (scan.settled < file.size && !last)
        moving_fail("%s is cut short after byte %zu, and later files depend on it; copy the directory again", name,
                    scan.settled);
    if (scan.settled < file.size)
        moving_say("warning: %s ends in an unfinished %s; as in Redis, its last %zu bytes do not count", name,
                   scan.in_transaction ? "transaction" : "command", file.size - scan.settled);
    buffer_free(&scan.words.memory);
    return bytes_from(span_of(file.data, scan.settled), from);
}

/* --- manifests --- */

struct manifest_line {
    const char *manifest;
    unsigned number;
    struct span rest;
};

static _Noreturn void refuse_line(const struct manifest_line *line, const char *why)
{
    moving_fail("%s, line %u: %s. A line of a manifest reads `file NAME seq NUMBER type b|i|h`", line->manifest,
                line->number, why);
}

static int take_byte(struct manifest_line *line)
{
    const uint8_t *byte = span_take(&line->rest, 1);
    return byte != NULL ? *byte : EOF;
}

/* Returns the byte that stands for what follows a backslash. */
static int take_escape(struct manifest_line *line)
{
    static const char letters[] = "nrtab", meanings[] = "\n\r\t\a\b";
    int byte = take_byte(line);
    const char *letter = byte > 0 ? strchr(letters, byte) : NULL;
    if (byte != 'x' || line->rest.size < 2 || hex_byte(line->rest.data) < 0)
        return letter != NULL ? meanings[letter - letters] : byte;
    return hex_byte(span_take(&line->rest, 2));
}

/* Redis puts a name that has spaces or unusual bytes in double quotes. False at the end of the line. */
static bool take_word(struct manifest_line *line, struct aof_name *out)
{
    int byte;
    while ((byte = take_byte(line)) != EOF && isspace(byte))
        continue;
    if (byte == EOF)
        return false;
    bool quoted = byte == '"';
    size_t size = 0;
    for (byte = quoted ? take_byte(line) : byte; quoted ? byte != '"' : byte != EOF && !isspace(byte);
         byte = take_byte(line)) {
        byte = quoted && byte == '\\' ? take_escape(line) : byte;
        if (byte == EOF || byte == 0 || size == NAME_MAX)
            refuse_line(line, byte == EOF ? "a quote is not closed" : "a word is too long, or this is no text");
        out->text[size++] = (char)byte;
    }
    out->text[size] = '\0';
    return true;
}

struct manifest_entry {
    struct aof_name file, type;
    int64_t sequence;
};

/* False for an empty line or a comment. Keys that later versions of Redis have added are ignored. */
static bool read_entry(struct manifest_line *line, struct manifest_entry *out)
{
    struct aof_name key, value;
    *out = (struct manifest_entry){0};
    if (!take_word(line, &key) || key.text[0] == '#')
        return false;
    do {
        if (!take_word(line, &value))
            refuse_line(line, "its last word has no value");
        if (command_word_is(span_string(key.text), "file"))
            out->file = value;
        else if (command_word_is(span_string(key.text), "type"))
            out->type = value;
        else if (command_word_is(span_string(key.text), "seq"))
            (void)number_parse_i64(span_string(value.text), &out->sequence);
    } while (take_word(line, &key));
    if (out->file.text[0] == '\0' || strchr(out->file.text, '/') != NULL)
        refuse_line(line, "it names no file of this directory");
    if (out->sequence <= 0 || strlen(out->type.text) != 1 || strchr("bih", out->type.text[0]) == NULL)
        refuse_line(line, "its number or its type is missing or wrong");
    return true;
}

static struct span take_line(struct span *text)
{
    size_t size = 0;
    while (size < text->size && text->data[size] != '\n' && text->data[size] != '\r')
        size++;
    struct span line = span_of(text->data, size);
    bool both = size + 1 < text->size && text->data[size] == '\r' && text->data[size + 1] == '\n';
    *text = bytes_from(*text, size + 1 + both);
    return line;
}

void aof_manifest_read(const char *name, struct span text, struct aof_manifest *out)
{
    struct manifest_line line = {.manifest = name};
    struct manifest_entry entry;
    int64_t sequence = 0;
    bool has_base = false;
    *out = (struct aof_manifest){0};
    (void)span_take(&text, utf8_mark_size(text));
    while (text.size > 0) {
        line.rest = take_line(&text);
        line.number++;
        if (!read_entry(&line, &entry) || entry.type.text[0] == 'h')
            continue;
        bool base = entry.type.text[0] == 'b';
        if (base ? has_base : entry.sequence <= sequence)
            refuse_line(&line, base ? "it names a second base" : "the numbers of the increments do not ascend");
        moving_require_memory(array_append(moving_heap(), &out->files, &out->count, &out->capacity, entry.file));
        if (base) {
            memmove(out->files + 1, out->files, (out->count - 1) * sizeof *out->files);
            out->files[0] = entry.file;
        }
        has_base |= base;
        sequence = base ? sequence : entry.sequence;
    }
    if (out->count == 0)
        moving_fail("%s names no file", name);
}
