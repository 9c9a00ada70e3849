/* A job opens a regular file as stderr itself, so the deputy's offset in that file stays at its beginning. */
#define _GNU_SOURCE
#include "warnings.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "native/io.h"
#include "native/text.h"
#include "../deputy/batch-report.h"
#include "../deputy/captured.h"
#include "local.h"

#define PREFIX "plumpos run: warning: "

static struct text held;

static int has_own_offset(void)
{
	return local_is_kind(STDERR_FILENO, S_IFREG) && (!(fcntl(STDERR_FILENO, F_GETFL) & O_APPEND) || captured_is_appending(STDERR_FILENO));
}

const char *warnings_line_end(void)
{
	return isatty(STDERR_FILENO) ? "\r\n" : "\n";
}

void warnings_add(const char *format, ...)
{
	char line[1024] = PREFIX;
	va_list args;
	va_start(args, format);
	vsnprintf(line + strlen(PREFIX), sizeof line - sizeof PREFIX - 2, format, args);
	va_end(args);
	strcat(line, warnings_line_end());
	if (has_own_offset())
		text_add(&held, line, strlen(line));
	else
		fputs(line, stderr);
}

void warnings_raise(const char *text)
{
	if (!batch_report_text("warning", text))
		warnings_add("%s", text);
}

void warnings_seek_end(void)
{
	if (has_own_offset())
		lseek(STDERR_FILENO, 0, SEEK_END);
}

void warnings_flush(void)
{
	if (held.length == 0)
		return;
	warnings_seek_end();
	write_all(STDERR_FILENO, held.bytes, held.length);
	held.length = 0;
}
