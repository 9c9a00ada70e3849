/* Finds CRIU's parasite by the name of its memfd. */
#define _GNU_SOURCE
#include "parasite.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

void parasite_unmap(void)
{
	char line[256];
	char *rest;
	FILE *maps = fopen("/proc/self/maps", "re");
	if (maps == NULL)
		return;
	while (fgets(line, sizeof line, maps) != NULL) {
		unsigned long start = strtoul(line, &rest, 16);
		if (*rest == '-' && strstr(rest, " /memfd:CRIUMFD ") != NULL)
			munmap((void *)start, strtoul(rest + 1, NULL, 16) - start);
	}
	(void)fclose(maps);
}
