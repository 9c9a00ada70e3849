/* The sockets and FIFOs that the host's jobs use. Their records lie beside the notes, and are named DEVICE-INODE. */
#define _GNU_SOURCE
#include "claims.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../deputies.h"
#include "../job-records.h"
#include "../loans.h"
#include "../notes.h"
#include "native/clock.h"
#include "native/io.h"

enum { MAX_CLAIMS = 4096, INTERVAL_MS = 200, NAME_BYTES = 40 };

struct list claims;
static unsigned claim_count;

static const char *record_name(const struct identity *identity, char name[NAME_BYTES])
{
	snprintf(name, NAME_BYTES, "%llx-%llx", (unsigned long long)identity->device,
	         (unsigned long long)identity->inode);
	return name;
}

static int is_removed(int fd)
{
	struct stat state;
	return fstat(fd, &state) < 0 || state.st_nlink == 0;
}

static void end(struct claim *claim)
{
	char name[NAME_BYTES];
	close(claim->held);
	close(claim->client);
	if (claim->record >= 0)
		unlinkat(notes_directory, record_name(&claim->identity, name), 0);
	close(claim->record);
	close(claim->file);
	list_remove(&claim->link);
	claim_count--;
	free(claim);
}

int claims_have_room(void)
{
	if (claim_count == MAX_CLAIMS)
		claims_check();
	return claim_count < MAX_CLAIMS;
}

int claims_are_alike(const struct claim *one, const struct claim *other)
{
	return one->identity.device == other->identity.device && one->identity.inode == other->identity.inode;
}

struct claim *claim_add(uint32_t job, struct node *node, void (*check)(struct claim *claim))
{
	struct claim wanted = { .job = job, .volume = node->volume, .identity = node->identity, .check = check };
	LIST_EACH (link, &claims) {
		struct claim *claim = LIST_ITEM(link, struct claim, link);
		if (claim->job == job && claims_are_alike(claim, &wanted))
			return claim;
	}
	if (!claims_have_room() || (wanted.file = fcntl(node_fd(node), F_DUPFD_CLOEXEC, 0)) < 0)
		return NULL;
	struct claim *claim = allocate(sizeof *claim);
	*claim = wanted;
	claim->held = claim->client = claim->record = -1;
	list_add(&claims, &claim->link);
	claim_count++;
	return claim;
}

int claim_take_record(struct claim *claim)
{
	char name[NAME_BYTES];
	struct claim_owner owner = { claim->job, claim->is_restored ? 0 : server_port };
	if (claim->record >= 0)
		return 1;
	int fd = notes_open_file(record_name(&claim->identity, name), O_WRONLY);
	if (flock(fd, LOCK_EX | LOCK_NB) == 0 && !is_removed(fd) && write(fd, &owner, sizeof owner) == sizeof owner)
		claim->record = fd;
	else
		close(fd);
	return claim->record >= 0;
}

struct claim_owner claim_owner_of(const struct identity *identity)
{
	char name[NAME_BYTES];
	struct claim_owner owner;
	int fd = openat(notes_directory, record_name(identity, name), O_RDONLY | O_CLOEXEC);
	/* A server that is killed leaves its records behind, but not their locks. */
	int is_owned = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0 && read(fd, &owner, sizeof owner) == sizeof owner;
	close(fd);
	return is_owned ? owner : (struct claim_owner){ 0 };
}

void claim_note_move(const struct claim *claim)
{
	char name[NAME_BYTES];
	int fd = openat(notes_directory, record_name(&claim->identity, name), O_WRONLY | O_CLOEXEC);
	write_all(fd, &(struct claim_owner){ .job = claim->job }, sizeof(struct claim_owner));
	close(fd);
}

void claim_fail(const struct claim *claim, uint32_t job, const char *kind)
{
	char path[PATH_MAX];
	job_records_path(claim->volume, claim->file, path, sizeof path);
	note_failure(job, kind, path);
}

void claims_check(void)
{
	LIST_EACH (link, &claims) {
		struct claim *claim = LIST_ITEM(link, struct claim, link);
		int runs = deputy_runs(claim->job);
		claim->is_ending = is_removed(claim->file);
		if (runs)
			claim->check(claim);
		/* A job that a FIFO has failed may wait for it even after its removal, and still has to be ended. */
		if (!runs || (claim->is_ending && !notes_fail(claim->job)))
			end(claim);
	}
}

long claims_check_if_due(void)
{
	static long long due_at;
	if (claim_count > 0 && time_until(due_at) == 0) {
		claims_check();
		due_at = monotonic_ms() + INTERVAL_MS;
	}
	return claim_count == 0 ? -1 : time_until(due_at);
}

void claims_end(uint32_t job)
{
	LIST_EACH (link, &claims) {
		struct claim *claim = LIST_ITEM(link, struct claim, link);
		if (claim->job != job)
			continue;
		claim->is_ending = 1;
		claim->check(claim);
		end(claim);
	}
}
