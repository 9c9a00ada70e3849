/* Compares paths as text. */
#include "subpaths.h"

#include <string.h>

const char *below(const char *path, const char *directory)
{
	size_t length = strcmp(directory, "/") == 0 ? 0 : strlen(directory);
	if (strncmp(path, directory, length) != 0)
		return NULL;
	return path[length] == '/' ? path + length + 1 : path[length] == 0 ? path + length : NULL;
}

int is_cache_path(const char *path)
{
	static const char *const CACHES[] = { CACHE_DIRECTORIES };
	for (size_t i = 0; i < sizeof CACHES / sizeof CACHES[0]; i++)
		if (strstr(path, CACHES[i]) != NULL)
			return 1;
	return 0;
}
