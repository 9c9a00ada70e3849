// Types for the parts of the npm package `dhcp` that we use. The package ships none.

declare module 'dhcp/lib/protocol.js' {
  interface Header {
    op: number;
    htype: number;
    hlen: number;
    hops: number;
    xid: number;
    secs: number;
    flags: number;
    ciaddr: string;
    yiaddr: string;
    siaddr: string;
    giaddr: string;
    chaddr: string;
    sname: string;
    file: string;
  }
  const protocol: {
    /** Options are keyed by code. codec.ts registers all of them as raw bytes (UInt8s). */
    format(message: Header & { options: Record<number, number[]> }): { _data: Buffer; _w: number };
    parse(bytes: Buffer): Header & { magicCookie: number };
  };
  export default protocol;
}

declare module 'dhcp/lib/options.js' {
  const options: { opts: Record<number, { name: string; type: string; attr?: string }> };
  export default options;
}
