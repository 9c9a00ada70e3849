/* A PID can be in the start of a file, in a link or in a name. */
#define _GNU_SOURCE
#include "job-pids.h"

#include <errno.h>
#include <string.h>

#include "../originals.h"
#include "../stand-ins.h"
#include "../wire.h"
#include "job-processes.h"
#include "native/pid-text.h"
#include "tasks.h"

/* A 32-bit node may have only 48 MB of RAM. */
enum { MAX_STAND_INS = sizeof(long) == 4 ? 64 : 1024 };

/* The stand-in for the job's parent has an original at home. */
static void announce(uint32_t job, struct job_process process, uint32_t init, enum process_event event)
{
	struct process_note note = { .job = job, .pid = process.inside, .origin = process.pid, .event = event };
	struct process_facts facts;
	if (process.inside > 1 && process_facts(process.pid, &facts) == 0 && strcmp(facts.name, PARENT_NAME) != 0)
		originals_announce(note, &facts, init);
}

/* Only a job's first process can have a lower PID, and its deputy stands in for that. */
static uint32_t next_job_pid(const char **text, const char *end)
{
	uint32_t pid;
	while ((pid = next_pid(text, end)) != 0 && pid < FIRST_REUSED_PID)
		;
	return pid;
}

static int announce_written(uint32_t task, const char *text, const char *end)
{
	uint32_t pid = next_job_pid(&text, end), job = pid == 0 ? 0 : recent_job_of(task);
	size_t count = 0;
	const struct job_process *processes = job == 0 ? NULL : job_processes_of(job, &count);
	uint32_t init = init_among(processes, count);
	int is_found = 0;
	for (; pid != 0; pid = next_job_pid(&text, end))
		for (size_t i = 0; i < count; i++)
			if (processes[i].inside == pid) {
				announce(job, processes[i], init, PROCESS_ALIVE);
				is_found = 1;
			}
	return is_found;
}

/* Nothing records which PIDs the job has written on its earlier hosts. */
static void announce_all(uint32_t job)
{
	size_t count;
	const struct job_process *processes = job_processes_of(job, &count);
	uint32_t init = init_among(processes, count);
	for (size_t i = 0; i < count; i++)
		announce(job, processes[i], init, PROCESS_RESTORED);
}

/* The shim asks about a job before its dump and at its end. Both would lose a signal that is on its way. */
static void note_call(const struct fuse_in_header *head)
{
	const struct fuse_ioctl_in *in = (const void *)(head + 1);
	const struct homefs_job *job = (const void *)(in + 1);
	if (in->cmd == (uint32_t)HOMEFS_JOB)
		stand_ins_flush(job->id != 0 ? job->id : job_of(head->pid));
	if (in->cmd != (uint32_t)HOMEFS_MEET)
		return;
	/* This may be the job's first request here. */
	uint32_t met = recent_job_of(task_of(head));
	if (task_of(head) != head->pid)
		announce_all(met);
}

int job_pids_note_request(const struct fuse_in_header *head)
{
	static const size_t TEXT_AT[] = {
		[FUSE_WRITE] = sizeof(struct fuse_write_in),   [FUSE_CREATE] = sizeof(struct fuse_create_in),
		[FUSE_MKDIR] = sizeof(struct fuse_mkdir_in),   [FUSE_LINK] = sizeof(struct fuse_link_in),
		[FUSE_RENAME] = sizeof(struct fuse_rename_in), [FUSE_RENAME2] = sizeof(struct fuse_rename2_in),
		[FUSE_MKNOD] = sizeof(struct fuse_mknod_in),
	};
	const struct fuse_write_in *in = (const void *)(head + 1);
	size_t at = head->opcode < sizeof TEXT_AT / sizeof TEXT_AT[0] ? TEXT_AT[head->opcode] : 0;
	if (head->opcode == FUSE_IOCTL)
		note_call(head);
	if (head->uid == 0 || (at == 0 && head->opcode != FUSE_SYMLINK) ||
	    (head->opcode == FUSE_WRITE && in->offset + in->size > MAX_PID_TEXT))
		return 0;
	return announce_written(head->pid, (const char *)(head + 1) + at, (const char *)head + head->len);
}

static void add_stand_in(struct process_note note, const struct process_title *title)
{
	size_t count;
	struct process_facts facts;
	const struct job_process *processes = job_processes_of(note.job, &count);
	uint32_t init = init_among(processes, count);
	for (size_t i = 0; i < count; i++)
		if (processes[i].inside == note.pid)
			return;
	/* The PIDs of the program and of its parent must stay free until they have started. */
	int error = init == 0 || count < 2 ? 0 : stand_ins_add(&note, title, init, MAX_STAND_INS);
	if (error == EUSERS) {
		stand_ins_drop_oldest();
		error = stand_ins_add(&note, title, init, MAX_STAND_INS);
	}
	note.event = PROCESS_UNSHOWN;
	if (error != 0 && process_facts(init, &facts) == 0)
		wire_send((struct frame){ .type = FRAME_PROCESS }, &note, sizeof note, NULL, 0);
}

void job_pids_receive(const struct frame *frame, const void *payload)
{
	struct process_title title;
	const struct process_note *note = stand_ins_decode(frame, payload, &title);
	if (note->event == PROCESS_ALIVE || note->event == PROCESS_FOREIGN)
		add_stand_in(*note, &title);
	else if (note->event == PROCESS_SIGNALLED)
		originals_signal(note);
	else
		stand_ins_update(note, &title);
}
