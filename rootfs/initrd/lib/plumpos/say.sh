# Reads the kernel's arguments and architecture, and writes boot messages to the consoles and the kernel log.

# argument NAME: prints the value of the last NAME=VALUE on the kernel command line.
argument() {
	for word in $(cat /proc/cmdline); do
		case $word in "$1"=*) found=${word#*=} ;; esac
	done
	echo "$found"
	unset found
}

is_32_bit() {
	[ "$(uname -m)" != x86_64 ]
}

# Lists the kernel's consoles, and the first serial port of a virtual machine. A real PC may hang when its port is used.
consoles() {
	read -r active </sys/class/tty/console/active
	for name in $active; do echo "/dev/$name"; done
	case " $active " in *' ttyS0 '*) return ;; esac
	if grep -qsvx 0 /sys/class/tty/ttyS0/type && grep -qw hypervisor /proc/cpuinfo; then echo /dev/ttyS0; fi
}

say() {
	for console in $(consoles); do printf '%s\r\n' "$@" >"$console" 2>/dev/null; done
}

# phase NAME STEP: reports boot progress. The screen also shows the next step, so that it tells where a PC hangs.
phase() {
	echo "<6>plumpos: $1" >/dev/kmsg
	for console in $(consoles); do
		case $console in
			/dev/tty[0-9]*) printf 'plumpos: %-7s %s ...\r\n' "$1" "$2" ;;
			*) printf 'plumpos: %s\r\n' "$1" ;;
		esac >"$console" 2>/dev/null
	done
}

# fail MESSAGE HINT...: stops the boot. The machine then waits for as long as after a kernel panic, and reboots.
fail() {
	what=$1
	shift
	echo "<4>plumpos: error $what" >/dev/kmsg
	seconds=$(cat /proc/sys/kernel/panic)
	if [ "$seconds" -gt 0 ]; then next="reboots in $seconds s"; else next='has stopped'; fi
	short_report >/tmp/report 2>/dev/null
	say ''
	while IFS= read -r line; do say "$line"; done </tmp/report
	say '' "plumpos: error $what" "$@" "The machine $next; nothing on its disks was touched."
	if [ "$seconds" -gt 0 ]; then sleep "$seconds" && reboot -f; fi
	while :; do sleep 86400; done
}
