/* Recognises CRIU's injections by its ptrace requests (compel/src/lib/infect.c). */
#define _GNU_SOURCE
#include "injection.h"

#include <signal.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>

#include "native/raw-call.h"
#include "native/tracing/interrupted-call.h"

enum { MAX_PATCHES = 16 };

static pid_t init;
/* The ptrace options that CRIU wants PID 1 to have. */
static long init_options;
static int is_own_under_way, has_foreign_registers, is_armed;

/* The words that CRIU has overwritten in the task, and has not put back yet. */
static struct patch {
	uint64_t address, original;
} patches[MAX_PATCHES];
static size_t patch_count;

static int needs_arming(void)
{
	return is_own_under_way || has_foreign_registers || patch_count > 0;
}

/* PID 1 is stopped whenever an injection begins or ends, even one into itself. */
static long set_options(void)
{
	is_armed = needs_arming();
	return trace(PTRACE_SETOPTIONS, init, 0, (void *)(init_options | (is_armed ? PTRACE_O_EXITKILL : 0)));
}

static void update(void)
{
	if (init != 0 && is_armed != needs_arming())
		set_options();
}

void injection_note_stop(pid_t pid)
{
	if (init == 0)
		init = pid;
}

void injection_set_own(int is_under_way)
{
	is_own_under_way = is_under_way;
	update();
}

long injection_options(pid_t pid)
{
	return pid == init ? PTRACE_O_EXITKILL : 0;
}

static long poke(long request, pid_t tid, uint64_t address, void *word)
{
	size_t at = 0;
	uint64_t now = 0;
	while (at < patch_count && patches[at].address != address)
		at++;
	/* Reading comes first, because it can wait for a page from home. */
	if (at == MAX_PATCHES || trace(PTRACE_PEEKDATA, tid, address, &now) < 0)
		return trace(request, tid, address, word);
	if (at == patch_count)
		patches[patch_count++] = (struct patch){ address, now };
	update();
	long result = trace(request, tid, address, word);
	if ((result == 0 ? (uint64_t)word : now) == patches[at].original)
		patches[at] = patches[--patch_count];
	update();
	return result;
}

/* CRIU blocks signals before it changes a thread's registers, and unblocks them last. Only its own mask has SIGKILL. */
static long set_signal_mask(pid_t tid, uint64_t size, uint64_t *mask)
{
	int begins = (*mask >> (SIGKILL - 1) & 1) != 0;
	has_foreign_registers |= begins;
	update();
	long result = trace(PTRACE_SETSIGMASK, tid, size, mask);
	has_foreign_registers = begins && result == 0;
	update();
	return result;
}

/* CRIU runs other code in a main thread only from a patch. */
static int starts_parasite(pid_t tid)
{
	return has_foreign_registers && patch_count == 0 && call(SYS_tgkill, tid, tid, 0, 0) == 0;
}

long injection_ptrace(long request, pid_t tid, uint64_t address, void *data)
{
	if (request == PTRACE_POKEDATA || request == PTRACE_POKETEXT)
		return or_errno(poke(request, tid, address, data));
	if (request == PTRACE_SETSIGMASK)
		return or_errno(set_signal_mask(tid, address, data));
	if (request == PTRACE_SETOPTIONS && tid == init) {
		init_options = (long)data;
		return or_errno(set_options());
	}
	if (request == PTRACE_CONT && starts_parasite(tid)) {
		has_foreign_registers = 0;
		update();
	}
	return ptrace_as_usual(request, tid, address, data);
}
