/* Reads the variables that `plumpos batch` sets for its deputies. */
#define _GNU_SOURCE
#include "batch-variables.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "native/records.h"

long batch_take_parent(void)
{
	const char *text = getenv("PLUMPOS_PARENT");
	if (text == NULL)
		return 0;
	long parent = (long)read_number(text, MAX_PID);
	unsetenv("PLUMPOS_PARENT");
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		exit(125);
	return parent;
}

/* Removes the variable, and returns its number or `absent`. */
static long take_number(const char *name, long absent)
{
	const char *text = getenv(name);
	long number = text == NULL ? absent : (long)read_number(text, MAX_PID);
	unsetenv(name);
	return number;
}

long batch_take_earlier_try(void)
{
	return take_number("PLUMPOS_RETRY_OF", 0);
}

int batch_take_inner(void)
{
	return (int)take_number(INNER_VARIABLE, -1);
}

int batch_take_confirmation(void)
{
	return take_number(CONFIRM_VARIABLE, 0) > 0;
}

int batch_take_reuse(void)
{
	return take_number(REUSE_VARIABLE, 0) > 0;
}
