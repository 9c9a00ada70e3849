// Applications that render, encode or read pictures.
import { type Application, CONFIGURE_BLAS, HAS_OUTPUT } from './application.ts';

export const BLENDER_SCENE = `import bpy, os
scene = bpy.context.scene
scene.render.engine = 'CYCLES'
scene.render.resolution_x, scene.render.resolution_y = 160, 120
scene.cycles.samples = 60 * int(os.environ['N'])
scene.cycles.use_adaptive_sampling = scene.cycles.use_denoising = False
cube = bpy.data.objects['Cube']
for frame in 1, 4:
    cube.rotation_euler.z = frame / 3
    cube.keyframe_insert('rotation_euler', frame=frame)`;

const POVRAY_SCENE = `#version 3.7;
global_settings { assumed_gamma 1 }
camera { location <0, 2, -4> look_at 0 }
light_source { <4, 6, -3> rgb 1 area_light x, z, 6, 6 }
plane { y, -1 pigment { checker rgb 0.1 rgb 1 } }
sphere { clock * x / 2, 1 pigment { granite } finish { reflection 0.5 } }`;

export const MEDIA: readonly Application[] = [
  {
    name: 'Blender',
    work: 'A frame with Cycles',
    packages: ['blender'],
    configure: CONFIGURE_BLAS,
    files: { 'scene.py': BLENDER_SCENE },
    command: 'blender -b -t 2 -P scene.py -o "$PWD/frame#" -F BMP -f $I',
    isReady: 'grep -q "Sample 1/" out.$I',
    result: 'cksum <frame$I.bmp',
  },
  {
    name: 'ffmpeg',
    work: 'A video with x264',
    packages: ['ffmpeg'],
    configure: CONFIGURE_BLAS,
    command: 'ffmpeg -f lavfi -i testsrc2=s=640x360 -vf hue=h=${I}0 -frames $((20 * N)) -c:v libx264 -threads 2 $I.mp4',
    isReady: 'grep -q "^Output #0" err.$I',
    result: 'cksum <$I.mp4',
  },
  {
    name: 'POV-Ray',
    work: 'A picture',
    packages: ['povray'],
    files: { 'scene.pov': POVRAY_SCENE },
    command: 'povray scene.pov +K$I +W400 +H$((60 * N)) +WT2 -D +FB +O$I.bmp',
    isReady: 'grep -q Rendering err.$I',
    result: 'cksum <$I.bmp',
  },
  {
    name: 'ImageMagick',
    work: 'A median filter',
    packages: ['imagemagick'],
    configure: 'ln -sf magick-im7.q16 /usr/bin/magick',
    command: 'magick logo: -roll +${I}0+0 -resize 640x$((80 * N))! -write info:ready.$I -statistic median 9x9 ppm:-',
    isReady: '[ -e ready.$I ]',
    result: 'cksum <out.$I',
  },
  {
    name: 'tesseract',
    work: 'Text recognition, with one thread',
    packages: ['tesseract-ocr', 'imagemagick', 'fonts-dejavu-core'],
    prepare: `magick -font /usr/share/fonts/truetype/dejavu/DejaVuSerif.ttf -pointsize 24 \\
  "label:$(tail -n +\${I}1 /usr/share/common-licenses/GPL-2 | head -n 4)" $I.png
yes $I.png | head -n $N >pages.$I`,
    command: 'env OMP_THREAD_LIMIT=1 tesseract pages.$I -',
    isReady: HAS_OUTPUT,
  },
];
