/* Hands a job over to a child of its deputy, which stays in the caller's process group as a background process would. */
#define _GNU_SOURCE
#include "successor.h"

#include <fcntl.h>
#include <unistd.h>

#include "native/io.h"
#include "batch-report.h"
#include "end-report.h"
#include "witness.h"

int successor_fork(const struct job *job, int wait_status)
{
	int ends[2];
	unsigned char verdict = 0;
	witness_stop();
	if (pipe2(ends, O_CLOEXEC) < 0)
		return -1;
	pid_t child = fork();
	/* The agent ends a job whose deputy is gone, so the original waits until the agent knows the successor. */
	if (child == 0) {
		batch_report_close();
		verdict = ask_outlived(job, wait_status);
		write_all(ends[1], &verdict, 1);
	}
	close(ends[1]);
	if (child > 0) {
		read_some(ends[0], &verdict, 1);
		ask_hand_over(verdict);
	}
	close(ends[0]);
	return child < 0 ? -1 : child == 0;
}
