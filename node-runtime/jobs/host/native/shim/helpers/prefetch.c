/* Implements `shim prefetch`. */
#define _GNU_SOURCE
#include "prefetch.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../init/program.h"

enum { PIECE_BYTES = 256 << 10 };

static void read_part(char *request, char *piece)
{
	struct stat state;
	long long offset = strtoll(request, &request, 10);
	long long left = *request == ':' ? strtoll(request + 1, &request, 10) : 0;
	if (*request != ':' || stat(request + 1, &state) < 0 || !S_ISREG(state.st_mode))
		return;
	int fd = open(request + 1, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	/* The kernel would read far beyond the part. */
	posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
	for (ssize_t n = 1; left > 0 && n > 0; left -= n, offset += n)
		n = pread(fd, piece, left < PIECE_BYTES ? (size_t)left : PIECE_BYTES, (off_t)offset);
	close(fd);
}

int prefetch_files(struct spec *spec, char **args)
{
	(void)args;
	if (spec->root == NULL || chroot(spec->root) < 0 || chdir("/") < 0 || drop_privileges(spec) < 0)
		return 1;
	char *piece = malloc(PIECE_BYTES);
	for (size_t i = 0; piece != NULL && i < spec->args.count; i++)
		read_part(spec->args.at[i], piece);
	free(piece);
	return 0;
}
