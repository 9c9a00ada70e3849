/* Takes each number that a job reads for a PID, if such a process exists at home. A wrong guess is harmless. */
#define _GNU_SOURCE
#include "read-pids.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../../grant.h"
#include "../../originals.h"
#include "../cache/host-cache.h"
#include "../deputies.h"
#include "../file-state.h"
#include "../handles.h"
#include "live-locks.h"
#include "native/pid-text.h"

/*
 * A file in which MAX_MISSES numbers are no PIDs is data. One with more than FEW_NUMBERS is no lock of another user.
 * A directory can hold a lock among any other names, so it has only a limit on the result.
 */
enum { MAX_MISSES = 64, FEW_NUMBERS = 8, MAX_FOUND = 128, MAX_LISTING_BYTES = 32 * 1024, MAX_DEPTH = 256 };

struct search {
	uint32_t own[MAX_FOUND], foreign[FEW_NUMBERS];
	unsigned own_count, foreign_count, misses, numbers;
};

static void examine(struct search *search, uint32_t pid)
{
	search->numbers++;
	int error = kill((pid_t)pid, 0) == 0 ? 0 : errno;
	if (error == 0 && search->own_count < MAX_FOUND)
		search->own[search->own_count++] = pid;
	else if (error == EPERM && pid >= FIRST_REUSED_PID && search->foreign_count < FEW_NUMBERS)
		search->foreign[search->foreign_count++] = pid;
	else
		search->misses++;
}

static void search_text(struct search *search, const char *text, size_t length, unsigned max_misses)
{
	const char *end = text + length;
	for (uint32_t pid; search->misses < max_misses && (pid = next_pid(&text, end)) != 0;)
		examine(search, pid);
	if (search->misses >= max_misses)
		search->own_count = 0;
}

static void search_listing(struct search *search, int fd)
{
	static uint64_t records[MAX_LISTING_BYTES / sizeof(uint64_t)];
	long length = syscall(SYS_getdents64, fd, records, sizeof records);
	for (const char *at = (const char *)records; at < (const char *)records + length;) {
		const struct directory_record *record = (const void *)at;
		search_text(search, record->name, strlen(record->name), UINT_MAX);
		at += record->length;
	}
}

/* A capture opens the files of a frozen tree before it has made the copies, whose PIDs must stay free. */
static int is_being_captured(uint32_t job, uint32_t pid, struct process_facts facts)
{
	uint32_t deputy = facts.is_traced ? deputy_of(job) : 0;
	for (int depth = 0; deputy != 0 && pid != deputy && depth < MAX_DEPTH; depth++)
		if (process_facts(pid = facts.parent, &facts) < 0)
			return 0;
	return deputy != 0;
}

static void show_process(uint32_t job, uint32_t pid, enum process_event event)
{
	struct process_facts facts;
	int has_title = event == PROCESS_ALIVE && !grant_is_list();
	if (job != 0 && process_facts(pid, &facts) == 0 && !is_being_captured(job, pid, facts))
		originals_announce((struct process_note){ .job = job, .pid = pid, .origin = pid, .event = event },
		                   has_title ? &facts : NULL, 0);
}

static void show(const struct search *search, uint32_t job)
{
	for (unsigned i = 0; i < search->own_count; i++)
		show_process(job, search->own[i], PROCESS_ALIVE);
	for (unsigned i = 0; i < search->foreign_count && search->numbers <= FEW_NUMBERS; i++)
		show_process(job, search->foreign[i], PROCESS_FOREIGN);
}

void read_pids_show(uint32_t job, const uint32_t *pids, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct search search = { 0 };
		if (pids[i] > 1 && pids[i] <= MAX_PID)
			examine(&search, pids[i]);
		show(&search, job);
	}
}

/* The jobs of a host share its cache, so all that have the node open can read what one of them has. */
static void show_to_readers(const struct search *search, const struct node *node)
{
	if (search->own_count + search->foreign_count == 0)
		return;
	for (struct handle *each = NULL; (each = handles_next(node, each)) != NULL;)
		if (each->access != O_WRONLY)
			show(search, each->job);
}

void read_pids_in_file(const struct node *node, const char *text, size_t length)
{
	struct search search = { 0 };
	if (length <= MAX_PID_TEXT && !node->cache->is_system)
		search_text(&search, text, length, MAX_MISSES);
	show_to_readers(&search, node);
}

/* The host may answer the reads from its cache. */
static void note_open(const struct request *request, const struct handle *handle)
{
	char text[MAX_PID_TEXT + 1];
	struct search search = { 0 };
	ssize_t length = 0;
	if (S_ISDIR(handle->node->identity.type))
		search_listing(&search, handle->fd);
	else if (handle->access != O_WRONLY && (length = pread(handle->fd, text, sizeof text, 0)) <= MAX_PID_TEXT &&
	         length > 0)
		search_text(&search, text, (size_t)length, MAX_MISSES);
	if (request->head->uid != 0)
		show(&search, handle->job);
	else if (handle->access != O_RDONLY)
		live_locks_watch(handle);
}

static void note_listing(const struct request *request, size_t length)
{
	struct search search = { 0 };
	for (const char *at = request->out; at < (const char *)request->out + length;) {
		at += entry_prefix_of(request->body);
		const struct fuse_dirent *entry = (const void *)at;
		search_text(&search, entry->name, entry->namelen, UINT_MAX);
		at += FUSE_DIRENT_SIZE(entry);
	}
	show_to_readers(&search, request->node);
}

/* The client awaits the reply to a write that has a PID of its job. */
static void note_write(const struct request *request)
{
	const struct fuse_write_in *in = request->body;
	const struct handle *handle = handle_of(request->node, in->fh);
	if (handle == NULL || (request->flags & FLAG_ANSWERED) || in->offset >= MAX_PID_TEXT)
		return;
	read_pids_in_file(request->node, request->data, request->data_length);
	live_locks_watch(handle);
}

void read_pids_note(const struct request *request, int result)
{
	uint32_t opcode = request->head->opcode;
	struct search search = { 0 };
	if ((result < 0 && result != NO_REPLY) || request->node == NULL || request->node->cache->is_system)
		return;
	if (request->opened != NULL && (opcode == FUSE_OPEN || opcode == FUSE_OPENDIR))
		note_open(request, request->opened);
	else if (opcode == FUSE_READDIR && result > 0)
		note_listing(request, (size_t)result);
	else if (opcode == FUSE_WRITE)
		note_write(request);
	else if (opcode == FUSE_READLINK && result > 0 && request->head->uid != 0)
		search_text(&search, request->out, (size_t)result, MAX_MISSES);
	show(&search, request->head->gid);
}
