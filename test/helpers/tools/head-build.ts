// Shell text for tests of `plumpos join` that run in `inOwnRoot`.

/**
 * Defines `build DIRECTORY`, which writes DIRECTORY/final/head.tar.zst with a stand-in agent and relay. The tree's
 * tools.cjs holds the name of the directory, so that each build differs. `pc` lists the files that a join may touch.
 */
export const HEAD_BUILD = `set -e
build() (
  mkdir -p "$1/final" /tmp/tree/plumpos/bin && cd /tmp/tree
  cp "$checkout/test/fixtures/told-agent.cjs" plumpos/agent.cjs
  echo "$1" >plumpos/tools.cjs
  printf '#!/bin/sh\\nexport LD_LIBRARY_PATH=%s\\nexec %s "$@"\\n' "$LD_LIBRARY_PATH" "$node" >plumpos/bin/node
  printf '#!/bin/sh\\nexec sleep 1000\\n' >plumpos/bin/relay
  chmod 755 plumpos/bin/*
  tar -c plumpos | "$node" -e 'process.stdin.pipe(require("zlib").createZstdCompress()).pipe(process.stdout)' >"$1/final/head.tar.zst"
)
pc() { find /usr/lib /usr/local /var/lib /etc/systemd /run -maxdepth 3 ! -path '/run/systemd*' | sort; }
`;

/** Returns the rest of each output line that starts with `label` and a space. */
export function labelled(out: string, label: string): string[] {
  return out.split('\n').flatMap((line) => (line.startsWith(`${label} `) ? [line.slice(label.length + 1)] : []));
}
