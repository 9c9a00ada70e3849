/* Checks the owner of a name, of the file behind it and of the opened descriptor, and reads the file. */
#define _GNU_SOURCE
#include "owned-file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/io.h"
#include "native/records.h"

enum { MAX_BYTES = 1 << 20 };

static int is_ours(uid_t owner)
{
	const char *sudo_uid = geteuid() == 0 ? getenv("SUDO_UID") : NULL;
	return owner == 0 || owner == geteuid() || (sudo_uid != NULL && read_number(sudo_uid, UINT32_MAX) == owner);
}

static void check_owner(struct owned_file *file, const struct stat *state, int checks_mode)
{
	/* Only a user's private group may write. On root's files, that bit usually stands for an ACL. */
	mode_t others_write = state->st_gid == state->st_uid && state->st_uid != 0 ? S_IWOTH : S_IWOTH | S_IWGRP;
	if (*file->distrust != 0)
		return;
	if (!is_ours(state->st_uid))
		snprintf(file->distrust, sizeof file->distrust, "belongs to another user (uid %u)", state->st_uid);
	else if (checks_mode && S_ISREG(state->st_mode) && (state->st_mode & others_write) != 0)
		snprintf(file->distrust, sizeof file->distrust, "is writable by other users");
}

/* Returns whether the file is one to read. */
static int check(struct owned_file *file, const struct stat *state, int checks_mode)
{
	check_owner(file, state, checks_mode);
	file->may_have_text = S_ISREG(state->st_mode);
	if (!file->may_have_text)
		file->error = "it is not a regular file";
	else if (state->st_size > MAX_BYTES)
		file->error = "it is larger than 1 MiB";
	return file->error == NULL;
}

static void read_bytes(struct owned_file *file, int fd, size_t size)
{
	char *bytes = calloc(size + 1, 1);
	ssize_t count = bytes == NULL ? -1 : 1;
	while (count > 0 && file->length < size) {
		count = read_some(fd, bytes + file->length, size - file->length);
		file->length += count > 0 ? (size_t)count : 0;
	}
	if (count >= 0) {
		file->bytes = bytes;
		return;
	}
	file->error = strerror(errno);
	free(bytes);
}

/* Records errno, and returns the result of owned_file_read. */
static int fail(struct owned_file *file)
{
	int is_missing = errno == ENOENT || errno == ENOTDIR;
	if (is_missing || errno == ELOOP)
		file->may_have_text = 0;
	file->error = strerror(errno);
	return !is_missing || *file->distrust != 0;
}

int owned_file_read(struct owned_file *file, const char *path, int checks_mode)
{
	struct stat entry;
	struct stat target;
	*file = (struct owned_file){ .may_have_text = 1 };
	if (lstat(path, &entry) < 0)
		return 0;
	check_owner(file, &entry, checks_mode);
	/* Opening a device can have effects, so the type is checked first. The name may change hands before it is
	 * opened. */
	if (stat(path, &target) < 0)
		return fail(file);
	if (!check(file, &target, checks_mode))
		return 1;
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY | (S_ISLNK(entry.st_mode) ? 0 : O_NOFOLLOW));
	if (fd < 0)
		return fail(file);
	if (fstat(fd, &target) < 0)
		fail(file);
	else if (check(file, &target, checks_mode))
		read_bytes(file, fd, (size_t)target.st_size);
	close(fd);
	return 1;
}
