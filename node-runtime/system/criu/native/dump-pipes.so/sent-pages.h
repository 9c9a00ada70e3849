/*
 * CRIU sends pages without copying them, so the page server gets what they hold when it reads them. Meanwhile CRIU
 * writes a system call over the start of the task's first code mapping for a moment (compel_execute_syscall). That is
 * the vDSO of a static program, the stub of a continued call or the program's own code.
 */
#ifndef DUMP_SENT_PAGES_H
#define DUMP_SENT_PAGES_H

/* Waits until the page server has read all pages that were sent to it, or has closed its socket. */
__attribute__((visibility("hidden"))) void await_sent_pages(void);

#endif
