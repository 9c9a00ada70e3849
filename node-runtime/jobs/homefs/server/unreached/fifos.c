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

/* Unlike a read, tee(2) leaves the data to the program for which it is meant. */
static int has_writer(int reading_end)
{
	int copy[2];
	if (reading_end < 0 || pipe2(copy, O_CLOEXEC) < 0)
		return 0;
	ssize_t count = tee(reading_end, copy[1], 1, SPLICE_F_NONBLOCK);
	int is_found = count > 0 || (count < 0 && errno == EAGAIN);
	close(copy[0]);
	close(copy[1]);
	return is_found;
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
	if (claim_take_record(claim)) {
		if (is_open_at_home(claim))
			fail_jobs_of_host(claim);
		return;
	}
	struct claim_owner owner = claim_owner_of(&claim->identity);
	if (owner.job == claim->job && owner.port != 0)
		claim_note_move(claim);
	if (owner.job == claim->job || owner.port == server_port || !deputy_runs(owner.job))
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

void fifos_note_open(struct node *node, const struct fuse_in_header *lookup)
{
	char path[PATH_MAX];
	uint32_t job = lookup->gid;
	if (node == NULL || !S_ISFIFO(node->identity.type) || !deputy_runs(job))
		return;
	struct claim *claim = claim_add(job, node, check);
	if (claim != NULL) {
		claim->is_restored |= lookup->uid == 0;
		return check(claim);
	}
	job_records_path(node->volume, node_fd(node), path, sizeof path);
	note_failure(job, "fifo", path);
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
