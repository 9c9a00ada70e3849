// Guesses from a name below the home directory. Each prevents that a host reads a credential or changes a login.

const namesOf = (text: string): readonly string[] => text.split(/\s+/);

/** These have credentials whose mode does not show that, such as Firefox's cookies. */
export const CLOSED_DIRECTORIES = namesOf(`.ssh .gnupg .password-store .local/share/keyrings .local/share/kwalletd
  .mozilla .config/mozilla .cache/mozilla .thunderbird .cache/thunderbird .config/chromium .cache/chromium
  .config/google-chrome .cache/google-chrome .config/BraveSoftware .config/microsoft-edge .config/gcloud .azure snap .var`);

/** Their mode usually closes these, but it says nothing if the user's umask makes every file private. */
export const CLOSED_FILES =
  namesOf(`.netrc .git-credentials .config/git/credentials .config/gh/hosts.yml .pgpass .my.cnf
  .pypirc .cargo/credentials.toml .aws/credentials .s3cfg .config/rclone/rclone.conf .kube/config .docker/config.json
  .vault-token .Xauthority .bash_history .zsh_history`);

/** These often hold mere settings, so they are closed by name only under such a umask. */
export const DOUBTFUL_FILES = ['.npmrc'];

/** A login or a desktop session runs or obeys what is here. */
export const LOGIN_DIRECTORIES = namesOf(`.bashrc.d .config/autostart .config/systemd .local/share/systemd
  .config/environment.d .config/plasma-workspace .config/fish .config/git .config/plumpos`);

/** No hidden file may be created, but a directory with one of these names would spoil a login too. */
export const LOGIN_FILES = namesOf('.profile .bash_profile .bash_login .zshenv .zprofile .zshrc .xprofile .xsessionrc');

/** A login puts these on PATH. Jobs run what is there, whatever its mode. */
export const PROGRAM_DIRECTORIES = ['bin', '.local/bin'];

/** With an agent, ssh needs these files, and must not find a key that it cannot read. */
const SSH_KEYS = namesOf('rsa dsa ecdsa ecdsa_sk ed25519 ed25519_sk').map((type) => `.ssh/id_${type}`);
export const SSH_AGENT_FILES = {
  readable: ['.ssh/config', '.ssh/known_hosts', ...SSH_KEYS.map((key) => `${key}.pub`)],
  missing: SSH_KEYS,
} as const;

/** Patterns for names that programs try on the side. A refusal of these would fail jobs whose result is right. */
export const OPTIONAL_HOME_FILES = namesOf(`.bash_history* .zsh_history* .python_history* .Rhistory .node_repl_history
  .sqlite_history .psql_history .mysql_history* .octave_hist .gnuplot_history .lesshs* .viminf* .wget-hsts
  .Xauthority* .ICEauthority`);
