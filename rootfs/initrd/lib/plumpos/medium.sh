# Finds the CD or USB stick that has the same image id as this initrd.

# Loads a driver for every device that has a modalias. The kernel does not load them by itself.
coldplug() {
	# Separate the aliases with NUL, because xargs would interpret the quotes in vendor names such as INT'L.
	find /sys/devices -name modalias -exec cat {} + 2>/dev/null | sort -u | tr '\n' '\0' | xargs -0 modprobe -a -q 2>/dev/null
}

# Lists the drives, the most likely first. A card reader that was empty when probed has size 0 until it is opened.
drives() {
	for pattern in 'sr*' 'sd*' 'vd*' 'nvme*n*' 'hd*' 'mmcblk*'; do
		for path in /sys/class/block/$pattern; do
			[ -e "$path" ] || continue
			if [ "$(cat "$path/size")" != 0 ] || [ "$(cat "$path/removable" 2>/dev/null)" = 1 ]; then echo "/dev/${path##*/}"; fi
		done
	done
}

# is_ours DEVICE: mounts DEVICE on /source, and leaves it mounted if it has our image id. Only ISO 9660 is tried,
# which is a read-only file system.
is_ours() {
	mount -t iso9660 -o ro,nosuid,nodev "$1" /source 2>/dev/null || return 1
	cmp -s /source/plumpos/id /etc/plumpos/id && return 0
	[ -e /source/plumpos/id ] && other=$1
	umount /source
	return 1
}

# Polls for the medium: a USB stick may take ten seconds to appear, and an old CD drive as long to spin up.
# The drive modules are loaded by name, because drives appear only after their controller's driver has loaded. A single
# pass over the modaliases would miss sr_mod.
find_medium() {
	modprobe -a -q isofs sr_mod sd_mod usb_storage uas 2>/dev/null
	tries=0
	while [ $tries -lt 120 ]; do
		[ $((tries % 8)) = 0 ] && coldplug
		for drive in $(drives); do is_ours "$drive" && medium=$drive && return; done
		[ $tries = 20 ] && say 'PlumpOS looks for the CD or USB stick it was started from ...'
		# Only the 32-bit image has this driver. It claims the standard IDE ports, so every other driver gets a turn first.
		[ $tries = 40 ] && modprobe -q pata_legacy 2>/dev/null
		tries=$((tries + 1))
		sleep 0.25
	done
	if [ -n "$other" ]; then
		fail "the PlumpOS medium in $other is another one than this machine was started from" \
			'Take the other PlumpOS medium out and switch the machine off and on.'
	fi
	fail 'no PlumpOS medium found' \
		'A USB stick must be written raw: with dd, Etcher, or Rufus in DD mode.' \
		"Ventoy and Rufus's ISO mode do not work." \
		'Otherwise the medium was removed too early, or this kernel has no driver for' \
		'its controller. Boot from another port or drive, or from the network.'
}
