// Random file work is saved, moved, lost, disturbed and resumed. Its files then equal a plain run's.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { startFuzz } from '../../helpers/common/fuzz.ts';
import { cutPower, labForRepeats, LISTING, loseHost, newPlace } from '../../helpers/jobs/interrupted-jobs.ts';
import { scriptFile } from '../../helpers/lab/user-shell.ts';

const lab = labForRepeats();
const WORK = readFileSync(path.resolve(import.meta.dirname, '../../fixtures/jobs/file-work.py'), 'utf8');
const FAULTS = ['kill', 'kill', 'lose', 'move', 'move', 'disturb', 'cut', 'cut', 'cut', 'save', 'save'];
/** Stops the undo once its own log has the given size. It fails if the undo has ended before. */
const STOP_UNDO = `import glob, os, re, signal, sys
open('/tmp/watching', 'w').close()
def find():
    for name in glob.glob('/proc/[0-9]*/cmdline'):
        try: found = re.search('homefs\\0undo\\0.*?(/run/[^\\0]+)\\0([0-9a-f]{8})\\0', open(name).read())
        except OSError: continue
        if found: return int(name.split('/')[2]), '/'.join(found.groups())
signal.alarm(60)
while not (undo := find()): pass
while os.path.getsize(undo[1]) < int(sys.argv[1]): os.kill(undo[0], 0)
os.kill(undo[0], signal.SIGSTOP)`;

test.serial('random file work gives the files and the output of one plain run', async (t) => {
  const { seed, random, below } = startFuzz();
  t.log(`PLUMPOS_SEED=${seed}`);
  const faults = FAULTS.map((fault) => ({ fault, at: random() })).toSorted((a, b) => a.at - b.at);
  const [plain, { sh, gates, reach, open, start, status, save, kill }] = [await newPlace(lab), await newPlace(lab)];
  const rounds = faults.length + 1;
  const work = (place) => `python3 ~/disk/work.py ${seed} ${rounds} ${place} >>out`;
  await plain.sh(
    `${scriptFile('../work.py', WORK)}for n in $(seq 0 ${rounds}); do touch ${plain.gates}/$n.go; done; ${work(plain.gates)}`,
  );

  let pid = await start(`plumpos run --now --on n1,n2 --checkpoint 1h ${work(gates)}`);
  await reach(0);
  const id = await save(pid);
  const resume = async (round) => {
    await sh(`rm -f ${gates}/${round}.at`);
    for (let passed = 0; passed < round; passed++) await open(passed);
    pid = await start(`plumpos resume --on n1,n2 ${id}`);
    await reach(round);
  };
  let cutUndos = 0;
  const steps = {
    save: () => save(pid),
    move: async () => {
      const [{ host }] = JSON.parse(await sh('plumpos ps --json'));
      await sh.until(`plumpos migrate ${pid} ${host === 'n1' ? 'n2' : 'n1'} >/dev/null && echo moved`, 'moved');
    },
    kill: async (round) => {
      await kill(pid);
      await resume(round);
    },
    lose: async (round) => {
      await loseHost(lab, pid, () => sh(`rm ${gates}/${round}.at`));
      await reach(round);
    },
    disturb: async (round) => {
      await kill(pid);
      await sh(`cp -p rounds ${gates}/rounds; echo other >>rounds`);
      const before = await sh(LISTING);
      t.regex((await sh.try(`plumpos resume ${id}`)).stderr, /has also changed \S+\/rounds/);
      t.is(await sh(LISTING), before);
      await sh(`cp -p ${gates}/rounds rounds`);
      await resume(round);
    },
    cut: async (round) => {
      await kill(pid);
      const stopped = lab.on('head', 'python3', '-c', STOP_UNDO, `${500 + below(5000)}`);
      await sh.until('ls /tmp/watching', '/tmp/watching');
      await start(`plumpos resume --on n1,n2 ${id}`);
      cutUndos += await stopped.then(
        () => 1,
        () => 0,
      );
      await cutPower(lab);
      await resume(round);
    },
  };
  for (const [index, { fault }] of faults.entries()) {
    await open(index);
    await reach(index + 1);
    await steps[fault](index + 1);
  }
  await open(faults.length);
  t.is(await status(), 0);
  t.true(cutUndos > 0, 'no power cut came during an undo');
  t.is(await sh(LISTING), await plain.sh(LISTING));
});
