/* Tells home what a job could not reach or was refused. jobs/home-services/notes.ts reads these notes. */
#ifndef HOMEFS_NOTES_H
#define HOMEFS_NOTES_H

#include "../process.h"

/* The directory that all servers of the user share, so that a note outlasts a migration. */
extern int notes_directory;

/* Call it as root. */
void notes_open(const char *path, const struct account *account);

/* Adds the path to the job's notes of this kind. A job must not succeed because a note is lost, so that is fatal. */
void note_add(uint32_t job, const char *kind, const char *path);

/* Keeps the job from running a next command, as any note does. */
void note_mark(uint32_t job);

/* Like note_add, for a note that fails the job. */
void note_failure(uint32_t job, const char *kind, const char *path);

void notes_remove(uint32_t job, const char *kind);

int notes_include(uint32_t job, const char *kind);
int notes_fail(uint32_t job);
int notes_exist(uint32_t job);

/* Opens or creates a file in the directory, whatever the umask is. Returns -1 with errno. */
int notes_open_file(const char *name, int flags);

#endif
