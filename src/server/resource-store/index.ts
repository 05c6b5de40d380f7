export type { ResourceStoreContext } from "./context.ts";
export { deleteObject } from "./delete.ts";
export { withJobSelector } from "./prepare.ts";
export { writeObject } from "./write.ts";
