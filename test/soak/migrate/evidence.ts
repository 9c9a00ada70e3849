// Prints and stores what is needed to debug a failure of `plumpos soak migrate`.
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { agentLog } from '../../helpers/lab/agents.ts';
import type { LabUnderTest } from '../../helpers/lab/lab.ts';

const LOG_LINES_KEPT = 2000;
const LINES_SHOWN = 12;
/** Lists the state, the wait channel and the system call of each thread of a job or of CRIU. */
const THREADS = `for task in $(grep -lsE 'plumpos-jobs|^criu$' /proc/[0-9]*/task/*/cgroup /proc/[0-9]*/comm); do task=\${task%/*}
echo "$task $(cut -d ' ' -f 2-4 $task/stat) $(cat $task/wchan) $(cat $task/syscall) $(tail -n 1 $task/cgroup)"; done`;

/** A directory that is created at the first failure, and that outlives the lab. */
export class Evidence {
  readonly #lab: LabUnderTest;
  readonly #members: readonly string[];
  readonly #say: (text: string) => void;
  #directory: string | undefined;

  constructor(lab: LabUnderTest, members: readonly string[], say: (text: string) => void) {
    this.#lab = lab;
    this.#members = members;
    this.#say = say;
  }

  /**
   * Stores the texts with the members' logs and threads, and prints the end of each text and log.
   * @returns the directory that holds them
   */
  async keep(name: string, texts: Readonly<Record<string, readonly string[]>>, archive?: Buffer): Promise<string> {
    // This throws after an interrupt, which needs no evidence.
    await this.#lab.pause(0);
    this.#directory ??= mkdtempSync(path.join(os.tmpdir(), 'plumpos-soak-'));
    const directory = path.join(this.#directory, name);
    mkdirSync(directory, { recursive: true });
    if (archive !== undefined) writeFileSync(path.join(directory, 'files.tar'), archive);
    const logs = this.#members.map(async (member) => {
      const { stdout } = await this.#lab.exec(member, ['sh', '-c', THREADS]);
      writeFileSync(path.join(directory, `${member}.threads`), stdout);
      return [`${member}.log`, (await agentLog(this.#lab, member, LOG_LINES_KEPT)).trimEnd().split('\n')] as const;
    });
    for (const [file, lines] of [...Object.entries(texts), ...(await Promise.all(logs))]) {
      writeFileSync(path.join(directory, file), `${lines.join('\n')}\n`);
      for (const line of lines.slice(-LINES_SHOWN)) this.#say(`        ${file}: ${line.slice(0, 400)}`);
    }
    this.#say(`        the files are in ${directory}`);
    return directory;
  }
}
