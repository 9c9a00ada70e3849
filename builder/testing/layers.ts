// Which directory of node-runtime may import which. oxlint.config.ts turns this into lint rules.

/** The layers and their features. A feature may import only those that are listed before it. */
const LAYERS = {
  common: ['base', 'shell', 'guesses', 'model', 'display', 'cli', 'terminal', 'events'],
  system: ['linux', 'native', 'criu', 'engine'],
  network: ['rpc', 'nic', 'discovery', 'overlay', 'membership', 'admit'],
  jobs: ['job', 'homefs', 'home-services', 'host', 'home', 'mfs'],
  policy: ['settings', 'pools', 'balance', 'capture', 'checkpoint', 'history', 'power', 'submissions'],
  agent: [],
  tools: ['head', 'client', 'web', 'serve', 'commands'],
} as const satisfies Record<string, readonly string[]>;

/** The directory of each feature, relative to node-runtime. The agent is a single feature. */
const FEATURES: readonly string[] = Object.entries(LAYERS).flatMap(([layer, features]) =>
  features.length === 0 ? [`${layer}/`] : features.map((feature) => `${layer}/${feature}/`),
);

const EVERY_TOOL = ['common/', 'tools/client/'];
const EVERY_COMMAND = [...EVERY_TOOL, 'system/linux/', 'tools/head/'];

/**
 * These may import less than the order allows, mostly because the tools must reach the agent through its HTTP API.
 * The longest prefix of a file's path applies.
 */
const NARROWER: Readonly<Record<string, readonly string[]>> = {
  'system/engine/': [],
  'tools/': EVERY_TOOL,
  'tools/client/agent-restarts.ts': [...EVERY_TOOL, 'tools/head/'],
  'tools/head/': ['common/', 'system/linux/'],
  'tools/serve/': [...EVERY_COMMAND, 'network/nic/', 'network/overlay/', 'network/admit/'],
  'tools/web/demo/': ['common/', 'jobs/home/', 'policy/'],
  'tools/web/page/': ['common/'],
  'tools/commands/': EVERY_COMMAND,
  'tools/commands/cluster/admit.ts': [...EVERY_COMMAND, 'network/admit/'],
  'tools/commands/cluster/join.ts': [...EVERY_COMMAND, 'network/overlay/'],
  'tools/commands/cluster/serve.ts': [...EVERY_TOOL, 'tools/serve/'],
  'tools/commands/sim.ts': [...EVERY_TOOL, 'policy/balance/'],
  'tools/commands/web.ts': [...EVERY_TOOL, 'tools/web/'],
};

const PURE = /\/core\/|^common\/(base|shell|guesses|model|display)\//;
const SIMULATOR = 'policy/balance/simulator/';
const KEPT_APART = ['jobs/home/core/migration/', 'jobs/home/core/checkpoints/'];

/**
 * Returns the rule that forbids a file to import from a directory, or undefined if it may.
 * Both paths are relative to node-runtime, and the directory ends with a slash.
 * @throws Error if one of them is in no listed feature
 */
export function brokenRule(file: string, directory: string): string | undefined {
  const own = featureOf(file);
  const other = featureOf(directory);
  if (FEATURES.indexOf(other) > FEATURES.indexOf(own))
    return `${own} may import only the features before it in builder/testing/layers.ts`;
  const prefixes = Object.keys(NARROWER).filter((prefix) => file.startsWith(prefix));
  const [longest = ''] = prefixes.toSorted((a, b) => b.length - a.length);
  const allowed = NARROWER[longest];
  if (other !== own && allowed?.some((prefix) => directory.startsWith(prefix)) === false)
    return `${longest} may import only: ${[own, ...allowed].join(', ')}`;
  if (file.includes('/core/') && !PURE.test(directory))
    return 'core/ is pure: it imports only base, guesses, model, display and other core/ directories';
  if (file.startsWith(SIMULATOR) && directory !== SIMULATOR && !PURE.test(directory))
    return 'the simulator imports only base, guesses, model, display and core/ directories';
  if (KEPT_APART.every((part) => file.startsWith(part) || directory.startsWith(part)))
    return 'migrations and checkpoints share code only through transfer/';
  return undefined;
}

function featureOf(file: string): string {
  const feature = FEATURES.find((directory) => file.startsWith(directory));
  if (feature === undefined) throw new Error(`node-runtime/${file} is in no feature of builder/testing/layers.ts`);
  return feature;
}
