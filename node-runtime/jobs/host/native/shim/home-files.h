/* A job's calls to the server of its home's files. See "Jobs" in docs/internals/files.md. */
#ifndef SHIM_HOME_FILES_H
#define SHIM_HOME_FILES_H

#include "native/homefs-calls.h"

/*
 * For pid 1: waits until home has the job's writes, and gets the record of one that failed there. Returns -1 if this
 * host has lost home's files, in which case the job's result cannot be trusted. With `is_over`, no other task is left.
 */
int home_files_flush_own(struct homefs_job *job, int is_over);

/* For pid 1, before the program starts: tells the server the job's $TMPDIR and stderr, unless it has neither. */
void home_files_introduce_own(char **env, int stderr_file);

/*
 * Implements `shim introduce JOB DIRECTORY STARTED_MS STDERR_INODE TMPDIR ERRNO PATH` for a restored job. The last two
 * are what `settle` has printed on its last host, or 0 and nothing.
 */
int home_files_introduce(char **args);

/* Implements `shim forget JOB DIRECTORY`: waits until home has the writes of a killed job, and ends its record there.
 */
int home_files_forget(char **args);

/*
 * Implements `shim settle JOB DIRECTORY PID…` for the mounts in a client's directory. It waits until home has the job's
 * writes and prints `unsaved ERRNO PATH` if one failed. It then prints the locks of the stopped tasks, as `shim locks`
 * does.
 */
int home_files_settle(char **args);

/* Implements `shim stuck JOB DIRECTORY PID…` for running tasks. See LIST_STUCK_MAPPINGS. */
int home_files_list_stuck(char **args);

/* Implements `shim own JOB DIRECTORY`: this copy of the job goes on, and no other one shares its locks. */
int home_files_own(char **args);

/* Implements `shim adopt JOB PID… <LOCKS`: gives restored tasks the locks that `settle` has printed. */
int home_files_adopt(char **args);

/* Gives the caller's job a stand-in for each live PID in these arguments. */
void home_files_meet_own(char **args);

/* Implements `shim meet DIRECTORY TASK PID…` for a restored job. See struct homefs_meeting. */
int home_files_meet(char **args);

#endif
