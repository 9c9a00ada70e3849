// Compilers, language runtimes, an office suite and a sandbox.
import { type Application, HAS_OUTPUT } from './application.ts';

const JAVA_SOURCE = `public class Sim {
  public static void main(String[] args) {
    var random = new java.util.Random(Long.parseLong(args[0]));
    for (int round = 0; round < 10 * Integer.parseInt(args[1]); round++)
      System.out.println(random.doubles(200_000).sorted().sum());
  }
}`;

const GO_TEST = `package chain
import ("crypto/sha256"; "fmt"; "os"; "strconv"; "testing")
func TestChain(t *testing.T) {
  size, _ := strconv.Atoi(os.Getenv("N"))
  digest := sha256.Sum256([]byte(os.Getenv("I")))
  for range size {
    for range 1_000_000 { digest = sha256.Sum256(digest[:]) }
    fmt.Printf("digest %x\\n", digest)
  }
}`;

const RUST_CRATE = `mkdir -p crate$I/src; cd crate$I
printf '[package]\\nname = "sums"\\nedition = "2021"\\n' >Cargo.toml
{
  echo 'fn main() {'
  for n in $(seq $N); do
    echo "let mut v: Vec<u64> = (0..999).collect(); v.sort_by_key(|x| x * $n$I % 101); dbg!(v[500]);"
  done
  echo '}'
} >src/main.rs`;

const SANDBOXED = `import hashlib, os
for round in range(int(os.environ['N'])):
    print(hashlib.pbkdf2_hmac('sha256', os.environ['I'].encode(), bytes(round), 600_000).hex(), flush=True)`;

const CONTAINED = `for round in $(seq $N); do seq $I$round 900000 | sort | sha256sum; done; cat /name`;

const SIF_IMAGE = `[ -e ../image.sif ] || {
  mkdir -p tree/bin; cp /usr/bin/busybox tree/bin; echo container >tree/name
  for name in sh seq sort sha256sum cat; do ln -s busybox tree/bin/$name; done
  apptainer -q build ../image.sif tree
}`;

export const TOOLS: readonly Application[] = [
  {
    name: 'Java',
    work: 'A JVM with default options',
    packages: ['default-jdk-headless'],
    configure: 'ln -sf /usr/lib/jvm/default-java/bin/java /usr/lib/jvm/default-java/bin/javac /usr/bin',
    files: { 'Sim.java': JAVA_SOURCE },
    prepare: '[ -e ../Sim.class ] || javac -d .. Sim.java',
    command: 'java -cp .. Sim $I $N',
    isReady: HAS_OUTPUT,
  },
  {
    name: 'go test',
    work: 'A running test',
    packages: ['golang-go'],
    files: { 'go.mod': 'module chain\ngo 1.22', 'chain_test.go': GO_TEST },
    command: 'go test -vet=off',
    isReady: HAS_OUTPUT,
    result: "grep -v '^ok' out.$I; cat err.$I",
    cannotCapture: { kinds: ['pidfd'], summary: 'a pidfd for each child' },
  },
  {
    name: 'cargo build',
    work: 'A release build',
    packages: ['cargo'],
    prepare: RUST_CRATE,
    command: 'cargo build --offline --release --manifest-path crate$I/Cargo.toml',
    isReady: 'grep -q Compiling err.$I',
    result: 'crate$I/target/release/sums 2>&1; cksum <crate$I/target/release/sums',
  },
  {
    name: 'LibreOffice',
    work: 'A text to PDF, with a profile for each job',
    packages: ['libreoffice-writer-nogui'],
    configure:
      'mkdir -p /etc/libreoffice/registry; cp -r /usr/lib/libreoffice/share/.registry/. /etc/libreoffice/registry',
    prepare: 'for n in $(seq $N); do cat /usr/share/common-licenses/GPL-3; echo $I; done >$I.txt',
    command: 'soffice "-env:UserInstallation=file://$HOME/profile$I" --headless --convert-to pdf $I.txt',
    isReady: '[ -e ".~lock.$I.pdf#" ]',
    result: "[ -s $I.pdf ]; grep -avE 'Date|^/ID|^<[0-9A-F]{32}>|^/DocChecksum' $I.pdf | cksum",
    cannotCapture: { kinds: ['socket-unconnected'], summary: 'a listening socket' },
  },
  {
    name: 'bubblewrap',
    work: 'Python in a container',
    packages: ['bubblewrap'],
    files: { 'keys.py': SANDBOXED },
    // A native lab cannot mount another /proc.
    command: 'bwrap --unshare-all --ro-bind / / --dev /dev python3 keys.py',
    isReady: HAS_OUTPUT,
    cannotMove: { kinds: ['user-namespace'], summary: 'a nested user namespace' },
    cannotCapture: { kinds: ['no-new-privs'], summary: '`no_new_privs`' },
  },
  {
    name: 'Apptainer',
    work: 'BusyBox from a SIF image',
    packages: ['busybox-static'],
    condaPackages: ['apptainer=1.4.5'],
    configure: 'touch /etc/resolv.conf; cd /opt/conda/bin; ln -sf $PWD/apptainer $PWD/*squashf* /usr/local/bin',
    files: { 'sums.sh': CONTAINED },
    prepare: SIF_IMAGE,
    command: 'apptainer -q exec ../image.sif sh sums.sh',
    isReady: HAS_OUTPUT,
    cannotMove: { kinds: ['user-namespace'], summary: 'a nested user namespace' },
    cannotCapture: { kinds: ['capabilities', 'namespaces'], summary: 'namespaces of its own' },
  },
];
