/* Nothing reports the bind of a socket, so this polls: often while the job is young, and then once a second. */
#define _GNU_SOURCE
#include "private-names.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "listeners.h"
#include "native/clock.h"
#include "used-inodes.h"

enum { MIN_INTERVAL_MS = 20, MAX_INTERVAL_MS = 1000 };

/* Each begins with its kind. The deputy fails a job that fills the table. */
static char names[MAX_PRIVATE_NAMES][PRIVATE_NAME_BYTES];
static int count, sent, has_searched_at_end;
static long interval_ms = MIN_INTERVAL_MS;
static long long due_at;

static void add(char kind, const char *text, size_t length)
{
	static const char *const harmless[] = { HARMLESS_PRIVATE_NAMES };
	char name[PRIVATE_NAME_BYTES];
	snprintf(name, sizeof name, "%c%.*s", kind, (int)length, text);
	for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i++)
		if (fnmatch(harmless[i], name + 1, 0) == 0)
			return;
	for (int i = 0; i < count; i++)
		if (strcmp(names[i], name) == 0)
			return;
	if (count < MAX_PRIVATE_NAMES)
		memcpy(names[count++], name, sizeof name);
}

/* A job that has home's names counts only those that its processes use. */
static void search(void)
{
	char line[256];
	int has_network = getenv(OWN_NETWORK) != NULL;
	struct used_inodes used = { 0 };
	DIR *memory = opendir("/dev/shm");
	for (const struct dirent *entry; memory != NULL && (entry = readdir(memory)) != NULL;)
		if (strncmp(entry->d_name, "sem.", 4) == 0 &&
		    (getpid() == 1 || used_inodes_include(&used, entry->d_ino)))
			add('s', entry->d_name, strlen(entry->d_name));
	if (memory != NULL)
		closedir(memory);
	FILE *sockets = fopen("/proc/net/unix", "re");
	for (char *name; sockets != NULL && fgets(line, sizeof line, sockets) != NULL;) {
		if ((name = strstr(line, " @")) == NULL)
			continue;
		*name++ = 0;
		if (has_network || used_inodes_include(&used, strtoull(strrchr(line, ' '), NULL, 10)))
			add(has_network ? '@' : 'h', name, strcspn(name, "\n"));
	}
	if (sockets != NULL)
		fclose(sockets);
}

/* The clock of another host may be far behind. */
int private_names_timeout(void)
{
	return time_until(due_at) > interval_ms ? 0 : (int)time_until(due_at);
}

int private_names_send(struct stream *deputy, int has_ended)
{
	if (due_at == 0)
		due_at = monotonic_ms() + interval_ms;
	if (private_names_timeout() == 0 || (has_ended && !has_searched_at_end)) {
		search();
		has_searched_at_end = has_ended;
		interval_ms = earlier(interval_ms + interval_ms / 8, MAX_INTERVAL_MS);
		due_at = monotonic_ms() + interval_ms;
	}
	while (sent < count && stream_send(deputy, STREAM_NAME, (uint8_t)names[sent][0], 0, names[sent] + 1,
	                                   (uint32_t)strlen(names[sent] + 1)))
		sent++;
	return sent == count;
}

int private_names_exist(void)
{
	return count > 0;
}

void private_names_restart(void)
{
	has_searched_at_end = 0;
	interval_ms = MIN_INTERVAL_MS;
	due_at = 0;
}

void private_names_send_again(void)
{
	sent = 0;
}
