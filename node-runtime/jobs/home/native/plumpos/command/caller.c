/* Saves the caller's ignored signals and exported functions in the environment, and restores them. */
#define _GNU_SOURCE
#include "caller.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#define IGNORED_SIGNALS "PLUMPOS_IGNORED_SIGNALS"
#define FUNCTION "PLUMPOS_FUNCTION_%d"
#define LIMITS "PLUMPOS_CALLER_LIMITS"
#define BASH_PREFIX "BASH_FUNC_"

extern char **environ;

uint64_t caller_ignored_signals(void)
{
	struct sigaction action;
	uint64_t ignored = 0;
	for (int number = 1; number < NSIG; number++)
		if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
			ignored |= 1ULL << (number - 1);
	return ignored;
}

static int is_function(const char *variable)
{
	return strncmp(variable, BASH_PREFIX, strlen(BASH_PREFIX)) == 0;
}

static void save_limits(void)
{
	char text[16 + RLIM_NLIMITS * 42];
	struct rlimit limit;
	int length = snprintf(text, sizeof text, "%d", getpriority(PRIO_PROCESS, 0));
	for (int i = 0; i < RLIM_NLIMITS && getrlimit(i, &limit) == 0; i++)
		length += snprintf(text + length, sizeof text - (size_t)length, " %llu %llu",
		                   (unsigned long long)limit.rlim_cur, (unsigned long long)limit.rlim_max);
	setenv(LIMITS, text, 1);
}

static rlim_t lower(unsigned long long saved, rlim_t maximum)
{
	return saved < maximum ? (rlim_t)saved : maximum;
}

/* The hard limits of this process stay in force, and so does a higher nice value. */
static void restore_limits(char *text)
{
	struct rlimit limit;
	int nice = (int)strtol(text, &text, 10);
	if (nice > getpriority(PRIO_PROCESS, 0))
		setpriority(PRIO_PROCESS, 0, nice);
	for (int i = 0; *text == ' ' && i < RLIM_NLIMITS && getrlimit(i, &limit) == 0; i++) {
		unsigned long long soft = strtoull(text, &text, 10), hard = strtoull(text, &text, 10);
		setrlimit(i, &(struct rlimit){ lower(soft, limit.rlim_max), lower(hard, limit.rlim_max) });
	}
}

void caller_save(void)
{
	char text[48];
	save_limits();
	snprintf(text, sizeof text, "%llx", (unsigned long long)caller_ignored_signals());
	setenv(IGNORED_SIGNALS, text, 1);
	/* setenv may move the array, but only appends to it. */
	for (int i = 0, count = 0; environ[i] != NULL; i++) {
		if (!is_function(environ[i]))
			continue;
		snprintf(text, sizeof text, FUNCTION, ++count);
		setenv(text, environ[i], 1);
	}
}

void caller_restore(void)
{
	char name[48], *value = getenv(IGNORED_SIGNALS);
	uint64_t ignored = value == NULL ? 0 : strtoull(value, NULL, 16);
	for (int number = 1; number < NSIG; number++)
		if (ignored >> (number - 1) & 1)
			signal(number, SIG_IGN);
	unsetenv(IGNORED_SIGNALS);
	/* If another program stands between the tools and this process, its limits count. */
	if ((value = getenv(LIMITS)) != NULL && getenv("PLUMPOS_PARENT") != NULL)
		restore_limits(value);
	unsetenv(LIMITS);
	for (int count = 1;; count++) {
		snprintf(name, sizeof name, FUNCTION, count);
		if ((value = getenv(name)) == NULL)
			return;
		if (is_function(value) && (value = strdup(value)) != NULL)
			putenv(value);
		unsetenv(name);
	}
}
