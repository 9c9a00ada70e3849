// Carries out `plumpos serve`: checks everything, opens the ports, drops root and follows the PCs until it is stopped.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { offerBootRecord } from '../../network/admit/boot-record-socket.ts';
import { newKeyPair } from '../../network/admit/key-exchange.ts';
import { LanClient } from '../../network/admit/lan-client.ts';
import { systemClock } from '../../common/base/clock.ts';
import { EXIT } from '../../common/base/errors.ts';
import type { Io } from '../../common/cli/verb.ts';
import { agentClient } from '../client/agent-client.ts';
import { type LanInterface, lanInterfaces } from '../../system/linux/net/lan-interfaces.ts';
import { isOnBattery, openInhibitor, StayAwake } from '../../system/linux/stay-awake.ts';
import { isLiving } from '../../common/model/member/member.ts';
import { servePorts } from '../../common/model/net/boot-ports.ts';
import { isWired, likelyNics } from '../../network/nic/linux/likely-nics.ts';
import { blockingFirewall } from '../../network/overlay/linux/firewall.ts';
import { BootTree, GRUB_SCRIPT, grubScript, IPXE_SCRIPT, ipxeScript, type TreeFile, tftpFiles } from './boot-tree.ts';
import { NOBODY, startDnsmasq } from './dnsmasq.ts';
import { CHAIN_SCRIPT, DnsmasqLog, dnsmasqOptions } from './dnsmasq-options.ts';
import { startFileServer } from './file-server.ts';
import {
  type AddressRange,
  addressHint,
  chooseInterface,
  type Interfaces,
  parseMacs,
  parseRange,
} from './network-choice.ts';
import { DhcpProbe } from './other-dhcp-server.ts';
import { PcTable } from './pc-table.ts';
import { dnsmasqCommand, mountPrivateDirectory, PRIVATE_DIRECTORY, writeTftpRoot } from './private-files.ts';
import { serveDisplay } from './serve-display.ts';
import { watchAddress } from './watch-address.ts';

/** The options of the command. */
export interface ServeOptions {
  readonly interface: string | undefined;
  readonly dhcp: string | undefined;
  readonly only: readonly string[];
  readonly from: string;
  readonly port: number;
  readonly json: boolean;
}

/** Returns the exit status when `io.signal` aborts. */
export async function runServe(options: ServeOptions, io: Io): Promise<number> {
  const range = options.dhcp === undefined ? undefined : parseRange(options.dhcp);
  const only = parseMacs(options.only);
  const out = path.resolve(io.cwd, options.from);
  using tree = new BootTree(out);
  const lan = await chooseInterface(interfaces(), options.interface, range);
  const keys = newKeyPair();
  const table: PcTable = new PcTable(
    only,
    serveDisplay(io, options.json, () => table.pcs),
  );
  const serving = { nic: lan.name, port: options.port };
  using _record = await offerBootRecord(() => ({ keys, macs: table.served, serving }));
  const args = `plumpos.admit=${keys.public}`;
  const script = Buffer.from(ipxeScript(tree.read(IPXE_SCRIPT).toString(), args));
  using probe = range && new DhcpProbe(lan);
  if (probe !== undefined) io.err(`checking that ${lan.name} has no other DHCP server`);
  await probe?.check(io.signal);
  using _awake = stayAwake();
  mountPrivateDirectory();
  const tftpRoot = writeTftpRoot(tftpContent(tree, range !== undefined, args, `http://${lan.address}:${options.port}`));
  const plan = { lan, range, only, tftpRoot, leaseFile: `${PRIVATE_DIRECTORY}/leases`, user: NOBODY.name };
  const command = [...(await dnsmasqCommand(out)), ...dnsmasqOptions(plan)];
  await warn(tree, lan, options.port, io);
  using _http = await startFileServer({
    address: lan.address,
    port: options.port,
    files: new Map<string, TreeFile | Buffer>([...tree.files, [IPXE_SCRIPT, script]]),
    admit: (client, name) => table.download(macOf(client), client, name),
  });
  const log = new DnsmasqLog();
  await using dnsmasq = await startDnsmasq(command, (line) => {
    const request = log.read(line);
    if (request !== undefined) table.asked(request);
  });
  dropRoot();
  io.err(startText(out, lan, range));
  const stop = new AbortController();
  const signal = AbortSignal.any([io.signal, stop.signal]);
  try {
    await Promise.race([
      dnsmasq.failure.then((error) => Promise.reject(error)),
      followNodes(table, lan, signal),
      watchAddress(lan, range !== undefined, signal),
      ...(probe === undefined ? [] : [probe.watch(signal)]),
    ]);
  } catch (error) {
    if (!io.signal.aborted) throw error;
  } finally {
    stop.abort();
    if (table.waiting > 0 && !tree.containsKey) io.err(strandedText(table.waiting));
  }
  return EXIT.done;
}

function stayAwake(): Disposable {
  const open = () => openInhibitor('other PCs boot from this one');
  return new StayAwake({ busy: () => true, isOnBattery, openInhibitor: open, clock: systemClock() });
}

/** The key pair with which they can be admitted together ends with this process. */
function strandedText(count: number): string {
  return `warning: ${count === 1 ? '1 PC has' : `${count} PCs have`} not been admitted, and 'admit --all' accepts only the PCs of a running server.
  Admit each with the code on its screen ('sudo plumpos admit CODE'), or serve again and reboot it.`;
}

function interfaces(): Interfaces {
  const names = readFileSync('/proc/net/dev', 'latin1').match(/(?<=^ *)[^\s:|]+(?=:)/gm) ?? [];
  return { addressed: lanInterfaces(), names, likely: likelyNics(), isWired, addressHint };
}

/** A client on this LAN has just sent packets, so the ARP table has it. */
function macOf(address: string): string | undefined {
  const rows = readFileSync('/proc/net/arp', 'latin1').split('\n');
  return rows.map((row) => row.split(/\s+/)).find(([known]) => known === address)?.[3];
}

function tftpContent(tree: BootTree, withGrub: boolean, args: string, url: string): Map<string, Uint8Array | string> {
  const files = new Map<string, Uint8Array | string>(tftpFiles(tree, withGrub).map((name) => [name, tree.read(name)]));
  if (withGrub) files.set(GRUB_SCRIPT, grubScript(tree.read(GRUB_SCRIPT).toString(), args, url));
  return files.set(CHAIN_SCRIPT, `#!ipxe\nchain ${url}/${IPXE_SCRIPT}\n`);
}

async function warn(tree: BootTree, lan: LanInterface, port: number, io: Io): Promise<void> {
  if (tree.containsKey)
    io.err('warning: these files contain the cluster key (--pxe-key), so anyone on this network can read it and join');
  const blocking = await blockingFirewall(servePorts(port), [lan.name]);
  if (blocking !== undefined) io.err(`warning: ${blocking.text}. To open them:\n  ${blocking.command}`);
}

function dropRoot(): void {
  process.chdir('/');
  process.setgroups?.([]);
  process.setgid?.(NOBODY.id);
  process.setuid?.(NOBODY.id);
}

function startText(out: string, { name, address }: LanInterface, range: AddressRange | undefined): string {
  const mode =
    range === undefined
      ? "beside the network's own DHCP server (Secure Boot must be off; BitLocker then asks for its recovery key)"
      : `with the addresses ${range.first} to ${range.last}`;
  return `serving ${out}/pxe on ${name} (${address}), ${mode}\nSwitch the PCs on and let them boot from the network. Ctrl-C stops serving.`;
}

/** Asks which PCs wait for the key, and this machine's agent, if it has one, which are members. */
async function followNodes(table: PcTable, { broadcast }: LanInterface, signal: AbortSignal): Promise<never> {
  using client = await LanClient.open(signal);
  for (;;) {
    const isBooting = table.pcs.some(({ state }) => state === 'booting' || state === 'booted');
    table.running(await client.search(isBooting ? [broadcast] : []), 'booted');
    if (!isBooting) continue;
    const members = await agentClient(signal)
      .nodes()
      .catch(() => []);
    table.running(
      members.filter(isLiving).map(({ name, macs, addresses }) => ({ name, macs, address: addresses[0] })),
      'joined',
    );
  }
}
