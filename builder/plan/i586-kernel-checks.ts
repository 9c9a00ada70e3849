// Adapts the findings about a kernel to the 32-bit image.
import { type KernelFinding, SECURE_BOOT } from '#runtime/common/model/kernel-needs.ts';
import type { KernelConfig } from '../formats/kernel-config.ts';

/** A 32-bit node has neither CRIU nor the guard, and boots only with a BIOS, whatever its kernel can do. */
const UNUSED_FEATURES: ReadonlySet<string> = new Set([
  'moving jobs',
  'pre-copy',
  'moving sockets',
  'unlike CPUs',
  SECURE_BOOT,
]);

/** With these options the compiler emits CMOV, or the kernel needs page tables that a 586 does not have. */
const NEWER_CPU_OPTIONS = ['X86_CMOV', 'X86_PAE'];

/** Drops the findings that do not matter on a 32-bit node, and warns if the kernel needs more than a 586. */
export function findingsForI586(findings: readonly KernelFinding[], config: KernelConfig | undefined): KernelFinding[] {
  const relevant = findings.filter(({ feature }) => !UNUSED_FEATURES.has(feature));
  const options = NEWER_CPU_OPTIONS.filter((option) => config?.has(option)).map((option) => `CONFIG_${option}`);
  if (options.length === 0) return relevant;
  const text = `it does not start on a Pentium, K6 or other 586, because it has ${options.join(' and ')}`;
  return [...relevant, { level: 'warning', feature: 'CPU', missing: [], text }];
}
