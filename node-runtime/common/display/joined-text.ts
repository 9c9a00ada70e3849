// The state of a member that has joined, as its screen and `plumpos status` show it.

/** @param members includes this one */
export function joinedText(members: number): string {
  return members > 1 ? 'joined: in the cluster' : 'joined, but alone: no other member has answered';
}
