// Bundles a program for QuickJS, with the layer in node-runtime/system/engine in place of Node.js's modules.
import { isBuiltin } from 'node:module';
import path from 'node:path';
import { build, type Plugin } from 'esbuild';
import { bundleOptions } from './bundle-runtime.ts';

const layer = (file: string) => `require('./node/${file}.ts')`;
const missing = (name: string) => `require('./missing-module.ts').missingModule('node:${name}')`;

/** An expression for each module that the layer replaces. It is evaluated in node-runtime/system/engine. */
const MODULES: Readonly<Record<string, string>> = {
  buffer: layer('buffer'),
  child_process: layer('child-process'),
  crypto: layer('crypto'),
  dgram: layer('dgram'),
  'dns/promises': layer('dns-promises'),
  events: layer('events'),
  ffi: layer('ffi'),
  fs: layer('fs'),
  'fs/promises': layer('fs-promises'),
  http: layer('http'),
  net: layer('net'),
  os: layer('os'),
  path: "require('path-browserify')",
  process: 'process',
  readline: layer('readline'),
  stream: layer('stream'),
  'stream/consumers': layer('stream'),
  'stream/promises': layer('stream'),
  'timers/promises': layer('timers-promises'),
  tty: layer('tty'),
  util: layer('util'),
  zlib: `Object.assign(${missing('zlib')}, ${layer('zlib')})`,
  // Packages that readable-stream and node-ssdp load although the engine has what they use. They would add 300 kB.
  'process/': 'process',
  'abort-controller': 'globalThis',
  async: "require('./async-each.ts')",
  bluebird: 'Promise',
  debug: '() => () => {}',
};

/**
 * Each replacement is a CommonJS module. Code that only heads and migrations run can therefore import names that the
 * layer lacks, and a module is not loaded before something needs it.
 */
function replaceModules(root: string): Plugin {
  return {
    name: 'engine',
    setup(bundler) {
      bundler.onResolve({ filter: /^[^./#]/ }, ({ path: specifier }) => {
        const name = specifier.replace(/^node:/, '');
        const isReplaced = Object.hasOwn(MODULES, name) || name !== specifier || isBuiltin(name);
        return isReplaced ? { path: name, namespace: 'engine' } : undefined;
      });
      bundler.onLoad({ filter: /./, namespace: 'engine' }, ({ path: name }) => ({
        contents: `module.exports = ${MODULES[name] ?? missing(name)};`,
        resolveDir: path.join(root, 'node-runtime/system/engine'),
      }));
    },
  };
}

/**
 * @param entry the program's path, relative to the repository.
 * @returns the script, and the files that it contains.
 */
export async function bundleForEngine(root: string, entry: string): Promise<{ script: string; files: string[] }> {
  const contents = `require('./node-runtime/system/engine/start.ts').start(() => require('./${entry}'));`;
  const { outputFiles, metafile } = await build({
    ...(await bundleOptions(root, false)),
    stdin: { contents, resolveDir: root },
    platform: 'neutral',
    mainFields: ['main'],
    target: 'es2023',
    format: 'iife',
    supported: { 'dynamic-import': false },
    banner: { js: '"use strict";' },
    plugins: [replaceModules(root)],
    write: false,
  });
  return { script: outputFiles[0]?.text ?? '', files: Object.keys(metafile.inputs) };
}
