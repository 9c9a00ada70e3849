/* Copies the settings of a process and its threads that only they themselves can read and change. */
#define _GNU_SOURCE
#include <errno.h>
#include <linux/membarrier.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include "process.h"

/* From <asm/prctl.h>: a process must ask for permission before it uses the AMX registers. */
enum { GET_XSTATE_PERMISSION = 0x1022, REQUEST_XSTATE_PERMISSION = 0x1023, XSTATE_TILE_DATA = 18 };
/* Both are new in Linux 6.3. */
enum { GET_MDWE = 66, GET_REGISTRATIONS = 1 << 9 };

/* For the options of prctl that return an int through a pointer. */
static int option_of(struct task *task, uint64_t option)
{
	return task_call(task, SYS_prctl, option, task->space->scratch) == 0 ? (int)scratch_value(task) : 0;
}

/* Before Linux 6.3, only a barrier's success shows a registration. Its command is the next higher bit. */
static void copy_barriers(struct task *from, struct task *to)
{
	long known = task_call(from, SYS_membarrier, GET_REGISTRATIONS);
	for (uint64_t command = MEMBARRIER_CMD_REGISTER_GLOBAL_EXPEDITED; command < GET_REGISTRATIONS; command <<= 2)
		if (known >= 0 ? (known & command) != 0 : task_call(from, SYS_membarrier, command >> 1) == 0)
			must(task_call(to, SYS_membarrier, command), "membarrier");
}

void settings_copy_process(struct task *from, struct task *to)
{
	uint64_t scratch = from->space->scratch;
	if (task_call(from, SYS_prctl, GET_MDWE) > 0)
		refuse("no-executable-memory");
	if ((int)task_call(from, SYS_modify_ldt, 0, scratch, 8) > 0)
		refuse("segment-table");
	if (option_of(from, PR_GET_CHILD_SUBREAPER) != 0)
		must(task_call(to, SYS_prctl, PR_SET_CHILD_SUBREAPER, 1), "PR_SET_CHILD_SUBREAPER");
	if (task_call(from, SYS_prctl, PR_GET_THP_DISABLE) > 0)
		must(task_call(to, SYS_prctl, PR_SET_THP_DISABLE, 1), "PR_SET_THP_DISABLE");
	if (task_call(from, SYS_arch_prctl, GET_XSTATE_PERMISSION, scratch) == 0 && scratch_value(from) >> XSTATE_TILE_DATA & 1)
		must(task_call(to, SYS_arch_prctl, REQUEST_XSTATE_PERMISSION, XSTATE_TILE_DATA), "AMX");
	copy_barriers(from, to);
}

/* The parent-death signal follows the thread that has forked, and all copies are children of a main thread. */
void settings_copy_thread(const struct process *process, struct task *from, struct task *to)
{
	uint64_t personality = (uint64_t)must(task_call(from, SYS_personality, 0xffffffff), "personality");
	uint64_t on_death = (uint64_t)option_of(from, PR_GET_PDEATHSIG);
	if (option_of(from, PR_GET_TSC) == PR_TSC_SIGSEGV)
		refuse("no-time-stamps");
	if (on_death != 0 && process->is_child_of_thread)
		refuse("parent-death-signal");
	must(task_call(to, SYS_personality, personality), "personality");
	must(task_call(to, SYS_prctl, PR_SET_PDEATHSIG, on_death), "PR_SET_PDEATHSIG");
}
