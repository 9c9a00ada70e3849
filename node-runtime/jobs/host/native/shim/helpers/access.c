/* Implements `shim access`, which checks file permissions as the job's user. */
#define _GNU_SOURCE
#include "access.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../init/program.h"

static int fail(const char *stage)
{
	printf("failed %.300s %d %s\n", stage, errno, strerror(errno));
	return 1;
}

static void print_size(size_t number, const char *path)
{
	struct stat state;
	if (stat(path, &state) == 0)
		printf("%zu size %lld %lu\n", number, (long long)state.st_blocks * 512, (unsigned long)state.st_nlink);
}

static void print_if_denied(size_t number, const char *modes, const char *path)
{
	int mode = F_OK;
	for (; *modes != ':'; modes++)
		mode |= *modes == 'r' ? R_OK : *modes == 'w' ? W_OK : 0;
	if (access(path, mode) < 0)
		printf("%zu %d\n", number, errno);
}

/* Entering the directory also makes an automounter mount it. */
static void print_real_path(size_t number, const char *path)
{
	char real[PATH_MAX];
	if (chdir(path) == 0 && getcwd(real, sizeof real) != NULL && strchr(real, '\n') == NULL)
		printf("%zu path %s\n", number, real);
	/* The next directory may hang. */
	fflush(stdout);
}

static void check_all(const struct string_list *requests, int sizes)
{
	for (size_t i = 0; i < requests->count; i++) {
		const char *colon = strchr(requests->at[i], ':');
		if (colon == NULL || (*requests->at[i] == 's') != sizes)
			continue;
		if (sizes)
			print_size(i, colon + 1);
		else if (*requests->at[i] == 'p')
			print_real_path(i, colon + 1);
		else
			print_if_denied(i, requests->at[i], colon + 1);
	}
}

int access_check(struct spec *spec, char **args)
{
	(void)args;
	check_all(&spec->args, 1);
	if (spec->root == NULL || chroot(spec->root) < 0 || chdir("/") < 0)
		return fail("root");
	if (drop_privileges(spec) < 0)
		return fail("rights");
	check_all(&spec->args, 0);
	return 0;
}
