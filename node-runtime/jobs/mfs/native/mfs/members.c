/* Reads the list of members. Each line is `NUMBER alive|dead ADDRESS NAME`. */
#define _GNU_SOURCE
#include "members.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/io.h"
#include "native/records.h"

#define MEMBERS_FILE MFS_DIR "/members"

enum { MAX_FILE_SIZE = 16 << 20, MIN_LINE = 8, MAX_NUMBER = 0xffff };

static struct member *members;
static size_t count;
static char *text;
static struct stat loaded;

static void parse(void)
{
	for (char *line = text, *next; line != NULL && *line != 0; line = next) {
		next = cut_at(line, '\n');
		char *state = cut_at(line, ' ');
		char *address = state == NULL ? NULL : cut_at(state, ' ');
		char *name = address == NULL ? NULL : cut_at(address, ' ');
		long long number = read_number(line, MAX_NUMBER);
		if (name != NULL && number >= 0 && name - line >= MIN_LINE)
			members[count++] = (struct member){ (unsigned)number, strcmp(state, "alive") == 0, address, name };
	}
}

void members_refresh(void)
{
	struct stat state;
	size_t length = 0;
	if (stat(MEMBERS_FILE, &state) < 0)
		return;
	if (state.st_ino == loaded.st_ino && memcmp(&state.st_mtim, &loaded.st_mtim, sizeof state.st_mtim) == 0)
		return;
	int fd = open(MEMBERS_FILE, O_RDONLY | O_CLOEXEC);
	char *fresh = fd < 0 ? NULL : read_whole(fd, MAX_FILE_SIZE, &length);
	struct member *table = fresh == NULL ? NULL : calloc(length / MIN_LINE + 1, sizeof *table);
	close(fd);
	if (table == NULL)
		return free(fresh);
	free(text);
	free(members);
	text = fresh;
	members = table;
	count = 0;
	loaded = state;
	parse();
}

const struct member *member_at(size_t index)
{
	return index < count ? &members[index] : NULL;
}

const struct member *member_named(const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(members[i].name, name) == 0)
			return &members[i];
	return NULL;
}

const struct member *member_with_number(long long number)
{
	for (size_t i = 0; i < count; i++)
		if (members[i].number == number)
			return &members[i];
	return NULL;
}

const struct member *member_with_address(const char *address)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(members[i].address, address) == 0)
			return &members[i];
	return NULL;
}

const struct member *member_called(const char *name)
{
	const struct member *member = member_named(name);
	if (member != NULL)
		return member;
	size_t digits = strncmp(name, "0x", 2) == 0 ? strspn(name + 2, "0123456789abcdefABCDEF") : 0;
	int is_hexadecimal = digits >= 1 && digits <= 4 && name[2 + digits] == 0;
	return member_with_number(is_hexadecimal ? strtol(name, NULL, 16) : read_number(name, MAX_NUMBER));
}
