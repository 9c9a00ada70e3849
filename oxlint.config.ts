// Lint rules, including the import rules that keep the features acyclic and every core/ directory pure.
import { defineConfig, type OxlintOverride } from 'oxlint';
import * as engine from './node-runtime/system/engine/api.ts';

/** The directories of node-runtime that the agent, the tools and the builder may all import. */
const SHARED = ['base', 'model', 'display', 'cli'];
/** The directories of node-runtime that make up the agent. Each may import only those before it. */
const FEATURES = [
  ...SHARED,
  'linux',
  'events',
  'head',
  'criu',
  'rpc',
  'nic',
  'discovery',
  'overlay',
  'membership',
  'job',
  'home-services',
  'host',
  'home',
  'mfs',
  'settings',
  'pools',
  'balance',
  'capture',
  'checkpoint',
  'history',
  'admit',
  'power',
  'submissions',
  'agent',
  'hpc',
];
/** The command-line tools, which reach the agent only through its HTTP API. */
const TOOLS = ['client', 'terminal', 'web', 'serve', 'commands'];
const IO_MODULES = [
  'node:fs*',
  'node:fs/*',
  'node:net',
  'node:dgram',
  'node:child_process',
  'node:timers*',
  'node:timers/*',
];

interface Restriction {
  readonly group: string[];
  readonly message: string;
}

const ENGINE_MESSAGE = 'the engine of 32-bit nodes lacks this: see docs/internals/engine.md';
const ENGINE_IMPORTS = Object.entries(engine.ENGINE_MODULES).map(([name, names]) => ({
  name,
  allowImportNames: [...names],
  allowTypeImports: true,
  message: ENGINE_MESSAGE,
}));
const OTHER_MODULES = {
  group: ['node:*', 'node:*/*', ...ENGINE_IMPORTS.map(({ name }) => `!${name}`)],
  allowTypeImports: true,
  message: ENGINE_MESSAGE,
};

/** Restricts the imports of some files. Code that runs on the engine may also import only what that provides. */
function restrict(files: string, ...patterns: Restriction[]): OxlintOverride {
  const isFree = engine.NOT_ON_THE_ENGINE.some((pattern) => files.startsWith(pattern.replace('**', '')));
  const onEngine = files.startsWith('node-runtime/') && !isFree;
  const options = onEngine ? { patterns: [...patterns, OTHER_MODULES], paths: ENGINE_IMPORTS } : { patterns };
  return { files: [files], rules: { 'no-restricted-imports': ['error', options] } };
}

/** Keeps the agent and the tools within the modules, globals and methods of the engine. */
const ENGINE_RULES: OxlintOverride = {
  files: ['node-runtime/**/*.ts'],
  excludeFiles: engine.NOT_ON_THE_ENGINE,
  rules: {
    'no-restricted-imports': ['error', { paths: ENGINE_IMPORTS, patterns: [OTHER_MODULES] }],
    'no-restricted-globals': ['error', ...engine.MISSING_GLOBALS.map((name) => ({ name, message: ENGINE_MESSAGE }))],
    'no-restricted-properties': [
      'error',
      { object: 'os', allowProperties: engine.ENGINE_OS, message: ENGINE_MESSAGE },
      { object: 'crypto', allowProperties: ['getRandomValues'], message: ENGINE_MESSAGE },
      ...engine.MISSING_OF_PROCESS.map((property) => ({ object: 'process', property, message: ENGINE_MESSAGE })),
      ...engine.MISSING_METHODS.map((property) => ({ property, message: ENGINE_MESSAGE })),
    ],
  },
};

/** Forbids every directory of node-runtime but the allowed ones. */
function only(directory: string, allowed: readonly string[]): Restriction {
  const others = [...FEATURES, ...TOOLS].filter((name) => name !== directory && !allowed.includes(name));
  return {
    group: [...others.map((name) => `../**/${name}/**`), '#*', '#*/**'],
    message: `${directory}/ may import only: ${allowed.join(', ') || 'itself'}`,
  };
}

/** @param up the relative path from the importing file to its feature's directory */
function pure(up: string): Restriction {
  const allowed = [`${up}/../base/*`, `${up}/../model/*`, `${up}/../display/*`, `${up}/../*/core/**`];
  return {
    group: [`${up}/**`, ...allowed.map((pattern) => `!${pattern}`), ...IO_MODULES],
    message: 'core/ is pure: it imports only base, model, display and other core/ directories, and does no I/O',
  };
}

function featureRules(feature: string, index: number): OxlintOverride[] {
  const order = only(feature, FEATURES.slice(0, index));
  return [
    restrict(`node-runtime/${feature}/**/*.ts`, order),
    restrict(`node-runtime/${feature}/core/*.ts`, order, pure('..')),
    restrict(`node-runtime/${feature}/core/*/*.ts`, order, pure('../..')),
  ];
}

const HOME_ORDER = only('home', FEATURES.slice(0, FEATURES.indexOf('home')));

function notBeside(directory: string): Restriction {
  return { group: [`../${directory}/*`], message: 'migrations and checkpoints share code only through transfer/' };
}

export default defineConfig({
  plugins: ['typescript', 'unicorn', 'import', 'node', 'promise', 'oxc'],
  options: { typeAware: true },
  categories: { correctness: 'error' },
  ignorePatterns: ['final/**', 'node_modules/**'],
  rules: {
    'typescript/no-floating-promises': 'error',
    'typescript/no-misused-promises': 'error',
    'typescript/switch-exhaustiveness-check': 'off',
    'typescript/no-explicit-any': 'error',
    'typescript/only-throw-error': 'off',
    'typescript/no-base-to-string': 'off',
    'typescript/unbound-method': 'off',
    'typescript/no-useless-default-assignment': 'off',
    'typescript/restrict-template-expressions': 'off',
    'import/no-cycle': ['error', { ignoreTypes: false }],
    'import/no-default-export': 'error',
    'max-lines': ['error', { max: 300, skipBlankLines: true, skipComments: true }],
    'max-lines-per-function': ['error', { max: 60, skipBlankLines: true, skipComments: true }],
  },
  overrides: [
    { files: ['oxlint.config.ts'], rules: { 'import/no-default-export': 'off' } },
    {
      files: ['test/**/*.ts'],
      rules: { 'max-lines-per-function': 'off', 'import/no-cycle': ['error', { ignoreTypes: true }] },
    },
    ENGINE_RULES,
    ...FEATURES.flatMap(featureRules),
    restrict('node-runtime/home/core/migration/*.ts', HOME_ORDER, pure('../..'), notBeside('checkpoints')),
    restrict('node-runtime/home/core/checkpoints/*.ts', HOME_ORDER, pure('../..'), notBeside('migration')),
    restrict('node-runtime/engine/**/*.ts', only('engine', [])),
    restrict('node-runtime/balance/simulator/*.ts', {
      group: ['../**', '!../core/*', '!../../base/*', '!../../model/*', '!../../*/core/**'],
      message: 'the simulator imports only base, model and core/ directories',
    }),
    restrict('node-runtime/client/**/*.ts', only('client', SHARED)),
    restrict('node-runtime/terminal/**/*.ts', only('terminal', SHARED)),
    restrict('node-runtime/commands/**/*.ts', only('commands', [...SHARED, 'linux', 'head', 'client', 'terminal'])),
    restrict('node-runtime/client/store/**/*.ts', only('client', SHARED)),
    ...['sweeps', 'slurm'].map((name) =>
      restrict(`node-runtime/commands/${name}/**/*.ts`, only('commands', [...SHARED, 'linux', 'client', 'terminal'])),
    ),
    restrict('node-runtime/commands/join.ts', only('commands', [...SHARED, 'linux', 'head', 'client', 'overlay'])),
    restrict('node-runtime/commands/admit.ts', only('commands', [...SHARED, 'linux', 'admit'])),
    restrict('node-runtime/admit/run-admit.ts', only('admit', [...SHARED, 'linux', 'overlay', 'terminal'])),
    restrict('node-runtime/commands/serve.ts', only('commands', [...SHARED, 'serve'])),
    restrict(
      'node-runtime/serve/*.ts',
      only('serve', [...SHARED, 'linux', 'head', 'nic', 'overlay', 'admit', 'client', 'terminal']),
    ),
    restrict('node-runtime/commands/sim.ts', only('commands', [...SHARED, 'terminal', 'balance'])),
    restrict('node-runtime/commands/web.ts', only('commands', [...SHARED, 'web'])),
    restrict('node-runtime/web/*.ts', only('web', [...SHARED, 'client'])),
    restrict(
      'node-runtime/web/demo/*.ts',
      only('web', [...SHARED, 'balance', 'history', 'home', 'events', 'settings', 'pools', 'power']),
    ),
    restrict('node-runtime/web/page/**', only('web', SHARED)),
    restrict('node-runtime/base/free-now.ts', only('base', [])),
    restrict('node-runtime/rpc/compressed-stream.ts', only('rpc', SHARED)),
    restrict('node-runtime/commands/installed-agent.ts', only('commands', [...SHARED, 'linux', 'head', 'client'])),
    restrict('builder/**/*.ts', {
      group: ['#runtime/**', ...SHARED.map((name) => `!#runtime/${name}/*`), '**/test/**'],
      message: `the builder imports only these directories of node-runtime: ${SHARED.join(', ')}`,
    }),
    restrict('builder/formats/**/*.ts', {
      group: ['../**', '#runtime/**', '!#runtime/base/*', '!#runtime/model/*'],
      message: 'formats/ converts between bytes and data, and imports nothing else of the builder',
    }),
  ],
});
