/* Everything is read through /proc/PID/mem, so a false offset in a file can only make a read fail. */
#define _GNU_SOURCE
#include "process.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "native/io.h"
#include "native/tracing/tracee.h"
#include "traits.h"

enum { MAX_COPY = 64 << 20, MAX_DYNAMIC_ENTRIES = 1024, MAX_VDSO_BYTES = 4 * 4096 };

static int open_file(pid_t pid, const char *name, int flags)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
	return open(path, flags | O_CLOEXEC);
}

int process_memory(pid_t pid)
{
	return open_file(pid, "mem", O_RDWR);
}

int process_open(struct process *process, pid_t pid, int memory)
{
	size_t length = 0, lines = 0;
	int maps = open_file(pid, "maps", O_RDONLY);
	*process = (struct process){ .pid = pid,
		                     .memory = memory,
		                     .text = maps < 0 ? NULL : read_whole(maps, MAX_COPY, &length) };
	close(maps);
	for (size_t i = 0; i < length; i++)
		lines += process->text[i] == '\n';
	if (memory < 0 || process->text == NULL ||
	    (process->mappings = calloc(lines + 1, sizeof(struct mapping))) == NULL)
		return -1;
	char *rest = process->text;
	int result;
	while ((result = mapping_next(&rest, &process->mappings[process->count])) > 0)
		process->count++;
	return result;
}

void process_close(struct process *process)
{
	close(process->memory);
	free(process->mappings);
	free(process->text);
}

int process_read(const struct process *process, uint64_t at, void *bytes, size_t length)
{
	return pread(process->memory, bytes, length, (off_t)at) == (ssize_t)length ? 0 : -1;
}

int process_write(const struct process *process, uint64_t at, const void *bytes, size_t length)
{
	return pwrite(process->memory, bytes, length, (off_t)at) == (ssize_t)length ? 0 : -1;
}

int process_write_jump(const struct process *process, uint64_t from, uint64_t to)
{
	unsigned char code[JUMP_BYTES] = { JUMP_OPCODE };
	int64_t distance = (int64_t)(to - from - JUMP_BYTES);
	put_u32le(code + 1, (uint32_t)distance);
	return distance == (int32_t)distance ? process_write(process, from, code, sizeof code) : -1;
}

void *process_copy(const struct process *process, uint64_t at, uint64_t length)
{
	char *copy = length > MAX_COPY ? NULL : calloc(1, length + 1);
	if (copy == NULL || process_read(process, at, copy, length) == 0)
		return copy;
	free(copy);
	return NULL;
}

const struct mapping *process_mapping_at(const struct process *process, uint64_t at)
{
	for (size_t i = 0; i < process->count; i++)
		if (at >= process->mappings[i].start && at < process->mappings[i].end)
			return &process->mappings[i];
	return NULL;
}

int is_named(const char *path, const char *name)
{
	const char *slash = strrchr(path, '/');
	size_t length = strlen(name);
	return slash != NULL && strncmp(slash + 1, name, length) == 0 &&
	       (slash[length + 1] == 0 || strcmp(slash + length + 1, " (deleted)") == 0);
}

uint64_t math_library(const char *path)
{
	return is_named(path, "libm.so.6") ? BIT(LIBM) : is_named(path, "libmvec.so.1") ? BIT(LIBMVEC) : 0;
}

const struct mapping *process_loader(const struct process *process)
{
	for (size_t i = 0; i < process->count; i++)
		if (is_named(process->mappings[i].path, LOADER_NAME))
			return &process->mappings[i];
	return NULL;
}

int is_glibc(const char *path)
{
	return is_named(path, LOADER_NAME) || is_named(path, LIBC_NAME) || math_library(path) != 0;
}

int is_leak_checker(const char *path)
{
	static const char *const names[] = { LEAK_CHECKERS };
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (strstr(path, names[i]) != NULL)
			return 1;
	return 0;
}

uint64_t process_auxiliary(pid_t pid, uint64_t type)
{
	uint64_t pairs[64][2] = { 0 }, value = 0;
	int fd = open_file(pid, "auxv", O_RDONLY);
	read_some(fd, pairs, sizeof pairs);
	close(fd);
	for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++)
		value = pairs[i][0] == type ? pairs[i][1] : value;
	return value;
}

/* The last number in `syscall` is the instruction pointer. */
int process_is_unstarted(pid_t pid)
{
	const char *last = strrchr(tracee_file(pid, "syscall"), ' ');
	uint64_t at = last == NULL ? 0 : strtoull(last, NULL, 16);
	return at != 0 && at == process_auxiliary(pid, AT_ENTRY) && process_auxiliary(pid, AT_BASE) == 0;
}

/* After a move to another kernel, a process has two. CRIU replaces the ELF header of the new one by its own mark. */
int is_vdso(const struct process *process, const struct mapping *mapping)
{
	static const char CRIU_MARK[] = "CRIUvDSO";
	char magic[sizeof CRIU_MARK - 1];
	return mapping->inode == 0 && mapping->end - mapping->start <= MAX_VDSO_BYTES &&
	       process_read(process, mapping->start, magic, sizeof magic) == 0 &&
	       (memcmp(magic, ELFMAG, SELFMAG) == 0 || memcmp(magic, CRIU_MARK, sizeof magic) == 0);
}

static void read_dynamic(const struct process *process, uint64_t at, struct object *object)
{
	Elf64_Dyn entry;
	for (size_t i = 0;
	     i < MAX_DYNAMIC_ENTRIES && process_read(process, at + i * sizeof entry, &entry, sizeof entry) == 0 &&
	     entry.d_tag != DT_NULL;
	     i++)
		if (entry.d_tag > 0 && entry.d_tag < DT_NUM)
			object->dynamic[entry.d_tag] = entry.d_un.d_val;
}

int object_open(const struct process *process, const struct mapping *mapping, struct object *object)
{
	Elf64_Ehdr header;
	*object = (struct object){ 0 };
	if (mapping->offset != 0 || process_read(process, mapping->start, &header, sizeof header) < 0 ||
	    memcmp(header.e_ident, ELFMAG, SELFMAG) != 0 || header.e_ident[EI_CLASS] != ELFCLASS64)
		return -1;
	Elf64_Phdr *segments =
		process_copy(process, mapping->start + header.e_phoff, header.e_phnum * sizeof *segments);
	if (segments == NULL)
		return -1;
	object->bias = header.e_type == ET_DYN ? mapping->start : 0;
	for (int i = 0; i < header.e_phnum; i++) {
		if (segments[i].p_type == PT_GNU_EH_FRAME)
			object->unwind_table = object->bias + segments[i].p_vaddr;
		if (segments[i].p_type == PT_DYNAMIC)
			read_dynamic(process, object->bias + segments[i].p_vaddr, object);
	}
	free(segments);
	return 0;
}

/* ld.so adds the bias in place when it loads the file. */
uint64_t object_table(const struct object *object, int tag)
{
	uint64_t value = object->dynamic[tag];
	return value < object->bias ? value + object->bias : value;
}
