/* A line is `START-END RIGHTS OFFSET DEVICE INODE PATH`, and the path may be empty. */
#include "mappings.h"

#include <stdio.h>
#include <string.h>

int mapping_next(char **text, struct mapping *mapping)
{
	char *line = *text, *end = strchr(line, '\n'), rights[5];
	int used = 0;
	if (end == NULL)
		return 0;
	*end = 0;
	*text = end + 1;
	if (sscanf(line, "%lx-%lx %4c %lx %*s %lu %n", &mapping->start, &mapping->end, rights, &mapping->offset,
	           &mapping->inode, &used) != 5)
		return -1;
	mapping->is_executable = rights[2] == 'x';
	mapping->is_shared = rights[3] == 's';
	mapping->path = line + used;
	return 1;
}
