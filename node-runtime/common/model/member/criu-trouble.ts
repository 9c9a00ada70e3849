// Tells from a member's gossip entry whether its CRIU can migrate jobs.

/**
 * Returns why no job can migrate to or from the member, or undefined if jobs can. A member announces a CRIU version
 * only while that CRIU works there (system/criu/migration-support.ts). Its load report has the detailed reason.
 */
export function criuTrouble({ criu }: { readonly criu: string }): string | undefined {
  return criu === '' ? 'has no CRIU that works there' : undefined;
}
