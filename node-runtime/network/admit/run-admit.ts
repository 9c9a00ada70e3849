// Carries out `plumpos admit`: lists the waiting nodes, or admits some of them.
import { EXIT, messageOf, PlumpError } from '../../common/base/errors.ts';
import { readLine } from '../../common/base/read-line.ts';
import type { Io } from '../../common/cli/verb.ts';
import { lanInterfaces } from '../../system/linux/net/lan-interfaces.ts';
import { admitPorts } from '../../common/model/net/boot-ports.ts';
import { blockingFirewall } from '../overlay/linux/firewall.ts';
import { tableText } from '../../common/terminal/table.ts';
import { readBootRecord } from './boot-record-socket.ts';
import { admitBooted, admitByCode, invitedNodes } from './hand-over.ts';
import { type FoundNode, LanClient } from './lan-client.ts';
import { parseShortCode } from './short-code.ts';

/** The arguments of the command. */
export interface AdmitRequest {
  readonly codes: readonly string[];
  readonly all: boolean;
  readonly yes: boolean;
  readonly json: boolean;
  secret(): Uint8Array;
  readonly io: Io;
}

/** Returns the exit status. */
export async function runAdmit(request: AdmitRequest): Promise<number> {
  const { all, json, io } = request;
  const codes = request.codes.map(parseShortCode);
  const record = all ? await readBootRecord() : undefined;
  const secret = all || codes.length > 0 ? request.secret() : undefined;
  using lan = await LanClient.open(io.signal);
  const nodes = await lan.search([...new Set(lanInterfaces().map(({ broadcast }) => broadcast))]);
  const blocking = nodes.length > 0 ? undefined : await blockingFirewall(admitPorts(), record && [record.serving.nic]);
  if (blocking !== undefined) io.err(`warning: ${blocking.text}. To open them:\n  ${blocking.command}`);
  if (secret === undefined) return list(nodes, json, io);
  if (record === undefined)
    return await report(
      codes.map((code) => admitByCode(lan, nodes, code, secret)),
      request,
    );
  const { invited, disputed } = invitedNodes(nodes, record);
  for (const mac of disputed) io.err(`several nodes claim the address ${mac}, so it needs the code from its screen`);
  if (invited.length === 0)
    throw new PlumpError(
      'PLUMP_REFUSED',
      `none of the ${record.macs.length} PCs that 'plumpos serve' booted is waiting`,
      {
        hint: `its table shows the state of each PC; ${nodes.length} other nodes are waiting ('sudo plumpos admit')`,
      },
    );
  io.err(nodeTable(invited).trimEnd());
  if (!request.yes) await confirm(invited.length, io);
  return await report(
    invited.map((node) => admitBooted(lan, node, record.keys, secret).then(() => node)),
    request,
  );
}

function list(nodes: readonly FoundNode[], json: boolean, io: Io): number {
  if (json) io.out(`${JSON.stringify(nodes.map(publicFacts))}\n`);
  else if (nodes.length > 0) {
    io.out(nodeTable(nodes));
    io.err("to admit one, type the code from its screen: 'sudo plumpos admit CODE'");
  } else io.err('no node is waiting');
  return EXIT.done;
}

function publicFacts({ name, address, macs }: FoundNode) {
  return { name, address, macs };
}

function nodeTable(nodes: readonly FoundNode[]): string {
  return tableText([
    ['NAME', 'ADDRESS', 'MAC'],
    ...nodes.map(({ name, address, macs }) => [name, address, macs.join(' ')]),
  ]);
}

/** The list is fixed by now, so a node that appears during the question gets nothing. */
async function confirm(count: number, io: Io): Promise<void> {
  io.err(`Give the cluster key to ${count === 1 ? 'this PC' : `these ${count} PCs`}? Check that they are yours. [y/N]`);
  if (!/^y(es)?$/i.test(await readLine(io.signal)))
    throw new PlumpError('PLUMP_REFUSED', 'no node was admitted', { hint: 'answer y, or pass --yes in a script' });
}

async function report(admissions: readonly Promise<FoundNode>[], { json, io }: AdmitRequest): Promise<number> {
  const results = await Promise.allSettled(admissions);
  io.signal.throwIfAborted();
  const admitted = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const errors = results.flatMap((result): unknown[] => (result.status === 'rejected' ? [result.reason] : []));
  if (json) io.out(`${JSON.stringify({ admitted: admitted.map(publicFacts), errors: errors.map(messageOf) })}\n`);
  else for (const { name, address } of admitted) io.out(`admitted ${name} (${address})\n`);
  if (results.length === 1 && errors.length === 1) throw errors[0];
  for (const error of errors) io.err(`plumpos: ${messageOf(error)}`);
  if (errors.length === 0) return EXIT.done;
  return admitted.length > 0 ? EXIT.partly : EXIT.failed;
}
