// Just enough of gRPC and Protocol Buffers to call etcd.

export function buildGrpcHeaders(method: string): Record<string, string> {
  return {
    ":method": "POST",
    ":scheme": "http",
    ":authority": "bench",
    ":path": `/etcdserverpb.${method}`,
    "content-type": "application/grpc",
    te: "trailers",
  };
}

// These encoders take and return one character for each byte, and support up to 127 bytes.
export const prefixLength = (bytes: string): string => String.fromCharCode(bytes.length) + bytes;
export const encodeGrpcMessage = (bytes: string): string => `\0\0\0\0${prefixLength(bytes)}`;
export const encodeField = (field: number, bytes: string): string =>
  String.fromCharCode(field * 8 + 2) + prefixLength(bytes);
