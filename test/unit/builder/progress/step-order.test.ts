// Tests which steps of a build run at the same time, and how a failure ends the others.
import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import { orderSteps } from '#builder/progress/step-order.ts';

/** Starts the steps a, b, c and d. b and c need a, and d waits for all of them. */
function diamond() {
  const a = { name: 'a', needs: [] };
  const steps = [a, { name: 'b', needs: [a] }, { name: 'c', needs: [a] }, { name: 'd' }];
  const state = { started: [], stops: 0, isFinished: false };
  const ends = Object.fromEntries(steps.map(({ name }) => [name, Promise.withResolvers()]));
  const runs = orderSteps(steps, () => state.stops++);
  const work = ({ name }) => {
    state.started.push(name);
    return ends[name].promise;
  };
  const outcomes = Promise.all(steps.map((step) => runs.run(step, () => work(step)).catch(() => 'failed')));
  const error = runs.finished().then(
    () => undefined,
    (thrown) => thrown,
  );
  void error.then(() => Object.assign(state, { isFinished: true }));
  const end = async (name, thrown) => {
    if (thrown === undefined) ends[name].resolve();
    else ends[name].reject(thrown);
    await turn();
    return state.started.join('');
  };
  return { end, state, outcomes, error };
}

test('independent steps run together, and a step without needs waits for all before it', async (t) => {
  const { end, outcomes, error } = diamond();
  t.deepEqual([await end('a'), await end('c'), await end('b'), await end('d')], ['abc', 'abc', 'abcd', 'abcd']);
  t.deepEqual(await outcomes, ['done', 'done', 'done', 'done']);
  t.is(await error, undefined);
});

test('a failure stops the running steps, waits for them, and is the error that the user sees', async (t) => {
  const { end, state, outcomes, error } = diamond();
  await end('a');
  await end('c', new Error('a bad kernel'));
  t.like(state, { stops: 1, isFinished: false });
  t.is(await end('b', new Error('stopped')), 'abc');
  t.deepEqual(await outcomes, ['done', 'stopped', 'failed', 'stopped']);
  t.is((await error).message, 'a bad kernel');
});
