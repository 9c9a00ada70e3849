// A Debian PC joins a cluster over three NICs, survives the loss of two of them, and leaves without a trace.

import path from 'node:path';
import test from 'ava';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { differences, PC_STATE } from '../../helpers/tools/pc-state.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const lab = new LabUnderTest();
const alice = (command: string) => lab.on('head', 'su', '-', 'alice', '-c', command);
const addresses = (host: number) => [0, 1, 2].map((segment) => `10.77.${segment}.${host}`);

/**
 * Prints the completions for `plumpos nodes `. Their timeout is disabled, because an emulated PC is too slow for it.
 */
const COMPLETE_NODES = [
  'source /usr/local/share/bash-completion/completions/plumpos',
  'timeout() { shift; "$@"; }',
  'COMP_WORDS=(plumpos nodes "") COMP_CWORD=2',
  '_plumpos plumpos',
  'printf "%s\\n" "${COMPREPLY[@]}" | sort',
].join('; ');

/** Returns a script that silently drops the traffic of all NICs except this one. */
const onlyBy = (nic: string) => `nft -f - <<'END'
add table inet cut
delete table inet cut
table inet cut {
  chain in { type filter hook input priority -300; iifname "eth*" iifname != "${nic}" drop; }
  chain out { type filter hook output priority -300; oifname "eth*" oifname != "${nic}" drop; }
}
END`;

test.before(async () => {
  await lab.up('1', '--head', '--no-join', '--nics', '3', '--cpus', 'head=2');
});

test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('a node with three NICs gets three leases', async (t) => {
  // The exit status is 3, because no other member is there yet.
  const { stdout } = await lab.run(['exec', 'n1', '--', 'plumpos', 'status', '--json']);
  const status = JSON.parse(stdout) as { nics: Record<string, unknown>[] };
  const leases = status.nics.map(({ name, state, address, engine }) => ({ name, state, address, engine }));
  const wanted = addresses(1).map((address, k) => ({ name: `eth${k}`, state: 'BOUND', address, engine: 'plumpos' }));
  t.deepEqual(leases, wanted);
});

test.serial('a PC that joins and leaves is unchanged afterwards', async (t) => {
  // Take the snapshot after the user's files and sudo's directories exist.
  await lab.ok('copy', path.join(finalFolder, 'head.tar.zst'), 'head:/home/alice');
  await lab.ok('copy', path.join(root, 'cluster.key'), 'head:/home/alice');
  await alice('zstd -dc head.tar.zst | tar -x && sudo true');
  const before = await lab.on('head', 'sh', '-c', PC_STATE);

  t.regex(await alice('umask 077; sudo plumpos/bin/plumpos join --wait 300'), /^joined as head/m);
  const bothAlive = (states: readonly string[]) => states.join() === 'head alive,n1 alive';
  for (const name of ['head', 'n1']) {
    t.true(bothAlive(await lab.until(() => lab.states(name), bothAlive)), name);
    const seen = (await lab.nodes(name)).map((node) => [...node.addresses].toSorted());
    t.deepEqual(seen, [addresses(201), addresses(1)], `${name} lists each member once, with all its addresses`);
  }
  t.regex(await alice('plumpos nodes && showmap'), /head \*[\s\S]*0x00c9/);
  const joined = differences(before, await lab.on('head', 'sh', '-c', PC_STATE));
  t.true(joined.some((line) => line.startsWith('+ /usr/lib/plumpos ')));

  for (const nic of ['eth2', 'eth0']) {
    await lab.on('n1', 'sh', '-c', onlyBy(nic));
    const asked = () => lab.exec('head', ['plumpos', 'ctl', 'getload', 'n1']);
    t.is((await lab.until(asked, ({ status }) => status === 0)).status, 0, `n1 is reachable through ${nic} alone`);
  }
  t.deepEqual(
    (await lab.events('head')).filter(({ type }) => type === 'member.dead'),
    [],
  );

  t.true(joined.some((line) => line.startsWith('+ /usr/local/share/man/man1/plumpos.1 l')));
  t.is(await alice(`bash -c '${COMPLETE_NODES}'`), 'head\nn1');

  lab.hangUp();
  await alice('sudo plumpos leave');
  t.true((await lab.states('n1')).includes('head left'));
  t.deepEqual(differences(before, await lab.on('head', 'sh', '-c', PC_STATE)), []);
});
