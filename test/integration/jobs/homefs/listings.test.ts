// A listing brings the attributes of its files along, and they stay as fresh as those of a lookup.
import test from 'ava';
import { HomefsRig } from '../../../helpers/jobs/homefs-rig.ts';

const rig = await HomefsRig.open();
await rig.useExt4();
const { link, port } = await rig.addHost({ work: 'home' });
test.after.always(() => rig[Symbol.asyncDispose]());

const FILES = 2000;
const fill = (name) => rig.sh(`mkdir home/${name}; cd home/${name}; for i in {1..${FILES}}; do echo $i >f$i; done`);
const listing = (directory) => rig.sh(`cd ${directory}; ls -l --full-time`);

test.serial('ls -l waits for home less than once in ten files', async (t) => {
  await fill('many');
  await rig.sh('cd home/many; mkdir d{1..50}; mkfifo p; ln f1 hard; ln -s f1 link');
  link.requests = [];
  t.is(await listing('work/many'), await listing('home/many'));
  t.true(link.requests.length <= FILES / 10, `${link.requests.length} requests`);
});

test('the files of a listing change with those at home', async (t) => {
  await fill('changing');
  await listing('work/changing');
  await rig.sh('cd home/changing; for f in f*1; do echo more >>$f; mv ${f%1}2 $f.moved; done; rm f*3; chmod 600 f*4');
  t.is(await rig.sh('cat work/changing/f*1'), await rig.sh('cat home/changing/f*1'));
  await rig.sh('stat -f work');
  t.is(await listing('work/changing'), await listing('home/changing'));
});

test('an extended attribute that a listed file gets later is seen', async (t) => {
  await fill('marked');
  await listing('work/marked');
  const python = (code) => rig.sh(`python3 -c "import os; ${code}"`);
  t.is(await python("print(os.listxattr('work/marked/f7'))"), '[]\n');
  t.is(
    await python("os.setxattr('work/marked/f7', 'user.a', b''); print(os.listxattr('work/marked/f7'))"),
    "['user.a']\n",
  );
  t.is(
    await python("os.setxattr('home/marked/f8', 'user.b', b''); print(os.listxattr(os.open('work/marked/f8', 0)))"),
    "['user.b']\n",
  );
});

test('a program that renames the files of its listing meets each once, as at home', async (t) => {
  const create = (name) => `mkdir home/${name}; touch home/${name}/f{1..900}`;
  await rig.asRoot(`./homefs declare ${port} 0/installed/`);
  await rig.sh(
    `${create('settled')}; ${create('installed')}; mkdir home/installed/other; sleep 3; ${create('recent')}; stat work/installed{,/other}`,
  );
  const rename = `python3 -c "import os; [(os.rename(e.name, 'x' + e.name), os.listdir('../installed/other')) for e in os.scandir() if e.name != 'other']"`;
  for (const name of ['recent', 'settled', 'installed'])
    t.is(await rig.sh(`cd work/${name}; ${rename}; ls | grep -c '^xf'; ls | grep -vc other`), '900\n900\n', name);
});

test('nor does it meet its new names because others list the directory meanwhile', async (t) => {
  const script = `import os, time
time.sleep(3); os.chdir('work/watched')
for index, entry in enumerate(os.scandir()):
  if index in (0, 20): time.sleep(3 * (index > 0)); os.listdir()
  os.rename(entry.name, 'x' + entry.name)`;
  await rig.sh(`mkdir home/watched; touch home/watched/f{1..900}; python3 -c "${script}"`);
  t.is(await rig.sh("ls home/watched | grep -c '^xf'"), '900\n');
});

test('a listing that was begun before a change does not hide it from a later one', async (t) => {
  const script = `import os, time
time.sleep(3); early = os.scandir('work/shared'); next(early); os.listdir('work/shared')
for index in range(1, 251): os.remove(f'home/shared/f{index}')
time.sleep(3); late = os.scandir('work/shared'); next(late); list(early)
print(1 + len(list(late)), len(os.listdir('work/shared')))`;
  t.is(await rig.sh(`mkdir home/shared; touch home/shared/f{1..500}; python3 -c "${script}"`), '250 250\n');
});

test('a listing does not describe the files that are hidden from the host', async (t) => {
  await fill('some');
  const home = `${rig.directory}/home`;
  const hidden = Array.from({ length: 20 }, (_, index) => `f${index + 1}`);
  await rig.addHost(
    { confined: 'home' },
    { rules: [`w::${home}`, ...hidden.map((name) => `h::${home}/some/${name}`)] },
  );
  await listing('confined/some');
  t.is(await rig.sh(`cd confined/some; stat -c %n ${hidden.join(' ')} f21 2>/dev/null`), 'f21\n');
});
