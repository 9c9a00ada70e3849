import test from 'ava';
import type { PublishedPort } from '#runtime/model/guest-ops.ts';
import { HomeNetwork, type HomeNetworkDeps } from '#runtime/exports/home-network.ts';

/** A home whose way out goes on listening while its agents come and go. */
function home() {
  const listening = new Set<number>();
  const done = () => Promise.resolve();
  const forwards = {
    add: async ({ port }: PublishedPort) => void listening.add(port),
    remove: async ({ port }: PublishedPort) => void listening.delete(port),
  };
  const gate = { placeJob: done, publish: done, unpublish: done };
  const deps = { links: { unroute: done }, gate, forwards, startExit: () => {} };
  return { listening, agent: () => new HomeNetwork(deps as unknown as HomeNetworkDeps) };
}

test('a port that an agent before this one opened is free again when its job ends', async (t) => {
  const { listening, agent } = home();
  await agent().publish('a', '10.0.0.1', [{ port: 8080 }]);
  await agent().release('a', '10.0.0.1', [{ port: 8080 }]);
  t.deepEqual([...listening], []);
});

test('the end of a job closes no port that another one has by now', async (t) => {
  const { listening, agent } = home();
  const network = agent();
  await network.publish('b', '10.0.0.2', [{ port: 8080 }]);
  await network.release('a', '10.0.0.1', [{ port: 8080 }, { port: 81 }]);
  t.deepEqual([...listening], [8080]);
});
