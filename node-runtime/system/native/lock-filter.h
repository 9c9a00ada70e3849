/*
 * The seccomp filter that reports each flock(2), and each new mount namespace of a 64-bit program. See
 * directory-locks.h and containers.h in jobs/host/native/shim/.
 */
#ifndef PLUMPOS_LOCK_FILTER_H
#define PLUMPOS_LOCK_FILTER_H

#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/* CRIU inherits the socket to the supervisor with this number. */
enum { FD_LOCK_FILTER = 400 };
enum { FLOCK_64 = 73, FLOCK_386 = 143, CLONE_64 = 56, UNSHARE_64 = 272 };

/* A message of one byte that carries the filter's listener. */
struct listener_message {
	struct cmsghdr header;
	int fd;
	char byte;
	struct iovec data;
	struct msghdr whole;
};

static inline struct msghdr *listener_message_of(struct listener_message *message)
{
	message->data = (struct iovec){ &message->byte, 1 };
	message->whole = (struct msghdr){ .msg_iov = &message->data, .msg_iovlen = 1, .msg_control = message };
	message->whole.msg_controllen = CMSG_LEN(sizeof(int));
	return &message->whole;
}

/* Installs the filter, and sends its listener to the supervisor. Returns -1 with errno. */
static inline int lock_filter_install(int supervisor)
{
	enum { NEW_MOUNTS = 0x20000 };
	struct sock_filter steps[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AUDIT_ARCH_X86_64, 0, 6),
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, FLOCK_64, 7, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, CLONE_64, 1, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, UNSHARE_64, 0, 4),
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
		BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, NEW_MOUNTS, 3, 2),
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, FLOCK_386, 1, 0),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
		/* dump-pipes.so recognises the filter by this last step. */
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
	};
	struct sock_fprog filter = { sizeof steps / sizeof steps[0], steps };
	struct listener_message message = {
		.header = { .cmsg_len = CMSG_LEN(sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS }
	};
	message.fd = (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &filter);
	if (message.fd < 0 || sendmsg(supervisor, listener_message_of(&message), MSG_NOSIGNAL) < 0)
		return -1;
	return close(message.fd);
}

#endif
