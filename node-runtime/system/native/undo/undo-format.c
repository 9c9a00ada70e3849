/* What the writers and the reader of undo logs have in common. */
#define _GNU_SOURCE
#include "undo-format.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "../extended-stat.h"
#include "../io.h"

enum { MAX_MESSAGE_BYTES = 16384 };

static uint64_t hash_words(const void *words, size_t bytes)
{
	uint64_t hash = 1, word;
	for (size_t at = 0; at + sizeof word <= bytes; at += sizeof word) {
		memcpy(&word, (const char *)words + at, sizeof word);
		hash = (hash + word + 1) * 0x9e3779b97f4a7c15ULL;
		hash ^= hash >> 32;
	}
	return hash | 1;
}

uint64_t undo_check_of(const struct undo_record *record)
{
	size_t start = offsetof(struct undo_record, kind);
	return hash_words((const char *)record + start, (size_t)undo_record_bytes(record) - start);
}

uint64_t undo_time_on(clockid_t clock)
{
	struct timespec now;
	clock_gettime(clock, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static uint64_t nanoseconds(struct timestamp time)
{
	return time.seconds * 1000000000 + time.nanoseconds;
}

int undo_state_at(int directory, const char *name, struct undo_state *state)
{
	struct extended_stat in;
	*state = (struct undo_state){ 0 };
	if (extended_stat(directory, name, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW, BASIC_FIELDS | BIRTH_FIELD, &in) < 0)
		return -1;
	*state = (struct undo_state){
		.inode = in.inode,
		.birth = in.mask & BIRTH_FIELD ? nanoseconds(in.born) : 0,
		.size = in.size,
		.modified = nanoseconds(in.modified),
		.changed = nanoseconds(in.changed),
		.mode = in.mode,
		.links = in.links,
		.gid = in.gid,
	};
	return 0;
}

int undo_reopen(int fd, int access)
{
	char path[32];
	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	return open(path, access | O_CLOEXEC);
}

static int is_message(const char *line)
{
	static const char *const PREFIXES[] = { "plumpos: ", "plumpos run: ", "plumpos resume: " };
	for (size_t i = 0; i < sizeof PREFIXES / sizeof PREFIXES[0]; i++)
		if (strncmp(line, PREFIXES[i], strlen(PREFIXES[i])) == 0)
			return 1;
	return 0;
}

int undo_is_as_left(int fd, const struct undo_state *left, const struct undo_state *now)
{
	char text[MAX_MESSAGE_BYTES];
	if (!S_ISREG(now->mode) || undo_states_agree(left, now))
		return 1;
	if (now->mode != left->mode || now->size <= left->size || now->size - left->size > sizeof text)
		return 0;
	int file = undo_reopen(fd, O_RDONLY);
	ssize_t length = pread(file, text, (size_t)(now->size - left->size), (off_t)left->size);
	close(file);
	if (length <= 0 || text[length - 1] != '\n')
		return 0;
	for (const char *line = text; line < text + length;
	     line = (char *)memchr(line, '\n', (size_t)(text + length - line)) + 1)
		if (!is_message(line))
			return 0;
	return 1;
}

uint64_t undo_boot(void)
{
	char id[40] = "";
	int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	read_some(fd, id, sizeof id);
	close(fd);
	return hash_words(id, sizeof id);
}
