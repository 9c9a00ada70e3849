// Tests which command lines count as a walk that stays on one file system.
import test from 'ava';
import { closingWalkObstacle } from '#runtime/jobs/job/core/directory-walk.ts';

const reasonFor = (line: string, argv = line.split(' ')) => closingWalkObstacle(argv[0] ?? '', argv)?.text;

test('cp and rsync stay where they are if any spelling of -x is among their options', (t) => {
  for (const line of [
    'cp -ax a b',
    'cp -r a b -x',
    'cp -r --one-file-system a b',
    'cp -r --one a b',
    'rsync -avxx a b',
    'rsync --server --sender -logDtprxe.iLsfxCIvu . a',
  ])
    t.regex(reasonFor(line) ?? '', /^(cp|rsync) -x would skip directories/, line);
});

test('other copies and other programs may move', (t) => {
  for (const line of [
    'cp -a x y',
    'cp -r -- -x y',
    'rsync -a --exclude=x --owner a b',
    'rsync --server -logDtpre.iLsfxCIvu . b',
    'tar -xf a',
  ])
    t.is(reasonFor(line), undefined, line);
});
