/* Parses the agent's request, and acts on the parts that all commands share. */
#define _GNU_SOURCE
#include "request.h"

#include <errno.h>
#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "native/io.h"
#include "traits.h"

enum { MAX_REQUEST = 64 << 20 };

struct request request = { .uid = (uid_t)-1, .gid = (gid_t)-1 };

static int add_trait(uint32_t *mask, const char *name)
{
	int trait = trait_named(name);
	*mask |= trait < 0 ? 0 : BIT(trait);
	return trait;
}

/* The value is `LEAF WORD BIT`. */
static int add_missing(const char *value)
{
	unsigned leaf, word, bit;
	if (sscanf(value, "%u %u %u", &leaf, &word, &bit) != 3 || leaf >= MAX_LEAVES || word >= LEAF_WORDS || bit >= 32)
		return -1;
	request.missing[leaf][word] |= BIT(bit);
	request.lowers = 1;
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
		{ "attempts", .number = &request.attempts },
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
	return strcmp(key, "watch") == 0     ? add_trait(&request.watched, value)
	       : strcmp(key, "forbid") == 0  ? add_trait(&request.forbidden, value)
	       : strcmp(key, "missing") == 0 ? add_missing(value)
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

void each_process(void (*visit)(pid_t pid))
{
	FILE *list = fopen(request.processes, "re");
	if (list == NULL)
		fail(request.processes);
	for (int pid; fscanf(list, "%d", &pid) == 1;)
		visit(pid);
	fclose(list);
}

void become_user(void)
{
	uid_t uid = request.uid;
	gid_t gid = request.gid;
	if (getuid() != uid && (setgroups(0, NULL) < 0 || setresgid(gid, gid, gid) < 0 || setresuid(uid, uid, uid) < 0))
		fail("user");
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0)
		fail("rights");
}

void fail(const char *what)
{
	dprintf(STDERR_FILENO, "%s: %s\n", what, strerror(errno));
	_exit(1);
}
