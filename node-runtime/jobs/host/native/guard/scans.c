/* The cache is a table of slots, followed by the sites of the scanned files. */
#define _GNU_SOURCE
#include "scans.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/extended-stat.h"
#include "native/isa-mark.h"
#include "native/tracing/continuation.h"

/* Change the version together with the patterns, because the cache outlives an upgrade of a head. */
enum { CACHE_VERSION = 4, CACHE_SLOTS = 4096, MAX_CACHE_BYTES = 4 << 20 };

struct slot {
	uint64_t key, traits, own, sites_at;
	uint32_t flags, site_count;
};

static int cache = -1;

void scans_use_cache(int fd)
{
	cache = fd;
}

/* Returns 0 if the file's attributes cannot be read. */
static uint64_t key_of(int fd, int flags)
{
	struct extended_stat file;
	if (extended_stat(fd, "", AT_EMPTY_PATH | flags, BASIC_FIELDS, &file) < 0)
		return 0;
	const uint64_t parts[] = { CACHE_VERSION,
		                   file.inode,
		                   file.size,
		                   file.modified.seconds,
		                   file.modified.nanoseconds,
		                   file.changed.seconds,
		                   file.changed.nanoseconds };
	uint64_t hash = 0xcbf29ce484222325; /* FNV-1a */
	for (size_t i = 0; i < sizeof parts; i++)
		hash = (hash ^ (uint8_t)(parts[i / 8] >> i % 8 * 8)) * 0x100000001b3;
	return hash;
}

static off_t place_of(uint64_t key)
{
	return (off_t)((key >> 32) % CACHE_SLOTS * sizeof(struct slot));
}

static int find(uint64_t key, struct slot *slot)
{
	return key != 0 && pread(cache, slot, sizeof *slot, place_of(key)) == sizeof *slot && slot->key == key;
}

static int load(uint64_t key, uint64_t enough, struct code *code)
{
	struct slot slot;
	if (!find(key, &slot) || ((slot.flags & CODE_PARTIAL) && !(slot.own & enough)))
		return -1;
	ssize_t bytes = (ssize_t)(slot.site_count * sizeof *code->sites);
	*code = (struct code){ slot.traits, slot.own, slot.flags, slot.site_count, malloc((size_t)bytes + 1) };
	if (code->sites != NULL && pread(cache, code->sites, (size_t)bytes, (off_t)slot.sites_at) == bytes)
		return 0;
	free(code->sites);
	return -1;
}

static void store(uint64_t key, const struct code *code)
{
	const off_t table = CACHE_SLOTS * sizeof(struct slot);
	off_t end = lseek(cache, 0, SEEK_END);
	if (end < table || (end > MAX_CACHE_BYTES && ftruncate(cache, 0) == 0))
		end = table;
	struct slot slot = { key, code->traits, code->own, (uint64_t)end, code->flags, code->site_count };
	ssize_t bytes = (ssize_t)(code->site_count * sizeof *code->sites);
	if (bytes == 0 || pwrite(cache, code->sites, (size_t)bytes, end) == bytes)
		pwrite(cache, &slot, sizeof slot, place_of(key));
}

/* Forked processes share the descriptor, so the lock must belong to a process. */
static void lock_cache(short type)
{
	fcntl(cache, F_SETLKW, &(struct flock){ .l_type = type });
}

int scan_file(int fd, uint64_t enough, struct code *code)
{
	uint64_t key = key_of(fd, 0);
	lock_cache(F_RDLCK);
	int is_cached = load(key, enough, code) == 0;
	lock_cache(F_UNLCK);
	if (!is_cached && code_read(fd, enough, code) < 0)
		code->flags = CODE_OTHER_FORMAT;
	/* A read that has failed must not count as a script. */
	if (!is_cached && !(code->traits & BIT(UNKNOWN)) && pread(fd, &(char){ 0 }, 1, 0) == 1) {
		lock_cache(F_WRLCK);
		store(key, code);
		lock_cache(F_UNLCK);
	}
	if (!(code->flags & CODE_OTHER_FORMAT))
		return 0;
	free(code->sites);
	code->sites = NULL;
	return -1;
}

int scan_recall(int fd, struct code *code)
{
	struct slot slot;
	uint64_t key = key_of(fd, FRESH_ATTRIBUTES);
	lock_cache(F_RDLCK);
	int is_known = find(key, &slot) && !(slot.flags & CODE_PARTIAL);
	lock_cache(F_UNLCK);
	if (is_known)
		*code = (struct code){ .traits = slot.traits, .own = slot.own, .flags = slot.flags };
	return is_known;
}

/* A mark has a slot of its own, because the guard also reads it from files that it does not scan. */
static uint64_t level_key_of(int fd)
{
	return -key_of(fd, 0);
}

uint64_t scan_recall_level(int fd)
{
	struct slot slot;
	uint64_t key = level_key_of(fd);
	lock_cache(F_RDLCK);
	int is_known = find(key, &slot);
	lock_cache(F_UNLCK);
	return is_known ? slot.own : ISA_LEVELS;
}

uint64_t scan_level(int fd)
{
	char link[32];
	struct isa_mark mark;
	uint64_t key = level_key_of(fd), level = scan_recall_level(fd);
	if (level != ISA_LEVELS)
		return level;
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	if (isa_mark_read(link, &mark) < 0)
		return 0;
	level = mark.level == 0 ? 0 : BIT(ISA_V2 + mark.level - MIN_ISA_LEVEL);
	lock_cache(F_WRLCK);
	store(key, &(struct code){ .own = level });
	lock_cache(F_UNLCK);
	return level;
}

/* Returns -1 unless the mapping's path still leads to its file. */
static int find_file(const struct process *process, const struct mapping *mapping, char path[PATH_MAX],
                     struct stat *file)
{
	snprintf(path, PATH_MAX, "/proc/%d/root%s", process->pid, mapping->path);
	return stat(path, file) == 0 && S_ISREG(file->st_mode) && file->st_ino == mapping->inode ? 0 : -1;
}

void scan_mapping(const struct process *process, const struct mapping *mapping, uint64_t enough, struct code *code)
{
	char path[PATH_MAX];
	struct stat file;
	int fd = find_file(process, mapping, path, &file) < 0 ? -1 : open(path, O_RDONLY | O_NONBLOCK);
	if (fd < 0 || scan_file(fd, enough, code) < 0)
		code_read_memory(process->memory, mapping->start, mapping->end, mapping->offset, code);
	close(fd);
}

uint64_t mapping_level(const struct process *process, const struct mapping *mapping)
{
	char path[PATH_MAX];
	struct stat file;
	int fd = find_file(process, mapping, path, &file) < 0 ? -1 : open(path, O_PATH);
	if (fd < 0)
		return 0;
	uint64_t level = scan_level(fd);
	close(fd);
	return level;
}

static int starts_with(const char *text, const char *start)
{
	return strncmp(text, start, strlen(start)) == 0;
}

/* ld.so chooses the libraries in glibc-hwcaps for the CPU on which its process has started. */
int is_distribution(const char *path, uid_t owner)
{
	static const char *const directories[] = { "/usr/", "/etc/", "/bin/", "/sbin/", "/lib/", "/lib64/" };
	int is_inside = 0;
	for (size_t i = 0; i < sizeof directories / sizeof *directories; i++)
		is_inside |= starts_with(path, directories[i]);
	return strcmp(path, SHIM_INSIDE) == 0 ||
	       (is_inside && owner == 0 && !starts_with(path, "/usr/local/") && !strstr(path, "/glibc-hwcaps/"));
}

int is_mapped_from_distribution(const struct process *process, const struct mapping *mapping)
{
	char path[PATH_MAX];
	struct stat file;
	return is_distribution(mapping->path, find_file(process, mapping, path, &file) < 0 ? 0 : file.st_uid);
}

uint64_t mapping_traits(const struct process *process, const struct mapping *mapping)
{
	struct code code;
	if (!mapping->is_executable || strcmp(mapping->path, SHIM_INSIDE) == 0 || is_named(mapping->path, LIBC_NAME))
		return 0;
	if (mapping->inode == 0 || starts_with(mapping->path, "/memfd:") || mapping->is_shared) {
		int is_known = mapping->start == STUB_ADDRESS || strcmp(mapping->path, "[vsyscall]") == 0 ||
		               is_vdso(process, mapping);
		return is_known ? 0 : BIT(GENERATED);
	}
	if (math_library(mapping->path) != 0)
		return math_library(mapping->path);
	scan_mapping(process, mapping, 0, &code);
	free(code.sites);
	/* ld.so has BMI code only if all of glibc was built for x86-64-v3, and that cannot be lowered. */
	if (is_named(mapping->path, LOADER_NAME))
		return code.traits & (BIT(BMI) | BIT(UNKNOWN)) ? BIT(UNKNOWN) : 0;
	/* The XSAVE of a static glibc is in its trampolines, which can be adapted. */
	if (code.flags & CODE_STATIC)
		return code.traits & (code.own | ~BIT(XSAVE));
	return is_named(mapping->path, "libgcc_s.so.1") ? code.traits & ~BIT(CPUID) : code.traits;
}

static const struct mapping *program_of(const struct process *process)
{
	char link[32], path[PATH_MAX];
	snprintf(link, sizeof link, "/proc/%d/exe", process->pid);
	ssize_t length = readlink(link, path, sizeof path - 1);
	path[length < 0 ? 0 : length] = 0;
	for (size_t i = 0; length > 0 && i < process->count; i++)
		if (strcmp(process->mappings[i].path, path) == 0)
			return &process->mappings[i];
	return NULL;
}

/* A file that can no longer be read has no flags, and its XSAVE forbids the move. */
const struct mapping *static_glibc(const struct process *process)
{
	const struct mapping *its = program_of(process), *end = process->mappings + process->count;
	struct code code = { 0 };
	while (its != NULL && its < end && !its->is_executable)
		its++;
	if (its != NULL && its < end && process_auxiliary(process->pid, AT_BASE) == 0)
		scan_mapping(process, its, 0, &code);
	free(code.sites);
	return (code.flags & CODE_STATIC) && (code.traits & BIT(XSAVE)) ? its : NULL;
}

const struct mapping *tracer_mapping(const struct process *process)
{
	static const char *const signs[] = { "ptrace", "__asan_init", "__lsan_init" };
	const struct mapping *program = program_of(process);
	struct object object;
	for (size_t i = 0; i < process->count; i++)
		if (is_leak_checker(process->mappings[i].path))
			return &process->mappings[i];
	if (program == NULL || object_open(process, program, &object) < 0)
		return NULL;
	char *names = process_copy(process, object_table(&object, DT_STRTAB), object.dynamic[DT_STRSZ]);
	int found = 0;
	for (char *name = names; names != NULL && name < names + object.dynamic[DT_STRSZ]; name += strlen(name) + 1)
		for (size_t i = 0; i < sizeof signs / sizeof *signs; i++)
			found |= strcmp(name, signs[i]) == 0;
	free(names);
	return found ? program : NULL;
}

static void add(uint64_t *all, uint64_t traits, const char *path, void (*found)(int trait, const char *path))
{
	for (uint64_t left = traits & ~*all; left != 0; left &= left - 1)
		found(__builtin_ctzll(left), path);
	*all |= traits;
}

void process_traits(const struct process *process, void (*found)(int trait, const char *path))
{
	const struct mapping *program = program_of(process), *tracer = tracer_mapping(process);
	struct object object;
	uint64_t all = 0;
	if (program != NULL && object_open(process, program, &object) < 0)
		add(&all, BIT(UNKNOWN), program->path, found);
	if (tracer != NULL)
		add(&all, BIT(TRACER), tracer->path, found);
	for (size_t i = 0; i < process->count; i++)
		add(&all, mapping_traits(process, &process->mappings[i]), process->mappings[i].path, found);
}
