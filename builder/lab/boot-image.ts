// Boots an image in a virtual PC from CD, USB, the network or a direct kernel.

import { readKeyIfThere } from '../host/cluster-key.ts';
import { kernelOfItem, SERIAL_CONSOLE } from '../plan/boot-menu.ts';
import { type BootRequest, bootSpec, checkBootRequest } from './boot-request.ts';
import { BootWatch, type ReachedPhase } from './boot-watch.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { checkPxe, type OwnImage, readOwnImage } from './own-image.ts';
import { kernelFiles, serveScratch } from './pxe-root.ts';
import { startVm } from './qemu.ts';
import { typeText } from './type-text.ts';
import type { Vm, VmTools } from './types.ts';

/** A boot in progress. */
export interface Boot extends AsyncDisposable {
  readonly vm: Vm;
  readonly watch: BootWatch;
}

/**
 * Powers on a virtual PC with the requested image and medium.
 * @throws PlumpError if the image is not a PlumpOS image or the request is invalid.
 */
export async function bootImage(
  request: BootRequest,
  tools: VmTools,
  onPhase: (reached: ReachedPhase) => void,
): Promise<Boot> {
  checkBootRequest(request);
  const image = await readOwnImage(request.iso);
  const name = kernelName(image, request);
  const fromNetwork = request.medium === 'pxe' || request.medium === 'kernel';
  if (fromNetwork) await checkPxe(request.pxe, request.iso, image);
  await using stack = new AsyncDisposableStack();
  const served =
    request.medium === 'pxe'
      ? stack.use(await serveScratch(request.pxe, `${SERIAL_CONSOLE} ${request.append}`, name))
      : {};
  const kernel = request.medium === 'kernel' ? { kernel: kernelFiles(request.pxe, request.append, name) } : {};
  const vm = stack.use(await startVm(bootSpec(request, { ...served, ...kernel }), tools));
  const watch = stack.use(new BootWatch(vm, onPhase));
  const line = `${name} ${request.append}`.trim();
  const typed = !fromNetwork && line !== image.kernels[0] ? typeAtMenu(vm, watch, line) : Promise.resolve();
  // Reading the screen pauses the VM and would lose keys, so it starts after the typing. It stops with the VM.
  typed.then(() => (request.firmware === 'bios' ? watch.watchScreen(vm.qmp) : undefined)).catch(() => {});
  const owned = stack.move();
  return { vm, watch, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

/** @throws PlumpError PLUMP_KERNEL for a name that is not in the menu */
function kernelName({ kernels }: OwnImage, { iso, kernel, medium }: BootRequest): string {
  const [first = ''] = kernels;
  const plain = kernel === undefined || kernels.includes(kernel) ? (kernel ?? first) : kernelOfItem(kernel);
  // The other media always have the serial console.
  if (kernels.includes(plain)) return medium === 'cd' || medium === 'usb' ? (kernel ?? first) : plain;
  throw new PlumpError('PLUMP_KERNEL', `${iso} has no kernel called '${kernel}'`, {
    hint: `it has ${kernels.join(', ')}`,
  });
}

/** Waits for ISOLINUX's prompt on the serial line. The first key must arrive before the menu times out. */
async function typeAtMenu(vm: Vm, watch: BootWatch, line: string): Promise<void> {
  await vm.console.waitFor(/boot:/, AbortSignal.timeout(vm.spec.timeLimitSeconds * 1000));
  await typeText(vm.qmp, `${line}\n`);
  if (watch.phase !== 'firmware') watch.fail(`'${line}' was typed too late: the boot menu had timed out`);
}

/**
 * Returns the `plumpos.join=` argument for the cluster key, or '' if there is no key file. Network boots need it,
 * because their files contain no join code.
 * @throws PlumpError PLUMP_KEY for an unusable key file.
 */
export async function joinArgument(keyFile: string): Promise<string> {
  const code = await readKeyIfThere(keyFile);
  return code === undefined ? '' : `plumpos.join=${code}`;
}
