// Renderers, encoders and image tools behave as docs/reference/applications.md says, and the examples of that page
// work.
import { readFileSync } from 'node:fs';
import { nativeTest, testApplications } from '../../helpers/applications/application-tests.ts';
import { BLENDER_SCENE, MEDIA } from '../../helpers/applications/media.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = testApplications(MEDIA);

/** Returns the commands below a heading of the page as a script, without the installation. */
function example(heading: string): string {
  const page = readFileSync(new URL('../../../docs/reference/applications.md', import.meta.url), 'utf8');
  const section = page.split('\n## ').find((text) => text.startsWith(`${heading}\n`));
  return ['set -e', ...(section?.match(/(?<=^ {4})(?!sudo ).+/gm) ?? [])].join('\n');
}

nativeTest("the manual's example renders the frames that one Blender renders, and joins them", async (t) => {
  const shell = userShell(lab, 'applications/blender-example');
  const scene = `${BLENDER_SCENE}\nbpy.ops.wm.save_as_mainfile(filepath=os.path.abspath('scene.blend'))`;
  await shell(`${scriptFile('scene.py', scene)}N=1 blender -b -P scene.py -o //plain/ -F PNG -f 1..3`);
  await shell(example("Blender's frames").replace('seq 250', 'seq 3'));
  const pixels = (directory: string) => shell(`magick identify -format '%f %#\\n' ${directory}/*.png`);
  t.is(await pixels('frames'), await pixels('plain'));
  t.is(await shell('ffprobe -v error -show_entries stream=nb_frames -of csv film.mp4'), 'stream,3');
});

nativeTest("the manual's examples encode the videos that a plain ffmpeg encodes", async (t) => {
  const shell = userShell(lab, 'applications/ffmpeg-example');
  await shell("ffmpeg -f lavfi -i testsrc2=d=1 talk.mov -vf negate 'my trip.mov'");
  await shell(example('ffmpeg'));
  for (const [name, type, threads] of [
    ['my trip', 'mp4', 1],
    ['talk', 'mp4', 1],
    ['talk', 'mkv', 4],
  ]) {
    await shell(`ffmpeg -y -i '${name}.mov' -c:v libx264 -threads ${threads} plain.${type}`);
    t.is(await shell(`ffmpeg -i '${name}.${type}' -f md5 -`), await shell(`ffmpeg -i plain.${type} -f md5 -`));
  }
});
