/* Each kernel has a pipe of its own for a FIFO, so the server watches for other ends while a job may have one open. */
#define _GNU_SOURCE
#include "fifos.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../wire.h"
#include "../deputies.h"
#include "../fence.h"
#include "../job-records.h"
#include "../loans.h"
#include "../notes.h"
#include "claims.h"
#include "native/clock.h"

enum { OLD_COPY_MS = 10000 };

static int has_writer(int reading_end)
{
	ssize_t count = reading_end < 0 ? 0 : read(reading_end, &(char){ 0 }, 1);
	return count > 0 || (count < 0 && errno == EAGAIN);
}

/*
 * The server keeps the FIFO open for reading, so that it misses no brief writer, and closes it only to look for other
 * readers. A program that waits in its open goes on, and finds that the other end is gone.
 */
static int is_open_at_home(struct claim *claim)
{
	int is_open = has_writer(claim->held);
	close(claim->held);
	int writing_end = open(FD_PATH(claim->file), O_WRONLY | O_NONBLOCK | O_CLOEXEC);
	close(writing_end);
	is_open |= writing_end >= 0;
	claim->held = is_open ? -1 : open(FD_PATH(claim->file), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	return is_open || has_writer(claim->held);
}

static void fail_jobs_of_host(const struct claim *claim)
{
	LIST_EACH (link, &claims)
		if (claims_are_alike(claim, LIST_ITEM(link, struct claim, link)))
			claim_fail(claim, LIST_ITEM(link, struct claim, link)->job, "fifo");
}

/* Only the claim with the record opens the FIFO, so that no server takes another one for a program at home. */
static void check(struct claim *claim)
{
	if (notes_include(claim->job, "fifo")) {
		is_open_at_home(claim);
		close(claim->held);
		claim->held = -1;
		return fence_report_stuck(claim->job);
	}
	if (claim_take_record(claim))
		return time_until(claim->quiet_until) == 0 && is_open_at_home(claim) ? fail_jobs_of_host(claim)
		                                                                     : (void)0;
	struct claim_owner owner = claim_owner_of(&claim->identity);
	if (owner.job == 0 || owner.job == claim->job || owner.port == server_port)
		return;
	claim_fail(claim, owner.job, "fifo");
	fail_jobs_of_host(claim);
}

void fifos_note_lookup(const struct request *request)
{
	struct frame frame = { .type = FRAME_FIFO, .volume = request->ticket.volume, .node = request->subject->slot };
	if (deputy_runs(request->head->gid))
		wire_send(frame, request->head, sizeof *request->head, NULL, 0);
}

static void leave_alone(struct claim *claim)
{
	(void)claim;
}

/*
 * Root restores a job. Unless a server knows the FIFO already, the job's old copy at home still has it open, and goes
 * on running if this is only the trial of a checkpoint.
 */
void fifos_note_open(struct node *node, const struct fuse_in_header *lookup)
{
	char path[PATH_MAX];
	uint32_t job = lookup->gid;
	if (node == NULL || !S_ISFIFO(node->identity.type) || !deputy_runs(job))
		return;
	struct claim *claim = claim_add(job, node, leave_alone);
	if (claim == NULL) {
		job_records_path(node->volume, node_fd(node), path, sizeof path);
		note_failure(job, "fifo", path);
	} else if (lookup->uid == 0 && claim_owner_of(&node->identity).job != job) {
		claim->quiet_until = monotonic_ms() + OLD_COPY_MS;
	} else {
		claim->check = check;
		check(claim);
	}
}

int fifos_are_shared(uint32_t job)
{
	LIST_EACH (link, &claims) {
		const struct claim *own = LIST_ITEM(link, struct claim, link);
		if (own->job != job)
			continue;
		LIST_EACH (other, &claims)
			if (other != link && claims_are_alike(own, LIST_ITEM(other, struct claim, link)))
				return 1;
	}
	return 0;
}
