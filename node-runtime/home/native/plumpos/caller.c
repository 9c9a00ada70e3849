/* Saves the caller's ignored signals and exported functions in the environment, and restores them. */
#define _GNU_SOURCE
#include "caller.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define IGNORED_SIGNALS "PLUMPOS_IGNORED_SIGNALS"
#define FUNCTION "PLUMPOS_FUNCTION_%d"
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

void caller_save(void)
{
	char text[48];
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
	for (int count = 1;; count++) {
		snprintf(name, sizeof name, FUNCTION, count);
		if ((value = getenv(name)) == NULL)
			return;
		if (is_function(value) && (value = strdup(value)) != NULL)
			putenv(value);
		unsetenv(name);
	}
}
