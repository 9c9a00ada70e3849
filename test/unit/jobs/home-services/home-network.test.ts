// Releasing the ports that jobs have published.
import test from 'ava';
import type { PublishedPort } from '#runtime/common/model/job/guest-ops.ts';
import { HomeNetwork, type HomeNetworkDeps } from '#runtime/jobs/home-services/home-network.ts';

/** A home whose NAT keeps its forwards across agent restarts. */
function home() {
  const listening = new Set<number>();
  const done = () => Promise.resolve();
  const forwards = {
    add: async ({ port }: PublishedPort) => void listening.add(port),
    remove: async ({ port }: PublishedPort) => void listening.delete(port),
  };
  const gate = { placeOwnJob: done, publish: done, unpublish: done };
  const deps = { links: { unroute: done }, gate, forwards, startExit: () => {} };
  return { listening, agent: () => new HomeNetwork(deps as unknown as HomeNetworkDeps) };
}

test('a port that an earlier agent published is closed when its job ends', async (t) => {
  const { listening, agent } = home();
  await agent().publish('a', '10.0.0.1', [{ port: 8080 }]);
  await agent().release('a', '10.0.0.1', [{ port: 8080 }]);
  t.deepEqual([...listening], []);
});

test('releasing a job does not close a port that another job has published since', async (t) => {
  const { listening, agent } = home();
  const network = agent();
  await network.publish('b', '10.0.0.2', [{ port: 8080 }]);
  await network.release('a', '10.0.0.1', [{ port: 8080 }, { port: 81 }]);
  t.deepEqual([...listening], [8080]);
});
