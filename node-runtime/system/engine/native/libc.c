// Exposes the functions of functions.h to JavaScript.
#include "engine.h"
#include "system.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fanotify.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#define MAX_ARGUMENTS 7

/** The errno of the last call that failed. QuickJS's allocations change the real one before JavaScript can read it. */
static int last_errno;

#define P(n) ((void *)(uintptr_t)args[n])
#define N(n) args[n]
#define L(n) ((long)args[n])

/* musl has no wrappers for these. Their numbers are the same on every architecture. */
#define pidfd_open(pid, flags) syscall(434, (long)pid, (long)flags)
#define close_range(first, last, flags) syscall(436, (long)first, (long)last, (long)flags)
#define pidfd_getfd(pidfd, fd, flags) syscall(438, (long)pidfd, (long)fd, (long)flags)

#define THUNK(name, body) static int64_t name(const int64_t *args) { body; }
#define F(name, ...) THUNK(call_##name, return name(__VA_ARGS__))
#define RETURNS_POINTER(name, ...) THUNK(call_##name, return (uintptr_t)name(__VA_ARGS__))
#define RETURNS_NOTHING(name, ...) THUNK(call_##name, name(__VA_ARGS__); return 0)
#define __errno_location() (&last_errno)
#include "functions.h"
#undef __errno_location
#undef F
#undef RETURNS_POINTER
#undef RETURNS_NOTHING

#define F(name, ...) { #name, call_##name },
#define RETURNS_POINTER F
#define RETURNS_NOTHING F
static const struct {
	const char *name;
	int64_t (*call)(const int64_t *args);
} functions[] = {
#include "functions.h"
};

/** Converts one argument. `text` receives a string that the caller must free. Returns -1 with a pending exception. */
static int convert(JSContext *ctx, JSValueConst value, int64_t *word, const char **text)
{
	size_t length;
	if (JS_IsNull(value) || JS_IsUndefined(value))
		return 0;
	if (JS_IsObject(value)) {
		*word = (uintptr_t)bytes_of(ctx, value, &length);
		return *word == 0 ? -1 : 0;
	}
	if (!JS_IsString(value))
		return JS_ToInt64Ext(ctx, word, value);
	*text = JS_ToCStringLen(ctx, &length, value);
	*word = (uintptr_t)*text;
	if (*text != NULL && strlen(*text) == length)
		return 0;
	if (*text != NULL)
		JS_ThrowTypeError(ctx, "a string for a system call must not contain a null byte");
	return -1;
}

static JSValue call(JSContext *ctx, JSValueConst self, int argc, JSValueConst *argv, int index)
{
	int64_t args[MAX_ARGUMENTS] = { 0 };
	const char *texts[MAX_ARGUMENTS] = { 0 };
	JSValue result = JS_EXCEPTION;
	int count = argc < MAX_ARGUMENTS ? argc : MAX_ARGUMENTS, converted = 0;
	while (converted < count && convert(ctx, argv[converted], &args[converted], &texts[converted]) == 0)
		converted++;
	if (converted == count) {
		errno = last_errno;
		int64_t value = functions[index].call(args);
		last_errno = errno;
		result = JS_NewInt64(ctx, value);
	}
	for (int i = 0; i < count; i++)
		JS_FreeCString(ctx, texts[i]);
	return result;
}

void add_libc(JSContext *ctx, JSValueConst host)
{
	JSValue libc = JS_NewObjectProto(ctx, JS_NULL);
	for (size_t i = 0; i < COUNT(functions); i++) {
		const char *name = functions[i].name;
		JS_SetPropertyStr(ctx, libc, name, JS_NewCFunctionMagic(ctx, call, name, 0, JS_CFUNC_generic_magic, i));
	}
	JS_SetPropertyStr(ctx, host, "libc", libc);
}
