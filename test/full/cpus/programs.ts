// Python programs for the tests of mixed CPUs. They run machine code so that the instructions are known.

const RUN_CODE = `
import ctypes, mmap, os, sys, threading, time
def function(code):
    page = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE, mmap.PROT_READ | mmap.PROT_WRITE | mmap.PROT_EXEC)
    page.write(bytes.fromhex(code))
    call = ctypes.CFUNCTYPE(None, ctypes.c_void_p)(ctypes.addressof(ctypes.c_char.from_buffer(page)))
    call.page = page
    return call
`;

/** Executes `vpaddb ymm0, ymm0, ymm0`, which needs AVX2. */
export const USES_AVX2 = `${RUN_CODE}
function('c5fdfcc0 c3')(None)
print('done')
`;

/**
 * Holds a value in a vector register (`avx` or `sse`, its first argument) until the file `go` exists. It then makes
 * first calls into lazily bound libraries, which overwrite the stack if the XSAVE area has grown, and prints whether
 * the register and the results are right.
 */
export const HOLDS_REGISTER = `${RUN_CODE}
# Load register 1 from [rdi], set [rdi+65], spin until [rdi+64] is set, and store the register at [rdi+32].
SPIN = 'c6474101 807f4000 74fa'
size, code = {'avx': (32, f'c5fe6f0f {SPIN} c5fe7f4f20 c3'), 'sse': (16, f'f30f6f0f {SPIN} f30f7f4f20 c3')}[sys.argv[1]]
data = (ctypes.c_ubyte * 66)(*range(1, 33))
holder = threading.Thread(target=function(code), args=[data])
holder.start()
while not data[65]: time.sleep(0.1)
open('ready', 'w').close()
while 'go' not in os.listdir('.'): time.sleep(0.3)
data[64] = 1
holder.join()
import math, zlib
text = b'mixed CPUs ' * 500
print(data[32:32 + size] == data[:size], zlib.decompress(zlib.compress(text)) == text, round(math.exp(2.5), 4))
`;

/** What {@link HOLDS_REGISTER} prints when it is healthy. */
export const HEALTHY = 'True True 12.1825';
