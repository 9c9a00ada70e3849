// The engine program. `engine FILE.qbc [ARGUMENT...]` runs bytecode, and `engine --compile SCRIPT FILE.qbc` creates it.
#include "engine.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/** Reports a rejected promise that has no handler, and again if it gets one. */
static JSValue on_rejection;

static _Noreturn void fail(const char *action, const char *file)
{
	fprintf(stderr, "engine: cannot %s %s: %s\n", action, file, strerror(errno));
	exit(1);
}

/** Returns the value, or exits if it stands for an exception. */
static JSValue checked(JSContext *ctx, JSValue value, const char *file)
{
	if (!JS_IsException(value))
		return value;
	JSValue error = JS_GetException(ctx);
	JSValue stack = JS_IsObject(error) ? JS_GetPropertyStr(ctx, error, "stack") : JS_UNDEFINED;
	fprintf(stderr, "engine: %s: %s\n%s", file, JS_ToCString(ctx, error),
		JS_IsString(stack) ? JS_ToCString(ctx, stack) : "");
	exit(1);
}

/** Maps a file, so that loading it needs no second copy in memory. */
static void *map_file(const char *file, size_t *length)
{
	struct stat facts;
	int fd = open(file, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &facts) != 0)
		fail("open", file);
	*length = facts.st_size;
	void *bytes = mmap(NULL, *length, PROT_READ, MAP_PRIVATE, fd, 0);
	if (bytes == MAP_FAILED)
		fail("read", file);
	close(fd);
	return bytes;
}

/** Stack traces keep the names of functions. Source text and line numbers are left out to save memory. */
static int compile(JSContext *ctx, const char *script, const char *target)
{
	size_t length;
	const char *mapped = map_file(script, &length);
	char *source = calloc(length + 1, 1);
	if (source == NULL)
		fail("read", script);
	memcpy(source, mapped, length);
	JS_SetStripInfo(JS_GetRuntime(ctx), JS_STRIP_DEBUG);
	JSValue code = checked(ctx, JS_Eval(ctx, source, length, "bundle", JS_EVAL_FLAG_COMPILE_ONLY), script);
	uint8_t *bytes = JS_WriteObject(ctx, &length, code, JS_WRITE_OBJ_BYTECODE);
	FILE *out = fopen(target, "wb");
	if (bytes == NULL || out == NULL || fwrite(bytes, 1, length, out) != length || fclose(out) != 0)
		fail("write", target);
	return 0;
}

NATIVE(run_jobs)
{
	JSContext *job_context;
	int ran;
	do
		ran = JS_ExecutePendingJob(JS_GetRuntime(ctx), &job_context);
	while (ran > 0);
	return ran < 0 ? JS_EXCEPTION : JS_UNDEFINED;
}

static void rejected(JSContext *ctx, JSValueConst promise, JSValueConst reason, JS_BOOL handled, void *unused)
{
	JSValueConst args[] = { promise, reason, JS_NewBool(ctx, handled) };
	JS_FreeValue(ctx, JS_Call(ctx, on_rejection, JS_UNDEFINED, COUNT(args), args));
}

NATIVE(track_rejections)
{
	on_rejection = JS_DupValue(ctx, argv[0]);
	JS_SetHostPromiseRejectionTracker(JS_GetRuntime(ctx), rejected, NULL);
	return JS_UNDEFINED;
}

static JSValue string_array(JSContext *ctx, char **strings)
{
	JSValue array = JS_NewArray(ctx);
	for (uint32_t i = 0; strings[i] != NULL; i++)
		JS_SetPropertyUint32(ctx, array, i, JS_NewString(ctx, strings[i]));
	return array;
}

static void add_host(JSContext *ctx, char **argv)
{
	static const JSCFunctionListEntry members[] = {
		JS_CFUNC_DEF("runJobs", 0, run_jobs),
		JS_CFUNC_DEF("trackRejections", 1, track_rejections),
		JS_PROP_INT32_DEF("pointerBytes", sizeof(void *), 0),
		JS_PROP_STRING_DEF("version", CONFIG_VERSION, 0),
	};
	JSValue host = JS_NewObject(ctx);
	JS_SetPropertyFunctionList(ctx, host, members, COUNT(members));
	JS_SetPropertyStr(ctx, host, "argv", string_array(ctx, argv));
	JS_SetPropertyStr(ctx, host, "environment", string_array(ctx, environ));
	add_libc(ctx, host);
	add_memory(ctx, host);
	JS_SetPropertyStr(ctx, JS_GetGlobalObject(ctx), "engineHost", host);
}

/** A closed standard descriptor would be reused by the next file, which would then receive the program's output. */
static void fill_standard_descriptors(void)
{
	for (int fd = 0; fd < 3; fd++)
		if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) < 0)
			fail("open", "/dev/null");
}

int main(int argc, char **argv)
{
	int compiles = argc > 1 && strcmp(argv[1], "--compile") == 0;
	if (compiles ? argc != 4 : argc < 2) {
		fputs("usage: engine FILE.qbc [ARGUMENT...]\n       engine --compile SCRIPT FILE.qbc\n", stderr);
		return 2;
	}
	round_to_double();
	fill_standard_descriptors();
	signal(SIGPIPE, SIG_IGN);
	JSRuntime *runtime = JS_NewRuntime();
	JSContext *ctx = runtime == NULL ? NULL : JS_NewContext(runtime);
	if (ctx == NULL)
		fail("start", "QuickJS");
	if (compiles)
		return compile(ctx, argv[2], argv[3]);

	size_t length;
	void *bytes = map_file(argv[1], &length);
	add_host(ctx, argv);
	JSValue code = checked(ctx, JS_ReadObject(ctx, bytes, length, JS_READ_OBJ_BYTECODE), argv[1]);
	munmap(bytes, length);
	checked(ctx, JS_EvalFunction(ctx, code), argv[1]);
	return 0;
}
