export { ProxyProcessClient } from "./client.ts";
export { ControlSocket } from "./control-socket.ts";
export { runHelper, spawnHelper } from "./helper-process.ts";
export { MAX_SOCKET_PATH_BYTES } from "./limits.ts";
export { ProcessLink } from "./link.ts";
