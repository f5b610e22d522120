/* Checks by its symbols that a compiled protocol is pure, as tests/purity_test.py does for the built-in ones.
 *
 * All nodes run in one process. A writable variable would be shared among them, survive their crashes, and carry over
 * from one seed to the next. */
#include <elf.h>
#include <fcntl.h>
#include <link.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lab/own/c/own_c.h"

/* Lists have a blank before and after each name. Output is allowed, because it cannot change a run. */
static const char allowed[] =
    " memcpy memmove memset memcmp memchr bcmp strlen strnlen strcmp strncmp strcpy stpcpy strncpy strcat strncat"
    " strchr strrchr strstr strspn strcspn strpbrk abs labs llabs atoi strtol qsort bsearch snprintf sprintf vsnprintf"
    " printf fprintf puts fputs putchar putc fputc fwrite fflush stdout stderr abort"
    " __stack_chk_fail __stack_chk_guard __wrap___ubsan_handle_out_of_bounds ";

static const struct {
    const char *names, *advice;
} instead[] = {
    {" rand srand random srandom rand_r drand48 lrand48 srand48 arc4random getrandom ",
     "which does not follow the seed; use lockstep_random()"},
    {" time clock clock_gettime gettimeofday timespec_get sleep usleep nanosleep ",
     "but the time of a run is simulated; use lockstep_now() and lockstep_set_timer()"},
    {" malloc calloc realloc free strdup ", "but a node may keep only what is in its struct state; use an array there"},
    {" fopen open read write fread fclose ", "but a node's disk is simulated; use lockstep_store()"},
    {" exit _exit ", "which would end all nodes; use lockstep_require()"},
};

static bool is_among(const char *name, const char *list)
{
    char word[64];
    return snprintf(word, sizeof word, " %s ", name) < (int)sizeof word && strstr(list, word) != NULL;
}

static bool call_fits(const char *name, const char *path, char *why)
{
    if (is_among(name, allowed) || strncmp(name, "lockstep_", strlen("lockstep_")) == 0)
        return true;
    for (size_t i = 0; i < sizeof instead / sizeof instead[0]; i++)
        if (is_among(name, instead[i].names))
            return own_refuse(why, path, "it calls %s(), %s", name, instead[i].advice);
    return own_refuse(why, path,
                      "it uses '%.60s', which it does not define; a protocol may call only <lockstep_protocol.h>, "
                      "<string.h>, assert() and printf()",
                      name);
}

/* A static variable of a function is "count.0" to gcc, and "on_timer.count" to clang. */
static bool refuse_variable(const char *name, const char *path, char *why)
{
    const char *dot = strchr(name, '.');
    if (dot != NULL && (dot[1] < '0' || dot[1] > '9'))
        name = dot + 1;
    return own_refuse(why, path,
                      "the variable '%.*s' can be changed, so all nodes and all runs would share it; move it into "
                      "struct state, or make it const",
                      (int)strcspn(name, "."), name);
}

struct image {
    const char *bytes;
    size_t size;
    const ElfW(Shdr) * sections;
    size_t section_count;
};

static bool is_inside(const struct image *image, size_t offset, size_t size)
{
    return offset <= image->size && size <= image->size - offset;
}

/* Empty if the table does not have it. */
static const char *name_at(const struct image *image, size_t table, size_t offset)
{
    const ElfW(Shdr) *names = &image->sections[table < image->section_count ? table : 0];
    if (!is_inside(image, names->sh_offset, names->sh_size) || offset >= names->sh_size)
        return "";
    const char *name = image->bytes + names->sh_offset + offset;
    return memchr(name, 0, names->sh_size - offset) != NULL ? name : "";
}

static bool table_fits(const struct image *image, const ElfW(Shdr) * table, size_t section_names, const char *path,
                       char *why)
{
    const ElfW(Sym) *symbols = (const void *)(image->bytes + table->sh_offset);
    for (size_t i = 1; i < table->sh_size / sizeof *symbols; i++) {
        const ElfW(Sym) *symbol = &symbols[i];
        const char *name = name_at(image, table->sh_link, symbol->st_name);
        if (symbol->st_shndx == SHN_UNDEF && table->sh_type == SHT_DYNSYM && !call_fits(name, path, why))
            return false;
        if (symbol->st_shndx >= image->section_count || symbol->st_size == 0)
            continue;
        if (is_among(name_at(image, section_names, image->sections[symbol->st_shndx].sh_name),
                     " .data .bss .sdata .sbss .tdata .tbss "))
            return refuse_variable(name, path, why);
    }
    return true;
}

static bool image_fits(struct image *image, const char *path, char *why)
{
    const ElfW(Ehdr) *head = (const void *)image->bytes;
    if (image->size < sizeof *head || memcmp(head->e_ident, ELFMAG, SELFMAG) != 0 ||
        head->e_shentsize != sizeof *image->sections || head->e_shnum == 0 ||
        !is_inside(image, head->e_shoff, head->e_shnum * sizeof *image->sections))
        return own_refuse(why, path, "the compiler has made no library for this machine; check CC");
    image->sections = (const void *)(image->bytes + head->e_shoff);
    image->section_count = head->e_shnum;
    for (const ElfW(Shdr) *table = image->sections; table < image->sections + image->section_count; table++)
        if ((table->sh_type == SHT_DYNSYM || table->sh_type == SHT_SYMTAB) &&
            is_inside(image, table->sh_offset, table->sh_size) &&
            !table_fits(image, table, head->e_shstrndx, path, why))
            return false;
    return true;
}

bool own_symbols_fit(const char *library, const char *path, char *why)
{
    struct stat status;
    struct image image = {0};
    void *mapped = MAP_FAILED;
    int file = open(library, O_RDONLY | O_CLOEXEC);
    if (file >= 0 && fstat(file, &status) == 0)
        mapped = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, file, 0);
    if (file >= 0)
        close(file);
    if (mapped != MAP_FAILED)
        image = (struct image){.bytes = mapped, .size = (size_t)status.st_size};
    bool fits = image_fits(&image, path, why);
    if (mapped != MAP_FAILED)
        munmap(mapped, image.size);
    return fits;
}
