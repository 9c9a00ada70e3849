// Direct calls are answered only if they are signed and fresh, are executed once, and keep their format.
import test from 'ava';
import { DirectCalls } from '#runtime/network/discovery/direct-calls.ts';
import { openDatagram } from '#runtime/network/discovery/wire/direct-datagram.ts';
import { deriveKey } from '#runtime/common/model/derive-key.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

const SECRET = Buffer.alloc(32, 1);
const KEY = deriveKey(SECRET, 'plumpos direct v1');
const LIMITS = { retryMs: 1000, silenceMs: 5000 };
const CALLER = { address: '10.1.0.1', port: 7900 };

/** A caller and a node, with a record of the datagrams between them. */
function pair(callerSecret = SECRET) {
  const clock = new VirtualClock();
  const state = { executed: 0, takesMs: 0, lostReplies: 0, requests: [] as Buffer[], replies: [] as Buffer[] };
  const boot = () =>
    new DirectCalls({
      secret: SECRET,
      clock,
      send(bytes) {
        state.replies.push(bytes);
        if (state.executed === 0 || state.lostReplies-- <= 0)
          clock.after(1, () => caller.receive(bytes, { address: '10.2.0.1', port: 7900 }));
      },
      handle: (_name, args) => (
        state.executed++, new Promise((resolve) => clock.after(state.takesMs, () => resolve(args)))
      ),
    });
  const node = boot();
  const caller: DirectCalls = new DirectCalls({
    secret: callerSecret,
    clock,
    send: (bytes) => void (state.requests.push(bytes), clock.after(1, () => node.receive(bytes, CALLER))),
    handle: async () => {},
  });
  const call = async (ms = 100) => {
    const result = caller.call('10.2.0.1', 'power', 'reboot', LIMITS).catch((error: Error) => error);
    await clock.passGently(ms);
    return await result;
  };
  return { clock, state, node, boot, call };
}

test('a call that outlasts its cookie and loses replies is executed once', async (t) => {
  const { state, call } = pair();
  Object.assign(state, { takesMs: 150_000, lostReplies: 3 });
  t.is(await call(160_000), 'reboot');
  t.is(state.executed, 1);
});

test('a caller with another key gets no datagram back', async (t) => {
  const { state, call } = pair(Buffer.alloc(32, 2));
  t.like(await call(6000), { code: 'PLUMP_UNREACHABLE' });
  t.deepEqual(state.replies, []);
});

test('a replayed or changed request gets no reply', async (t) => {
  const { state, node, call, clock } = pair();
  await call();
  state.replies.length = 0;
  for (const bytes of state.requests) {
    node.receive(bytes, CALLER);
    node.receive(Buffer.from(bytes).fill(0, 10, 14), CALLER);
  }
  await clock.passGently(100);
  t.deepEqual([state.executed, state.replies], [1, []]);
});

test('after a reboot, a recorded request gets only a new cookie, which is smaller', async (t) => {
  const { state, boot, call, clock } = pair();
  await call();
  const [rebooted, recorded] = [boot(), state.requests.at(-1) as Buffer];
  rebooted.receive(recorded, CALLER);
  await clock.passGently(100);
  const reply = state.replies.at(-1) as Buffer;
  t.is(state.executed, 1);
  t.deepEqual(Object.keys(openDatagram(KEY, reply) ?? {}), ['reply', 'cookie']);
  t.true(reply.length < recorded.length);
});

test('a datagram of protocol 13 still opens, with its unknown field', (t) => {
  const bytes = Buffer.from(
    'UExVTVBPUzGi8F62NgEaIrLJ5xb+wtiMyz+Lya0tFQOVPq0s9vmP7sJK8rtuMWQOwlP+H8ncbnlABmu1XGWPWHoNV8OVR1m9YQYGxbIvv9eRit9v5Yu1a/xlHb5Rv00tMcnrD2hwfSrm/EKhic1jqxzvxOmbgD/teg==',
    'base64',
  );
  t.like(openDatagram(KEY, bytes), { call: '01', name: 'power', args: { step: 'reboot' }, cookie: '02' });
});
