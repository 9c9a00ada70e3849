/* Tells the agent how a job has ended, and takes its verdict. */
#define _GNU_SOURCE
#include "end-report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "../io/outputs.h"
#include "../io/warnings.h"
#include "batch-report.h"
#include "inner.h"
#include "native/clock.h"
#include "native/records.h"
#include "native/unix.h"
#include "run-socket.h"
#include "services.h"

static int is_handed_over;
static unsigned long long used_cpu_ms, used_resident_kb;

void ask_note_usage(unsigned long long cpu_ms, unsigned long long resident_kb)
{
	used_cpu_ms = cpu_ms;
	used_resident_kb = resident_kb;
}

/* Home does not hold such a failure against the job's host. */
static void describe_space(struct text *request)
{
	struct statfs disk;

	if (outputs_lack_space())
		text_record(request, "space=lacking");
	else if (statfs(".", &disk) == 0 && disk.f_bavail < disk.f_blocks / 100 * NEARLY_FULL_PERCENT)
		text_record(request, "space=low");
}

/* A job with a failing note has not succeeded. A confined job's host could hide that, so home must answer for it. */
static int is_answered, is_noted, has_failure;

void ask_expect_failure(void)
{
	is_noted = 1;
}

int ask_expects_failure(void)
{
	return is_noted || has_failure;
}

/* The first one is enough to fail the job at home. */
static char refusal[256];

void ask_note_refusal(const char *text)
{
	warnings_raise(text);
	has_failure = 1;
	if (*refusal == 0)
		snprintf(refusal, sizeof refusal, "%s", text);
}

long ask_report_refusal(const struct job *job)
{
	static int is_reported;
	static long long due_at;
	if (*refusal == 0 || is_reported)
		return -1;
	if (time_until(due_at) == 0) {
		is_reported = ask_refused(job, refusal) == 0;
		due_at = monotonic_ms() + MAX_RETRY_MS;
	}
	return time_until(due_at);
}

static void read_end_lines(int fd)
{
	char line[MAX_LINE];
	while (read_line(fd, line) >= 0) {
		int is_failure = strncmp(line, "failure ", 8) == 0;
		if (strncmp(line, "usage ", 6) == 0)
			batch_report_text("usage", line + 6);
		else if (!is_answered && (is_failure || strncmp(line, "refusal ", 8) == 0))
			warnings_raise(line + 8);
		has_failure |= is_failure;
	}
	is_answered = 1;
	warnings_flush();
}

int ask_status_after_success(void)
{
	if (has_failure || (!is_noted && (is_answered || !services_are_confined())))
		return has_failure;
	fputs(is_noted ? "plumpos run: the job could not reach a file, and the agent cannot tell which\n"
	               : "plumpos run: the agent cannot tell whether this confined job was refused a file\n",
	      stderr);
	return FAILED;
}

static void report_end(const struct job *job, int wait_status, int is_outlived, int keep_trying)
{
	struct text request = { 0 };
	char line[MAX_LINE];
	text_record(&request, "verb=ended");
	text_record(&request, "id=%s", job->id);
	text_record(&request, "token=%s", job->token);
	text_record(&request, "status=%d", wait_status);
	if (used_resident_kb > 0)
		text_record(&request, "usage=%llu %llu", used_cpu_ms, used_resident_kb);
	if (wait_status != 0)
		describe_space(&request);
	if (*refusal != 0)
		text_record(&request, "refusal=%s", refusal);
	if (is_outlived)
		text_record(&request, "outlived=1");
	int needs_answer = keep_trying || (services_are_confined() && wait_status == 0);
	/* A job with a note fails in any case, so it waits only for as long as a restart of the agent takes. */
	for (int tries = needs_answer ? 150 : is_noted || has_failure ? 8 : 1; tries > 0; tries--) {
		int fd = unix_connect(inner_run_socket(), 0);
		int answered = fd >= 0 && send_request(fd, &request) == 0 && read_line(fd, line) >= 0;
		if (answered)
			read_end_lines(fd);
		if (fd >= 0)
			close(fd);
		/* The answer may carry advice about the job's status. */
		if (answered && strncmp(line, "ok ", 3) == 0 && line[3] != 0)
			fprintf(stderr, "plumpos run: %s\n", line + 3);
		if (answered || tries == 1)
			break;
		pause_ms(MAX_RETRY_MS);
	}
	free(request.bytes);
}

void ask_ended(const struct job *job, int wait_status, int keep_trying)
{
	if (!is_handed_over)
		report_end(job, wait_status, 0, keep_trying);
}

unsigned char ask_outlived(const struct job *job, int wait_status)
{
	report_end(job, wait_status, 1, 1);
	unsigned char verdict = (unsigned char)(is_answered | has_failure << 1);
	/* The refusals of the background processes follow when those end. */
	is_answered = 0;
	return verdict;
}

void ask_hand_over(unsigned char verdict)
{
	is_answered = verdict & 1;
	has_failure = verdict >> 1;
	is_handed_over = 1;
}
