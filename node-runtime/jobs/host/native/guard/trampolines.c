/* ld.so has no symbols for its trampolines, so they are found through its unwind table (glibc's dl-trampoline.h). */
#define _GNU_SOURCE
#include "trampolines.h"

#include <stdlib.h>
#include <string.h>

#include "native/io.h"
#include "registers.h"
#include "request.h"
#include "scans.h"

/* A trampoline also saves general registers below the XSAVE area. */
enum { EXTRA_BYTES = 88, AREA_ALIGNMENT = 64, FUNCTION_ALIGNMENT = 16, MAX_TRAMPOLINE_BYTES = 1024 };

/* .eh_frame_hdr as GNU ld writes it. Its entries are pairs of a function and its FDE, as offsets from the header. */
enum { TABLE_FORMAT = 0x3b031b01, TABLE_COUNT = 8, TABLE_ENTRIES = 12, FDE_RANGE = 12 };

/* Returns the variant if the code saves to an offset from %rsp, and otherwise -1. */
static int variant_of(const uint8_t *code, size_t length)
{
	for (const uint8_t *at = code; at + 4 <= code + length; at++) {
		int reg = at[2] >> 3 & 7;
		if (at[0] != 0x0f || at[2] >= 0xc0 || (at[2] & 7) != 4 || at[3] != 0x24)
			continue;
		if (at[1] == 0xae && (reg == 0 || reg == 4))
			return reg == 0 ? WITH_FXSAVE : WITH_XSAVE;
		if (at[1] == 0xc7 && reg == 4)
			return WITH_XSAVEC;
	}
	return -1;
}

/* Returns -1 for a second function of the same kind. */
static int add_function(const struct process *process, uint64_t start, size_t length, struct loader *loader)
{
	uint8_t code[MAX_TRAMPOLINE_BYTES];
	int variant =
		length > sizeof code || process_read(process, start, code, length) < 0 ? -1 : variant_of(code, length);
	if (variant < 0)
		return 0;
	const uint8_t *reserve = memmem(code, length - 4, "\x48\x2b\x25", 3); /* sub OFFSET(%rip), %rsp */
	int uses_tls = memmem(code, length, "\x64\x48\x8b", 3) != NULL;       /* mov %fs:OFFSET, … */
	struct trampoline *found = &loader->trampolines[uses_tls ? FOR_TLS : FOR_BINDING][variant];
	if (found->start != 0 || (reserve == NULL && variant != WITH_FXSAVE))
		return -1;
	/* The unwind entry of a TLS trampoline includes the padding before it. */
	found->start = (start + FUNCTION_ALIGNMENT - 1) & -(uint64_t)FUNCTION_ALIGNMENT;
	found->end = start + length;
	found->size_variable =
		reserve == NULL ? 0 : start + (uint64_t)(reserve + 7 - code + (int32_t)get_u32le(reserve + 3));
	return 0;
}

static int read_table(const struct process *process, uint64_t table, struct loader *loader)
{
	uint8_t header[TABLE_ENTRIES];
	if (process_read(process, table, header, sizeof header) < 0 || get_u32le(header) != TABLE_FORMAT)
		return -1;
	size_t count = get_u32le(header + TABLE_COUNT);
	int32_t(*entries)[2] = process_copy(process, table + TABLE_ENTRIES, count * sizeof *entries);
	int result = entries == NULL ? -1 : 0;
	for (size_t i = 0; result == 0 && i < count; i++) {
		uint32_t length;
		result = process_read(process, table + (uint64_t)entries[i][1] + FDE_RANGE, &length, sizeof length);
		if (result == 0)
			result = add_function(process, table + (uint64_t)entries[i][0], length, loader);
	}
	free(entries);
	return result;
}

/* A static program has no unwind table. Its trampolines begin by aligning the stack, and end with `jmp *%r11`. */
static int search_code(const struct process *process, const struct mapping *mapping, struct loader *loader)
{
	static const char begin[] = "\x53\x48\x89\xe3\x48\x83\xe4", end[] = "\x41\xff\xe3";
	size_t bytes = mapping->end - mapping->start;
	uint8_t *code = process_copy(process, mapping->start, bytes), *at = code, *last;
	int result = code == NULL ? -1 : 0;
	for (; result == 0 && (at = memmem(at, bytes - (size_t)(at - code), begin, sizeof begin - 1)) != NULL; at++) {
		size_t start = (size_t)(at - code) & -(size_t)FUNCTION_ALIGNMENT;
		if ((last = memmem(at, bytes - (size_t)(at - code), end, sizeof end - 1)) != NULL)
			result = add_function(process, mapping->start + start,
			                      (size_t)(last - code) + sizeof end - 1 - start, loader);
	}
	free(code);
	return result;
}

int loader_find(const struct process *process, struct loader *loader)
{
	const struct mapping *mapping = process_loader(process), *program = static_glibc(process);
	struct object object;
	*loader = (struct loader){ 0 };
	if (mapping == NULL && program == NULL)
		return 0;
	if (program != NULL ? search_code(process, program, loader) < 0
	                    : object_open(process, mapping, &object) < 0 ||
	                              read_table(process, object.unwind_table, loader) < 0)
		return -1;
	/* Before glibc 2.40, no TLS trampoline saves vector registers. */
	for (int variant = 0; variant < VARIANTS; variant++)
		if (loader->trampolines[FOR_BINDING][variant].start == 0 ||
		    (loader->trampolines[FOR_TLS][variant].start == 0) !=
		            (loader->trampolines[FOR_TLS][WITH_XSAVE].start == 0))
			return -1;
	return 0;
}

int is_in_trampoline(const struct loader *loader, uint64_t at)
{
	for (int purpose = 0; purpose < PURPOSES; purpose++)
		for (const struct trampoline *its = loader->trampolines[purpose];
		     its < loader->trampolines[purpose] + VARIANTS; its++)
			if (at >= its->start && at < its->end)
				return 1;
	return 0;
}

/* The size is 0 if ld.so has chosen FXSAVE, or has not started yet. */
static int raise_size(const struct process *process, uint64_t variable)
{
	uint64_t size, area = own_xsave_bytes() > request.xsave_bytes ? own_xsave_bytes() : request.xsave_bytes;
	uint64_t needed = (area + EXTRA_BYTES + AREA_ALIGNMENT - 1) & -(uint64_t)AREA_ALIGNMENT;
	if (process_read(process, variable, &size, sizeof size) < 0)
		return -1;
	return size == 0 || size >= needed ? 0 : process_write(process, variable, &needed, sizeof needed);
}

/* Each variant that the target lacks jumps to the next simpler one. */
int loader_adapt(const struct process *process, const struct loader *loader)
{
	int best = request.xsave_mask == 0 ? WITH_FXSAVE : request.has_xsavec ? WITH_XSAVEC : WITH_XSAVE;
	for (int purpose = 0; purpose < PURPOSES; purpose++) {
		const struct trampoline *variants = loader->trampolines[purpose];
		for (int variant = WITH_XSAVE; variants->start != 0 && variant < VARIANTS; variant++)
			if (raise_size(process, variants[variant].size_variable) < 0 ||
			    (variant > best &&
			     process_write_jump(process, variants[variant].start, variants[variant - 1].start) < 0))
				return -1;
	}
	return 0;
}
