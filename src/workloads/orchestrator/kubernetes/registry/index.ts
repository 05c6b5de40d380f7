export { convertCustomObjects } from "./custom-objects.ts";
export { admitTokenRequest, deleteObject, writeObject } from "./requests.ts";
