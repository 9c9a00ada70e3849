import test, { type ExecutionContext } from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { makeLog } from '#runtime/common/base/log.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { NodeClock } from '#runtime/agent/cluster/node-clock.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

const log = makeLog({ write: () => {}, wall: () => 0 });

const HOUR = 3_600_000;
const now = Date.UTC(2026, 5, 1);

/** Creates a node whose wall clock is `behindMs` behind the heads' clock. */
function node(t: ExecutionContext, behindMs: number) {
  const clock = new VirtualClock();
  const state = { behindMs, busy: false, answers: true, done: [] as string[], heads: ['ada'] };
  const headTime = () => now + clock.now();
  const wall = () => headTime() - state.behindMs;
  const set = (to: number) => {
    state.behindMs = Math.round(headTime() - to);
    state.done.push('set');
  };
  const nodeClock = new NodeClock({
    members: () =>
      state.heads.map(
        (name) => ({ name, id: name, overlay: name, kind: 'head', state: 'alive', self: false }) as NodeView,
      ),
    async ask() {
      if (!state.answers) throw new PlumpError('PLUMP_UNREACHABLE', 'silent');
      return headTime();
    },
    busy: () => state.busy,
    expel: () => void state.done.push('expel'),
    async renew(change) {
      state.done.push('leave');
      change();
      state.done.push('join');
    },
    set,
    slew: (ms) => void state.done.push(`slew ${ms}`),
    clock: { now: () => clock.now(), wall, after: (ms, action) => clock.after(ms, action) },
    log,
    publish: (type, text) => void state.done.push(`${type}: ${text}`),
  });
  t.teardown(() => nodeClock[Symbol.dispose]());
  return { clock, state, nodeClock };
}

test("a node with a dead RTC battery takes the head's time soon after joining, and rejoins", async (t) => {
  const { clock, state } = node(t, 20 * 365 * 24 * HOUR);
  await clock.passGently(2000);
  t.deepEqual(state.done, ['leave', 'set', 'join', 'clock.set: the clock was 7300 d behind ada, and has been set']);
  t.is(state.behindMs, 0);
  await clock.passGently(HOUR);
  t.is(state.done.length, 4, 'no further correction follows');
});

test('a large correction is reported and postponed until no job runs on the node', async (t) => {
  const { clock, state, nodeClock } = node(t, -2 * HOUR);
  state.busy = true;
  await clock.passGently(30_000);
  t.deepEqual(state.done, ['expel'], 'the guests are expelled once');
  t.is(nodeClock.unfit, 'waits for its clock to be set');
  t.deepEqual(nodeClock.checks(), [
    { name: 'clock', ok: false, text: '2 h ahead of ada; it will be set when no job runs here' },
  ]);
  state.busy = false;
  await clock.passGently(10_000);
  t.is(state.behindMs, 0);
  t.deepEqual(nodeClock.checks(), []);
});

test('a node follows a head that appears later, and slews a few seconds while a job runs', async (t) => {
  const { clock, state } = node(t, 3000);
  state.heads = [];
  state.busy = true;
  await clock.passGently(HOUR);
  t.deepEqual(state.done, []);
  state.heads = ['ada'];
  state.answers = false;
  await clock.passGently(10_000);
  t.deepEqual(state.done, []);
  state.answers = true;
  await clock.passGently(10_000);
  t.deepEqual(state.done, ['slew 3000']);
});
