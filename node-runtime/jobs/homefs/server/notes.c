/* A job has a file ID.KIND with the paths of each kind, and a file ID, which is empty unless a note fails the job. */
#define _GNU_SOURCE
#include "notes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/io.h"

/* The directory is on a tmpfs, where its size is 20 bytes for each entry. */
enum { MAX_NOTE_BYTES = 4096, MAX_DIRECTORY_BYTES = 20 * 32768, NAME_BYTES = 32 };

int notes_directory = -1;

void notes_open(const char *path, const struct account *account)
{
	mkdir(path, 0700);
	notes_directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (notes_directory < 0 || fchown(notes_directory, account->uid, account->gid) < 0)
		die("cannot open %s: %s", path, strerror(errno));
}

int notes_open_file(const char *name, int flags)
{
	mode_t mask = umask(0);
	int fd = openat(notes_directory, name, flags | O_CREAT | O_CLOEXEC, 0600);
	umask(mask);
	return fd;
}

static const char *name_of(uint32_t job, const char *kind, char name[NAME_BYTES])
{
	snprintf(name, NAME_BYTES, "%08x%s%s", job, *kind == 0 ? "" : ".", kind);
	return name;
}

static void append(uint32_t job, const char *kind, const char *bytes, size_t length)
{
	char name[NAME_BYTES];
	struct stat state;
	int fd = notes_open_file(name_of(job, kind, name), O_WRONLY | O_APPEND);
	if (fd < 0 || fstat(notes_directory, &state) < 0 || state.st_size > MAX_DIRECTORY_BYTES ||
	    fstat(fd, &state) < 0)
		die("cannot note a refusal");
	/* A job most likely leaves its first and its last new files behind. */
	if (state.st_size >= MAX_NOTE_BYTES && strcmp(kind, "created") == 0 && ftruncate(fd, MAX_NOTE_BYTES / 2) == 0 &&
	    write_all(fd, "?", 2) == 0)
		state.st_size = 0;
	if (state.st_size < MAX_NOTE_BYTES && write_all(fd, bytes, length) < 0)
		die("cannot note a refusal: %s", strerror(errno));
	close(fd);
}

void note_mark(uint32_t job)
{
	append(job, "", "", 0);
}

void note_add(uint32_t job, const char *kind, const char *path)
{
	append(job, kind, path, strlen(path) + 1);
	note_mark(job);
}

void note_failure(uint32_t job, const char *kind, const char *path)
{
	append(job, kind, path, strlen(path) + 1);
	append(job, "", "!", 1);
}

void notes_remove(uint32_t job, const char *kind)
{
	char name[NAME_BYTES];
	unlinkat(notes_directory, name_of(job, kind, name), 0);
}

int notes_include(uint32_t job, const char *kind)
{
	char name[NAME_BYTES];
	struct stat state;
	return fstatat(notes_directory, name_of(job, kind, name), &state, 0) == 0 && state.st_size > 0;
}

int notes_fail(uint32_t job)
{
	return notes_include(job, "");
}

int notes_exist(uint32_t job)
{
	char name[NAME_BYTES];
	return faccessat(notes_directory, name_of(job, "", name), F_OK, 0) == 0;
}
