export { followLists, reportOwnChanges, serveKeptAnswers } from "./backends.ts";
export type { CachedReads } from "./cached/cached-reads.ts";
export type { CatalogFloor } from "./lease.ts";
export { AnswerStore } from "./store.ts";
