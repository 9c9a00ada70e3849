/* Finds the traits of the files and processes of a job, and keeps the results for its user's later jobs. */
#ifndef GUARD_SCANS_H
#define GUARD_SCANS_H

#include "code.h"
#include "process.h"

void scans_use_cache(int fd);

/* As `code_read`. */
int scan_file(int fd, uint64_t enough, struct code *code);

/* Returns whether the file, as it is now, has been scanned. It reads nothing of the file, and gives no sites. */
int scan_recall(int fd, struct code *code);

/* Returns the trait of the x86-64 level with which the file is marked, as a mask, or 0. An O_PATH descriptor will do.
 */
uint64_t scan_level(int fd);

/* The same for a mapping. */
uint64_t mapping_level(const struct process *process, const struct mapping *mapping);

/* The same without reading the file. Returns all of ISA_LEVELS if its mark has not been read yet. */
uint64_t scan_recall_level(int fd);

/* Scans an executable mapping of a file. */
void scan_mapping(const struct process *process, const struct mapping *mapping, uint64_t enough, struct code *code);

/* Whether the file is the distribution's, and so runs on every CPU. */
int is_distribution(const char *path, uid_t owner);

/* The same for a mapping. */
int is_mapped_from_distribution(const struct process *process, const struct mapping *mapping);

/* Returns the traits of one mapping. */
uint64_t mapping_traits(const struct process *process, const struct mapping *mapping);

/* Returns the code of a static program that has its own copy of ld.so's trampolines, or NULL. */
const struct mapping *static_glibc(const struct process *process);

/* Returns a mapping that shows the process to be a debugger or to have a sanitizer, both of which use ptrace. */
const struct mapping *tracer_mapping(const struct process *process);

/* Calls `found` for the first file of the process with each trait. */
void process_traits(const struct process *process, void (*found)(int trait, const char *path));

#endif
