/* CRIU loads registers through a signal frame. If Linux dislikes that frame, it silently clears all but the SSE state.
 */
#define _GNU_SOURCE
#include "registers.h"

#include <cpuid.h>
#include <elf.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/uio.h>

#include "native/hold-thread.h"
#include "native/io.h"
#include "native/tracing/tracee.h"
#include "request.h"

enum { FIRST_EXTENDED_SET = 2, MAX_SET = 31, HEADER_BYTES = 64 };

struct place {
	unsigned bytes, offset;
};

static uint8_t area[MAX_XSAVE_BYTES];

static struct place place_of(unsigned set)
{
	unsigned eax, ebx, ecx, edx;
	__cpuid_count(0xd, set, eax, ebx, ecx, edx);
	return (struct place){ eax, ebx };
}

uint32_t own_xsave_bytes(void)
{
	return own_xsave_mask() == 0 ? FXSAVE_BYTES : place_of(0).offset;
}

uint32_t sets_in_use(const uint8_t *bytes, size_t length, uint32_t sets)
{
	uint32_t used = 0;
	sets &= length < FXSAVE_BYTES + HEADER_BYTES ? 0 : get_u32le(bytes + FXSAVE_BYTES) & own_xsave_mask();
	for (unsigned set = FIRST_EXTENDED_SET; set <= MAX_SET; set++) {
		struct place place = sets >> set & 1 ? place_of(set) : (struct place){ 0 };
		for (size_t i = place.offset; i < place.offset + place.bytes; i++)
			used |= (uint32_t)(i >= length || bytes[i] != 0) << set;
	}
	return used;
}

uint32_t thread_sets_in_use(pid_t tid, uint32_t sets)
{
	struct iovec span = { area, sizeof area };
	return sets == 0 || trace(PTRACE_GETREGSET, tid, NT_X86_XSTATE, &span) < 0
	               ? sets
	               : sets_in_use(area, span.iov_len, sets);
}

/* A set that this CPU lacks is left out. The source has made sure that the program does not need it. */
static int write_set(pid_t tid, long long set, const char *digits)
{
	struct iovec span = { area, sizeof area };
	errno = EINVAL;
	if (set < FIRST_EXTENDED_SET)
		return -1;
	if (!(own_xsave_mask() >> set & 1))
		return 0;
	struct place place = place_of((unsigned)set);
	if (strlen(digits) != 2UL * place.bytes || trace(PTRACE_GETREGSET, tid, NT_X86_XSTATE, &span) < 0 ||
	    place.offset + place.bytes > span.iov_len)
		return -1;
	for (size_t i = 0; i < place.bytes; i++)
		if (sscanf(digits + 2 * i, "%2hhx", &area[place.offset + i]) != 1)
			return -1;
	put_u32le(area + FXSAVE_BYTES, get_u32le(area + FXSAVE_BYTES) | 1U << set);
	return trace(PTRACE_SETREGSET, tid, NT_X86_XSTATE, &span) < 0 ? -1 : 0;
}

/* The threads are stopped, and stay so when this process exits. */
int registers_write(void)
{
	static struct record records[5 * MAX_THREADS];
	size_t count = 0;
	pid_t tid = 0;
	for (; count < sizeof records / sizeof *records && records_next(&request.registers, &records[count]) > 0;
	     count++) {
		if (strcmp(records[count].key, "thread") != 0)
			continue;
		tid = (pid_t)read_number(records[count].value, INT32_MAX);
		if (hold_thread(tid) < 0)
			fail("ptrace");
	}
	become_user(0);
	for (const struct record *record = records; record < records + count; record++)
		if (strcmp(record->key, "thread") == 0)
			tid = (pid_t)read_number(record->value, INT32_MAX);
		else if (write_set(tid, read_number(record->key, MAX_SET), record->value) < 0)
			fail("registers");
	return 0;
}
