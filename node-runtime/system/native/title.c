/* The kernel wants all addresses at once. Only those of the arguments and the end of the heap matter. */
#define _GNU_SOURCE
#include "title.h"

#include <stdint.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

void title_set_arguments(const char *arguments, size_t length)
{
	uint64_t start = (uintptr_t)arguments, end = start + length, heap = (uintptr_t)syscall(SYS_brk, 0);
	struct prctl_mm_map map = {
		.start_code = start,
		.end_code = start + 1,
		.start_data = start,
		.end_data = start,
		.start_brk = heap,
		.brk = heap,
		.start_stack = start,
		.arg_start = start,
		.arg_end = end,
		.env_start = end,
		.env_end = end,
		.exe_fd = (uint32_t)-1,
	};
	prctl(PR_SET_MM, PR_SET_MM_MAP, &map, sizeof map, 0);
}
