/*
 * The deputies of a user share a table with a slot for each name. A deputy locks the slots of its job, and notes there
 * when the job has ended, because a short job is gone before the other one reports the name.
 * A job that has home's own names reports those of other programs too. It uses separate slots, and never fails.
 */
#define _GNU_SOURCE
#include "lock-names.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "end-report.h"
#include "native/clock.h"
#include "native/digest.h"
#include "services.h"

enum { SLOTS = 1 << 16, OF_HOME = 0x5554 };

struct slot {
	uint64_t hash;
	long long ended_at;
};

static struct claim {
	uint64_t hash;
	char name[PRIVATE_NAME_BYTES];
	int is_socket, may_fail;
} claims[MAX_PRIVATE_NAMES];
static int claim_count, table = -1;
static long long started_at;

void lock_names_start(void)
{
	started_at = monotonic_ms();
}

/* No host can reach /dev/shm. */
static int open_table(void)
{
	char path[64];
	struct stat state;
	snprintf(path, sizeof path, "/dev/shm/plumpos-names-%u", (unsigned)geteuid());
	int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
	if (fstat(fd, &state) == 0 && S_ISREG(state.st_mode) && state.st_uid == geteuid())
		return fd;
	close(fd);
	return -1;
}

static off_t offset_of(uint64_t hash)
{
	return (off_t)(hash % SLOTS * sizeof(struct slot));
}

/* The lock lies at an offset far beyond the table, so two names that share a slot do not share a lock. */
static struct flock lock_of(uint64_t hash, short type)
{
	return (struct flock){ .l_type = type, .l_start = (off_t)(hash >> 2), .l_len = 1 };
}

static void fail_job(const struct claim *claim, const char *problem)
{
	char text[256];
	snprintf(text, sizeof text, "the job fails, because %s%s %s (run all of its users with %s)",
	         claim->is_socket ? "the abstract socket " : "the semaphore /dev/shm/", claim->name, problem,
	         claim->is_socket ? "--net host" : "--home --nomig");
	ask_note_refusal(text);
}

static void check(struct claim *claim, uint64_t hash)
{
	struct flock other = lock_of(hash, F_WRLCK);
	struct slot slot = { 0 };
	if (!claim->may_fail || fcntl(table, F_OFD_GETLK, &other) < 0 ||
	    pread(table, &slot, sizeof slot, offset_of(hash)) < 0 ||
	    (other.l_type == F_UNLCK && (slot.hash != hash || slot.ended_at <= started_at)))
		return;
	claim->may_fail = 0;
	fail_job(claim, "does not keep it apart from another job with that name");
}

/* The slot's space is allocated at once, so that the note of the job's end always fits. */
static int take_slot(uint64_t hash)
{
	struct flock own = lock_of(hash, F_RDLCK);
	if (table < 0)
		table = open_table();
	return fallocate(table, 0, offset_of(hash), sizeof(struct slot)) < 0 ? -1 : fcntl(table, F_OFD_SETLK, &own);
}

void lock_names_claim(const struct stream_frame *frame)
{
	struct digest digest = { 0 };
	struct claim claim = { .is_socket = frame->arg != 's' };
	claim.may_fail = claim.is_socket ? frame->arg == '@' : !services_share_memory();
	for (size_t i = 0; i < frame->length && i < sizeof claim.name - 1; i++) {
		claim.name[i] = (char)(frame->payload[i] < ' ' || frame->payload[i] >= 0x7f ? '?' : frame->payload[i]);
		digest_add(&digest, frame->payload[i]);
	}
	/* Some programs pad a socket's name with null bytes, which are shown as @. */
	for (size_t length = strlen(claim.name); length > 1 && claim.name[length - 1] == '@'; length--)
		claim.name[length - 1] = 0;
	claim.hash = digest.hash ^ (claim.may_fail ? 0 : OF_HOME);
	for (int i = 0; i < claim_count; i++)
		if (claims[i].hash == claim.hash)
			return;
	if (claim_count == MAX_PRIVATE_NAMES)
		return;
	if (take_slot(claim.hash) == 0) {
		check(&claim, claim.hash);
		check(&claim, claim.hash ^ OF_HOME);
	} else if (claim.may_fail) {
		fail_job(&claim, "cannot be noted in home's /dev/shm");
	}
	claims[claim_count++] = claim;
	if (claim_count == MAX_PRIVATE_NAMES && claim.may_fail)
		fail_job(&claim, "is one of too many such names to compare with those of other jobs");
}

void lock_names_end(void)
{
	for (int i = 0; i < claim_count; i++) {
		struct slot slot = { claims[i].hash, monotonic_ms() };
		check(&claims[i], slot.hash ^ OF_HOME);
		if (pwrite(table, &slot, sizeof slot, offset_of(slot.hash)) < 0)
			break;
	}
	if (table >= 0)
		close(table);
	table = -1;
}
