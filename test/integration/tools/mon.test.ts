// Tests `plumpos mon` and the query commands of `plumpos ctl` on a single member.

import test from 'ava';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { HomeRig } from '../../helpers/jobs/home-room.ts';

let rig: HomeRig;
test.before(async () => {
  rig = await HomeRig.open();
});
test.after.always(() => rig[Symbol.asyncDispose]());

async function run(command: string): Promise<[number | string, string]> {
  const { status, stdout, stderr } = await rig.sh(command);
  return [status, `${stdout}${stderr}`];
}

/** Ways to quit once the screen is drawn: a key, or a signal to the process. */
const ENDS: Readonly<Record<string, (type: (keys: string) => void, pid: number) => unknown>> = {
  q: (type) => type('q'),
  'Ctrl-C': (type) => type('\u0003'),
  'a signal': (_type, pid) => process.kill(pid, 'SIGTERM'),
};

for (const [name, end] of Object.entries(ENDS))
  test.serial(`mon responds to keys and restores the terminal when it is ended by ${name}`, async (t) => {
    const picture = String.raw`sh -c "echo pid \$\$; exec plumpos mon"`;
    const child = rig.start(`script -qefc 'stty rows 12 cols 60; ${picture}; echo left $?; stty -a' /dev/null`);
    let output = '';
    child.stdout?.on('data', (bytes: Buffer) => (output += bytes.toString()));
    const until = async (text: string) => {
      while (!output.includes(text)) {
        if (child.exitCode !== null) throw new Error(`no ${text} in ${output}`);
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    };
    const type = (keys: string) => void child.stdin?.write(keys);
    await until('\u001b[KLoad (100');
    type('m');
    await until('\u001b[KMemory used');
    type('s');
    await until('\u001b[KSpeed of a CPU');
    end(type, Number(/pid (\d+)/.exec(output)?.[1]));
    await until(' echoe');
    t.true(output.includes('\u001b[?25h\u001b[?1049lleft 0\r\n'), output);
    t.regex(output, /^isig icanon .* echo /m);
    child.stdin?.end();
  });

test.serial(
  'without a terminal mon prints once, and with --json it prints a line per second until stopped',
  async (t) => {
    const [status, once] = await run('plumpos mon');
    t.is(status, 0, once);
    t.regex(once, /^Load \(100: one job per standard CPU\) +1 member\nhere \* /);
    const [, old] = await run('plumpos mosmon -v -d -u +1');
    t.regex(old, /^CPU time wanted /);
    t.is((await run('plumpos mon -l -m'))[0], 2);
    const [, lines] = await run('plumpos mon --json | head -n 2');
    const all = lines
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { nodes: NodeView[]; moves: unknown[] });
    t.deepEqual(
      all.map(({ nodes, moves }) => [nodes[0]?.name, moves]),
      [
        ['here', []],
        ['here', []],
      ],
    );
  },
);

test.serial('ctl describes a member given by name or number, and reports invalid queries', async (t) => {
  t.deepEqual(await run('plumpos ctl isup here'), [0, 'yes\n']);
  t.regex((await run('plumpos ctl whois 1')).join(' '), /^0 0x0001 here$/m);
  t.regex((await run('plumpos ctl status')).join(' '), /^0 here: up/);
  t.regex((await run('plumpos ctl isup nobody')).join(' '), /^2 .*no member is called 'nobody'/);
  t.regex((await run('plumpos ctl getload here more')).join(' '), /^2 .*unexpected argument 'more'/);
  // The test agent has no balancer.
  t.regex((await run('plumpos ctl getload')).join(' '), /^1 .*here does not report this value/);
});
