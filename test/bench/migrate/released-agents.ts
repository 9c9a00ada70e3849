// Runs the agent of an earlier commit on the heads of a lab, so that a benchmark can compare with it in the same run.
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import { bundle } from '#builder/steps/bundle-runtime.ts';
import type { HeadsLab } from '../heads-lab.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const AGENT = '/usr/lib/plumpos/agent.cjs';

/** Only the agent is replaced. CRIU and the C programs stay those of this checkout. */
export class ReleasedAgents {
  readonly #heads: HeadsLab;
  readonly #names: readonly string[];

  private constructor(heads: HeadsLab) {
    this.#heads = heads;
    this.#names = [heads.home, ...heads.hosts].map(({ name }) => name);
  }

  static async install(heads: HeadsLab, commit: string): Promise<ReleasedAgents> {
    const { lab } = heads;
    const source = lab.file(commit);
    mkdirSync(source);
    await execa('git', ['archive', commit], { cwd: root, buffer: false }).pipe('tar', ['-x', '-C', source]);
    symlinkSync(path.join(root, 'node_modules'), path.join(source, 'node_modules'));
    await bundle(source, source, false);
    const agents = new ReleasedAgents(heads);
    for (const name of agents.#names) {
      await lab.on(name, 'cp', AGENT, `${AGENT}.current`);
      await lab.ok('copy', path.join(source, 'agent.cjs'), `${name}:${AGENT}.released`);
    }
    return agents;
  }

  /** Restarts all agents with this version, and waits until each can take a migration. */
  async use(version: 'current' | 'released'): Promise<void> {
    const { lab, home } = this.#heads;
    const restart = `cp ${AGENT}.${version} ${AGENT} && systemctl restart plumpos`;
    await Promise.all(this.#names.map((name) => lab.on(name, 'sh', '-c', restart)));
    const ready = () => lab.nodes(home.name).catch(() => []);
    await lab.until(
      ready,
      (all) => all.filter(({ state, criu }) => state === 'alive' && criu).length === this.#names.length,
    );
  }
}
