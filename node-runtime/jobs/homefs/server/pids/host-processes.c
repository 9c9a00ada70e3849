/* What cannot be done at home fails the job, because the job takes it for done. */
#include "host-processes.h"

#include <signal.h>
#include <stdio.h>

#include "../../grant.h"
#include "../../originals.h"
#include "../../stand-ins.h"
#include "../cache/rest.h"
#include "../deputies.h"
#include "../notes.h"
#include "../unreached/claims.h"

/* A host is not trusted with more of home's PIDs. */
enum { MAX_STAND_INS = 512 };
enum { KILL_WAIT_MS = 200 };

static void fail_job(const struct process_note *note, const char *kind)
{
	char pid[16];
	snprintf(pid, sizeof pid, "%u", note->pid);
	note_failure(note->job, kind, pid);
}

/*
 * A stand-in for the first process would make a killed deputy look alive. The deputy must end with that process, or its
 * lock would never be stale.
 */
static void add_stand_in(const struct process_note *note, const struct process_title *title)
{
	int is_written = note->event == PROCESS_ALIVE;
	if (note->pid == deputy_of(note->job))
		note_mark(note->job);
	else if (stand_ins_add(note, title, 0, is_written ? MAX_STAND_INS : MAX_STAND_INS / 2) != 0 && is_written)
		fail_job(note, "pid");
}

/* `pkill -9` at home kills the original too. The wait stalls the server, so it ends with the job's first failure. */
static void take_kill(const struct process_note *note)
{
	if (originals_survives(note->origin, notes_include(note->job, "kill") ? 0 : KILL_WAIT_MS))
		fail_job(note, "kill");
}

void host_processes_receive(const struct frame *frame, const void *payload)
{
	struct process_title title;
	const struct process_note *note = stand_ins_decode(frame, payload, &title);
	if (note->event == PROCESS_GONE)
		claims_check();
	if (note->event == PROCESS_GONE || note->event == PROCESS_RENAMED)
		return stand_ins_update(note, &title);
	if (is_resting || deputy_of(note->job) == 0)
		return;
	if (note->event == PROCESS_ALIVE || note->event == PROCESS_RESTORED)
		add_stand_in(note, &title);
	else if (note->event == PROCESS_UNSHOWN)
		fail_job(note, "pid");
	else if (note->event == PROCESS_SIGNALLED && note->signals & signal_bit(SIGKILL))
		take_kill(note);
	else if (note->event == PROCESS_SIGNALLED && grant_is_list())
		fail_job(note, "signal");
	else if (note->event == PROCESS_SIGNALLED)
		originals_signal(note);
}
