// Runs an application in a directory of its own, and watches its progress.
import type { LabUnderTest } from '../lab/lab.ts';
import { scriptFile, type UserShell, userShell } from '../lab/user-shell.ts';
import type { Application } from './application.ts';

/** A safety net for a program that hangs. */
const MAX_WAIT_SECONDS = 300;
const HAS_NO_PROCESS = 3;

/** Waits until the processes with `$1` in their environment have spent another 0.1 s in user mode. */
const UNTIL_COMPUTED = `while :; do
  files=$(grep -ls "$1" /proc/[0-9]*/environ | sed s/environ/stat/)
  [ -n "$files" ] || exit ${HAS_NO_PROCESS}
  ticks=$(cat $files | awk '{ sub(/.*\\) /, ""); sum += $12 + $14 } END { print sum + 0 }')
  [ $ticks -lt \${goal:=$((ticks + 10))} ] || exit 0
  sleep 0.05
done`;

/** The program ended before the test had taken all its steps. */
export class EndedEarly extends Error {}

export class ApplicationRun {
  /** In its directory, `./app INPUT` runs the application. */
  readonly shell: UserShell;
  readonly #lab: LabUnderTest;
  readonly #application: Application;
  readonly #size: number;
  readonly #marker: string;

  constructor(lab: LabUnderTest, application: Application, label: string, size: number) {
    const directory = `applications/${application.name.replace(/\W+/g, '-')}/${label}-${size}`;
    this.shell = userShell(lab, directory);
    this.#lab = lab;
    this.#application = application;
    this.#size = size;
    this.#marker = `APPLICATION_RUN=${directory}`;
  }

  async prepare(inputs: readonly number[] = [1]): Promise<void> {
    const { files, prepare = ':', command } = this.#application;
    const app = `#!/bin/sh\nexport I=$1 N=${this.#size} ${this.#marker}\nexec ${command}`;
    const writes = Object.entries({ ...files, app }).map(([name, text]) => scriptFile(name, text));
    await this.shell(writes.join(''));
    for (const input of inputs) await this.#withInput(input, prepare);
  }

  /** Starts a command in the background, and returns its PID once the application is past its start-up. */
  async start(command: string): Promise<number> {
    const parent = scriptFile('parent', `${command} & echo $! >pid; wait $!; echo $? >status`);
    await this.shell(`rm -f pid status\n${parent}setsid bash parent </dev/null >parent.log 2>&1 &`);
    await this.#until(`[ -s status ] || { [ -s pid ] && ${this.#application.isReady}; }`);
    return Number(await this.shell('cat pid'));
  }

  /** Waits until the application has used more CPU time on this member. @throws EndedEarly */
  async computesOn(member: string): Promise<void> {
    const argv = ['timeout', `${MAX_WAIT_SECONDS}`, 'sh', '-c', UNTIL_COMPUTED, 'sh', this.#marker];
    const { status, stderr } = await this.#lab.exec(member, argv);
    if (status === HAS_NO_PROCESS) throw new EndedEarly(`it has no process on ${member}`);
    if (status !== 0) throw new Error(`${this.#application.name} does not compute on ${member}: ${stderr}`);
  }

  /** Waits for the end of the started command. @throws if it has another status */
  async endsWith(expected: number): Promise<void> {
    await this.#until('[ -s status ]');
    const status = Number(await this.shell('cat status'));
    if (status !== expected)
      throw new Error(`status ${status} instead of ${expected}:\n${await this.shell('tail parent.log err.1')}`);
  }

  result(input = 1): Promise<string> {
    return this.#withInput(input, this.#application.result ?? 'cat out.$I err.$I');
  }

  async #until(condition: string): Promise<void> {
    const script = scriptFile('await', `until ${condition}; do sleep 0.05; done 2>/dev/null`);
    await this.#withInput(1, `${script}timeout ${MAX_WAIT_SECONDS} sh await`);
  }

  #withInput(input: number, script: string): Promise<string> {
    return this.shell(`set -e; export I=${input} N=${this.#size}\n${script}`);
  }
}
