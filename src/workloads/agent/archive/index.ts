export { createPathPacker, unpackPath } from "./copy.ts";
export { ensureDataId, hasDataId, markDataId, removeMarkers, writeDataId } from "./data-id.ts";
export { InvalidArchiveError } from "./entry.ts";
export { checkFreeSpace, measureFreeSpace, TreeExtractor } from "./extract.ts";
export { loadFileCalls } from "./file-calls.ts";
export { FILE_SET_ROOT, type FileSet, packFileSet, readFileSet } from "./file-set.ts";
export { confineImageArchive, readConfigDigest } from "./image-archive.ts";
export {
  type ArchiveLink,
  acceptLink,
  dialLink,
  type LinkEndpoint,
  type LinkMessage,
  LinkPeerError,
} from "./link.ts";
export { TreePacker } from "./pack.ts";
export {
  commitStagedContents,
  discardStagedContents,
  hasStagedContents,
  stageContents,
} from "./replace.ts";
export { digestTree, measureTree, type Tree } from "./tree.ts";
