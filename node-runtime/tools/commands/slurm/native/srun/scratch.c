/* srun's own directory in the job's /dev/shm, which migrates with the job. */
#define _GNU_SOURCE
#include "scratch.h"

#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "report.h"

enum { MAX_DEPTH = 16 };

static char directory[] = "/dev/shm/srun.XXXXXX";
static pid_t owner;

static int remove_entry(const char *path, const struct stat *state, int kind, struct FTW *place)
{
	(void)state, (void)kind, (void)place;
	remove(path);
	return 0;
}

/* A forked task that exits before its exec also runs this handler, and must not remove the directory. */
static void remove_directory(void)
{
	if (getpid() == owner)
		nftw(directory, remove_entry, MAX_DEPTH, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

const char *scratch_directory(void)
{
	if (owner != 0)
		return directory;
	if (mkdtemp(directory) == NULL)
		refuse("Unable to create step: %s: %s", directory, strerror(errno));
	owner = getpid();
	atexit(remove_directory);
	return directory;
}
