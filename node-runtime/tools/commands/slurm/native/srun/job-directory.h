/* The files through which srun and its user's supervisor talk. The other side is ../../job-directory.ts. */
#ifndef SRUN_JOB_DIRECTORY_H
#define SRUN_JOB_DIRECTORY_H

struct step_record {
	int id, tasks, cpus, status, signal;
	long long started, ended; /* in ms since 1970; `ended` is 0 while the step runs */
	const char *name;
};

/* The job of an srun in the foreground has no supervisor. Returns whether this call has made its directory. */
int job_ensure_directory(void);

/* Gives the step its id and its start time, and records it. No other srun of the job may do so at the same time. */
void job_add_step(struct step_record *step);

void job_end_step(struct step_record *step);

/* Returns the next signal for the job's steps that has arrived since job_add_step(), or 0. */
int job_take_signal(void);

void job_note_refusal(const char *reason);
int job_has_refusal(void);

#endif
