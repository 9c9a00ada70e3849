// Recognises a program's complaint about a full disk. Otherwise a sweep would wait for space after any failure.

/** ENOSPC and EDQUOT, SQLite's text for them, and that of dash, which hides the errno of a failed write. */
const COMPLAINT = /no space left|disk quota exceeded|ENOSPC|EDQUOT|disk (?:is )?full|(?:echo|printf): I\/O error/i;

/** statfs(2) shows no quota, so the message is the only sign of one. Web services have quotas too. */
export function complainsAboutQuota(output: string): boolean {
  return /disk quota exceeded|EDQUOT/i.test(output);
}

export function complainsAboutSpace(output: string): boolean {
  return COMPLAINT.test(output);
}
