/*
 * CRIU runs tar and gzip for each tmpfs of a job, in both the dump and the restore, while the job is stopped. Most of
 * them are empty, so the libraries that are preloaded into CRIU handle that case themselves.
 */
#ifndef COMMON_EMPTY_ARCHIVE_H
#define COMMON_EMPTY_ARCHIVE_H

#include <stddef.h>

/* A tar archive without members (1024 zero bytes), compressed by gzip. */
static const unsigned char EMPTY_ARCHIVE[] = { 31, 139, 8,   0,  0,   0,  0, 0, 2,  3,   99,  96,  24, 5, 163,
	                                       96, 20,  140, 84, 0,   0,  46, 175, 181, 239, 0, 4,   0,  0 };

extern char **environ;
int execvpe(const char *file, char *const argv[], char *const envp[]);

static inline int is_same_text(const char *a, const char *b)
{
	while (a != NULL && *a != 0 && *a == *b)
		a++, b++;
	return a != NULL && *a == *b;
}

static inline int is_tar(const char *file, char *const argv[], const char *operation)
{
	return is_same_text(file, "tar") && argv[0] != NULL && is_same_text(argv[1], operation);
}

#endif
