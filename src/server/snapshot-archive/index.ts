export {
  type ArchiveHeader,
  type ArchiveMeta,
  checkStateFormat,
  type SnapshotArchiveServerInfo,
} from "./meta.ts";
export {
  inspectArchive,
  type ReadArchiveOptions,
  readArchive,
  readFileChunks,
  type SnapshotArchive,
  streamArchiveState,
} from "./read.ts";
export { type ArchiveContent, writeArchive } from "./write.ts";
