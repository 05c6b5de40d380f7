export {
  type ArchiveHeader,
  checkStateFormat,
} from "./meta.ts";
export {
  inspectArchive,
  readArchive,
  readFileChunks,
  type SnapshotArchive,
  streamArchiveState,
} from "./read.ts";
export { writeArchive } from "./write.ts";
