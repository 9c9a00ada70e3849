/* Finds the programs that are installed together with srun. */
#include "own-path.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "report.h"

char *path_beside_self(const char *name)
{
	char *path = allocate(1, PATH_MAX + strlen(name) + 1);
	char *slash = readlink("/proc/self/exe", path, PATH_MAX) < 0 ? NULL : strrchr(path, '/');
	if (slash == NULL)
		fail("cannot find the programs of PlumpOS");
	memcpy(slash + 1, name, strlen(name) + 1);
	return path;
}
