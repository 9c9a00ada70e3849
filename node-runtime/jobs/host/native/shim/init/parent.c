/* The loop of the stand-in for a captured process's parent. */
#define _GNU_SOURCE
#include "parent.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>

int parent_serve(pid_t program)
{
	enum { CHANGES = WSTOPPED | WCONTINUED };
	siginfo_t info;
	prctl(PR_SET_NAME, PARENT_NAME);
	while (waitid(P_PID, (id_t)program, &info, CHANGES | WEXITED | WNOWAIT) == 0) {
		if (info.si_code != CLD_STOPPED && info.si_code != CLD_CONTINUED)
			break;
		if (waitid(P_PID, (id_t)program, &info, CHANGES | WNOHANG) == 0 && info.si_pid != 0)
			sigqueue(1, SIGNAL_FROM_PARENT, (union sigval){ .sival_int = info.si_code == CLD_STOPPED ? info.si_status : 0 });
	}
	return 0;
}
