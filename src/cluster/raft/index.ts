export type * from "./core/messages.ts";
export type * from "./core/types.ts";
export type * from "./interfaces.ts";
export type * from "./node.ts";
export type * from "./options.ts";
export { recoverRaft } from "./recover.ts";
export { startRaft } from "./start.ts";
