/* Reads the mappings and the loaded ELF files of a process, and writes its memory. All of its bytes are untrusted. */
#ifndef GUARD_PROCESS_H
#define GUARD_PROCESS_H

#include <elf.h>
#include <stddef.h>
#include <sys/types.h>

#include "native/tracing/mappings.h"

enum { JUMP_BYTES = 5, JUMP_OPCODE = 0xe9 };

#define LOADER_NAME "ld-linux-x86-64.so.2"
#define LIBC_NAME "libc.so.6"

struct process {
	pid_t pid;
	int memory; /* /proc/PID/mem */
	struct mapping *mappings;
	size_t count;
	char *text;
};

/* A loaded ELF file. */
struct object {
	uint64_t bias, unwind_table;
	uint64_t dynamic[DT_NUM]; /* the values of the dynamic section by tag */
};

/* Opens /proc/PID/mem for writing. */
int process_memory(pid_t pid);

/* Takes over the descriptor `memory`. Returns -1 if the process cannot be read. Call `process_close` in either case. */
int process_open(struct process *process, pid_t pid, int memory);
void process_close(struct process *process);

/* These return 0 or -1. A write also succeeds in read-only memory. */
int process_read(const struct process *process, uint64_t at, void *bytes, size_t length);
int process_write(const struct process *process, uint64_t at, const void *bytes, size_t length);
int process_write_jump(const struct process *process, uint64_t from, uint64_t to);

/* Returns an allocated copy with an extra NUL at its end, or NULL. */
void *process_copy(const struct process *process, uint64_t at, uint64_t length);

/* Returns NULL if nothing is mapped there. */
const struct mapping *process_mapping_at(const struct process *process, uint64_t at);

/* Returns the first mapping of glibc's ld.so, or NULL. */
const struct mapping *process_loader(const struct process *process);

/* Compares the file's name, without its directory and whether or not it was deleted. */
int is_named(const char *path, const char *name);

/* Returns the trait of libm or libmvec as a mask, or 0 for any other file. */
uint64_t math_library(const char *path);

/* Whether it is ld.so, libc, libm or libmvec. */
int is_glibc(const char *path);

/* Whether it is the library of a sanitizer that looks for leaks with ptrace. */
int is_leak_checker(const char *path);

/* Returns a value of the process's auxiliary vector, or 0. */
uint64_t process_auxiliary(pid_t pid, uint64_t type);

/* Whether a stopped, static program has not executed its first instruction yet. */
int process_is_unstarted(pid_t pid);

/* Whether it is the kernel's vDSO, or the earlier one that CRIU keeps after a restore on another kernel. */
int is_vdso(const struct process *process, const struct mapping *mapping);

/* Reads the 64-bit ELF file whose header is at the start of the mapping. Returns 0 or -1. */
int object_open(const struct process *process, const struct mapping *mapping, struct object *object);

/* Returns the address of the table that a dynamic tag points to. */
uint64_t object_table(const struct object *object, int tag);

#endif
