/* The options of Slurm's srun, in the form of getopt_long(3). */
#define _GNU_SOURCE
#include "option-table.h"

#include <string.h>

enum { MAX_OPTIONS = 160 };

/* As in getopt(3), one colon after a name asks for a value, and two allow one. */
static const struct {
	int code;
	const char *names;
} GROUPS[] = {
	{ 'c', "cpus-per-task:" },
	{ 'D', "chdir:" },
	{ 'e', "error:" },
	{ 'E', "preserve-env" },
	{ 'h', "help usage" },
	{ 'i', "input:" },
	{ 'I', "immediate::" },
	{ 'J', "job-name:" },
	{ 'K', "kill-on-bad-exit::" },
	{ 'l', "label" },
	{ 'n', "ntasks:" },
	{ 'N', "nodes:" },
	{ 'o', "output:" },
	{ 'O', "overcommit" },
	{ 't', "time:" },
	{ 'u', "unbuffered" },
	{ 'V', "version" },
	{ 'w', "nodelist:" },
	{ 'W', "wait:" },
	{ 'x', "exclude:" },
	{ OPTION_EXACT, "exact" },
	{ OPTION_EXCLUSIVE, "exclusive::" },
	{ OPTION_EXPORT, "export:" },
	{ OPTION_JOB_ID, "jobid:" },
	{ OPTION_MEMORY, "mem:" },
	{ OPTION_MEMORY_PER_CPU, "mem-per-cpu:" },
	{ OPTION_MPI, "mpi:" },
	{ OPTION_OPEN_MODE, "open-mode:" },
	{ OPTION_OVERLAP, "overlap external-launcher" },
	{ OPTION_TASKS_PER_NODE, "ntasks-per-node: tasks-per-node:" },
	{ OPTION_TRES_PER_TASK, "tres-per-task:" },
	{ OPTION_DEVICES, "cpus-per-gpu: gpus: gpus-per-node: gpus-per-socket: gpus-per-task: gres: mem-per-gpu: "
	                  "ntasks-per-gpu:" },
	{ OPTION_REFUSED,
	  "bb: bbf: begin: container: container-id: deadline: dependency: epilog: het-group: hold "
	  "multi-prog no-allocate nodefile: prolog: signal: task-epilog: task-prolog: test-only x11::" },
	{ OPTION_IGNORED,
	  "account: acctg-freq: bcast:: bcast-exclude: cluster-constraint: clusters: comment: compress:: constraint: "
	  "contiguous core-spec: cores-per-socket: cpu-bind: cpu_bind: cpu-freq: delay-boot: disable-status "
	  "distribution: "
	  "extra: extra-node-info: gpu-bind: gpu-freq: gres-flags: hint: licenses: mail-type: mail-user: mcs-label: "
	  "mem-bind: mem_bind: mincpus: msg-timeout: network: nice:: no-kill:: ntasks-per-core: ntasks-per-socket: "
	  "oom-kill-step:: oversubscribe partition: prefer: priority: profile: propagate:: pty:: qos: quiet "
	  "quit-on-interrupt reboot relative: reservation: resv-ports:: segment: send-libs:: slurmd-debug: "
	  "sockets-per-node: spread-job stepmgr switches: thread-spec: threads: threads-per-core: time-min: tmp: "
	  "treewidth: tres-bind: use-min-nodes verbose wckey: whole" },
};

const struct option *long_options(void)
{
	static struct option table[MAX_OPTIONS + 1];
	static char names[MAX_OPTIONS][24];
	int count = 0;
	for (size_t group = 0; group < sizeof GROUPS / sizeof *GROUPS; group++)
		for (const char *at = GROUPS[group].names; *at != 0 && count < MAX_OPTIONS; count++) {
			size_t length = strcspn(at, ": "), colons = strspn(at + length, ":");
			memcpy(names[count], at, length);
			table[count] = (struct option){ names[count], (int)colons, NULL, GROUPS[group].code };
			at += length + colons;
			at += *at == ' ';
		}
	return table;
}
