import type { FuzzTarget } from "./fuzz.ts";
import { MESSAGES } from "./messages.ts";
import { REQUESTS } from "./requests.ts";
import { TEXTS } from "./texts.ts";

/** All of Kvorum's own parsers that handle external input. */
export const TARGETS: readonly FuzzTarget[] = [...REQUESTS, ...TEXTS, ...MESSAGES];
