/*
 * capture: copies running processes into a job, and turns the first of them into the job's deputy
 * (docs/internals/migration.md).
 * Only the agent calls it, and sends one command per line. Numbers are hexadecimal, `=HEX` is a string of bytes, and
 * PID names an original or its copy.
 * - freeze PID START UID: stops the process and its descendants.
 * - attach HOSTPID START UID: takes the job's placeholder as the copy of the first process.
 * - call PID NUMBER ARGUMENT…: makes the copy execute a system call. Bytes are passed by their address.
 * - fork PID CHILD, exec PID =PATH SPARE, pages PID START END ANONYMOUS, pipe PID FROM TO and state PID HANDLED: see
 *   process.h.
 * - report: prints `ok PID:HOSTPID…`, with the host's pid of each copy.
 * - keep FD: makes this descriptor of the first process survive its exec of the deputy.
 * - prepare =JOURNAL =MARK =DEPUTY =VARIABLE =NAME =ARGUMENT…: stores what `commit` needs.
 * - commit: hands over, prints `ok` and exits.
 * - abort: exits, so that the originals resume.
 * After a failure it prints `failed LINE TEXT` or `refused REASON`, and exits. If the input ends after `prepare`, the agent
 * has died, and it commits if the file JOURNAL contains MARK.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "native/io.h"
#include "process.h"

enum { MAX_WORDS = 512, MAX_JOURNAL_BYTES = 64 << 20 };
enum { JOURNAL, MARK, DEPUTY, VARIABLE, NAME, DEPUTY_ARGS };

/* An argument of a command. `bytes` is NULL for a number, and has an extra NUL otherwise. */
struct word {
	uint64_t number;
	char *bytes;
	size_t length;
};

static char *prepared[MAX_WORDS + 1];

/* Decodes in place. */
static struct word parse_word(char *text)
{
	if (*text != '=')
		return (struct word){ .number = strtoull(text, NULL, 16) };
	size_t length = strlen(text + 1) / 2;
	for (size_t i = 0; i < length; i++)
		text[i] = (char)strtoul((char[]){ text[1 + 2 * i], text[2 + 2 * i], 0 }, NULL, 16);
	text[length] = 0;
	return (struct word){ .bytes = text, .length = length };
}

static char *string_of(const struct word *word)
{
	if (word->bytes == NULL)
		fail("invalid command", EINVAL);
	return word->bytes;
}

static void call(struct process *process, const struct word *words)
{
	uint64_t args[6], used = 0;
	for (int i = 0; i < 6; i++) {
		const struct word *word = &words[1 + i];
		args[i] = word->bytes == NULL ? word->number : process->copy.scratch + used;
		if (word->bytes == NULL)
			continue;
		if (word->length >= SCRATCH_BYTES - used)
			fail("arguments", E2BIG);
		space_write(&process->copy, args[i], word->bytes, word->length + 1);
		used += (word->length + 8) & ~7ULL;
	}
	must(task_syscall(process->copies, (long)words[0].number, args), "system call");
}

static void report(void)
{
	printf("ok");
	for (size_t i = 0; i < process_count; i++)
		printf(" %d:%d", (int)processes[i].pid, (int)processes[i].copies[0].tid);
	printf("\n");
	fflush(stdout);
}

static void prepare(const struct word *words)
{
	for (size_t i = 0; i <= DEPUTY_ARGS || words[i].bytes != NULL; i++)
		if ((prepared[i] = strdup(string_of(&words[i]))) == NULL)
			fail("memory", ENOMEM);
}

static _Noreturn void commit(void)
{
	if (prepared[DEPUTY_ARGS] == NULL)
		fail("invalid command", EINVAL);
	hand_over(prepared[DEPUTY], prepared + DEPUTY_ARGS, prepared[VARIABLE], prepared[NAME]);
	dprintf(STDOUT_FILENO, "ok\n");
	_exit(0);
}

static void run_on_process(const char *command, struct process *process, const struct word *words)
{
	if (strcmp(command, "call") == 0)
		call(process, words);
	else if (strcmp(command, "fork") == 0)
		state_fork(process, process_with(words[0].number));
	else if (strcmp(command, "exec") == 0)
		memory_reset(process, string_of(&words[0]), words[1].number);
	else if (strcmp(command, "pages") == 0)
		memory_copy(process, (struct range){ words[0].number, words[1].number }, words[2].number != 0);
	else if (strcmp(command, "pipe") == 0)
		state_copy_pipe(process, (int)words[0].number, (int)words[1].number);
	else if (strcmp(command, "state") == 0)
		state_copy(process, words[0].number);
	else
		fail("invalid command", EINVAL);
}

static void run(char *line)
{
	struct word words[MAX_WORDS + 1] = { 0 };
	char *rest = NULL, *text;
	const char *command = strtok_r(line, " \n", &rest);
	for (size_t i = 0; command != NULL && i < MAX_WORDS && (text = strtok_r(NULL, " \n", &rest)) != NULL; i++)
		words[i] = parse_word(text);
	if (command == NULL || strcmp(command, "abort") == 0)
		_exit(0);
	if (strcmp(command, "freeze") == 0 && process_count == 0 && words[1].number != 0)
		freeze_tree((pid_t)words[0].number, words[1].number, (uid_t)words[2].number);
	else if (strcmp(command, "attach") == 0 && process_count > 0)
		attach_placeholder((pid_t)words[0].number, words[1].number, (uid_t)words[2].number);
	else if (strcmp(command, "report") == 0)
		report();
	else if (strcmp(command, "keep") == 0)
		hand_over_keep((int)words[0].number);
	else if (strcmp(command, "prepare") == 0)
		prepare(words);
	else if (strcmp(command, "commit") == 0)
		commit();
	else
		run_on_process(command, process_with(words[0].number), words + 1);
}

/* A dead agent writes nothing more, so the journal's answer is final. */
static int is_committed(void)
{
	size_t length;
	int journal = prepared[DEPUTY_ARGS] == NULL ? -1 : open(prepared[JOURNAL], O_RDONLY | O_CLOEXEC);
	const char *text = journal < 0 ? NULL : read_whole(journal, MAX_JOURNAL_BYTES, &length);
	return text != NULL && strstr(text, prepared[MARK]) != NULL;
}

static void interrupt_wait(int number)
{
	(void)number;
}

int main(void)
{
	char *line = NULL;
	size_t capacity = 0;
	ssize_t length;
	sigset_t others;
	/* Only SIGKILL can end this program halfway. SIGALRM ends a wait for a task that does not stop. */
	sigfillset(&others);
	sigdelset(&others, SIGALRM);
	sigprocmask(SIG_SETMASK, &others, NULL);
	sigaction(SIGALRM, &(struct sigaction){ .sa_handler = interrupt_wait }, NULL);
	while ((length = getline(&line, &capacity, stdin)) > 0 && line[length - 1] == '\n') {
		line_number++;
		run(line);
	}
	if (is_committed())
		commit();
	return 0;
}
