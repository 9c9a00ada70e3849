# Prints the hardware report. The initrd and the running node both use it, so it needs only busybox, /proc and /sys.
# It reads no serial number. docs/reference/security.md has the rules for the kernel's messages.
# shellcheck shell=dash

# rows LABEL: prints its input with the label before the first line, or "none".
rows() {
	awk -v label="$1" '{ printf "%-9s %s\n", NR == 1 ? label : "", $0 } END { if (NR == 0) printf "%-9s none\n", label }'
}

# words FILE...: prints the contents of the files that exist on one line.
words() {
	cat "$@" 2>/dev/null | tr -s ' \n' ' ' | sed 's/^ //; s/ $//'
}

driver_of() {
	if [ -e "$1/driver" ]; then basename "$(readlink "$1/driver")"; else echo 'NO DRIVER'; fi
}

report_machine() {
	dmi=/sys/class/dmi/id
	words $dmi/sys_vendor $dmi/product_name $dmi/product_version $dmi/board_name | rows model
	if [ -d /sys/firmware/efi ]; then start=UEFI; else start=BIOS; fi
	echo "$start $(words $dmi/bios_vendor $dmi/bios_version $dmi/bios_date), Linux $(uname -r)" | rows firmware
	awk -F ': ' '/^model name/ { name = $2; count++ } END { print count " x " name }' /proc/cpuinfo | rows CPU
	awk '/^MemTotal/ { all = $2 } /^MemAvailable/ { free = $2 }
		END { printf "%d MB beside the kernel, %d MB available\n", all / 1024, free / 1024 }' /proc/meminfo | rows RAM
	for drive in /sys/block/*; do
		[ -e "$drive/device" ] || continue
		echo "${drive##*/} $(($(cat "$drive/size") / 1953)) MB $(words "$drive/device/model" "$drive/device/name")"
	done | rows drives
}

pci_class() {
	case $1 in
		0x01* | 0x0805*) echo storage ;;
		0x0280*) echo Wi-Fi ;;
		0x02*) echo NIC ;;
		0x03*) echo display ;;
		0x06*) echo bridge ;;
		0x0c03*) echo USB ;;
		*) echo "class ${1#0x}" ;;
	esac
}

pci_devices() {
	for device in /sys/bus/pci/devices/*; do
		{ read -r class <"$device/class" && read -r vendor <"$device/vendor" && read -r product <"$device/device"; } || continue
		kind=$(pci_class "$class")
		driver=$(driver_of "$device")
		# A node needs no driver for the other kinds.
		case $kind in bridge | display | class*) [ -e "$device/driver" ] || driver=- ;; esac
		echo "${device##*/0000:} ${vendor#0x}:${product#0x} $kind: $driver"
	done 2>/dev/null
}

# Leaves out the root hubs, which the PCI devices stand for.
usb_devices() {
	for device in /sys/bus/usb/devices/[0-9]*; do
		[ -e "$device/idVendor" ] || continue
		drivers=$(for interface in "$device"/*:*; do driver_of "$interface"; done | sort -u | xargs)
		echo "$(words "$device/idVendor"):$(words "$device/idProduct") $(words "$device/product"): $drivers"
	done
}

report_links() {
	for nic in /sys/class/net/*; do
		[ -e "$nic/device" ] || continue
		link='no link'
		[ "$(words "$nic/carrier")" != 1 ] || link="link $(words "$nic/speed" "$nic/duplex")"
		echo "${nic##*/} $(words "$nic/address") $(driver_of "$nic/device"), $link"
	done | rows NICs
}

missing_firmware() {
	dmesg | sed -nE 's/^(\[[ 0-9.]*\] )?([[:alnum:]_-]+) [[:alnum:]:.-]+( [[:alnum:]]+)?: (firmware: failed to load|Direct firmware load for) ([^ ]+).*/missing   the firmware \5 for \2/p' |
		sort -u
}

# A message can name a job's program or file once the agent has started, so only those about hardware count from then on.
kernel_warnings() {
	dmesg -r | awk -v since="$(words /run/plumpos/agent.first)" '
		!/^<[0-4]>/ || /plumpos|[Ss]erial ?[Nn]|[Cc]ommand line/ { next }
		{ text = $0; sub(/^<.>(\[[ 0-9.]*\] )?/, "", text); time = $0; sub(/^<.>\[ */, "", time) }
		since == "" || (/^<.>\[/ && time + 0 < since + 0) { print text; next }
		/oom-killer|[Cc]omm[:=]|[^ ]\[[0-9]+\]|[Kk]illing|SIGBUS/ { hidden++; next }
		text ~ /^[a-zA-Z0-9_-]+ ([0-9a-f]+:[0-9a-f:.]+|(usb)?[0-9]+-(port)?[0-9.:]+)( [a-z0-9]+)?: / ||
			text ~ /^((mce|ata[0-9.]+|mmc[0-9]+|CPU[0-9]+|NMI|DMAR|AMD-Vi|clocksource|irq [0-9]+|Memory failure|SQUASHFS error): )/ ||
			text ~ /^(EDAC [A-Za-z0-9]+: |ACPI( BIOS)?( Error| Warning)?( \(bug\))?: |thermal thermal_zone|nvme nvme[0-9])/ ||
			text ~ /^((.[0-9]+.)?\[Hardware Error\]: |[a-zA-Z\/ ]+ error, dev [a-z0-9]+, sector )/ { print text; next }
		{ hidden++ }
		END { if (hidden) print "(" hidden " later lines are left out, because they may name a job)" }'
}

hardware_report() {
	report_machine
	report_links
	missing_firmware
	pci_devices | rows PCI
	usb_devices | rows USB
	kernel_warnings | tail -n 100 | rows warnings
}

# Fits on one screen together with an error. The initrd has no drivers for NICs unless it fetches its root, and it
# may fail before it has loaded any.
short_report() {
	if [ -n "$has_drivers" ]; then no_fault=NIC; else no_fault='NIC|USB|storage'; fi
	{
		report_machine | head -n 8
		pci_devices | grep -E ' (storage|NIC|USB): ' | sed -E "s/^[^ ]* //; s/ ($no_fault): NO DRIVER/ \1/" | sort -u | head -n 6 | rows PCI
		missing_firmware | head -n 1
		kernel_warnings | tail -n 3 | rows warnings
	} | cut -c 1-79
}
