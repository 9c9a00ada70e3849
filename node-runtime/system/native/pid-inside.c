/* Reads NSpid in /proc/PID/status. */
#include "pid-inside.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int pid_inside(const char *pid)
{
	char path[64], line[256];
	int inside = -1;
	snprintf(path, sizeof path, "/proc/%.20s/status", pid);
	FILE *status = fopen(path, "re");
	while (status != NULL && fgets(line, sizeof line, status) != NULL)
		if (strncmp(line, "NSpid:", 6) == 0)
			inside = atoi(strrchr(line, '\t') + 1);
	if (status != NULL)
		fclose(status);
	return inside;
}
