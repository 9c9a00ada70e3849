/* It runs as the job's user. jobs/home/linux/undo-logs.ts calls it. */
#define _GNU_SOURCE
#include "undo.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "../grant.h"
#include "../process.h"
#include "native/io.h"
#include "places.h"
#include "plan.h"
#include "take-back.h"

enum { MAX_INPUT_BYTES = 64 << 20, NANOSECONDS = 1000000000 };

static void print_output_position(void)
{
	for (const struct log_entry *entry = entries; entry != entries + entry_count; entry++)
		if (entry->file != NULL && entry->file->is_output && !entry->file->is_skipped &&
		    entry->record->kind == UNDO_CHANGED) {
			/* An undo's own records have none. */
			if (entry->record->offset > 0)
				printf("%" PRIu64, entry->record->offset - 1);
			break;
		}
	putchar(0);
}

/* Somebody else may have renamed the file before the job's first change of it. */
static int had_path(const struct planned_file *file, const char *path)
{
	const struct log_entry *first = file->first_entry;
	uint32_t kind = first->record->kind;
	char *logged =
		place_path(kind == UNDO_MOVED || kind == UNDO_ADDED ? first->data : first->path, file->is_output);
	char *expected = plan_moved_path(path, entries, first);
	int is_same = logged != NULL && strcmp(logged, expected) == 0;
	free(logged);
	free(expected);
	return is_same;
}

static void print_file(const char *line)
{
	char *end;
	struct undo_state identity = { .inode = strtoull(line, &end, 10) };
	identity.birth = strtoull(end + (*end != 0), &end, 10) * NANOSECONDS;
	identity.birth += strtoull(end + (*end != 0), &end, 10);
	const struct planned_file *file = plan_file(&identity);
	const char *path = end + (*end != 0);
	if (file != NULL && !file->is_new && had_path(file, path)) {
		uint64_t modified = file->first.modified;
		printf("%" PRIu64 " %" PRIu64 ".%09" PRIu64 "%c", file->first.size, modified / NANOSECONDS,
		       modified % NANOSECONDS, 0);
		return;
	}
	char *moved = plan_moved_path(path, entries, entries + entry_count);
	printf("%s%c", moved, 0);
	free(moved);
}

/* Returns an errno. */
static int apply(int directory, const char *link)
{
	struct undo_log *log = undo_file_find(directory, link);
	if (log == NULL)
		die("cannot open the undo's own log");
	log->is_of_undo = 1;
	if (!undo_file_has_room(log, plan_kept_bytes())) {
		plan_refuse("space", "");
		return 0;
	}
	records_store();
	const char *failed = take_back_all(log);
	if (failed != NULL)
		plan_refuse("failed", failed);
	return failed == NULL ? 0 : errno;
}

void undo_run(char **args)
{
	struct account account = account_of(args[0]);
	int directory = open(args[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC), applies = strcmp(args[2], "-") != 0,
	    error = 0;
	size_t length;
	char *files = read_whole(STDIN_FILENO, MAX_INPUT_BYTES, &length);
	become(&account, "0");
	/* The next agent must not meet an undo that is still at work. */
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (files == NULL || chdir("/proc/self/fd") < 0)
		die("cannot prepare the undo: %s", strerror(errno));
	if (records_load(directory, grant_parse(args + 3)) < 0)
		plan_refuse("incomplete", "");
	plan_make();
	if (applies && refusal.kind == NULL)
		error = apply(directory, args[2]);
	printf("%s%c%s%c%s%c", refusal.kind == NULL ? "" : refusal.kind, 0, refusal.kind == NULL ? "" : refusal.path, 0,
	       error == 0 ? "" : strerror(error), 0);
	print_output_position();
	for (const char *line = files; line < files + length; line += strlen(line) + 1)
		print_file(line);
	free(files);
}
