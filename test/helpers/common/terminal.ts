// Runs a command on a pseudo-terminal, types into it and waits for its output.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import type { JobRig } from '../jobs/job-room.ts';

/** The terminal has 80 columns and, by default, 24 rows. */
export class Terminal {
  text = '';
  /** Its exit status, or null. */
  readonly ended: Promise<number | null>;
  readonly #keys: Writable;

  /** @param rig where `plumpos run` works */
  constructor(rig: JobRig, command: string, rows = 24) {
    const [name, ...args] = rig.inside('script', '-qec', `stty rows ${rows} cols 80; ${command}`, '/dev/null');
    const env = { PATH: `${rig.programs}:/usr/bin:/bin`, TERM: 'xterm', PS1: '$ ', SHELL: '/bin/bash' };
    const child = spawn(name as string, args, { env, stdio: ['pipe', 'pipe', 'inherit'] });
    rig.killOnDispose(child);
    this.ended = once(child, 'exit').then(([status]) => status as number | null);
    this.#keys = child.stdin;
    const screen: Readable = child.stdout;
    screen.setEncoding('utf8').on('data', (text: string) => (this.text += text));
  }

  type(keys: string): void {
    this.#keys.write(keys);
  }

  /** Waits for output that matches, and discards everything up to the end of the match. */
  async shows(what: RegExp): Promise<string> {
    for (let waited = 0; waited < 10_000; waited += 10) {
      const found = what.exec(this.text);
      if (found) {
        this.text = this.text.slice(found.index + found[0].length);
        return found[0];
      }
      await pause(10);
    }
    throw new Error(`the terminal does not show ${what}, but ${JSON.stringify(this.text)}`);
  }
}
