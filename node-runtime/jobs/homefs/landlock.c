/* Keeps a confined server from opening any file outside of its rules. */
#define _GNU_SOURCE
#include "landlock.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "grant.h"
#include "process.h"

/* From landlock(7). The headers of older systems lack them. */
enum { CREATE_RULESET = 444, ADD_RULE = 445, RESTRICT_SELF = 446, ASK_FOR_VERSION = 1, PATH_BENEATH = 1 };
enum { WRITE_FILE = 1 << 1, READ_FILE = 1 << 2, READ_DIR = 1 << 3, TRUNCATE = 1 << 14 };
enum { RIGHTS_OF_VERSION_2 = TRUNCATE - 1 };

long landlock_version(void)
{
	long version = syscall(CREATE_RULESET, NULL, 0, ASK_FOR_VERSION);
	/* The first version refuses every rename between two directories. */
	if (version < 2)
		die("the kernel lacks Landlock, or is older than Linux 5.19");
	return version;
}

/* A path that is missing gets no rights. */
static void allow(int ruleset, int fd, uint64_t rights)
{
	struct stat state;
	struct __attribute__((packed)) {
		uint64_t rights;
		int32_t fd;
	} beneath = { rights, fd };
	if (fd < 0)
		return;
	if (fstat(fd, &state) == 0 && !S_ISDIR(state.st_mode))
		beneath.rights &= READ_FILE | WRITE_FILE | TRUNCATE;
	if (syscall(ADD_RULE, ruleset, PATH_BENEATH, &beneath, 0) < 0)
		die("cannot add a rule to Landlock: %s", strerror(errno));
	close(fd);
}

void landlock_restrict_self(int notes, int logs)
{
	uint64_t all = RIGHTS_OF_VERSION_2 | (landlock_version() >= 3 ? TRUNCATE : 0);
	int ruleset = (int)syscall(CREATE_RULESET, &all, sizeof all, 0);
	allow(ruleset, dup(notes), all);
	allow(ruleset, dup(logs), all);
	/* The server reads its mount table and the settings fs.protected_*. No volume has /proc. */
	allow(ruleset, grant_open_exactly("/proc"), READ_FILE);
	for (const struct rule *rule = rules; rule < rules + rule_count; rule++)
		if (grant_allows_reading(rule->kind))
			allow(ruleset, grant_open_exactly(rule->source),
			      grant_allows_writing(rule->kind) ? all : READ_FILE | READ_DIR);
	if (syscall(RESTRICT_SELF, ruleset, 0) < 0)
		die("cannot confine the server: %s", strerror(errno));
	close(ruleset);
}
