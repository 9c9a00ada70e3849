// Recognises a program's complaint about a full disk. Otherwise a sweep would wait for space after any failure.

/** ENOSPC and EDQUOT, SQLite's text for them, and that of dash, which hides the errno of a failed write. */
const COMPLAINT = /no space left|quota exceeded|ENOSPC|EDQUOT|disk (?:is )?full|(?:echo|printf): I\/O error/i;

export function complainsAboutSpace(output: string): boolean {
  return COMPLAINT.test(output);
}
