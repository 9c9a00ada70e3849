# Writes the agent's NodeConfig (node-runtime/common/model/member/node-config.ts) from the image's configuration and the kernel
# command line. The command line takes precedence, because the last duplicate key in the JSON wins.

# json TEXT: prints TEXT as a JSON string. The kernel command line contains no control characters.
json() {
	printf '"%s"' "$(printf '%s' "$1" | sed 's/[\\"]/\\&/g')"
}

# has FLAG: succeeds if FLAG is a whole argument on the kernel command line.
has() {
	case " $(cat /proc/cmdline) " in *" $1 "*) return 0 ;; esac
	return 1
}

boolean() {
	if "$@"; then printf true; else printf false; fi
}

# prefix_length MASK: 255.255.255.0 -> 24
prefix_length() {
	bits=0
	for byte in $(echo "$1" | tr . ' '); do
		while [ "$byte" -gt 0 ]; do
			bits=$((bits + byte % 2))
			byte=$((byte / 2))
		done
	done
	echo $bits
}

# Converts the kernel's ip=CLIENT:SERVER:GATEWAY:MASK:HOST:DEVICE:... to the format of plumpos.ip=.
kernel_ip() {
	echo "$1" | {
		IFS=: read -r client _ gateway mask _ device _
		case $client in *.*.*.*) ;; *) return ;; esac
		echo "${device:-eth0}:$client/$(prefix_length "${mask:-255.255.255.0}")${gateway:+:$gateway}"
	}
}

# Prints the static addresses from the kernel command line, one per line.
addresses() {
	for word in $(cat /proc/cmdline); do
		case $word in
			plumpos.ip=*) echo "${word#plumpos.ip=}" ;;
			ip=*) kernel_ip "${word#ip=}" ;;
		esac
	done
}

address_list() {
	comma=
	for address in $(addresses); do
		printf '%s' "$comma"
		json "$address"
		comma=,
	done
}

# optional KEY ARGUMENT: prints a JSON key and value if the kernel argument was given.
optional() {
	value=$(argument "$2")
	if [ -n "$value" ]; then printf ',"%s":%s' "$1" "$(json "$value")"; fi
}

# plumpos.peer= may be repeated.
peers() {
	value=$(tr ' ' '\n' </proc/cmdline | sed -n 's/^plumpos\.peer=//p' | tr '\n' ,)
	if [ -n "$value" ]; then printf ',"peers":%s' "$(json "${value%,}")"; fi
}

no_dhcp() {
	has plumpos.nodhcp || has ip=off || has ip=none
}

role() {
	if is_role "$(argument plumpos.role)"; then argument plumpos.role; else echo single; fi
}

is_role() {
	case $1 in single | server | half-duplex | adaptive | off) return 0 ;; esac
	return 1
}

# If plumpos.role= has an invalid value, prints the "unknownRole" key and warns on the consoles.
unknown_role() {
	given=$(argument plumpos.role)
	if [ -z "$given" ] || is_role "$given"; then return; fi
	printf ',"unknownRole":%s' "$(json "$given")"
	say "plumpos.role=$given is no role (single, server, half-duplex, adaptive, off): single is used"
}

write_node_config() {
	umask 077
	image=$(tr -d '\n' </run/plumpos/image.json | sed 's/[[:space:]]*}[[:space:]]*$//')
	{
		printf '%s' "${image:-{\"format\":1,\"image\":\"unknown\",\"version\":\"unknown\"}"
		optional join plumpos.join
		optional hostname plumpos.hostname
		peers
		unknown_role
		printf ',"addresses":[%s],"noDhcp":%s' "$(address_list)" "$(boolean no_dhcp)"
		printf ',"role":%s,"debug":%s}\n' "$(json "$(role)")" "$(boolean has plumpos.debug)"
	} >/run/plumpos/config.json
	umask 022
}

# Enables the console's root shell if the image was built with one. The configuration then has either a password hash,
# or "open" for a debug image, which needs no password.
settle_root_shell() {
	shell=$(sed -n 's/.*"rootShell":"\([^"]*\)".*/\1/p' /run/plumpos/image.json)
	case $shell in
		open) echo '/bin/sh -l' >/run/plumpos/shell ;;
		\$*)
			sed -i "s|^root:[^:]*:|root:$shell:|" /etc/shadow
			echo '/bin/login root' >/run/plumpos/shell
			;;
	esac
}
