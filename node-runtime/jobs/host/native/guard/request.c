/* Parses the agent's request, and acts on the parts that all commands share. */
#define _GNU_SOURCE
#include "request.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/io.h"
#include "traits.h"

enum { MAX_REQUEST = 64 << 20 };

struct request request = { .uid = (uid_t)-1, .gid = (gid_t)-1 };

static int add_trait(uint64_t *mask, const char *name)
{
	int trait = trait_named(name);
	*mask |= trait < 0 ? 0 : BIT(trait);
	return trait;
}

/* The value is `LEAF WORD BIT`. */
static int add_feature(uint32_t features[MAX_LEAVES][LEAF_WORDS], const char *value)
{
	unsigned leaf, word, bit;
	if (sscanf(value, "%u %u %u", &leaf, &word, &bit) != 3 || leaf >= MAX_LEAVES || word >= LEAF_WORDS || bit >= 32)
		return -1;
	features[leaf][word] |= 1U << bit;
	return 0;
}

static int apply(const char *key, char *value)
{
	const struct {
		const char *key;
		char **text;
		void *number; /* 32 bits */
	} fields[] = {
		{ "processes", .text = &request.processes }, { "state", .text = &request.state },
		{ "cache", .text = &request.cache },         { "socket", .text = &request.socket },
		{ "uid", .number = &request.uid },           { "gid", .number = &request.gid },
		{ "strict", .number = &request.is_strict },  { "mask", .number = &request.xsave_mask },
		{ "bytes", .number = &request.xsave_bytes }, { "xsavec", .number = &request.has_xsavec },
	};
	long long number = read_number(value, UINT32_MAX - 1LL);
	for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
		if (strcmp(key, fields[i].key) != 0)
			continue;
		if (fields[i].text != NULL)
			*fields[i].text = value;
		else
			*(uint32_t *)fields[i].number = (uint32_t)number;
		return fields[i].text == NULL && number < 0 ? -1 : 0;
	}
	request.lowers |= strcmp(key, "missing") == 0;
	return strcmp(key, "watch") == 0        ? add_trait(&request.watched, value)
	       : strcmp(key, "forbid") == 0     ? add_trait(&request.forbidden, value)
	       : strcmp(key, "missing") == 0    ? add_feature(request.for_libc.removed, value)
	       : strcmp(key, "math-has") == 0   ? add_feature(request.for_math.added, value)
	       : strcmp(key, "math-lacks") == 0 ? add_feature(request.for_math.removed, value)
	                                        : -1;
}

int request_read(void)
{
	size_t length;
	struct record record;
	int got;
	char *text = read_whole(STDIN_FILENO, MAX_REQUEST, &length);
	if (text == NULL)
		return -1;
	request.registers = (struct records){ text, text + length };
	while ((got = records_next(&request.registers, &record)) > 0 && strcmp(record.key, "registers") != 0)
		if (apply(record.key, record.value) < 0)
			return -1;
	return got < 0 || request.processes == NULL || request.uid == (uid_t)-1 || request.gid == (gid_t)-1 ? -1 : 0;
}

/* The user may not be able to open the list. It cannot be read once the job is gone. */
int each_process(void (*visit)(pid_t pid))
{
	static int list = -1;
	size_t length;
	int count = 0;
	if (list < 0 && (list = open(request.processes, O_RDONLY | O_CLOEXEC)) < 0)
		fail(request.processes);
	char *text = lseek(list, 0, SEEK_SET) < 0 ? NULL : read_whole(list, MAX_REQUEST, &length), *at = text;
	for (pid_t pid; text != NULL && (pid = (pid_t)strtol(at, &at, 10)) > 0; count++)
		if (visit != NULL)
			visit(pid);
	free(text);
	return count;
}

static pid_t wanted;

static void compare(pid_t pid)
{
	wanted = pid == wanted ? 0 : wanted;
}

int is_in_job(pid_t process)
{
	wanted = process;
	each_process(compare);
	return process > 0 && wanted == 0;
}

static void keep_capabilities(uint32_t mask)
{
	struct __user_cap_header_struct header = { _LINUX_CAPABILITY_VERSION_3, 0 };
	if (syscall(SYS_capset, &header, (struct __user_cap_data_struct[2]){ { mask, mask, 0 } }) < 0)
		fail("capabilities");
}

void become_user(int attaches)
{
	uid_t uid = request.uid;
	gid_t gid = request.gid;
	if (getuid() != uid && (prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) < 0 || setgroups(0, NULL) < 0 ||
	                        setresgid(gid, gid, gid) < 0 || setresuid(uid, uid, uid) < 0))
		fail("user");
	keep_capabilities(attaches ? CAP_TO_MASK(CAP_SYS_PTRACE) | CAP_TO_MASK(CAP_DAC_OVERRIDE) : 0);
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0)
		fail("rights");
}

pid_t fork_unprivileged(void)
{
	pid_t child = fork();
	if (child == 0) {
		keep_capabilities(0);
		prctl(PR_SET_PDEATHSIG, SIGKILL);
	}
	return child;
}

void *shared_memory(size_t bytes)
{
	void *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (memory == MAP_FAILED)
		fail("memory");
	return memory;
}

void fail(const char *what)
{
	dprintf(STDERR_FILENO, "%s: %s\n", what, strerror(errno));
	_exit(1);
}
