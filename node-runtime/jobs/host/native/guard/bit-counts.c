/* Intel SDM volume 2, "LZCNT" and "TZCNT". */
#define _GNU_SOURCE
#include "bit-counts.h"

#include <errno.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/reg.h>

#include "native/io.h"
#include "native/tracing/tracee.h"
#include "request.h"

enum {
	MAX_BREAKPOINTS = 1 << 19,
	BREAKPOINT = 0xcc,
	PREFIX = 0xf3,
	MAX_PREFIXES = 4,
	OPCODE_BYTES = 8,
	CARRY = 0x1,
	ZERO = 0x40
};

/* Each process with a mapping of the file may have the breakpoint, because a fork copies it. */
static struct record_of_breakpoints {
	size_t count;
	struct place {
		uint64_t inode, offset;
	} places[MAX_BREAKPOINTS];
} * known;

void bit_counts_start(void)
{
	known = shared_memory(sizeof *known);
}

int bit_counts_are_used(void)
{
	return known != NULL && known->count > 0;
}

/* Returns UNKNOWN unless the instruction is one of the two with this prefix, and this CPU lacks it. */
static enum trait trait_of(const struct instruction *is, int has_prefix)
{
	enum trait trait = is->opcode == 0xbc ? TZCNT : is->opcode == 0xbd ? LZCNT : UNKNOWN;
	int matches = is->encoding == LEGACY && is->map == 1 && (is->prefix == PREFIX) == has_prefix;
	return matches && (request.watched & BIT(trait)) ? trait : UNKNOWN;
}

static void record(struct place place)
{
	static size_t last;
	/* The sites of a file come in the same order each time. */
	for (size_t i = 0; i < known->count; i++, last++)
		if (memcmp(&known->places[last %= known->count], &place, sizeof place) == 0)
			return;
	errno = ENOSPC;
	if (known->count == MAX_BREAKPOINTS)
		fail("breakpoints");
	known->places[known->count++] = place;
}

void bit_counts_insert(const struct process *process, const struct mapping *mapping, const struct code *code)
{
	for (const uint32_t *site = code->sites; site < code->sites + code->site_count; site++) {
		uint64_t at = mapping->start + *site - mapping->offset;
		uint8_t bytes[DECODE_BYTES] = { 0 }, *prefix;
		struct instruction instruction;
		if (at < mapping->start || at >= mapping->end || process_read(process, at, bytes, OPCODE_BYTES) < 0 ||
		    decode(bytes, &instruction) == 0 || trait_of(&instruction, 1) == UNKNOWN ||
		    (prefix = memchr(bytes, PREFIX, MAX_PREFIXES)) == NULL)
			continue;
		record((struct place){ mapping->inode, *site });
		memmove(bytes + 1, bytes, (size_t)(prefix - bytes));
		bytes[0] = BREAKPOINT;
		if (process_write(process, at, bytes, (size_t)(prefix - bytes) + 1) < 0)
			fail("breakpoint");
	}
}

void bit_counts_remove(const struct process *process)
{
	for (const struct mapping *its = process->mappings; its < process->mappings + process->count; its++)
		for (size_t i = 0; its->is_executable && i < known->count; i++) {
			uint64_t at = its->start + known->places[i].offset - its->offset;
			uint8_t bytes[DECODE_BYTES + 1] = { 0 };
			struct instruction instruction;
			if (known->places[i].inode == its->inode && at >= its->start && at < its->end &&
			    process_read(process, at, bytes, OPCODE_BYTES) == 0 && bytes[0] == BREAKPOINT &&
			    decode(bytes + 1, &instruction) > 0 && trait_of(&instruction, 0) != UNKNOWN &&
			    process_write(process, at, &(uint8_t){ PREFIX }, 1) < 0)
				fail("breakpoint");
		}
}

static unsigned long long *register_of(struct user_regs_struct *regs, int number, int is_extended)
{
	static const uint8_t words[] = { RAX, RCX, RDX, RBX, RSP, RBP, RSI, RDI, R8, R9, R10, R11, R12, R13, R14, R15 };
	return (unsigned long long *)regs + words[(number & 7) + (is_extended ? 8 : 0)];
}

/* `at` is the ModRM byte, and the instruction pointer is already behind the instruction. */
static uint64_t address_of(const struct instruction *is, const uint8_t *at, struct user_regs_struct *regs)
{
	int mode = *at >> 6, base = *at++ & 7, has_index = base == 4;
	uint64_t address = 0;
	if (has_index && ((*at >> 3 & 7) != 4 || (is->rex & 2)))
		address = *register_of(regs, *at >> 3, is->rex & 2) << (*at >> 6);
	if (has_index)
		base = *at++ & 7;
	int has_base = mode != 0 || base != 5;
	address += has_base ? *register_of(regs, base, is->rex & 1) : has_index ? 0 : regs->rip;
	address += (uint64_t)(mode == 1 ? (int8_t)*at : mode == 2 || !has_base ? (int32_t)get_u32le(at) : 0);
	return (is->address_bytes == 4 ? (uint32_t)address : address) + (is->segment == 0x64   ? regs->fs_base
	                                                                 : is->segment == 0x65 ? regs->gs_base
	                                                                                       : 0);
}

/* Reads whole words, and none beyond the last byte that is needed. Returns the place of `at` in them, or NULL. */
static const uint8_t *read_around(pid_t tid, uint64_t at, size_t length, uint8_t *words)
{
	return tracee_read(tid, at & ~7ULL, words, (at % 8 + length + 7) & ~7ULL) < 0 ? NULL : words + at % 8;
}

enum trait bit_counts_emulate(pid_t tid)
{
	uint8_t code[2 * DECODE_BYTES] = { 0 }, words[16] = { 0 };
	struct user_regs_struct regs;
	struct instruction is;
	if (!bit_counts_are_used() || trace(PTRACE_GETREGS, tid, 0, &regs) < 0)
		return UNKNOWN;
	const uint8_t *bytes = code + (regs.rip - 1) % 8 + 1, *source;
	read_around(tid, regs.rip - 1, 16, code);
	int length = decode(bytes, &is), bits = 8 * is.operand_bytes;
	enum trait trait = bytes[-1] == BREAKPOINT && length > 0 ? trait_of(&is, 0) : UNKNOWN;
	if (trait == UNKNOWN)
		return trait;
	regs.rip += (unsigned)length;
	source = is.modrm >= 0xc0
	                 ? (const uint8_t *)register_of(&regs, is.modrm, is.rex & 1)
	                 : read_around(tid, address_of(&is, bytes + is.modrm_offset, &regs), is.operand_bytes, words);
	/* The BSF or BSR that is left then raises the same fault. */
	if (source == NULL)
		return trait;
	uint64_t value = get_u64le(source) << (64 - bits);
	unsigned count = (unsigned)(value == 0       ? bits
	                            : trait == LZCNT ? __builtin_clzll(value)
	                                             : __builtin_ctzll(value) - (64 - bits));
	unsigned long long *target = register_of(&regs, is.modrm >> 3, is.rex & 4);
	*target = (bits == 16 ? *target & ~0xffffULL : 0) | count;
	regs.eflags = (regs.eflags & ~(uint64_t)(CARRY | ZERO)) | (value == 0 ? CARRY : count == 0 ? ZERO : 0);
	trace(PTRACE_SETREGS, tid, 0, &regs);
	return trait;
}
