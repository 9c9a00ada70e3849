/*
 * Resolves here, home, selected, magic and lastexec. `selected` and `magic` need a value per process that children
 * inherit and that migrates. It is stored in the soft limit RLIMIT_LOCKS, which Linux has not enforced since 2.4.24.
 */
#define _GNU_SOURCE
#include "links.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/types.h>

#include "caller.h"
#include "native/process-stat.h"

const char *const LINK_NAMES[] = { "here", "home", "selected", "magic", "lastexec", NULL };

/* The limit is MARK with two fields, each a member's number plus one. */
#define MARK (0x6d66ULL << 40)
enum { SELECTED_SHIFT = 20, MAGIC_SHIFT = 0, FIELD_MASK = 0xfffff };

static int read_limit(const struct kernel_request *request, struct rlimit *limit)
{
	errno = ESRCH;
	if (request->head->pid == 0 || prlimit((pid_t)request->head->pid, RLIMIT_LOCKS, NULL, limit) < 0)
		return -1;
	if (limit->rlim_cur >> 40 != MARK >> 40)
		limit->rlim_cur = MARK;
	return 0;
}

static const struct member *recall(const struct kernel_request *request, int shift, const struct member *otherwise)
{
	struct rlimit limit;
	long long field = read_limit(request, &limit) < 0 ? 0 : (long long)(limit.rlim_cur >> shift & FIELD_MASK);
	return field == 0 ? otherwise : member_with_number(field - 1);
}

static int remember(const struct kernel_request *request, int shift, const struct member *member)
{
	struct rlimit limit;
	if (read_limit(request, &limit) < 0)
		return errno;
	limit.rlim_cur = (limit.rlim_cur & ~((rlim_t)FIELD_MASK << shift)) | (rlim_t)(member->number + 1) << shift;
	return prlimit((pid_t)request->head->pid, RLIMIT_LOCKS, &limit, NULL) < 0 ? errno : 0;
}

int select_member(const struct kernel_request *request, const struct member *member)
{
	return remember(request, SELECTED_SHIFT, member);
}

static const struct member *magic(const struct kernel_request *request, const struct member *here)
{
	if (intent_of(request) != INTENT_CREATE)
		return recall(request, MAGIC_SHIFT, here);
	remember(request, MAGIC_SHIFT, here);
	return here;
}

/*
 * An exec gives a process a new random stack address, which fork and migration keep. The job's file `execs` has the
 * addresses that it arrived with and the members where they were made (jobs/host/files/last-execs.ts).
 */
static const struct member *last_exec(const struct kernel_request *request, const struct job *job)
{
	char text[1024], path[128], address[MAX_ADDRESS];
	unsigned long long stack;
	const struct member *member = member_at(0);
	read_caller(request, "stat", text, sizeof text);
	unsigned long long own = stat_number(text, STAT_END_CODE) + stat_number(text, STAT_START_STACK);
	snprintf(path, sizeof path, RUN_DIR "/guests/%s/execs", job->key);
	FILE *execs = own == 0 ? NULL : fopen(path, "re");
	while (execs != NULL && fscanf(execs, "%llu %45s", &stack, address) == 2)
		if (stack == own)
			member = member_with_address(address);
	if (execs != NULL)
		fclose(execs);
	return member;
}

const struct member *link_target(const struct kernel_request *request, const char *name)
{
	struct job job;
	int is_job = job_of(request->node, &job);
	const struct member *here = member_at(0), *home = is_job ? member_with_address(job.home) : here;
	if (here == NULL || strcmp(name, "here") == 0)
		return here;
	if (strcmp(name, "home") == 0)
		return home;
	if (strcmp(name, "selected") == 0)
		return recall(request, SELECTED_SHIFT, home);
	if (strcmp(name, "magic") == 0)
		return magic(request, here);
	if (strcmp(name, "lastexec") == 0)
		return is_job ? last_exec(request, &job) : here;
	return member_called(name);
}
