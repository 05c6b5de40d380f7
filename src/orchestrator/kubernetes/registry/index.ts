export { deleteObject } from "./delete.ts";
export { writeObject } from "./write.ts";
