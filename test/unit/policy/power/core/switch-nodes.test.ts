// `plumpos off` and `plumpos reboot` over several nodes, each of which decides with the real rules.
import test from 'ava';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { POWER_CALLS, type PowerRequest, type Risk } from '#runtime/common/model/member/power.ts';
import { type Belongings, NodePower } from '#runtime/policy/power/core/node-power.ts';
import { switchNodes } from '#runtime/policy/power/core/switch-nodes.ts';
import { VirtualClock } from '../../../../helpers/common/virtual-clock.ts';

interface Guest {
  host: string;
  readonly command: string;
  readonly isLocked?: boolean;
  readonly home?: string;
}

/** A head, the nodes n1 to n3 and the dead node n4. A guest that is sent away goes to the first node that takes it. */
function room(guests: Guest[] = [], caller = 'head') {
  const clock = new VirtualClock();
  const names = ['head', 'n1', 'n2', 'n3', 'n4'];
  const viewsAt = (self: string) =>
    names.map((name, number) => {
      const facts = { kind: name === 'head' ? 'head' : 'node', state: name === 'n4' ? 'dead' : 'alive' };
      return {
        name,
        number,
        id: '',
        overlay: name,
        addresses: [],
        self: name === self,
        ...facts,
      } as unknown as NodeView;
    });
  const belongings: Record<string, Partial<Belongings>> = {};
  const risks: Record<string, Risk[]> = {};
  const log: string[] = [];
  const powerOf = (name: string) => {
    const here = () => guests.filter(({ host }) => host === name);
    return new NodePower({
      clock,
      members: () => viewsAt(name),
      belongings: () => ({ jobs: [], checkpoints: 0, hasScratchFiles: false, ...belongings[name] }),
      guests: async () =>
        here().map(({ command, home = 'head' }) => ({
          ref: { home, id: command, generation: 1 },
          state: 'running',
          command,
        })),
      cantmove: async ({ id }) => (here().find(({ command }) => command === id)?.isLocked ? ['locked'] : []),
      async expel() {
        const movable = here().filter(({ isLocked }) => !isLocked);
        for (const guest of movable) {
          guest.host = ['n1', 'n2', 'n3'].find((node) => power[node]?.unfit === undefined && node !== name) ?? 'head';
          log.push(`${guest.command} moves to ${guest.host}`);
        }
        return {
          moved: movable.length,
          stayed: here().map(({ command }) => ({ id: command, command, reason: 'locked' })),
        };
      },
      risks: async () => risks[name] ?? [],
      shutDown: async (action) => log.push(`${name} ${action}`),
      publish: () => {},
    });
  };
  const power: Record<string, NodePower> = Object.fromEntries(names.map((name) => [name, powerOf(name)]));
  const opsOf = (name: string) => (power[name] as NodePower).opsFor(caller);
  const ask = async (request: PowerRequest, isServing = false) => {
    const [results] = await Promise.all([
      switchNodes({ members: viewsAt(caller), opsOf: ({ overlay }) => opsOf(overlay), isServing }, request),
      clock.passGently(15_000),
    ]);
    return results;
  };
  const blocked = () => names.filter((name) => power[name]?.unfit !== undefined);
  return { ask, opsOf, blocked, belongings, risks, log, clock };
}

test('all nodes are blocked before the first guest leaves, so guests go home at once', async (t) => {
  const { ask, log } = room([
    { host: 'n1', command: 'a' },
    { host: 'n3', command: 'b' },
  ]);
  const results = await ask({ action: 'off', on: 'all' });
  t.deepEqual(log.slice(2).toSorted(), ['n1 off', 'n2 off', 'n3 off']);
  t.deepEqual(log.slice(0, 2), ['a moves to head', 'b moves to head']);
  t.deepEqual(
    results.map(({ name, moved, error }) => [name, moved, error]),
    [
      ['n1', 1, undefined],
      ['n2', 0, undefined],
      ['n3', 1, undefined],
    ],
  );
});

test('a node with jobs, checkpoints or scratch files stays on and keeps its guests, unless it is forced', async (t) => {
  const { ask, log, belongings, blocked } = room([{ host: 'n1', command: 'a' }]);
  Object.assign(belongings, {
    n1: { jobs: ['make', 'sleep 9'] },
    n2: { checkpoints: 1 },
    n3: { hasScratchFiles: true },
  });
  t.deepEqual(
    (await ask({ action: 'off', on: 'all' })).map(({ error }) => error),
    ["2 jobs of its own ('make', 'sleep 9')", '1 checkpoint', 'the files in its scratch directory'].map(
      (loss) => `it would lose ${loss}`,
    ),
  );
  t.deepEqual([log, blocked()], [[], []]);
  const [forced] = await ask({ action: 'reboot', on: ['n2'], force: true });
  t.deepEqual([forced?.losses, forced?.error, log], [['1 checkpoint'], undefined, ['n2 reboot']]);
});

test('a guest that cannot leave keeps only its own node on, which then takes guests again', async (t) => {
  const { ask, log, blocked } = room([{ host: 'n1', command: 'a', isLocked: true }]);
  const [n1, n2] = await ask({ action: 'off', on: ['n1', 'n2'] });
  t.deepEqual([n1?.error, n2?.error], ["it would lose the job 'a' of head (locked)", undefined]);
  t.deepEqual([log, blocked()], [['n2 off'], ['n2']]);
});

test('a dry run names the guests that cannot leave, and moves no other', async (t) => {
  const { ask, log, blocked } = room([
    { host: 'n1', command: 'a', isLocked: true },
    { host: 'n1', command: 'b' },
  ]);
  const loss = "the job 'a' of head (locked)";
  t.like(await ask({ action: 'off', on: ['n1'], dryRun: true }), [{ losses: [loss], error: `it would lose ${loss}` }]);
  const [forced] = await ask({ action: 'reboot', on: ['n1'], dryRun: true, force: true });
  t.deepEqual([forced?.losses, forced?.error, log, blocked()], [[loss], undefined, [], []]);
});

test('a dry run names a guest whose home is dead', async (t) => {
  const { ask } = room([{ host: 'n1', command: 'a', home: 'n4' }]);
  t.like(await ask({ action: 'off', on: ['n1'], dryRun: true }), [
    { losses: ["the job 'a' of n4 (n4 does not answer)"] },
  ]);
});

test('a node checks its losses itself, whatever the caller has asked before', async (t) => {
  const { opsOf, belongings } = room();
  belongings['n1'] = { hasScratchFiles: true };
  t.like(await opsOf('n1').powerSwitch('off', false), { isAccepted: false });
});

test('a head refuses every call, even with force, and a dead node is reported', async (t) => {
  const { ask, opsOf, log, blocked, clock } = room([], 'n1');
  const [head, n4] = await ask({ action: 'off', on: ['head', 'n4'], force: true });
  t.regex(head?.error ?? '', /it is a head/);
  t.is(n4?.error, 'its state is dead');
  await t.throwsAsync(opsOf('head').powerHold(), { code: 'PLUMP_DENIED' });
  await t.throwsAsync(opsOf('head').powerSwitch('off', true), { code: 'PLUMP_DENIED' });
  await clock.passGently(5000);
  t.deepEqual([log, blocked()], [[], []]);
});

test('an unknown name, an unknown action and a dry run change nothing', async (t) => {
  const { ask, log, blocked } = room([{ host: 'n1', command: 'a' }]);
  await t.throwsAsync(ask({ action: 'off', on: ['n1', 'typo'] }), { message: "no member is called 'typo'" });
  t.throws(() => POWER_CALLS.powerSwitch.args(['halt', true], 'powerSwitch'));
  t.is((await ask({ action: 'off', on: 'all', dryRun: true })).length, 3);
  t.deepEqual([log, blocked()], [[], []]);
});

test('a node takes guests again if the caller fails after blocking it', async (t) => {
  const { opsOf, blocked, clock } = room();
  await opsOf('n1').powerHold();
  t.deepEqual(blocked(), ['n1']);
  await clock.passGently(61_000);
  t.deepEqual(blocked(), []);
});

test('a repeated call shuts down once, and a node that asks for all goes last', async (t) => {
  const { ask, opsOf, log } = room([], 'n1');
  await ask({ action: 'off', on: 'all' });
  t.like(await opsOf('n2').powerSwitch('off', false), { isAccepted: true });
  await t.throwsAsync(opsOf('n2').powerSwitch('reboot', false), { code: 'PLUMP_BUSY' });
  t.deepEqual(log, ['n2 off', 'n3 off', 'n1 off']);
});

test('reboot warns about a stopped boot server and a missing key, and off about Wake-on-LAN', async (t) => {
  const { ask, risks } = room();
  risks['n1'] = ['serve', 'key', 'wake'];
  const warnings = async (action: PowerRequest['action'], isServing: boolean) =>
    (await ask({ action, on: ['n1'], dryRun: true }, isServing))[0]?.warnings.join('; ') ?? '';
  t.regex(await warnings('reboot', false), /^it booted from 'plumpos serve', which does not run.*'plumpos admit'$/);
  t.regex(await warnings('reboot', true), /^it got the key after it booted[^;]*$/);
  t.is(await warnings('off', false), 'none of its NICs supports Wake-on-LAN');
});
