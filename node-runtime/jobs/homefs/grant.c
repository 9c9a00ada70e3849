/* The rules of a user's servers, as text. */
#define _GNU_SOURCE
#include "grant.h"

#include <fcntl.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/records.h"
#include "process.h"
#include "subpaths.h"

struct rule rules[MAX_RULES];
int rule_count;

char **grant_parse(char **args)
{
	for (; *args != NULL && strcmp(*args, "--") != 0; args++) {
		char *source = cut_at(*args, ':'), *path = source == NULL ? NULL : cut_at(source, ':');
		if (path == NULL || *path != '/' || strlen(*args) != 1 || strchr("wrsphaAcHei", **args) == NULL ||
		    rule_count == MAX_RULES)
			die("a rule of the confinement is invalid");
		rules[rule_count++] = (struct rule){ (enum rule_kind)(*args)[0], path, *source == 0 ? path : source };
	}
	return args + (*args != NULL);
}

int grant_is_default(void)
{
	return rules[0].kind == RULE_ALL || rules[0].kind == RULE_ALL_MODES;
}

int grant_is_list(void)
{
	return rule_count > 0 && !grant_is_default();
}

const struct rule *grant_rule_among(const char *path, int count)
{
	while (count-- > 0)
		if (below(path, rules[count].path) != NULL)
			return &rules[count];
	return NULL;
}

enum rule_kind grant_kind_among(const char *path, int count)
{
	const struct rule *rule = grant_rule_among(path, count);
	return rule == NULL ? RULE_NONE : rule->kind;
}

enum rule_kind grant_kind_of(const char *path)
{
	return grant_kind_among(path, rule_count);
}

int grant_allows_reading(enum rule_kind kind)
{
	return kind != RULE_NONE && kind != RULE_HIDE && kind != RULE_CLOSED;
}

int grant_allows_writing(enum rule_kind kind)
{
	return kind == RULE_WRITE || kind == RULE_PRIVATE;
}

int grant_leads_to_rule(const char *path)
{
	for (int i = 0; i < rule_count; i++)
		if (below(rules[i].path, path) != NULL && (rules[i].kind != RULE_WRITE || !grant_is_default()))
			return 1;
	return 0;
}

static int open_without_links(const char *path, unsigned flags)
{
	struct open_how how = { .flags = O_PATH | O_CLOEXEC | flags, .resolve = RESOLVE_NO_SYMLINKS };
	return (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof how);
}

int grant_open_exactly(const char *path)
{
	return open_without_links(path, 0);
}

int grant_open_itself(const char *path)
{
	return open_without_links(path, O_NOFOLLOW);
}
